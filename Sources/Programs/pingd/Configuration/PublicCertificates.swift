// SPDX-License-Identifier: Apache-2.0

import Glibc
import TLS

/// Finds the certificates and keys that `--public-cert` names.
///
/// Among files, an exact name comes before a wildcard, and then the certificate that lasts longest.
/// An expired certificate does not prevent a start, because its renewal needs port 80.
enum PublicCertificates {
    struct Entry: Equatable, Sendable {
        let path: String
        var files: ServerFiles?
        /// Why what is at `path` cannot be used.
        var problem: String?
        /// What stands at `path` if there is a problem.
        var kind: Kind = .ofSite(hosts: nil)

        /// The last part of the path without its ending, which is often a host.
        var stem: String {
            let name: String = PublicCertificates.name(of: path).lowercased()
            return [".pem", ".crt", "_ecc"].contains(where: name.hasSuffix)
                ? String(name.dropLast(4)) : name
        }
    }

    /// What an unusable entry is.
    enum Kind: Equatable, Sendable {
        /// A site's certificate; `nil` if its hosts cannot be read.
        case ofSite(hosts: [String]?)
        /// A file without a certificate, which is a site's only if its name says so.
        case withoutCertificate
        /// A directory with keys, and with no file that is known as their certificate.
        case unknownLayout
        /// No site's certificate: parameters, a CA, a chain.
        case stray
        /// A directory of the setting itself that has neither a certificate nor a problem.
        case emptyFolder
    }

    /// The names in a directory of certbot, and in a secret of Kubernetes.
    private static let pairs: [(certificate: String, key: String)] = [
        ("fullchain.pem", "privkey.pem"), ("tls.crt", "tls.key"),
    ]
    /// The usual names of what lies beside certificates, for entries that cannot be read.
    private static let strayStems: Set<String> = [
        "dh", "dhparam", "dhparams", "ssl-dhparams", "ca", "ca-key", "lost+found",
    ]

    /// In a directory of several, one site's broken files do not take the other sites down.
    static func read(_ paths: [String]) throws(SettingError) -> [Entry] {
        var found: [Entry] = []
        for path in paths {
            if let pair = try pair(at: path) {
                found.append(Entry(path: path, files: try files(pair)))
                continue
            }
            let inside: [Entry] = try SettingFile.entries(of: path)
                .filter {
                    SettingFile.isDirectory($0) || $0.hasSuffix(".pem") || $0.hasSuffix(".crt")
                }
                .compactMap(entry(at:))
            let entries = inside.isEmpty ? [entry(at: path)].compactMap(\.self) : inside
            found += entries
            if entries.allSatisfy({ $0.kind == .stray }) {
                found.append(Entry(path: path, kind: .emptyFolder))
            }
        }
        let failed: Entry? = found.first {
            ![.stray, .unknownLayout, .emptyFolder].contains($0.kind)
        }
        if let problem = failed?.problem, found.allSatisfy({ $0.files == nil }) {
            throw SettingError(quoting: problem, ofTarget: true)
        }
        // Clients that name no host get the first certificate, which must not be a CA's.
        let isStray: (Entry) -> Bool = { strayStems.contains($0.stem) }
        return found.filter { !isStray($0) } + found.filter(isStray)
    }

    private typealias Pair = (certificate: String, key: String?)

    /// `nil` for a directory that has nothing to do with certificates.
    private static func entry(at path: String) -> Entry? {
        var found: Pair?
        do {
            found = try pair(at: path) ?? pairOfClient(in: path)
            guard let found else { return unknownLayout(at: path) }
            let files: ServerFiles = try files(found)
            _ = try ServerIdentity(files, at: nil)
            return Entry(path: path, files: files)
        } catch {
            var entry = Entry(path: path, problem: (error as? SettingError)?.sentence ?? "\(error)")
            entry.kind = kind(of: found, isStrayByName: strayStems.contains(entry.stem))
            return entry
        }
    }

    private static func kind(of pair: Pair?, isStrayByName: Bool) -> Kind {
        let file: CertificateFile? = pair.flatMap { try? .read(path: $0.certificate) }
        let hasKey: Bool = pair?.key != nil || file?.hasPrivateKey == true
        switch file?.contents {
        case .certificates(let hosts) where !hosts.isEmpty: return .ofSite(hosts: hosts)
        case _ where isStrayByName: return .stray
        case .certificates where !hasKey, .otherPEM where !hasKey: return .stray
        case .noCertificate where pair?.key == nil: return .withoutCertificate
        // The key may belong to a certificate that is missing before its chain.
        case .certificates, .otherPEM, .noCertificate, .damaged, nil: return .ofSite(hosts: nil)
        }
    }

    private static func files(_ pair: Pair) throws(SettingError) -> ServerFiles {
        ServerFiles(
            certificate: try .read(path: pair.certificate),
            key: try pair.key.map(CertificateFile.read(path:))
        )
    }

    /// `nil` for a directory without a pair of its own.
    private static func pair(at path: String) throws(SettingError) -> Pair? {
        guard SettingFile.isDirectory(path) else {
            let key: String =
                path.hasSuffix("fullchain.pem")
                ? path.dropLast("fullchain.pem".count) + "privkey.pem" : path.dropLast(4) + ".key"
            return (path, access(key, F_OK) == 0 ? key : nil)
        }
        let entries: [String] = try SettingFile.entries(of: path)
        return pairs.first { entries.contains("\(path)/\($0.certificate)") }
            .map { ("\(path)/\($0.certificate)", "\(path)/\($0.key)") }
    }

    /// The pair in a site's directory of Caddy or acme.sh.
    ///
    /// Both name the key after the directory, so a directory of old copies is not taken for a site.
    private static func pairOfClient(in path: String) throws(SettingError) -> Pair? {
        let folder: String = name(of: path)
        let site: String = "\(path)/\(folder.hasSuffix("_ecc") ? folder.dropLast(4) : folder[...])"
        let entries: [String] = try SettingFile.entries(of: path)
        guard entries.contains(site + ".key") else { return nil }
        return [path + "/fullchain.cer", site + ".crt"].first(where: entries.contains)
            .map { ($0, site + ".key") }
    }

    /// Looks two levels deep, as for Caddy's directory of issuers.
    private static func unknownLayout(at path: String) -> Entry? {
        let inside: [String] = (try? SettingFile.entries(of: path)) ?? []
        let isKey: (String) -> Bool = {
            $0.hasSuffix(".key") || $0.hasSuffix(".pem") && name(of: $0).contains("key")
        }
        let deeper = inside.lazy.filter(SettingFile.isDirectory).flatMap {
            (try? SettingFile.entries(of: $0)) ?? []
        }
        guard let key = inside.first(where: isKey) ?? deeper.first(where: isKey) else { return nil }
        let problem: String =
            "no certificate was found for the key \(key); add the certificate's file, or its "
            + "directory, to public-cert"
        return Entry(path: path, problem: problem, kind: .unknownLayout)
    }

    private static func name(of path: String) -> String {
        path.split(separator: "/").last.map(String.init) ?? path
    }
}
