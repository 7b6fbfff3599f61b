// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import Simulation
import TextForms

/// `pingsim search`: runs many seeds and prints those that fail.
struct SearchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search",
        abstract: "Run many seeds; print those that fail, and how to replay them.",
        discussion: "What is printed is the same for any number of jobs."
    )

    @Option(help: "How many seeds.")
    var seeds: UInt64 = 2_000

    @Option(help: "The first seed.")
    var seed: UInt64 = 1

    @Option(help: "Runs at a time; by default as many as there are processors.")
    var jobs: Int?

    @OptionGroup var chaos: ChaosOptions

    func validate() throws {
        guard seeds > 0, !seed.addingReportingOverflow(seeds).overflow else {
            throw ValidationError("--seeds must be at least 1")
        }
        guard jobs.map({ (1...1_024).contains($0) }) ?? true else {
            throw ValidationError("--jobs must be from 1 to 1,024")
        }
    }

    func run() async throws {
        let jobs = jobs ?? max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))
        let progress = Progress()
        var sum = Sum()
        var next = seed
        // In batches, so that a failure is printed before all seeds have run.
        while next < seed + seeds {
            let batch = Array(next..<min(next + UInt64(32 * jobs), seed + seeds))
            let done = next - seed
            let failed = sum.failed
            let results = await Jobs.results(of: batch, jobs: jobs) { finished in
                progress.show("\(done + UInt64(finished)) of \(seeds) done, \(failed) failed")
            } run: { [chaos] seed in
                Self.run(seed, chaos)
            }
            progress.clear()
            for result in results { report(result, &sum) }
            next += UInt64(batch.count)
        }
        printSummary(sum)
        if sum.failed > 0 { throw ExitCode(1) }
    }

    private struct Sum {
        var failed = 0
        var events = 0
        var slowest = Duration.zero
    }

    private static func run(_ seed: UInt64, _ chaos: ChaosOptions) -> ChaosResult {
        TrapReport.prepare(chaos.replayCommand(seed: seed))
        return chaos.scenario().run(seed: seed)
    }

    private func report(_ result: ChaosResult, _ sum: inout Sum) {
        sum.events += result.counts.events
        sum.slowest = max(sum.slowest, result.convergence ?? .zero)
        guard !result.violations.isEmpty else { return }
        sum.failed += 1
        let report = ChaosReport(result: result)
        print(chaos.json ? report.json : report.table)
        let command = "replay with: \(chaos.replayCommand(seed: result.seed))"
        if chaos.json { Progress.complain(command) } else { print(command) }
    }

    private func printSummary(_ sum: Sum) {
        if chaos.json {
            print("{\"seeds\":\(seeds),\"failed\":\(sum.failed),\"events\":\(sum.events)}")
        } else {
            print(
                "\(seeds) seeds from \(seed), \(sum.failed) failed; \(sum.events) events;",
                terminator: " "
            )
            print("agreed at the latest \(sum.slowest.components.seconds) s after the last fault")
        }
    }
}

/// `pingsim run`: runs one seed.
struct RunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Disturb one cluster with every kind of fault, and check it."
    )

    @Option(help: "Which run.")
    var seed: UInt64 = 1

    @OptionGroup var chaos: ChaosOptions

    func run() throws {
        let result = chaos.scenario().run(seed: seed)
        let report = ChaosReport(result: result)
        print(chaos.json ? report.json : report.table)
        if !result.violations.isEmpty { throw ExitCode(1) }
    }
}

/// `pingsim replay`: runs a seed twice and compares the runs.
struct ReplayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Run a seed twice, check that both runs are the same, and show it.",
        discussion: """
            Where a participant's own check fails the program traps: a debug build then says which.
            """
    )

    @Option(help: "Which run.")
    var seed: UInt64

    @Flag(
        help: "Print every event, one per line: nanoseconds, node, what, other node, amount, hash."
    )
    var trace = false

    @OptionGroup var chaos: ChaosOptions

    func run() throws {
        let result = chaos.scenario(keepsLines: trace).run(seed: seed)
        for line in result.trace.lines { print(line) }
        let report = ChaosReport(result: result)
        print(chaos.json ? report.json : report.table)
        let again = chaos.scenario().run(seed: seed)
        guard again.trace.hash == result.trace.hash else {
            Progress.complain("the same seed gave another run")
            throw ExitCode(1)
        }
        if !result.violations.isEmpty { throw ExitCode(1) }
    }
}

/// The options of `run`, `replay` and `search`.
struct ChaosOptions: ParsableArguments {
    @Option(help: "Nodes of the cluster, 4 to 1,000.")
    var nodes = 20

