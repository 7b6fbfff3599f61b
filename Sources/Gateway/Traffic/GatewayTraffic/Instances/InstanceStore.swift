// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayRequests
package import Journal
import Logging
import Reactor
import ServiceRouting
import Synchronization

/// Keeps registrations, persistent drains and lost instances in the journal, for `LocalServices`.
package final class InstanceStore: Sendable {
    /// The id in the row of a loss that stands for a stop of its service.
    private static let stopID: InstanceID? = InstanceID("stopped-by-its-supervisor")
    /// The id in the row of a crashed instance whose own id is in use again.
    private static let crashID: InstanceID? = InstanceID("of-an-earlier-start")

    private let journal: JournalStore
    /// The rows as they are once all writes have succeeded.
    private let rows: Mutex<[InstanceName: StoredInstance]>
    private let openWrites = Atomic<Int>(0)
    /// Whether a write has failed, so that the next one replaces all rows.
    private let isBehind = Atomic<Bool>(false)
    /// The instances that have had a drain in `rows` since the journal was current.
    private let lateDrains = Mutex<Set<InstanceName>>([])

    package init(_ journal: JournalStore) async throws(JournalError) {
        var found: [InstanceName: StoredInstance] = [:]
        for row in try await journal.perform(.instances()) {
            guard let service = ServiceName(row.service), let id = InstanceID(row.id) else {
                continue
            }
            found[InstanceName(service, id)] = row
        }
        self.journal = journal
        rows = Mutex(found)
    }

    /// Whether the journal has all changes so far.
    var isCurrent: Bool {
        openWrites.load(ordering: .sequentiallyConsistent) == 0
            && !isBehind.load(ordering: .sequentiallyConsistent)
    }

    /// Whether a restart could bring back a drain that has ended.
    func mayHaveDrain(of name: InstanceName) -> Bool {
        !isCurrent && lateDrains.withLock { $0.contains(name) }
    }

    /// Adds what the last run has stored; each time to live begins again.
    func restore(
        into table: inout InstanceTable,
        _ factory: TargetFactory,
        at now: Instant,
        _ logger: Logger
    ) {
        let stored = rows.withLock { $0 }
        for (name, row) in stored where !row.isLoss {
            do throws(Problem) {
                for body in [row.registration, row.nextRegistration].compactMap(\.self) {
                    let registration = try Registration(
                        body,
                        of: name,
                        defaults: factory.settings.defaults
                    )
                    try table.register(registration, factory, at: now)
                }
                table[name]?.number = row.number
                table[name]?.isReplacing = row.isReplacing
                // An instance that still has to replace others has never been healthy.
                table[name]?.serving.isRestored = !row.isReplacing
                if row.isDrained { table[name]?.drain = .asked(persists: true) }
                if let id = row.replacedBy.flatMap({ InstanceID($0) }) {
                    table[name]?.drain = .replaced(by: id)
                }
            } catch {
                // The journal has an instance that the settings no longer allow.
                logger.warning(
                    "a registration is dropped",
                    metadata: name.metadata(reason: error.body.detail)
                )
                if !row.isDrained, row.replacedBy == nil { table.miss(name, by: .refusal) }
            }
        }
        for (name, row) in stored where row.isLoss {
            let ending: InstanceLosses.Ending = name.id == Self.stopID ? .stop : .crash(name.id)
            table.losses.add(
                .init(ending: ending, time: Int64(clamping: row.number)),
                of: name.service
            )
        }
    }

    /// Writes what has changed, in the background.
    func save(_ table: InstanceTable) {
        var wanted: [InstanceName: StoredInstance] = rows.withLock { $0 }.filter {
            !$1.isLoss && !table.changed.contains($0.service) && table.has($0.service)
        }
        for instance in table.part(table.changed).all {
            wanted[instance.name] = Self.row(of: instance)
        }
        for (service, loss) in table.losses.byService {
            let id: InstanceID? =
                if case .crash(let id) = loss.ending {
                    wanted[InstanceName(service, id)] == nil ? id : Self.crashID
                } else { Self.stopID }
            guard let id else { continue }
            var row = StoredInstance(service: service.text, id: id.text)
            row.number = UInt64(clamping: loss.time)
            wanted[InstanceName(service, id)] = row
        }
        rows.withLock { rows in
            guard wanted != rows else { return }
            let drained: [InstanceName] = rows.compactMap {
                $1.isDrained || $1.replacedBy != nil ? $0 : nil
            }
            lateDrains.withLock { names in
                names = (isCurrent ? [] : names).union(drained).filter { table[$0] != nil }
            }
            write(wanted, after: exchange(&rows, with: wanted)) {}
        }
    }

    /// Waits for the writes so far, and repeats those that have failed; returns `isCurrent`.
    func flush(within timeout: Duration) async -> Bool {
        guard !isCurrent else { return true }
        let waiter = Waiter<Void>()
        rows.withLock { write($0, after: $0) { waiter.finish(with: ()) } }
        return await waiter.wait(within: timeout) != nil
            && !isBehind.load(ordering: .sequentiallyConsistent)
    }

    private func write(
        _ wanted: [InstanceName: StoredInstance],
        after former: [InstanceName: StoredInstance],
        then completion: @escaping @Sendable () -> Void
    ) {
        openWrites.add(1, ordering: .sequentiallyConsistent)
        let isWhole: Bool = isBehind.exchange(false, ordering: .sequentiallyConsistent)
        let changed: [StoredInstance] = wanted.compactMap { isWhole || former[$0] != $1 ? $1 : nil }
        let removed: [StoredInstance] = former.compactMap { wanted[$0] == nil ? $1 : nil }
        journal.perform(.storeInstances(changed, removing: isWhole ? nil : removed)) { [self] in
            if case .failure = $0 { isBehind.store(true, ordering: .sequentiallyConsistent) }
            openWrites.subtract(1, ordering: .sequentiallyConsistent)
            completion()
        }
    }

    private static func row(of instance: LocalInstance) -> StoredInstance? {
        var row = StoredInstance(
            service: instance.name.service.text,
            id: instance.name.id.text
        )
        row.isDrained = instance.drain == .asked(persists: true)
        row.replacedBy = instance.replacedBy?.text
        guard instance.latest.registration != nil, instance.drain != .removed else {
            return row.isDrained || row.replacedBy != nil ? row : nil
        }
        row.number = instance.number
        row.isReplacing = instance.isReplacing
        row.registration = instance.serving.registration?.body
        row.nextRegistration = instance.next?.registration?.body
        return row
    }
}
