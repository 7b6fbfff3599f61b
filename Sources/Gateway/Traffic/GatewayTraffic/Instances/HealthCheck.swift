// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import HTTP1
import HTTPClient
import Reactor
import ServiceRouting
import Synchronization
import TextForms

/// The result of one check.
enum CheckResult: Equatable, Sendable {
    case passed(byRedirect: Bool)
    /// The text is a sentence.
    case failed(CheckFailure, String)
    /// The server has accepted the connection, and refused its client; the text is a sentence.
    case turnedAway(String)

    init(_ verdict: TCPCheck.Verdict) {
        self =
            switch verdict {
            case .passed: .passed(byRedirect: false)
            case .full(let words): .failed(.busy, "The server is full: \(words)".asSentence)
            case .refusing(""): .turnedAway("The server closes each connection immediately.")
            case .refusing(let words):
                .turnedAway("The server rejects the connection: \(words)".asSentence)
            }
    }

    init(_ failure: CheckFailure) {
        self = .failed(failure, ServiceState.failing(failure).reason ?? "")
    }

    init(_ status: Int, for host: String) {
        self = .failed(.status(status), "The check gets the status \(status) for the host \(host).")
    }

    init(_ error: UpstreamError) {
        let failure: CheckFailure =
            if case .unresolved = error { .unresolved } else {
                error.isRefusal ? .refused : .broken
            }
        self = .failed(failure, error.sentence)
    }
}

/// The checks of one application or folder, which end when this is released.
protocol InstanceCheck: AnyObject, Sendable {
    /// Notes that a request has failed.
    func doubt()
}

/// Checks an application again and again, until this is released.
///
/// Without a path or a command, a check only connects. But an open port is no application: Docker
/// accepts for a container that does not listen yet, and gunicorn before its code has loaded. So
/// the first check waits for the answer to `GET /`, and so does each one after a failure.
final class HealthCheck: InstanceCheck {
    private struct State: Sendable {
        var round: Int = 0
        var hasResult: Bool = false
        /// Stays open until the next round, so that the application can write all its response.
        var request: UpstreamRequest?
        var command: Task<Void, Never>?
        /// Whether the application has still to answer `GET /`.
        var owesAnswer: Bool = true
        /// Whether that answer must have a status below 500.
        var isUnproven: Bool
        /// The last round whose `GET /` has followed a connection that was accepted.
        var connectedRound: Int?
        /// The name of a site with which the check has last passed.
        var acceptedHost: String?
        var tcp: TCPCheck
    }

    private typealias Finish = @Sendable (CheckResult) -> Void

    /// How long a port must keep a silent connection open, if it has closed that of `GET /`.
    private static let holdTime: Duration = .milliseconds(250)

    private let instance: InstanceDefinition
    private let client: UpstreamClient
    private let siteNames: SiteNames
    private let report: @Sendable (HealthCheck, CheckResult) -> Void
    private let state: Mutex<State>

    /// Begins the first check; `report` runs on another thread.
    ///
    /// - `isUnproven`: the application is a new version, which must not replace another if it only
    ///   answers with errors.
    init(
        _ instance: InstanceDefinition,
        by client: UpstreamClient,
        _ siteNames: SiteNames,
        isUnproven: Bool,
        report: @escaping @Sendable (HealthCheck, CheckResult) -> Void
    ) {
        self.instance = instance
        self.client = client
        self.siteNames = siteNames
        self.report = report
        let tcp = TCPCheck(timeout: instance.check.timeout)
        state = Mutex(State(isUnproven: isUnproven, tcp: tcp))
        client.thread.after(.zero) { [weak self] in self?.begin() }
    }

    deinit {
        let last: State = state.withLock { $0 }
        last.request?.cancel()
        last.command?.cancel()
    }

    /// Notes that a request has failed, so that the next check asks for an answer.
    func doubt() { state.withLock { $0.owesAnswer = true } }

