// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// The options of a queue as flags.
extension QueueOption<Duration> {
    /// - `ofJob`: whether the flag is for single jobs, and so overrides the queue's setting.
    func flagHelp(ofJob: Bool = false) -> ArgumentHelp {
        let fallback: String = ofJob ? " (default: the queue's, or \(standard.text))" : ""
        return ArgumentHelp("\(help), \(limits).\(fallback)", valueName: "duration")
    }

    var limits: String {
        let days: Int64 = range.upperBound.components.seconds / 86_400
        let most: String = days > 1 ? "\(days)d" : range.upperBound.text
        return range.lowerBound > .zero ? "\(range.lowerBound.text) to \(most)" : "at most \(most)"
    }

    func read(_ text: String) throws -> Duration {
        try DurationText.read(text, least: range.lowerBound, most: range.upperBound)
    }
}

extension QueueOption<Int> {
    func flagHelp(ofJob: Bool = false) -> ArgumentHelp {
        let fallback: String = ofJob ? " (default: the queue's, or \(standard))" : ""
        return ArgumentHelp("\(help), \(limits).\(fallback)", valueName: "number")
    }

    var limits: String { "\(range.lowerBound) to \(range.upperBound)" }
}
