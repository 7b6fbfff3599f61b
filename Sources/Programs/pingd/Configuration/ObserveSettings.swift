// SPDX-License-Identifier: Apache-2.0

import GatewayHealth
import GatewayTraffic
import Inspection
import MemberAddresses
import Memberlist
import TLS
import Wire
import WireSecurity

/// The cluster that pingd watches without joining it.
enum ObserveSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("observe", \.observing.addresses, .each("addr", JoinText.address)).reloadable
            .help(
                "Gossip address of a member to watch instead of joining; repeatable, or separated "
                    + "by commas. pingd then opens no gossip port, and serves members, events, "
                    + "findings and metrics. --key, --keyring, --label and --cidrs-allowed apply."
            ),
        Setting("observe-kind", \.observing.kind, .optional(.choice("program"))).reloadable
            .help(
                "Software that the observed cluster runs, which determines the transport and the "
                    + "default port: "
                    + ClusterKind.allCases.map(\.rawValue).joined(separator: ", ")
                    + ". (default: detected by trying one member)"
            ),
        Setting(
            "observe-interval",
            \.observing.interval,
            .time(.seconds(1)...Duration.seconds(600))
        )
        .reloadable
        .help(
            "Interval between polling rounds; each round queries up to 16 members. (default: 10s)"
        ),
        Setting("observe-heartbeat-timeout", \.observing.heartbeatTimeout, .time)
            .help(
                "Age at which a heartbeat in a ring counts as stale; 0s means never. (default: 1m)"
            ),
        Setting("observe-tls-ca", \.observing.authorities, .certificates).reloadable
            .help("Query members over TLS, and trust the CAs in this PEM file."),
        Setting("observe-tls-cert", \.observing.certificate, .certificates).reloadable
            .help("Query members over TLS, and present the client certificate in this PEM file."),
        Setting("observe-tls-key", \.observing.key, .certificates).reloadable
            .help("File with the private key, if that certificate's file does not contain it."),
        Setting(
            "observe-tls-server-name",
            \.observing.serverName,
            .optional(.line("name", limitBytes: 255))
        ).reloadable
            .help("Name that the members' certificates must have. (default: their IP address)"),
    ]
}

/// The values of `ObserveSettings`.
struct Observing: Sendable {
    /// Empty for a pingd that is a member.
    var addresses: [String] = []
    var kind: ClusterKind?
    var interval: Duration = .seconds(10)
    var heartbeatTimeout: Duration = ClusterSurvey.usualHeartbeatTimeout
    var authorities: CertificateFile?
    var certificate: CertificateFile?
    var key: CertificateFile?
    var serverName: String?

    var usesTLS: Bool { authorities != nil || certificate != nil || serverName != nil }
}

extension Configuration {
    var isObserver: Bool { !observing.addresses.isEmpty }

    /// The settings of the observer; `nil` for a member.
    ///
    /// Throws if they contradict each other, or other settings.
    func observerSettings() throws(StartFailure) -> ObserverSettings? {
        guard isObserver else { return nil }
        let ofMembers: [String: Bool] = [
            "join": !node.join.isEmpty, "discover": discover != nil,
            "ping": pingPong.interval != nil, "service": !services.definitions.isEmpty,
            "dns": dnsAddress != nil, "forward": !forwards.isEmpty, "access-log": accessLog != nil,
            "service-allow": !services.rules.isEmpty, "public-listen": !publicListeners.isEmpty,
            "service-register": !services.registrable.isEmpty,
            "upstream": proxy.upstream != nil, "proxy-listen": proxyAddress != nil,
            "sqs": sqsAddress != nil,
        ]
        if let name = ofMembers.filter(\.value).keys.min() {
            throw refusal(
                of: [name, "observe"],
                "only a member can use this",
                nextStep: "leave out either it or --observe"
            )
        }
        let port: UInt16 = observing.kind?.defaultPort ?? ClusterKind.usualPort
        let addresses = try observing.addresses.map { text throws(StartFailure) in
            guard let address = GivenAddress(text, defaultPort: port) else {
                throw refusal(
                    of: ["observe", "observe"],
                    "\(text.quoted) is not valid\(GivenAddress.remark(on: text))",
                    nextStep: "write HOST or HOST:PORT"
                )
            }
            return address
        }
        var settings = ObserverSettings(name: node.name, addresses: addresses)
        settings.interval = observing.interval
        settings.heartbeatTimeout = observing.heartbeatTimeout
        settings.look = try lookSettings()
        return settings
    }

    private func lookSettings() throws(StartFailure) -> LookSettings {
        var look = LookSettings()
        look.label = node.label
        guard let keyring = try? Keyring(keys) else {
            throw refusal(
                of: ["key", "observe"],
                "the key is not valid",
                nextStep: "make one with: pingctl keys generate"
            )
        }
        look.keyring = keyring
        look.allowedNetworks = try node.cidrsAllowed.map { text throws(StartFailure) in
            guard let network = NetworkPrefix(cidr: text) else {
                throw refusal(
                    of: ["cidrs-allowed", "observe"],
                    "\(text.quoted) is not a network",
                    nextStep: "write it like 10.0.0.0/8"
                )
            }
            return network
        }
        if let kind = observing.kind {
            guard let transport = kind.transport(withTLS: observing.usesTLS) else {
                throw refusal(
                    of: ["observe-kind", "observe"],
                    "\(kind.rawValue) does not gossip over TLS",
                    nextStep: "leave out --observe-tls-…"
                )
            }
            look.transport = transport
        }
        look.trust = try trustInMembers()
        look.serverName = observing.serverName
        return look
    }

    private func trustInMembers() throws(StartFailure) -> ServerTrust? {
        guard observing.key == nil || observing.certificate != nil else {
            throw refusal(
                of: ["observe-tls-key", "observe"],
                "a certificate is missing",
                nextStep: "give one with --observe-tls-cert"
            )
        }
        guard observing.usesTLS else { return nil }
        var blamed: String = "observe-tls-ca"
        do throws(CertificateError) {
            let trust = try ServerTrust(observing.authorities)
            guard let certificate = observing.certificate else { return trust }
            blamed = "observe-tls-cert"
            return try ServerTrust(observing.authorities, showing: certificate, key: observing.key)
        } catch {
            let error = SettingError(quoting: error.description, ofTarget: true)
            throw StartFailure(error, at: given.origin(of: [blamed]))
        }
    }
}
