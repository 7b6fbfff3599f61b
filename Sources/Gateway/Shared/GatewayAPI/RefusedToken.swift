// SPDX-License-Identifier: Apache-2.0

/// Requests for one purpose that a node keeps refusing because of their token.
package struct RefusedToken: Equatable, Sendable {
    /// The start of their path, like `/queues/orders`.
    package let path: String
    /// The queue or the service that the path names.
    package let subject: String?
    package let count: Int
    /// Whether the node knows the token, which only lacks the permission.
    package let isKnown: Bool

    package init(path: String, subject: String?, count: Int, isKnown: Bool) {
        self.path = path
        self.subject = subject
        self.count = count
        self.isKnown = isKnown
    }
}
