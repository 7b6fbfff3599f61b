// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import Synchronization

/// Basic authentication: checks passwords on a thread of its own, and limits the wrong ones.
///
/// Many people may share an address, so only a *new* wrong password counts as a guess. The
/// passwords of one source are checked one after the other, and the sources take turns. Beyond its
/// limit, a source passes only with a password that has been right there. Otherwise a guesser
/// could try all remembered passwords at no cost.
final class PasswordGate: Sendable {
    enum Verdict: Equatable, Sendable {
        case right, wrong
        /// The visitor's network has sent too many wrong passwords, and must wait for so long.
        case limited(Duration)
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
            case .limited(let wait):
                return (.tooManyRequests(retryAfter: wait), "too-many-passwords")
            }
        }
    }

    /// A network at one site, which has one budget of guesses.
    typealias Source = RateLimiter.Counter

    private struct Guess: Hashable, Sendable {
        let credentials: BasicCredentials
        /// `nil` for an unknown user.
        let hash: String?
    }

    private struct Attempt: Hashable, Sendable {
        let guess: Guess
        let source: Source
    }

    private typealias Waiter = @Sendable (Verdict) -> Void

    private struct State: Sendable {
        var right: Set<Guess> = []
        /// Whether each attempt was right.
        var known: [Attempt: Bool] = [:]
        var waiting: [Attempt: [Waiter]] = [:]
        /// The waiting guesses of each source, each with the hash for an unknown user.
        var lines: [Source: [(guess: Guess, decoy: String)]] = [:]
        var now: Instant = .origin

        mutating func note(_ attempt: Attempt, isRight: Bool) {
            if known.count >= PasswordGate.memoryLimit {
                // A flood of guesses must not push the logins out.
                known = known.filter(\.value)
                if known.count > PasswordGate.memoryLimit / 2 { known = [:] }
            }
            known[attempt] = isRight
            guard isRight else { return }
            if right.count >= PasswordGate.memoryLimit { right.removeFirst() }
            right.insert(attempt.guess)
        }
    }

    private static let guesses = RateLimit(10, per: .seconds(60))
    /// The sources whose guesses wait, the guesses of each, and those of all.
    private static let sourceLimit: Int = 256
    private static let lineLimit: Int = 512
    private static let waitingLimit: Int = 4_096
    /// The passwords and the attempts that are remembered.
    private static let memoryLimit: Int = 16_384

    private let state = Mutex(State())
    /// Its own table, which no flood of other requests can fill.
    private let limiter = RateLimiter(clients: memoryLimit)
    private let thread = BlockingPool(name: "passwords")

    /// Whether these fields have a password of the present file that is right, or is being checked.
    func mayBeRight(_ fields: HeaderFields, in file: PasswordFile) -> Bool {
        guard let credentials = BasicCredentials(ofVisitor: fields) else { return false }
        let guess = Guess(credentials: credentials, hash: file.hash(of: credentials.user))
        return state.withLock { state in
            state.right.contains(guess) || state.waiting.keys.contains { $0.guess == guess }
        }
    }

    /// Returns the verdict; `nil` if `later` will get it, on another thread.
    func check(
        _ fields: HeaderFields,
        of source: Source,
        in file: PasswordFile,
        at now: Instant = MonotonicClock.now,
        later: (@Sendable (Verdict) -> Void)?
    ) -> Verdict? {
        guard let credentials = BasicCredentials(ofVisitor: fields) else { return .wrong }
        let guess = Guess(credentials: credentials, hash: file.hash(of: credentials.user))
        return state.withLock { state in
            state.now = max(state.now, now)
            let attempt = Attempt(guess: guess, source: source)
            if let isRight = state.known[attempt] { return isRight ? .right : .wrong }
            if let wait = limiter.wait(of: source, Self.guesses, at: state.now) {
                return .limited(wait)
            }
            guard !state.right.contains(guess) else {
                state.note(attempt, isRight: true)
                return .right
            }
            guard let later else { return nil }
            if state.waiting[attempt]?.append(later) != nil { return nil }
            let ahead: Int = state.lines[source]?.count ?? 0
            guard ahead > 0 || state.lines.count < Self.sourceLimit, ahead < Self.lineLimit,
                state.waiting.count < Self.waitingLimit,
                ahead > 0 || thread.offer({ self.verifyNext(of: source) })
            else { return .busy }
            state.waiting[attempt] = [later]
            state.lines[source, default: []].append((guess, file.decoy))
            return nil
        }
    }

    /// Checks the first guess of a source, and lets the next wait behind the other sources.
    private func verifyNext(of source: Source) {
        guard let (guess, decoy) = state.withLock({ $0.lines[source]?.first }) else { return }
        let isRight: Bool =
            PasswordFile.verify(guess.credentials.password, against: guess.hash ?? decoy)
            && guess.hash != nil
        var verdicts: [(Waiter, Verdict)] = []
        let hasMore: Bool = state.withLock { state in
            state.note(Attempt(guess: guess, source: source), isRight: isRight)
            var line = state.lines.removeValue(forKey: source) ?? []
            if !isRight { limiter.take(source, of: Self.guesses, at: state.now) }
            let wait: Duration? = limiter.wait(of: source, Self.guesses, at: state.now)
            let count: Int = wait != nil ? line.count : 1
            for ended in line.prefix(count).map(\.guess) {
                let verdict: Verdict =
                    ended != guess ? .limited(wait ?? .zero) : isRight ? .right : .wrong
                let waiters = state.waiting.removeValue(
                    forKey: Attempt(guess: ended, source: source)
                )
                verdicts += (waiters ?? []).map { ($0, verdict) }
            }
            line.removeFirst(count)
            if !line.isEmpty { state.lines[source] = line }
            return !line.isEmpty
        }
        if hasMore { thread.run { self.verifyNext(of: source) } }
        for (waiter, verdict) in verdicts { waiter(verdict) }
    }
}
