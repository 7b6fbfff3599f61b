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

    /// The same for a route that may have come with a later release than the queues.
    func explainingAge(_ error: PingctlError, of target: String) -> PingctlError {
        let route: Substring? = target.prefix { $0 != "?" }.split(separator: "/").dropFirst(2).first
        guard let route, !["dead", "retry", "discard"].contains(route) else {
            return explainingAge(error)
        }
        guard error.isUnknownRoute else { return error }
        guard route != "free" else { return .outdated(server) }
        let node: SelfBody? = try? ask("/self", for: SelfBody.self).body
        return .noSteering(server, name: node?.name, version: node?.version)
    }

    /// Replaces the 404 of a node that has no routes for job queues.
    func explainingAge(_ error: PingctlError) -> PingctlError {
        guard error.isUnknownPath else { return error }
        let node: SelfBody? = try? ask("/self", for: SelfBody.self).body
        return .noQueues(server, name: node?.name, version: node?.version)
    }
}
