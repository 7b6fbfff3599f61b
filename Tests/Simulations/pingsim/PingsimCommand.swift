// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// `pingsim`; without a subcommand it prints its help.
@main
struct PingsimCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pingsim",
        abstract: "Runs whole clusters on a virtual clock and a bad network, and checks them.",
        discussion: """
            The same seed gives the same run, byte for byte. Tables go to standard output, progress
            to standard error when that is a terminal. Exit codes: 0 all held, 1 something did not,
            64 wrong usage.

            EXAMPLES
              pingsim run --seed 7
              pingsim search --seeds 2000
              pingsim replay --seed 7 --trace
              pingsim jobs --seeds 1000
            """,
        subcommands: [
            RunCommand.self, ReplayCommand.self, SearchCommand.self, DoctorScoreCommand.self,
            JobsCommand.self, ControlsCommand.self,
            OutboxScenarioCommand.self,
        ]
    )
}

/// Runs independent simulations, several at a time.
enum Jobs {
    /// The results of `run` in the order of the inputs, for any number of jobs.
    static func results<Input: Sendable, Output: Sendable>(
        of inputs: [Input],
        jobs: Int,
        progress: (Int) -> Void,
        run: @escaping @Sendable (Input) -> Output
    ) async -> [Output] {
        var outputs = [Output?](repeating: nil, count: inputs.count)
        await withTaskGroup(of: (Int, Output).self) { group in
            var waiting = inputs.indices.makeIterator()
            func begin() {
                guard let index = waiting.next() else { return }
                let input = inputs[index]
                group.addTask { (index, run(input)) }
            }
            for _ in 0..<jobs { begin() }
            var finished = 0
            for await (index, output) in group {
                outputs[index] = output
                finished += 1
                progress(finished)
                begin()
            }
        }
        return outputs.compactMap(\.self)
    }
}
