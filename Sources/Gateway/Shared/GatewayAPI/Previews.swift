// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /leave/preview`: the messages that only this node's disk has.
package struct StrandedBody: APIBody {
    /// Messages that wait for a reader.
    package var inbox: Int
    package var deadLetters: Int
    /// Copies of durable messages that wait for their recipient.
    package var outbox: Int
    /// Jobs of queues that no other member has, or could take; `nil` from a node without queues.
    package var jobs: Int?
    /// Further jobs, whose only other copy is at a drained member; `nil` without any.
    package var jobsAtDrained: Int?
    /// The queues whose settings no other holder can take, sorted; `nil` without any.
    package var queueSettings: [String]?

    package init(inbox: Int, deadLetters: Int, outbox: Int) {
        self.inbox = inbox
        self.deadLetters = deadLetters
        self.outbox = outbox
    }
}

/// The answer to `GET /members/{name}/forget/preview`.
package struct ForgetPreviewBody: APIBody {
    /// The durable messages that wait for the member at one node.
    package struct Outbox: APIBody {
        package var node: String
        /// Those that the node would delete.
        package var cancelled: Int
        /// Those that follow their key, and so go on waiting for another owner.
        package var kept: Int

        package init(node: String, cancelled: Int, kept: Int) {
            self.node = node
            self.cancelled = cancelled
            self.kept = kept
        }
    }

    package var name: String
    /// Whether the node that answers lists the member.
    package var listed: Bool
    /// Sorted by node.
    package var outboxes: [Outbox]
    /// The nodes that have not told what waits there, sorted by name.
    package var notKnown: [String]
    /// Whether the member has died or stopped without handing its jobs over.
    package var mayHaveJobs: Bool?
    /// Where the member stays, a sentence each.
    package var undone: [String]?

    package init(name: String, listed: Bool, outboxes: [Outbox], notKnown: [String]) {
        self.name = name
        self.listed = listed
        self.outboxes = outboxes
        self.notKnown = notKnown
    }
}

/// The answer to `GET /consumers/{name}/preview`: what deleting the consumer would do.
package struct ConsumerPreviewBody: APIBody {
    package var name: String
    /// Messages that it has not acknowledged, and that the inbox would not keep for it any more.
    package var discarded: Int
    /// Those of them that it has taken; a running worker gets only the others.
    package var leased: Int
    /// Durable messages that no reader has fetched, and that would go on waiting.
    package var kept: Int
    /// Stored messages that it has passed, and that a later consumer of this name would get.
    package var repeated: Int
    /// Whether a worker runs under this name; that worker would repeat nothing.
    package var inUse: Bool

    package init(name: String, discarded: Int, leased: Int, kept: Int, repeated: Int, inUse: Bool) {
        self.name = name
        self.discarded = discarded
        self.leased = leased
        self.kept = kept
        self.repeated = repeated
        self.inUse = inUse
    }
}

/// The answer to `POST /messages/retry` and `POST /messages/discard`, also in a dry run.
package struct BulkResultBody: APIBody {
    package var consumer: String
    /// The dead letters that were retried or discarded.
    package var done: Int
    /// The selected letters that are still dead letters.
    package var left: Int
    /// The highest number that was selected.
    package var through: UInt64

    package init(consumer: String, done: Int, left: Int, through: UInt64) {
        self.consumer = consumer
        self.done = done
        self.left = left
        self.through = through
    }
}
