// SPDX-License-Identifier: Apache-2.0

import JSONText

/// The order of a certificate for one host, with the challenge HTTP-01 (RFC 8555 §7.4 and §8.3).
///
/// Its driver carries out one `Step` after the other, and reports each result.
package struct Order: Sendable {
    package enum Step: Equatable, Sendable {
        /// Wait for these seconds, send the request, and call `receive`.
        case send(AuthorityRequest, after: Int64 = 0)
        /// Have all gateways answer the challenge with this token, and call `proceed`.
        case publish(token: String)
        /// Record that a certificate may be issued from now on, and call `proceed`.
        case commit
        /// The end, with the certificate and its chain in PEM.
        case issued([UInt8])
        case failed(OrderFailure)
    }

    private enum State: Equatable {
        /// Can go to authorizing, committing, downloading, watching.
        case creating
        /// Reads the authorization. Can go to publishing, watching.
        case authorizing(url: String, isAnswered: Bool)
        /// Can go to answering.
        case publishing(authorization: String, challenge: String)
        /// Tells the authority that the challenge is ready. Can go to authorizing.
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
    /// Requests in a row that may fail because the authority is down or slow.
    private static let retryLimit: Int = 5

    private let host: String
    private let newOrder: String
    private let signingRequest: [UInt8]
    private let profile: String?
    private var replaces: String?
    private var state: State = .creating
    private var url: String = ""
    private var last: AuthorityRequest
    private var retries: Int = 0
    private var polls: Int64 = 0
    private var waited: Int64 = 0
    /// Whether the authority may have issued a certificate.
    package private(set) var mayHaveIssued: Bool = false

    /// - `signingRequest`: the certificate signing request, in DER.
    /// - `replaces`: the `RenewalWindow.identifier` of the present certificate.
    package init(
        for host: String,
        at directory: AuthorityDirectory,
        signingRequest: [UInt8],
        replaces: String? = nil,
        profile: String? = nil
    ) {
        self.host = host
        self.signingRequest = signingRequest
        self.profile = profile
        self.replaces = directory.renewalInfo == nil ? nil : replaces
        newOrder = directory.newOrder
        last = AuthorityRequest(newOrder)
    }

    /// Returns the first step, and the one after `publish` and `commit`.
    package mutating func proceed() -> Step {
        switch state {
        case .publishing(let authorization, let challenge):
            let ready = AuthorityRequest(challenge, payload: Array("{}".utf8))
            return send(ready, in: .answering(authorization: authorization))
        case .committing(let url):
            mayHaveIssued = true
            let payload = RequestSigner.object {
                $0.member("csr", Base64.encodeForURL(signingRequest))
            }
            return send(AuthorityRequest(url, payload: payload), in: .finalizing)
        default: return send(AuthorityRequest(newOrder, payload: creation), in: .creating)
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
    package mutating func receive(_ result: Result<AuthorityResponse, OrderFailure>) -> Step {
        switch result {
        case .failure(let failure): return recover(from: failure)
        case .success(let response) where !response.isSuccess:
            return recover(from: response.failure)
        case .success(let response):
            // A challenge that is refused again and again leads here each time.
            if case .authorizing(_, isAnswered: false) = state { return read(response) }
            retries = 0
            return read(response)
        }
    }

    private mutating func read(_ response: AuthorityResponse) -> Step {
        switch state {
        case .creating:
            guard let location = response.location else { return malformed("order") }
            url = location
            return readOrder(response)
        case .authorizing(let url, let isAnswered):
            return readAuthorization(response, at: url, isAnswered: isAnswered)
        case .answering(let url):
            return poll(url, in: .authorizing(url: url, isAnswered: true), after: response)
        case .downloading: return .issued(response.body)
        case .watching, .finalizing, .publishing, .committing: return readOrder(response)
        }
    }

    private mutating func readOrder(_ response: AuthorityResponse) -> Step {
        let order = response.document
        switch order["status"].text {
        case "pending" where state == .creating:
            guard let url = order["authorizations"].elements.first?.text else { break }
            return send(AuthorityRequest(url), in: .authorizing(url: url, isAnswered: false))
        case "pending", "processing": return poll(url, in: .watching, after: response)
        case "ready" where state == .finalizing: return poll(url, in: .watching, after: response)
        case "ready":
            guard let url = order["finalize"].text else { break }
            state = .committing(url: url)
            return mayHaveIssued ? proceed() : .commit
        case "valid":
            guard let url = order["certificate"].text else { break }
            return send(AuthorityRequest(url), in: .downloading)
        case "invalid":
            mayHaveIssued = false
            return .failed(OrderFailure(problem: order["error"]))
        default: break
        }
        return malformed("order")
    }

    private mutating func readAuthorization(
        _ response: AuthorityResponse,
        at url: String,
        isAnswered: Bool
    ) -> Step {
        let authorization = response.document
        let challenge =
            authorization["challenges"].elements.first { $0["type"].text == "http-01" } ?? .nothing
        switch authorization["status"].text {
        case "valid": return send(AuthorityRequest(self.url), in: .watching)
        case "pending" where isAnswered: return poll(url, in: state, after: response)
        case "pending":
            guard let token = challenge["token"].text, let target = challenge["url"].text,
                Challenge.isToken(token)
            else { return .failed(OrderFailure(.hostRefused, "no challenge over HTTP is offered")) }
            state = .publishing(authorization: url, challenge: target)
            return .publish(token: token)
        case nil: return malformed("authorization")
        default: return .failed(OrderFailure(problem: challenge["error"], otherwise: .validation))
        }
    }

    /// Repeats what is safe to repeat, and looks at what may have happened.
    private mutating func recover(from failure: OrderFailure) -> Step {
        let isPassing = failure.cause == .unavailable || failure.cause == .rateLimited
        // Another gateway's account may have ordered the present certificate (RFC 9773 §5).
        if state == .creating, !isPassing, replaces.take() != nil { return proceed() }
        if state == .finalizing, failure.cause != .unavailable {
            mayHaveIssued = false
            return .failed(failure)
        }
        retries += 1
        let pause = max(failure.retryAfter ?? 0, 1 << retries)
        // A repeated creation could make a second order.
        guard isPassing, state != .creating, retries <= Self.retryLimit,
            pause <= Self.waitLimit - waited
        else { return .failed(failure) }
        switch state {
        case .finalizing: return send(AuthorityRequest(url), in: .watching, after: pause)
        case .answering(let url):
            let next = State.authorizing(url: url, isAnswered: false)
            return send(AuthorityRequest(url), in: next, after: pause)
        default: return send(last, in: state, after: pause)
        }
    }

    private mutating func poll(_ url: String, in next: State, after response: AuthorityResponse)
        -> Step
    {
        polls += 1
        let pause = max(response.retryAfter ?? 0, min(1 + polls / 10, 10))
        return send(AuthorityRequest(url), in: next, after: pause)
    }

    private mutating func send(_ request: AuthorityRequest, in next: State, after pause: Int64 = 0)
        -> Step
    {
        // A request without a pause counts too, so that no authority can lead an order in a circle.
        guard max(1, pause) <= Self.waitLimit - waited else {
            var failure = OrderFailure(.unavailable, "the order was not finished in ten minutes")
            failure.retryAfter = pause
            return .failed(failure)
        }
        waited += max(1, pause)
        state = next
        last = request
        return .send(request, after: pause)
    }

    private func malformed(_ subject: String) -> Step {
        .failed(OrderFailure(.malformed, "the authority's \(subject) cannot be read"))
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