    @Option(help: "Seconds of the cluster's time, 200 to 100,000; the last 150 are for healing.")
    var duration = 600

    @Flag(help: "Print JSON, an object per line.")
    var json = false

    func validate() throws {
        guard (4...1_000).contains(nodes) else {
            throw ValidationError("--nodes must be from 4 to 1,000")
        }
        guard (200...100_000).contains(duration) else {
            throw ValidationError("--duration must be from 200 to 100,000")
        }
    }

    func scenario(keepsLines: Bool = false) -> ChaosScenario {
        var scenario = ChaosScenario()
        scenario.nodes = nodes
        scenario.duration = .seconds(duration)
        scenario.keepsLines = keepsLines
        // In large clusters the checks would take most of the time.
        scenario.checksEvery = max(8, nodes)
        return scenario
    }

    /// The command that repeats this run.
    func replayCommand(seed: UInt64) -> String {
        var command = "pingsim replay --seed \(seed)"
        if nodes != 20 { command += " --nodes \(nodes)" }
        if duration != 600 { command += " --duration \(duration)" }
        return command
    }
}

/// The result of a run, as a table or as a line of JSON.
struct ChaosReport {
    let result: ChaosResult

    private var convergence: Double? {
        result.convergence.map { Double($0.components.seconds) }
    }

    var json: String {
        let sentences = result.violations.map { "\"\(escaped($0.description))\"" }
        let fields = [
            "\"seed\":\(result.seed)", "\"held\":\(result.violations.isEmpty)",
            "\"trace\":\"\(hexadecimal)\"", "\"events\":\(result.counts.events)",
            "\"faults\":\(result.counts.faults)", "\"messages\":\(result.counts.messages)",
            "\"bytes\":\(result.counts.bytes)", "\"suspicions\":\(result.counts.suspicions)",
            "\"deaths\":\(result.counts.deaths)",
            "\"convergence_seconds\":\(convergence.map { "\($0)" } ?? "null")",
            "\"violations\":[\(sentences.joined(separator: ","))]",
        ]
        return "{\(fields.joined(separator: ","))}"
    }

    var table: String {
        let counts = result.counts
        let rows = [
            ("seed", "\(result.seed)"), ("trace", "\(hexadecimal), \(result.trace.count) entries"),
            ("events", "\(counts.events)"), ("faults", "\(counts.faults)"),
            ("messages", "\(counts.messages), \(counts.bytes) bytes"),
            ("packets lost", "\(counts.packetsLost)"),
            ("streams failed", "\(counts.streamsFailed)"),
            ("suspicions", "\(counts.suspicions)"), ("deaths seen", "\(counts.deaths)"),
            ("agreed after", convergence.map { "\($0) s" } ?? "never"),
            ("violations", "\(result.violations.count)"),
        ]
        return Figure.table(rows, width: 16, result.violations)
    }

    private var hexadecimal: String { result.trace.hash.hexadecimal(digits: 16) }

    /// Escapes quotes and backslashes; the sentences have no control characters.
    private func escaped(_ text: String) -> String {
        text.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : String($0) }.joined()
    }
}

/// Prints which seed ran on the thread where a check has trapped, before the process ends.
///
/// A signal handler must not allocate. Each text is therefore made before its run and never freed,
/// which costs some dozens of bytes for each seed.
enum TrapReport {
    /// The thread's text: its length, then its bytes.
    private static let key = {
        var key = pthread_key_t()
        pthread_key_create(&key, nil)
        return key
    }()

    static func prepare(_ command: String) {
        let text = "pingsim: a check failed; replay with: \(command)\n"
        let head = MemoryLayout<Int>.size
        let words = UnsafeMutableRawBufferPointer.allocate(
            byteCount: head + text.utf8.count,
            alignment: MemoryLayout<Int>.alignment
        )
        words.storeBytes(of: text.utf8.count, as: Int.self)
        UnsafeMutableRawBufferPointer(rebasing: words[head...]).copyBytes(from: text.utf8)
        pthread_setspecific(key, words.baseAddress)
        for trap in [SIGILL, SIGTRAP] { signal(trap, handle) }
    }

    private static let handle: @convention(c) (Int32) -> Void = { trap in
        if let words = pthread_getspecific(key) {
            let length = words.load(as: Int.self)
            _ = Glibc.write(STDERR_FILENO, words + MemoryLayout<Int>.size, length)
        }
        signal(trap, SIG_DFL)
        raise(trap)
    }
}
