// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import FoundationEssentials
import Glibc
import Logging
import Reactor
import Synchronization
import Terminal
import TextForms

/// Keeps the accounts, and a file for each host, in the data directory, for its user alone.
///
/// One thread of its own reads and writes, in the order of the calls. So a write never overtakes
/// the read of the same file, and a disk that hangs holds up no other thread.
///
/// If the disk is full or hangs, the gateway keeps serving, but orders nothing in the first hour
/// after its start: without its disk it cannot know whether it has just ordered and crashed.
final class CertificateStore: Sendable {
    private static let fileLimit: Int = 8 * ACMEResponse.bodyLimit
    /// Of the 255 bytes of a file's name, this leaves enough for the ending of a draft.
    private static let nameLimit: Int = 230
    /// How long the start and a reload wait for one file.
    private static let loadTime: Duration = .seconds(2)
    /// A disk that takes this long for one file hangs.
    private static let hangTime: Duration = .seconds(10)

    private let folder: String
    private let accountPath: String
    private let logger: Logger
    private let thread = BlockingPool(name: "certificates")
    /// When the thread has begun with its present file; `nil` while it is idle.
    private let busySince = Mutex<Instant?>(nil)
    /// The files that exist and could not be read, with the reason; they may hold a good key.
    private let unreadable = Mutex<[String: String]>([:])
    private let pendingLoads = Atomic<Int>(0)

    init(in dataDirectory: String, logger: Logger) {
        folder = dataDirectory + "/certificates"
        accountPath = dataDirectory + "/acme-account.json"
        self.logger = logger
    }

    /// A host that is too long for a file's name ends in `+` and a digest.
    func path(of host: String) -> String {
        guard host.utf8.count > Self.nameLimit else { return "\(folder)/\(host).json" }
        var hash = FNVHash()
        hash.add(host.utf8)
        return "\(folder)/\(host.prefix(200))+\(String(hash.value, radix: 16)).json"
    }

    /// `nil` unless the disk hangs.
    var hang: OrderFailure? {
        isBusy(for: Self.hangTime)
            ? OrderFailure(.local, "the disk of \(folder) does not respond") : nil
    }

    private func isBusy(for time: Duration) -> Bool {
        busySince.withLock { $0 }.map { MonotonicClock.now - $0 >= time } ?? false
    }

    /// Returns whether the thread has taken the work.
    @discardableResult
    private func perform(_ work: @escaping @Sendable () -> Void) -> Bool {
        thread.offer { [self] in
            busySince.withLock { $0 = MonotonicClock.now }
            work()
            busySince.withLock { $0 = nil }
        }
    }

    // MARK: Reading

    /// Passes on the host's file, and those of its certificates that are usable.
    func load(
        _ host: String,
        trust: CertificateTrust,
        then take: @escaping @Sendable (StoredHost?, [LoadedCertificate]) -> Void
    ) {
        performLoad { [self] in
            let file = read(StoredHost.self, at: path(of: host))
            take(file, certificates(in: file, of: host, trust: trust))
        }
    }

    /// The account of 0.5.0 belongs to the CA that the files of `hosts` name, or else to `present`.
    func loadAccounts(
        beside hosts: [String],
        otherwiseAt present: String,
        then take: @escaping @Sendable ([String: Account]) -> Void
    ) {
        performLoad { [self] in
            let accounts = read(StoredAccounts.self, at: accountPath)?.all {
                hosts.lazy.compactMap { self.read(StoredHost.self, at: self.path(of: $0)) }.first?
                    .authority ?? present
            }
            take(accounts ?? [:])
        }
    }

    private func performLoad(_ work: @escaping @Sendable () -> Void) {
        pendingLoads.add(1, ordering: .relaxed)
        let isTaken = perform { [self] in
            work()
            pendingLoads.subtract(1, ordering: .releasing)
        }
        if !isTaken { pendingLoads.subtract(1, ordering: .relaxed) }
    }

    /// Blocks until all loads have ended, or one file takes too long.
    func waitForLoads() {
        while pendingLoads.load(ordering: .acquiring) > 0, !isBusy(for: Self.loadTime) {
            usleep(1_000)
        }
    }

