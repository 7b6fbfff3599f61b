// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayMessages
import GatewayRequests
import GatewayTraffic
import JobStorage
import Journal
import Logging
import Memberlist
import Reactor
import ServiceRouting
import TLS

/// The values of all settings, checked, with the defaults filled in.
///
/// `Setting.all` says which setting sets which value.
struct Configuration: Sendable {
    /// What was given, and where.
    private(set) var given = GivenSettings()
    /// The node's name unless a setting gives one.
    private(set) var defaultName: String?
    /// The sockets that the service manager has passed.
    private(set) var sockets = PassedSockets()

    /// The settings of the node, except for those that `nodeSettings` adds.
    var node: NodeSettings
    var bind = AddressText.gossip
    /// What others are told to dial; port 0 stands for the bound port.
    var advertise: AddressText?
    /// The name under which nodes find each other on the local network.
    var discover: String?
    /// Whether to end if no address of `node.join` can be reached, instead of trying again.
    var joinOnce = false
    var profile = ProfileName.lan { didSet { node.profile = profile.profile } }
    /// The tags as a JSON object; empty if there are none.
    var tags: [UInt8] = []
    /// The key of `--key`.
    var key: [UInt8]?
    var guards = SiteGuards()
    /// The files and folders of `--config`, and what they had at the latest good reading.
    var sources: [String] = []
    var files = ConfigurationFiles()
    /// The keys in the keyring file, the primary first; empty if there is no such file yet.
    var keyring: [[UInt8]] = []
    /// The keyring in the data directory of the running process.
    private(set) var defaultKeyring: String?
    var userKey: UserKey?
    var joinList = JoinList() { didSet { node.join = joinList.addresses } }
    /// Whether to take part in a cluster that does not encrypt its gossip.
    var isGossipInsecure: Bool = false
    var pingPong = PingPongSettings(interval: nil, answers: true, transcript: { _ in })

    var observing = Observing()

    /// The settings of the API server, except for those that `gatewaySettings` adds.
    var gateway = GatewaySettings(version: ProgramVersion.text)
    var http = HTTPAddress.tcp(.http)
    var httpTokens: [BearerToken]?
    var tls = TLSFiles()
    var proxy = ProxySettings()
    /// Who vouches for an application that speaks TLS; `nil`: the authorities of the system.
    var upstreamAuthorities: CertificateFile?
    /// `nil` if the API's own address is that of the applications, too.
    var proxyAddress: ProxyAddress?
    var sqsAddress: HTTPAddress?
    /// The services, except for what `serviceSettings` adds.
    var services = ServiceSettings()
    var serviceOptions = ServiceOptions()
    var forwards: [Forward] = []
    var isForwardInsecure: Bool = false
    /// Whether SIGTERM retires the node, which is otherwise expected back.
    var leavesOnStop: Bool = false
    private var givenShutdownTimeout: Duration?
    /// How long requests to applications may take that are open at SIGTERM.
    var shutdownTimeout: Duration {
        get { givenShutdownTimeout ?? (servesSites ? .seconds(30) : streamTimeout) }
        set { givenShutdownTimeout = newValue }
    }
    var servesSites: Bool { !publicListeners.isEmpty || !services.registrable.isEmpty }
    /// The same for other requests, and for exchanges on forwarded connections.
    var streamTimeout: Duration { givenShutdownTimeout ?? .seconds(5) }

    /// What visitors get; `preparePublic()` adds the listeners and the certificates.
    var published = PublicSettings()
    var publicListeners: [PublicListenAddress] = []
    var publicCertificates: [PublicCertificates.Entry] = []
    var acme = ACMEOptions()

    /// `nil` for a node that answers no DNS queries.
    var dnsAddress: AddressText?
    var dnsDomain: String = "pingd"

    /// A path, or a name of standard output.
    var accessLog: String?

    /// The limits that the operator has set; they hold for the messages that are owed too.
    private var inboxLimit: (messages: Int?, bytes: Int?) = (nil, nil)
    var inboxMessages: Int {
        get { inboxLimit.messages ?? JournalLimits().recent.messages }
        set { inboxLimit.messages = newValue }
    }
    var inboxBytes: Int {
        get { inboxLimit.bytes ?? JournalLimits().recent.bytes }
        set { inboxLimit.bytes = newValue }
    }
    /// Only a timeout that the operator has set deletes durable messages.
    private var givenReaderTimeout: Duration?
    var readerTimeout: Duration {
        get { givenReaderTimeout ?? JournalLimits().readerTimeout }
        set { givenReaderTimeout = newValue }
    }
    var holdsQueues: Bool = true
    var queueBytes: Int = JournalLimits().queueBytes
    /// The directory of the journal; without it no message outlives the process.
    var dataDirectory: String?
    var deliveryAttempts = 5

