// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import Synchronization

/// Basic authentication: checks passwords on a thread of its own, and limits the wrong ones.
///
/// Many people may share an address, so only a *new* wrong password counts as a guess. The
/// passwords of one source are checked one after the other, and the sources take turns. Beyond its
/// limit, a source passes only with a password that has been right there. Otherwise a guesser
/// could try all remembered passwords at no cost.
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

    /// A network at one site, which has one budget of guesses.
    struct Source: Hashable, Sendable {
        /// Stands for all sources that find no room.
        fileprivate static let others = Source(nil, at: nil)

        private let network: SocketAddress?
        private let site: SiteKey?

        init(_ visitor: SocketAddress?, at site: SiteKey?) {
            network = visitor?.household
            self.site = site
        }
    }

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
        /// When each source may send a whole burst of guesses again.
        var refills: [Source: Instant] = [:]
        var now: Instant = .origin

        func isLimited(_ source: Source) -> Bool {
            (refills[source] ?? now) - now > PasswordGate.interval * (PasswordGate.burst - 1)
        }

        mutating func note(_ attempt: Attempt, isRight: Bool) {
            if known.count >= PasswordGate.memoryLimit {
                // A flood of guesses must not push the logins out.
                known = known.filter(\.value)
                if known.count > PasswordGate.memoryLimit / 2 { known = [:] }
            }
            known[attempt] = isRight
            guard isRight else {
                let refill: Instant = max(refills[attempt.source] ?? now, now)
                return refills[attempt.source] = refill + PasswordGate.interval
            }
            if right.count >= PasswordGate.memoryLimit { right.removeFirst() }
            right.insert(attempt.guess)
        }

        mutating func admitted(_ source: Source) -> Source {
            guard refills.count >= PasswordGate.memoryLimit, refills[source] == nil else {
                return source
            }
            guard refills[.others] ?? now <= now else { return .others }
            refills = refills.filter { [now] in $0.value > now }
            return refills.count < PasswordGate.memoryLimit ? source : .others
        }
    }

    private static let burst: Int = 10
    private static let interval: Duration = .seconds(6)
    /// The sources whose guesses wait, the guesses of each, and those of all.
    private static let sourceLimit: Int = 256
    private static let lineLimit: Int = 512
    private static let waitingLimit: Int = 4_096
    /// The passwords, the attempts and the sources that are remembered.
    private static let memoryLimit: Int = 16_384

    private let state = Mutex(State())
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
        of visitor: Source,
        in file: PasswordFile,
        at now: Instant = MonotonicClock.now,
        later: (@Sendable (Verdict) -> Void)?
    ) -> Verdict? {
        guard let credentials = BasicCredentials(ofVisitor: fields) else { return .wrong }
        let guess = Guess(credentials: credentials, hash: file.hash(of: credentials.user))
        return state.withLock { state in
            state.now = max(state.now, now)
            if let isRight = state.known[Attempt(guess: guess, source: visitor)] {
                return isRight ? .right : .wrong
            }
            let source: Source = state.admitted(visitor)
            let attempt = Attempt(guess: guess, source: source)
            guard !state.isLimited(source) else { return .limited }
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
            let count: Int = state.isLimited(source) ? line.count : 1
            for ended in line.prefix(count).map(\.guess) {
                let verdict: Verdict = ended != guess ? .limited : isRight ? .right : .wrong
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
