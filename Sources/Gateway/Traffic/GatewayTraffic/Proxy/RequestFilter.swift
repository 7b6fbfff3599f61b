// SPDX-License-Identifier: Apache-2.0

import HTTP1

/// Decides which fields of a client reach an application, in the head and in the trailers.
///
/// An application believes what comes from its own node. The client's node applies the filter at
/// every listener. The instance's node applies it again, because the other may be an older pingd.
/// `UpgradeOffer` guards the third way in.
struct RequestFilter: Sendable {
    /// Whether the sender may say who its own client is, as a proxy does.
    let isFromProxy: Bool
    /// Whether the sender may tell the application to serve another path than the target's.
    let mayChangePath: Bool

    /// What applications take for a proxy's word on the client's address, host and scheme.
    private static let ofProxies: FieldNames = [
        "forwarded", "forwarded-for", "x-forwarded", "x-forwarded-", "x-original-forwarded-for",
        "x-real-ip", "client-ip", "x-client-ip", "true-client-ip", "x-cluster-client-ip",
        "x-scheme", "x-url-scheme", "front-end-https",
    ]
    /// What applications take for the path, or cut off it.
    private static let ofPaths: FieldNames = [
        "x-original-url", "x-original-uri", "x-rewrite-url", "x-script-name",
    ]
    /// Variables of CGI (RFC 3875 §4.1) and its successors, which some servers take from a field of
    /// the same name.
    ///
    /// gunicorn does so with `SCRIPT_NAME` and `PATH_INFO`.
    private static let variables: FieldNames = [
        "script-name", "script-filename", "path-info", "path-translated", "query-string",
        "request-uri", "raw-uri", "document-uri", "document-root", "request-method",
        "request-scheme", "remote-addr", "remote-host", "remote-port", "remote-user",
        "remote-ident", "auth-type", "server-name", "server-port", "server-protocol",
    ]
    /// What says how a message is read, or applies to one connection.
    private static let ofTransport: FieldNames = [
        "content-length", "content-type", "content-encoding", "transfer-encoding", "keep-alive",
        "http2-settings", "proxy-",
    ]
    /// CGI would make the variable `HTTP_PROXY` of `Proxy`.
    private static let ofNobody: FieldNames = ["proxy"]
    /// What must be known before the content (RFC 9110 §6.5.1), and what nodes write themselves.
    private static let ofHeads: FieldNames = [
        "host", "authorization", "cookie", "origin", "referer", "destination", "sec-", "expect",
        "range", "content-range", "if-", "cache-control", "max-forwards", "connection", "upgrade",
        "te", "trailer", "via", "x-request-id", "x-http-method", "x-http-method-override",
        "x-method-override", "pingd-",
    ]
    private static let ofNoTrailer: FieldNames =
        ofProxies + ofPaths + ofTransport + ofNobody + ofHeads

    func apply(toHead fields: inout HeaderFields) {
        fields.removeAll(like: Self.ofNobody)
        if !isFromProxy { fields.removeAll(like: Self.ofProxies) }
        if !mayChangePath { fields.removeAll(like: Self.ofPaths) }
        guard fields.hasAliases else { return }
        // A proxy writes these with hyphens, so an alias comes from its client.
        fields.removeAliases(of: Self.ofProxies)
        fields.removeAliases(of: Self.ofTransport)
        if !mayChangePath { fields.removeAliases(of: Self.variables) }
        // An alias would add to, or replace, a value that a proxy has set.
        fields.removeAliasesOfPresentNames()
    }

    /// Returns the trailers that may follow `head`; a trusted proxy gets no exception.
    ///
    /// Servers like uvicorn add trailers to the head, and proxies pass on their clients' trailers.
    static func trailers(_ trailers: HeaderFields, after head: HeaderFields) -> HeaderFields {
        guard !trailers.isEmpty else { return trailers }
        var kept: HeaderFields = trailers
        kept.removeAll(like: ofNoTrailer)
        kept.removeAliases(of: variables)
        kept.removeAll(namedIn: head)
        return kept
    }
}
