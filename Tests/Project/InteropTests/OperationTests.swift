// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// What an operator does to a cluster of built programs, over HTTP alone.
    struct OperationTests {
        private struct Owner: Decodable {
            let owner: String
            let candidates: Int
        }

        private struct Joined: Decodable {
            let joined: Int
            let failed: Int
        }

        @Test func `five nodes that were joined over HTTP name one owner for every key`() throws {
            var nodes: [NodeProcess] = []
            // With the profile's two copies, a node may miss the goodbye and see a death.
            for number in 1...5 {
                nodes.append(
                    try NodeProcess.local("node\(number)", ["--retransmit-mult", "12"])
                )
            }
            let names = nodes.map(\.name)
            // The last address is where nobody listens.
            let others = (nodes.dropFirst().map(\.address) + ["127.0.0.1:9"])
                .map { "\"\($0)\"" }.joined(separator: ",")
            let answer = try nodes[0].curl(
                "/join",
                ["--data", "{\"addresses\":[\(others)]}"]
            )
            let joined = try answer.decode(Joined.self)
            #expect(joined.joined == 4 && joined.failed == 1)
            for node in nodes {
                try node.members("all five", within: .seconds(60)) {
                    $0.names("alive") == names
                }
            }
            let before = try Self.owners(at: nodes)
            #expect(Set(before.values) == Set(names))
            #expect(before["user-42"] == "node3")
            let sent = try nodes[4].send(json: #"{"text":"x","to":{"owner":"user-42"}}"#)
            #expect(sent.results.map(\.to) == ["node3"])

            // One says goodbye: its keys move, and no others.
            #expect(try nodes[2].curl("/leave", ["--request", "POST"]).status == 200)
            #expect(try nodes[2].program.waitForExit(within: .seconds(10)) == 0)
            nodes.remove(at: 2)
            for node in nodes {
                try node.members("node3 left", within: .seconds(60)) {
                    $0["node3"]?.state == "left"
                }
            }
            let after = try Self.owners(at: nodes)
            for (key, owner) in before {
                #expect(after[key] == owner || (owner == "node3" && after[key] != "node3"))
            }
        }

        /// The owners of some keys, about which the nodes must agree.
        private static func owners(at nodes: [NodeProcess]) throws -> [String: String] {
            var owners: [String: String] = [:]
            for number in 30..<50 {
                let key = "user-\(number)"
                for node in nodes {
                    let answer = try node.curl("/owner?key=\(key)").decode(Owner.self)
                    #expect(answer.candidates == nodes.count)
                    #expect(owners[key] == nil || owners[key] == answer.owner, "\(key)")
                    owners[key] = answer.owner
                }
            }
            return owners
        }
    }
}
