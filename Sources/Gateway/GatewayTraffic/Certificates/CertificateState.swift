// SPDX-License-Identifier: Apache-2.0

import ACME
import Logging
import Synchronization

/// The `CertificateTable` of a gateway under its lock, and the files that keep it.
final class CertificateState: Sendable {
    /// Has an element after any change.
    let changes: AsyncStream<Void>
    private let changed: AsyncStream<Void>.Continuation
    private let table: Mutex<CertificateTable>
    /// `nil` until the settings name an authority.
    private let opened = Mutex<CertificateStore?>(nil)

    init(_ table: CertificateTable) {
        self.table = Mutex(table)
        (changes, changed) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    func read<Value: Sendable>(_ body: (CertificateTable) -> Value) -> Value {
        table.withLock { body($0) }
    }

    /// Changes the table, and wakes the driver unless `isQuiet`.
    @discardableResult
    func change<Value: Sendable>(isQuiet: Bool = false, _ body: (inout CertificateTable) -> Value)
        -> Value
    {
        defer { if !isQuiet { wake() } }
        return table.withLock { body(&$0) }
    }

    func wake() { changed.yield() }
    func end() { changed.finish() }

    // MARK: Files

    /// Returns the store; the first call reads the account, and deletes what `hosts` do not need.
    func open(_ dataDirectory: String, for hosts: Set<String>, logger: Logger) -> CertificateStore {
        if let store { return store }
        let store = CertificateStore(in: dataDirectory, logger: logger)
        let account = store.loadAccount()
        change { $0.account = account }
        store.sweep(keeping: hosts)
        opened.withLock { $0 = store }
        return store
    }

    private var store: CertificateStore? { opened.withLock { $0 } }

    func path(of host: String) -> String { store?.path(of: host) ?? host }

    func save(_ host: String) async throws(OrderFailure) {
        change(isQuiet: true) { _ = $0.unsaved.remove(host) }
        do throws(OrderFailure) {
            try await store?.save(host) { [self] in read { $0.file(of: host) } }
            change(isQuiet: true) { if $0.unsaved.isEmpty { $0.storeFailure = nil } }
        } catch {
            change(isQuiet: true) {
                $0.unsaved.insert(host)
                $0.storeFailure = error
            }
            throw error
        }
    }

    func saveAccount() async throws(OrderFailure) {
        try await store?.save { [self] in read(\.account) }
    }
}
