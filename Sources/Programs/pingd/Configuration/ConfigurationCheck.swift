// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Gateway
import GatewayRequests
import GatewayTraffic
import Glibc
import Reactor
import Synchronization
import Terminal

/// `--check-config`: prints the settings that would apply, and ends with the result.
final class ConfigurationCheck: Sendable {
    private struct Files {
        var read: [String] = []
        var isReading: Bool = false
    }

    /// How long a named pipe may take to deliver its content.
    private static let pipeSeconds: Int = 3

    private let files = Mutex(Files())
    private let giveUp: @Sendable (StartFailure) -> Void

    /// `giveUp` runs on another thread, and must end the process.
    init(giveUp: @escaping @Sendable (StartFailure) -> Void) { self.giveUp = giveUp }

    func run(
        _ source: ConfigurationSource,
        _ environment: [String: String],
        _ sockets: PassedSockets
    ) async throws(StartFailure) {
        let paths: [String] = source.paths(in: environment)
        let unit: ServiceUnit? =
            geteuid() == 0 && !paths.isEmpty ? await ServiceUnit.installed() : nil
        InputFile.observer.withLock { $0 = { [self] in note($0) } }
        let configuration: Configuration = try source.configuration(
            environment: environment.merging(unit?.variables(for: paths) ?? [:]) { own, _ in own },
            hostName: MachineName.current,
            sockets: sockets
        )
        InputFile.observer.withLock { $0 = nil }
        do {
            try Gateway.validate(configuration.gatewaySettings)
        } catch {
            throw StartFailure(error)
        }
        var warnings: [String] = configuration.given.mistypedVariables.map {
            "unknown variable \($0.name); did you mean \($0.meant)?"
        }
        warnings += SiteRuleCheck(configuration.published).flaws.reported.map {
            "\($0.effect); \($0.remedy)"
        }
        let passwordFlaws: [String] = configuration.published.rules.values.compactMap { rule in
            guard let path = rule.passwordPath, let flaw = rule.passwords??.flaw else { return nil }
            return SiteRuleText.sentence(on: flaw, at: path)
        }
        warnings += Set(passwordFlaws).sorted()
        for instance in configuration.serviceSettings.definitions {
            let path: String? = instance.fallbackFile ?? instance.folder.map { $0 + "/" }
            guard let path, access(path, R_OK) != 0 else { continue }
            let error: Errno = .last
            warnings.append("the service \(instance.name) cannot read \(path): \(error)")
        }
        warnings.forEach(StandardError.say)
        let isInUnit: Bool = ListenerStore.capacity(in: environment) > 0
        let report: String = try configuration.report(isInUnit: isInUnit)
        let count: Int = warnings.count + (try check(configuration, under: unit))
        let result: String =
            count == 0
            ? "Nothing is wrong."
            : "pingd would start; see \(count) warning\(count == 1 ? "" : "s")."
        try StandardOutput.write(report + "\n# " + result)
    }

    /// Root may do more than the unit's user; returns the number of warnings.
    private func check(_ configuration: Configuration, under unit: ServiceUnit?)
        throws(StartFailure) -> Int
    {
        let given: [String] = configuration.files.paths
        guard let unit, !given.isEmpty else { return 0 }
        let own: Set<String> = unit.files
        let drafts: [String] = given.filter { InputFile.resolved($0).map(own.contains) != true }
        let read: [String] = files.withLock(\.read).filter { !drafts.contains($0) }
        let skipped: String? = own.subtracting(given.compactMap(InputFile.resolved)).min()
        let obstacles: [String] = unit.obstacles(to: configuration, reading: read)
        let folders: [String] = configuration.services.definitions.compactMap(\.folder)
        var warnings: [String] = obstacles + unit.obstacles(toServing: folders)
        if let skipped, drafts.isEmpty {
            warnings.append("pingd.service also reads \(skipped); add its folder with --config")
        }
        warnings.forEach(StandardError.say)
        guard drafts.isEmpty, !obstacles.isEmpty else { return warnings.count }
        throw .configuration(quoting: "pingd.service would not start with \(given[0])")
    }

    private func note(_ path: String?) {
        let count: Int = files.withLock { files in
            files.read += path.map { [$0] } ?? []
            files.isReading = path != nil
            return files.read.count
        }
        guard let path, Self.isNamedPipe(path) else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.pipeSeconds)) { [self] in
            guard files.withLock({ $0.isReading && $0.read.count == count }) else { return }
            let problem: String =
                "\(path) is a named pipe that was not closed within \(Self.pipeSeconds) s"
            giveUp(.configuration(problem, nextStep: "use a regular file"))
        }
    }

    /// A pipe of the shell, like `/dev/stdin`, has a writer, and no real path.
    private static func isNamedPipe(_ path: String) -> Bool {
        var status = stat()
        return stat(InputFile.resolved(path) ?? "", &status) == 0
            && status.st_mode & S_IFMT == S_IFIFO
    }
}
