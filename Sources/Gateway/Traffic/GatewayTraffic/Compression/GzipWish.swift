// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

/// What a request says about compression, and what follows for the head of its response.
struct GzipWish {
    /// Bytes below which gzip saves no packet.
    private static let leastBytes: Int = 1_024
    private static let types: Set<String> = [
        "application/javascript", "application/json", "application/wasm",
        "application/x-javascript",
        "application/x-ndjson", "application/xml", "font/otf", "font/ttf",
        "image/vnd.microsoft.icon",
        "image/x-icon",
    ]
    /// What describes the bytes of the application's content.
    static let ofPlainContent: [String] = [
        "accept-ranges", "content-digest", "content-md5", "digest", "repr-digest",
    ]

    private let isAccepted: Bool
    private let knownTags: [String]

    init(_ request: HeaderFields) {
        var weights: [String: Double] = [:]
        for element in request.elements(of: .acceptEncoding) {
            let parts: [String] = element.parts(separatedBy: ";").map(\.withoutOuterSpace)
            let weight: String? = parts.dropFirst().first { $0.hasPrefix("q=") }
            weights[parts.first ?? ""] = weight.map { Double($0.dropFirst(2)) ?? 0 } ?? 1
        }
        let weight: Double = weights["gzip"] ?? weights["x-gzip"] ?? weights["*"] ?? 0
        isAccepted =
            weight > 0 && weight >= weights["identity"] ?? 0
            && !request.elements(of: .cacheControl).contains("no-transform")
        knownTags = request.values(of: "If-None-Match").flatMap { $0.parts(separatedBy: ",") }.map(
            \.withoutOuterSpace
        )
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
        guard !fields.contains(.contentEncoding),
            !fields.elements(of: .cacheControl).contains("no-transform")
        else { return false }
        // A 304 has the `Vary` and the tag of the response that it stands for (RFC 9110 §15.4.5).
        guard status != .notModified else {
            vary(&fields)
            if let tag = fields[.etag], knownTags.contains("W/" + tag) {
                fields.set(.etag, "W/" + tag)
            }
            return false
        }
        guard status.allowsContent, Self.isText(fields[.contentType]) else { return false }
        let isPart: Bool = status.code == 206 || fields.contains("Content-Range")
        guard isPart || length ?? .max >= Self.leastBytes else { return false }
        vary(&fields)
        guard isAccepted, !isPart, mayBegin() else { return false }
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

    /// An event stream would hold an encoder for hours.
    private static func isText(_ field: String?) -> Bool {
        guard let type = field?.part(before: ";").withoutOuterSpace.lowercased() else {
            return false
        }
        return type.hasPrefix("text/") && type != "text/event-stream" || types.contains(type)
            || type.hasSuffix("+json") || type.hasSuffix("+xml")
    }
}
