// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import HTTP1
import HTTPClient
import JSONText
import Logging
import Reactor
import TLS
import WireSecurity

/// The key of an account, ready to sign.
struct AccountKey: Sendable {
    let signer: RequestSigner
    /// Stands for the account in the answers to challenges.
    let thumbprint: String

    init(_ key: SigningKey) {
        signer = RequestSigner(point: key.point, es256: key.sign)
        thumbprint = Base64.encodeForURL(ContentHash.sha256(signer.publicKey))
    }

    fileprivate init(pem: String) throws(OrderFailure) {
        guard let key = SigningKey(pem) else { throw OrderFailure(.local, "OpenSSL reads no key") }
        self.init(key)
    }
}

/// Talks to one CA until the next reload: finds its directory and the account, and signs requests.
///
/// The client is pingd's own, because AcmeSwift needs SwiftNIO and a second TLS library.
actor ACMEClient {
    /// An account that the CA has named.
    private struct Session: Sendable {
        let url: String
        let key: AccountKey
    }

    /// How often a request is sent again with a fresh nonce (RFC 8555 §6.5).
    private static let nonceRetries: Int = 10
    private static let nonceLimit: Int = 16
    /// Seconds for which the directory is used again.
    private static let directoryTime: Int64 = 600
    /// How long a setup that has changed nothing speaks for all orders.
    private static let setupTime: Duration = .seconds(10)

    nonisolated let settings: ACMESettings
    private let state: CertificateState
    private let logger: Logger
    private let web: WebClient
    private var known: (directory: ACMEDirectory, at: Int64)?
    private var session: Session?
    /// The latest `AccountSetup`, and until when its result is used.
    private var setup: (task: Task<Result<Session, OrderFailure>, Never>, until: Instant)?
    private var hasCheckedAddress: Bool = false
    private var nonces: [String] = []

    init(_ settings: ACMESettings, state: CertificateState, version: String, logger: Logger) {
        self.settings = settings
        self.state = state
        self.logger = logger
        web = WebClient(version: version, trust: settings.trust, timeout: .seconds(30))
    }

    func directory() async throws(OrderFailure) -> ACMEDirectory {
        if let known, (0..<Self.directoryTime).contains(UnixTime.now.seconds - known.at) {
            return known.directory
        }
        let directory = try ACMEDirectory(await fetch(.get, settings.directory))
        known = (directory, UnixTime.now.seconds)
        return directory
    }

    /// Asks when a certificate should be renewed; `nil` if the CA gives no such advice.
    func advice(on identifier: String?) async -> Result<ACMEResponse?, OrderFailure> {
        do throws(OrderFailure) {
            guard let identifier, let url = try await directory().renewalInfo else {
                return .success(nil)
            }
            return .success(
                try await fetch(.get, url + (url.hasSuffix("/") ? "" : "/") + identifier)
            )
        } catch {
            return .failure(error)
        }
    }

    /// Returns the response, and the thumbprint of the account that has signed the request.
    ///
    /// If that account is gone, a new one repeats the request.
    func send(_ request: ACMERequest) async
        -> (result: Result<ACMEResponse, OrderFailure>, thumbprint: String)
    {
        do throws(OrderFailure) {
            var used = try await presentSession()
            var response = try await post(request, by: used.key, as: used.url)
            if AccountSetup.isSuspicious(response) {
                switch await setUp() {
                case .success(let other) where other.url != used.url:
                    used = other
                    response = try await post(request, by: used.key, as: used.url)
                case .failure(let failure) where failure.cause == .account: throw failure
                case .success, .failure: break
                }
            }
            return (.success(response), used.key.thumbprint)
        } catch {
            return (.failure(error), "")
        }
    }

    // MARK: The account

    private func storedAccount() throws(OrderFailure) -> Account {
        let account = state.change(isQuiet: true) { [settings] certificates in
            certificates.prepareAccount()
            return certificates.table.account(at: settings.directory)
        }
        guard let account else { throw OrderFailure(.local, "OpenSSL makes no key") }
        return account
    }

    private func presentSession() async throws(OrderFailure) -> Session {
        if session == nil, case let account = try storedAccount(), let url = account.url {
            session = Session(url: url, key: try AccountKey(pem: account.key))
        }
        let present = if let session { session } else { try await setUp().get() }
        if !exchange(&hasCheckedAddress, with: true) { await correctAddress(of: present) }
        return present
    }

    /// Runs one `AccountSetup` for all orders.
    private func setUp() async -> Result<Session, OrderFailure> {
        if let setup, MonotonicClock.now < setup.until { return await setup.task.value }
        let task = Task<Result<Session, OrderFailure>, Never> {
            let former = session?.url
            defer {
                setup?.until =
                    MonotonicClock.now + (session?.url == former ? Self.setupTime : .zero)
            }
            do throws(OrderFailure) {
                let found = try await findAccount()
                session = found
                return .success(found)
            } catch {
                return .failure(error)
            }
        }
        setup = (task, .distantFuture)
        return await task.value
    }

    private func findAccount() async throws(OrderFailure) -> Session {
        let url = try await directory().newAccount
        let former = try storedAccount()
        var setup = AccountSetup(former, email: settings.email, at: UnixTime.now.seconds)
        while true {
            switch setup.step {
            case .lookUp(let pem):
                let request = RequestSigner.lookUp(at: url)
                setup.receive(try await post(request, by: AccountKey(pem: pem), as: nil))
            case .register(let pem):
                let key = try AccountKey(pem: pem)
                let request = key.signer.registration(
                    at: url,
                    email: settings.email,
                    binding: binding
                )
                setup.receive(try await post(request, by: key, as: nil))
            case .failed(let failure): throw failure
            case .ready(let account):
                if account.key != former.key {
                    // The order continues with the new account.
                    logger.notice("the CA no longer knows the account, so a new one was made")
                }
                await store(account)
                return Session(url: account.url ?? "", key: try AccountKey(pem: account.key))
            }
        }
    }

    private var binding: RequestSigner.Binding? {
        settings.binding.map { binding in
            RequestSigner.Binding(id: binding.id) {
                SigningKey.hmacSHA256(of: $0, secret: binding.key)
            }
        }
    }

    private func store(_ account: Account) async {
        state.change { [settings] certificates in
            certificates.table.store(account, at: settings.directory)
            certificates.prepareAccount()
        }
        // The next step of the order writes it again, and reports a failure.
        try? await state.saveAccounts()
    }

    /// Gives the account the address of the settings; an old address stops no order.
    private func correctAddress(of session: Session) async {
        guard (try? storedAccount())?.email != settings.email else { return }
        let request = RequestSigner.correction(of: session.url, email: settings.email)
        guard let response = try? await post(request, by: session.key, as: session.url) else {
            return
        }
        if response.isSuccess, var account = try? storedAccount() {
            account.email = settings.email
            await store(account)
        } else if let failure = response.refusal, failure.remedy == .address {
            logger.warning(
                "the CA refuses the address of public-acme, and keeps the former one",
                metadata: ["reason": "\(failure.words)"]
            )
        }
    }

    // MARK: Requests

    private func post(_ request: ACMERequest, by key: AccountKey, as account: String?)
        async throws(OrderFailure) -> ACMEResponse
    {
        var retries = 0
        while true {
            let body = key.signer.body(of: request, nonce: try await nonce(), account: account)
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
            ? OrderFailure(.malformed, "the CA gives no nonce") : response.failure
    }

    private func fetch(_ method: HTTPMethod, _ url: String, body: [UInt8]? = nil)
        async throws(OrderFailure) -> ACMEResponse
    {
        guard let address = WebTarget(url), address.server.isSecure else {
            throw OrderFailure(.malformed, "the CA names an address without https: \(url)")
        }
        let reply = try await web.fetch(method, address, body: body)
        if let nonce = reply.fields["Replay-Nonce"] {
            nonces = (nonces + [nonce]).suffix(Self.nonceLimit)
        }
        return ACMEResponse(
            reply.status,
            location: reply.fields["Location"],
            retryAfter: reply.fields["Retry-After"].flatMap(Self.seconds),
            body: reply.body
        )
    }

    /// Reads either form of `Retry-After` (RFC 9110 §10.2.3).
    private static func seconds(ofRetryAfter text: String) -> Int64? {
        let seconds = Int64(text) ?? HTTPDate.seconds(of: text).map { $0 - UnixTime.now.seconds }
        return seconds.map { min(max(0, $0), Int64(Int32.max)) }
    }
}
