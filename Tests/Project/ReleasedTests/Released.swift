// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// The files of `Tests/Released`.
enum Released {
    static let root = Repository.root
    static let folder = root.appending(path: "Tests/Released")

    /// Whether what is new becomes a promise: with each release, and at no other time.
    static let isRecording =
        ProcessInfo.processInfo.environment["PINGD_RECORD_RELEASE"] == "1"

    static func data(_ path: String) throws -> Data {
        try Data(contentsOf: folder.appending(path: path))
    }

    /// The lines of a text, without comments.
    static func lines(_ path: String) throws -> [String] {
        String(decoding: try data(path), as: UTF8.self).split(separator: "\n")
            .map(String.init).filter { !$0.hasPrefix("#") }
    }

    /// The lines of `breaks.txt`.
    static func breaks() throws -> [(part: String, step: String)] {
        try lines("breaks.txt").map { line in
            let parts = line.components(separatedBy: " => ")
            try #require(parts.count == 2, "\(line)")
            return (parts[0], parts[1])
        }
    }

    /// The released lines that no upgrade step has ended.
    static func promised(_ released: some Sequence<String>) throws -> [String] {
        let parts = try breaks().map(\.part)
        return released.filter { line in !parts.contains { line.contains($0) } }
    }

    /// Fails for each line of a released list that `present` does not have any more.
    ///
    /// - `isKept`: whether a line that is missing is there in another form.
    /// - `breaks`: whether a line that is new breaks what was written for the release.
    static func expectKept(
        _ path: String,
        in present: [String],
        isKept: (String, Set<String>) -> Bool = { _, _ in false },
        breaks: (String, [String]) -> Bool = { _, _ in false },
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let released = try lines(path)
        let known = Set(released)
        let now = Set(present)
        #expect(!present.isEmpty, sourceLocation: sourceLocation)
        #expect(isRecording || !released.isEmpty, sourceLocation: sourceLocation)
        let lost = try promised(released).filter { !now.contains($0) && !isKept($0, now) }
        let breaking = present.filter { !known.contains($0) && breaks($0, released) }
        for line in lost {
            Issue.record("\(path): released, and lost: \(line)", sourceLocation: sourceLocation)
        }
        for line in breaking {
            Issue.record(
                "\(path): new, and breaks what was released: \(line)",
                sourceLocation: sourceLocation
            )
        }
        guard isRecording, lost.isEmpty, breaking.isEmpty else { return }
        let text = now.sorted().joined(separator: "\n") + "\n"
        try Data(text.utf8).write(to: folder.appending(path: path))
    }
}

/// Compares two trees of JSON values the way a client would: members may be added, what was there
/// stays.
struct JSONDifference {
    /// Names of members whose value may be another of the same type, such as times and sentences.
    var varying: Set<String> = []
    /// Names of arrays that may have more elements, in any order.
    var growing: Set<String> = []

    /// One sentence for each value of `released` that `present` lacks or has changed.
    func losses(from released: Data, to present: Data) throws -> [String] {
        losses(
            from: try JSONSerialization.jsonObject(with: released),
            to: try JSONSerialization.jsonObject(with: present),
            at: "$"
        )
    }

    private func losses(from released: Any, to present: Any, at path: String) -> [String] {
        if let released = released as? [String: Any], let present = present as? [String: Any] {
            return released.sorted { $0.key < $1.key }.flatMap { name, value -> [String] in
                let path = "\(path).\(name)"
                guard let other = present[name] else { return ["\(path) is missing"] }
                if varying.contains(name) {
                    let isSameType = Self.type(of: value) == Self.type(of: other)
                    return isSameType ? [] : ["\(path) is \(other), not like \(value)"]
                }
                if growing.contains(name), let then = value as? [Any], let now = other as? [Any] {
                    return then.filter { element in
                        !now.contains { losses(from: element, to: $0, at: path).isEmpty }
                    }.map { "\(path) lacks \($0)" }
                }
                return losses(from: value, to: other, at: path)
            }
        }
        if let released = released as? [Any], let present = present as? [Any] {
            guard released.count == present.count else {
                return ["\(path) has \(present.count) elements instead of \(released.count)"]
            }
            return released.indices.flatMap { index in
                losses(from: released[index], to: present[index], at: "\(path)[\(index)]")
            }
        }
        guard (released as? NSObject)?.isEqual(present) == true else {
            return ["\(path) is \(present) instead of \(released)"]
        }
        return []
    }

    private static func type(of value: Any) -> String {
        switch value {
        case is String: "string"
        case is [Any]: "array"
        case is [String: Any]: "object"
        case is NSNull: "null"
        default: "number"
        }
    }
}
