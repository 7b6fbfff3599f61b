// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import GatewayTraffic

/// Compares a reloaded configuration with the one that runs.
extension Configuration {
    /// Refuses to take over what would open the API of a running node by accident.
    ///
    /// A file can be empty because its disk is full, or because it is just being written.
    func checkReload(from former: Configuration) throws(StartFailure) {
        if httpTokens == nil, former.httpTokens != nil {
            throw .configuration(
                "http-token-file is no longer set",
                nextStep: "to allow clients without a token, restart pingd"
            )
        }
        guard isObserver == former.isObserver else {
            throw .configuration(
                "observe was added or removed",
                nextStep: "that needs a restart of pingd"
            )
        }
        try checkReloadOfTLS(from: former)
        try checkReloadOfPublic(from: former)
        if let file = files.empty.subtracting(former.files.empty).min(),
            let step = opening(of: former)
        {
            throw .configuration("\(file) has become empty", nextStep: step)
        }
        if let key = givenKey, key != former.givenKey, !keyring.isEmpty, !keyring.contains(key) {
            throw refusalOfNewKey
        }
        // With another key the node would lose its cluster.
        if let path = newKeyring, keys != former.keys {
            throw .configuration("the keyring \(path) no longer exists", nextStep: "restore it")
        }
    }

    /// How to say on purpose what these settings open; `nil` if they open nothing.
    private func opening(of former: Configuration) -> String? {
        if !gateway.allowed.isSubset(of: former.gateway.allowed) {
            return "to permit everything, write http-allow: [read, send, operate]"
        }
        if !Set(former.services.rules.keys).isSubset(of: services.rules.keys) {
            return "to open a service to all members, write service-allow: NAME=*"
        }
        let isSplit: Bool = files.paths.count > 1
        return isSplit && guards.lack(any: former.guards)
            ? "to drop its access rules, delete it" : nil
    }

    /// The changed settings that a reload applies, without those of the `refused` steps.
    func reloadableChanges(
        from former: Configuration,
        except refused: Set<Setting.ReloadStep>
    ) -> [Setting] {
        // A running API goes on to speak TLS, or not to.
        let togglesTLS: Bool = (tls.certificate == nil) != (former.tls.certificate == nil)
        let fixed: [String] = togglesTLS ? TLSSettings.settings.map(\.name) : []
        return differences(from: former).filter { setting in
            setting.reloads && !fixed.contains(setting.name)
                && setting.reloadStep.map(refused.contains) != true
        }
    }

    /// The settings whose values differ, in the order of `Setting.all`.
    func differences(from other: Configuration) -> [Setting] {
        Setting.all.filter { setting in
            guard !setting.agrees(self, other) else { return false }
            // If the profile has changed, only the profile is listed, and not each of its defaults.
            return !setting.isOfProfile || given[setting.name] != nil
                || other.given[setting.name] != nil
        }
    }
}
