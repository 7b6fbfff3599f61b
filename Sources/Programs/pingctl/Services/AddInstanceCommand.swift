// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import ServiceRouting

/// `pingctl services add`: PUT /services/{name}/instances/{id}.
struct AddInstanceCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "add",
        abstract: "Registers an application as an instance, and waits until it is healthy.",
        discussion: """
            pingd must allow the address with --service-register. The instance survives a restart \
            of pingd only with --data-dir. Adding it again renews --ttl and replaces all options.

            With --replace, exit code 0 means that the older instances have drained, so you can \
            stop them. If the new instance is not healthy after --wait, it is removed, the older \
            ones stay in service, and the exit code is 1. In other cases where the wait times out, \
            the instance stays registered, and the exit code is 2.

            EXAMPLES
              pingctl services add api http://127.0.0.1:3000 --check /healthz
              pingctl services add api/v2 http://127.0.0.1:3002 --replace
              pingctl services add api/canary http://127.0.0.1:3001 --weight 5
              pingctl services add db tcp://10.0.0.7:5432 --ttl 1m
              pingctl services add app file:/srv/app/v2 --fallback /index.html --replace
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Name of the service, or NAME/ID. The default id is derived from the address.",
            valueName: "service"
        )
    )
    var name: InstanceArgument

    @Argument(help: "http://IP:PORT, https://IP:PORT, tcp://IP:PORT or file:/FOLDER.")
    var address: String

    @Option(
        help: ArgumentHelp(
            "For a folder, the file to serve when a page is not found.",
            valueName: "path"
        )
    )
    var fallback: String?

    @Option(
        help: ArgumentHelp(
            "Remove the instance unless it is added again within this time. (default: never)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var ttl: Duration?

    @Option(
        help: ArgumentHelp(
            "How long to wait for a passing health check and the drain; 0s skips the wait. "
                + "(default: 1m)",
            valueName: "duration"
        ),
        transform: DurationText.zeroOrMore
    )
    var wait: Duration = .seconds(60)

    @OptionGroup(title: "Instance")
    var instance: InstanceOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    /// The longest wait of one request.
    private static let round: Duration = .seconds(30)

    mutating func validate() throws {
        let place: Substring = address.firstRange(of: "://").map { address[$0.upperBound...] } ?? ""
        var id: String = place.split { ":/[]%".contains($0) }.joined(separator: "-")
        if address.hasPrefix("file:") {
            // The end of a path tells the versions apart.
            id = address.suffix(InstanceID.maximumBytes)
                .split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
        }
        guard InstanceID(id) != nil else {
            throw ValidationError("write the address like http://127.0.0.1:3000 or file:/srv/www")
        }
        name.id = name.id ?? id
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let (answer, isNew) = try register(at: node, session.console)
        let own: OwnInstanceBody = answer.body
        session.show(answer)
        if let successor = own.replacedBy {
            session.console.complain("\(name) was replaced by \(successor)")
            return .no
        }
        // An instance with a time to live is registered again anyway.
        if !own.stored, ttl == nil, own.isServing || wait == .zero || !(instance.replace && isNew) {
            session.console.complain(
                "\(name) is not stored, so a restart of pingd forgets it; check its --data-dir"
            )
        }
        if own.settled || wait == .zero { return .done }
        if own.isServing {
            session.console.complain("older instances still have open requests after \(wait.text)")
            return .partly
        }
        let failure: String = "\(name) is not healthy after \(wait.text)"
        guard instance.replace, isNew else {
            session.console.complain("\(failure), and stays registered: \(own.failureReason)")
            return .partly
        }
        _ = try node.remove(name, wait: Self.round, endStreams: nil)
        session.console.complain(
            "\(failure), so it is removed and replaces nothing: \(own.failureReason)"
        )
        return .no
    }

    /// Repeats the registration until it is settled, so that it does not expire during the wait.
    private func register(
        at node: NodeClient,
        _ console: Console
    ) throws(PingctlError) -> (NodeClient.DecodedReply<OwnInstanceBody>, isNew: Bool) {
        func put(replacing: Bool, wait: Duration) throws(PingctlError)
            -> NodeClient.DecodedReply<OwnInstanceBody>
        {
            let body: [UInt8] = instance.body(
                address: address,
                fallback: fallback,
                ttl: ttl,
                replacing: replacing
            )
            return try node.register(name, body, wait: wait)
        }
        let deadline: ContinuousClock.Instant = .now + wait
        var answer = try put(replacing: instance.replace && wait == .zero, wait: .zero)
        for note in answer.body.notes ?? [] { console.complain(note) }
        let isNew: Bool = answer.status == 201
        var isDone: Bool = wait == .zero
        while !isDone, answer.body.replacedBy == nil {
            // Asked for only after a good check, so that a failed deploy cannot replace later.
            let replacing: Bool = instance.replace && answer.body.isServing
            let left: Duration = min(deadline - .now, Self.round, (ttl ?? .longestText) / 3)
            let whole: Duration = .milliseconds(Int((left / .milliseconds(1)).rounded(.up)))
            answer = try put(replacing: replacing, wait: whole)
            let mustReplace: Bool = instance.replace && answer.body.isServing && !replacing
            isDone = !mustReplace && (answer.body.settled || deadline <= .now)
        }
        return (answer, isNew)
    }
}

/// `pingctl services remove`: DELETE /services/{name}/instances/{id}.
struct RemoveInstanceCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "remove",
        abstract: "Drains a registered instance of the node, and removes it.",
        discussion: """
            If requests are still in flight after --wait, the exit code is 2. pingctl run would \
            register its instance again, so stop that process instead.

            EXAMPLES
              pingctl services remove api/canary
            """
    )

    @Argument(help: ArgumentHelp("NAME/ID of the instance.", valueName: "instance"))
    var name: InstanceArgument

    @Option(
        help: ArgumentHelp(
            "How long to wait for in-flight requests. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration = .seconds(30)

    @Option(
        help: ArgumentHelp(
            "Close WebSockets and event streams after this time. (default: 15s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var endStreams: Duration?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard name.id != nil else {
            throw ValidationError("write \(name)/ID; pingctl services shows the ids under INSTANCE")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.remove(name, wait: wait, endStreams: endStreams)
        session.show(answer)
        guard answer.body.open > 0 else { return .done }
        session.console.complain(DrainCommand.sentence(open: answer.body.open, after: wait))
        return .partly
    }
}

extension CommandContext {
    fileprivate func show(_ answer: NodeClient.DecodedReply<OwnInstanceBody>) {
        show(answer.bytes) {
            InstanceRows.text([answer.body.instance], of: answer.body.service, console)
        }
    }
}
