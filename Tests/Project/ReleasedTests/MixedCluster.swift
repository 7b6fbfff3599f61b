// SPDX-License-Identifier: Apache-2.0

import Foundation
import Logging
import Memberlist
import Synchronization
import TestNodes
import TestSupport
import Testing

/// Two of today's `pingd`, and between them a member that speaks as a released one did.
///
///     caller ⇄ released | released ⇄ callee
///
/// Each `pingd` shares a cluster with a node of the library called `released`. For each call of
/// `caller`, the recorded call goes to `callee`, and the recorded reply goes back. What the two
/// write themselves is compared with the record. Without a record, their bytes pass and become one.
struct MixedCluster {
    /// Is called `caller`, and has an empty data directory.
    let caller: NodeProcess
    /// Is called `one`, and has the data of `journal-v3`: dead letters, and the dead member `two`.
    let callee: NodeProcess
    /// The node `released` beside `callee`, for calls that prepare a test.
    let peer: Node
    /// The node `released` beside `caller`.
    let front: Node

    /// The gossip key of all nodes.
    static let key = [UInt8](0..<16)

    /// Runs `body`, which must cause exactly the calls in `methods/RECORD.txt`.
    ///
    /// - `arguments`: further ones for `callee`.
    static func run(
        _ record: String,
        of method: String,
        callee arguments: [String] = [],
        _ body: (MixedCluster) async throws -> Void
    ) async throws {
        let path = "methods/\(record).txt"
        let exists = FileManager.default.fileExists(
            atPath: Released.folder.appending(path: path).path()
        )
        let released = Released.isRecording && !exists ? nil : try ReleasedCall.read(path)
        let journal = try ReleasedJournal("journal-v3")
        let keyed = ["--key", Data(key).base64EncodedString()]
        let caller = try NodeProcess("caller", keyed + ["--data-dir", Temporary.path()])
        let callee = try NodeProcess("one", keyed + ["--data-dir", journal.path] + arguments)
        let (front, back) = (try await member(beside: caller), try await member(beside: callee))
        let relay = CallRelay(released, to: back)
        try front.serve(method) { try await relay.answer($0) }
        try await body(MixedCluster(caller: caller, callee: callee, peer: back, front: front))
        // A node that stops in order ends its events with an entry that released nodes ignore.
        if method == "pingd.event" { caller.program.kill() } else { try caller.stop() }
        let calls = await relay.calls
        try callee.stop()
        guard let released else { return try ReleasedCall.write(calls, to: path) }
        #expect(calls.count == released.count)
        for (now, then) in zip(calls, released) {
            then.expect(body: now.body)
            try then.expect(reply: now.reply)
        }
    }

    /// Starts the node `released`, and returns when `pingd` knows it.
    static func member(beside pingd: NodeProcess, keys: [[UInt8]] = [key], port: UInt16? = nil)
        async throws -> Node
    {
        let node = try await Node.forTest("released") { settings in
            (settings.profile, settings.keys, settings.lanes) = (.lan, keys, true)
            if let port { settings.bindPort = port }
        }
        try #require(await node.join([pingd.address]).contacted == 1)
        try pingd.wait(forMembers: 2)
        return node
    }
}

/// Passes calls on to the member `one`, and replaces their bytes by those that were recorded.
private final class CallRelay: Sendable {
    /// `nil` while recording.
    private let released: [ReleasedCall]?
    private let node: Node
    private let tasks = Mutex<[Task<ReleasedCall, Never>]>([])

    init(_ released: [ReleasedCall]?, to node: Node) {
        self.released = released
        self.node = node
    }

    /// What today's nodes have written, when every call so far has its reply.
    var calls: [ReleasedCall] {
        get async {
            var calls: [ReleasedCall] = []
            for task in tasks.withLock({ $0 }) { calls.append(await task.value) }
            return calls
        }
    }

    func answer(_ request: CallRequest) async throws -> [UInt8] {
        let body = try await request.body.collect(upTo: 1 << 20)
        let (then, task) = tasks.withLock { tasks in
            let then = released?.dropFirst(tasks.count).first
            let task = Task { [node] in
                let reply: Result<[UInt8], CallError>
                do throws(CallError) {
                    reply = .success(
                        try await node.call(
                            then?.method ?? request.method,
                            of: "one",
                            body: then?.body ?? body,
                            timeout: .seconds(60)
                        )
                    )
                } catch {
                    reply = .failure(error)
                }
                return ReleasedCall(method: request.method, body: body, reply: reply)
            }
            tasks.append(task)
            return (then, task)
        }
        let now = await task.value
        return try (then ?? now).reply.get()
    }
}
