// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TLS
import TestSupport
import Testing

/// A node whose API is abused: a witness is served all the while, and nothing stays behind.
struct Siege: Sendable {
    /// What memory may grow by for good: what the allocator keeps, and the tables of epoll,
    /// descriptors and connections, which stay as large as they once were.
    private static let allowanceKiB = 16 * 1_024
    /// Descriptors of this process that the largest crowd needs.
    private static let descriptors: rlim_t = 10_500

    let port: UInt16
    let program: RunningProgram
    /// With it the clients speak TLS.
    var trust: ServerTrust?

    /// Runs `abuse` against a new node.
    ///
    /// With `isSecure` everything goes over TLS. With `isWatched` another member probes the node
    /// all the while, and never doubts it. What the node rightly keeps of what it was told is
    /// `keptKiB`.
    ///
    /// - Returns: what the node counted meanwhile.
    @discardableResult
    static func lay(
        _ arguments: [String] = [],
        isSecure: Bool = false,
        isWatched: Bool = false,
        keptKiB: Int = 0,
        _ abuse: (Siege) throws -> Void
    ) throws -> [String: UInt64] {
        try #require(roomForDescriptors(), "the hard limit of descriptors is below \(descriptors)")
        let (files, trust) = isSecure ? try certificates(in: Temporary.folder()) : ([], nil)
        let node = try NodeProcess.local("node1", arguments + files)
        var watcher: NodeProcess?
        if isWatched {
            // A lane would be one more descriptor, which opens at some time after the join.
            let join = ["--profile", "lan", "--no-lanes", "--join", node.address]
            watcher = try NodeProcess.local("node2", join)
            try node.sees(alive: "node1", "node2")
        }
        let before = try #require(ProcessStatistics(of: node.program))
        let siege = Siege(port: node.httpPort, program: node.program, trust: trust)
        let witness = Witness(of: node.httpAddress, trust: trust)
        let result = Result { try abuse(siege) }
        let answered = witness.answered
        // It is answered now as well.
        try eventually("the witness to be answered", within: .seconds(20)) {
            witness.answered > answered || witness.complaint != nil
        }
        try witness.end()
        #expect(witness.complaint == nil)
        try result.get()
        try eventually("descriptors to be back", within: .seconds(20)) {
            ProcessStatistics(of: node.program)?.descriptors ?? .max <= before.descriptors
        }
        let counters = try node.counters()
        let most = before.residentKiB + allowanceKiB + keptKiB
        try eventually("memory to be back", within: .seconds(20)) {
            ProcessStatistics(of: node.program)?.residentKiB ?? .max <= most
        }
        #expect(!node.program.hasEnded)
        if let watcher {
            #expect(try watcher.members().names("alive") == ["node1", "node2"])
            let doubts = watcher.program.errors.lines().filter { $0.contains("suspected") }
            #expect(doubts == [])
        }
        return counters
    }

    /// The settings of a node with a certificate, and who vouches for it.
    private static func certificates(in folder: URL) throws -> ([String], ServerTrust?) {
        let authority = try CertificateAuthority(name: "test", days: 2)
        let path = folder.path + "/node1.pem"
        let issued = try authority.issue("node1", hosts: "DNS:localhost", days: 2)
        try Temporary.write(secret: String(decoding: issued, as: UTF8.self), to: path)
        let trusted = CertificateFile(path: "ca.pem", text: authority.certificate)
        return (["--http-tls-cert", path], try ServerTrust(trusted))
    }

    /// Raises the soft limit of this process when it is too low.
    private static func roomForDescriptors() -> Bool {
        let kind = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        getrlimit(kind, &limit)
        if limit.rlim_cur >= descriptors { return true }
        guard limit.rlim_max >= descriptors else { return false }
        limit.rlim_cur = descriptors
        return setrlimit(kind, &limit) == 0
    }

    func client(net: Int = 0, keeping most: Int = 65_536) throws -> CrowdClient {
        try CrowdClient(
            port: port,
            net: UInt8(truncatingIfNeeded: net),
            keeping: most,
            trust: trust
        )
    }

    /// A counter or a depth of `/self`, asked on a connection of its own.
    func figure(_ name: String) throws -> Int { try client().figure(name) }
}
