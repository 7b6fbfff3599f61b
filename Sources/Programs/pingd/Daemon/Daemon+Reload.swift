// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Findings
import Gateway
import GatewayCluster
import GatewayRequests
import GatewayTraffic
import JSONText
import Logging
import Memberlist

/// Reads the settings again at SIGHUP, and applies those that need no restart.
///
/// A reload applies to open connections too. Long polls that needed a removed token, permission,
/// origin or hostname are rejected; streams and running requests lose their connection, though
/// their work may still be done. A changed per-connection HTTP limit closes each connection after
/// its next response.
extension Daemon {
    /// Reads the files of settings, on a thread of its own.
    ///
    /// Opening a file may take for ever, if it is a pipe or its server is down. Meanwhile the
    /// daemon must respond to SIGTERM.
    private static let reader = DispatchQueue(label: "pingd.settings")

    /// Reads all settings again, and posts the result.
    func readSettings() {
        Self.reader.async {
            [read, post, keyringStore, accessLog, sources = configuration.sources] in
            let saves: Int = keyringStore.saves
            // A rotation of the log must work even if a setting is wrong.
            accessLog.reopen()
            var file: AccessLogFile?
            let result: Result<Configuration, StartFailure> = Result { () throws(StartFailure) in
                let next: Configuration = try read()
                file = try AccessLogFile.open(next.accessLog)
                return next
            }
            var reading = SettingsReading(result: result, keyringSaves: saves, accessLog: file)
            reading.guards = (try? result.get().guards) ?? SiteGuards(in: sources)
            post(.settingsRead(reading))
        }
    }

    /// Applies those changes of settings that need no restart.
    ///
    /// If any setting is wrong, none is applied.
    ///
    /// - Returns: the reason if a setting is wrong, or the node has refused one.
    func reload(
        _ current: inout Configuration,
        _ reading: SettingsReading,
        _ node: Node,
        _ gateway: Gateway
    ) async -> String? {
        var next: Configuration
        do throws(StartFailure) {
            next = try reading.result.get()
            try next.keepCertificates(of: current, running: gateway.traffic?.published)
            try checkRoom(for: next, insteadOf: current, gateway)
            try next.checkReload(from: current)
            if let (problem, remedy) = gateway.traffic?.closing(by: next.published) {
                throw .configuration("the announced " + problem, nextStep: remedy)
            }
            let adoptForwards: () -> Void = try next.prepareForwards(at: gateway)
            try apply(next, to: gateway, insteadOf: current)
            adoptForwards()
        } catch {
            logger.error("nothing was reloaded", metadata: ["reason": "\(error.sentence)"])
            gateway.record(.reloaded(changed: [], failure: error.sentence))
            return error.sentence
        }
        (current.guards, current.files) = (next.guards, next.files)
        accessLog.use(reading.accessLog, logger: logger)
        // The log and the service manager must not report a lockout before it has taken effect.
        await gateway.turned()
        // The node can refuse its keys and tags.
        var refused: Set<Setting.ReloadStep> = [.keys, .tags]
        let keys = await gateway.betweenKeyChanges { [current, next] in
            await reloadKeys(next, insteadOf: current, readAfter: reading.keyringSaves, node)
        }
        current.keyring = keys.formerKeyring
        if keys.isGiven, keys.refusal == nil { refused.remove(.keys) }
        let services: ServiceSettings = next.serviceSettings(runningAs: current)
        // Services that need the room of former tags get it at the second attempt.
        let isWaiting: Bool = gateway.replaceServices(services) != nil
        // Tags that were changed over HTTP stay, unless the configuration has other tags now.
        let hasOtherTags: Bool = next.tags != current.tags
        let ofTags: String? = hasOtherTags ? await adopt(next.tags, gateway) : nil
        if hasOtherTags, ofTags == nil { refused.remove(.tags) }
        let ofServices: String? = isWaiting ? adopt(services, gateway) : nil
        if ofServices != nil { refused.insert(.services) }
        let applied = next.reloadableChanges(from: current, except: refused)
        for setting in applied { setting.copy(next, &current) }
        // A setting that the node has refused is a failure, which a restart does not mend.
        let refusals: Int = next.reloadableChanges(from: current, except: []).count
        gateway.reloadState.needsRestart = next.differences(from: current).count > refusals
        logReload(of: applied, wanted: next, current: current, gateway)
        let failure: String? = reportCertificates(of: next) ?? keys.refusal ?? ofTags ?? ofServices
        gateway.record(.reloaded(changed: applied.map(\.name), failure: failure))
        return failure
    }

    /// Logs what a reload has changed and what needs a restart, and applies the log level.
    func logReload(
        of applied: [Setting],
        wanted next: Configuration,
        current: Configuration,
        _ gateway: Gateway
    ) {
        var logger = logger
        // The new level could hide this line, so it is written first.
        logger.notice(
            "reloaded",
            metadata: [
                "changed": "\(Self.list(applied))",
                "log-level": "\(next.logLevel)",
                "needs-restart": "\(Self.list(next.differences(from: current)))",
            ]
        )
        logger.logLevel = next.logLevel
        if applied.contains(where: { ["http-tls-cert", "public-cert"].contains($0.name) }) {
            warnOfCertificate(of: gateway)
        }
        if applied.contains(where: {
            ["publish", "public-redirect", "public-cert", "public-acme"].contains($0.name)
        }) {
            warnOfPublicFiles(in: next)
        }
        if applied.contains(where: { ["service-register", "http-token-file"].contains($0.name) }) {
            warnOfDeployTokens(in: next)
        }
    }

