// SPDX-License-Identifier: Apache-2.0

import JSONText

/// The summary at the end of ping.
struct PingReport {
    let tracker: PingTracker
    let elapsed: Duration
    /// The node that sent the pings, where there are several.
    var node: NodeURL?

    private var total: PingTracker.Tally {
        tracker.tallies.values.reduce(into: PingTracker.Tally()) { sum, tally in
            sum.sent += tally.sent
            sum.failed += tally.failed
            sum.answered += tally.answered
            sum.duplicates += tally.duplicates
            sum.times.add(tally.times)
        }
    }

    /// A member that answered once counts as reached.
    var exitStatus: ExitStatus {
        let answering = tracker.tallies.values.count { $0.answered > 0 }
        if answering == 0 { return .no }
        return answering == tracker.tallies.count ? .done : .partly
    }

    func table(for console: Console) -> String {
        let all = total
        let table = console.table(
            ["MEMBER", "SENT", "FAILED", "PONGS", "LOSS", "MIN", "AVG", "MAX", "STDDEV"],
            dispensable: [2, 8, 5, 1],
            tallies.map { Self.row($0.key, $0.value) }
        )
        var text = "\n" + (node.map { "through \($0)\n" } ?? "") + table
        text += "\(all.sent + all.failed) pings, \(all.answered) pongs, "
        text += "\(all.lossPercent)% loss, in \(Self.seconds(elapsed)) s"
        if all.times.count > 0 {
            text += "\nround trip min/avg/max/stddev "
            text += all.times.numbers.map(Milliseconds.text).joined(separator: "/") + " ms"
        }
        if all.duplicates > 0 { text += "\nduplicate pongs: \(all.duplicates)" }
        if tracker.unrelated > 0 {
            text += "\nother pongs, not for these pings: \(tracker.unrelated)"
        }
        return text + "\n"
    }

    private var tallies: [(key: String, value: PingTracker.Tally)] {
        tracker.tallies.sorted { $0.key < $1.key }
    }

    private static func row(_ member: String, _ tally: PingTracker.Tally) -> [Table.Cell] {
        let loss = tally.lossPercent
        return [
            "\(member)", "\(tally.sent)", "\(tally.failed)", "\(tally.answered)",
            Table.Cell("\(loss)%", colour: loss == 0 ? .green : loss == 100 ? .red : .yellow),
        ] + tally.times.numbers.map { tally.times.count == 0 ? "" : "\(Milliseconds.text($0))" }
    }

    private static func seconds(_ duration: Duration) -> String {
        let tenths = Int64((duration / .milliseconds(100)).rounded())
        return "\(tenths / 10).\(tenths % 10)"
    }

    /// One object with the numbers of each member, and of all together.
    var json: [UInt8] {
        JSONWriter.object { json in
            if let node { json.member("node", "\(node)") }
            Self.write(total, to: &json)
            json.member("unrelated", tracker.unrelated)
            json.member("elapsedMs", elapsed)
            json.member("members", tallies) { json, entry in
                json.object { json in
                    json.member("member", entry.key)
                    Self.write(entry.value, to: &json)
                }
            }
        }
    }

    private static func write(_ tally: PingTracker.Tally, to json: inout JSONWriter) {
        json.member("sent", tally.sent)
        json.member("failed", tally.failed)
        json.member("pongs", tally.answered)
        json.member("duplicates", tally.duplicates)
        json.member("lossPercent", tally.lossPercent)
        guard tally.times.count > 0 else { return }
        json.member("minMs", tally.times.least)
        json.member("avgMs", tally.times.average)
        json.member("maxMs", tally.times.most)
        json.member("stddevMs", tally.times.standardDeviation)
    }
}

/// How long answers took: what ping(8) says at its end.
struct RoundTripTimes: Equatable {
    private(set) var count = 0
    private(set) var least = Duration.zero
    private(set) var most = Duration.zero
    /// In microseconds.
    private var sum = 0.0
    /// Sum of the squares, in microseconds squared.
    private var squares = 0.0

    mutating func add(_ time: Duration) {
        var one = RoundTripTimes()
        let microseconds = time / .microseconds(1)
        one.count = 1
        one.least = time
        one.most = time
        one.sum = microseconds
        one.squares = microseconds * microseconds
        add(one)
    }

    mutating func add(_ others: RoundTripTimes) {
        guard others.count > 0 else { return }
        least = count == 0 ? others.least : min(least, others.least)
        most = max(most, others.most)
        count += others.count
        sum += others.sum
        squares += others.squares
    }

    var average: Duration { .microseconds(Int64((sum / Double(max(1, count))).rounded())) }

    /// Standard deviation of the population, not of a sample.
    var standardDeviation: Duration {
        let mean = sum / Double(max(1, count))
        let variance = max(0, squares / Double(max(1, count)) - mean * mean)
        return .microseconds(Int64(variance.squareRoot().rounded()))
    }

    /// As ping(8) writes them: min, avg, max, stddev.
    var numbers: [Duration] { [least, average, most, standardDeviation] }
}
