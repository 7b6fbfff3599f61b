// SPDX-License-Identifier: Apache-2.0

/// The reasons for which a field may be left out; the parser finds them once, by the field's name.
///
/// So a filter is a mask, and compares no names. `X-Real-IP`, for example, is `ofProxies`, which
/// the mask of a visitor has, and that of a trusted proxy lacks.
///
/// CGI and its successors turn a hyphen into an underscore (RFC 3875 §4.1.18), and PHP does so
/// with a dot too. So `X_Real_IP` and `X.Real.IP` are *aliases* of `X-Real-IP`. Here, a name with
/// any other sign than a hyphen is an alias.
///
/// Servers differ. gunicorn 20, Puma 5.6 and PHP 8.2 read `X_Name` as `X-Name`, while gunicorn 27,
/// waitress 3 and Apache 2.4 drop it. gunicorn 27 still obeys `SCRIPT_NAME` from loopback. PHP's
/// own server and uvicorn with httptools turn trailers into headers.
///
/// Other proxies filter less by default. nginx 1.22, haproxy 2.6, Caddy 2.6 and Traefik 3.7 all
/// pass `Forwarded`, `X-Original-URL`, `X-Script-Name` and `Proxy`. Of those, only nginx removes
/// aliases and `Upgrade: h2c`, and only Traefik replaces `X-Real-IP`.
///
/// Not an `OptionSet`, whose literals take thousands of instructions in another target.
@usableFromInline
package struct FieldCategories: BitwiseCopyable, Hashable, Sendable {
    @usableFromInline let bits: UInt32

    @inlinable init(_ bits: UInt32) { self.bits = bits }

    @inlinable package static var none: Self { Self(0) }

    /// Says where the message ends, or whether its connection stays; each writer adds its own.
    @inlinable static var framing: Self { Self(1) }
    /// Concerns one connection of HTTP/1.1, so that RFC 9113 §8.2.2 forbids it.
    @inlinable package static var ofConnection: Self { Self(1 << 1) }
    /// What an intermediary does not forward (RFC 9110 §7.6.1).
    @inlinable package static var hopByHop: Self { Self(1 << 2) }
    /// `Date` and `X-Request-Id`, which a server adds to its response.
    @inlinable static var stamp: Self { Self(1 << 3) }
    @inlinable package static var host: Self { Self(1 << 4) }
    /// A wish that the node which reads it answers itself.
    @inlinable package static var answered: Self { Self(1 << 5) }
    /// What applications take for a proxy's word on the client's address, host and scheme.
    @inlinable static var ofProxies: Self { Self(1 << 6) }
    /// Those of them that a node writes anew.
    @inlinable package static var forwarding: Self { Self(1 << 7) }
    /// What applications take for the path, or cut off it.
    @inlinable static var ofPaths: Self { Self(1 << 8) }
    /// Begins with `Pingd-`.
    @inlinable package static var ofNodes: Self { Self(1 << 9) }
    /// Those of them that are for the instance's node.
    @inlinable package static var betweenNodes: Self { Self(1 << 10) }
    /// Can name members, or ports of the application.
    @inlinable package static var revealing: Self { Self(1 << 11) }
    /// Says how a message is read, so that its aliases are `forged`.
    @inlinable static var ofTransport: Self { Self(1 << 12) }
    /// A variable of CGI (RFC 3875 §4.1), which some servers take from an alias.
    @inlinable static var variable: Self { Self(1 << 13) }
    /// Must be known before the content (RFC 9110 §6.5.1).
    @inlinable static var ofHeads: Self { Self(1 << 14) }
    /// What no client may send to an application.
    @inlinable static var forged: Self { Self(1 << 15) }
    @inlinable static var alias: Self { Self(1 << 16) }
    /// The name is no token, so that the field is never written.
    @inlinable static var invalid: Self { Self(1 << 17) }
    @inlinable static var trailerList: Self { Self(1 << 18) }
    /// A `Connection` that says more than whether the connection stays; the only role by value.
    @inlinable static var namesFields: Self { Self(1 << 19) }

    @inlinable package static func | (one: Self, other: Self) -> Self {
        Self(one.bits | other.bits)
    }

    @inlinable package static func |= (one: inout Self, other: Self) { one = one | other }

    @inlinable package func meets(_ other: Self) -> Bool { bits & other.bits != 0 }

    /// All names with a role; one that ends with a hyphen stands for all that begin with it.
    static var names: [(FieldCategories, [StaticString])] {
        let ofNextHop: Self = .hopByHop | .ofConnection
        return [
            (.framing | ofNextHop | .ofHeads, ["connection"]),
            (.framing | ofNextHop | .ofTransport, ["keep-alive", "transfer-encoding"]),
            (.framing | .hopByHop | .ofTransport, ["content-length"]),
            (ofNextHop | .ofHeads, ["te", "upgrade"]),
            (.ofConnection, ["proxy-connection"]),
            (.hopByHop | .ofTransport, ["proxy-"]),
            (.ofTransport, ["content-type", "content-encoding", "http2-settings"]),
            (.stamp, ["date", "x-request-id"]),
            (.host | .ofHeads, ["host"]),
            (.trailerList | .ofHeads, ["trailer"]),
            (.answered, ["expect", "http2-settings"]),
            (.ofNodes | .ofHeads, ["pingd-"]),
            (.betweenNodes, ["pingd-compress", "pingd-login", "pingd-prefix", "pingd-timeout"]),
            (.revealing, ["via", "alt-svc"]),
            // CGI would make the variable `HTTP_PROXY` of it.
            (.forged, ["proxy"]),
            (
                .forwarding,
                ["x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-forwarded-prefix"]
            ),
            (.ofProxies, wordsOfProxies),
            (.ofPaths, ["x-original-url", "x-original-uri", "x-rewrite-url", "x-script-name"]),
            (.variable, variables),
            (.ofHeads, otherFieldsOfHeads),
        ]
    }

    private static let wordsOfProxies: [StaticString] = [
        "forwarded", "forwarded-for", "x-forwarded", "x-forwarded-", "x-original-forwarded-for",
        "x-real-ip", "client-ip", "x-client-ip", "true-client-ip", "x-cluster-client-ip",
        "x-scheme", "x-url-scheme", "front-end-https",
    ]
    /// gunicorn takes `SCRIPT_NAME` and `PATH_INFO` from a field.
    private static let variables: [StaticString] = [
        "script-name", "script-filename", "path-info", "path-translated", "query-string",
        "request-uri", "raw-uri", "document-uri", "document-root", "request-method",
        "request-scheme", "remote-addr", "remote-host", "remote-port", "remote-user",
        "remote-ident", "auth-type", "server-name", "server-port", "server-protocol",
    ]
    private static let otherFieldsOfHeads: [StaticString] = [
        "authorization", "cookie", "origin", "referer", "destination", "sec-", "expect", "range",
        "content-range", "if-", "cache-control", "max-forwards", "via", "x-request-id",
        "x-http-method", "x-http-method-override", "x-method-override",
    ]

    /// The roles of an alias of a name that has these.
    var ofAlias: FieldCategories {
        var roles = Self(bits & (Self.ofPaths | .ofNodes | .revealing | .ofHeads).bits) | .alias
        // A proxy writes these with hyphens, so an alias comes from its client.
        if meets(.ofProxies | .ofTransport) { roles |= .forged }
        if meets(.variable) { roles |= .ofPaths }
        return roles
    }
}
