// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import ServiceRouting

/// Finds what the history should say about a change of this node's instances.
extension InstanceTable {
    /// The instances of the settings begin and end with a reload, which has an entry of its own.
    func changes(since former: InstanceTable) -> [NodeChange] {
        let present: [NodeChange] = all.filter { $0.drain != .removed && $0.name != .upstream }
            .compactMap { $0.change(since: former[$0.name]) }
        let ended: [LocalInstance] = former.all.filter {
            $0.isRegistered && $0.servedSince != nil && $0.drain != .removed && $0.replacedBy == nil
                && self[$0.name].map { $0.drain == .removed } ?? true && !hasSuccessor(of: $0)
        }
        return present
            + ended.map {
                .ended(service: $0.name.service.text, instance: $0.id, version: $0.version)
            }
    }

    /// An instance without requests is gone in the very step that replaces it.
    private func hasSuccessor(of instance: LocalInstance) -> Bool {
        instances(of: instance.name.service).contains {
            $0.replaces && $0.number > instance.number && $0.servedSince != nil
        }
    }
}

extension LocalInstance {
    fileprivate var replaces: Bool { serving.registration?.replaces == true }

    fileprivate var id: String { name.id == .standard ? "" : name.id.text }

    /// The tags, behind the id if a person has chosen that.
    fileprivate var version: String? {
        let isGenerated: Bool = id.isEmpty || id.hasPrefix("run-") || id.hasPrefix("deploy-")
        let words: [String] = (isGenerated ? [] : [id]) + serving.definition.tags
        return words.isEmpty ? nil : words.joined(separator: " ")
    }

    private var isDrainedByOperator: Bool {
        if case .asked = drain { !isOutForStop } else { false }
    }

    fileprivate func change(since former: LocalInstance?) -> NodeChange? {
        let service: String = name.service.text
        let isNew: Bool =
            isRegistered && !serving.isRestored && servedSince != nil && former?.servedSince == nil
        let hasMoved: Bool =
            former.map { $0.serving.definition.url != serving.definition.url } ?? false
        if isNew || hasMoved {
            let isRelease: Bool = replaces || !serving.definition.tags.isEmpty
            return .started(service: service, instance: id, version: version, isRelease: isRelease)
        }
        if let version, replaces, former?.replaces == false, former?.servedSince != nil {
            return .tookOver(service: service, version: version)
        }
        guard let former, isDrainedByOperator != former.isDrainedByOperator else { return nil }
        if isDrainedByOperator { return .drained(service: service, instance: id, version: version) }
        return drain == nil ? .resumed(service: service, instance: id, version: version) : nil
    }
}