    var logLevel = Logger.Level.info
    var logFormat = LogFormat.text

    /// Every setting has its default.
    init(name: String) {
        node = NodeSettings(name: name)
        node.lanes = true
        node.confirmsJoins = true
    }

    /// Reads and checks every setting, and throws the first error with its place.
    ///
    /// - `hostName`: the node's name if none was given.
    /// - `running`: the settings with which the process has started, at a reload.
    init(
        _ given: GivenSettings,
        hostName: String?,
        sockets: PassedSockets,
        running: Configuration? = nil
    ) throws(StartFailure) {
        guard let name = given["name"]?.text ?? hostName else {
            throw .configuration(
                "this machine has no usable hostname",
                nextStep: "give the node one with --name"
            )
        }
        self.init(name: name)
        self.given = given
        defaultName = hostName
        self.sockets = sockets
        if let socket = sockets.standard { http = .passed(socket) }
        for setting in Setting.all {
            guard let node = given[setting.name] else { continue }
            do { try setting.read(node, &self) } catch {
                throw StartFailure(error, at: node.origin)
            }
        }
        // Another data directory needs a restart, and so does its keyring.
        defaultKeyring = isObserver ? nil : (running ?? self).dataDirectory.map { $0 + "/keyring" }
        try prepareKeys()
        try prepareTLS()
        try preparePublic()
        try checkCombinations()
    }

    private func checkListeners() throws(StartFailure) {
        if case .listener(let address)? = proxyAddress, address == http, !address.isAnyPort {
            throw refusal(
                of: ["proxy-listen"],
                "\(address) is already the address of the API",
                nextStep: "use another one, or a hostname"
            )
        }
        if !gateway.users.isEmpty, gatewaySettings.knowsClients {
            throw refusal(
                of: ["http-user"],
                "with tokens or client certificates, the user of a client does not count",
                nextStep: "remove it, and give that user a token or a certificate"
            )
        }
        if sqsAddress == http, !http.isAnyPort {
            throw refusal(
                of: ["sqs"],
                "\(http) is already the address of the API",
                nextStep: "use another one"
            )
        }
    }

    /// Refuses values that are possible, but not together.
    private func checkCombinations() throws(StartFailure) {
        try checkListeners()
        // An observer has no node, whose settings could contradict each other.
        guard try observerSettings() == nil else { return }
        if let dns = dnsAddress, dns.port != 0, dns == bind || .tcp(dns) == http {
            let owner = dns == bind ? "the gossip" : "the API"
            throw refusal(
                of: ["dns"],
                "\(dns) is already the address of \(owner)",
                nextStep: "use another port"
            )
        }
        if joinOnce, node.join.isEmpty {
            throw refusal(
                of: ["join-once"],
                "there is no node to join",
                nextStep: "give an address with --join"
            )
        }
        let versions = node.delegateVersions
        guard versions.min <= versions.current, versions.current <= versions.max else {
            throw refusal(
                of: [
                    "delegate-protocol-version", "delegate-protocol-max", "delegate-protocol-min",
                ],
                "the delegate version \(versions.current) is out of range",
                nextStep: "use \(versions.min) (min) to \(versions.max) (max)"
            )
        }
        try checkServices()
        let alone = metadata(announcing: nil).count
        let all = announcedMetadata.count
        guard all <= TagMetadata.limitBytes else {
            let fits = alone <= TagMetadata.limitBytes
            throw refusal(
                of: ["meta"],
                "the tags have \(alone) bytes"
                    + (fits ? ", \(all) with those of pingd itself" : ""),
                nextStep: "the limit is \(TagMetadata.limitBytes)"
            )
        }
        if let impossible = nodeSettings.impossibleSetting {
            // `probe-timeout` for the property `probeTimeout`.
            let names = impossible.names.map { property in
                property.map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined()
            }
            throw refusal(of: names, quoting: impossible.sentence)
        }
    }
}

extension Configuration {
    /// Whether to be a member of a Serf cluster.
    var serf: Bool {
        get { node.announcesLeaveToSerf }
        set {
            node.announcesLeaveToSerf = newValue
            node.speaksSerf = newValue
        }
    }

