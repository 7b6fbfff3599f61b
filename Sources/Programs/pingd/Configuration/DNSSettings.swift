// SPDX-License-Identifier: Apache-2.0

import DNS
import GatewayDNS
import GatewayTraffic
import Glibc
import Reactor

/// Where the node answers DNS queries, and for which domain.
enum DNSSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("dns", \.dnsAddress, .optional(.value("addr:port", address)))
            .help(
                "Serve DNS for SERVICE.service.pingd and MEMBER.node.pingd at this address, over "
                    + "UDP and TCP, like 127.0.0.1:8600. Queries need no token."
            ),
        Setting("dns-domain", \.dnsDomain, .value("name", domain))
            .help("Domain of the names that --dns serves. (default: pingd)"),
    ]

    private static func address(_ text: String) throws(SettingError) -> AddressText {
        try AddressText(text, standard: AddressText(address: "127.0.0.1", port: 8600))
    }

    private static func domain(_ text: String) throws(SettingError) -> String {
        guard ClusterZone(domain: text) != nil else {
            throw SettingError(
                "\(text.quoted) is not a domain of at most \(ClusterZone.domainBytes) bytes",
                nextStep: "write it like pingd or cluster.internal"
            )
        }
        return text
    }
}

extension Configuration {
    /// Starts to answer DNS queries; `nil` without `--dns`.
    func startDNS(in store: ListenerStore) async throws(StartFailure) -> DNSServer? {
        guard let given = dnsAddress, let zone = ClusterZone(domain: dnsDomain) else { return nil }
        do throws(Errno) {
            guard let address = SocketAddress(literal: given.address, port: given.port) else {
                throw .addressNotAvailable
            }
            return try await DNSServer.start(zone, at: address, in: store)
        } catch {
            throw StartFailure(ofDNSAt: given, error)
        }
    }

    /// Throws what `startDNS` would, without listening.
    func checkDNS() throws(StartFailure) {
        guard let address = dnsAddress else { return }
        for kind in [SOCK_DGRAM, SOCK_STREAM] {
            guard let code = ListenCheck.failure(address, kind) else { continue }
            throw StartFailure(ofDNSAt: address, Errno(code: code))
        }
    }
}

extension StartFailure {
    fileprivate init(ofDNSAt address: AddressText, _ error: Errno) {
        self.init(cannot: "answer DNS queries on \(address)", error, flag: "--dns")
    }

    /// The system has refused the address of a listener.
    init(cannot action: String, _ error: Errno, flag: String) {
        let advice: String? =
            switch error {
            case .addressInUse: "another program uses it; choose another port"
            case .permissionDenied: "this user may not use that port; choose one above 1023"
            case .addressNotAvailable: "this machine does not have that address; choose another"
            default: nil
            }
        self.init(
            sentence: "cannot \(action): \(advice ?? "\(error)") (\(flag))",
            exitStatus: advice == nil ? .system : .configuration,
            lacksAddress: error == .addressNotAvailable
        )
    }
}
