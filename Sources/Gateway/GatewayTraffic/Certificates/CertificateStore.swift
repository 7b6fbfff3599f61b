// SPDX-License-Identifier: Apache-2.0

import ACME
import FoundationEssentials
import Glibc
import Logging
import Reactor
import TLS
import Terminal
import TextForms

/// A certificate that a gateway has ordered or received, with its key.
struct HeldCertificate: Sendable {
    /// What is stored of it.
    struct Record: Codable, Sendable {
        /// The chain and the key.
        let pem: String
        /// The URL of the directory of the authority that has issued it.
        let authority: String
        let obtained: Int64
        var window: RenewalWindow?
        /// When to ask the authority for `window`.
        var nextAdvice: Int64 = 0
    }

    /// The clock of the authority may be this many seconds ahead.
    private static let clockTolerance: Int64 = 3_600

    var record: Record
    let identity: ServerIdentity
    let summary: CertificateSummary

    /// Checks that the key belongs to the certificate, and that this names the host.
    init(_ record: Record, for host: String, at path: String) throws(OrderFailure) {
        self.record = record
        do throws(CertificateError) {
            let file = CertificateFile(path: path, text: Array(record.pem.utf8))
            identity = try ServerIdentity(ServerFiles(certificate: file), at: nil)
        } catch {
            throw OrderFailure(.malformed, "the certificate is damaged, or not that of its key")
        }
        summary = CertificateSummary(
            fingerprint: identity.fingerprint.hexadecimal,
            from: identity.validity.from,
            until: identity.validity.until,
            obtained: record.obtained
        )
        // With further names, it could take the place of other hosts' certificates.
        guard identity.hosts == [host] else {
            throw OrderFailure(.malformed, "the certificate is not for \(host) alone")
        }
        guard summary.isPlausible(at: max(summary.from, WallClock.seconds)) else {
            throw OrderFailure(.malformed, "the dates of the certificate make no sense")
        }
    }

    func isValid(at now: Int64) -> Bool {
        summary.from <= now + Self.clockTolerance && now < summary.until
    }

    /// `nil` if the authority cannot be asked about this certificate.
    var renewalIdentifier: String? {
        let key = identity.authorityKeyID
        return key.isEmpty
            ? nil : RenewalWindow.identifier(authorityKey: key, serial: identity.serial)
    }
}

/// Keeps the account, and a file for each host, in the data directory; only its user can read them.
final class CertificateStore: Sendable {
    struct Host: Codable, Sendable {
        /// The directory of the authority that `history` is about.
        var authority: String
        var history: OrderHistory
        var certificate: HeldCertificate.Record?
    }

    struct Account: Codable, Sendable {
        var key: String
        var budget: OrderBudget
    }

    private static let fileLimit: Int = 4 * AuthorityResponse.bodyLimit
    /// Of the 255 bytes of a file's name, this leaves enough for the ending of a draft.
    private static let nameLimit: Int = 230

    private let folder: String
    private let accountPath: String
    private let logger: Logger
    /// A slow disk must not hold up the pool of tasks.
    private let writer = LazyThread(name: "certificates")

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

    func load(_ host: String) -> (stored: Host, certificate: HeldCertificate?)? {
        guard let stored = read(Host.self, at: path(of: host)) else { return nil }
        do throws(OrderFailure) {
            let held = try stored.certificate.map { record throws(OrderFailure) in
                try HeldCertificate(record, for: host, at: path(of: host))
            }
            return (stored, held)
        } catch {
            report(unusable: path(of: host), error.words)
            return (stored, nil)
        }
    }

    func loadAccount() -> Account? { read(Account.self, at: accountPath) }

    /// Writes what `content` returns then, so that an older state never replaces a newer one.
    func save(_ host: String, _ content: @escaping @Sendable () -> Host?) async throws(OrderFailure)
    {
        try await write(content, to: path(of: host))
    }

    func save(account content: @escaping @Sendable () -> Account?) async throws(OrderFailure) {
        try await write(content, to: accountPath)
    }

    /// Deletes the files of other hosts than these, once they have nothing left to save an order.
    func sweep(keeping hosts: Set<String>) {
        _ = try? writer.start().post { [self] _ in
            let now = WallClock.seconds
            let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
            for host in names.filter({ $0.hasSuffix(".json") }).map({ String($0.dropLast(5)) }) {
                guard !hosts.contains(host), !host.contains("+"), let (stored, held) = load(host),
                    max(held?.summary.until ?? 0, stored.history.nextOrder) < now
                else { continue }
                unlink(path(of: host))
            }
        }
    }

    private func read<Content: Decodable>(_ type: Content.Type, at path: String) -> Content? {
        do {
            let bytes = try InputFile.read(path, limitBytes: Self.fileLimit)
            return try JSONDecoder().decode(type, from: Data(bytes))
        } catch InputFile.Failure.unreadable(let errno) {
            if errno != ENOENT { report(unusable: path, SystemText.of(errno)) }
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

    private func write<Content: Encodable & Sendable>(
        _ content: @escaping @Sendable () -> Content?,
        to path: String
    ) async throws(OrderFailure) {
        let errno: Int32? = await withCheckedContinuation { continuation in
            let isPosted = try? writer.start().post { [folder] _ in
                continuation.resume(returning: content().flatMap { Self.write($0, path, folder) })
            }
            if isPosted != true { continuation.resume(returning: EAGAIN) }
        }
        if let errno { throw OrderFailure(.local, "cannot write \(path): \(SystemText.of(errno))") }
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
