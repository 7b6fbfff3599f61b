// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Says what to do about a refusal of the node, with the commands and options of pingctl.
enum ProblemAdvice {
    /// By the codes of docs/reference/errors.md.
    private static let steps = [
        "application-failed": "check the application on that member's host",
        "bad-upstream-answer": "check the application on that member's host",
        "batch-too-large": "send to fewer members",
        "body-too-large": "send less data",
        "broken-answer": "read the log of that member",
        "call-over": "reply sooner",
        "copy-missing": "see pingctl status",
        "delivery-failed": "see pingctl doctor",
        "head-too-large": "send fewer or shorter headers",
        "hostname-not-allowed": "see pingd --public-domain",
        "holder-unavailable": "try again, or see why with pingctl status",
        "idempotency-key-reused": "use a new --idempotency-key for each message",
        "instance-of-settings": "change the settings of pingd, or use another id",
        "invalid-request": "--help shows what is possible",
        "job-not-found": "see pingctl queues jobs",
        "job-not-known": "try again, or see why with pingctl status",
        "join-failed": "check the gossip address, the firewall, the label and the keys",
        "journal-unavailable": "read the log of pingd",
        "keyring-not-saved": "check the folder of pingd --keyring",
        "lease-expired": "take jobs with a longer --lease",
        "lease-over": "take calls with a longer --lease",
        "leaving": "ask another node with --url",
        "loop-detected": "check pingd --upstream on the nodes",
        "member-alive": "to stop it, use pingctl leave with its --url",
        "member-not-alive": "see pingctl members",
        "metadata-too-large": "remove a tag with pingctl meta unset",
        "method-not-allowed": "update pingd",
        "misdirected-request": "write an IP address in --url, or start pingd with --http-host",
        "no-lane": "to send it a message, use pingctl send",
        "members-not-known": "try again, or see why with pingctl status",
        "instances-not-known": "try again, or see why with pingctl status",
        "instances-not-stored": "see pingctl status",
        "no-healthy-instance": "see pingctl services",
        "no-holder": "start pingd with --data-dir on a member",
        "no-live-member": "ask another node with --url",
        "no-round-trip": "try again in a minute",
        "no-upstream": "start pingd there with --upstream",
        "node-stopped": "ask another node with --url",
        "not-found": "update pingd",
        "not-ordered": "see pingctl certificates",
        "not-permitted": "use a token that permits it, with --token-file",
        "outbox-full": "see pingctl outbox",
        "only-observing": "ask a node that is a member, with --url",
        "payload-too-large": "send less data",
        "proxy-not-allowed":
            "see pingd --service-allow, --proxy-methods and --proxy-path on that node",
        "queue-full": "see pingctl queues",
        "registration-not-allowed": "see pingd --service-register",
        "shutting-down": "ask another node with --url",
        "too-few-holders": "start a second member with --data-dir, or leave out --min-copies",
        "too-many-instances": "remove one with pingctl services remove",
        "unauthorized": "pass a token with --token-file",
        "unknown-call": "use the id that pingctl rpc next shows",
        "unknown-consumer": "see pingctl consumers",
        "unknown-host": "see pingctl certificates",
        "unknown-instance": "see pingctl services",
        "unknown-key": "see pingctl keys",
        "unknown-member": "see pingctl members",
        "unknown-message": "check the id",
        "unknown-method": "serve it there with pingctl rpc serve",
        "unknown-service": "see pingctl services",
        "unreachable": "see pingctl doctor",
        "upstream-unreachable": "check the application on that member's host",
        "uri-too-long": "send less data",
    ]
    /// Codes of requests that another one held up.
    private static let busy: Set = [
        "busy", "idempotency-key-in-flight", "overloaded", "request-timeout", "server-busy",
        "upstream-overloaded",
    ]
    /// Codes of requests that may have been carried out.
    private static let unclear: Set = [
        "call-lost", "deadline", "idempotency-key-interrupted", "journal-unresponsive",
        "node-unresponsive", "timeout", "upstream-timeout",
    ]
    /// Codes that only a program between pingctl and the node can cause.
    private static let foreign: Set = [
        "bad-request", "expectation-failed", "foreign-origin", "not-implemented",
        "unsupported-content-coding", "unsupported-media-type", "version-not-supported",
    ]
    /// Codes whose sentence says itself what to do.
    private static let clear: Set = [
        "already-answered", "has-members", "answer-too-large", "keyring-full", "keys-changed",
        "members-cut-off", "no-journal", "primary-key", "tls-required",
        "too-many-consumers", "service-not-http", "consumer-topics-differ", "holder-outdated",
    ]
    /// Members of a request, and the options that set them.
    private static let options = [
        ("reliable: false", "--best-effort"), ("durable: true", "--durable"),
        ("wait: delivered", "--wait delivered"), ("minCopies", "--min-copies"),
    ]

    /// The node's sentence, with what to do in brackets.
    static func sentence(of problem: ProblemBody) -> String {
        var sentence = problem.detail
        // pingctl has written that name, not the user.
        if problem.refusesName {
            if sentence.hasSuffix(".") { sentence.removeLast() }
            return sentence.prefix { $0 != ";" }
                + "; the node is probably older than pingctl \(ProgramVersion.text), so update "
                + "its pingd"
        }
        if sentence.isEmpty { sentence = "\(problem.status) \(problem.title)" }
        for (member, option) in options {
            sentence = sentence.split(separator: member, omittingEmptySubsequences: false)
                .joined(separator: option)
        }
        // A sentence with an option says itself what to do.
        guard !sentence.contains("--"), let step = step(for: problem) else { return sentence }
        if sentence.hasSuffix(".") { sentence.removeLast() }
        return "\(sentence) (\(step))"
    }

    /// `nil` if the node's sentence is enough.
    static func step(for problem: ProblemBody) -> String? {
        let code = problem.code
        if clear.contains(code) || problem.detail.hasSuffix("?") { return nil }
        // The second half of such a sentence is the step.
        if code == "invalid-request", problem.detail.contains("; ") { return nil }
        if code == "not-permitted", problem.detail.contains("http-user:") { return nil }
        if code == "join-failed", problem.detail.contains("pingctl invite") { return nil }
        if code == "outbox-full", problem.members == [] { return nil }
        if let step = steps[code] { return step }
        if problem.retryable || busy.contains(code) { return "try again" }
        if unclear.contains(code) { return "check whether it was done, before you repeat it" }
        return foreign.contains(code) ? "check the proxy between pingctl and the node" : nil
    }

    /// Whether there is advice on the code, or its sentence is clear.
    static func knows(_ code: String) -> Bool {
        steps[code] != nil || [clear, busy, unclear, foreign].contains { $0.contains(code) }
    }
}
