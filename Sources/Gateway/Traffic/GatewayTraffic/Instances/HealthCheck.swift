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
            case .refusing(""): .turnedAway("The server closes each connection at once.")
            case .refusing(let words): .turnedAway("The server refuses: \(words)".asSentence)
            }
    }

    init(_ failure: CheckFailure) {
        self = .failed(failure, ServiceState.failing(failure).reason ?? "")
    }

    init(_ error: UpstreamError) {
        self = .failed(error.isRefusal ? .refused : .broken, error.sentence)
    }
}

/// Checks an application again and again, until this is released.
final class HealthCheck: Sendable {
    private struct State: Sendable {
        var round: Int = 0
        var hasResult: Bool = false
        /// Stays open until the next round, so that the application can write all its response.
        var request: UpstreamRequest?
        var command: Task<Void, Never>?
        var startupStatuses: ClosedRange<Int>?
        var tcp: TCPCheck
    }

    private typealias Finish = @Sendable (CheckResult) -> Void

    private let instance: InstanceDefinition
    private let client: UpstreamClient
    private let report: @Sendable (HealthCheck, CheckResult) -> Void
    private let state: Mutex<State>

    /// Begins the first check; `report` runs on another thread.
    ///
    /// With `startupStatuses`, an application without a check must first answer `GET /` with one of
    /// them. Servers like gunicorn accept connections before they know that their code loads.
    init(
        _ instance: InstanceDefinition,
        by client: UpstreamClient,
        startupStatuses: ClosedRange<Int>?,
        report: @escaping @Sendable (HealthCheck, CheckResult) -> Void
    ) {
        self.instance = instance
        self.client = client
        self.report = report
        let asksOnce: Bool = instance.speaksHTTP && instance.check.path == nil
        let tcp = TCPCheck(timeout: instance.check.timeout)
        state = Mutex(State(startupStatuses: asksOnce ? startupStatuses : nil, tcp: tcp))
        client.thread.after(.zero) { [weak self] in self?.begin() }
    }

    deinit {
        let last: State = state.withLock { $0 }
        last.request?.cancel()
        last.command?.cancel()
    }

    private func begin() {
        let present: State = state.withLock { state in
            state.round = state.round + 1
            state.hasResult = false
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
            let task: Task<Void, Never> = Task { [instance] in
                finish(await Self.run(command, for: instance))
            }
            return state.withLock { $0.command = task }
        }
        let statuses: [ClosedRange<Int>]? = present.startupStatuses.map { [$0] } ?? check.statuses
        let path: String? = present.startupStatuses == nil ? check.path : "/"
        guard path != nil || instance.speaksHTTP else { return checkByTCP(present.round, finish) }
        let request: UpstreamRequest = client.check(path: path, host: check.host) {
            finish(Self.judge($0, expecting: statuses))
        }
        state.withLock { $0.request = request }
        client.thread.after(check.timeout) { finish(CheckResult(.timeout)) }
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
            self?.advance(round, with: .timeout, finish)
            finish(CheckResult(.timeout))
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
            if case .passed = result { state.startupStatuses = nil }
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

    private static func run(_ command: String, for instance: InstanceDefinition) async
        -> CheckResult
    {
        var variables: [String: String] = [
            "SERVICE": "\(instance.name)", "INSTANCE": "\(instance.id)",
        ]
        variables["HOST"] = instance.address.server?.host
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
