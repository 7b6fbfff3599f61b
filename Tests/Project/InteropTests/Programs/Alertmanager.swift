// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// An Alertmanager with nobody to alert, in a cluster.
final class Alertmanager: Sendable {
    /// The cluster as `GET /api/v2/status` shows it.
    struct Cluster: Decodable {
        struct Peer: Decodable, Equatable {
            let name: String
            let address: String
        }

        /// Made up by itself when it starts.
        let name: String
        let peers: [Peer]
        let status: String
    }

    let port: UInt16
    let program: RunningProgram
    private let webPort = TestPort.next()

    var address: String { "127.0.0.1:\(port)" }

    private init(port: UInt16, directory: URL, arguments: [String]) throws {
        self.port = port
        let file = directory.appendingPathComponent("alertmanager.yml")
        try Data("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n".utf8).write(to: file)
        program = try TestProgram(installed: "prometheus-alertmanager").start(
            [
                "--config.file=\(file.path)", "--storage.path=\(directory.path)",
                "--web.listen-address=127.0.0.1:\(webPort)",
                "--cluster.listen-address=127.0.0.1:\(port)", "--cluster.settle-timeout=1s",
            ] + arguments
        )
    }

    func cluster() throws -> Cluster {
        struct Status: Decodable {
            let cluster: Cluster
        }
        let asked = try ask("/api/v2/status")
        return try JSONDecoder().decode(Status.self, from: Data(asked.utf8)).cluster
    }

    /// Waits until its peers, itself included, have exactly those addresses.
    func lists(_ addresses: String..., within limit: Duration = .untilSynced) throws {
        try eventually("peers \(addresses)", within: limit) {
            try cluster().peers.map(\.address).sorted() == addresses.sorted()
        }
    }

    /// The value of one of its metrics without labels.
    func metric(_ name: String) throws -> Double? {
        try ask("/metrics").split(separator: "\n").lazy
            .map { $0.split(separator: " ") }
            .first { $0.first == name[...] }
            .flatMap { $0.last.flatMap { Double($0) } }
    }

    /// Silences the alerts of a job.
    func silence(job: String) throws {
        let body = """
            {"matchers":[{"name":"job","value":"\(job)","isRegex":false}],"createdBy":"test",\
            "comment":"test","startsAt":"2020-01-01T00:00:00Z","endsAt":"2100-01-01T00:00:00Z"}
            """
        _ = try ask("/api/v2/silences", ["--json", body])
    }

    /// The number of its silences.
    func silences() throws -> Int {
        struct Silence: Decodable {}
        let listed = try ask("/api/v2/silences")
        return try JSONDecoder().decode([Silence].self, from: Data(listed.utf8)).count
    }

    private func ask(_ path: String, _ arguments: [String] = []) throws -> String {
        let url = "http://127.0.0.1:\(webPort)\(path)"
        let asked = try TestProgram(installed: "curl").run(
            ["--silent", "--show-error", "--fail", url] + arguments
        )
        guard asked.status == 0 else { throw TestFailure(asked.errors) }
        return asked.output
    }
}

extension Alertmanager {
    /// Starts one and waits until it answers.
    static func start(_ arguments: [String] = []) throws -> Alertmanager {
        let peer = try Alertmanager(
            port: TestPort.next(),
            directory: try Temporary.folder(),
            arguments: arguments
        )
        try peer.program.waitUntilReady {
            (try? peer.cluster()) != nil
        }
        return peer
    }
}
