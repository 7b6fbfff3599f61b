// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import Glibc
import TLS
import Terminal

/// Finds the certificates and keys that `--public-cert` names.
enum PublicCertificates {
    struct Entry: Equatable, Sendable {
        let path: String
        var files: ServerFiles?
        /// Why what is at `path` cannot be used.
        var problem: String?
    }

    /// The names in a directory of certbot, and in a secret of Kubernetes.
    private static let pairs: [(certificate: String, key: String)] = [
        ("fullchain.pem", "privkey.pem"), ("tls.crt", "tls.key"),
    ]
    /// Most entries of a directory.
    private static let limit: Int = 10_000

    /// In a directory of several, one site's broken files do not take the other sites down.
    static func read(_ paths: [String]) throws(SettingError) -> [Entry] {
        var found: [Entry] = []
        for path in paths {
            if let files = try certificate(at: path) {
                found.append(Entry(path: path, files: files))
                continue
            }
            found += try entries(of: path)
                .filter { isDirectory($0) || $0.hasSuffix(".pem") || $0.hasSuffix(".crt") }
                .compactMap(entry(at:))
        }
        if let problem = found.first?.problem, found.allSatisfy({ $0.files == nil }) {
            throw SettingError(problem, ofTarget: true)
        }
        return found
    }

    private static func entry(at path: String) -> Entry? {
        do {
            guard let files = try certificate(at: path) else { return nil }
            _ = try ServerIdentity(files, at: nil)
            return Entry(path: path, files: files)
        } catch {
            return Entry(path: path, problem: (error as? SettingError)?.sentence ?? "\(error)")
        }
    }

    /// `nil` for a directory without a pair of its own.
    private static func certificate(at path: String) throws(SettingError) -> ServerFiles? {
        guard isDirectory(path) else {
            let key: String =
                path.hasSuffix("fullchain.pem")
                ? path.dropLast("fullchain.pem".count) + "privkey.pem" : path.dropLast(4) + ".key"
            return ServerFiles(
                certificate: try .read(path: path),
                key: access(key, F_OK) == 0 ? try CertificateFile.read(path: key) : nil
            )
        }
        let entries: [String] = try entries(of: path)
        for pair in pairs where entries.contains("\(path)/\(pair.certificate)") {
            return ServerFiles(
                certificate: try .read(path: "\(path)/\(pair.certificate)"),
                key: try CertificateFile.read(path: "\(path)/\(pair.key)")
            )
        }
        return nil
    }

    /// The sorted paths in a directory, without hidden ones.
    private static func entries(of path: String) throws(SettingError) -> [String] {
        guard access(path, R_OK | X_OK) == 0,
            let names = try? FileManager.default.contentsOfDirectory(atPath: path)
        else { throw SettingError("cannot read \(path): \(SystemText.of(errno))", ofTarget: true) }
        guard names.count <= limit else {
            throw SettingError(
                "\(path) has more than \(limit) entries; use another directory",
                ofTarget: true
            )
        }
        return names.filter { !$0.hasPrefix(".") }.sorted().map { "\(path)/\($0)" }
    }

    static func isDirectory(_ path: String) -> Bool {
        var status: stat = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }
}
