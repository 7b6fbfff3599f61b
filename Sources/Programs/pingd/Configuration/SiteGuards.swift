// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import TextForms
import YAMLText

/// The guards of sites that the files ask for, even if they cannot be loaded.
///
/// A refused reload keeps the old rules. The operator may then take a site for guarded that is not.
struct SiteGuards: Sendable {
    /// Each is a place, a key and its items.
    private var rules: Set<[String]> = []
    /// How often the files whose rules cannot be read have a guard's key.
    private var mentions: Int = 0

    init(_ sites: SettingNode? = nil) { add(sites) }

    init(in sources: [String]) {
        for path in (try? ConfigurationFiles.files(in: sources)) ?? [] {
            add((try? SettingFile.text(path, limitBytes: ConfigurationFile.limitBytes).text) ?? "")
        }
    }

    private mutating func add(_ text: String) {
        do {
            guard case .mapping(let settings)? = try YAMLReader.document(text)?.content,
                let yaml = settings.first(where: { $0.key.text == SiteRuleText.setting })?.value
            else { return }
            add(try SiteRuleText.kind.shape.node(of: yaml, line: 0) { _ in .standard })
        } catch {
            let words = text.textLines.flatMap {
                $0.part(before: "#").split { $0.isWhitespace || "{,".contains($0) }
            }
            mentions += words.count {
                $0.hasSuffix(":") && SiteRuleKey(rawValue: String($0.dropLast()))?.isOfGuard == true
            }
        }
    }

    /// An unknown key may be a mistyped guard.
    private mutating func add(_ sites: SettingNode?) {
        for site in sites?.children ?? [] {
            for entry in site.children where SiteRuleKey(rawValue: entry.key)?.isOfGuard != false {
                rules.insert([site.key, entry.key] + entry.texts)
            }
        }
    }

    /// Whether a place has lost the key of a guard.
    func lack(any former: SiteGuards) -> Bool {
        !Set(former.rules.map { $0.prefix(2) }).isSubset(of: rules.map { $0.prefix(2) })
    }

    func exceed(_ running: SiteGuards) -> Bool {
        !rules.isSubset(of: running.rules) || rules.count + mentions > running.rules.count
    }
}
