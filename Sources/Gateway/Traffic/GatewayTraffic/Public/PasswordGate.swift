// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import Synchronization

/// Checks the passwords of visitors on a thread of its own, and limits the wrong ones.
final class PasswordGate: Sendable {
    enum Verdict: Sendable {
        case right, wrong
        /// The visitor's network has sent too many wrong passwords.
        case limited
        /// Too many passwords wait for their check.
        case busy

        /// The response in place of the application's; `nil` for the right password.
        func refusal(in realm: String) -> (response: Response, error: String)? {
            switch self {
            case .right: return nil
            case .busy: return (.bare(.serviceUnavailable), "overloaded")
            case .wrong:
                var response: Response = .bare(.unauthorized)
                response.fields.append(
                    "WWW-Authenticate",
                    #"Basic realm="\#(realm)", charset="UTF-8""#
                )
                return (response, "unauthorized")
            case .limited:
                var response: Response = .bare(.tooManyRequests)
                response.fields.append("Retry-After", "\(PasswordGate.interval.components.seconds)")
                return (response, "too-many-passwords")
            }
        }
    }

    private struct Guess: Hashable, Sendable {
        let credentials: BasicCredentials
        /// `nil` for an unknown user.
        let hash: String?
    }

    private struct State: Sendable {
        var right: Set<Guess> = []
        /// The guesses that are being checked, and who waits for each.
        var waiting: [Guess: [@Sendable (Verdict) -> Void]] = [:]
        /// When each network may send a whole burst of wrong passwords again.
        var refills: [SocketAddress?: Instant] = [:]
    }

    private static let burst: Int = 10
    private static let interval: Duration = .seconds(6)
    private static let waitingLimit: Int = 256
    /// Right passwords, and as many networks, that are remembered.
    private static let memoryLimit: Int = 16_384

    private let state = Mutex(State())
    private let thread = LazyThread(name: "passwords")

    /// Whether these fields have a password of the present file that is right, or is being checked.
    func mayBeRight(_ fields: HeaderFields, in file: PasswordFile) -> Bool {
        guard let credentials = BasicCredentials(ofVisitor: fields) else { return false }
        let guess = Guess(credentials: credentials, hash: file.hash(of: credentials.user))
        return state.withLock { $0.right.contains(guess) || $0.waiting[guess] != nil }
    }

    /// Returns the verdict; `nil` if `later` will get it, on another thread.
    func check(
        _ fields: HeaderFields,
        of visitor: SocketAddress?,
        in file: PasswordFile,
        at now: Instant = MonotonicClock.now,
        later: (@Sendable (Verdict) -> Void)?
    ) -> Verdict? {
        guard let credentials = BasicCredentials(ofVisitor: fields) else { return .wrong }
        let guess = Guess(credentials: credentials, hash: file.hash(of: credentials.user))
        return state.withLock { state in
            let network: SocketAddress? = Self.network(of: visitor, &state, at: now)
            let refill: Instant = max(state.refills[network] ?? now, now)
            // Also for a right password: otherwise the limit would not slow a guesser down.
            guard refill - now <= Self.interval * (Self.burst - 1) else { return .limited }
            guard !state.right.contains(guess) else { return .right }
            guard let later else { return nil }
            if state.waiting[guess]?.append(later) != nil { return nil }
            state.refills[network] = refill + Self.interval
            guard state.waiting.count < Self.waitingLimit, let remote = try? thread.start() else {
                return .busy
            }
            state.waiting[guess] = [later]
            remote.post { _ in self.verify(guess, orElse: file.decoy, of: network) }
            return nil
        }
    }

    /// `nil` stands for all networks that find no room.
    private static func network(of visitor: SocketAddress?, _ state: inout State, at now: Instant)
        -> SocketAddress?
    {
        let network: SocketAddress? = visitor?.household
        guard state.refills.count >= memoryLimit, state.refills[network] == nil else {
            return network
        }
        guard state.refills[nil] ?? now <= now else { return nil }
        state.refills = state.refills.filter { $0.value > now }
        return state.refills.count < memoryLimit ? network : nil
    }

    private func verify(_ guess: Guess, orElse decoy: String, of network: SocketAddress?) {
        let isRight: Bool =
            PasswordFile.verify(guess.credentials.password, against: guess.hash ?? decoy)
            && guess.hash != nil
        let waiters = state.withLock { state in
            if isRight {
                if state.right.count >= Self.memoryLimit { state.right.removeFirst() }
                state.right.insert(guess)
                state.refills[network] = state.refills[network].map { $0 - Self.interval }
            }
            return state.waiting.removeValue(forKey: guess) ?? []
        }
        for waiter in waiters { waiter(isRight ? .right : .wrong) }
    }
}

/// Holds a request while its password is checked, and then passes its events on.
final class PendingLogin: StreamedListener {
    /// Begins the check, as `PasswordGate.check` does.
    typealias Check = (@escaping @Sendable (PasswordGate.Verdict) -> Void) -> PasswordGate.Verdict?

    private let check: Check
    private let proceed: (PasswordGate.Verdict) -> StreamedReply
    private var client: (any StreamedClient)?
    private var address: LoopAddress?
    private var next: (any StreamedListener)?
    /// The end of a request without a body, which comes unasked.
    private var end: StreamedEvent?
    private var ticket: OpenRequests.Ticket?

    init(
        among requests: OpenRequests,
        check: @escaping Check,
        then proceed: @escaping (PasswordGate.Verdict) -> StreamedReply
    ) {
        ticket = requests.add(.transfer, from: .visitors)
        self.check = check
        self.proceed = proceed
    }

    var directSocket: Int32? { next?.directSocket }
    var outlivesClient: Bool { next?.outlivesClient == true }

    func passed(_ count: Int) { next?.passed(count) }

    func begin(with client: any StreamedClient) {
        let address: LoopAddress = client.loop.admit(self)
        self.client = client
        self.address = address
        let verdict = check { verdict in address.post { ($0 as? PendingLogin)?.conclude(verdict) } }
        if let verdict { conclude(verdict) }
    }

    func receive(_ event: StreamedEvent) {
        if let next { return next.receive(event) }
        switch event {
        case .end: end = event
        case .overdue: conclude(.busy)
        case .left: if let address = address.take() { client?.loop.dismiss(address) }
        case .content, .taken: break
        }
    }

    private func conclude(_ verdict: PasswordGate.Verdict) {
        guard let client, let address = address.take() else { return }
        defer {
            client.loop.dismiss(address)
            ticket = nil
        }
        switch proceed(verdict) {
        case .now(let response): client.perform(.respond(response))
        case .open: client.perform(.fail)
        case .attach(_, let listener):
            next = listener
            listener.begin(with: client)
            if let end { listener.receive(end) }
        }
    }
}
