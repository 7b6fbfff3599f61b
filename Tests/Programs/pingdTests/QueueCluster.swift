// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// Holders of the queue `q`; clients ask `front`, which has no disk.
final class QueueCluster {
    let front: NodeProcess
    var nodes: [String: NodeProcess] = [:]
    private(set) var folders: [String: String] = [:]

    init(holders: Int, _ arguments: [String] = [], front frontArguments: [String] = []) throws {
        front = try NodeProcess("front", arguments + frontArguments)
        for name in (1...holders).map({ "back\($0)" }) {
            let folder = Temporary.path()
            folders[name] = folder
            nodes[name] =
                try NodeProcess(
                    name,
                    ["--join", front.address, "--data-dir", folder] + arguments
                )
        }
        for node in nodes.values + [front] { try node.wait(forMembers: holders + 1) }
        try eventually("all nodes to be ready") {
            try (nodes.values + [front]).allSatisfy { try $0.ask("GET /readyz").status == 200 }
        }
    }

    func holder(_ index: Int) throws -> NodeProcess {
        try #require(nodes[try front.queue().holders[index]])
    }

    func waitForRepair(of jobs: Int) throws {
        try eventually("two copies of each job") {
            let queue = try front.queue()
            return queue.waiting == jobs && queue.onOneDisk == 0 && queue.notKnown == []
        }
    }
}

extension NodeProcess {
    @discardableResult
    func add(_ numbers: ClosedRange<Int>, _ query: String = "") throws -> AddedJobsBody {
        let lines = numbers.map { #"{"text":"\#($0)"}"# }.joined(separator: "\n")
        return try ask("POST /queues/q/jobs\(query)", body: lines).decoded()
    }

    func lease(_ query: String = "") throws -> [LeasedJobsBody.Job] {
        try ask("POST /queues/q/lease?wait=20s\(query)").decoded(LeasedJobsBody.self).jobs
    }

    @discardableResult
    func end(_ jobs: [LeasedJobsBody.Job], by route: String = "ack") throws
        -> TestResponse
    {
        let tokens = jobs.map { "\"\($0.token)\"" }.joined(separator: ",")
        return try ask("POST /queues/q/\(route)", body: #"{"tokens":[\#(tokens)]}"#)
    }

    func queue() throws -> QueueBody { try ask("GET /queues/q").decoded() }

    /// Works until this many jobs are done, and returns their numbers.
    func work(_ count: Int) throws -> [Int] {
        var done: [Int] = []
        while done.count < count {
            let jobs = try lease("&limit=1000")
            try #require(!jobs.isEmpty)
            #expect(try end(jobs).status == 200)
            done += jobs.compactMap { Int($0.text ?? "") }
        }
        return done.sorted()
    }
}
