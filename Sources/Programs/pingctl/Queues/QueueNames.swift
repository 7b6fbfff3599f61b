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
