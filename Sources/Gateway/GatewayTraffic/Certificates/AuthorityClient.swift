// SPDX-License-Identifier: Apache-2.0

import ACME
import HTTP1
import HTTPClient
import JSONText
import Reactor
import TLS
import WireSecurity

/// Talks to one authority with one account: finds its directory, registers, and signs requests.
actor AuthorityClient {
    /// How often a request is sent again with a fresh nonce (RFC 8555 §6.5).
    private static let nonceRetries: Int = 10
    private static let nonceLimit: Int = 16
    /// Seconds for which the directory is used again.
    private static let directoryTime: Int64 = 600

    /// Stands for the account in the answers to challenges.
    nonisolated let thumbprint: String
    nonisolated let settings: ACMESettings
    private let signer: RequestSigner
    private let web: WebClient
    private var known: (directory: AuthorityDirectory, at: Int64)?
    /// Finds the account's URL, once for all orders.
    private var registration: Task<Result<String, OrderFailure>, Never>?
    private var nonces: [String] = []

    init(_ settings: ACMESettings, key: SigningKey, version: String) {
        self.settings = settings
        signer = RequestSigner(point: key.point, es256: key.sign)
        thumbprint = Base64.encodeForURL(ContentHash.sha256(signer.publicKey))
        web = WebClient(version: version, trust: settings.trust, timeout: .seconds(30))
    }

    func directory() async throws(OrderFailure) -> AuthorityDirectory {
        if let known, (0..<Self.directoryTime).contains(WallClock.seconds - known.at) {
            return known.directory
        }
        let directory = try AuthorityDirectory(await fetch(.get, settings.directory))
        known = (directory, WallClock.seconds)
        return directory
    }

    /// Asks when a certificate should be renewed; `nil` if the authority gives no such advice.
    func advice(on identifier: String) async throws(OrderFailure) -> AuthorityResponse? {
        guard let url = try await directory().renewalInfo else { return nil }
        return try await fetch(.get, url + (url.hasSuffix("/") ? "" : "/") + identifier)
    }

    func send(_ request: AuthorityRequest) async -> Result<AuthorityResponse, OrderFailure> {
        do throws(OrderFailure) {
            let response = try await post(request, as: account())
            guard response.problemType == "accountDoesNotExist" else { return .success(response) }
            registration = nil
            return .success(try await post(request, as: account()))
        } catch {
            return .failure(error)
        }
    }

    private func account() async throws(OrderFailure) -> String {
        let task =
            registration
            ?? Task {
                do throws(OrderFailure) { return .success(try await register()) } catch {
                    return .failure(error)
                }
            }
        registration = task
        let result = await task.value
        if case .failure = result, registration == task { registration = nil }
        return try result.get()
    }

    private func register() async throws(OrderFailure) -> String {
        let directory = try await directory()
        let binding = settings.binding.map { binding in
            RequestSigner.Binding(id: binding.id) {
                SigningKey.hmacSHA256(of: $0, secret: binding.key)
            }
        }
        let request = signer.registration(
            at: directory.newAccount,
            email: settings.email,
            binding: binding
        )
        let response = try await post(request, as: nil)
        guard response.isSuccess else {
            let failure = response.failure
            throw failure.cause == .malformed ? OrderFailure(.account, failure.words) : failure
        }
        guard let url = response.location else {
            throw OrderFailure(.malformed, "the authority does not name the account")
        }
        if let correction = RequestSigner.correction(of: response, email: settings.email) {
            // An old address keeps no certificate from being issued.
            _ = try? await post(correction, as: url)
        }
        return url
    }

    private func post(_ request: AuthorityRequest, as account: String?) async throws(OrderFailure)
        -> AuthorityResponse
    {
        var retries = 0
        while true {
            let body = signer.body(of: request, nonce: try await nonce(), account: account)
            let response = try await fetch(.post, request.url, body: body)
            retries += 1
            guard response.problemType == "badNonce", retries <= Self.nonceRetries else {
                return response
            }
        }
    }

    private func nonce() async throws(OrderFailure) -> String {
        if let nonce = nonces.popLast() { return nonce }
        let response = try await fetch(.head, directory().newNonce)
        if let nonce = nonces.popLast() { return nonce }
        throw response.isSuccess
            ? OrderFailure(.malformed, "the authority gives no nonce") : response.failure
    }

    private func fetch(_ method: HTTPMethod, _ url: String, body: [UInt8]? = nil)
        async throws(OrderFailure) -> AuthorityResponse
    {
        guard let address = WebTarget(url), address.server.isSecure else {
            throw OrderFailure(.malformed, "the authority names an address without https: \(url)")
        }
        let reply = try await web.fetch(method, address, body: body)
        if let nonce = reply.fields["Replay-Nonce"] {
            nonces = (nonces + [nonce]).suffix(Self.nonceLimit)
        }
        return AuthorityResponse(
            reply.status,
            location: reply.fields["Location"],
            retryAfter: reply.fields["Retry-After"].flatMap(Self.seconds),
            body: reply.body
        )
    }

    /// Reads either form of `Retry-After` (RFC 9110 §10.2.3).
    private static func seconds(ofRetryAfter text: String) -> Int64? {
        let seconds = Int64(text) ?? HTTPDate.seconds(of: text).map { $0 - WallClock.seconds }
        return seconds.map { min(max(0, $0), Int64(Int32.max)) }
    }
}
