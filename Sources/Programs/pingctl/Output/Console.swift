// SPDX-License-Identifier: Apache-2.0

import Glibc
import JSONText
import Terminal
import TextForms

/// Standard output and standard error, written without a buffer.
struct Console {
    /// Whether a person reads standard output as it comes.
    let isTerminal: Bool
    /// Whether tables on standard output are coloured.
    let isColoured: Bool
    /// What `-o` and `--columns` say about tables.
    var layout = TableLayout()

    /// Colours a terminal, unless `NO_COLOR` is set (no-color.org).
    init(environment: [String: String]) {
        isTerminal = isatty(STDOUT_FILENO) == 1
        isColoured =
            isTerminal && environment["NO_COLOR", default: ""].isEmpty
            && environment["TERM"] != "dumb"
        canRedraw = isTerminal && !["", "dumb"].contains(environment["TERM"] ?? "")
    }

    /// Opens `/dev/null` for each of the standard files that is closed.
    ///
    /// Otherwise the next descriptor gets its number, and a table is written into a socket.
    static func openStandardFiles() {
        for number in STDIN_FILENO...STDERR_FILENO where fcntl(number, F_GETFD) < 0 {
            // Takes the lowest number that is free.
            _ = open("/dev/null", O_RDWR)
        }
    }

    /// How wide the terminal is now; `nil` if standard output is no terminal.
    var columns: Int? { Self.size(of: STDOUT_FILENO).columns }

    /// How many lines the terminal shows now; `nil` if standard output is no terminal.
    var rows: Int? { Self.size(of: STDOUT_FILENO).rows }

    fileprivate static func size(of descriptor: Int32) -> (columns: Int?, rows: Int?) {
        var size = winsize()
        // Leaves zeros if the descriptor is no terminal.
        _ = ioctl(descriptor, UInt(TIOCGWINSZ), &size)
        return (size.ws_col > 0 ? Int(size.ws_col) : nil, size.ws_row > 0 ? Int(size.ws_row) : nil)
    }

    /// Whether a screen can be drawn over the one before.
    let canRedraw: Bool

    /// Ends the process when standard output has lost its reader, terminal or file.
    ///
    /// Otherwise a command that waits for news would notice only when some come.
    func endIfUnread() {
        var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        guard poll(&output, 1, 0) > 0 else { return }
        if output.revents & Int16(POLLERR | POLLHUP | POLLNVAL) != 0 { exit(Self.brokenPipeStatus) }
    }

    /// Whether a person sits at standard input.
    var canAsk: Bool { isatty(STDIN_FILENO) == 1 }

    /// Asks a person; anything but yes is no.
    func confirm(_ question: String) -> Bool {
        let line = PrintableText.escaping(question) + " [y/N] "
        Self.writeError(line.utf8)
        let answer = (readLine() ?? "").lowercased()
        return answer == "y" || answer == "yes"
    }

    func write(_ text: String) { write(Array(text.utf8)) }

    /// Ends the process when standard output takes no more: it has lost its reader, as `| head`
    /// does after its lines, or its disk is full.
    func write(_ bytes: [UInt8]) {
        guard !OutputFile.write(bytes, to: STDOUT_FILENO) else { return }
        let reason = errno
        if reason == EPIPE { exit(Self.brokenPipeStatus) }
        complain("cannot write the output: \(SystemText.of(reason)); write it elsewhere")
        exit(ExitStatus.outputLost.rawValue)
    }

    /// Writes text of unknown origin: unchanged into a file, escaped for a terminal.
    func write(foreign bytes: [UInt8]) {
        guard isTerminal else { return write(bytes) }
        let lines = String(decoding: bytes, as: UTF8.self).textLines
        write(lines.map(PrintableText.escaping).joined(separator: "\n"))
    }

    /// Writes JSON, with escapes for the characters that could control a terminal.
    func write(json bytes: [UInt8]) { write(JSONElements.printable(bytes)) }

    /// Writes one line to standard error, behind the program's name.
    func complain(_ sentence: String) {
        let line = "pingctl: " + PrintableText.escaping(sentence) + "\n"
        Self.writeError(line.utf8)
    }

    /// What a shell reports for a process that SIGPIPE ended.
    private static let brokenPipeStatus = 128 + SIGPIPE

    /// Writes to standard error.
    static func writeError(_ bytes: some Sequence<UInt8>) {
        _ = OutputFile.write(Array(bytes), to: STDERR_FILENO)
    }
}

/// Shows progress in one line of standard error that is drawn anew.
///
/// It is shown on terminals only, and after a second.
struct ProgressBar {
    private static let delay = Duration.seconds(1)
    private static let interval = Duration.milliseconds(100)

    /// Longest line: a smaller window would break a longer one, and leave a part of it behind.
    private static let widestColumns = 60

    private static let spareColumns = 3

    private let label: String
    private let isShown: Bool
    private let begin = ContinuousClock.now
    private var drawnAt: ContinuousClock.Instant?

    init(_ label: String, environment: [String: String]) {
        self.label = label
        isShown = isatty(STDERR_FILENO) == 1 && environment["TERM"] != "dumb"
    }

    /// When it is worth calling `show` again.
    var nextDeadline: ContinuousClock.Instant { .now + Self.interval }

    mutating func show(_ done: Int, of total: Int) {
        draw { [label] in Self.line(label, done, of: total, elapsed: $0, columns: $1) }
    }

    /// Shows a count whose end is not known, and its rate.
    ///
    /// - `stays`: whether the next count may take long, so that this one must not be skipped.
    mutating func show(count: Int, _ unit: String, stays: Bool) {
        if stays, drawnAt != nil { drawnAt = begin }
        draw { [label] elapsed, columns in
            let rate = Int(Double(count) / (elapsed / .seconds(1)))
            let line = "\(label) \(count) \(unit), \(rate)/s"
            return DisplayWidth.cut(line, to: columns - Self.spareColumns)
        }
    }

    private mutating func draw(_ line: (_ elapsed: Duration, _ columns: Int) -> String) {
        let now = ContinuousClock.now
        let elapsed = begin.duration(to: now)
        guard isShown, elapsed > Self.delay else { return }
        if let drawnAt, drawnAt.duration(to: now) < Self.interval { return }
        drawnAt = now
        let columns = Console.size(of: STDERR_FILENO).columns ?? 80
        Console.writeError("\r\(line(elapsed, columns))\u{1B}[K".utf8)
    }

    /// Removes the line; the next output stands in its place.
    mutating func clear() {
        guard drawnAt != nil else { return }
        drawnAt = nil
        Console.writeError("\r\u{1B}[K".utf8)
    }

    /// Leaves the last columns free: some terminals break the line there, and write `^C` behind it.
    static func line(
        _ label: String,
        _ done: Int,
        of total: Int,
        elapsed: Duration,
        columns: Int
    ) -> String {
        let share = total > 0 ? min(1, Double(done) / Double(total)) : 1
        var tail = "\(done)/\(total) \(Int(share * 100))%"
        if done > 0, done < total {
            let left = elapsed * (Double(total - done) / Double(done))
            tail += " \(left.components.seconds + 1)s left"
        }
        let columns = min(columns, widestColumns)
        let room = columns - spareColumns - DisplayWidth.columns(of: label) - tail.utf8.count - 4
        guard room >= 5 else {
            return DisplayWidth.cut("\(label) \(tail)", to: columns - spareColumns)
        }
        let width = min(room, 40)
        let full = Int(share * Double(width))
        let bar = String(repeating: "#", count: full) + String(repeating: ".", count: width - full)
        return "\(label) [\(bar)] \(tail)"
    }
}
