// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// Names of job queues on the command line.
enum QueueNames {
    static var completion: CompletionKind {
        .custom { words, _, _ in
            NodeCompletion.ask("/queues", for: QueuesBody.self, on: words)?
                .queues.map(\.name).filter(QueueName.isValid) ?? []
        }
    }

    /// Refuses a name that the node would refuse too.
    static func check(_ name: String) throws {
        guard QueueName.isValid(name) else {
            throw ValidationError(
                "a queue's name must be \(QueueName.rule), and begin with a letter or digit"
            )
        }
    }

    /// The path of a queue whose name was checked.
    static func path(_ name: String) -> String { "/queues/" + name }
}

/// The queue that a command is about.
struct QueueArgument: ParsableArguments {
    @Argument(
        help: ArgumentHelp("Name of the queue.", valueName: "name"),
        completion: QueueNames.completion
    )
    var name: String

    var path: String { QueueNames.path(name) }

    func validate() throws { try QueueNames.check(name) }
}

extension NodeClient {
    /// How long a node works on a request for many jobs.
    static let queueWorkTime: Duration = .seconds(10)

    /// Asks a route that shows or steers jobs; the error names a node that is too old for that.
    func steer<Body>(
        _ target: String,
        method: String? = nil,
        sending json: String? = nil,
        for type: Body.Type
    ) throws(PingctlError) -> DecodedReply<Body> {
        let upload: Upload? = json.map { .json(Array($0.utf8)) }
        let wait: Duration = Self.queueWorkTime + Self.grace
        do throws(PingctlError) {
            return try ask(target, method: method, uploading: upload, for: type, waiting: wait)
        } catch {
            guard error.isUnknownRoute else { throw error }
            let node: SelfBody? = try? ask("/self", for: SelfBody.self).body
            throw .noSteering(server, name: node?.name, version: node?.version)
        }
    }

    /// Asks a route of job queues; the error names a node that is too old for them.
    func askQueues<Body>(
        _ target: String,
        uploading upload: Upload? = nil,
        for type: Body.Type,
        waiting extra: Duration = .zero
    ) throws(PingctlError) -> DecodedReply<Body> {
        do throws(PingctlError) {
            return try ask(target, uploading: upload, for: type, waiting: extra + Self.grace)
        } catch {
            throw explainingAge(error)
        }
    }

    /// Replaces the 404 of a node that has no routes for job queues.
    func explainingAge(_ error: PingctlError) -> PingctlError {
        guard error.isUnknownPath else { return error }
        let node: SelfBody? = try? ask("/self", for: SelfBody.self).body
        return .noQueues(server, name: node?.name, version: node?.version)
    }
}
