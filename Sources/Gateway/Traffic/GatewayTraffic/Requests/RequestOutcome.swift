// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting

/// What became of one request to an application, or of one forwarded connection.
struct RequestOutcome: Sendable {
    /// The error of a client that has not waited for the end of the response.
    static let clientLeft: String = "client-left"
    static let bodyTooLarge: String = "body-too-large"
    static let loginFailed: String = "auth-failed"
    /// The errors that say nothing about the service.
    private static let clientErrors: Set<String> = [
        clientLeft, bodyTooLarge, "head-too-large", "invalid-request", "forward-removed",
    ]

    /// What only an error needs.
    struct Words: Blank, Sendable {
        /// The code of the error if the application's response is missing or incomplete.
        var error: String?
        /// Explains `error`, or how the last attempt has failed.
        var reason: FailureReason?
        /// The reasons of the attempts before the last one.
        var retriedAfter: String?
    }

    @Rare var words: Words
    var start: Instant = MonotonicClock.now
    /// Only a name that a member or a setting has, so that clients cannot make up names.
    var service: TrafficSeries?
    var site: SiteTally?
    /// Where the last attempt went.
    var instance: TrafficSeries?
    var attempts: Int = 0
    var visit = Visit()
    /// The status that the client got; `nil` without a response, and for a connection.
    var status: Int?
    /// How the client has gone, if the error is `clientLeft` or the protocol was another.
    var departure: ClientEnd?
    /// Bytes of content from the client.
    var bytesIn: Int = 0
    /// Bytes of the application's content for the client.
    var bytesOut: Int = 0
    /// When the application's response began, and when the attempt that got it did.
    var response: (at: Instant, attempt: Instant?)?
    /// Whether the client has caused the error, although its code does not say so.
    var isClientsFault: Bool = false
    /// Whether a visitor has asked a public listener.
    var isVisitors: Bool = false
    /// Whether the monitor has counted the request before its end.
    var isCounted: Bool = false
    /// A question to a login server is not logged, since its visitor has a line of its own.
    var isLoginQuestion: Bool = false
}

extension RequestOutcome {
    init(_ stream: RefusedStream) {
        self.init()
        status = stream.status.map { Int($0.code) }
        words.error = "stream-refused"
        words.reason = FailureReason(stream.sentence)
    }

    mutating func leave(_ departure: ClientEnd?) {
        words.error = Self.clientLeft
        self.departure = departure
    }

    /// Blames a login server whose question was given up; the gateway is its only client.
    mutating func blameLoginServer() {
        guard let error = words.error,
            [Self.clientLeft, "timeout", "upstream-timeout"].contains(error)
        else { return }
        words.error = Self.loginFailed
        words.reason = FailureReason(LoginQuestion.limits)
    }

    mutating func fail(with problem: Problem) {
        words.error = problem.body.code
        if words.reason == nil { words.reason = FailureReason(problem.body.detail) }
    }

    /// Notes how the last attempt has failed, though the client may get an earlier one's error.
    mutating func noteLastAttempt(_ problem: Problem, _ failure: AttemptFailure) {
        words.reason = FailureReason(problem.body.detail, isInResponse: failure == .badResponse)
    }

    /// Notes a failed attempt whose request goes on, and counts it against the present `instance`.
    mutating func noteRetry(
        after problem: Problem,
        of subject: AccessRecord.Subject,
        _ monitor: RequestMonitor
    ) {
        let reason = FailureReason(problem.body.detail)
        words.retriedAfter =
            words.retriedAfter.map { "\($0) \(reason.sentence)" } ?? reason.sentence
        monitor.noteRetried(self, of: subject, after: RequestFailure(problem.body.code, reason))
    }

    /// Notes that the application has begun its response, or has accepted a connection.
    ///
    /// A stream counts now: it may last for hours, and every deploy cuts it off.
    mutating func respond(attemptedAt start: Instant?, isStream: Bool, _ monitor: RequestMonitor) {
        response = (MonotonicClock.now, start)
        isCounted = isStream
        if isStream { monitor.count(result, of: self) }
    }

    /// How the request counts.
    var result: RequestResult {
        // The gateway's own refusals have an error too, for which no service is to blame.
        var result = RequestResult(status: status ?? 0, failure: service == nil ? nil : failure)
        result.visit = visit
        if let response {
            result.setWait(nanoseconds: response.at.nanoseconds - start.nanoseconds)
        } else if result.failure == nil, status == nil || result.end == .failed && isClientsFault {
            result.end = .abandoned
        }
        return result
    }

    /// The error or the status, if the service has failed its client.
    var failure: RequestFailure? {
        if response != nil, let status, status >= 500 { return RequestFailure("status \(status)") }
        guard _words.isSet, let error = words.error, !isClientsFault,
            !Self.clientErrors.contains(error)
        else {
            return nil
        }
        return RequestFailure(error, words.reason)
    }
}

extension Head {
    /// Whether the response has no end of its own.
    var isStream: Bool {
        if case .chunked = length,
            fields[.contentType]?.lowercased().hasPrefix("text/event-stream") == true
        {
            return true
        }
        return status.code == 101
    }
}

extension HTTPMethod {
    /// Whether the method is not safe (RFC 9110 §9.2.1).
    var isChange: Bool {
        switch self {
        case .put, .delete: true
        default: !isIdempotent
        }
    }
}
