// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayJobs
import GatewayMessages
import PrometheusText

/// What `GET /metrics` says of this node's part of the job queues; the nodes' parts add up.
struct QueueMetrics {
    /// Queues with series; clients can make ten times as many.
    static let queueLimit: Int = 1_000

    /// The name of this node.
    let name: String
    /// `nil` if the node's disk has not answered.
    let queues: [QueueBody]?
    /// `nil` while the members are not known.
    let holders: (holding: Int, stopped: Int)?

    /// The number of queues without series.
    var omitted: Int { max(0, (queues?.count ?? 0) - Self.queueLimit) }

    func write(to writer: inout ExpositionWriter) {
        let members = "Members that store jobs (holding), or have stopped with jobs (stopped)."
        writer.begin(.gauge("pingd_job_holders", members).by(["state"]))
        if let holders {
            writer.sample(UInt64(holders.holding), LabelText([("state", "holding")]))
            writer.sample(UInt64(holders.stopped), LabelText([("state", "stopped")]))
        }
        let all = "Queues with jobs or workers at this node; the 1,000 fullest have series."
        writer.write(.gauge("pingd_job_queues", all), queues.map { UInt64($0.count) })
        let shown: [QueueBody] = (queues ?? [])
            .sorted { ($1.bytes, $0.name) < ($0.bytes, $1.name) }
            .prefix(Self.queueLimit).map(\.self)
        writer.begin(
            .gauge("pingd_job_queue_jobs", "Jobs that are waiting, running, delayed or dead.").by([
                "queue", "state",
            ])
        )
        for queue in shown {
            for (state, count) in [
                ("waiting", queue.waiting), ("running", queue.running),
                ("delayed", queue.delayed), ("dead", queue.dead),
            ] {
                let labels = LabelText([("queue", queue.name), ("state", state)])
                writer.sample(UInt64(clamping: count), labels)
            }
        }
        func write(_ family: String, _ help: String, _ read: (QueueBody) -> Int?) {
            writer.begin(.gauge("pingd_job_queue_\(family)", help).by(["queue"]))
            for queue in shown {
                guard let value = read(queue) else { continue }
                writer.sample(UInt64(clamping: value), LabelText([("queue", queue.name)]))
            }
        }
        write("oldest_seconds", "How long the first waiting job has been due; 0 if none waits.") {
            $0.oldestSeconds ?? 0
        }
        write("workers", "Workers that are waiting for a job or running one.") { $0.workers }
        write("failing_jobs", "Jobs that have failed three times or more.") { $0.failing }
        write("one_disk_jobs", "Jobs that only one reachable member has.") { $0.onOneDisk }
        write("bytes", "Bytes that count towards the queue's limit.") { $0.bytes }
        write("limit_bytes", "The queue's limit; only its first holder has this.") { $0.limitBytes }
        write("holder", "1 if this node is a holder of the queue; 0 while it hands jobs over.") {
            $0.holders.contains(name) ? 1 : 0
        }
    }
}

extension QueueMetrics {
    init(of name: String, _ own: QueueReport?) {
        self.name = name
        queues = own?.silent.isEmpty == true ? own?.queues : nil
        holders = own.map { ($0.holding.count, $0.stopped.count) }
    }
}
