// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl services`: the applications beside the members.
struct ServicesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "services",
        abstract: "Shows the services of the cluster, and takes an instance out or puts it back.",
        discussion: """
            A member has a service if its pingd has --service NAME=ADDRESS.

            EXAMPLES
              pingctl services
              pingctl services api
              pingctl services drain api
              pingctl services resume api
            """,
        subcommands: [ListServicesCommand.self, DrainCommand.self, ResumeCommand.self],
        defaultSubcommand: ListServicesCommand.self
    )
}

/// `pingctl services list`: GET /services.
struct ListServicesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows the instances of all services, or of one.",
        discussion: """
            ADDRESS is where other machines reach the application without the proxy. If you name \
            a service and it has no healthy instance, the exit code is 1.

            EXAMPLES
              pingctl services list
              pingctl services list api -o json
            """
    )
    static let isRelayed: Bool = true

    @Argument(help: ArgumentHelp("Name of a service. (default: all)", valueName: "service"))
    var name: String?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard let name else {
            let answer = try node.askRecent("/services", for: ServicesBody.self)
            session.show(answer.bytes, listing: "services") {
                InstanceTable.text(answer.body.services, session.console)
            }
            return .done
        }
        let answer = try node.askRecent(
            "/services/" + PercentEncoding.encode(name),
            for: ServiceBody.self
        )
        session.show(answer.bytes, listing: "instances") {
            InstanceTable.text([answer.body], session.console)
        }
        return answer.body.healthy > 0 ? .done : .no
    }
}

/// `pingctl services drain`: POST /services/{name}/drain.
struct DrainCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "drain",
        abstract: "Takes the node's instance of a service out, and waits for its open requests.",
        discussion: """
            The instance stays out until pingctl services resume, or until pingd restarts. If \
            requests are still open after --wait, the exit code is 2.

            EXAMPLES
              pingctl services drain api
              pingctl services drain api --wait 2m
            """
    )

    @Argument(help: ArgumentHelp("Name of the service.", valueName: "service"))
    var name: String

    @Option(
        help: ArgumentHelp(
            "How long to wait for open requests. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration = .seconds(30)

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let body = try InstanceTable.change(name, "drain", wait, node, session)
        guard body.instance.health == "draining" else {
            session.console.complain("the instance was put back while it was draining")
            return .no
        }
        guard body.open > 0 else { return .done }
        let requests = body.open == 1 ? "1 request is" : "\(body.open) requests are"
        session.console.complain("\(requests) still open after \(wait.text)")
        return .partly
    }
}

/// `pingctl services resume`: POST /services/{name}/resume.
struct ResumeCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "resume",
        abstract: "Puts the node's instance of a service back, and waits until it is healthy.",
        discussion: """
            The instance gets requests as soon as it passes its check. If it is not healthy after \
            --wait, it stays resumed, and the exit code is 2.

            EXAMPLES
              pingctl services resume api
            """
    )

    @Argument(help: ArgumentHelp("Name of the service.", valueName: "service"))
    var name: String

    @Option(
        help: ArgumentHelp(
            "How long to wait for a good check. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration = .seconds(30)

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let health = try InstanceTable.change(name, "resume", wait, node, session).instance.health
        guard health != "healthy" else { return .done }
        guard health != "draining" else {
            session.console.complain("the instance was taken out again")
            return .no
        }
        session.console.complain("the instance is resumed, but not healthy after \(wait.text)")
        return .partly
    }
}

/// Instances as rows for people.
private enum InstanceTable {
    static func text(_ services: [ServiceBody], _ console: Console) -> String {
        let rows: [[Table.Cell]] = services.flatMap { service in
            service.instances.map { instance in
                [
                    "\(service.name)", "\(instance.member)", "\(instance.health)",
                    Table.Cell(time: instance.since), "\(instance.address ?? "")",
                    "\(instance.reason ?? "")",
                ]
            }
        }
        return console.table(["SERVICE", "MEMBER", "HEALTH", "SINCE", "ADDRESS", "REASON"], rows)
    }

    /// Drains or resumes the node's instance, and shows it.
    static func change(
        _ name: String,
        _ action: String,
        _ wait: Duration,
        _ node: GatewayClient,
        _ session: CommandContext
    ) throws(PingctlError) -> DrainBody {
        let target = "/services/\(PercentEncoding.encode(name))/\(action)?timeout=\(wait.text)"
        let answer = try node.askRecent(
            target,
            uploading: .nothing,
            for: DrainBody.self,
            // The node then needs up to a second to tell the members.
            waiting: wait + .seconds(1)
        )
        let service = ServiceBody(
            name: answer.body.service,
            healthy: 0,
            instances: [answer.body.instance]
        )
        session.show(answer.bytes) { text([service], session.console) }
        return answer.body
    }
}
