// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
package import Logging
import MemberTraits
package import Memberlist
package import Messaging
import Reactor
import Synchronization

/// `GET`, `PUT` and `PATCH /meta`: this node's tags, gossiped to all.
package struct MetaRoute: Sendable {
    let editor: MetadataEditor

    package init(editor: MetadataEditor) { self.editor = editor }

    package func add(to router: inout Router) {
        router.on(.get, "/meta", for: .status, respond: show)
        router.on(.put, "/meta", for: .operate, handle: replace)
        router.on(.patch, "/meta", for: .operate, handle: patch)
    }

    private func show(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        return Self.response(editor.present)
    }

    private func replace(_ request: Request) throws(Problem) -> Handling {
        let tags = try Self.tags(in: request)
        return try change(request) { present throws(Problem) in
            try present.replacingTags(with: tags)
        }
    }

    private func patch(_ request: Request) throws(Problem) -> Handling {
        let patch = try Self.tags(in: request)
        return try change(request) { present throws(Problem) in
            try present.patchingTags(with: patch)
        }
    }

    /// Needs no task, so changes reach the node in the order of their requests.
    private func change(
        _ request: Request,
        _ change: @escaping @Sendable (OwnMetadata) throws(Problem) -> OwnMetadata
    ) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(10))
        return .callback(.node(after: timeout)) { (responder) throws(Problem) in
            try editor.change(timeout: timeout, change) { metadata, failure in
                responder.complete { response(metadata, failure) }
            }
        }
    }

    /// Reads the object in the body, which must not have the reserved tag.
    private static func tags(in request: Request) throws(Problem) -> JSONTree {
        try request.requireJSON()
        let object = try JSONBodyReader.object(request.body, maximumDepth: OwnMetadata.maximumDepth)
        if case .object(let members) = object,
            let key = members.map(\.key).first(where: ReservedTag.contains)
        {
            throw .invalidRequest(
                field: key,
                reason: "pingd uses the tag \(key) itself; choose another name."
            )
        }
        return object
    }

    private func response(_ metadata: OwnMetadata, _ failure: UpdateError?) -> Response {
        switch failure {
        case nil: Self.response(metadata, told: true)
        case .timedOut: Self.response(metadata, told: false)
        case .leaving: Problem.leaving.response
        // With a small packet size, the limit is below the protocol's.
        case .metadataTooLarge(let bytes, let limit):
            Problem.metadataTooLarge(
                bytes: bytes,
                reserved: metadata.reservedBytes,
                left: max(0, limit - editor.present.bytes.count),
                limit: limit
            ).response
        // `cancelled` cannot occur: the API server does not wait in a task.
        case .cancelled, .stopped: Problem.nodeStopped.response
        }
    }

    /// Writes a `MetaBody` with the tags as their client spelt them.
    private static func response(_ metadata: OwnMetadata, told: Bool? = nil) -> Response {
        let bytes = metadata.bytes.count
        var json = JSONWriter(capacity: 1_024)
        json.openObject()
        json.key("meta")
        JSONTree.object(metadata.tags).write(to: &json)
        json.member("bytes", bytes)
        json.member("reserved", metadata.reservedBytes)
        json.member("left", metadata.leftBytes)
        json.member("limit", OwnMetadata.limitBytes)
        json.member("told", told)
        json.closeObject()
        return Response(json: json)
    }
}

