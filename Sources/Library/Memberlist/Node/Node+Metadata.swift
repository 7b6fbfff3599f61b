// SPDX-License-Identifier: Apache-2.0

/// Changes the node's metadata while it runs.
extension Node {
    /// Replaces the node's metadata, and waits until the new one has been gossiped.
    ///
    /// Cancelling the task ends the wait; the new metadata stays.
    ///
    /// - Parameters:
    ///   - bytes: at most 512 bytes.
    ///   - timeout: the longest wait.
    /// - Throws: an ``UpdateError`` if not all members may have the new metadata.
    public func updateMetadata(
        _ bytes: [UInt8],
        timeout: Duration = .seconds(10)
    ) async throws(UpdateError) {
        try await request { $0.requests.updateMetadata(bytes, timeout: timeout, $1) }
    }

    /// Replaces the metadata.
    ///
    /// Calls `completion` once, on the gossip thread; it must not block.
    package func updateMetadata(
        _ bytes: [UInt8],
        timeout: Duration,
        completion: @escaping @Sendable (Result<Void, UpdateError>) -> Void
    ) {
        let answer = Promise(ifNodeEnds: .failure(.stopped), completion)
        post { $0.requests.updateMetadata(bytes, timeout: timeout, answer) }
    }
}

/// Why new metadata may not have reached all members.
public enum UpdateError: Error, Sendable, Equatable {
    /// The metadata is too large, so the node keeps the old one. The limit is 512 bytes, or what a
    /// packet of ``NodeSettings/udpBufferSize`` has room for.
    case metadataTooLarge(bytes: Int, limit: Int)
    /// The node has the new metadata, but some members may not have been told in time.
    case timedOut
    /// The task was cancelled before all members were told. The node has the new metadata, unless
    /// the task was cancelled before the call.
    case cancelled
    /// The node is leaving the cluster, and cannot change its metadata.
    case leaving
    /// The node has shut down.
    case stopped
}

extension UpdateError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .metadataTooLarge(let bytes, let limit):
            "the metadata has \(bytes) bytes; the limit is \(limit)"
        case .timedOut: "some members may not have the new metadata yet"
        case .cancelled:
            "the metadata is changed, but the task that waited for all members was cancelled"
        case .leaving: "a node that is leaving cannot change its metadata"
        case .stopped: "the node has stopped"
        }
    }
}
