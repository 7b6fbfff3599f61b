// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayTraffic
import ServiceRouting
import TextForms

/// Reads `--service-allow`, and refuses what would leave a service open by mistake.
enum ServiceRuleText {
    static let setting: String = "service-allow"

    /// Reads texts like `db=web1,api-*,tag:role=app`; those of one service add up.
    static func rules(_ texts: [String]) throws(SettingError) -> [ServiceName: MemberRule] {
        var rules: [ServiceName: MemberRule] = [:]
        for text in texts {
            let (scope, members) = try InstanceScope.pair(text, like: "db=web1,api-*")
            guard scope.id == nil else {
                throw SettingError(
                    "a rule holds for all instances",
                    nextStep: "write \(scope.service)=MEMBERS"
                )
            }
            guard !members.isEmpty else {
                throw SettingError(
                    "the rule for \(scope) names no member",
                    nextStep: "write * to allow all"
                )
            }
            for entry in members.parts(separatedBy: ",").map(\.trimmed) {
                guard rules[scope.service, default: MemberRule()].add(entry) else {
                    throw SettingError(
                        "\(entry.quoted) is not valid",
                        nextStep: "use names, patterns like web-* and tags "
                            + "like tag:role=web, separated by commas"
                    )
                }
            }
        }
        return rules
    }

    /// Splits a variable like `db=web1,web2,admin=ops` before each name of a service.
    static func split(_ text: String) -> [String] {
        var rules: [String] = []
        for item in text.parts(separatedBy: ",").map(\.trimmed) {
            if rules.isEmpty || item.contains("=") && !item.hasPrefix(MemberRule.tagPrefix) {
                rules.append(item)
            } else {
                rules[rules.count - 1] += "," + item
            }
        }
        return rules
    }

    /// Why a rule seems to be for the wrong name; `nil` if none does.
    static func mistake(in settings: ServiceSettings) -> String? {
        let known = Set<ServiceName>(settings.definitions.map(\.name))
        let unruled: [String] = known.subtracting(settings.rules.keys).map(\.text).sorted()
        let mayRegister: Bool = !settings.registrable.isEmpty
        for name in settings.rules.keys.sorted() where !known.contains(name) {
            let limit: Int = min(2, name.text.utf8.count / 2)
            if let nearest = Spelling.nearest(to: name.text, among: unruled, atMost: limit) {
                return "this node has no service \(name); did you mean \(nearest)?"
                    + (mayRegister ? " If not, give \(nearest) a rule too" : "")
            }
            guard mayRegister else {
                return "this node has no service \(name); give the rule to the nodes that have it"
            }
        }
        return nil
    }
}
