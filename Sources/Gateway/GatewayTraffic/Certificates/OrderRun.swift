// SPDX-License-Identifier: Apache-2.0

import ACME
import HTTP1
import Logging
import Reactor
import TLS

/// Carries out one order for one host, from the claim among the gateways to the certificate.
struct OrderRun: Sendable {
    let host: String
    let authority: AuthorityClient
    let sharing: CertificateSharing
    let test: ChallengeTest
    /// Whether an order may begin that cannot be recorded, because no crash loop is to be feared.
    let mayGoUnrecorded: Bool

    private var state: CertificateState { sharing.state }

    /// Returns whether a certificate was issued; `nil` if the gateway has given way to another.
    ///
    /// The caller has claimed the host in its entry.
    func run() async -> Bool? {
        defer {
            state.change {
                $0.reports.change(host) { entry in
                    entry.orderingSince = nil
                    entry.challenge = nil
                }
            }
        }
        guard await sharing.tellAll(), isClaimUpheld() else { return nil }
        var hasBegun = false
        do throws(OrderFailure) {
            let directory = try await authority.directory()
            if let profile = authority.settings.profile, !directory.profiles.contains(profile) {
                throw OrderFailure(.malformed, "the authority offers no profile \(profile)")
            }
            await begin(testFailure: test.failure(at: host))
            hasBegun = true
            state.change { $0.account?.budget.spend(at: WallClock.seconds) }
            try await record()
            try await order(at: directory)
            return true
        } catch {
            // The node stops, and another gateway may go on at once.
            guard !Task.isCancelled else { return nil }
            if !hasBegun { begin(testFailure: nil) }
            fail(error)
            return false
        }
    }

    private func isClaimUpheld() -> Bool {
        state.change { table in
            table.hosts[host] != nil
                && table.mergeHistory(of: host, among: table.peers.sharing)
                    .upholdsClaim(at: WallClock.seconds)
        }
    }

    private func begin(testFailure: String?) {
        let now = WallClock.seconds
        state.change { table in
            table.changeHistory(of: host) { $0.begin(testFailure: testFailure, at: now) }
            table.update(host) { $0.lastTest = now }
        }
        guard let testFailure else { return }
        sharing.logger.warning(
            "a challenge cannot be fetched from here; the authority may still get it",
            metadata: ["host": "\(host)", "reason": "\(testFailure)"]
        )
    }

    /// Puts the history on the disk and at the other gateways, before the step that it is about.
    private func record() async throws(OrderFailure) {
        do throws(OrderFailure) {
            try await state.save(host)
            try await state.saveAccount()
        } catch {
            guard mayGoUnrecorded else { throw error }
        }
        _ = await sharing.tellAll()
    }

    private func order(at directory: AuthorityDirectory) async throws(OrderFailure) {
        guard let key = SigningKey() else { throw OrderFailure(.local, "OpenSSL makes no key") }
        let present = state.read { $0.current(host) }
        var order = Order(
            for: host,
            at: directory,
            signingRequest: key.signingRequest(for: host),
            replaces: present?.isValid(at: WallClock.seconds) == true
                ? present?.renewalIdentifier : nil,
            profile: authority.settings.profile
        )
        var isCommitted = false
        var isKept = false
        defer {
            let isWasted = order.mayHaveIssued && !isKept
            if isCommitted, !isWasted { changeHistory { $0.uncommit(at: $1) } }
        }
        var step = order.proceed()
        while !Task.isCancelled {
            switch step {
            case .send(let request, let pause):
                try? await Task.sleep(for: .seconds(pause))
                guard !Task.isCancelled else { break }
                step = order.receive(await authority.send(request))
            case .publish(let token):
                await publish(Challenge(token: token, thumbprint: authority.thumbprint))
                step = order.proceed()
            case .commit:
                changeHistory { $0.commit(at: $1) }
                isCommitted = true
                try await record()
                step = order.proceed()
            case .issued(let chain):
                try install(String(decoding: chain, as: UTF8.self) + "\n" + key.text)
                isKept = present?.summary.isYoung(at: WallClock.seconds) != true
                return
            case .failed(let failure): throw failure
            }
        }
        throw OrderFailure(.interrupted, "the node stops")
    }

    private func publish(_ challenge: Challenge) async {
        state.change { $0.reports.change(host) { $0.challenge = challenge } }
        // A gateway that does not answer thrice is unlikely to get the authority's request.
        for _ in 0..<3 {
            if await sharing.tellAll() { return }
            try? await Task.sleep(for: .seconds(1))
        }
    }

    private func install(_ pem: String) throws(OrderFailure) {
        let now = WallClock.seconds
        let record = HeldCertificate.Record(
            pem: pem,
            authority: authority.settings.directory,
            obtained: now
        )
        let certificate = try HeldCertificate(record, for: host, at: state.path(of: host))
        guard certificate.isValid(at: now) else {
            throw OrderFailure(.malformed, "the certificate is not valid by this machine's clock")
        }
        state.change { table in
            table.install(certificate, for: host, at: now)
            table.changeHistory(of: host) { $0.succeed(at: now) }
        }
        sharing.logger.notice(
            "a certificate was issued",
            metadata: [
                "host": "\(host)", "until": "\(CertificateError.day(certificate.summary.until))",
            ]
        )
    }

    private func fail(_ failure: OrderFailure) {
        var failure = failure
        failure.gateway = OrderFailure.printable(state.read(\.name))
        let expiry = state.read { $0.current(host)?.summary.until }
        changeHistory { $0.fail(failure, expiry: expiry, at: $1) }
        sharing.logger.warning(
            "an order of a certificate has failed",
            metadata: [
                "host": "\(host)", "reason": "\(failure.words)",
                "advice": "\(failure.cause.advice)",
            ]
        )
    }

    /// Changes nothing if a reload has named another authority meanwhile.
    private func changeHistory(_ body: (inout OrderHistory, _ now: Int64) -> Void) {
        state.change { table in
            guard table.settings?.directory == authority.settings.directory else { return }
            table.changeHistory(of: host) { body(&$0, WallClock.seconds) }
        }
    }
}

/// Fetches a challenge as the authority will, to tell the operator what is wrong.
struct ChallengeTest: Sendable {
    static let tokenPrefix: String = "pingd-test-"

    private let web: WebClient
    private let token: String

    /// All gateways that know this run answer its token with the token itself.
    init(run: UInt64, version: String) {
        web = WebClient(version: version, timeout: .seconds(3))
        token = Self.tokenPrefix + String(run, radix: 36)
    }

    /// Returns why the challenge cannot be fetched; `nil` if it can.
    func failure(at host: String) async -> String? {
        guard let address = WebTarget("http://\(host)\(ChallengeFiles.folder)\(token)") else {
            return "\(host) is not valid in a URL"
        }
        do throws(OrderFailure) {
            let reply = try await web.fetch(.get, address)
            if reply.status == 200, reply.body == Array(token.utf8) { return nil }
            return (300..<400).contains(reply.status)
                ? "port 80 of \(host) redirects the challenge"
                : "port 80 of \(host) answers \(reply.status), and is not one of these gateways"
        } catch {
            return "port 80 of \(error.words)"
        }
    }
}
