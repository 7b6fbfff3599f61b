// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Simulation

/// `pingsim doctor`: draws the faults of `scripts/soak --doctor`, and scores the real doctor.
struct DoctorScoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Print the faults of a seed, or score what the doctor has said about them.",
        discussion: """
            --judge prints each draw with a wrong answer, and then the counts. It fails if the \
            doctor has said that all is well during a fault, or is right in fewer than four of five.
            """
    )

    @Option(help: "The seed whose steps are printed.")
    var seed: UInt64 = 1

    @Option(help: "Faults in each cluster: 0, 1 or 2.")
    var faults: Int = 1

    @Option(help: "The most members of a cluster.")
    var members: Int = 50

    @Flag(help: "Score answers from standard input: SEED well|not KNOWN,… CODE:MEMBER,… …")
    var judge: Bool = false

    func validate() throws {
        guard (0...2).contains(faults), (5...200).contains(members) else {
            throw ValidationError("--faults must be up to 2, and --members from 5 to 200")
        }
    }

    private func draw(_ seed: UInt64) -> DoctorDraw {
        DoctorDraw(seed: seed, faults: faults, members: members)
    }

    func run() throws {
        guard judge else { return print(Self.steps(of: draw(seed)).joined(separator: "\n")) }
        let results = try readAnswers()
        let scores = results.map { $0.score($1) }
        for ((draw, answer), score) in zip(results, scores)
        where score.isJudged && !score.isRight || score.blamesHealthy || score.isWronglyWell {
            let found = answer.findings.prefix(4).map { "\($0.code) \($0.members.sorted())" }
            print("seed \(draw.seed), node \(draw.asker) of \(draw.members) asks: \(draw.faults)")
            print(
                "  \(answer.isWell ? "all is well" : "\(found)")",
                score.blamesHealthy ? "blames" : ""
            )
        }
        let judged = scores.filter(\.isJudged)
        let unjudged = scores.filter { !$0.isJudged }
        print("\(scores.count) clusters")
        print("\(judged.count(where: \.isRight)) of \(judged.count) right")
        print("\(unjudged.count(where: \.isRight)) of \(unjudged.count) named with an absent fault")
        print("\(scores.count(where: \.isWronglyWell)) wrongly well")
        print("\(scores.count(where: \.blamesHealthy)) blame a healthy member")
        let isPoor = judged.count(where: \.isRight) * 5 < judged.count * 4
        if isPoor || scores.contains(where: \.isWronglyWell) { throw ExitCode.failure }
    }

    /// One line for each step, which begins with its time in seconds.
    private static func steps(of draw: DoctorDraw) -> [String] {
        func list(_ nodes: Set<Int>) -> String {
            nodes.sorted().map(String.init).joined(separator: ",")
        }
        var steps: [(at: Duration, words: String)] = []
        for (number, fault) in draw.faults.enumerated() {
            for period in fault.periods(until: draw.end) {
                if case .machine(let kind) = fault.what {
                    steps.append((period.lowerBound, "begin \(kind.rawValue) \(list(fault.nodes))"))
                    steps.append((period.upperBound, "end \(kind.rawValue) \(list(fault.nodes))"))
                    continue
                }
                for way in fault.impairments {
                    let hit = "\(list(way.from)) \(list(way.to)) \(way.traffic.rawValue)"
                    steps.append((period.lowerBound, "impair \(number) \(hit) \(way.effect.words)"))
                }
                steps.append((period.upperBound, "mend \(number)"))
            }
        }
        for (member, time) in draw.departures {
            steps += [(time, "begin leave \(member)"), (time + .seconds(3), "end leave \(member)")]
        }
        steps += [(.zero, "start \(draw.members)"), (draw.question, "ask \(draw.asker)")]
        return steps.sorted { $0.at < $1.at }.map { "\($0.at / .seconds(1)) \($0.words)" }
    }

    private func readAnswers() throws -> [(DoctorDraw, DoctorDraw.Answer)] {
        func numbers(_ list: Substring) -> Set<Int> {
            Set(list.split(separator: ",").compactMap { Int($0) })
        }
        var results: [(DoctorDraw, DoctorDraw.Answer)] = []
        while let line = readLine() {
            let words = line.split(separator: " ")
            guard words.count >= 3, let seed = UInt64(words[0]) else {
                throw ValidationError("not an answer: \(line)")
            }
            var answer = DoctorDraw.Answer()
            answer.isWell = words[1] == "well"
            answer.known = numbers(words[2])
            answer.findings = words.dropFirst(3).map { word in
                (String(word.prefix { $0 != ":" }), numbers(word.drop { $0 != ":" }.dropFirst()))
            }
            results.append((draw(seed), answer))
        }
        return results
    }
}
