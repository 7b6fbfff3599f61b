// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// The options of `pingctl send` that make jobs of its messages.
struct NewJobOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("Add a job to this queue, see pingctl queues.", valueName: "name"),
        completion: QueueNames.completion
    )
    var queue: String?

    @Option(
        help: ArgumentHelp(
            "Time until a worker may have the job, at most 365d. (default: 0s)",
            valueName: "duration"
        ),
        transform: DurationText.upToAYear
    )
    var delay: Duration?

    @Option(
        help: ArgumentHelp(
            "Attempts after which the job becomes a dead letter, 1 to 10000. (default: 60)",
            valueName: "number"
        )
    )
    var attempts: Int?

    @Option(
        help: ArgumentHelp(
            "Longest pause after the first failure, at most 24h. It doubles with each failure, up "
                + "to an hour. (default: 10s)",
            valueName: "duration"
        ),
        transform: DurationText.zeroOrMore
    )
    var backoff: Duration?

    @Option(
        help: ArgumentHelp(
            "With 2, fail instead of storing the job on one disk only. (default: 1)",
            valueName: "1|2"
        )
    )
    var minCopies: Int?

    func validate() throws {
        guard let queue else {
            let options: KeyValuePairs<String, Bool> = [
                "--delay": delay != nil, "--attempts": attempts != nil,
                "--backoff": backoff != nil, "--min-copies": minCopies != nil,
            ]
            guard let option = options.first(where: \.value) else { return }
            throw ValidationError("\(option.key) works only for jobs; add --queue NAME")
        }
        try QueueNames.check(queue)
        guard 1...10_000 ~= attempts ?? 1 else {
            throw ValidationError("--attempts must be 1 to 10000")
        }
        guard backoff ?? .zero <= .seconds(86_400) else {
            throw ValidationError("--backoff must be at most 24h")
        }
        guard 1...2 ~= minCopies ?? 1 else { throw ValidationError("--min-copies must be 1 or 2") }
    }

    func query(ttl: Duration?) -> QueryText {
        QueryText([
            "delay": delay?.text, "ttl": ttl?.text, "attempts": attempts.map { "\($0)" },
            "backoff": backoff?.text, "minCopies": minCopies.map { "\($0)" },
        ])
    }
}

/// Adds jobs by POST /queues/{name}/jobs, and repeats a request whose failure may pass.
///
/// Every request has an idempotency key, so a repetition adds no job twice.
struct JobPoster {
    typealias Answer = BatchAnswer<GatewayClient.DecodedReply<AddedJobsBody>>

    /// Long enough for a second holder to take over, and for the node to restart.
    private static let usualTimeout: Duration = .seconds(30)
    private static let pauses: ClosedRange<Duration> = .milliseconds(100)...Duration.seconds(2)
    /// Refusals that last until an operator or a worker acts.
    private static let lasting: Set<String> = ["no-holder", "too-few-holders", "queue-full"]

    /// The user's idempotency key, or a random one.
    let key: String
    let isKeyGiven: Bool
    /// Whether the node may have the last jobs, although it has not said so.
    private(set) var isInDoubt: Bool = false
    private let node: GatewayClient
    private let target: String
    private let timeout: Duration
    private var hasConnected: Bool = false

    /// - `timeout`: how long a request is repeated.
    init(_ node: GatewayClient, target: String, key: String?, timeout: Duration?) {
        self.node = node
        self.target = target
        self.timeout = timeout ?? Self.usualTimeout
        isKeyGiven = key != nil
        self.key =
            key
            ?? (0..<2).map { _ in UInt64.random(in: 0 ... .max).hexadecimal(digits: 16) }.joined()
    }

    /// How another run has the same key.
    var repetition: String {
        isKeyGiven ? "another run" : "another run with --idempotency-key \(key)"
    }

    /// Says that jobs have one copy; `subject` names them.
    static func warning(about subject: String) -> String {
        "only one disk has \(subject), until a second member with --data-dir can be reached; "
            + "--min-copies 2 refuses that"
    }

    /// Adds one job, and shows its id.
    mutating func add(
        _ payload: Payload,
        in session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        let console: Console = session.console
        var upload: Upload = payload.upload
        if case .keyValue = payload, let members = payload.members {
            upload = Payload.json("{\(members)}").upload
        }
        guard let answer = post(upload, complain: console.complain) else { return .tryAgain }
        if isInDoubt {
            console.complain("the job may have been stored; \(repetition) does not add it twice")
        }
        let added = try answer.result.get()
        session.show(added.bytes) {
            console.table(
                ["ID", "QUEUE", "COPIES"],
                added.body.ids.map { ["\($0)", "\(added.body.queue)", "\(added.body.copies)"] }
            )
        }
        if answer.isReplay { console.complain(SendCommand.isReplay) }
        if added.body.copies < 2 { console.complain(Self.warning(about: "the job")) }
        return .done
    }

    /// Returns `nil` after SIGINT or SIGTERM.
    ///
    /// - `complain`: gets a sentence when the request is repeated.
    mutating func post(
        _ upload: Upload,
        keySuffix: String = "",
        complain: (String) -> Void
    ) -> Answer? {
        var request = node.request(target, uploading: upload, waiting: GatewayClient.grace)
        request.fields = ["Idempotency-Key: \(key)\(keySuffix)"]
        let end: ContinuousClock.Instant = .now + timeout
        var pause: Duration = Self.pauses.lowerBound
        isInDoubt = false
        while !Signals.haveInterrupted {
            do throws(PingctlError) {
                return try perform(request)
            } catch {
                guard passes(error), .now + pause < end else {
                    return Answer(result: .failure(node.explainingAge(error)))
                }
                if pause == Self.pauses.lowerBound {
                    let problem: String = error.problem(at: nil)
                    complain("\(problem); trying again for \(timeout.text) (--timeout)")
                }
                node.pool.pauseUnlessInterrupted(pause)
                pause = min(pause * 2, Self.pauses.upperBound)
            }
        }
        return nil
    }

    private mutating func perform(_ request: TransferRequest) throws(PingctlError) -> Answer? {
        do throws(PingctlError) {
            guard let reply = try node.pool.performUnlessInterrupted(request) else {
                isInDoubt = true
                return nil
            }
            hasConnected = true
            let added = try node.answer(to: reply, for: AddedJobsBody.self)
            // The replay of a request of this run is no news to the user.
            let isReplay: Bool = reply.isReplay && isKeyGiven && !isInDoubt
            isInDoubt = false
            return Answer(result: .success(added), isReplay: isReplay)
        } catch {
            // libcurl repeats a request with a key if its kept connection breaks, and reports only
            // the failure of the repetition.
            let mayBeRepetition: Bool = if case .transfer = error { hasConnected } else { false }
            isInDoubt = isInDoubt || error.mayHaveBeenCarriedOut || mayBeRepetition
            throw error
        }
    }

    /// Whether to repeat the request; a node that was never reached is not waited for.
    private func passes(_ error: PingctlError) -> Bool {
        guard case .problem(let problem) = error else {
            return error.mayPass && (hasConnected || isInDoubt)
        }
        return (error.mayPass || problem.retryable)
            && (isInDoubt || !Self.lasting.contains(problem.code))
    }
}
