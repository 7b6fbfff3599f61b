// SPDX-License-Identifier: Apache-2.0

import JSONText
import Membership
import Reactor
import Wire

/// Joins the cluster, for the program and for `POST /join`.
extension Node {
    /// Joins the cluster through some of its members.
    ///
    /// Returns when every address has answered or failed. Cancelling the task ends the wait, not
    /// the join.
    ///
    /// - Parameter addresses: each `[name/]host[:port]`. Host names are looked up on every call.
    /// - Returns: how many addresses answered, and why the others failed.
    public func join(_ addresses: [String]) async -> JoinReport {
        await Promise.wait(
            ifNodeEnds: JoinReport(addresses, allFailed: "the node has stopped"),
            ifCancelled: JoinReport(
                addresses,
                allFailed: "the task that waited for the answer was cancelled"
            )
        ) { answer in
            post { $0.joins.join(addresses, JoinAttempt { answer.fulfil($0.report) }) }
        }
    }

    /// Says what is wrong with a join address, without a full stop; `nil` if it is valid.
    package static func flaw(inJoinAddress text: String) -> String? {
        do throws(JoinAddressError) {
            _ = try JoinAddress(text, defaultPort: 1)
            return nil
        } catch {
            return error.sentence
        }
    }

    /// Joins through `addresses`, and reports on each after `timeout` at the latest.
    ///
    /// What is under way then goes on. Returns `nil` if the node has shut down.
    package func join(_ addresses: [String], timeout: Duration) async -> [JoinOutcome]? {
        var seen: Set<String> = []
        let addresses = addresses.filter { seen.insert($0).inserted }
        return await answer(ifStopped: nil) { $0.joins.join(addresses, timeout: timeout, $1) }
    }

    /// Begins a push/pull with a living member, ahead of the periodic ones.
    package func exchangeTables(with name: String) {
        post { node in
            guard let member = node.participant.member(MemberName(name)) else { return }
            node.run(node.participant.exchangeTables(with: member.endpoint))
        }
    }

    /// Ends the search for a dead member, so that the node does not dial it any more.
    ///
    /// The delegate receives `abandoned`, by which the journal learns it.
    package func abandon(_ name: String) {
        post { $0.run($0.participant.abandon(MemberName(name))) }
    }
}

/// The result of a join.
public struct JoinReport: Sendable, Equatable {
    /// An address that was not joined.
    public struct Failure: Sendable, Equatable {
        /// The address, as it was given to the join.
        public let address: String
        /// What went wrong, without a full stop.
        public let reason: String
    }

    /// How many addresses answered with their members.
    ///
    /// A host name can have several addresses.
    public internal(set) var contacted = 0
    /// The addresses that were not joined, in the order in which they failed.
    public internal(set) var failures: [Failure] = []
}

extension JoinReport {
    /// A join in which every address failed for the same reason.
    init(_ addresses: [String], allFailed reason: String) {
        failures = addresses.map { Failure(address: $0, reason: reason) }
    }
}

extension JoinReport.Failure: CustomStringConvertible {
    /// The address and the reason.
    ///
    /// Control characters in a peer's answer are escaped.
    public var description: String { PrintableText.escaping("\(address): \(reason)") }
}

/// The result of a join for one of its addresses, which can be a name of several.
package struct JoinOutcome: Sendable, Equatable {
    /// The address, as it was given to the join.
    package let address: String
    /// How many addresses of the host answered with their members.
    package let contacted: Int
    /// What went wrong, without full stops; empty while nothing has failed.
    package let failures: [String]
}

/// Why an address was not joined, as far as it matters to the first node of a cluster.
enum JoinFailureKind {
    /// The address leads to this node itself.
    case thisNode
    /// No node is there: nothing listens, or the name has no address.
    case vacant
    /// There may be a node that cannot be reached.
    case unknown
    /// A node is there, and does not accept this one.
    case refused
    /// A program is there with another key, label or protocol.
    case incompatible

    init(_ failure: StreamFailure) {
        self =
            switch failure {
            case .dial(.connectionRefused): .vacant
            case .notAccepted: .refused
            case .mergeRefused, .malformed, .closedBeforeReply, .refused: .incompatible
            default: .unknown
            }
    }
}

/// A join that is under way: one pass over a list of addresses.
final class JoinAttempt {
    private(set) var report = JoinReport()
    /// The kinds of failure at each address of the list.
    private(set) var failureKinds: [String: Set<JoinFailureKind>] = [:]
    /// The addresses of this machine, with port 0.
    private(set) lazy var ownAddresses = Set(InterfaceAddress.all().map(\.address))
    /// How often each address of the list was contacted.
    private var contacts: [String: Int] = [:]
    /// Lookups and dials that have not ended.
    private var unfinished = 0
    private var dialsLeft: Int
    /// The addresses of living members, which are not dialled.
    let excluded: Set<Endpoint>
    private var completion: ((JoinAttempt) -> Void)?

    /// - Parameters:
    ///   - dialLimit: how many addresses may be dialled.
    ///   - excluded: addresses that are not dialled.
    ///   - completion: runs once, when every address has answered or failed.
    init(
        dialLimit: Int = .max,
        excluding excluded: Set<Endpoint> = [],
        _ completion: @escaping (JoinAttempt) -> Void
    ) {
        dialsLeft = dialLimit
        self.excluded = excluded
        self.completion = completion
    }

    /// Whether to dial this address too.
    func allowsDial(to endpoint: Endpoint) -> Bool {
        guard dialsLeft > 0, !excluded.contains(endpoint) else { return false }
        dialsLeft -= 1
        return true
    }

    /// Notes that a lookup or a dial begins; `finishStep()` follows.
    func beginStep() { unfinished += 1 }

    func finishStep() {
        unfinished -= 1
        guard unfinished == 0, let completion else { return }
        self.completion = nil
        completion(self)
    }

    func succeed(_ address: String) {
        report.contacted += 1
        contacts[address, default: 0] += 1
    }

    func fail(_ address: String, _ reason: String, _ kind: JoinFailureKind = .unknown) {
        failureKinds[address, default: []].insert(kind)
        report.failures.append(JoinReport.Failure(address: address, reason: reason))
    }

    /// Returns the present result for each address.
    func outcomes(of addresses: [String]) -> [JoinOutcome] {
        addresses.map { address in
            JoinOutcome(
                address: address,
                contacted: contacts[address] ?? 0,
                failures: report.failures.filter { $0.address == address }.map(\.reason)
            )
        }
    }
}
