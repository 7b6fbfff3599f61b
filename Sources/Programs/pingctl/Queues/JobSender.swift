// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Determinism
import GatewayAPI
import JSONText
import TextForms

/// The options of `pingctl send` that make jobs of its messages.
struct NewJobOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("Add a job to this queue; see pingctl queues.", valueName: "name"),
        completion: QueueNames.completion
    )
    var queue: String?

    @Option(help: QueueOption.delay.flagHelp(ofJob: true), transform: QueueOption.delay.read)
    var delay: Duration?

    @Option(help: QueueOption.attempts.flagHelp(ofJob: true))
    var attempts: Int?

    @Option(help: QueueOption.backoff.flagHelp(ofJob: true), transform: QueueOption.backoff.read)
    var backoff: Duration?

    @Option(
        help: ArgumentHelp(
            "Set this to 2 to fail instead of storing the job on only one disk. (default: 1)",
            valueName: "1|2"
        )
    )
    var minCopies: Int?

    @Option(
        help: ArgumentHelp(
            "Metadata to attach to the job; repeatable, up to 16 attributes and 64 KiB.",
            valueName: "name=text"
        )
    )
    var attribute: [String] = []

    func validate() throws {
        guard let queue else {
            let options: KeyValuePairs<String, Bool> = [
                "--delay": delay != nil, "--attempts": attempts != nil,
                "--backoff": backoff != nil, "--min-copies": minCopies != nil,
                "--attribute": !attribute.isEmpty,
            ]
            guard let option = options.first(where: \.value) else { return }
            throw ValidationError("\(option.key) works only for jobs; add --queue NAME")
        }
        try QueueNames.check(queue)
        guard attempts.map(QueueOption.attempts.range.contains) != false else {
            throw ValidationError("--attempts must be \(QueueOption.attempts.limits)")
        }
        guard 1...2 ~= minCopies ?? 1 else { throw ValidationError("--min-copies must be 1 or 2") }
        var names: Set<String> = []
        for text in attribute {
            guard let name = TagText.parts(text)?.key else {
                throw ValidationError("write an attribute as NAME=TEXT, not \"\(text)\"")
            }
            guard QueueName.isValidAttribute(name) else {
                throw ValidationError(
                    "an attribute's name must be 1 to 256 letters, digits, dots, hyphens or "
                        + "underscores"
                )
            }
            guard names.insert(name).inserted else {
                throw ValidationError("the attribute \(name) is given twice")
            }
        }
    }

    /// See `JobSender.attributes`.
    var attributesMember: String {
        let members: [String] = attribute.compactMap(TagText.parts).map {
            Payload.quoted($0.key) + ":" + Payload.quoted($0.value)
        }
        return members.isEmpty ? "" : "\"attributes\":{\(members.joined(separator: ","))},"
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
struct JobSender {
    typealias Answer = PostAnswer<AddedJobsBody>

    /// Long enough for a second holder to take over, and for the node to restart.
    private static let usualTimeout: Duration = .seconds(30)
    private static let backoff = Backoff(.milliseconds(100), atMost: .seconds(2))
    /// Refusals that last until an operator or a worker acts.
    private static let lasting: Set<String> = ["no-holder", "too-few-holders", "queue-full"]

    /// The user's idempotency key, or a random one.
    let key: String
    let isKeyGiven: Bool
    /// The member `attributes` of each job, with a comma behind it; empty without attributes.
    let attributes: String
    private let poster: Poster
    private let target: String
    private let timeout: Duration

    /// - `timeout`: how long a request is repeated.
    init(
        _ node: NodeClient,
        target: String,
        attributes: String,
        key: String?,
        timeout: Duration?
    ) {
        poster = Poster(node)
        self.target = target
        self.attributes = attributes
        self.timeout = timeout ?? Self.usualTimeout
        isKeyGiven = key != nil
        self.key =
            key
            ?? (0..<2).map { _ in UInt64.random(in: 0 ... .max).hexadecimal(digits: 16) }.joined()
    }

    /// Whether the node may have the last jobs, although it has not said so.
    var isInDoubt: Bool { poster.isInDoubt }

    /// How another run has the same key.
    var repetition: String {
        isKeyGiven ? "another run" : "another run with --idempotency-key \(key)"
    }

    /// Says that jobs have one copy; `subject` names them.
    static func warning(about subject: String) -> String {
        "only one disk has \(subject), until a second member with --data-dir can be reached; "
            + "--min-copies 2 makes this an error"
    }

    /// Adds one job, and shows its id.
    func add(
        _ payload: Payload,
        in session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        let console: Console = session.console
        guard let answer = post(upload(of: payload), complain: console.complain) else {
            return .tryAgain
        }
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
    func post(_ upload: Upload, keySuffix: String = "", complain: (String) -> Void) -> Answer? {
        let end: ContinuousClock.Instant = .now + timeout
        var backoff: Backoff = Self.backoff
        var wasInDoubt: Bool = false
        let last: Answer? = poster.post(upload, to: target, key: key + keySuffix) {
            (answer: Answer) in
            guard case .failure(let error) = answer.result, passes(error),
                .now + backoff.pause < end
            else {
                return nil
            }
            if backoff.pause == backoff.first {
                complain("\(error.problem(at: nil)); trying again for \(timeout.text) (--timeout)")
            }
            wasInDoubt = isInDoubt
            return .after(backoff.next())
        }
        guard let last else { return nil }
        // The replay of a request of this run is no news to the user.
        return Answer(
            result: last.result,
            isReplay: last.isReplay && isKeyGiven && !wasInDoubt
        )
    }

    private func upload(of payload: Payload) -> Upload {
        let members: String
        switch payload {
        case .keyValue: members = "\"json\":{\(payload.members ?? "")}"
        case .text, .json: members = payload.members ?? ""
        case .bytes(let bytes):
            // Only JSON has room for attributes beside the payload.
            guard !attributes.isEmpty else { return .bytes(bytes) }
            members =
                String(validating: bytes, as: UTF8.self).flatMap { Payload.text($0).members }
                ?? "\"base64\":\"\(Base64.encode(bytes))\""
        }
        return .json(Array("{\(attributes)\(members)}".utf8))
    }

    /// Whether to repeat the request; a node that was never reached is not waited for.
    private func passes(_ error: PingctlError) -> Bool {
        guard case .problem(let problem) = error else {
            return error.mayPass && (poster.hasConnected || isInDoubt)
        }
        return (error.mayPass || problem.retryable)
            && (isInDoubt || !Self.lasting.contains(problem.code))
    }
}
