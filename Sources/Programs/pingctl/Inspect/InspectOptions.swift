// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Inspection
import MemberAddresses
import TLS
import Terminal
import TextForms
import Wire
import WireSecurity

/// What a stranger needs to be answered by a cluster: transport, keys, label and certificates.
struct ClusterAccessOptions: ParsableArguments {
    /// Room for all CAs that a system trusts.
    private static let certificateBytes: Int = 1 << 20

    @Option(
        help: ArgumentHelp(
            "Software that the cluster runs, which determines the transport and the default port. "
                + "Without this, pingctl detects the transport by trying one member, which may log "
                + "an error.",
            valueName: "program"
        )
    )
    var kind: ClusterKind?

    @Option(
        help: ArgumentHelp(
            "Gossip encryption key. Other users of the machine can see flags, so prefer --keyring.",
            valueName: "base64"
        )
    )
    var key: String?

    @Option(
        help: ArgumentHelp(
            "File with a base64 key, or with a JSON array of keys as stored by Serf, Consul and "
                + "pingd.",
            valueName: "file"
        ),
        completion: .file()
    )
    var keyring: String?

    @Option(help: ArgumentHelp("The label of the cluster.", valueName: "text"))
    var label: String?

    @Flag(help: "Use TLS, which dskit and Alertmanager support. The next four options imply it.")
    var tls: Bool = false

    @Option(
        help: ArgumentHelp(
            "PEM file with the CA of the members' certificates. (default: the system's)",
            valueName: "file"
        ),
        completion: .file()
    )
    var cacert: String?

    @Option(
        help: ArgumentHelp(
            "PEM file with the client certificate to present to members.",
            valueName: "file"
        ),
        completion: .file()
    )
    var clientCert: String?

    @Option(
        help: ArgumentHelp(
            "File with that certificate's private key, if it is separate.",
            valueName: "file"
        ),
        completion: .file()
    )
    var clientKey: String?

    @Option(
        help: ArgumentHelp(
            "Name to expect in the members' certificates. (default: each member's IP address)",
            valueName: "name"
        )
    )
    var tlsServerName: String?

    @Option(
        help: ArgumentHelp(
            "Query only addresses in these networks, such as 10.0.0.0/8; repeatable.",
            valueName: "cidr"
        )
    )
    var cidrsAllowed: [String] = []

    private var usesTLS: Bool { tls || cacert != nil || clientCert != nil || tlsServerName != nil }
    private var networks: [String] { cidrsAllowed.flatMap { $0.parts(separatedBy: ",") } }

    func validate() throws {
        try ConnectionOptions.checkKey(clientKey, for: clientCert)
        if let key, (try? KeyringText.key(key)) == nil {
            throw ValidationError("--key must be 16, 24 or 32 bytes in base64")
        }
        guard (label ?? "").utf8.count <= WireLimits.labelBytes else {
            throw ValidationError("--label must have at most \(WireLimits.labelBytes) bytes")
        }
        if let kind, kind.transport(withTLS: usesTLS) == nil {
            throw ValidationError(
                "\(kind.rawValue) does not gossip over TLS; leave out its options"
            )
        }
        if let tlsServerName, GivenAddress(tlsServerName, defaultPort: 1)?.host != tlsServerName {
            throw ValidationError("--tls-server-name must be a hostname or an IP address")
        }
        for text in networks where NetworkPrefix(cidr: text) == nil {
            throw ValidationError("\"\(text)\" is not a network; write it like 10.0.0.0/8")
        }
    }

    /// Reads the files that the options name.
    func settings() throws(PingctlError) -> LookSettings {
        var settings = LookSettings()
        settings.transport = kind?.transport(withTLS: usesTLS)
        settings.label = Array((label ?? "").utf8)
        settings.serverName = tlsServerName
        settings.allowedNetworks = networks.compactMap { NetworkPrefix(cidr: $0) }
        if usesTLS { settings.trust = try trust() }
        var keys = key.flatMap { try? [KeyringText.key($0)] } ?? []
        if let keyring { keys += try Self.keys(in: keyring) }
        do {
            settings.keyring = try Keyring(keys)
        } catch {
            throw .unusableCredentials("the keys cannot be used: \(error); check them")
        }
        return settings
    }

