// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import ServiceRouting
import TextForms

/// `pingctl services`: the applications beside the members.
struct ServicesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "services",
        abstract: "Shows the cluster's services, and manages a node's instances.",
        discussion: """
            A member provides a service if its pingd has --service NAME=ADDRESS, or if an instance \
            was registered there with pingctl services add or pingctl run.

            EXAMPLES
              pingctl services
              pingctl services api
              pingctl services drain api
              pingctl services resume api
              pingctl services add api/v2 http://127.0.0.1:3002 --replace
            """,
        subcommands: [
            ListServicesCommand.self, DrainCommand.self, ResumeCommand.self,
            AddInstanceCommand.self, RemoveInstanceCommand.self, RetireServiceCommand.self,
        ],
        defaultSubcommand: ListServicesCommand.self
    )
}

/// `pingctl services list`: GET /services.
struct ListServicesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows the instances of all services, or of one.",
        discussion: """
            ADDRESS is where other machines can reach the application directly. INSTANCE, WEIGHT, \
            TAGS and NOTE appear if any instance has them, or with -o wide. If you specify a \
            service that has no healthy instance, the exit code is 1.

            RATE, ERRORS and P99 appear if there were requests in the last minute. They cover all \
            members that proxy requests; ? means unknown. P99 is the 99th percentile of the time \
            to first byte. 4XX appears if at least 20% of an instance's responses are 4xx, or with \
            -o wide.

            EXAMPLES
              pingctl services list
              pingctl services list api -o json
            """
    )
    static let acceptsNodeOption: Bool = true

    @Argument(help: ArgumentHelp("Name of a service. (default: all)", valueName: "service"))
    var name: String?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard let name else {
            let answer = try node.ask("/services", for: ServicesBody.self)
            Self.show(answer.body.services, answer.bytes, listing: "services", node, session)
            Self.report(answer.body.notKnown, session.console)
            return answer.body.complete == false ? Self.reportAlone(session.console) : .done
        }
        let answer = try node.ask(
            "/services/" + PercentEncoding.encode(name),
            for: ServiceBody.self
        )
        Self.show([answer.body], answer.bytes, listing: "instances", node, session)
        Self.report(answer.body.notKnown, session.console)
        if answer.body.complete == false { return Self.reportAlone(session.console) }
        return answer.body.healthy > 0 ? .done : .no
    }

    private static func reportAlone(_ console: Console) -> ExitStatus {
        console.complain(
            "the node has not found its cluster, so instances may be missing; see pingctl status"
        )
        return .partly
    }

    /// Asks for the statistics of requests only if a table is shown.
    private static func show(
        _ services: [ServiceBody],
        _ bytes: [UInt8],
        listing field: String,
        _ node: NodeClient,
        _ session: CommandContext
    ) {
        var traffic = TrafficColumns(nil)
        session.show(bytes, listing: field) {
            if !services.isEmpty {
                traffic = TrafficColumns(try? node.ask("/traffic", for: TrafficBody.self).body)
            }
            return InstanceRows.text(services, session.console, traffic: traffic)
        }
        for remark in traffic.remarks(on: services) { session.console.complain(remark) }
    }

    /// Names the members whose latest instances the node lacks.
    private static func report(_ notKnown: [String]?, _ console: Console) {
        guard let notKnown else { return }
        console.complain(
            "the latest instances of \(notKnown.joined(separator: ", ")) are not known"
        )
    }
}

/// Instances as rows for people.
enum InstanceRows {
    private static let header: [String] = [
        "SERVICE", "MEMBER", "HEALTH", "SINCE", "ADDRESS", "REASON", "INSTANCE", "WEIGHT", "TAGS",
        "NOTE",
    ]
    private static let basicColumns: Int = 6

    static func text(_ instances: [InstanceBody], of service: String, _ console: Console) -> String
    {
        text([ServiceBody(name: service, healthy: 0, instances: instances)], console)
    }

    static func text(_ services: [ServiceBody], _ console: Console, traffic: TrafficColumns? = nil)
        -> String
    {
        let wantsAll: Bool = console.layout.isWide || !console.layout.columns.isEmpty
        let hasAll: Bool =
            wantsAll || services.contains { $0.instances.contains(where: hasDetails) }
        let count: Int = hasAll ? header.count : basicColumns
        let figures: TrafficColumns? =
            wantsAll || traffic?.hasRequests(to: services) == true ? traffic : nil
        let added: [String] = figures?.header(for: services, wantsAll: wantsAll) ?? []
        let rows: [[Table.Cell]] = services.flatMap { service in
            service.instances.map { instance -> [Table.Cell] in
                let last = (figures?.cells(instance, of: service.name) ?? []).prefix(added.count)
                return row(instance, of: service.name).prefix(count) + last.map { Table.Cell($0) }
            }
        }
        // A narrow terminal does without empty columns, and then without SINCE and ADDRESS.
        let empty: [Int] = (0..<count).filter { column in rows.allSatisfy { $0[column] == "" } }
        return console.table(
            Array(header.prefix(count)) + added,
            dispensable: hasAll || figures != nil ? empty + [3, 4] : [],
            rows
        )
    }

    private static func hasDetails(_ instance: InstanceBody) -> Bool {
        instance.id != nil || instance.note != nil || instance.tags?.isEmpty == false
            || ![nil, ServiceOffer.standardWeight].contains(instance.weight)
    }

    private static func row(_ instance: InstanceBody, of service: String) -> [Table.Cell] {
        let rest: [String?] = [
            instance.address, instance.reason, instance.id, instance.weight?.description,
            instance.tags?.joined(separator: ","), instance.note,
        ]
        let first: [Table.Cell] = [
            "\(service)", "\(instance.member)", "\(instance.health)",
            Table.Cell(time: instance.since),
        ]
        return first + rest.map { Table.Cell($0 ?? "") }
    }
}
