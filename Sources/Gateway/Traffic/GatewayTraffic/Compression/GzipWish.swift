// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

/// What a request says about compression, and what follows for the head of its response.
struct GzipWish {
    /// Bytes below which gzip saves no packet.
    static let leastBytes: Int = 1_024
    private static let types: [StaticString] = [
        "application/javascript", "application/json", "application/wasm",
        "application/x-javascript", "application/x-ndjson", "application/xml", "font/otf",
        "font/ttf", "image/vnd.microsoft.icon", "image/x-icon",
    ]
    /// What describes the bytes of the application's content.
    static let ofPlainContent: [String] = [
        "accept-ranges", "content-digest", "content-md5", "digest", "repr-digest",
    ]

    /// They are read only for a response that could be compressed.
    private let request: HeaderFields

    init(_ request: HeaderFields) { self.request = request }

    private var knownTags: [String] {
        request.values(of: "If-None-Match").flatMap { $0.parts(separatedBy: ",") }
            .map(\.withoutOuterSpace)
    }

    /// Changes the fields of a response; returns whether its content is to be compressed.
    ///
    /// `mayBegin` is asked last, and can have the content pass as it is.
    func apply(
        to fields: inout HeaderFields,
        _ status: HTTPStatus,
        length: Int?,
        mayBegin: () -> Bool
    ) -> Bool {
        guard status == .notModified || status.allowsContent && Self.hasText(fields),
            !fields.contains(.contentEncoding), !fields.forbidsTransforming
        else { return false }
        // A 304 has the `Vary` and the tag of the response that it stands for (RFC 9110 §15.4.5).
        guard status != .notModified else {
            vary(&fields)
            if let tag = fields[.etag], knownTags.contains("W/" + tag) {
                fields.set(.etag, "W/" + tag)
            }
            return false
        }
        let isPart: Bool = status.code == 206 || fields.contains("Content-Range")
        guard isPart || length ?? .max >= Self.leastBytes else { return false }
        vary(&fields)
        guard !isPart, AcceptedCodings(request).contains("gzip"), mayBegin() else { return false }
        fields.append(.contentEncoding, "gzip")
        for name in Self.ofPlainContent { fields.remove(name) }
        // A strong tag promises the same bytes (RFC 9110 §8.8.1).
        if let tag = fields[.etag], !tag.hasPrefix("W/") { fields.set(.etag, "W/" + tag) }
        return true
    }

    private func vary(_ fields: inout HeaderFields) {
        guard !fields.elements(of: .vary).contains(where: ["*", "accept-encoding"].contains) else {
            return
        }
        fields.append(.vary, "Accept-Encoding")
    }

    static func hasText(_ fields: HeaderFields) -> Bool {
        var found: Bool = false
        fields.withValue(of: .contentType) { found = isText($0) }
        return found
    }

    /// An event stream would hold an encoder for hours.
    static func isText(_ field: borrowing Span<UInt8>) -> Bool {
        var end: Int = 0
        while end < field.count, field[end] != UInt8(ascii: ";"), field[end] > 0x20 { end += 1 }
        let type: Span<UInt8> = field.extracting(first: end)
        if type.extracting(first: 5).spells("text/") { return !type.spells("text/event-stream") }
        for known in types where type.spells(known) { return true }
        return type.extracting(last: 5).spells("+json") || type.extracting(last: 4).spells("+xml")
    }
}

extension Span<UInt8> {
    @inline(__always)
    fileprivate func spells(_ text: StaticString) -> Bool {
        count == text.utf8CodeUnitCount && text.withBytes { equalsIgnoringCase($0) }
    }
}
