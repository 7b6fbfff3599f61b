// SPDX-License-Identifier: Apache-2.0

package import Counting
package import HTTPServer
package import Memberlist

/// A part of a node that clients or other members use; `NodeFeatures` lists each once.
package protocol NodeFeature: Sendable {
    /// Adds its routes to the API.
    func add(to router: inout Router)
    /// Adds the methods that other members call.
    func add(to methods: inout PeerMethods)
    /// Its numbers for `/self` and `/metrics`.
    var readings: Readings { get }
    /// Runs on the gossip thread after a change of the members, and must not block.
    func membersChanged()
}

extension NodeFeature {
    package func add(to router: inout Router) {}
    package func add(to methods: inout PeerMethods) {}
    package var readings: Readings { Readings() }
    package func membersChanged() {}
}

/// What answers each `PeerMethod`.
package struct PeerMethods: Sendable {
    package private(set) var byName: [String: CallMethod] = [:]

    package init() {}

    /// Reads the body of each call within the method's limit, and replies with `handler`'s result.
    package mutating func on(_ method: PeerMethod, _ handler: @escaping PeerMethod.Handler) {
        onStreamed(method, method.answered(by: handler))
    }

    package mutating func onStreamed(_ method: PeerMethod, _ handler: @escaping CallMethod) {
        byName[method.rawValue] = handler
    }
}
