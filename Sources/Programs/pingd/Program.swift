// SPDX-License-Identifier: Apache-2.0

import Dispatch
import FoundationEssentials
import Gateway
import Glibc
import Logging
import Reactor
import Terminal

/// Runs a daemon as the command line says, and turns its end into an exit code.
@main
enum Program {
    /// For how long a blocked reader of the log or of the transcript can delay the end.
    private static let flushSeconds = 1

    static func main() {
        ProcessSignals.claim()
        StandardDescriptors.fillGaps()
        DescriptorLimit.raise()
        OrphanReaper.reap()
        let events = ProgramEvents()
        let environment = ProcessInfo.processInfo.environment
        let sockets = InheritedSockets(environment)
        do throws(StartFailure) {
            switch try Invocation(arguments()) {
            case .answer(let text):
                // Not in a task: see `ProcessFiles`.
                ProcessSignals.release()
                try StandardOutput.write(text)
                exit(DaemonExit.done.rawValue)
            case .reload(let process):
                ProcessSignals.release()
                try ReloadRequest.send(to: process)
                exit(DaemonExit.done.rawValue)
            case .check(let source):
                events.enter(.checking)
                begin { () async throws(StartFailure) in
                    try await ConfigurationCheck { fail($0) }.run(
                        source,
                        environment,
                        sockets.ofUnits
                    )
                    return .done
                }
            case .run(let source):
                begin { () async throws(StartFailure) in
                    try await run(source, environment, sockets, events)
                }
            }
        } catch {
            fail(error)
        }
        events.receiveSignals()
    }

    /// Ends the process with the result of `job`, which runs on another thread: to open a file may
    /// take for ever.
    private static func begin(
        _ job: @escaping @Sendable () async throws(StartFailure) -> DaemonExit
    ) {
        ProcessFiles.warnIfMissing()
        Task.detached {
            do throws(StartFailure) {
                exit(try await job().rawValue)
            } catch {
                fail(error)
            }
        }
    }

    private static func fail(_ failure: StartFailure) -> Never {
        StandardError.say(failure.sentence)
        exit(failure.exitStatus.rawValue)
    }

    private static func arguments() throws(StartFailure) -> [String] {
        do throws(ProgramArguments.NotUTF8) {
            return try ProgramArguments.read()
        } catch {
            throw StartFailure(sentence: error.sentence, exitStatus: .usage)
        }
    }

    private static func run(
        _ source: ConfigurationSource,
        _ environment: [String: String],
        _ sockets: InheritedSockets,
        _ events: ProgramEvents
    ) async throws(StartFailure) -> DaemonExit {
        let configuration = try source.configuration(
            environment: environment,
            hostName: MachineName.current,
            sockets: sockets.ofUnits
        )
        let hostName: String? = configuration.defaultName
        let read = { @Sendable () throws(StartFailure) in
            try source.configuration(
                environment: environment,
                hostName: hostName,
                sockets: sockets.ofUnits,
                running: configuration
            )
        }
        let output = DaemonOutput(configuration)
        let daemon = Daemon(
            configuration: configuration,
            logger: output.logger,
            transcript: output.transcribe,
            supervisor: Supervisor(environment),
            sockets: sockets,
            read: read,
            events: events.stream,
            post: events.post,
            whenListening: { events.enter(.running) }
        )
        let result = await daemon.run()
        output.flush(within: .seconds(flushSeconds))
        return try result.get()
    }
}
