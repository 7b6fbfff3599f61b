// SPDX-License-Identifier: Apache-2.0

/// Says who may use a connection next, if its server logs in connections (RFC 4559 §6).
///
/// After NTLM or Negotiate, a server takes each request on the connection for the same user's. So
/// `HTTPClient` keeps such a connection for the steps of one login, and then closes it.
package enum ConnectionLogin: Equatable, Sendable {
    /// Every client may use the connection; can go to `challenged`, `over`.
    case absent
    /// The server waits for the owner's next step; can go to `challenged`, `over`.
    case challenged(owner: String, steps: Int)
    /// The connection may be logged in, and must be closed.
    case over

    /// Most challenges; with more, one client could keep the connection from all that wait.
    private static let stepLimit: Int = 4

    package var owner: String? { if case .challenged(let owner, _) = self { owner } else { nil } }

    package mutating func note(_ response: Head, to request: Head) {
        guard self != .absent || request.fields.logsInConnection else { return }
        let steps: Int = if case .challenged(_, let steps) = self { steps + 1 } else { 1 }
        guard response.status == .unauthorized, response.fields.continuesLogin,
            steps <= Self.stepLimit, let owner = request.loginOwner
        else { return self = .over }
        self = .challenged(owner: owner, steps: steps)
    }
}

extension HeaderFields {
    private static let loginSchemes: [StaticString] = ["ntlm", "negotiate", "nego2", "kerberos"]

    /// Whether these fields of a request have credentials that log in a connection.
    package var logsInConnection: Bool {
        contains(.authorization) && hasLogin(in: "authorization", needsData: false)
    }

    /// Whether these fields of a 401 have a challenge that must be answered on the same connection.
    ///
    /// A scheme without data only invites the client to begin anew.
    fileprivate var continuesLogin: Bool { hasLogin(in: "www-authenticate", needsData: true) }

    /// Searches all fields and all their elements, because servers differ in which they read.
    private func hasLogin(in name: StaticString, needsData: Bool) -> Bool {
        let span: Span<UInt8> = storage.span
        for entry in entries where span.holdsIgnoringCase(name, at: entry.name) {
            var start: Int = entry.value.lowerBound
            while let element = span.nextListElement(from: &start, to: entry.value.upperBound) {
                for scheme in Self.loginSchemes {
                    let count: Int = scheme.utf8CodeUnitCount
                    guard element.count > count || !needsData else { continue }
                    if span.holdsIgnoringCase(scheme, at: element.prefix(count)) { return true }
                }
            }
        }
        return false
    }
}
