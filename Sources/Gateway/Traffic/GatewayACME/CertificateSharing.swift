// SPDX-License-Identifier: Apache-2.0

import ACME
import Findings
import FoundationEssentials
import GatewayCluster
import Logging
import Memberlist
import Reactor
import TLS
import Wire
import WireSecurity

/// Exchanges reports and certificates with the other gateways (docs/internals/formats.md).
struct CertificateSharing: Sendable {
    /// Both the call `pingd.certificates` and its reply.
    private struct Message: Codable, Sendable {
        /// The URL of the sender's directory.
        let authority: String
        /// That of the sender's account.
        let thumbprint: String?
        let report: HostReport
        /// The hosts whose certificates the caller wants.
        var wanted: [String] = []
        /// Those certificates, each with its chain and key in PEM.
        var certificates: [String: String] = [:]
    }

    /// Most certificates in one reply.
    private static let batch: Int = 32
    private static let timeout: Duration = .seconds(5)

    let state: CertificateState
    let access: NodeAccess
    let logger: Logger

    /// Returns whether all gateways that can answer challenges have the present entries.
    func tellAll() async -> Bool {
        let (names, version) = state.read { ($0.peers.reachable, $0.table.reports.version) }
        let confirmed: [String: Int] = await FanOut.answers(of: names) { await exchange(with: $0) }
        return confirmed.values.allSatisfy { $0 >= version }
    }

    /// Returns the version of the own entries that the gateway has; 0 if it has not answered.
    @discardableResult
    func exchange(with peer: String, asksForCertificates asks: Bool = false) async -> Int {
        let call: (Message, Envelope)? = state.read { own in
            guard let settings = own.settings else { return nil }
            var message = Self.message(of: own, for: peer)
            if asks { message.wanted = Array(own.table.wanted(from: peer).prefix(Self.batch)) }
            return (message, Envelope(settings, caller: own.table.name, callee: peer))
        }
        guard let (message, envelope) = call else { return 0 }
        let body = envelope.seal(message, isReply: false)
        let bytes = try? await access.call(
            .certificates,
            of: peer,
            body: body,
            within: Self.timeout
        )
        let reply = bytes.flatMap { envelope.open(Message.self, $0, isReply: true) }
        let confirmed: Int? = state.change { own in
            if let reply, Self.receive(reply, from: peer, into: &own) {
                return own.table.reports.confirmed(by: peer)
            }
            let now = own.table.now.steady
            if bytes != nil, reply == nil {
                _ = own.peers.heard(
                    from: peer,
                    thumbprint: nil,
                    failure: .otherSecret,
                    at: now
                )
            } else {
                own.peers.failed(toReach: peer, at: now)
            }
            return nil
        }
        guard let confirmed, let reply else { return 0 }
        for host in message.wanted { take(from: reply, of: peer, for: host) }
        return confirmed
    }

    /// Answers the method `pingd.certificates`; the reply is empty if the call cannot be opened.
    func answer(_ body: [UInt8], from peer: String) throws(CallError) -> [UInt8] {
        guard let settings = state.read(\.settings) else { throw .unknownMethod }
        let envelope = Envelope(settings, caller: peer, callee: access.roster.localName)
        guard let message = envelope.open(Message.self, body, isReply: false) else { return [] }
        let reply: Message? = state.change { own in
            guard Self.receive(message, from: peer, into: &own) else { return nil }
            var reply = Self.message(of: own, for: peer)
            guard own.table.sharing.contains(peer) else { return reply }
            for host in message.wanted.prefix(Self.batch)
            where own.table.reports.entry(for: host, at: peer) != nil {
                reply.certificates[host] = own.table.hosts[host]?.current?.record.pem
            }
            return reply
        }
        guard let reply else { throw .failed("the report is outside the limits") }
        return envelope.seal(reply, isReply: true)
    }

    private static func message(of own: GatewayCertificates, for peer: String) -> Message {
        Message(
            authority: own.table.authority,
            thumbprint: own.thumbprint,
            report: own.table.reports.report(for: peer)
        )
    }

    private static func receive(
        _ message: Message,
        from peer: String,
        into own: inout GatewayCertificates
    )
        -> Bool
    {
        let isOther = message.authority != own.table.authority
        let failure: GatewayPeers.Failure? = isOther ? .otherAuthority : nil
        guard peer != own.table.name, own.table.reports.receive(message.report, from: peer) else {
            return false
        }
        let thumbprint = message.thumbprint.flatMap { Challenge.isToken($0) ? $0 : nil }
        let now = own.table.now.steady
        guard
            own.peers.heard(
                from: peer,
                thumbprint: thumbprint,
                failure: failure,
                at: now
            )
        else {
            own.table.reports.forget(peer)
            return false
        }
        return true
    }

    /// Installs a certificate that a gateway has offered, or else asks for that one no more.
    private func take(from reply: Message, of peer: String, for host: String) {
        let (offered, present, settings) = state.read {
            (
                $0.table.reports.entry(for: host, at: peer)?.certificate,
                $0.table.hosts[host]?.current?.summary, $0.settings
            )
        }
        guard let offered, let settings, settings.directory == reply.authority,
            offered.supersedes(present)
        else { return }
        let record = CertificateRecord(
            pem: reply.certificates[host] ?? "",
            authority: reply.authority,
            obtained: offered.obtained,
            sortsAt: offered.sortsAt
        )
        do throws(OrderFailure) {
            let path = state.path(of: host)
            let received = try LoadedCertificate(record, for: host, at: path, trust: settings.roots)
            guard received.held.fingerprint == offered.fingerprint else {
                throw OrderFailure(.malformed, "it is not the one that was offered")
            }
            try state.change { own in
                let held = own.keep(received)
                return Result { () throws(OrderFailure) in try own.table.receive(held, for: host) }
            }
            .get()
            logger.info(
                "a certificate was received",
                metadata: ["host": "\(host)", "from": "\(peer)"]
            )
        } catch {
            state.change { $0.table.update(host) { $0.refused[peer] = offered.fingerprint } }
            // The present one stays in use. Suspect that gateway's clock or settings.
            logger.warning(
                "a gateway's certificate was refused",
                metadata: ["host": "\(host)", "from": "\(peer)", "reason": "\(error.words)"]
            )
        }
    }
}

/// Seals the messages of one call with the secret of the gateways, if they have one.
private struct Envelope {
    private let cipher: KeyringCipher?
    private let isSealed: Bool
    private let names: String

    init(_ settings: ACMESettings, caller: String, callee: String) {
        let keys = settings.secrets.map { ContentHash.sha256("pingd.certificates\0".utf8 + $0) }
        cipher = (try? Keyring(keys)).flatMap { KeyringCipher($0) }
        isSealed = !keys.isEmpty
        names = "\(caller)\0\(callee)\0"
    }

    func seal(_ message: some Encodable, isReply: Bool) -> [UInt8] {
        let json = Array((try? JSONEncoder().encode(message)) ?? Data())
        return isSealed ? cipher?.seal(json, associatedData: label(isReply)) ?? [] : json
    }

    func open<Message: Decodable>(_ type: Message.Type, _ bytes: [UInt8], isReply: Bool) -> Message?
    {
        var json: [UInt8]? = bytes
        if isSealed {
            json = bytes.withUnsafeBytes { try? cipher?.open($0, associatedData: label(isReply)) }
        }
        return json.flatMap { try? JSONDecoder().decode(type, from: Data($0)) }
    }

    /// Keeps a message from being replayed to another gateway, or back to its sender.
    private func label(_ isReply: Bool) -> [UInt8] { Array(names.utf8) + [isReply ? 1 : 0] }
}
