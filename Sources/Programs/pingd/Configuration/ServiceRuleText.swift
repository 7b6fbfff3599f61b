// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayTraffic
import ServiceRouting
import TextForms

/// Reads `--service-allow`, and refuses what would leave a service open by mistake.
enum ServiceRuleText {
    static let setting: String = "service-allow"

    /// A variable is like `db=web1,api-*,tag:role=app,admin=ops`.
    static let kind: SettingKind<[ServiceName: MemberRule]> = .map(
        "name=members",
        like: "db=web1",
        commas: .before { $0.contains("=") && !$0.hasPrefix(MemberRule.tagPrefix) },
        rules
    )

    /// The items of one service add up.
    private static func rules(_ node: SettingNode) throws(SettingError) -> [ServiceName: MemberRule]
    {
        var rules: [ServiceName: MemberRule] = [:]
        _ = try node.pairs { key, members throws(SettingError) in
            guard !key.isEmpty || !members.isEmpty else { throw .empty }
            let service: ServiceName = try InstanceScope(key).whole(like: "MEMBERS")
            guard !members.isEmpty else {
                let problem: String = "the rule for \(service) names no member"
                throw SettingError(problem, nextStep: "write * to allow all")
            }
            for entry in members.parts(separatedBy: ",").map(\.trimmed) {
                guard rules[service, default: MemberRule()].add(entry) else {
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
