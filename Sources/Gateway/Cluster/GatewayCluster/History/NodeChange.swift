// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import TextForms

/// Something that an operator, a deploy or a renewal has changed at this node.
package enum NodeChange: Sendable {
    /// An instance has become healthy; `version` is what its id and its tags say, if anything.
    ///
    /// `isRelease` is false if the version may only name one of several instances side by side.
    case started(service: String, instance: String, version: String?, isRelease: Bool)
    /// An instance that had started beside the others has replaced them.
    case tookOver(service: String, version: String)
    case ended(service: String, instance: String, version: String?)
    case drained(service: String, instance: String, version: String?)
    case resumed(service: String, instance: String, version: String?)
    /// The names of the settings that were applied, and why others were not.
    case reloaded(changed: [String], failure: String?)
    /// All sites that are in maintenance now; it is recorded only if they differ from the last.
    case maintenance(sites: [String])
    case certificate(host: String, until: String)
    case primaryKey(id: String)
}

extension MemberHistory {
    /// Deploys that are searched for an earlier one of a version.
    private static let deployMemory: Int = 200

    /// Adds a change at this node, which has this name; call this on the gossip thread.
    func record(_ change: NodeChange, of name: String, _ node: Member?) {
        var words: (type: HistoryType, text: String)
        var (service, version): (String?, String?) = (nil, nil)
        func label(_ name: String, _ instance: String, _ named: String?) -> String {
            (service, version) = (name, named)
            return named.map { "\(name) \($0)" }
                ?? (instance.isEmpty ? name : "\(name)/\(instance)")
        }
        switch change {
        case .started(let name, let instance, let named, let isRelease):
            words = (.deploy, "runs \(label(name, instance, named))")
            let earlier: [String?] = deploys(of: name).map(\.version)
            guard let named, case let former?? = earlier.last, former != named else { break }
            let isBack: Bool = isRelease && earlier.contains(named)
            words = (
                isBack ? .rollBack : .deploy,
                words.text + "\(isBack ? " again" : ""), after \(former)"
            )
        case .tookOver(let name, let named):
            let earlier: [HistoryEntryBody] = deploys(of: name)
            guard earlier.last?.type == HistoryType.deploy.rawValue,
                earlier.reversed().drop(while: { $0.version == named })
                    .contains(where: { $0.version == named })
            else { return }
            (service, version) = (name, named)
            words = (.rollBack, "has rolled \(name) back to \(named)")
        case .ended(let name, let instance, let named):
            words = (.instanceEnd, "no longer runs \(label(name, instance, named))")
        case .drained(let name, let instance, let named):
            words = (.drain, "has drained \(label(name, instance, named))")
        case .resumed(let name, let instance, let named):
            words = (.resume, "has resumed \(label(name, instance, named))")
        case .reloaded(let changed, nil):
            let rest: String =
                changed.isEmpty
                ? "nothing has changed" : "changed: \(changed.joined(separator: ", "))"
            words = (.reload, "has reloaded its settings; \(rest)")
        case .reloaded(let changed, let failure?):
            let rest: String =
                changed.isEmpty ? "" : "; changed: \(changed.joined(separator: ", "))"
            words = (.reloadFailed, "has failed to reload: \(failure.cut(toBytes: 1_024))\(rest)")
        case .maintenance(let sites):
            words = (
                .maintenance, "has \(sites.isEmpty ? "no site" : sites.inWords) in maintenance"
            )
            let former: String? = entries(of: [.maintenance], limit: 1).last?.summary
            guard former.map({ $0 != "\(name) \(words.text)." }) ?? !sites.isEmpty else { return }
        case .certificate(let host, let until):
            words = (.certificate, "has obtained a certificate for \(host), valid until \(until)")
        case .primaryKey(let id): words = (.keyRotation, "encrypts with the key \(id) now")
        }
        append(words.type, of: name) { number, at in
            var body = HistoryEntryBody(
                number: number,
                at: at,
                type: words.type.rawValue,
                member: name,
                address: node?.address ?? "",
                incarnation: node?.incarnation ?? 0,
                cause: nil,
                summary: "\(name) \(words.text)\(words.text.hasSuffix("?") ? "" : ".")",
                evidence: []
            )
            (body.service, body.version) = (service, version)
            return body
        }
    }

    private func deploys(of service: String) -> [HistoryEntryBody] {
        entries(of: [.deploy, .rollBack], limit: Self.deployMemory).filter { $0.service == service }
    }

    /// The newest entries of these types, the oldest first.
    private func entries(of types: Set<HistoryType>, limit: Int) -> [HistoryEntryBody] {
        page(HistoryFilter(types: types, limit: limit)).entries.compactMap {
            try? HistoryEntryBody(json: $0.json)
        }
    }
}

extension NodeAccess {
    /// Adds a change to this node's history, in a moment; any thread may call this.
    package func record(_ change: NodeChange) {
        node.perform { [roster] in
            roster.history.record(change, of: roster.localName, roster.localMember)
        }
    }
}