    private func begin() {
        let present: State = state.withLock { state in
            state.round = state.round + 1
            state.hasResult = false
            // A failure, of this check or of a request meanwhile, sets it again.
            defer { state.owesAnswer = false }
            return state
        }
        present.request?.cancel()
        let check: CheckDefinition = instance.check
        // A random first interval spreads the checks of many instances.
        let next: Instant =
            MonotonicClock.now + check.interval
            * (present.round == 1 ? .random(in: 0.5...1.0) : 1.0)
        let finish: Finish = { [weak self, round = present.round] in
            self?.finish(round, with: $0, next: next)
        }
        if let command = check.command {
            let address: SocketAddress? = client.addresses.oneOfSeveral
            let task: Task<Void, Never> = Task { [instance] in
                finish(await Self.run(command, for: instance, at: address))
            }
            return state.withLock { $0.command = task }
        }
        guard check.path != nil || instance.speaksHTTP else {
            return checkByTCP(present.round, finish)
        }
        checkByHTTP(present, finish)
    }

    private func checkByHTTP(_ present: State, _ finish: @escaping Finish) {
        let (check, round): (CheckDefinition, Int) = (instance.check, present.round)
        let names: [String] = siteNames.hosts(for: instance)
        let hosts: [String] =
            names.filter { $0 == present.acceptedHost }
            + names.filter { $0 != present.acceptedHost }
        if let path = check.path {
            ask(for: path, asOneOf: hosts[...], finish)
        } else if present.isUnproven {
            askForFrontPage(asOneOf: hosts[...], finish)
        } else {
            ask(for: nil) { [weak self, owesAnswer = present.owesAnswer] in
                guard owesAnswer, case .connected = $0 else {
                    return finish(Self.judge($0, expecting: nil))
                }
                self?.askForAnswer(round, finish)
            }
        }
        client.thread.after(check.timeout) { [weak self] in
            guard let self else { return }
            // `/` may be a slow page or a long poll; a port with nothing behind it has closed.
            let isOpen: Bool = state.withLock { $0.connectedRound == round }
            if isOpen { finish(.passed(byRedirect: false)) } else { timeOut(finish) }
        }
    }

    /// Tries the next name after a 4xx: one new site must not take down the others of its service.
    private func ask(
        for path: String,
        asOneOf hosts: ArraySlice<String>,
        _ finish: @escaping Finish
    ) {
        ask(for: path, as: hosts.first) { [weak self, statuses = instance.check.statuses] result in
            let verdict: CheckResult = Self.judge(result, expecting: statuses)
            guard case .failed(.status(let code), _) = verdict, let host = hosts.first else {
                self?.state.withLock { $0.acceptedHost = hosts.first }
                return finish(verdict)
            }
            guard code < 500, hosts.count > 1 else { return finish(CheckResult(code, for: host)) }
            self?.ask(for: path, asOneOf: hosts.dropFirst(), finish)
        }
    }

    /// Asks a new version that has no path to check; any status below 500 passes.
    ///
    /// The exception is a 400 that only the sites' names get, and the instance's address does not.
    private func askForFrontPage(
        asOneOf hosts: ArraySlice<String>,
        rejected: String? = nil,
        _ finish: @escaping Finish
    ) {
        ask(for: "/", as: hosts.first) { [weak self] result in
            guard case .responded(let status) = result else {
                return finish(Self.judge(result, expecting: nil))
            }
            if status == .badRequest, let host = hosts.first {
                self?.askForFrontPage(asOneOf: hosts.dropFirst(), rejected: host, finish)
            } else if status != .badRequest, hosts.isEmpty, let rejected {
                finish(CheckResult(400, for: rejected))
            } else {
                finish(Self.judge(result, expecting: [100...499]))
            }
        }
    }

    private func ask(
        for path: String?,
        as site: String? = nil,
        _ completion: @escaping @Sendable (UpstreamCheck) -> Void
    ) {
        let host: String? = site ?? instance.check.host
        let request: UpstreamRequest = client.check(path: path, host: host, completion)
        state.withLock { $0.request = request }
    }

    private func timeOut(_ finish: Finish) {
        finish(client.addresses.obstacle.map { CheckResult($0) } ?? CheckResult(.timeout))
    }

    private func askForAnswer(_ round: Int, _ finish: @escaping Finish) {
        guard isUnfinished(round) else { return }
        state.withLock { $0.connectedRound = round }
        ask(for: "/") { [weak self] result in
            switch result {
            case .responded, .failed(.malformed), .failed(.headTimeout):
                finish(.passed(byRedirect: false))
            case .failed(.closed): self?.holdConnection(round, finish)
            case .connected, .failed: finish(Self.judge(result, expecting: nil))
            }
        }
    }

    private func isUnfinished(_ round: Int) -> Bool {
        state.withLock { $0.round == round && !$0.hasResult }
    }

