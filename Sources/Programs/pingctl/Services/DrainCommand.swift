// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl services drain`: POST /services/{name}/drain.
struct DrainCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "drain",
        abstract: "Takes the node's instances of a service out of rotation, and drains them.",
        discussion: """
            The instances get no new requests until you run pingctl services resume, or pingd \
            restarts. If requests are still in flight after --wait, the exit code is 2. Forwarded \
            TCP connections are reset at that point, unless --end-streams sets a different time.

            EXAMPLES
              pingctl services drain api
              pingctl services drain api --wait 1m
              pingctl services drain api/blue --persist --end-streams 10s
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the service, or NAME/ID of one instance.", valueName: "service")
    )
    var name: InstanceArgument

    @Option(
        help: ArgumentHelp(
            "How long to wait for in-flight requests. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration = .seconds(30)

    @Flag(help: "Stay drained after pingd restarts. Needs pingd --data-dir.")
    var persist: Bool = false

    @Option(
        help: ArgumentHelp(
            "Close WebSockets and event streams after this time. (default: never)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var endStreams: Duration?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let query = QueryText(["persist": persist ? "true" : nil, "endStreams": endStreams?.text])
        let body: DrainBody = try node.change(name, "drain", query, wait, session)
        guard body.instance.health == "draining" else {
            session.console.complain("the instance was put back while it was draining")
            return .no
        }
        guard body.open > 0 else { return .done }
        session.console.complain(Self.sentence(open: body.open, after: wait))
        return .partly
    }

    static func sentence(open: Int, after wait: Duration) -> String {
        (open == 1 ? "1 request is" : "\(open) requests are") + " still open after \(wait.text)"
    }
}

/// `pingctl services resume`: POST /services/{name}/resume.
struct ResumeCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "resume",
        abstract: "Puts drained instances back into rotation, and waits until they are healthy.",
        discussion: """
            An instance receives requests as soon as it passes its health check. If it is not \
            healthy after --wait, it stays resumed, and the exit code is 2.

            EXAMPLES
              pingctl services resume api
              pingctl services resume api/blue
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the service, or NAME/ID of one instance.", valueName: "service")
    )
    var name: InstanceArgument

    @Option(
        help: ArgumentHelp(
            "How long to wait for a passing health check. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration = .seconds(30)

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let health = try node.change(name, "resume", QueryText(), wait, session).instance.health
        guard health != "healthy" else { return .done }
        guard health != "draining" else {
            session.console.complain("the instance was taken out again")
            return .no
        }
        session.console.complain("the instance is resumed, but not healthy after \(wait.text)")
        return .partly
    }
}

extension NodeClient {
    /// Drains or resumes instances of the node, and shows them.
    fileprivate func change(
        _ name: InstanceArgument,
        _ action: String,
        _ query: QueryText,
        _ wait: Duration,
        _ session: CommandContext
    ) throws(PingctlError) -> DrainBody {
        var query: QueryText = query
        query.append("timeout", wait.text)
        if let id = name.id { query.append("instance", id) }
        let answer: DecodedReply<DrainBody> = try ask(
            "\(name.servicePath)/\(action)\(query.text)",
            uploading: .nothing,
            for: DrainBody.self,
            waiting: wait + Self.announcementTime
        )
        let body: DrainBody = answer.body
        session.show(answer.bytes) {
            InstanceRows.text(body.instances, of: body.service, session.console)
        }
        return body
    }
}

/// `pingctl services retire`: POST /services/{name}/retire.
struct RetireServiceCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "retire",
        abstract: "Marks a crashed or stopped service as no longer needed, and removes its sites.",
        discussion: """
            A node reports a service as missing if its instance there crashed, or was stopped by \
            sending SIGTERM to pingctl run. This command clears those findings on the node that \
            you run it against.

            All gateways also stop serving the hostnames that the service announced with \
            --publish, except those that an instance still announces. A forward, or a site in a \
            gateway's settings, still expects its service.

            The exit code is 1 if there was nothing to retire, and 2 if a gateway did not respond \
            and may still serve a hostname.

            EXAMPLES
              pingctl services retire api
            """
    )

    @Argument(help: ArgumentHelp("Name of the service.", valueName: "name"))
    var name: InstanceArgument

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard name.id == nil else {
            throw ValidationError("write only the service's name, without /ID")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let target = "/services/\(name)/retire"
        let answer = try node.ask(
            target,
            method: "POST",
            for: RetirementBody.self,
            waiting: .seconds(4)
        )
        let ended: String = answer.body.hostnames.map { ", and has released \($0.inWords)" } ?? ""
        session.show(answer.bytes) { answer.body.retired ? "\(name) is retired\(ended)\n" : "" }
        if let silent = answer.body.notKnown {
            session.console.complain(
                "\(silent.inWords) did not reply, and may still serve \(name); try again later"
            )
            return .partly
        }
        guard !answer.body.retired else { return .done }
        session.console.complain(
            "nothing was retired; if \(name) still runs, stop or remove its instances first, and "
                + "then ask the node that pingctl status names"
        )
        return .no
    }
}
