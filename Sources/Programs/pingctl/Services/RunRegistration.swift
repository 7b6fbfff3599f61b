// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import Reactor

/// Keeps the instance of `pingctl run` registered; call `renew` at each `nextDeadline`.
///
/// A node replaces the instances that were registered earlier. After its restart, runs come back
/// in any order. So a run asks to replace only once, and only if no later run was there before it.
/// A run that comes back behind its successor ends by itself.
struct RunRegistration {
    private static let renewalInterval: Duration = .seconds(1)
    /// The interval while the instance does not serve, or the node does not respond.
    private static let shortInterval: Duration = .milliseconds(200)
    /// How long after this run the others may come back to a node that has restarted.
    private static let returnTime: Duration = .seconds(10)
    /// For so long a failing check is not worth a word.
    private static let startTime: Duration = .seconds(5)

    let name: InstanceArgument
    let address: String
    private(set) var nextDeadline: ContinuousClock.Instant = .now
    /// Whether the instance has ever been healthy.
    private(set) var hasServed: Bool = false
    private let id: RunID
    private let options: RunInstanceCommand
    private let node: NodeClient
    private let console: Console
    private var mustReplace: Bool
    /// When the node last took the instance for a new one; `nil` before its first response.
    private var registeredAt: ContinuousClock.Instant?
    /// The runs of the node that began after this one; `nil` if not known since `registeredAt`.
    private var laterRuns: [RunID]?
    /// Whether a later run may have been registered before this one.
    private var isOutOfOrder: Bool = false
    private var toldFailure: String?
    /// The error that was reported last, until the node responds again.
    private var trouble: PingctlError?

    init(
        _ options: RunInstanceCommand,
        at address: SocketAddress,
        _ node: NodeClient,
        _ console: Console
    ) {
        var options: RunInstanceCommand = options
        options.instance.check = options.instance.check?.replacing(
            "{port}",
            with: "\(address.port)"
        )
        self.options = options
        self.node = node
        self.console = console
        self.address = "\(options.scheme)://\(address)"
        mustReplace = options.instance.replace
        id = RunID(replaces: options.instance.replace, port: address.port)
        name = InstanceArgument(service: options.service, id: id.text)
    }

    /// Registers the instance again; returns a reason if the command must stop.
    ///
    /// - Throws: a refusal, unless the instance has served: a wrong setting of the node must not
    ///   stop an application that works.
    mutating func renew() throws(PingctlError) -> StopReason? {
        var interval: Duration = Self.shortInterval
        defer { nextDeadline = .now + min(interval, options.ttl / 3) }
        do throws(PingctlError) {
            let own: OwnInstanceBody = try register(replacing: false)
            let reason: StopReason? = try advance(own)
            if trouble != nil { console.complain("\(name) is registered") }
            trouble = nil
            if hasServed { interval = Self.renewalInterval }
            return reason
        } catch {
            guard error.mayPass || hasServed else { throw error }
            if !error.mayPass { interval = Self.renewalInterval }
            if trouble?.mayPass != error.mayPass {
                console.complain("\(error.problem(at: nil)); trying again while the command runs")
            }
            trouble = error
            return nil
        }
    }

    /// Drains and removes the instance, as far as the node can be reached.
    func remove(as planned: InstanceEnd) {
        guard registeredAt != nil else { return }
        let wait: Duration = options.drainTimeout
        let deadline: ContinuousClock.Instant = .now + wait
        var end: InstanceEnd = planned
        if end != InstanceEnd() { end.hasServed = hasServed }
        while true {
            do throws(PingctlError) {
                let answer = try node.remove(
                    name,
                    wait: wait,
                    endStreams: options.instance.endStreams,
                    as: end
                )
                guard answer.body.open > 0 else { return }
                // The command must be stopped even if this fails.
                _ = try? node.remove(
                    name,
                    wait: .milliseconds(1),
                    endStreams: options.instance.endStreams,
                    isStopping: true
                )
                return console.complain(DrainCommand.sentence(open: answer.body.open, after: wait))
            } catch {
                if case .problem(let problem) = error, problem.status == 404 { return }
                // A node that is leaving still proxies its open requests.
                guard error.exitStatus == .tryAgain, deadline > .now else {
                    return console.complain("\(error.problem(at: nil)); stopping without a drain")
                }
                try? node.pool.pause(until: .now + Self.shortInterval)
            }
        }
    }

