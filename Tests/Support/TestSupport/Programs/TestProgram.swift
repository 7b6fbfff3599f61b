// SPDX-License-Identifier: Apache-2.0

package import Foundation

/// A program that a test runs or starts.
package struct TestProgram: Sendable {
    /// What a program wrote and how it ended.
    package struct Outcome: Equatable, Sendable {
        package var status: Int32
        package var output: String
        package var errors: String

        package init(status: Int32, output: String, errors: String) {
            self.status = status
            self.output = output
            self.errors = errors
        }
    }

    private static let variables = ProcessInfo.processInfo.environment

    /// The folder of this package's programs: that of the tests, or what `PINGD_PROGRAMS` names.
    package static let folder =
        variables["PINGD_PROGRAMS"].map { URL(filePath: $0) }
        ?? URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()

    /// The folders in which programs of the system are found.
    package static let searchPath = (variables["PATH"] ?? "/usr/bin:/bin") + ":/usr/sbin:/sbin"

    package let path: String
    private var place = Place.loopback
    /// The variables that every start gets: the test's label, and the options of the sanitizers.
    private var environment = Self.variables
        .filter { ["ASAN_OPTIONS", "TSAN_OPTIONS"].contains($0.key) }
        .merging(["PINGD_LABEL": TestLabel.text]) { $1 }

    /// A program of this package, without the environment of the tests.
    package init(_ name: String) throws {
        path = Self.folder.appending(path: name).path()
        guard Self.find(path) != nil else { throw TestFailure("\(path) has not been built") }
    }

    /// Any other program, such as a shell around ours, without the environment of the tests.
    package init(path: String) { self.path = path }

    /// A program of the system, with the environment of the tests.
    package init(installed name: String) {
        path = Self.find(name) ?? name
        environment.merge(Self.variables) { own, _ in own }
    }

    /// The path of a program that is given by its name or its path.
    package static func find(_ name: String) -> String? {
        let paths =
            name.contains("/") ? [name] : searchPath.split(separator: ":").map { "\($0)/\(name)" }
        return paths.first(where: FileManager.default.isExecutableFile)
    }

    /// The same program in other namespaces.
    package func at(_ place: Place) -> TestProgram {
        var program = self
        program.place = place
        return program
    }

    /// Runs the program to its end, and kills it at the limit.
    package func run(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: String = "",
        within limit: Duration = .waitLimit
    ) throws -> Outcome {
        try run(arguments, environment: environment, input: Array(input.utf8), within: limit)
    }

    package func run(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: [UInt8],
        within limit: Duration = .waitLimit
    ) throws -> Outcome {
        let running = try launch(arguments, environment, .bytes(input))
        defer { running.kill() }
        return Outcome(
            status: try running.waitForExit(within: limit),
            output: running.output.waitForEnd(),
            errors: running.errors.waitForEnd()
        )
    }

    /// Starts the program and returns at once; the test's scope kills it.
    ///
    /// Failures show its output behind `name`. `separator` ends a line of its standard output.
    @discardableResult
    package func start(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: RunningProgram.Input = .bytes([]),
        name: String? = nil,
        separator: UInt8 = 0x0A
    ) throws -> RunningProgram {
        let running = try launch(arguments, environment, input, name, separator)
        TestScope.keep(running)
        return running
    }

    private func launch(
        _ arguments: [String],
        _ environment: [String: String],
        _ input: RunningProgram.Input,
        _ name: String? = nil,
        _ separator: UInt8 = 0x0A
    ) throws -> RunningProgram {
        var all = self.environment.merging(environment) { $1 }
        if all["XDG_STATE_HOME"] == nil, environment["HOME"] == nil, !path.hasSuffix("/pingctl") {
            all["XDG_STATE_HOME"] = TestKey.stateFolder
        }
        if !place.entry.isEmpty, all["PATH"] == nil { all["PATH"] = Self.searchPath }
        return try RunningProgram(
            place.entry + [path] + arguments,
            environment: all,
            input: input,
            name: name ?? URL(filePath: path).lastPathComponent,
            separator: separator
        )
    }
}

/// Where a program runs: the address that it listens on, and its namespaces.
package struct Place: Sendable {
    /// An IP address.
    package var host: String
    /// The words before a command that put it into other namespaces.
    package var entry: [String]

    package static let loopback = Place()
    package static let loopback6 = Place(host: "::1")

    package init(host: String = "127.0.0.1", entry: [String] = []) {
        self.host = host
        self.entry = entry
    }

    /// That port of this place, as a flag takes it.
    package func endpoint(_ port: UInt16) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
