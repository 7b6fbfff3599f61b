// SPDX-License-Identifier: Apache-2.0

/// The methods `pingd.*`, which nodes call on each other (docs/lane-protocol.md §8).
///
/// Their callee trusts the calling node: it believes the client's address in a relayed request, and
/// the numbers of messages. So a reserved method is closed to clients unless it is listed here.
enum ReservedMethod {
    private static let prefix: String = "pingd."

    /// The methods that do what a route does, with the permission for that route.
    private static let open: [String: Permission] = [
        NodeReads.method: .read, ClusterView.method: .read, ForgetRoute.method: .operate,
        ClusterKeys.method: .operate,
    ]

    static func isReserved(_ method: String) -> Bool { method.utf8.starts(with: prefix.utf8) }

    /// The permission that a client needs beside `send`; `nil` for a method of an application.
    ///
    /// - Throws: if no client may call the method.
    static func permission(toCall method: String) throws(Problem) -> Permission? {
        guard isReserved(method) else { return nil }
        guard let permission = open[method] else { throw .reservedMethod }
        return permission
    }
}
