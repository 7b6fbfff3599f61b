// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText
import Logging
import Reactor
import Synchronization
import TextForms

/// Writes each event of the log as one line.
struct LineLogHandler: LogHandler {
    var metadata: Logger.Metadata = [:]
    private let output: LineWriter
    private let format: LogFormat
    private let threshold: LogLevelSwitch

    init(output: LineWriter, format: LogFormat, threshold: LogLevelSwitch) {
        self.output = output
        self.format = format
        self.threshold = threshold
    }

    /// All loggers of the process share one level.
    var logLevel: Logger.Level {
        get { threshold.level }
        set { threshold.level = newValue }
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let all = metadata.merging(event.metadata ?? [:]) { $1 }
        let line = LogLine(
            time: Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds),
            level: event.level,
            message: event.message.description,
            fields: all.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        )
        switch format {
        case .text: output.write(line.text)
        case .json: output.write(line.json)
        }
    }
}

/// One event of the log, to be written as text or as JSON.
struct LogLine {
    /// As in RFC 3339.
    var time: String
    var level: Logger.Level
    var message: String
    /// In the order in which they are shown.
    var fields: [(key: String, value: Logger.MetadataValue)]

    /// `2026-11-22T10:00:00.000Z info  joined cluster members=2`.
    var text: String {
        let name = level.rawValue.leftAligned(width: 5)
        let pairs = fields.map { " \($0.key)=\(Self.word("\($0.value)"))" }
        return "\(time) \(name) \(PrintableText.escaping(message))" + pairs.joined()
    }

    /// One JSON object.
    ///
    /// The fields have an object of their own, so that a field called `time` does not repeat a key.
    var json: String {
        var members = [
            "\"time\":\(Self.quoted(time))",
            "\"level\":\(Self.quoted(level.rawValue))",
            "\"message\":\(Self.quoted(message))",
        ]
        if !fields.isEmpty {
            members.append("\"fields\":\(Self.object(fields.map { ($0.key, $0.value) }))")
        }
        return "{" + members.joined(separator: ",") + "}"
    }

    /// Quotes a value unless it is one word, as logfmt does.
    private static func word(_ value: String) -> String {
        let isPlain = value.unicodeScalars.allSatisfy {
            $0 != " " && $0 != "\"" && $0 != "=" && !PrintableText.isUnsafe($0)
        }
        if isPlain, !value.isEmpty { return value }
        let body = value.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : String($0) }.joined()
        return "\"" + PrintableText.escaping(body) + "\""
    }

    private static func object(_ fields: [(String, Logger.MetadataValue)]) -> String {
        "{" + fields.map { quoted($0) + ":" + json($1) }.joined(separator: ",") + "}"
    }

    private static func json(_ value: Logger.MetadataValue) -> String {
        switch value {
        case .string(let text): quoted(text)
        case .stringConvertible(let value): quoted("\(value)")
        case .array(let values): "[" + values.map(json).joined(separator: ",") + "]"
        case .dictionary(let values):
            object(values.sorted { $0.key < $1.key }.map { ($0.key, $0.value) })
        }
    }

    /// A JSON string (RFC 8259 §7).
    private static func quoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": result += "\\\(scalar)"
            case _ where scalar.value <= 0xFFFF && PrintableText.isUnsafe(scalar):
                result += "\\u" + scalar.value.hexadecimal(digits: 4)
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }
}

/// The level of the whole log, which may change while pingd runs.
final class LogLevelSwitch: Sendable {
    /// An index in `Logger.Level.allCases`; atomic, because every request reads it.
    private let place: Atomic<Int>

    init(_ level: Logger.Level) { place = Atomic(Self.place(of: level)) }

    var level: Logger.Level {
        get { Logger.Level.allCases[place.load(ordering: .relaxed)] }
        set { place.store(Self.place(of: newValue), ordering: .relaxed) }
    }

    private static func place(of level: Logger.Level) -> Int {
        Logger.Level.allCases.firstIndex(of: level) ?? 0
    }
}
