// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import TextForms

/// Rewrites the heads of proxied requests and responses.
struct ProxyHead: Sendable {
    /// This node's name as `Via` has it.
    private let token: String
    private let (viaHTTP10, viaHTTP11): (String, String)

    init(name: String) {
        token = ViaName.token(of: name)
        viaHTTP10 = "1.0 \(token)"
        viaHTTP11 = "1.1 \(token)"
    }

    /// Returns the head for the member; throws if the request must not be proxied.
    ///
    /// `hidesToken` removes `Authorization`, which then holds a token for this node.
    func pass(_ request: Request, at target: ProxiedPath, hidesToken: Bool) throws(Problem)
        -> Head
    {
        guard !hasPassed(request.fields) else { throw .proxyLoop }
        var head: Head = request.head.passedOn()
        head.target = request.rawQuery.map { target.path + "?" + $0 } ?? target.path
        // `Forwarded` names the host.
        head.drop(.host | .answered | .forwarding | .betweenNodes)
        let earlier = ForwardedAddress(request)
        head.dropForgeries(isFromProxy: earlier.isBelieved, mayChangePath: earlier.isBelieved)
        head.changeFields { fields in
            if hidesToken { fields.remove(.authorization) }
            fields.append(.via, request.version == .http10 ? viaHTTP10 : viaHTTP11)
            addAddresses(request, target.address, after: earlier, to: &fields)
            if !fields.contains(.requestID) { fields.append(.requestID, request.id) }
        }
        head.addUpgrade(of: request.head)
        return head
    }

    /// Whether `Via` names this node (RFC 9110 §7.6.3).
    private func hasPassed(_ fields: HeaderFields) -> Bool {
        fields.values(of: .via).contains { value in
            value.parts(separatedBy: ",").contains { hop in
                hop.utf8.split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
                    .dropFirst().first?.elementsEqual(token.utf8) == true
            }
        }
    }

    /// Adds who asks and for what: the client, and the address under which it sees the application.
    private func addAddresses(
        _ request: Request,
        _ address: PublicAddress,
        after earlier: ForwardedAddress,
        to fields: inout HeaderFields
    ) {
        let client = Self.clientAddress(request.client)
        let node = client.map { $0.utf8.contains(UInt8(ascii: ":")) ? "\"[\($0)]\"" : $0 }
        // A host has neither quotation marks nor backslashes: nothing needs an escape (RFC 7239).
        let host = address.authority.isEmpty ? "" : ";host=\"\(address.authority)\""
        fields.append("Forwarded", "for=\(node ?? "unknown")\(host);proto=\(address.scheme)")
        let clients = earlier.clients(client)
        if !clients.isEmpty { fields.append(.forwardedFor, clients) }
        if !address.authority.isEmpty { fields.append(.forwardedHost, address.authority) }
        fields.append(.forwardedProto, address.scheme)
        fields.append(.forwardedPrefix, address.prefix)
    }

    /// The client's IP address; `nil` if it has none, on a unix socket.
    private static func clientAddress(_ address: SocketAddress) -> String? {
        if case .unix = address { nil } else { address.unmapped.host }
    }

    /// Changes the head of a response for the client.
    func translate(_ fields: inout HeaderFields, ofResponseTo target: ProxiedPath) {
        target.address.translate(&fields, of: target.path)
        // It would send clients of the whole node to another server (RFC 7838).
        fields.remove("Alt-Svc")
        fields.reserve(96 + viaHTTP11.utf8.count)
        fields.append(.via, viaHTTP11)
    }
}

extension Head {
    /// Completes the head with the request's wish for another protocol.
    ///
    /// A server may ignore the wish (RFC 9110 §7.8), and this one does if the request has a body,
    /// and for HTTP/2, which every client can do without.
    mutating func addUpgrade(of request: Head) {
        guard request.fields.contains(.upgrade), request.version == .http11, length == .none,
            let offer = UpgradeOffer(request.fields.wantedUpgrade)
        else { return }
        add(.upgrade, offer.text)
        // The bytes of the other protocol are the body.
        (isUpgrade, length) = (true, .chunked)
    }
}

/// Brings paths into one form, in which they are compared with the allowed ones.
enum ProxyPath {
    /// Servers read the path in different ways, so the application might serve another path than
    /// the one that was checked.
    struct Ambiguous: Error, Equatable {}

    /// Returns the normal form of a path (RFC 3986 §6.2.2): needless escapes are decoded, the
    /// others are in capitals, and dot segments are resolved.
    ///
    /// - Throws: if the path has an escaped slash, backslash, NUL or percent sign, an empty
    ///   segment, a backslash, a dot segment with parameters, or leads above the root.
    static func normalized(_ path: String) throws(Ambiguous) -> String {
        let bytes = try unescaped(Array(path.utf8))
        guard bytes.first == slash else { throw Ambiguous() }
        let segments = bytes.dropFirst().split(separator: slash, omittingEmptySubsequences: false)
        var kept: [ArraySlice<UInt8>] = []
        for (index, segment) in segments.enumerated() {
            let isLast = index == segments.count - 1
            guard !segment.isEmpty || isLast else { throw Ambiguous() }
            let name = segment.prefix { $0 != UInt8(ascii: ";") }
            let isDots = name == [dot] || name == [dot, dot]
            guard !isDots || name.count == segment.count else { throw Ambiguous() }
            guard isDots else {
                kept.append(segment)
                continue
            }
            if name.count == 2 {
                guard kept.popLast() != nil else { throw Ambiguous() }
            }
            if isLast { kept.append([]) }
        }
        return "/" + String(decoding: Array(kept.joined(separator: [slash])), as: UTF8.self)
    }

    /// Whether `path`, in its normal form, is `prefix` or lies below it.
    static func isBelow(_ path: String, _ prefix: String) -> Bool {
        guard path.utf8.starts(with: prefix.utf8) else { return false }
        return prefix.utf8.last == slash || path.utf8.count == prefix.utf8.count
            || path.utf8.dropFirst(prefix.utf8.count).first == slash
    }

    private static let slash = UInt8(ascii: "/")
    private static let dot = UInt8(ascii: ".")

    private static func unescaped(_ bytes: [UInt8]) throws(Ambiguous) -> [UInt8] {
        var result: [UInt8] = []
        var decoder = PercentDecoder(bytes)
        while let (byte, spelling) = decoder.next() {
            guard byte != UInt8(ascii: "\\"), byte != UInt8(ascii: "%") else { throw Ambiguous() }
            if spelling == .plain || PercentEncoding.isUnreserved(byte) {
                result.append(byte)
            } else {
                guard byte != slash, byte != 0 else { throw Ambiguous() }
                result += PercentEncoding.escape(byte).utf8
            }
        }
        return result
    }
}