    private mutating func register(replacing: Bool) throws(PingctlError) -> OwnInstanceBody {
        let body: [UInt8] = options.instance.body(
            address: address,
            ttl: options.ttl,
            replacing: replacing,
            hasReplaced: options.instance.replace && !mustReplace
        )
        let answer = try node.register(name, body, wait: .zero)
        for note in answer.body.notes ?? [] { console.complain(note) }
        // After an error, the response 201 may have been lost.
        if answer.status == 201 || registeredAt == nil || trouble != nil {
            isOutOfOrder = registeredAt != nil
            registeredAt = .now
            laterRuns = nil
        }
        return answer.body
    }

    /// Says why the check fails, if the command has had a moment to start.
    private mutating func tell(_ failure: String?) {
        guard let failure, !hasServed, age >= Self.startTime, age < options.wait,
            exchange(&toldFailure, with: failure) != failure
        else { return }
        console.complain("\(name) is not healthy yet: \(failure)")
        if let hint = Self.hint(after: failure) { console.complain(hint) }
    }

    static func hint(after failure: String) -> String? {
        failure.contains("status 400")
            ? "if it rejects the check's Host, allow that name, or set one with --check-host" : nil
    }

    private mutating func advance(_ own: OwnInstanceBody) throws(PingctlError) -> StopReason? {
        if let successor = own.replacedBy { return .replaced(by: successor) }
        if let successor = try findSuccessor(at: own.instance.member) {
            return .replaced(by: successor.text)
        }
        guard own.isServing else {
            tell(own.checkFailure)
            return !hasServed && age >= options.wait ? .unhealthy(own.failureReason) : nil
        }
        if mustReplace, !Signals.haveInterrupted {
            // A node that looks for its cluster lists nothing; the guess of `register` then counts.
            guard laterRuns != nil || age >= Self.returnTime else { return nil }
            if isOutOfOrder {
                console.complain("a later run may be there, so \(name) replaces only earlier runs")
            } else if try !register(replacing: true).isServing {
                return nil
            }
            mustReplace = false
        }
        if !hasServed { console.complain("\(name) is healthy at \(address)") }
        hasServed = true
        return nil
    }

    private var age: Duration { registeredAt?.duration(to: .now) ?? .zero }

    /// Returns a later run with `--replace` that is healthy at this member.
    ///
    /// The list has the instances of all members, so it is read only while the node's order is in
    /// doubt.
    private mutating func findSuccessor(at member: String) throws(PingctlError) -> RunID? {
        guard laterRuns?.contains(where: \.replaces) != false || hasServed && age < Self.returnTime
        else { return nil }
        let instances: [InstanceBody]
        do throws(PingctlError) {
            instances = try node.ask(name.servicePath, for: ServiceBody.self).body.instances
                .filter { $0.member == member }
        } catch {
            guard case .problem(let problem) = error else { throw error }
            // A token may lack `read`.
            if problem.status == 403 { laterRuns = [] }
            return nil
        }
        // A list without this instance may lack those that were registered just before it.
        guard instances.contains(where: { $0.id == id.text }) else { return nil }
        let later: [RunID] = instances.compactMap { $0.id.flatMap(RunID.init) }.filter { $0 > id }
        if laterRuns == nil { isOutOfOrder = !later.isEmpty }
        laterRuns = later
        return later.first { run in
            run.replaces && instances.contains { $0.id == run.text && $0.health == "healthy" }
        }
    }
}

/// The id of a run's instance: `run-TIME-PORT`, or `deploy-TIME-PORT` with `--replace`.
///
/// TIME is the start in milliseconds since 1970, in nine digits of base 36.
struct RunID: Comparable {
    private static let timeDigits: Int = 9

    let text: String
    let replaces: Bool
    private let time: Int64

    init(replaces: Bool, port: UInt16) {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        time = Int64(now.tv_sec) * 1_000 + Int64(now.tv_nsec) / 1_000_000
        let digits = String(repeating: "0", count: Self.timeDigits) + String(time, radix: 36)
        text = "\(replaces ? "deploy" : "run")-\(digits.suffix(Self.timeDigits))-\(port)"
        self.replaces = replaces
    }

    /// Returns `nil` for the id of another kind of instance.
    init?(_ text: String) {
        let parts: [Substring] = text.split(separator: "-")
        // The first digit is 0 or 1 until 2148, which keeps words from being read as times.
        guard parts.count == 3, ["run", "deploy"].contains(parts[0]), UInt16(parts[2]) != nil,
            parts[1].count == Self.timeDigits, parts[1] < "2", let time = Int64(parts[1], radix: 36)
        else { return nil }
        self.text = text
        self.time = time
        replaces = parts[0] == "deploy"
    }

    static func < (one: Self, other: Self) -> Bool {
        (one.time, one.text) < (other.time, other.text)
    }
}
