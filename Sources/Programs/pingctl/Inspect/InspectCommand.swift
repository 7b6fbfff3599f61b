// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Dispatch
import GatewayAPI
import Inspection
import JSONText
import Reactor
import Synchronization

/// `pingctl inspect`: looks into a cluster over its gossip port, without a node.
struct InspectCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "inspect",
        abstract: "Inspects any memberlist cluster without joining it.",
        discussion: """
            pingctl fetches the member list and state from the given gossip addresses, then from \
            the members that they list, and explains any inconsistencies. It needs no pingd node, \
            and adds no member to the cluster. It supports memberlist, Serf, Consul, Nomad, \
            Alertmanager, and Grafana's dskit (Loki, Mimir, Tempo).

            A split cluster is detected only if you give an address from each side, so list all \
            that you know. A member that the cluster has forgotten is not shown; pingd --observe \
            remembers such members. The exit code is 0 if no problems were found, 1 if something \
            is wrong, and 2 if the result is unknown. docs/operate/other-clusters.md explains the \
            findings.

            EXAMPLES
              pingctl inspect 10.0.0.5:7946
              pingctl inspect loki-memberlist --kind loki --label loki --contents
              pingctl inspect 10.0.0.5 --kind consul --keyring local.keyring
              pingctl inspect am-0:9094 am-1:9094 --links
              pingctl inspect 10.0.0.5 -o json | jq -r '.findings[].code'
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Gossip addresses, as HOST or HOST:PORT. Every address of a hostname is queried.",
            valueName: "address"
        )
    )
    var addresses: [String]

    @Flag(
        help: ArgumentHelp(
            "Also show the contents of the state: ring instances, silences with their comments, "
                + "and Serf events with their payloads."
        )
    )
    var contents: Bool = false

    @Flag(help: "The same as -o json.")
    var json: Bool = false

    @OptionGroup(title: "Cluster")
    var access: ClusterAccessOptions

    @OptionGroup(title: "Checks and limits")
    var walk: WalkOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    var format: OutputFormat { json ? .json : output.format }
    var layout: TableLayout { output.layout }

    func validate() throws {
        for text in addresses where GivenAddress(text, defaultPort: 1) == nil {
            throw ValidationError(
                "\"\(text)\" is not a gossip address\(GivenAddress.remark(on: text)); "
                    + "write HOST or HOST:PORT"
            )
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var settings = try access.settings()
        settings.timeout = walk.timeout
        let inspector: Inspector
        do {
            inspector = try Inspector(settings)
        } catch {
            throw .exhausted(errno: error.code)
        }
        let (found, unknown) = resolved()
        var (survey, report) = Self.walk(found, with: inspector, walk.settings, session)
        for name in unknown {
            report.silent.append(name)
            report.unchecked.append("\(name.member) was not asked.")
        }
        if walk.links, survey.links == nil, report.answered > 0 {
            report.unchecked.append(
                "Pairs were not tested: that takes members that use UDP, at their own addresses."
            )
        }
        let body = InspectionBody(survey, report, over: inspector.transport, contents: contents)
        var writer = JSONWriter()
        if format != .table { body.write(to: &writer) }
        session.show(writer.bytes, listing: "members") {
            InspectionPage(body, for: session.console).text
        }
        return ExitStatus(report.verdict)
    }

    /// The addresses of all arguments, and the names that have none.
    private func resolved() -> (found: [SocketAddress], unknown: [DoctorBody.Silent]) {
        var found: [SocketAddress] = []
        var unknown: [DoctorBody.Silent] = []
        let port = access.kind?.defaultPort ?? ClusterKind.usualPort
        for text in addresses {
            do {
                found += try GivenAddress(text, defaultPort: port)?.resolved() ?? []
            } catch {
                let reason = "cannot look up the name: \(error.description)"
                unknown.append(DoctorBody.Silent(member: text, reason: reason))
            }
        }
        return (found, unknown)
    }

    /// Waits for the walk, and draws its progress meanwhile.
    private static func walk(
        _ addresses: [SocketAddress],
        with inspector: Inspector,
        _ limits: WalkSettings,
        _ session: CommandContext
    ) -> (survey: ClusterSurvey, report: SurveyReport) {
        let state = WalkState()
        let finished = DispatchSemaphore(value: 0)
        Task.detached {
            let result = await inspector.walk(from: addresses, limits) { progress in
                state.progress.withLock { $0 = progress }
            }
            state.result.withLock { $0 = result }
            finished.signal()
        }
        var step = WalkProgress.Step.firstLook
        var bar = ProgressBar(step.label, environment: session.environment)
        defer { bar.clear() }
        while true {
            _ = finished.wait(timeout: .now() + .milliseconds(100))
            if let result = state.result.withLock({ $0 }) { return result }
            let progress = state.progress.withLock { $0 }
            if let next = progress?.step, next != step {
                step = next
                bar.clear()
                bar = ProgressBar(step.label, environment: session.environment)
            }
            bar.show(progress?.done ?? 0, of: progress?.total ?? addresses.count)
        }
    }

    private final class WalkState: Sendable {
        let progress = Mutex<WalkProgress?>(nil)
        let result = Mutex<(survey: ClusterSurvey, report: SurveyReport)?>(nil)
    }
}

extension WalkProgress.Step {
    fileprivate var label: String {
        switch self {
        case .firstLook: "asking"
        case .secondLook: "asking again"
        case .pings: "pinging"
        case .links: "testing pairs"
        }
    }
}