    /// Tells a port with nothing behind it from a server that hangs up on hosts it does not know.
    ///
    /// Only the first closes a connection before it has got a request.
    private func holdConnection(_ round: Int, _ finish: @escaping Finish) {
        guard isUnfinished(round) else { return }
        let request: UpstreamRequest = client.tcpCheck(isHidden: false) {
            [thread = client.thread] in
            switch $0 {
            case .connected: thread.after(Self.holdTime) { finish(.passed(byRedirect: false)) }
            case .received: break
            case .closed: finish(.failed(.refused, "The port closes each connection immediately."))
            case .failed(let error): finish(CheckResult(error))
            }
        }
        state.withLock { $0.request = request }
        // A server with one thread would wait for this connection's request until the next round.
        client.thread.after(Self.holdTime * 2) { request.cancel() }
    }

    /// Checks a TCP server, as `TCPCheck` decides.
    private func checkByTCP(_ round: Int, _ finish: @escaping Finish) {
        let isHidden: Bool = state.withLock { $0.tcp.begin() }
        let request: UpstreamRequest = client.tcpCheck(isHidden: isHidden) { [weak self] event in
            switch event {
            case .connected: self?.advance(round, with: .connected, finish)
            case .received(let bytes): self?.advance(round, with: .received(bytes), finish)
            case .closed: self?.advance(round, with: .closed, finish)
            case .failed(let error):
                if error.isRefusal { self?.advance(round, with: .unreachable, finish) }
                finish(CheckResult(error))
            }
        }
        state.withLock { $0.request = request }
        client.thread.after(instance.check.timeout) { [weak self] in
            if self?.client.addresses.obstacle == nil {
                self?.advance(round, with: .timeout, finish)
            }
            self?.timeOut(finish)
        }
    }

    private func advance(_ round: Int, with event: TCPCheck.Event, _ finish: @escaping Finish) {
        let (actions, request): ([TCPCheck.Action], UpstreamRequest?) = state.withLock {
            ($0.round == round ? $0.tcp.receive(event) : [], $0.request)
        }
        for action in actions {
            switch action {
            case .send(let bytes): request?.write(bytes)
            case .hangUp: request?.finish()
            case .judge(let verdict): finish(CheckResult(verdict))
            case .listen(let time):
                client.thread.after(time) { [weak self] in
                    self?.advance(round, with: .silence, finish)
                }
            }
        }
    }

    /// Takes the first result of a round.
    private func finish(_ round: Int, with result: CheckResult, next: Instant) {
        let counts: Bool = state.withLock { state in
            guard state.round == round, !state.hasResult else { return false }
            state.hasResult = true
            if case .passed = result { state.isUnproven = false } else { state.owesAnswer = true }
            return true
        }
        guard counts else { return }
        report(self, result)
        client.thread.after(max(.zero, next - MonotonicClock.now)) { [weak self] in self?.begin() }
    }

    private static func judge(_ result: UpstreamCheck, expecting statuses: [ClosedRange<Int>]?)
        -> CheckResult
    {
        switch result {
        case .connected: return .passed(byRedirect: false)
        case .failed(let error): return CheckResult(error)
        case .responded(let status):
            let code = Int(status.code)
            let passes: Bool = statuses?.contains { $0.contains(code) } ?? (code < 400)
            return passes
                ? .passed(byRedirect: statuses == nil && code >= 300) : CheckResult(.status(code))
        }
    }

    private static func run(
        _ command: String,
        for instance: InstanceDefinition,
        at address: SocketAddress?
    ) async
        -> CheckResult
    {
        var variables: [String: String] = [
            "SERVICE": "\(instance.name)", "INSTANCE": "\(instance.id)",
        ]
        variables["HOST"] = address?.host ?? instance.address.server?.host
        variables["PORT"] = instance.address.server.map { "\($0.port)" }
        switch await ShellCommand.run(command, variables: variables, within: instance.check.timeout)
        {
        case .exited(0, _): return .passed(byRedirect: false)
        case .exited(let code, let output):
            let line: String = output.textLines.first.map { ": " + $0.trimmed } ?? ""
            return .failed(
                .command,
                "The command of the check exits with \(code)\(line)".asSentence
            )
        case .timedOut: return CheckResult(.timeout)
        case .notStarted(let error): return .failed(.command, "The command cannot start: \(error).")
        }
    }
}
