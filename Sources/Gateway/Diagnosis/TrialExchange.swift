// SPDX-License-Identifier: Apache-2.0

import LinkDiagnosis
import Memberlist

/// Has members try their links, with the method `pingd.test` (docs/lane-protocol.md §8).
struct TrialExchange: Sendable {
    static let requestLimit: Int = 3 + DoctorRun.targetLimit * (1 + Int(UInt8.max))
    static let replyLimit: Int = DoctorRun.targetLimit * LinkTrial.encodedBytes

    let access: NodeAccess

    /// Answers the method.
    func answer(_ body: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        guard let request = TrialRequest(body) else { throw .failed("The request is malformed.") }
        let trials = await run(request)
        return request.targets.flatMap { (trials[$0] ?? LinkTrial()).encoded }
    }

    /// Has a member, or this node, try its links, and returns the trials by their targets.
    func ask(
        _ tester: String,
        _ request: TrialRequest,
        within timeout: Duration
    ) async -> Result<[String: LinkTrial], TrialFailure> {
        guard tester != access.roster.localMember?.name else { return .success(await run(request)) }
        let reply: [UInt8]
        do {
            reply = try await access.call(.test, of: tester, body: request.encoded, within: timeout)
        } catch {
            return .failure(.call(error))
        }
        let size = LinkTrial.encodedBytes
        guard reply.count == request.targets.count * size else { return .failure(.malformed) }
        var trials: [String: LinkTrial] = [:]
        for (index, target) in request.targets.enumerated() {
            guard let trial = LinkTrial(Array(reply[(index * size)...].prefix(size))) else {
                return .failure(.malformed)
            }
            if trial.small.sent > 0 { trials[target] = trial }
        }
        return .success(trials)
    }

    /// Tries the targets that are members; a request cannot name an address.
    private func run(_ request: TrialRequest) async -> [String: LinkTrial] {
        let roster = access.roster.soFar.snapshot
        let members = Set(request.targets).compactMap { roster.member(named: $0) }
            .filter { $0.state != .left && !roster.isLocal($0) }
        return await withTaskGroup(of: (String, LinkTrial?).self) { group in
            for member in members {
                group.addTask { [node = access.node] in
                    let trial = await node.tryLink(
                        to: member.name,
                        at: member.address,
                        request.size
                    )
                    return (member.name, trial)
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}

/// Why a member has brought no trials.
enum TrialFailure: Error, Sendable {
    case call(CallError)
    case malformed
}

/// The body of `pingd.test`.
struct TrialRequest: Equatable, Sendable {
    private static let shortestLimit: Duration = .milliseconds(20)

    let targets: [String]
    let isThorough: Bool
    let limit: Duration

    /// Leaves out names that are too long for the request.
    init(_ targets: [String], isThorough: Bool, limit: Duration) {
        self.targets = targets.filter { $0.utf8.count <= UInt8.max }
        self.isThorough = isThorough
        self.limit = max(Self.shortestLimit, min(limit, TrialSize.longest))
    }

    init?(_ bytes: [UInt8]) {
        guard bytes.count >= 3 else { return nil }
        var (names, rest) = ([String](), bytes[3...])
        while let length = rest.popFirst().map(Int.init) {
            guard length <= rest.count, names.count < DoctorRun.targetLimit else { return nil }
            names.append(String(decoding: rest.prefix(length), as: UTF8.self))
            rest = rest.dropFirst(length)
        }
        targets = names
        isThorough = bytes[0] & 1 == 1
        limit = max(Self.shortestLimit, .milliseconds(Int(bytes[1]) << 8 | Int(bytes[2])))
    }

    var size: TrialSize { TrialSize(isThorough: isThorough, limit: limit) }

    var encoded: [UInt8] {
        let milliseconds = Int(limit / .milliseconds(1))
        return [isThorough ? 1 : 0, UInt8(milliseconds >> 8), UInt8(milliseconds & 0xFF)]
            + targets.flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
    }
}

/// The bytes of a trial are few, so that a reply passes a link that loses large packets.
extension LinkTrial {
    fileprivate static let encodedBytes: Int = 15
    /// Three bytes of microseconds that stand for no round trip.
    private static let noTime: Int = 0xFF_FFFF

    var encoded: [UInt8] {
        let results = [connection, bulk].map { ConnectionResult.allCases.firstIndex(of: $0) ?? 0 }
        let numbers = [small, large, segments].flatMap { [$0.sent, $0.lost] } + results
        let times = [roundTrip, connectionRoundTrip].flatMap { time in
            let micro = time.map { min(Int($0 / .microseconds(1)), Self.noTime - 1) } ?? Self.noTime
            return [16, 8, 0].map { UInt8(truncatingIfNeeded: micro >> $0) }
        }
        let flags: UInt8 = (isHeard ? 1 : 0) | (isStalled ? 2 : 0) | (connectsLate ? 4 : 0)
        return numbers.map { UInt8(clamping: $0) } + [flags] + times
    }

    /// Returns `nil` for numbers that contradict each other.
    init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.encodedBytes else { return nil }
        let numbers = bytes.map(Int.init)
        let tallies = [0, 2, 4].map { PacketTally(sent: numbers[$0], lost: numbers[$0 + 1]) }
        guard tallies.allSatisfy({ $0.lost <= $0.sent }) else { return nil }
        func result(_ number: Int) -> ConnectionResult {
            ConnectionResult.allCases.dropFirst(number).first ?? .notTried
        }
        func time(at index: Int) -> Duration? {
            let micro = numbers[index..<index + 3].reduce(0) { $0 << 8 | $1 }
            return micro == Self.noTime ? nil : .microseconds(micro)
        }
        self.init()
        (small, large, segments) = (tallies[0], tallies[1], tallies[2])
        (connection, bulk) = (result(numbers[6]), result(numbers[7]))
        (isHeard, isStalled) = (numbers[8] & 1 != 0, numbers[8] & 2 != 0)
        connectsLate = numbers[8] & 4 != 0
        (roundTrip, connectionRoundTrip) = (time(at: 9), time(at: 12))
    }
}
