// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor
import TextForms

/// What tells one version of a file from another.
struct FileVersion: Hashable, Sendable {
    let size: Int
    /// In seconds since 1970.
    let modified: Int64
    let nanoseconds: Int64
    /// A hash of the size, the exact time, the path without links, and perhaps the content.
    ///
    /// A switched link changes the path. Unlike an inode, it is the same on all hosts.
    let digest: UInt64
}

/// The values of `ETag` and `Last-Modified`.
struct FileValidators: Sendable {
    let tag: String
    /// `nil` for a time that cannot be the file's own, and for a future one (RFC 9110 §8.8.2.1).
    let date: String?

    /// The year 2000.
    ///
    /// Builds give files a fixed time before it, and a browser would then use them
    /// for a tenth of that age without asking (RFC 9111 §4.2.2).
    private static let firstSecond: Int64 = 946_684_800

    init(_ version: FileVersion) {
        tag = "\"\(version.digest.hexadecimal(digits: 16))\""
        let isCredible: Bool =
            Self.firstSecond <= version.modified && version.modified <= UnixTime.now.seconds
        date = isCredible ? HTTPDate(secondsSince1970: version.modified).text : nil
    }
}

/// A folder's response to a request: its head, and which bytes follow.
struct FileReply {
    /// The field by which a gateway knows that the content is not what the path names.
    static let fallbackMark: String = "Pingd-Fallback"

    let head: Head
    /// A part of the file or of `text`; empty for HEAD.
    let range: Range<Int>
    /// The content of a response without a file.
    let text: [UInt8]

    private init(_ head: Head, _ range: Range<Int>, text: [UInt8] = []) {
        self.head = head
        self.range = range
        self.text = text
    }

    /// A response that says no more than its status.
    init(_ status: HTTPStatus, to request: Head, adding field: (String, String)? = nil) {
        var fields: HeaderFields = ["Content-Type": "text/plain; charset=utf-8"]
        if let field { fields.append(field.0, field.1) }
        let text = [UInt8]("\(status.code) \(status.reason)\n".utf8)
        let head = Head(status, fields: fields, length: text.count)
        self.init(head, request.method == .head ? 0..<0 : text.indices, text: text)
    }

    /// A 404 with the folder's own page, to which no condition and no range applies.
    init(missing request: Head, _ page: FileVersion, type: String) {
        let fields: HeaderFields = [
            "Content-Type": type, "Cache-Control": "no-cache", Self.fallbackMark: "1",
        ]
        let head = Head(.notFound, fields: fields, length: page.size)
        self.init(head, 0..<(request.method == .head ? 0 : page.size))
    }

    /// Leads from a folder's name to its last slash, at the path that the client sees.
    init(redirecting request: Head) {
        let path: String = (request.fields[.forwardedPrefix] ?? "") + request.path
        let target: String = FolderPath.withLastSlash(path) + (request.query.map { "?" + $0 } ?? "")
        self.init(HTTPStatus(301), to: request, adding: ("Location", target))
    }

    /// Responds with a file, as far as the request's conditions and range allow (RFC 9110 §13.2.2).
    ///
    /// A page is validated each time, or browsers would miss a deploy. The fallback has no date,
    /// since a file may take its place.
    init(
        _ version: FileVersion,
        _ validators: FileValidators,
        type: String,
        coding: String?,
        isFallback: Bool,
        to request: Head
    ) {
        let conditions = Conditions(of: request.fields, version, validators, hasDate: !isFallback)
        guard conditions.allowsFile else {
            self.init(HTTPStatus(412), to: request)
            return
        }
        var fields = HeaderFields()
        fields.reserve(256, fields: 7)
        fields.append(.etag, validators.tag)
        if isFallback || type == MediaType.html { fields.append(.cacheControl, "no-cache") }
        if isFallback {
            fields.append(Self.fallbackMark, "1")
        } else if let date = validators.date {
            fields.append(.lastModified, date)
        }
        if coding != nil { fields.append(.vary, "Accept-Encoding") }
        guard !conditions.isKnown else {
            self.init(Head(.notModified, fields: fields), 0..<0)
            return
        }
        let part: Range<Int>? = conditions.part
        if let part {
            guard !part.isEmpty else {
                let size: (String, String) = ("Content-Range", "bytes */\(version.size)")
                self.init(HTTPStatus(416), to: request, adding: size)
                return
            }
            let last: Int = part.upperBound - 1
            fields.append("Content-Range", "bytes \(part.lowerBound)-\(last)/\(version.size)")
        }
        let content: Range<Int> = part ?? 0..<version.size
        fields.append(.contentType, type)
        if let coding {
            fields.append(.contentEncoding, coding)
        } else {
            fields.append(.acceptRanges, "bytes")
        }
        // A gateway would copy the file to its own disk for each slow visitor.
        if content.count > TransportLimits.shortBytes { fields.append("X-Accel-Buffering", "no") }
        let head = Head(part == nil ? .ok : HTTPStatus(206), fields: fields, length: content.count)
        self.init(head, request.method == .head ? 0..<0 : content)
    }
}

/// Compares the conditions of a request with a file.
private struct Conditions {
    private let fields: HeaderFields
    private let version: FileVersion
    private let tag: String
    private let date: String?

    init(of fields: HeaderFields, _ version: FileVersion, _ known: FileValidators, hasDate: Bool) {
        self.fields = fields
        self.version = version
        tag = known.tag
        date = hasDate ? known.date : nil
    }

    var allowsFile: Bool {
        if let tags = tags(in: "If-Match") { return tags.contains { $0 == "*" || $0 == tag } }
        guard let text = fields["If-Unmodified-Since"], date != nil else { return true }
        return HTTPDate.seconds(of: text).map { version.modified <= $0 } ?? true
    }

    /// Whether the client has this version; a later date is that of a version before a rollback.
    var isKnown: Bool {
        if let tags = tags(in: "If-None-Match") {
            return tags.contains { $0 == "*" || $0 == tag || $0 == "W/" + tag }
        }
        return date != nil && fields["If-Modified-Since"] == date
    }

    /// The bytes of the one range; empty if the file lacks them, and `nil` for the whole file.
    var part: Range<Int>? {
        guard let text = fields["Range"], text.lowercased().hasPrefix("bytes="), version.size > 0,
            fields["If-Range"].map({ $0 == tag || $0 == date }) ?? true
        else { return nil }
        let ends: [String] = String(text.dropFirst(6)).parts(separatedBy: "-", atMost: 2)
            .map(\.withoutOuterSpace)
        guard ends.count == 2 else { return nil }
        let size: Int = version.size
        if ends[0].isEmpty { return Self.number(ends[1]).map { size - min($0, size)..<size } }
        guard let first = Self.number(ends[0]),
            let last = ends[1].isEmpty ? .max : Self.number(ends[1]), first <= last
        else { return nil }
        return min(first, size)..<min(last, size - 1) + 1
    }

    private static func number(_ digits: String) -> Int? {
        !digits.isEmpty && digits.utf8.allSatisfy { 0x30...0x39 ~= $0 } ? Int(digits) ?? .max : nil
    }

    private func tags(in name: String) -> [String]? {
        guard fields.contains(name) else { return nil }
        return fields.values(of: name).flatMap { $0.parts(separatedBy: ",") }
            .map(\.withoutOuterSpace)
    }
}
