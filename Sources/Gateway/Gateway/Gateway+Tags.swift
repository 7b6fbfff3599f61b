// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayCluster
import GatewayDNS
import GatewayRequests
package import GatewayTraffic
import JSONText
import Memberlist

/// The tags of the configuration, which a reload may change.
extension Gateway {
    private static let noNode = "Only a member of a cluster has tags."

    /// Why the node cannot have these tags, a JSON object or nothing; `nil` if it can.
    ///
    /// Without `tags` the present ones count. `own` are the services that must fit beside them.
    package func refusal(ofTags tags: [UInt8]?, beside own: ServiceSettings = ServiceSettings())
        -> String?
    {
        guard let metadata = core.node?.metadata else { return Self.noNode }
        do throws(Problem) {
            var next = metadata.present
            next.services = own.initialTag
            _ = try next.replacingTags(
                with: .object(tags.map { OwnMetadata($0).tags } ?? next.tags)
            )
            return nil
        } catch {
            return error.body.detail
        }
    }

    /// Replaces the node's tags by these, a JSON object or nothing, and tells the cluster.
    package func replaceTags(_ tags: [UInt8]) async -> TagsOutcome {
        guard let metadata = core.node?.metadata else { return .refused(Self.noNode) }
        let wanted = JSONTree.object(OwnMetadata(tags).tags)
        return await withCheckedContinuation { continuation in
            do throws(Problem) {
                try metadata.change(
                    timeout: .seconds(10),
                    { present throws(Problem) in try present.replacingTags(with: wanted) },
                    completion: { continuation.resume(returning: TagsOutcome($1)) }
                )
            } catch {
                continuation.resume(returning: .refused(error.body.detail))
            }
        }
    }
}

/// The services of the configuration, which a reload may change.
extension Gateway {
    /// Replaces the node's services; returns why it keeps the former ones.
    package func replaceServices(_ settings: ServiceSettings) -> String? {
        let member: Member? = core.node?.access.roster.localMember
        var settings: ServiceSettings = settings
        settings.memberHost = member?.host
        settings.listeners += listeners.map(\.address)
        settings.listeners += [
            core.dns.map { "\($0.address)" }, member?.address,
        ].compactMap(\.self)
        do throws(Problem) {
            try traffic?.adopt(settings)
            return nil
        } catch {
            return error.body.detail
        }
    }

    /// Ends the part of the start in which every early request waits; see `Startup`.
    package func notePrepared() { core.roster.notePrepared() }

    /// `nil` for an observer.
    package var traffic: TrafficFeature? { core.node?.traffic }
}
