// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import Memberlist
import Reactor
import Serf

/// Changes the node's gossip keys, one change after the other.
///
/// The editor writes a change to the keyring's file before the node gets it. A crash in between can
/// then not undo a change that the API has confirmed.
package final class KeyringEditor: Sendable {
    private typealias Job = @Sendable () async -> Void

    private let access: NodeAccess
    private let save: (@Sendable ([[UInt8]]) -> String?)?
    private let jobs: AsyncStream<Job>.Continuation

    init(access: NodeAccess, save: (@Sendable ([[UInt8]]) -> String?)?) {
        self.access = access
        self.save = save
        let (stream, jobs) = AsyncStream.makeStream(of: Job.self)
        self.jobs = jobs
        // The task ends with the editor, which each job keeps alive.
        Task.detached(executorPreference: KeyringExecutor()) {
            for await job in stream { await job() }
        }
    }

    deinit { jobs.finish() }

    /// Performs `order` after all earlier ones.
    func perform(
        _ order: KeyringChange,
        _ completion: @escaping @Sendable (Result<KeysBody, Problem>) -> Void
    ) {
        jobs.yield { [self] in
            do throws(Problem) {
                completion(.success(try await carryOut(order)))
            } catch {
                completion(.failure(error))
            }
        }
    }

    /// Performs `order` after all earlier ones, and returns the ring.
    func perform(_ order: KeyringChange) async throws(Problem) -> KeysBody {
        let result = await withCheckedContinuation { continuation in
            perform(order) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Runs `work` after all earlier orders, and before all later ones.
    package func betweenChanges<Value: Sendable>(
        _ work: @escaping @Sendable () async -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            jobs.yield { continuation.resume(returning: await work()) }
        }
    }

    /// Replaces all keys by that of an invitation, if the node `isAlone` when its turn comes.
    package func adopt(_ key: [UInt8], if isAlone: @escaping @Sendable () -> Bool)
        async throws(Problem)
    {
        let problem: Problem? = await betweenChanges { [self] in
            do throws(Problem) {
                guard let former = await access.node.keyring() else { throw .nodeStopped }
                guard isAlone() else { throw .hasMembers }
                // The file gets the whole change at once, so no crash leaves both keys in it.
                try await replace(
                    by: [key],
                    [(.add, key), (.use, key)] + former.filter { $0 != key }.map { (.remove, $0) }
                )
                return nil
            } catch {
                return error
            }
        }
        if let problem { throw problem }
    }

    /// Performs an order that all members get: a key that this ring lacks needs no removal here.
    func performAsMember(_ order: KeyringChange) async throws(Problem) -> KeysBody {
        if case .remove(let id) = order {
            let ring = try await perform(.list)
            guard ring.keys.contains(where: { $0.id == id }) else { return ring }
        }
        return try await perform(order)
    }

    /// Performs an operation of another member of a Serf cluster after all earlier orders, and
    /// answers as Serf does (docs/internals/serf-protocol.md §15).
    func perform(
        _ operation: KeyOperation,
        _ key: [UInt8],
        _ completion: @escaping @Sendable (KeyResponse) -> Void
    ) {
        jobs.yield { [self] in
            do throws(Problem) {
                completion(try await carryOut(operation, key))
            } catch {
                completion(KeyResponse(failure: error.body.detail))
            }
        }
    }

    private func carryOut(_ order: KeyringChange) async throws(Problem) -> KeysBody {
        guard let keys = await access.node.keyring() else { throw .nodeStopped }
        guard let (change, key, next) = try order.applied(to: keys), next != keys
        else { return body(keys) }
        try await replace(by: next, [(change, key)])
        return body(next)
    }

    private func carryOut(
        _ operation: KeyOperation,
        _ key: [UInt8]
    ) async throws(Problem) -> KeyResponse {
        guard let keys = await access.node.keyring() else { throw .nodeStopped }
        var next = keys
        let response = operation.apply(key, to: &next)
        guard next != keys, let change = KeyChange(operation) else { return response }
        guard next.count <= KeyringChange.keyLimit else {
            throw .keyringFull(limit: KeyringChange.keyLimit)
        }
        try await replace(by: next, [(change, key)])
        return response
    }

    /// Saves the next ring, then has the node make the changes that lead there.
    private func replace(by next: [[UInt8]], _ changes: [(KeyChange, key: [UInt8])])
        async throws(Problem)
    {
        if let reason = save?(next) { throw .keyringNotSaved(reason) }
        do throws(KeyError) {
            for (change, key) in changes {
                try await access.node.changeKeys(change, key)
                if change == .use { access.record(.primaryKey(id: Node.keyID(of: key))) }
            }
        } catch {
            // The node has stopped or its ring was changed elsewhere: the file follows the node.
            if let keys = await access.node.keyring() { _ = save?(keys) }
            throw error == .stopped ? .nodeStopped : .keysChanged
        }
    }

    private func body(_ keys: [[UInt8]]) -> KeysBody {
        KeysBody(keys: [KeysBody.Key](ring: keys), saved: save != nil)
    }
}

extension [KeysBody.Key] {
    /// Names the keys of a ring, the primary first.
    init(ring keys: [[UInt8]]) {
        self = keys.enumerated().map { index, key in
            KeysBody.Key(id: Node.keyID(of: key), primary: index == 0, bits: key.count * 8)
        }
    }
}

/// Runs tasks on one thread of its own: writing keys to a disk must not block other tasks.
final class KeyringExecutor: TaskExecutor {
    private let writer = BlockingPool(name: "keys")

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let executor = asUnownedTaskExecutor()
        let run: BlockingPool.Job = { job.runSynchronously(on: executor) }
        // If no thread can be started, the caller's runs the job.
        if !writer.offer(run) { run() }
    }
}
