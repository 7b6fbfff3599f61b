// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Findings
import Gateway
import GatewayCluster
import GatewayDNS
import GatewayMessages
import GatewayRequests
import GatewayTraffic
import Glibc
import Journal
import Logging
import Memberlist
import Messaging
import Reactor
import TLS

/// Runs a node and its API server from the start to the end.
struct Daemon: Sendable {
    /// The time limit for leaving the cluster.
    private static let leaveTimeout = Duration.seconds(5)

    let configuration: Configuration
    let logger: Logger
    /// Prints a line of the ping/pong game.
    let transcript: @Sendable ([UInt8]) -> Void
    let supervisor: Supervisor
    let sockets: InheritedSockets
    /// Reads the configuration again, for a reload.
    let read: @Sendable () throws(StartFailure) -> Configuration
    let events: AsyncStream<DaemonEvent>
    let post: @Sendable (DaemonEvent) -> Void
    /// Called when the node has begun to listen: from now on it must leave before the program ends.
    let whenListening: @Sendable () -> Void
    let keyringStore = KeyringStore()
    let accessLog = AccessLogWriter()

    /// Returns after a signal or `POST /leave`, or if the node cannot start or join.
    func run() async -> Result<DaemonExit, StartFailure> {
        do throws(StartFailure) {
            try await check()
            accessLog.use(try AccessLogFile.open(configuration.accessLog), logger: logger)
            defer { accessLog.finish(within: .milliseconds(500)) }
            let keySource: KeySource? = try configuration.keySource()
            let journal = try openJournal()
            let result = await run(journal, keySource)
            // The journal closes last, so that it keeps what node and API server still write.
            await journal?.close()
            return result
        } catch {
            return .failure(error)
        }
    }

    private func run(_ journal: JournalStore?, _ keySource: KeySource?) async
        -> Result<DaemonExit, StartFailure>
    {
        do throws(StartFailure) {
            let keys: [[UInt8]] = try keySource.map(loadKeys) ?? []
            if let settings = try configuration.observerSettings() {
                try await observe(settings, journal)
                return .success(.done)
            }
            let (node, gateway) = try await start(journal, keys)
            var current: Configuration = configuration
            if current.keyringPath != nil, current.newKeyring == nil { current.keyring = keys }
            let exitStatus = await attend(node, gateway, &current)
            // The unit does not start a node again that has lost its name.
            if exitStatus != .done { sockets.store.releaseAll() }
            await stop(node, gateway, as: current)
            if let failure = StartFailure(nameLostBy: node) { return .failure(failure) }
            return .success(exitStatus)
        } catch {
            return .failure(error)
        }
    }

    /// Checks what can be checked before the cluster hears of the node.
    private func check() async throws(StartFailure) {
        do {
            try Gateway.validate(configuration.gatewaySettings)
        } catch {
            throw StartFailure(error)
        }
        try await checkListeners()
        warnOfOversights()
    }

    /// Starts the node with the API server's core as its delegate, and then the listeners.
    private func start(_ journal: JournalStore?, _ keys: [[UInt8]]) async throws(StartFailure)
        -> (Node, Gateway)
    {
        var parts = GatewayParts(feed: try await makeFeed(journal))
        parts.history = try await makeHistory(journal)
        parts.traffic.proxy = configuration.proxy
        parts.traffic.instances = try await makeInstanceStore(journal)
        parts.traffic.claims = try openClaims()
        parts.traffic.hasServiceRules = !configuration.services.rules.isEmpty
        parts.jobTag = configuration.jobTag
        parts.traffic.accessLog = accessLog.log
        parts.hooks = gatewayHooks(journal)
        parts.sockets = sockets.store
        parts.dns = try await awaitingAddress { () async throws(StartFailure) in
            try await configuration.startDNS(in: sockets.store)
        }
        parts.formerMembers = try await formerMembers(in: journal)
        parts.pingPong = configuration.pingPong
        parts.pingPong?.transcript = transcript
        parts.startup = Startup(limit: Startup.limit, missing: journal == nil ? forgotten : [])
        parts.calls = CallBroker(expectsWorkersUntil: parts.startup.end)
        var settings: NodeSettings = configuration.nodeSettings
        settings.keys = keys
        let (node, core) = try await awaitingAddress {
            [parts, settings] () async throws(StartFailure) in
            do throws(NodeStartError) {
                return try await Node.start(settings, logger: logger) { node in
                    GatewayCore(
                        configuration.gatewaySettings,
                        source: node,
                        parts,
                        logger: logger
                    )
                }
            } catch {
                throw StartFailure(error)
            }
        }
        whenListening()
        log(listening: node)
        if let dns = parts.dns {
            logger.info("DNS is listening", metadata: ["address": "\(dns.address)"])
        }
        do throws(StartFailure) {
            let gateway: Gateway = try startGateway(core)
            // The members' first news of this node has all its instances, so none is missed.
            await gateway.traffic?.awaitFirstChecks()
            do { try await node.beginJoining() } catch { throw StartFailure(error) }
            gateway.notePrepared()
            gateway.logListeners()
            return (node, gateway)
        } catch {
            await leave(node, within: .seconds(1))
            await node.shutdown()
            throw StartFailure(nameLostBy: node) ?? error
        }
    }

