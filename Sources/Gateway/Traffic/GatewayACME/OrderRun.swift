// SPDX-License-Identifier: Apache-2.0

import ACME
import GatewayCluster
import HTTP1
import Logging
import Reactor
import TLS

/// Carries out one `OrderAttempt`, from the claim among the gateways to the certificate.
///
/// It first fetches a challenge itself. It reports a failure and orders all the same, because the
/// host may be reachable only from outside.
struct OrderRun: Sendable {
    var attempt: OrderAttempt
    let authority: ACMEClient
    let sharing: CertificateSharing
    let test: ChallengeTest

    private var host: String { attempt.host }
    private var state: CertificateState { sharing.state }
    private var isOver: Bool { Task.isCancelled || state.read { attempt.isOver(in: $0.table) } }

    /// Returns whether a certificate was issued; `nil` if the attempt has become needless.
    mutating func run() async -> Bool? {
        guard await sharing.tellAll(), state.change({ attempt.isUpheld(in: &$0.table) }) else {
            state.change { attempt.giveWay(for: .random(in: 1...3), in: &$0.table) }
            return nil
        }
        var hasBegun = false
        do throws(OrderFailure) {
            let directory = try await authority.directory()
            if let profile = authority.settings.profile, !directory.profiles.contains(profile) {
                let words = "the CA offers no profile \(profile)"
                throw OrderFailure(.malformed, words, remedy: .profile)
            }
            await begin(testFailure: test.failure(at: host))
            hasBegun = true
            try await record()
            return try await order(at: directory) ? true : nil
        } catch {
            // If the node stops, another gateway may go on at once.
            guard !isOver else { return nil }
            if !hasBegun { begin(testFailure: nil) }
            fail(error)
            return false
        }
    }

    private func begin(testFailure: String?) {
        state.change { attempt.begin(testFailure: testFailure, in: &$0.table) }
        guard let testFailure else { return }
        sharing.logger.warning(
            "a challenge cannot be fetched from here; the CA may still get it",
            metadata: ["host": "\(host)", "reason": "\(testFailure)"]
        )
    }

    /// Puts the host's state on the disk and at the other gateways.
    private func record(tries: Int = 1) async throws(OrderFailure) {
        try await state.record(host)
        for remaining in (0..<tries).reversed() {
            guard await !sharing.tellAll(), remaining > 0 else { return }
            try? await Task.sleep(for: .seconds(1))
        }
    }

    /// Returns `false` if the attempt is over without a result.
    private mutating func order(at directory: ACMEDirectory) async throws(OrderFailure) -> Bool {
        let stored = state.read { $0.table.hosts[host]?.order?.key }
        guard let key = stored.flatMap(SigningKey.init) ?? SigningKey() else {
            throw OrderFailure(.local, "OpenSSL makes no key")
        }
        let request = key.signingRequest(for: host)
        let profile = authority.settings.profile
        var next = state.change {
            attempt.start(
                at: directory,
                key: key.text,
                signingRequest: request,
                profile: profile,
                in: &$0.table
            )
        }
        while let step = next {
            switch step {
            case .send(let request, let pause):
                try? await Task.sleep(for: .seconds(pause))
                guard !isOver else { return false }
                let (result, thumbprint) = await authority.send(request)
                next = state.change {
                    attempt.receive(result, thumbprint: thumbprint, in: &$0.table)
                }
            case .publish, .commit:
                // A gateway that does not answer thrice is unlikely to get the CA's request.
                try await record(tries: step == .commit ? 1 : 3)
                next = state.change { attempt.proceed(in: &$0.table) }
            case .issued(let chain):
                try install(String(decoding: chain, as: UTF8.self) + "\n" + key.text)
                return true
            case .failed(let failure): throw failure
            }
        }
        return false
    }

    private func install(_ pem: String) throws(OrderFailure) {
        let settings = authority.settings
        let certificate = try LoadedCertificate(
            CertificateRecord(
                pem: pem,
                authority: settings.directory,
                obtained: UnixTime.now.seconds
            ),
            for: host,
            at: state.path(of: host),
            trust: settings.roots
        )
        try state.change { certificates in
            let held = certificates.keep(certificate)
            return Result { () throws(OrderFailure) in
                if certificate.identity.endsWithIssuer {
                    try attempt.checkIssuer(of: held.summary, in: certificates.table)
                }
                try attempt.finish(with: held, in: &certificates.table)
            }
        }
        .get()
        let until = CertificateError.day(certificate.held.summary.until)
        sharing.access.record(.certificate(host: host, until: until))
        sharing.logger.notice(
            "a certificate was issued",
            metadata: ["host": "\(host)", "until": "\(until)"]
        )
    }

    private func fail(_ failure: OrderFailure) {
        state.change { attempt.fail(failure, in: &$0.table) }
        sharing.logger.warning(
            "an order of a certificate has failed",
            metadata: [
                "host": "\(host)", "reason": "\(failure.words)", "advice": "\(failure.advice)",
            ]
        )
    }
}

/// Fetches a challenge as the CA will, to tell the operator what is wrong.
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
        guard let address = WebTarget("http://\(host)/.well-known/acme-challenge/\(token)") else {
            return "\(host) is not valid in a URL"
        }
        do throws(OrderFailure) {
            let reply = try await web.fetch(.get, address)
            if reply.status == 200, reply.body == Array(token.utf8) { return nil }
            return (300..<400).contains(reply.status)
                ? "port 80 of \(host) redirects the challenge"
                : "port 80 of \(host) returns \(reply.status), and is not one of these gateways"
        } catch {
            return "port 80 of \(error.words)"
        }
    }
}
