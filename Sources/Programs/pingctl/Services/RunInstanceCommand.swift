// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Glibc
import Reactor
import ServiceRouting
import TextForms

/// `pingctl run`: a command as an instance of a service, from its start to its end.
struct RunInstanceCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "run",
        abstract: "Runs a command as an instance of a service, and drains it before stopping it.",
        discussion: """
            The command must listen on the port in the environment variable PORT, which also \
            replaces {port} in its arguments and in --check. PINGCTL_INSTANCE contains the \
            instance's NAME/ID. pingctl keeps the instance registered, even if the node starts \
            later or restarts. pingd must allow the registration with --service-register. If that \
            setting assigns ports to the service, pass them with --port. If the API requires a \
            token, it needs deploy=NAME, or both read and operate.

            With --replace, the node's older instances are drained once this one is healthy, and \
            their pingctl run exits with 0. If the command is not healthy after --wait, it is \
            stopped without replacing anything, and the exit code is 1. A systemd unit with \
            Type=notify counts as started once the command is healthy. Instances from pingd's \
            settings are drained but not removed, so delete them there: without --data-dir, they \
            receive requests again when pingd restarts.

            Do not use --replace if systemd or Docker restarts pingctl, because each restart would \
            replace the other versions, even newer ones. Instead, start the new version without \
            it, and then stop the old one.

            On Ctrl-C, SIGTERM or SIGHUP, pingctl drains the instance, and then sends SIGTERM to \
            the command. A second signal kills the command immediately. pingctl exits with the \
            command's exit code (128 + N if signal N killed it), or with 0 if that SIGTERM \
            terminated it. After SIGTERM, pingd expects the instance to return; to remove a \
            service permanently, also run pingctl services retire NAME.

            EXAMPLES
              pingctl run --service api -- gunicorn --bind 127.0.0.1:{port} app:app
              pingctl run --service blog --publish blog.example.com -- ./server
              pingctl run --service api --replace -- uvicorn app:app --port {port}
              pingctl run --service api --weight 5 --tag canary --check /up -- ./server
            """
    )

    @Option(help: ArgumentHelp("Name of the service.", valueName: "name"))
    var service: String

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("The command and its arguments, after --.", valueName: "command")
    )
    var command: [String] = []

    @Option(
        help: ArgumentHelp("IP address at which the node reaches the command.", valueName: "ip")
    )
    var host: String = "127.0.0.1"

    @Option(
        help: ArgumentHelp(
            "Port for the command, or a range like 20000-20999 to pick a free one from. (default: "
                + "any free port)",
            valueName: "number"
        ),
        transform: Self.ports
    )
    var port: ClosedRange<UInt16>?

    @Option(help: "Protocol that the command speaks: http, https or tcp.")
    var scheme: String = "http"

    @Option(
        help: ArgumentHelp(
            "How long to wait for a passing health check. (default: 1m)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration = .seconds(60)

    @Option(
        help: ArgumentHelp(
            "How long to wait for in-flight requests before SIGTERM, up to 1m. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var drainTimeout: Duration = .seconds(30)

    @Option(
        help: ArgumentHelp(
            "Kill the command this long after SIGTERM. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var killAfter: Duration = .seconds(30)

    @Option(
        help: ArgumentHelp(
            "How long the node keeps the instance if pingctl is killed. (default: 15s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var ttl: Duration = .seconds(15)

    @OptionGroup(title: "Instance")
    var instance: InstanceOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    /// The longest that a node holds a request.
    private static let longestDrain: Duration = .seconds(60)

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError(
                "write the command after --, as in: run --service api -- ./server"
            )
        }
        guard ServiceName(service) != nil else {
            throw ValidationError("--service must be 1 to 63 letters, digits and hyphens")
        }
        guard SocketAddress(literal: host, port: 0) != nil else {
            throw ValidationError("--host must be an IP address of this machine")
        }
        guard ServiceOffer.Scheme(rawValue: scheme) != nil else {
            throw ValidationError("--scheme must be http, https or tcp")
        }
        guard drainTimeout <= Self.longestDrain else {
            throw ValidationError("--drain-timeout must be at most \(Self.longestDrain.text)")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try CommandRun.check(command[0], path: session.environment["PATH"])
        let node: NodeClient = try connection.client(environment: session.environment)
        let address: SocketAddress = try unusedAddress()
        var registration = RunRegistration(self, at: address, node, session.console)
        // Before the command starts, so that a refusal starts nothing.
        _ = try registration.renew()
        Self.watchSignals(in: node.pool)
        var variables: [String: String] = session.environment
        variables["PORT"] = "\(address.port)"
        variables["PINGCTL_INSTANCE"] = "\(registration.name)"
        // pingctl speaks for the unit; gunicorn would say "ready" before it has loaded its code.
        variables[NotificationSocket.variable] = nil
        let words: [String] = command.map { $0.replacing("{port}", with: "\(address.port)") }
        let server: ServerProcess
        do {
            server = try ServerProcess(words, variables: variables)
        } catch {
            registration.remove(as: InstanceEnd(hasCrashed: true))
            session.console.complain(CommandRun.sentence(of: error, command[0]))
            return .usage
        }
        server.forwardUserSignals()
        let manager: NotificationSocket? = NotificationSocket(session.environment)
        let reason: StopReason = supervise(server, &registration, node.pool) {
            manager?.notify(["READY=1"])
            guard address.isLoopback, Self.listensEverywhere(at: address.port) else { return }
            session.console.complain(
                "\(command[0]) listens on all addresses, so other machines can bypass pingd; bind "
                    + "it to \(address.host) and {port}"
            )
        }
        if case .replaced = reason {
            // Otherwise `systemctl start` would do nothing during the drain, and succeed.
            let seconds: Int64 = (drainTimeout + killAfter).components.seconds + 10
            manager?.notify(["STOPPING=1", "EXTEND_TIMEOUT_USEC=\(seconds * 1_000_000)"])
        }
        registration.remove(as: Self.end(of: server, for: reason))
        let (ending, wasKilled) = server.stop(within: killAfter)
        if wasKilled {
            session.console.complain(
                "\(command[0]) was killed \(killAfter.text) after SIGTERM (--kill-after)"
            )
        }
        Glibc.exit(try conclude(reason, ending, registration, session.console))
    }

    /// Only Ctrl-C and a replacement say that the service does not need this instance any more.
    private static func end(of server: ServerProcess, for reason: StopReason) -> InstanceEnd {
        if Signals.haveInterrupted { return InstanceEnd(isExpectedBack: !Signals.haveCancelled) }
        return switch reason {
        case .unhealthy: InstanceEnd(hasCrashed: true)
        case .ended where !server.hasFailed: InstanceEnd(isExpectedBack: true)
        default: InstanceEnd(hasCrashed: server.hasFailed)
        }
    }

    /// Port 0 leaves the choice to the system.
    private static func ports(_ text: String) throws -> ClosedRange<UInt16> {
        guard let ports = UInt16(text).map({ $0...$0 }) ?? HostPort.portRange(text) else {
            throw ValidationError("write a port like 3000, or a range like 20000-20999")
        }
        return ports
    }

    /// Refuses a port that is in use, where the old version would pass the new one's check.
    private func unusedAddress() throws(PingctlError) -> SocketAddress {
        let ports: ClosedRange<UInt16> = port ?? 0...0
        var failure: Int32 = EADDRINUSE
        // Runs that start together begin at different ports, since no command listens yet.
        for step in 0..<ports.count where failure == EADDRINUSE {
            var number = ports.lowerBound + UInt16((Int(getpid()) + step) % ports.count)
            // The command may listen on all addresses, so the port must be free on all.
            if number == 0, let any = SocketAddress(literal: "0.0.0.0", port: 0) {
                number = (try? ListeningSocket.unusedAddress(any))?.port ?? 0
            }
            guard let wanted = SocketAddress(literal: host, port: number) else {
                throw .cannotListen(address: host, errno: EINVAL)
            }
            do { return try ListeningSocket.unusedAddress(wanted) } catch { failure = error.code }
        }
        let first: String = HostPort.text(host: host, port: port?.lowerBound)
        let rest: String = ports.count > 1 ? "-\(ports.upperBound)" : ""
        throw .cannotListen(address: port == nil ? host : first + rest, errno: failure)
    }

    /// Whether the port is taken even at an address that no program would choose.
    private static func listensEverywhere(at port: UInt16) -> Bool {
        guard let other = SocketAddress(literal: "127.254.254.254", port: port) else {
            return false
        }
        do throws(Errno) {
            _ = try ListeningSocket.unusedAddress(other)
            return false
        } catch {
            return error.code == EADDRINUSE
        }
    }

    private static func watchSignals(in pool: TransferPool) {
        // A log that has lost its reader must not end pingctl without a drain.
        signal(SIGPIPE, SIG_IGN)
        // SIGHUP stays ignored under nohup(1); `nil` is SIG_DFL.
        let hangup: [Int32] = signal(SIGHUP, SIG_IGN) == nil ? [SIGHUP] : []
        pool.signals = Signals.watch([SIGINT, SIGTERM, SIGCHLD] + hangup)
    }

    private func supervise(
        _ server: ServerProcess,
        _ registration: inout RunRegistration,
        _ pool: TransferPool,
        whenHealthy: () -> Void
    ) -> StopReason {
        var wasHealthy: Bool = false
        do throws(PingctlError) {
            while !Signals.haveInterrupted {
                if server.hasEnded() { return .ended }
                if registration.hasServed, !exchange(&wasHealthy, with: true) { whenHealthy() }
                if registration.nextDeadline > .now {
                    try pool.turn(until: registration.nextDeadline)
                } else if let reason = try registration.renew() {
                    return reason
                }
            }
            return .interrupted
        } catch {
            return .failed(error)
        }
    }

    /// Says why pingctl ends, after the command's last output, and returns the exit code.
    private func conclude(
        _ reason: StopReason,
        _ ending: ChildProcess.Ending,
        _ registration: RunRegistration,
        _ console: Console
    ) throws(PingctlError) -> Int32 {
        let unreplaced: String = instance.replace ? ", and has replaced nothing" : ""
        switch reason {
        case .failed(let error): throw error
        case .interrupted: return ending.code == 128 + SIGTERM ? 0 : ending.code
        case .replaced(let successor):
            console.complain("\(registration.name) was replaced by \(successor)")
            // After another code, a supervisor would start the old version again.
            return 0
        case .unhealthy(let failureReason):
            console.complain(
                "\(command[0]) was not healthy at \(registration.address) after \(wait.text) "
                    + "(--wait)\(unreplaced): \(failureReason)"
            )
            if let hint = RunRegistration.hint(after: failureReason) { console.complain(hint) }
            return ExitStatus.no.rawValue
        case .ended:
            let early: String = registration.hasServed ? "" : " before it was healthy" + unreplaced
            console.complain(ending.sentence(about: command[0]) + early)
            return ending.code
        }
    }
}

/// Why `pingctl run` ends.
enum StopReason {
    /// The command has ended by itself.
    case ended
    case interrupted
    case replaced(by: String)
    /// No check has passed in time; with the node's sentence about the last one.
    case unhealthy(String)
    case failed(PingctlError)
}
