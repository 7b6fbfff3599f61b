// SPDX-License-Identifier: Apache-2.0

import Glibc
import TLS
import Terminal

/// A folder with a CA and the certificates that it has signed.
struct CertificateFolder {
    /// A file that was made.
    struct File: Equatable {
        let path: String
        /// What is in it, for people.
        let holds: String
    }

    /// Ten years: replacing a CA means to visit every node and client.
    private static let authorityDays = 3_652
    private static let limitBytes = 65_536

    private let folder: String
    private let authority: CertificateAuthority
    /// Whether the folder had no CA.
    let isNew: Bool

    /// Reads the CA of the folder, or makes one, without writing it.
    init(_ folder: String) throws(PingctlError) {
        self.folder = folder
        do throws(PingctlError) {
            let secret = try InputFile.named(folder + "/ca.key", limitBytes: Self.limitBytes)
            authority = CertificateAuthority(secret)
            isNew = false
        } catch {
            guard case .unreadableFile(_, ENOENT) = error else { throw error }
            authority = try Self.make()
            isNew = true
        }
    }

    private static func make() throws(PingctlError) -> CertificateAuthority {
        do {
            return try CertificateAuthority(name: "pingd authority", days: authorityDays)
        } catch {
            throw .certificateFailed(error.words)
        }
    }

    /// Refuses to replace a file.
    func checkAbsence(of orders: [CertificateOrder]) throws(PingctlError) {
        for file in orders.map(\.file) + (isNew ? ["ca.pem"] : [])
        where access(folder + "/" + file, F_OK) == 0 {
            throw .certificateExists(path: folder + "/" + file)
        }
    }

    /// Writes the CA, if it is new.
    func keepAuthority() throws(PingctlError) -> [File] {
        guard isNew else { return [] }
        // Fails for a folder that exists. Other failures show when a file is opened.
        _ = mkdir(folder, 0o700)
        let secret = folder + "/ca.key"
        let open = folder + "/ca.pem"
        try write(authority.secret, to: secret)
        try write(authority.certificate, to: open)
        _ = chmod(open, 0o644)
        return [
            File(path: secret, holds: "key of the CA: keep it secret, and not on the nodes"),
            File(path: open, holds: "certificate of the CA, for all nodes and clients"),
        ]
    }

    /// Makes a certificate with its key, and writes both to one file.
    func issue(_ order: CertificateOrder, days: Int) throws(PingctlError) -> File {
        let text: [UInt8]
        do {
            text = try authority.issue(order.name, hosts: order.hosts, days: days)
        } catch {
            throw .certificateFailed(error.words)
        }
        let path = folder + "/" + order.file
        try write(text, to: path)
        let owner = order.hosts == nil ? "the client \(order.name)" : "the node \(order.name)"
        return File(path: path, holds: "certificate and key of \(owner)")
    }

    private func write(_ bytes: [UInt8], to path: String) throws(PingctlError) {
        let draft = try DraftFile(path: path)
        try draft.write(bytes)
        try draft.finish()
    }
}