/// Changes this node's metadata, one change after the other.
///
/// A patch applies to the last requested metadata, not to the published one. Otherwise the second
/// of two simultaneous patches would undo the first.
package final class MetadataEditor: Sendable {
    private let access: NodeAccess
    /// `nil` until the first use: the editor is made before the node has announced itself.
    private let metadata = Mutex<OwnMetadata?>(nil)
    /// The changes that are being gossiped, and how the last wait for one has ended.
    private let gossip = Mutex<(changes: Int, hasTimedOut: Bool)>((0, false))
    /// The node's first metadata may have had no room for it.
    private let jobTag: JobTag?

    package init(access: NodeAccess, jobTag: JobTag? = nil) {
        self.access = access
        self.jobTag = jobTag
    }

    package var present: OwnMetadata { metadata.withLock { $0 ?? initial } }

    private var initial: OwnMetadata {
        var metadata = OwnMetadata(access.roster.localMember?.metadata ?? [])
        metadata[.jobs] = jobTag?.value
        return metadata
    }

    /// Changes the metadata; `completion` runs when the cluster has been told, or with the failure.
    ///
    /// - `untilLeft`: also while the node finishes its calls before a leave.
    package func change(
        timeout: Duration,
        untilLeft: Bool = false,
        _ change: (OwnMetadata) throws(Problem) -> OwnMetadata,
        completion: @escaping @Sendable (OwnMetadata, UpdateError?) -> Void = { _, _ in }
    ) throws(Problem) {
        try metadata.withLock { present throws(Problem) in
            guard untilLeft || !access.node.readiness.isLeaving else { throw .leaving }
            let previous = present ?? initial
            let next = try change(previous)
            present = next
            gossip.withLock { $0.changes += 1 }
            // The lock is still held, so that the node gets the changes in their order.
            access.node.updateMetadata(next.bytes, timeout: timeout) { [self] result in
                let hasTimedOut = if case .failure(.timedOut) = result { true } else { false }
                defer { gossip.withLock { $0 = ($0.changes - 1, hasTimedOut) } }
                guard case .failure(let error) = result else { return completion(next, nil) }
                if case .metadataTooLarge(_, let limit) = error {
                    if shorten(next, to: limit, timeout: timeout, completion) { return }
                    withdraw(next, for: previous)
                }
                completion(next, error)
            }
        }
    }

    /// Repeats a refused change with a shorter tag of services; false if that would not help.
    private func shorten(
        _ refused: OwnMetadata,
        to limit: Int,
        timeout: Duration,
        _ completion: @escaping @Sendable (OwnMetadata, UpdateError?) -> Void
    ) -> Bool {
        func shortened(_ metadata: OwnMetadata) -> OwnMetadata {
            var next: OwnMetadata = metadata
            next.roomBytes = min(limit, next.roomBytes)
            return next
        }
        guard refused.bytes.count > limit, shortened(refused).bytes.count <= limit else {
            return false
        }
        return (try? change(timeout: timeout, shortened, completion: completion)) != nil
    }

    /// Undoes a change that the node has refused, unless another one came after it.
    private func withdraw(_ refused: OwnMetadata, for previous: OwnMetadata) {
        metadata.withLock { if $0 == refused { $0 = previous } }
    }

    /// Tells whether the node only stops or is retired.
    ///
    /// Returns when the members have been told, or after `timeout`.
    package func announce(_ ending: MemberEnding, within timeout: Duration) async {
        guard present[.ending] != MemberEnding.leave.rawValue else { return }
        // A node that is leaving refuses this, and has said it already.
        try? change(timeout: timeout) { present in
            var next = present
            next[.ending] = ending.rawValue
            return next
        }
        await awaitGossip(within: timeout)
    }

    /// Returns when the members have been told the latest metadata, or after `timeout`.
    ///
    /// A change also completes when the next one replaces it, and a leave would drop that unsent.
    package func awaitGossip(within timeout: Duration) async {
        await (ContinuousClock.now + timeout).wait {
            gossip.withLock { $0.changes == 0 && !$0.hasTimedOut }
        }
    }

    /// Announces where the API listens, unless the metadata says so already.
    package func announce(_ announcement: NodeAdvertisement?, logger: Logger) {
        metadata.withLock { present in
            let previous = present ?? initial
            var next = previous
            next.announce(announcement)
            guard next != previous else { return }
            guard next.bytes.count <= OwnMetadata.limitBytes else {
                logger.warning("the tags leave no room to announce the address of the HTTP API")
                return
            }
            present = next
            access.node.updateMetadata(next.bytes, timeout: .seconds(10)) { result in
                guard case .failure(let error) = result else { return }
                logger.debug(
                    "the address of the HTTP API is not announced yet",
                    metadata: ["reason": "\(error)"]
                )
            }
        }
    }
}

/// The result of replacing this node's tags by those of a configuration.
package enum TagsOutcome: Equatable, Sendable {
    case told
    /// The node has the tags, but some members may not have been told; says why.
    case toldToSome(String)
    /// The node keeps its former tags; says why.
    case refused(String)

    package init(_ failure: UpdateError?) {
        guard let failure else {
            self = .told
            return
        }
        switch failure {
        case .timedOut, .cancelled: self = .toldToSome("\(failure)")
        case .metadataTooLarge, .leaving, .stopped: self = .refused("\(failure)")
        }
    }
}

extension Problem {
    /// The metadata would have `bytes` bytes, `reserved` of them the node's own; the present
    /// metadata leaves room for `left` more.
    static func metadataTooLarge(
        bytes: Int,
        reserved: Int,
        left: Int,
        limit: Int = OwnMetadata.limitBytes
    ) -> Problem {
        let detail =
            "The tags would have \(bytes) bytes, \(reserved) of them used by pingd itself; the "
            + "limit is \(limit)."
        return Problem(.contentTooLarge, .metadataTooLarge, detail)
            .with(\.limit, limit).with(\.bytes, bytes).with(\.left, left)
    }
}