    /// What the former process may have known, if it had no journal to keep it in.
    private var forgotten: Set<Startup.Missing> {
        guard sockets.isRestart else { return [] }
        var missing: Set<Startup.Missing> = []
        if configuration.node.join.isEmpty { missing.insert(.cluster) }
        if !configuration.services.registrable.isEmpty { missing.insert(.registrations) }
        return missing
    }

    /// Starts the listeners, and the checks of the node's services.
    private func startGateway(_ core: GatewayCore) throws(StartFailure) -> Gateway {
        let gateway: Gateway
        do { gateway = try Gateway.start(core, publishing: configuration.published) } catch {
            throw StartFailure(error)
        }
        gateway.reloadState.finish(failure: reportCertificates(of: configuration))
        let adoptForwards: () -> Void = try configuration.prepareForwards(at: gateway)
        adoptForwards()
        guard let reason = gateway.replaceServices(configuration.serviceSettings) else {
            return gateway
        }
        throw StartFailure(sentence: "service: \(reason)", exitStatus: .system)
    }

    private func log(listening node: Node) {
        logger.info(
            "node is listening",
            metadata: [
                "name": "\(configuration.node.name)",
                "address": "\(node.boundAddress)",
                "advertised": "\(node.advertisedAddress)",
            ]
        )
    }

    /// Warns of settings that work, but are probably mistakes.
    private func warnOfOversights() {
        for variable in configuration.given.mistypedVariables {
            logger.warning(
                "an environment variable is unknown, and is probably mistyped",
                metadata: ["name": "\(variable.name)", "meant": "\(variable.meant)"]
            )
        }
        warnOfPublicFiles(in: configuration)
        warnOfDeployTokens(in: configuration)
    }

    private func gatewayHooks(_ journal: JournalStore?) -> GatewayHooks {
        var hooks = GatewayHooks()
        hooks.journal = journal
        hooks.whenLeft = { [post] in post(.left) }
        hooks.keyFile = keyFile
        if let path = configuration.keyringPath {
            keyringStore.use(path)
            hooks.saveKeys = keyringStore.save
        }
        return hooks
    }

