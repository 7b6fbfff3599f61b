// SPDX-License-Identifier: Apache-2.0

/// Decides what the default check of a `tcp://` server says to it, and what its answers mean.
///
/// The system accepts connections also for a program that hangs or refuses every client, so the
/// check waits for the program itself. It must not do so in a way that the server holds against
/// this node's address, which all forwarded clients share. `HealthCheck` has the socket.
package struct TCPCheck: Sendable {
    package enum Event: Equatable, Sendable {
        case connected
        case received([UInt8])
        case closed
        /// The time of `Action.listen` is over.
        case silence
        /// The time of the check is over.
        case timeout
        case unreachable
    }

    package enum Action: Equatable, Sendable {
        case listen(Duration)
        case send([UInt8])
        case hangUp
        /// Only the first verdict of a round counts.
        case judge(Verdict)
    }

    package enum Verdict: Equatable, Sendable {
        case passed
        /// The server has no room for now; with its words.
        case full(String)
        /// The server turns clients away; with its words, which are empty if it only closes.
        case refusing(String)
    }

    /// What earlier rounds have shown of the server.
    private enum Server: Equatable {
        case unknown
        /// Waits for its client to speak, like Redis and PostgreSQL.
        case silent
        /// Blocks an address whose handshakes break off, so each one is completed.
        case mysql
        /// May count any connection without a login, so the program gets to see none.
        ///
        /// Each connection is reset before the server can accept it. That detects a server that is
        /// gone, but not one that hangs.
        case counting
    }

    /// Can go to any later case.
    private enum Phase {
        case connecting
        case listening
        case hungUp
        case loggingIn(MySQLLogin)
        case over
    }

    /// Some programs never react, so silence counts as a hang only after this many reactions.
    private static let reactionsNeeded: Int = 3
    /// MySQL logins in a row that may end in a way that the server counts.
    private static let doubtfulLoginLimit: Int = 3
    private static let greetingTime: Duration = .milliseconds(250)
    /// Short, because a server may serve one connection at a time.
    private static let refusalTime: Duration = .milliseconds(10)

    private let timeout: Duration
    private var server: Server = .unknown
    /// The rounds in a row in which the program has reacted, up to `reactionsNeeded`.
    private var reactions: Int = 0
    private var doubtfulLogins: Int = 0
    private var phase: Phase = .over
    /// The beginning of a greeting.
    private var input: [UInt8] = []

    package init(timeout: Duration) { self.timeout = timeout }

    /// Begins a round; returns whether its connection must stay hidden from the program.
    package mutating func begin() -> Bool {
        if doubtfulLogins >= Self.doubtfulLoginLimit { server = .counting }
        if isHungUp, reactions < Self.reactionsNeeded { reactions = 0 }
        phase = .connecting
        input = []
        return server == .counting
    }

    package mutating func receive(_ event: Event) -> [Action] {
        switch (event, phase) {
        case (.unreachable, _):
            // Another program may take the port.
            self = TCPCheck(timeout: timeout)
            return []
        case (.connected, .connecting): return listen()
        case (.silence, .listening):
            server = input.isEmpty ? .silent : server
            phase = .hungUp
            let passes: Bool = reactions < Self.reactionsNeeded || !input.isEmpty
            return [.hangUp] + (passes ? [.judge(.passed)] : [])
        case (.received(let bytes), .listening), (.received(let bytes), .hungUp):
            input += bytes
            return ServerBanner(input).map { answer($0) } ?? (isHungUp ? [.judge(.passed)] : [])
        case (.received(let bytes), .loggingIn(let login)): return proceed(login, with: bytes)
        case (.closed, .listening) where input.isEmpty:
            server = server == .silent ? .unknown : server
            phase = .over
            return [.judge(.refusing(""))]
        case (.closed, .listening), (.closed, .hungUp), (.closed, .loggingIn): return react(.passed)
        // A server may delay its answer to a failed login on purpose.
        case (.timeout, .loggingIn): return react(.passed)
        case (.timeout, .listening) where reactions < Self.reactionsNeeded && server != .mysql:
            return [.judge(.passed)]
        default: return []
        }
    }

    private var isHungUp: Bool { if case .hungUp = phase { true } else { false } }

    private mutating func listen() -> [Action] {
        guard server != .counting else { return react(.passed) }
        phase = .listening
        guard server != .mysql else { return [] }
        return [.listen(min(server == .silent ? Self.refusalTime : Self.greetingTime, timeout / 4))]
    }

    private mutating func answer(_ greeting: ServerBanner) -> [Action] {
        let isListening: Bool = !isHungUp
        switch greeting {
        case .mysql:
            server = .mysql
            doubtfulLogins += 1
            guard isListening else { return react(.passed) }
            phase = .loggingIn(MySQLLogin())
            return [.send(MySQLLogin.request)]
        case .counting:
            server = .counting
            return [.hangUp] + react(.passed)
        case .refusal(let verdict):
            server = server == .mysql ? .mysql : .unknown
            // An error after the hang-up may be about the hang-up; the next round listens longer.
            return [.hangUp] + react(isListening ? verdict : .passed)
        case .other:
            if isListening { server = .unknown }
            return [.hangUp] + react(.passed)
        }
    }

    private mutating func proceed(_ former: MySQLLogin, with bytes: [UInt8]) -> [Action] {
        var login: MySQLLogin = former
        switch login.receive(bytes) {
        case .goesOn(let reply):
            phase = .loggingIn(login)
            return [.send(reply)]
        case .ended(let lastBytes, let mayCount):
            if !mayCount { doubtfulLogins = 0 }
            return [.send(lastBytes), .hangUp] + react(.passed)
        }
    }

    private mutating func react(_ verdict: Verdict) -> [Action] {
        reactions = min(reactions + 1, Self.reactionsNeeded)
        phase = .over
        return [.judge(verdict)]
    }
}