    /// Reports the end of a reload to those that wait for it, and begins the next one if any.
    func finishReload(_ reloads: inout ReloadQueue, failure: String?, status: String) {
        let requests: [ReloadRequest] = reloads.finish()
        let note: String =
            failure.map { "; the reload failed: " + PrintableText.escaping($0) } ?? ""
        if reloads.isIdle { supervisor.ready(status + note) } else { readSettings() }
        for request in requests { request.answer(failure: failure) }
    }

    /// Gives the node the keys of the settings, if they differ from its own.
    ///
    /// Without a file that the node saves its keys to, the settings know nothing of a rotation.
    /// Then only a change of the settings counts: their old key would cut the node off.
    ///
    /// - Returns: the keyring that the new one is to be compared with, whether the node was given
    ///   keys, and why it has refused them.
    private func reloadKeys(
        _ next: Configuration,
        insteadOf current: Configuration,
        readAfter saves: Int,
        _ node: Node
    ) async -> (formerKeyring: [[UInt8]], isGiven: Bool, refusal: String?) {
        guard let former = keyringStore.path, let path = next.keyringPath, !next.keyring.isEmpty
        else {
            // A running node cannot stop to encrypt: that needs a restart.
            let isChanged: Bool = next.keys != current.keys && !next.keys.isEmpty
            return (current.keyring, isChanged, isChanged ? await adopt(next.keys, node) : nil)
        }
        // The node has saved its keys since the file was read: the old ones would undo that change.
        if path == former, keyringStore.saves != saves { return (next.keyring, false, nil) }
        keyringStore.use(path)
        let live: [[UInt8]] = await node.keys()
        if live.first == next.keys.first, Set(live) == Set(next.keys) {
            return (next.keyring, false, nil)
        }
        return (live, true, await adopt(next.keys, node))
    }

    /// Refuses tags and services that leave no room for each other, or for what the node announces.
    private func checkRoom(
        for next: Configuration,
        insteadOf current: Configuration,
        _ gateway: Gateway
    ) throws(StartFailure) {
        let tags: [UInt8]? = next.tags == current.tags ? nil : next.tags
        let services: ServiceSettings = next.serviceSettings(runningAs: current)
        guard let reason = gateway.refusal(ofTags: tags, beside: services) else { return }
        throw .configuration(quoting: "meta: \(reason)")
    }

    /// Updates the API server, which keeps its address: that address must not become open to all.
    func apply(
        _ next: Configuration,
        to gateway: Gateway,
        insteadOf current: Configuration
    ) throws(StartFailure) {
        var settings = next.gatewaySettings
        settings.listen = current.gatewaySettings.listen
        settings.sqs = current.gatewaySettings.sqs
        settings.proxyPlace = current.gatewaySettings.proxyPlace
        do {
            try gateway.update(settings, publishing: next.published(runningAs: current))
        } catch {
            throw StartFailure(error)
        }
    }

    /// Replaces the node's keys; the first one encrypts.
    ///
    /// - Returns: the reason if the node refused one of them.
    private func adopt(_ keys: [[UInt8]], _ node: Node) async -> String? {
        do throws(KeyError) {
            for key in keys { try await node.addKey(key) }
            if let primary = keys.first { try await node.useKey(primary) }
            for key in await node.keys() where !keys.contains(key) { try await node.removeKey(key) }
            return nil
        } catch {
            logger.error("the keys were not all changed", metadata: ["reason": "\(error)"])
            return "\(error)"
        }
    }

    /// Replaces the node's tags.
    ///
    /// - Returns: the reason if the node refused them.
    private func adopt(_ tags: [UInt8], _ gateway: Gateway) async -> String? {
        switch await gateway.replaceTags(tags) {
        case .told:
            return nil
        case .toldToSome(let reason):
            logger.warning(
                "some members may not have the new tags yet",
                metadata: ["reason": "\(reason)"]
            )
            return nil
        case .refused(let reason):
            logger.error("the tags were not changed", metadata: ["reason": "\(reason)"])
            return reason
        }
    }

    /// Replaces the node's services.
    ///
    /// - Returns: the reason if the node refused them.
    private func adopt(_ services: ServiceSettings, _ gateway: Gateway) -> String? {
        guard let reason = gateway.replaceServices(services) else { return nil }
        logger.error("the services were not changed", metadata: ["reason": "\(reason)"])
        return reason
    }

    private static func list(_ settings: [Setting]) -> String {
        settings.isEmpty ? "nothing" : settings.map(\.name).joined(separator: ",")
    }
}

/// The settings as they were read for a reload.
struct SettingsReading: Sendable {
    let result: Result<Configuration, StartFailure>
    /// `KeyringStore.saves` before the files were read.
    let keyringSaves: Int
    /// The access log that the settings name.
    var accessLog: AccessLogFile?
    /// What the settings ask for, also if they are wrong.
    var guards = SiteGuards()
}