    /// Deletes the files of hosts that are not kept, once they have nothing left to save an order.
    func sweep(trust: CertificateTrust, keeping isKept: @escaping @Sendable (String) -> Bool) {
        perform { [self] in
            let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
            for host in names.sorted().filter({ $0.hasSuffix(".json") }).map({
                String($0.dropLast(5))
            })
            where !host.contains("+") && !isKept(host) {
                perform { [self] in
                    // lego keeps files of the same name, without a CA's URL.
                    guard let file = read(StoredHost.self, at: path(of: host)),
                        !file.authority.isEmpty
                    else { return }
                    let ends = certificates(in: file, of: host, trust: trust).map(
                        \.held.summary.until
                    )
                    if (ends + [file.pausedUntil]).allSatisfy({ $0 < UnixTime.now.seconds }) {
                        unlink(path(of: host))
                    }
                }
            }
        }
    }

    private func certificates(in file: StoredHost?, of host: String, trust: CertificateTrust)
        -> [LoadedCertificate]
    {
        (file?.certificates ?? []).compactMap { record in
            do throws(OrderFailure) {
                return try LoadedCertificate(record, for: host, at: path(of: host), trust: trust)
            } catch {
                report(unusable: path(of: host), error.words)
                return nil
            }
        }
    }

    private func read<Content: Decodable>(_ type: Content.Type, at path: String) -> Content? {
        do {
            let bytes = try InputFile.read(path, limitBytes: Self.fileLimit)
            return try JSONDecoder().decode(type, from: Data(bytes))
        } catch InputFile.Failure.unreadable(let errno) {
            unreadable.withLock { $0[path] = errno == ENOENT ? nil : SystemText.of(errno) }
        } catch {
            report(unusable: path, "it is damaged")
        }
        return nil
    }

    private func report(unusable path: String, _ reason: String) {
        logger.warning(
            "a stored file of public-acme is unusable, and will be replaced",
            metadata: ["file": "\(path)", "reason": "\(reason)"]
        )
    }

    // MARK: Writing

    /// Writes what `content` returns then, so that an older state never replaces a newer one.
    func save(_ host: String, _ content: @escaping @Sendable () -> StoredHost?)
        async throws(OrderFailure)
    {
        try await write(content, to: path(of: host))
    }

    func save(accounts content: @escaping @Sendable () -> StoredAccounts?)
        async throws(OrderFailure)
    {
        try await write(content, to: accountPath)
    }

    private func write<Content: Encodable & Sendable>(
        _ content: @escaping @Sendable () -> Content?,
        to path: String
    ) async throws(OrderFailure) {
        // Work must not pile up behind a disk that hangs.
        if let hang { throw hang }
        let (results, end) = AsyncStream<OrderFailure>.makeStream()
        let fail: @Sendable (Int32) -> Void = {
            end.yield(OrderFailure(.local, "cannot write \(path): \(SystemText.of($0))"))
        }
        let isTaken = perform { [self] in
            if let reason = unreadable.withLock({ $0[path] }), access(path, F_OK) == 0 {
                let words = "cannot read \(path): \(reason); correct that, and restart pingd"
                end.yield(OrderFailure(.local, words))
            } else if let errno = content().flatMap({ Self.write($0, path, folder) }) {
                fail(errno)
            }
            end.finish()
        }
        if !isTaken { fail(EAGAIN) }
        let watchdog = Task {
            while (try? await Task.sleep(for: .seconds(1))) != nil {
                if let hang { end.yield(hang) }
            }
        }
        defer { watchdog.cancel() }
        for await failure in results { throw failure }
        if Task.isCancelled { throw OrderFailure(.interrupted, "the node stops") }
    }

    /// Returns the number of the error, if there is one.
    private static func write(_ content: some Encodable, _ path: String, _ folder: String) -> Int32?
    {
        guard let json = try? JSONEncoder().encode(content) else { return EINVAL }
        if mkdir(folder, 0o700) == 0 { OutputFile.syncFolder(of: folder) }
        do throws(OutputFile.Failure) {
            try OutputFile.replace(path, with: Array(json))
            return nil
        } catch {
            return error.errno
        }
    }
}
