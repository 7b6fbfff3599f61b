// SPDX-License-Identifier: Apache-2.0

import Gateway
import GatewayHealth
import GatewayRequests
import Journal
import Logging
import Memberlist
import Reactor

/// Runs an observer and its API server (`--observe`), in the place of a node.
extension Daemon {
    /// How long requests may take that are open when the end begins.
    private static let observerGrace: Duration = .seconds(5)

    /// Returns after SIGTERM or SIGINT; throws if the API server cannot start.
    func observe(
        _ settings: ObserverSettings,
        _ journal: JournalStore?
    ) async throws(StartFailure) {
        var parts = GatewayParts(feed: try await makeFeed(journal))
        parts.history = try await makeHistory(journal)
        parts.hooks.journal = journal
        parts.sockets = sockets.store
        let observer: ClusterObserver
        do throws(Errno) {
            observer = try ClusterObserver(settings, logger: logger)
        } catch {
            throw Self.failure(error)
        }
        let gatewaySettings: GatewaySettings = configuration.gatewaySettings
        let core = GatewayCore(gatewaySettings, source: observer, parts, logger: logger)
        whenListening()
        let gateway: Gateway
        do {
            gateway = try Gateway.start(core)
            gateway.logListeners()
        } catch {
            throw StartFailure(error)
        }
        let tasks: [Task<Void, Never>] =
            [Task { await observer.run(for: core) }, watchCertificate(of: gateway)]
            + supervise(gateway, status: { status(of: observer) }, isAlive: { true })
        await attend(observer, gateway)
        for task in tasks { task.cancel() }
        supervisor.stopping("stopping")
        await gateway.shutdown(grace: Self.observerGrace)
        logger.info("ended")
    }

    /// Handles events until a signal ends the program.
    private func attend(_ observer: ClusterObserver, _ gateway: Gateway) async {
        becomeReady(status(of: observer))
        var current = configuration
        var reloads = ReloadQueue()
        for await event in events {
            switch event {
            case .stop(let signal):
                return logger.info(
                    "stopping",
                    metadata: ["signal": "\(ProcessSignals.name(signal))"]
                )
            case .reload(let request):
                supervisor.reloading()
                if reloads.add(request) { readSettings() }
            case .settingsRead(let reading):
                let failure: String? = await reload(&current, reading, observer, gateway)
                finishReload(&reloads, failure: failure, status: status(of: observer))
            case .ignored(let signal): log(ignored: signal)
            case .left, .nodeStopped, .joinEnded, .reopenLog, .passwordsRead: break
            }
        }
    }

    /// Applies those changes of settings that need no restart; if one is wrong, none is applied.
    ///
    /// - Returns: the reason of a failure.
    private func reload(
        _ current: inout Configuration,
        _ reading: SettingsReading,
        _ observer: ClusterObserver,
        _ gateway: Gateway
    ) async -> String? {
        do throws(StartFailure) {
            let next: Configuration = try reading.result.get()
            try next.checkReload(from: current)
            let applied: [Setting] = next.reloadableChanges(from: current, except: [])
            var updated: Configuration = current
            for setting in applied { setting.copy(next, &updated) }
            let settings: ObserverSettings? = try updated.observerSettings()
            try apply(next, to: gateway, insteadOf: current)
            do throws(Errno) {
                if let settings { try observer.update(settings) }
            } catch {
                throw Self.failure(error)
            }
            await gateway.turned()
            current = updated
            logReload(of: applied, wanted: next, current: current, gateway)
            return nil
        } catch {
            logger.error("nothing was reloaded", metadata: ["reason": "\(error.sentence)"])
            return error.sentence
        }
    }

    /// The line that `systemctl status` shows.
    private func status(of observer: ClusterObserver) -> String {
        guard observer.isCurrent else { return "observing: no member has responded" }
        let members: [Member] = observer.snapshot.members
        return
            "observing: \(members.count { $0.state == .alive }) of \(members.count) members alive"
    }

    private static func failure(_ error: Errno) -> StartFailure {
        StartFailure(sentence: "cannot start a thread: \(error) (--observe)", exitStatus: .system)
    }
}