    private static func keys(in path: String) throws(PingctlError) -> [[UInt8]] {
        let bytes = try InputFile.named(path, limitBytes: KeyringText.limitBytes)
        do {
            return try KeyringText.keys(bytes, in: path)
        } catch {
            throw .unusableCredentials(error.sentence)
        }
    }

    private func trust() throws(PingctlError) -> ServerTrust {
        let authorities = try cacert.map(Self.file)
        let certificate = try clientCert.map(Self.file)
        let key = try clientKey.map(Self.file)
        do {
            guard let certificate else { return try ServerTrust(authorities) }
            return try ServerTrust(authorities, showing: certificate, key: key)
        } catch {
            guard case .noAuthority(let path) = error else {
                throw .unusableCredentials(error.description)
            }
            throw .unusableCredentials(CertificateError.noCertificate(path).description)
        }
    }

    private static func file(_ path: String) throws(PingctlError) -> CertificateFile {
        let bytes = try InputFile.named(path, limitBytes: certificateBytes)
        return CertificateFile(path: path, text: CertificateFile.unindented(bytes))
    }
}

extension ClusterKind: ExpressibleByArgument {}

/// What `pingctl inspect` checks, and how far it goes.
struct WalkOptions: ParsableArguments {
    private static let usual = WalkSettings()

    @Flag(
        help: ArgumentHelp(
            "Also have each pair of members ping each other over UDP. This takes one second per "
                + "member."
        )
    )
    var links: Bool = false

    @Flag(help: "Do not ping the members over UDP.")
    var noPing: Bool = false

    @Flag(help: "Query only the given addresses, for example through a forwarded port.")
    var onlyGiven: Bool = false

    @Option(
        help: ArgumentHelp("Timeout for each member. (default: 5s)", valueName: "duration"),
        transform: DurationText.positive
    )
    var timeout: Duration = LookSettings().timeout

    @Option(
        help: ArgumentHelp(
            "Stop querying further members after this time. (default: 2m)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var maxTime: Duration = WalkOptions.usual.timeLimit

    @Option(help: ArgumentHelp("Maximum number of addresses to query.", valueName: "count"))
    var maxAddresses: Int = WalkOptions.usual.addressLimit

    @Option(help: ArgumentHelp("Number of members to query concurrently.", valueName: "count"))
    var concurrency: Int = WalkOptions.usual.parallelLooks

    @Option(
        help: ArgumentHelp(
            "Delay before polling again if the members' views differ. (default: 3s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var confirmAfter: Duration = WalkOptions.usual.secondLookAfter

    @Option(
        help: ArgumentHelp(
            "Age at which a heartbeat in a ring counts as stale; 0s means never. (default: 1m)",
            valueName: "duration"
        ),
        transform: DurationText.zeroOrMore
    )
    var heartbeatTimeout: Duration = WalkOptions.usual.heartbeatTimeout

    func validate() throws {
        guard !(links && noPing) else {
            throw ValidationError("use either --links or --no-ping, not both")
        }
        guard (1...LookSettings.tableMembers).contains(maxAddresses) else {
            throw ValidationError("--max-addresses must be from 1 to \(LookSettings.tableMembers)")
        }
        guard (1...64).contains(concurrency) else {
            throw ValidationError("--concurrency must be from 1 to 64")
        }
    }

    var settings: WalkSettings {
        var settings = WalkSettings()
        settings.testsLinks = links
        settings.pings = !noPing
        settings.followsTables = !onlyGiven
        settings.timeLimit = maxTime
        settings.addressLimit = maxAddresses
        settings.parallelLooks = concurrency
        settings.secondLookAfter = confirmAfter
        settings.heartbeatTimeout = heartbeatTimeout
        return settings
    }
}
