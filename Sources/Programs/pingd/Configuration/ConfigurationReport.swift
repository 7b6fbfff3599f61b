// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import GatewayTraffic
import TLS
import TextForms

/// Writes what `pingd --check-config` prints.
extension Configuration {
    /// What `--check-config` prints: a configuration file with every setting, and where each value
    /// comes from; secrets are hidden.
    ///
    /// Throws what would end a start on this machine.
    func report(isInUnit: Bool) throws(StartFailure) -> String {
        let remarks = try StartCheck.run(self, isInUnit: isInUnit).map { "# " + $0 }
        let read: [String] = files.paths.count > 1 ? files.paths.map { "# It reads \($0)." } : []
        let lines = Setting.all.map { setting in
            let value = given[setting.name].map { text(of: setting, $0) }
            let line = "\(setting.name): " + (value ?? setting.text(self))
            let entry = line.hasSuffix(" ") ? String(line.dropLast()) : line
            return entry.leftAligned(width: 39) + " # " + remark(on: setting)
        }
        return (["# pingd would run with these settings:"] + read + remarks + lines)
            .joined(separator: "\n")
    }

    /// The value as it was given.
    private func text(of setting: Setting, _ node: SettingNode) -> String {
        let isInvitation: Bool = setting.name == "join" && JoinList.hasSecret(node)
        guard setting.name != "key", !isInvitation else { return "(hidden)" }
        return node.yaml(isList: setting.shape.form == .list) {
            $0.dropFirst().first?.trimmed == SiteRuleKey.requestHeader.rawValue
        }
    }

    private func remark(on setting: Setting) -> String {
        guard let origin = given[setting.name]?.origin else {
            if setting.name == "http", case .passed = http { return "passed to this process" }
            if setting.name == "keyring", let keyringPath { return "default: \(keyringPath)" }
            if setting.name == "reader-timeout" { return "default, which spares durable messages" }
            return setting.isOfProfile ? "default of the profile" : "default"
        }
        switch setting.name {
        case "http-token-file":
            return "\(origin): " + Self.count(httpTokens?.count ?? 0, "token")
        case "http-tls-cert":
            guard let expiry = gateway.identity?.expiry else { return "\(origin)" }
            return "\(origin): valid until \(CertificateError.day(expiry))"
        case "public-cert":
            return "\(origin): " + Self.count(publicFiles.count, "certificate")
        case "keyring":
            return "\(origin): "
                + (newKeyring == nil
                    ? Self.count(keyring.count, "key")
                    : "does not exist; pingd would create it with the key")
        default: return "\(origin)" + (given[setting.name]?.isMixed == true ? ", and others" : "")
        }
    }

    private static func count(_ number: Int, _ noun: String) -> String {
        "\(number) \(noun)" + (number == 1 ? "" : "s")
    }
}
