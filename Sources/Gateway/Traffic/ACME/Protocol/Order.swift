// SPDX-License-Identifier: Apache-2.0

import JSONText

/// The order of a certificate for one host, with the challenge HTTP-01 (RFC 8555 §7.4 and §8.3).
///
/// Its driver carries out one `Step` after the other, and reports each result.
package struct Order: Sendable {
    package enum Step: Equatable, Sendable {
        /// Wait for these seconds, send the request, and call `receive`.
        case send(ACMERequest, after: Int64 = 0)
        /// Have all gateways answer the challenge with this token, and call `proceed`.
        case publish(token: String)
        /// Store `url` and the key, since a certificate may be issued now, and call `proceed`.
        case commit
        /// The end, with the certificate and its chain in PEM.
        case issued([UInt8])
        case failed(OrderFailure)
    }

    /// Whether an order that has failed may still bring its certificate.
    package enum Outlook: Sendable {
        case open
        /// The CA has answered, and has not finished it.
        case stalled
        case over
    }

    private enum State: Equatable {
        /// Can go to authorizing, committing, downloading, watching.
        case creating
        /// Reads the authorization. Can go to publishing, watching.
        case authorizing(url: String, isAnswered: Bool)
        /// Can go to answering, and to authorizing if the CA validates already.
        case publishing(authorization: String, challenge: String?)
        /// Tells the CA that the challenge is ready. Can go to authorizing.
        case answering(authorization: String)
        /// Reads the order. Can go to committing, downloading.
        case watching
        /// Can go to finalizing.
        case committing(url: String)
        /// Can go to downloading, watching.
        case finalizing
        case downloading
    }

    /// Seconds that an order may wait in all.
    private static let waitLimit: Int64 = 600
    /// Requests that may fail because the CA is down, slow, or reads from a replica that lags.
    private static let retryLimit: Int = 6
    /// The longest wait between two requests, in seconds.
    private static let pauseLimit: Int64 = 60
    /// Seconds for a CA to repeat a validation that has failed (RFC 8555 §8.2).
    private static let revalidationTime: Int64 = 60

    private let host: String
    private let newOrder: String
    private let signingRequest: [UInt8]
    private let profile: String?
    private var replaces: String?
    private var state: State = .creating
    private var last: ACMERequest
    private var retries: Int = 0
    private var polls: Int64 = 0
    private var waited: Int64 = 0
    /// `waited` when the challenge first had an error.
    private var firstError: Int64?
    private var isCommitted: Bool

    package let isResumed: Bool
    /// `nil` until the CA has accepted the order.
    package private(set) var url: String?
    /// Whether the CA may have tried to fetch the challenge.
    package private(set) var hasAskedForValidation: Bool = false
    /// Whether the CA has said that the certificate exists.
    package private(set) var isIssued: Bool = false
    package private(set) var outlook: Outlook = .open

    /// - `signingRequest`: the certificate signing request, in DER.
    /// - `replaces`: the `RenewalWindow.identifier` of the present certificate.
    /// - `resuming`: the URL of an order that was committed with the same key.
    package init(
        for host: String,
        at directory: ACMEDirectory,
        signingRequest: [UInt8],
        replaces: String? = nil,
        profile: String? = nil,
        resuming url: String? = nil
    ) {
        self.host = host
        self.signingRequest = signingRequest
        self.profile = profile
        self.replaces = directory.renewalInfo == nil ? nil : replaces
        newOrder = directory.newOrder
        last = ACMERequest(newOrder)
        self.url = url
        isResumed = url != nil
        isCommitted = isResumed
    }

    /// Returns the first step, and the one after `publish` and `commit`.
    package mutating func proceed() -> Step {
        switch state {
        case .publishing(let url, challenge: nil):
            return send(ACMERequest(url), in: .authorizing(url: url, isAnswered: true))
        case .publishing(let authorization, let challenge?):
            let ready = ACMERequest(challenge, payload: Array("{}".utf8))
            return send(ready, in: .answering(authorization: authorization))
        case .committing(let url):
            isCommitted = true
            let payload = RequestSigner.object {
                $0.member("csr", Base64.encodeForURL(signingRequest))
            }
            return send(ACMERequest(url, payload: payload), in: .finalizing)
        default:
            return isResumed
                ? watch() : send(ACMERequest(newOrder, payload: creation), in: .creating)
        }
    }

    private var creation: [UInt8] {
        RequestSigner.object { json in
            json.key("identifiers")
            json.openArray()
            json.openObject()
            json.member("type", "dns")
            json.member("value", host)
            json.closeObject()
            json.closeArray()
            json.member("replaces", replaces)
            json.member("profile", profile)
        }
    }

    /// Takes the response to the last request, or the reason why there is none.
    package mutating func receive(_ result: Result<ACMEResponse, OrderFailure>) -> Step {
        switch result {
        case .success(let response) where response.isSuccess: return read(response)
        case .success(let response): return recover(fromRefusal: response)
        case .failure(let failure):
            // The request may have arrived.
            if case .answering = state { hasAskedForValidation = true }
            return failure.isPassing ? retry(after: failure) : .failed(failure)
        }
    }

    private mutating func read(_ response: ACMEResponse) -> Step {
        switch state {
        case .creating:
            guard let location = response.location else { return malformed("order") }
            url = location
            return readOrder(response)
        case .authorizing(let url, let isAnswered):
            return readAuthorization(response, at: url, isAnswered: isAnswered)
        case .answering(let url):
            hasAskedForValidation = true
            return poll(url, in: .authorizing(url: url, isAnswered: true), after: response)
        case .downloading: return .issued(response.body)
        case .watching, .finalizing, .publishing, .committing: return readOrder(response)
        }
    }

    private mutating func readOrder(_ response: ACMEResponse) -> Step {
        let order = response.document
        switch order["status"].text {
        case "pending" where state == .creating:
            guard let url = order["authorizations"].elements.first?.text else { break }
            return send(ACMERequest(url), in: .authorizing(url: url, isAnswered: false))
        case "ready" where state != .finalizing:
            guard let url = order["finalize"].text else { break }
            state = .committing(url: url)
            return isCommitted ? proceed() : .commit
        case "valid" where order["certificate"].text != nil:
            isIssued = true
            outlook = .open
            return send(ACMERequest(order["certificate"].text ?? ""), in: .downloading)
        case "pending", "ready", "processing", "valid":
            outlook = .stalled
            return poll(url ?? "", in: .watching, after: response)
        case "invalid":
            outlook = .over
            return .failed(OrderFailure(problem: order["error"], otherwise: .unavailable))
        default: break
        }
        return malformed("order")
    }

    private mutating func readAuthorization(
        _ response: ACMEResponse,
        at url: String,
        isAnswered: Bool
    ) -> Step {
        let authorization = response.document
        let challenge =
            authorization["challenges"].elements.first { $0["type"].text == "http-01" } ?? .nothing
        let status = challenge["status"].text ?? "pending"
        let failure = OrderFailure(problem: challenge["error"], otherwise: .validation)
        switch authorization["status"].text {
        case "valid": return watch()
        case "pending" where isAnswered, "processing" where isAnswered:
            // step-ca leaves the authorization pending after an error, and never tries again.
            if challenge["error"] != .nothing || status == "invalid" {
                firstError = firstError ?? waited
                let isRepeated = waited - (firstError ?? 0) < Self.revalidationTime
                guard status == "valid" || status == "processing" && isRepeated else {
                    return .failed(failure)
                }
            }
            return poll(url, in: state, after: response)
        case "pending", "processing":
            guard let token = challenge["token"].text, let target = challenge["url"].text,
                Challenge.isToken(token)
            else { return .failed(OrderFailure(.hostRefused, "no challenge over HTTP is offered")) }
            // Pebble refuses a second answer.
            if status != "pending" { hasAskedForValidation = true }
            state = .publishing(authorization: url, challenge: status == "pending" ? target : nil)
            return .publish(token: token)
        case nil: return malformed("authorization")
        default: return .failed(failure)
        }
    }

    private mutating func recover(fromRefusal response: ACMEResponse) -> Step {
        let failure = response.failure
        if failure.isPassing { return retry(after: failure) }
        if state == .creating {
            // Another gateway's account may have ordered the present certificate (RFC 9773 §5).
            return replaces.take() == nil ? .failed(failure) : proceed()
        }
        // Only the CA writes problems; a proxy in front of it knows nothing of the order.
        let isOfAuthority = response.problemType != nil
        if response.status == 404 || response.problemType == "orderNotReady" {
            let step = retry(after: OrderFailure(.unavailable, failure.words))
            // No replica lags from one attempt to the next.
            if case .failed = step, isResumed, isOfAuthority, state != .downloading {
                outlook = .over
            }
            return step
        }
        if isOfAuthority, state != .downloading { outlook = .over }
        return .failed(failure)
    }

    /// Repeats what is safe to repeat, and looks at what may have happened.
    private mutating func retry(after failure: OrderFailure) -> Step {
        retries += 1
        let pause = max(failure.retryAfter ?? 0, min(1 << retries, 32))
        // A repeated creation could make a second order.
        guard state != .creating, retries <= Self.retryLimit,
            pause <= min(Self.pauseLimit, Self.waitLimit - waited)
        else { return .failed(failure) }
        switch state {
        case .finalizing: return watch(after: pause)
        case .answering(let url):
            let next = State.authorizing(url: url, isAnswered: false)
            return send(ACMERequest(url), in: next, after: pause)
        default: return send(last, in: state, after: pause)
        }
    }

    private mutating func watch(after pause: Int64 = 0) -> Step {
        send(ACMERequest(url ?? ""), in: .watching, after: pause)
    }

    /// `Retry-After` is only a hint here, and some CAs hint at a day.
    private mutating func poll(_ url: String, in next: State, after response: ACMEResponse)
        -> Step
    {
        polls += 1
        let pause = max(min(response.retryAfter ?? 0, Self.pauseLimit), min(1 + polls / 10, 10))
        return send(ACMERequest(url), in: next, after: pause)
    }

    private mutating func send(_ request: ACMERequest, in next: State, after pause: Int64 = 0)
        -> Step
    {
        // A request without a pause counts too, so that no CA can lead an order in a circle.
        guard max(1, pause) <= Self.waitLimit - waited else {
            return .failed(OrderFailure(.unavailable, "the order was not finished in ten minutes"))
        }
        waited += max(1, pause)
        state = next
        last = request
        return .send(request, after: pause)
    }

    private func malformed(_ subject: String) -> Step {
        .failed(OrderFailure(.malformed, "the CA's \(subject) cannot be read"))
    }
}

/// What a gateway answers at `/.well-known/acme-challenge/TOKEN`.
package struct Challenge: Codable, Equatable, Sendable {
    package let token: String
    /// The thumbprint of the account's key.
    package let thumbprint: String

    package init(token: String, thumbprint: String) {
        self.token = token
        self.thumbprint = thumbprint
    }

    package var answer: String { "\(token).\(thumbprint)" }

    /// Whether the text has only the characters of base64url, which are safe in a path.
    package static func isToken(_ text: some StringProtocol) -> Bool {
        (1...255).contains(text.utf8.count)
            && text.utf8.allSatisfy { byte in
                switch Unicode.Scalar(byte) {
                case "a"..."z", "A"..."Z", "0"..."9", "-", "_": true
                default: false
                }
            }
    }
}
