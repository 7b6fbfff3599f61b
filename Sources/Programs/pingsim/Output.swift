// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import Simulation
import TextForms

/// A line of progress on standard error, if that is a terminal.
struct Progress {
    private let isShown = isatty(STDERR_FILENO) == 1

    func show(_ text: String) { if isShown { Self.write("\r\u{1B}[K" + text) } }
    func clear() { if isShown { Self.write("\r\u{1B}[K") } }

    /// Prints an error or a hint.
    static func complain(_ sentence: String) { write("pingsim: \(sentence)\n") }

    private static func write(_ text: String) {
        var text = text
        // A failure is ignored: there is no place left to report it.
        text.withUTF8 { bytes in _ = Glibc.write(STDERR_FILENO, bytes.baseAddress, bytes.count) }
    }
}

/// Formats numbers and tables.
enum Figure {
    /// With exactly this number of decimals.
    static func text(_ value: Double, decimals: Int) -> String {
        guard value.isFinite else { return "-" }
        let scale = (0..<decimals).reduce(1) { scale, _ in scale * 10 }
        let scaled = Int((value * Double(scale)).rounded())
        let fraction = "\(scale + scaled % scale)".dropFirst()
        return "\(scaled / scale).\(fraction)"
    }

    /// With commas between thousands.
    static func grouped(_ count: Int) -> String { PlotNumber.label(Double(count)) }

    /// A line for each row, whose value begins at column `width`, then the violations.
    static func table(
        _ rows: [(name: String, value: String)],
        width: Int,
        _ violations: [Violation]
    ) -> String {
        let lines = rows.map { name, value in name.leftAligned(width: width) + value }
        return (lines + violations.map { "  \($0)" }).joined(separator: "\n")
    }
}

/// The median and the maximum of some times, in seconds.
struct Quantiles {
    let median: Double
    let worst: Double

    init(_ times: [Duration]) {
        let sorted = times.map { $0 / .seconds(1) }.sorted()
        median = sorted.isEmpty ? .nan : sorted[sorted.count / 2]
        worst = sorted.last ?? .nan
    }

    var json: String {
        median.isFinite ? "{\"median\":\(median),\"worst\":\(worst)}" : "null"
    }
}

/// The file of a picture, opened before the simulation so that a wrong path fails at once.
struct PlotFile {
    private let path: String
    private let descriptor: Int32

    init(_ path: String) throws {
        self.path = path
        descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        if descriptor < 0 { throw Self.failure(path) }
    }

    /// Replaces the content of the file with the picture, and closes it.
    func write(_ plot: Plot) throws {
        defer { close(descriptor) }
        guard ftruncate(descriptor, 0) == 0 || errno == EINVAL else { throw Self.failure(path) }
        var svg = plot.svg
        try svg.withUTF8 { bytes in
            var rest = UnsafeRawBufferPointer(bytes)
            while !rest.isEmpty {
                let count = Glibc.write(descriptor, rest.baseAddress, rest.count)
                guard count > 0 else { throw Self.failure(path) }
                rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            }
        }
    }

    private static func failure(_ path: String) -> ExitCode {
        Progress.complain("cannot write \(path): \(String(cString: strerror(errno)))")
        return ExitCode(1)
    }
}
