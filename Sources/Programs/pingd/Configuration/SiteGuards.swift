// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import TextForms
import YAMLText

/// The guards of sites that a file asks for, even if it cannot be loaded.
///
/// A refused reload keeps the old rules. The operator may then take a site for guarded that is not.
struct SiteGuards: Sendable {
    /// The rules as `SiteRuleText` reads them.
    private var rules: Set<String> = []
    /// How often a file that is no YAML has a guard's key.
    private var mentions: Int = 0

    init() {}

    /// An unknown key may be a mistyped guard.
    init(_ texts: [String]) {
        rules = Set(texts.filter { SiteRuleKey(rawValue: Self.key(of: $0))?.isOfGuard != false })
    }

    init(inFileAt path: String?) {
        self.init()
        guard let path, let text = try? ConfigurationFile.read(path).text else { return }
        guard case .mapping(let settings)? = (try? YAMLReader.document(text))?.content else {
            let words = text.split(separator: "\n").map { $0.part(before: "#") }.joined(
                separator: " "
            )
            .split { $0.isWhitespace || "{,".contains($0) }
            mentions = words.count {
                $0.hasSuffix(":") && SiteRuleKey(rawValue: String($0.dropLast()))?.isOfGuard == true
            }
            return
        }
        switch settings.first(where: { $0.key.text == SiteRuleText.setting })?.value.content {
        case .mapping(let sites):
            self = SiteGuards(SiteRuleText.texts(of: sites)?.map(\.text) ?? [])
        case .sequence(let items): self = SiteGuards(items.compactMap(\.text))
        default: break
        }
    }

    func exceed(_ running: SiteGuards) -> Bool {
        let keys = Set<String>(running.rules.map { $0.part(before: "=") })
        return !rules.isSubset(of: running.rules) || mentions > keys.count
    }

    private static func key(of text: String) -> String {
        text.trimmed.parts(separatedBy: " ", atMost: 2).last?.part(before: "=").trimmed ?? ""
    }
}