    /// Handles events until one ends the program, and returns the exit code.
    private func attend(_ node: Node, _ gateway: Gateway, _ current: inout Configuration) async
        -> DaemonExit
    {
        if configuration.joinOnce {
            let addresses = configuration.node.join
            let post = post
            Task { post(.joinEnded(await node.join(addresses))) }
        }
        node.whenStopped { [post] in post(.nodeStopped) }
        let supervision =
            supervise(
                gateway,
                status: { status(of: node) },
                isAlive: { await node.report() != nil }
            )
            + [watchCertificate(of: gateway), watchExposure(of: gateway)]
            + [PasswordWatch.start(for: gateway) { [post] in post(.passwordsRead($0)) }]
        let discovery = discover(for: node)
        defer {
            discovery?.cancel()
            for task in supervision { task.cancel() }
        }
        // With `--join-once` the node is ready when it has joined.
        if !configuration.joinOnce { becomeReady(status(of: node)) }
        var reloads = ReloadQueue()
        for await event in events {
            switch event {
            case .stop(let signal):
                logger.info("leaving", metadata: ["signal": "\(ProcessSignals.name(signal))"])
                return .done
            case .left:
                logger.info("leaving", metadata: ["asked-by": "HTTP"])
                return .done
            case .nodeStopped: return .nameTaken
            case .reopenLog: accessLog.reopenSoon()
            case .ignored(let signal): log(ignored: signal)
            case .reload(let request):
                supervisor.reloading()
                if reloads.add(request) { readSettings() }
            case .settingsRead(let reading):
                let failure: String? = await reload(&current, reading, node, gateway)
                let hasNewGuard: Bool = reading.guards.exceed(current.guards)
                gateway.reloadState.finish(failure: failure, hasNewGuard: hasNewGuard)
                finishReload(&reloads, failure: failure, status: status(of: node))
            case .passwordsRead(let reading):
                let failure: String? = adopt(reading, in: &current, gateway)
                gateway.reloadState.passwordFailures[reading.path] = failure
            case .joinEnded(let report):
                logFailures(of: report)
                if report.contacted == 0 { return .nobodyReached }
                becomeReady(status(of: node))
            }
        }
        return .done
    }

    func becomeReady(_ status: String) {
        sockets.store.fill()
        supervisor.ready(status)
    }

    func log(ignored signal: Int32) {
        logger.notice(
            "a signal was ignored",
            metadata: [
                "signal": "\(ProcessSignals.name(signal))",
                "advice": "SIGTERM stops the node, and SIGHUP reloads",
            ]
        )
    }

    private func logFailures(of report: JoinReport) {
        for failure in report.failures {
            logger.warning(
                "not joined",
                metadata: ["address": "\(failure.address)", "reason": "\(failure.reason)"]
            )
        }
        if report.contacted == 0 {
            logger.error("no node could be joined (--join-once)")
        }
    }

    /// Finishes the node's work in the order of `NodeStop`, and leaves.
    private func stop(_ node: Node, _ gateway: Gateway, as settings: Configuration) async {
        let grace: Duration = settings.shutdownTimeout
        let ending: MemberEnding =
            settings.leavesOnStop || node.readiness.isLeaving ? .leave : .stop
        supervisor.stopping(ending == .stop ? "stopping" : "leaving the cluster")
        // Requests that come during the stop, and those of its last moment, get the grace too.
        let delay: Duration = gateway.traffic?.visitorDelay ?? .zero
        let time = StopTime(delay + grace * 6 + Self.leaveTimeout * 4)
        let requests = Task {
            await time.request(
                from: supervisor,
                while: [{ await node.report() != nil }, gateway.isAlive]
            )
        }
        defer { requests.cancel() }
        await gateway.stop(
            StopSettings(
                ending,
                grace: grace,
                shortGrace: settings.streamTimeout,
                extend: time.renew
            )
        )
        await leave(node, within: Self.leaveTimeout)
        await gateway.shutdown(grace: .zero)
        await node.shutdown()
        await gateway.finishInbox(within: Self.leaveTimeout)
        logger.info("ended")
    }

    private func leave(_ node: Node, within limit: Duration) async {
        guard node.readiness.nameHolder == nil else { return }
        do {
            try await node.leave(timeout: limit)
        } catch {
            // Members that were not told declare the node dead instead.
            logger.warning(
                "left, but some members may not know it yet",
                metadata: ["reason": "\(error)"]
            )
        }
    }
}

/// An event that a daemon handles.
enum DaemonEvent: Sendable {
    /// SIGTERM or SIGINT.
    case stop(signal: Int32)
    /// `POST /leave` was answered, and the node has left the cluster.
    case left
    /// The node has shut down by itself, because another member has its name.
    case nodeStopped
    /// SIGHUP, with the request of a sender that waits for the result.
    case reload(ReloadRequest?)
    /// SIGUSR1, after which other servers open their logs again too.
    case reopenLog
    /// A signal that means nothing to pingd.
    case ignored(signal: Int32)
    /// The files were read again after SIGHUP.
    case settingsRead(SettingsReading)
    case passwordsRead(PasswordWatch.Reading)
    /// `--join-once` has tried every address.
    case joinEnded(JoinReport)
}
