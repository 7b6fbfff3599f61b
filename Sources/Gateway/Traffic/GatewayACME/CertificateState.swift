// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Logging
import Reactor
import Synchronization

/// The `GatewayCertificates` under their lock, and the files that keep them.
///
/// A round holds that lock while it plans all hosts, so no thread of visitors or of the API may
/// take it. Its holder may take the lock of `snapshot` and those of the listeners, and waits for
/// no disk. No other lock is held when it is taken.
final class CertificateState: Sendable {
    /// A node that has run for this long is in no crash loop.
    private static let steadyTime: Duration = .seconds(3_600)

    /// Has an element after any change.
    let changes: AsyncStream<Void>
    private let changed: AsyncStream<Void>.Continuation
    private let certificates: Mutex<GatewayCertificates>
    private let snapshot = Mutex(ChallengeSnapshot())
    /// `nil` until the settings name a CA.
    private let opened = Mutex<CertificateStore?>(nil)
    private let savedAccounts = Mutex<StoredAccounts?>(nil)
    private let start: Instant = MonotonicClock.now

    init(name: String, run: UInt64) {
        certificates = Mutex(GatewayCertificates(CertificateTable(name: name, run: run, at: .now)))
        (changes, changed) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    func read<Value: Sendable>(_ body: (GatewayCertificates) -> Value) -> Value {
        change(isQuiet: true) { body($0) }
    }

    /// Changes the certificates at the present time, and wakes the driver unless `isQuiet`.
    @discardableResult
    func change<Value: Sendable>(
        isQuiet: Bool = false,
        _ body: (inout GatewayCertificates) -> Value
    ) -> Value {
        defer { if !isQuiet { wake() } }
        return certificates.withLock { certificates in
            certificates.table.advance(to: .now)
            let value = body(&certificates)
            // A gateway must answer a challenge before it confirms the report that has brought it.
            let next = certificates.challengeSnapshot
            _ = snapshot.withLock { exchange(&$0, with: next) }
            return value
        }
    }

    /// For the threads of visitors.
    func answer(to token: String, at host: String) -> String? {
        snapshot.withLock { $0 }.answer(to: token, at: host)
    }

    func wake() { changed.yield() }
    func end() { changed.finish() }

    // MARK: Files

    private var store: CertificateStore? { opened.withLock { $0 } }
    /// Why the disk is of no use at the moment, although no write has failed.
    var storeHang: OrderFailure? { store?.hang }

    func path(of host: String) -> String { store?.path(of: host) ?? host }

    /// Reads the files of these hosts; the first call also reads the accounts, and deletes the
    /// files that are of no more use.
    ///
    /// It returns early if the disk hangs. The files then count as soon as they are read.
    func restore(_ hosts: [String], for settings: ACMESettings, logger: Logger) {
        let isFirst = store == nil
        let store = store ?? CertificateStore(in: settings.dataDirectory, logger: logger)
        opened.withLock { $0 = store }
        if isFirst {
            store.loadAccounts(beside: hosts, otherwiseAt: settings.directory) { [self] accounts in
                change { $0.table.restore(accounts: accounts) }
            }
        }
        for host in hosts {
            store.load(host, trust: settings.roots) { [self] file, loaded in
                change { certificates in
                    let held = loaded.map { certificates.keep($0) }
                    certificates.table.restore(host, from: file, held)
                }
            }
        }
        store.waitForLoads()
        guard isFirst else { return }
        store.sweep(trust: settings.roots) { [self] host in read { $0.table.hosts[host] != nil } }
    }

    func save(_ host: String) async throws(OrderFailure) {
        change(isQuiet: true) { _ = $0.table.unsaved.remove(host) }
        do throws(OrderFailure) {
            try await store?.save(host) { [self] in read { $0.table.file(of: host) } }
            change(isQuiet: true) { if $0.table.unsaved.isEmpty { $0.storeFailure = nil } }
        } catch {
            change(isQuiet: true) {
                $0.table.unsaved.insert(host)
                $0.storeFailure = error
            }
            throw error
        }
    }

    /// Stores the host and the accounts, before the step of an order that they are about.
    ///
    /// Without a disk, a crash loop would use up the CA's limits. So a failure ends the order,
    /// unless the node has run for long.
    func record(_ host: String) async throws(OrderFailure) {
        do throws(OrderFailure) {
            try await save(host)
            try await saveAccounts()
        } catch {
            guard MonotonicClock.now - start > Self.steadyTime else { throw error }
        }
    }

    func saveAccounts() async throws(OrderFailure) {
        let accounts = read(\.table.accountsFile)
        guard accounts != savedAccounts.withLock({ $0 }) else { return }
        try await store?.save { [self] in read(\.table.accountsFile) }
        savedAccounts.withLock { $0 = accounts }
    }
}

extension Moment {
    /// A day is added, so that a steady time of 0 is long ago also just after a boot.
    static var now: Moment {
        Moment(
            wall: UnixTime.now.seconds,
            steady: MonotonicClock.now.nanoseconds / 1_000_000_000 + 86_400
        )
    }
}