    /// The settings to start the node with.
    var nodeSettings: NodeSettings {
        var settings = node
        settings.bindAddress = bind.address
        settings.bindPort = bind.port
        settings.advertiseAddress = advertise?.address
        settings.advertisePort = advertise.flatMap { $0.port == 0 ? nil : $0.port }
        settings.metadata = announcedMetadata
        settings.keys = keys
        if isGossipInsecure { (settings.verifyIncoming, settings.verifyOutgoing) = (false, false) }
        settings.trafficThreads = gateway.trafficThreads
        // With `--join-once` the daemon joins as soon as the node runs.
        settings.join = joinOnce ? [] : node.join
        var holding = settings
        holding.metadata = metadata(announcing: announcement, withOptionalTags: true)
        // Small packets may have room for the other tags alone.
        return holding.impossibleSetting == nil ? holding : settings
    }

    /// The same for each reading of the settings in one process.
    private static let run = UInt64(max(1, UnixTime.now.milliseconds))

    var jobTag: JobTag? {
        guard dataDirectory != nil, node.lanes else { return nil }
        return JobTag(holdsQueues ? .holding : .draining, run: Self.run)
    }

    /// The settings to start the API server with.
    var gatewaySettings: GatewaySettings {
        var settings = gateway
        settings.listen = http.listen
        settings.sqs = sqsAddress?.listen
        settings.proxyPlace =
            switch proxyAddress {
            case .listener(let address)?: .listener(address.listen)
            case .host(let name)?: .host(name)
            case nil: .api
            }
        settings.tokens = httpTokens ?? []
        settings.search =
            joinOnce && !isObserver ? .joinOnce : discover == nil ? .joinList : .discovery
        settings.announces = true
        settings.hasLanes = node.lanes
        settings.envelope.label = node.label
        settings.envelope.encrypts = node.verifyOutgoing && !isGossipInsecure
        settings.envelope.verifies = node.verifyIncoming && !isGossipInsecure
        return settings
    }

    /// The addresses of all HTTP listeners.
    var listeners: [(role: ListenerRole, address: HTTPAddress)] {
        var all: [(role: ListenerRole, address: HTTPAddress)] = [(.api, http)]
        if case .listener(let address)? = proxyAddress { all.append((.proxy, address)) }
        if let sqsAddress { all.append((.sqs, sqsAddress)) }
        return all + publicListeners.map { (.visitors, $0.address) }
    }

    var feedLimits: FeedLimits {
        FeedLimits(inboxMessages: inboxMessages, inboxBytes: inboxBytes)
    }

    var journalLimits: JournalLimits {
        var limits = JournalLimits()
        limits.recent = Amount(messages: inboxMessages, bytes: inboxBytes)
        limits.inboxMessages = inboxLimit.messages ?? limits.inboxMessages
        limits.inboxBytes = inboxLimit.bytes ?? limits.inboxBytes
        limits.queueBytes = queueBytes
        // Twice their limits leave room for the other tables, and for deleted pages.
        limits.fileBytes = 2 * (limits.inboxBytes + limits.outbox.bytes + limits.jobBytes)
        limits.readerTimeout = readerTimeout
        limits.discardsAbandoned = givenReaderTimeout != nil
        limits.deliveryAttempts = deliveryAttempts
        return limits
    }

    /// The tags, and where the API listens as far as that is known before the start; the API server
    /// adds the rest.
    var announcedMetadata: [UInt8] { metadata(announcing: announcement) }

    private var announcement: NodeAdvertisement? {
        let listener = if case .tcp(let address) = http { "\(address)" } else { "unix:" }
        let known = bind.isUnspecified ? nil : bind
        let advertised = advertise.map { AddressText(address: $0.address, port: 1) } ?? known
        return NodeAdvertisement(
            hasLanes: node.lanes,
            listener: listener,
            advertised: advertised.map { "\($0)" },
            speaksTLS: gateway.identity != nil
        )
    }

    private func metadata(
        announcing announcement: NodeAdvertisement?,
        withOptionalTags: Bool = false
    )
        -> [UInt8]
    {
        NodeAdvertisement.metadata(
            tags: tags,
            announcement,
            services: serviceSettings.initialTag,
            jobs: withOptionalTags ? jobTag : nil,
            findings: withOptionalTags && node.lanes ? .nothing : nil,
            sites: withOptionalTags ? published.sitesTag : nil,
            forSerf: serf
        )
    }
}

/// memberlist's three sets of timings, by the names that operators give (protocol §16).
enum ProfileName: String, CaseIterable {
    case lan
    case wan
    case local

    var profile: NodeSettings.Profile {
        switch self {
        case .lan: .lan
        case .wan: .wan
        case .local: .local
        }
    }
}

/// How a line of the log is written.
enum LogFormat: String, CaseIterable {
    /// For people and journald.
    case text
    /// For collectors: one JSON object a line.
    case json
}
