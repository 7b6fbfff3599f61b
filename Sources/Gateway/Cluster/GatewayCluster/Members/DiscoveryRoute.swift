// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
import MemberTraits
import Memberlist
import ServiceRouting
import TextForms

/// `GET /sd/prometheus`: members as Prometheus's `http_sd_config` reads them, one group of one
/// target for each.
///
/// A member that died stays a target, so that Prometheus can say that it is down; but not
/// at an address that another member has taken, whose metrics it would get. Prometheus replaces
/// its targets with each 200, and keeps them after an error.
package struct DiscoveryRoute: Sendable {
    let roster: Roster
    let server: ServerReference

    package init(roster: Roster, server: ServerReference) {
        self.roster = roster
        self.server = server
    }

    package func add(to router: inout Router) {
        router.on(.get, "/sd/prometheus", for: .status, respond: targets)
    }

    private func targets(_ request: Request) throws(Problem) -> Response {
        let query = try DiscoveryQuery(request.query)
        let snapshot = try roster.complete()
        let service: [String: [ServiceInstance]]? = try instances(query)?.byMember
        let writer = MemberWriter(server)
        let displaced = Self.displacedMembers(of: snapshot, query, writer)
        var json = JSONWriter(capacity: 64 + 256 * snapshot.members.count)
        json.openArray()
        for member in snapshot.members where query.includes(member) {
            guard !displaced.contains(member.name), !member.address.isEmpty else { continue }
            let instances: [ServiceInstance?] = service.map { $0[member.name] ?? [] } ?? [nil]
            guard !instances.isEmpty else { continue }
            let metadata = MemberMetadata(member.metadata)
            let isSelf = snapshot.isLocal(member)
            // With a port, all instances of a member would be the same target.
            let best: ServiceInstance? = instances.first { $0?.health == .healthy } ?? instances[0]
            for instance in query.port == nil ? instances : [best] {
                let target =
                    query.port.map { "\(HostPort(authority: member.address).host):\($0)" }
                    ?? (service == nil
                        ? writer.http(of: member, isSelf: isSelf, metadata) : instance?.address)
                guard let target, !target.hasPrefix("unix:") else { continue }
                json.openObject()
                json.key("targets")
                json.openArray()
                json.string(target)
                json.closeArray()
                json.key("labels")
                let speaksTLS =
                    instance.map { $0.offer.scheme == .https }
                    ?? (isSelf ? writer.speaksTLS : metadata?.speaksTLS == true)
                let scheme = query.port == nil && speaksTLS ? [("__scheme__", "https")] : []
                write(labels(of: member, metadata, instance) + scheme, to: &json)
                json.closeObject()
            }
        }
        json.closeArray()
        return Response(json: json)
    }

    /// Refuses while targets would be missing; `nil` for a query without a service.
    private func instances(_ query: DiscoveryQuery) throws(Problem) -> [ServiceInstance]? {
        guard let name = query.service else { return nil }
        let catalog: ServiceCatalog = try roster.services()
        let service: Service = try catalog.listed(name)
        guard catalog.knowsMembers(of: service.name),
            query.port != nil
                || !service.instances.contains(where: { $0.isSummary && $0.member.isPresent })
        else { throw catalog.notKnown(service.name) }
        return service.instances
    }

    private static func displacedMembers(
        of snapshot: MemberSnapshot,
        _ query: DiscoveryQuery,
        _ writer: MemberWriter
    ) -> Set<String> {
        guard !snapshot.members.allSatisfy(\.isPresent) else { return [] }
        let displaced = snapshot.displacedMembers(at: \.address)
        guard query.port == nil else { return displaced }
        return displaced.union(
            snapshot.displacedMembers { member in
                let metadata = MemberMetadata(member.metadata)
                return writer.http(of: member, isSelf: snapshot.isLocal(member), metadata)
            }
        )
    }

    private func labels(
        of member: Member,
        _ metadata: MemberMetadata?,
        _ instance: ServiceInstance?
    ) -> [(name: String, value: String)] {
        var labels = [
            ("name", member.name), ("state", member.state.rawValue), ("address", member.address),
        ]
        if let instance {
            labels += [("service", instance.offer.name.text), ("health", instance.health.rawValue)]
            if let id = instance.offer.id { labels.append(("instance", id.text)) }
            // The outer commas let a rule match `.*,v2,.*`, wherever the tag stands.
            let tags: String = instance.offer.tags.joined(separator: ",")
            if !tags.isEmpty { labels.append(("instance_tags", ",\(tags),")) }
        }
        for tag in metadata?.tags ?? [] where !ReservedTag.contains(tag.key) {
            labels.append(("tag_" + Self.labelName(tag.key), tag.text))
        }
        return labels.map { ("__meta_pingd_" + $0, $1) }
    }

    /// The characters that Prometheus allows in names of labels; an underscore for any other.
    private static func labelName(_ key: String) -> String {
        String(
            key.unicodeScalars.map { scalar in
                switch scalar {
                case "a"..."z", "A"..."Z", "0"..."9": Character(scalar)
                default: "_"
                }
            }
        )
    }

    private func write(_ labels: [(name: String, value: String)], to json: inout JSONWriter) {
        var written: Set<String> = []
        json.openObject()
        // Two tags may have the same label: `a-b` and `a.b`. The first one counts.
        for label in labels where written.insert(label.name).inserted {
            json.key(label.name)
            json.string(label.value)
        }
        json.closeObject()
    }
}

/// The parameters of `GET /sd/prometheus`: a port, and the filters of `GET /members`.
struct DiscoveryQuery {
    private var filter = MemberFilter.all
    /// `nil` for the members' own HTTP APIs.
    private(set) var port: UInt16?
    /// The service whose instances are the targets.
    let service: String?

    init(_ query: Query) throws(Problem) {
        service = try query.single("service")
        for pair in query.pairs where pair.name != "port" && pair.name != "service" {
            guard try filter.add(pair) else {
                throw .unknownParameter(pair.name, known: ["port", "service"] + MemberFilter.names)
            }
        }
        guard let text = try query.single("port") else { return }
        port = UInt16(digits: text)
        guard port ?? 0 > 0 else {
            throw .invalidRequest(field: "port", reason: "port must be a number from 1 to 65535.")
        }
    }

    /// Members that left on purpose are only included if their state is named.
    func includes(_ member: Member) -> Bool {
        filter.includes(member) && (member.state != .left || filter.namesStates)
    }
}
