// SPDX-License-Identifier: Apache-2.0

import Glibc
import Membership
import Reactor
import TestSupport
import Testing

@testable import Memberlist

/// What a user sees who prints what the library hands out.
@Suite(.scoped) struct DescriptionTests {
    @Test func `an event names the member on one line`() async throws {
        let (first, second) = try await Cluster.pair()
        let member = try #require(first.snapshot.member(named: "second"))
        let line = "\(MemberEvent.joined(member))"
        #expect(line == "joined: second \(second.boundAddress) alive")
        #expect(MemberEvent.joined(member).member == member)
    }

    @Test func `a name from the network cannot play with the terminal`() {
        let delivery = Delivery(
            recipient: "a\u{1B}[2J\n",
            path: .stream,
            bytes: 3,
            elapsed: .milliseconds(2),
            status: .sent,
            isConfirmable: false
        )
        #expect("\(delivery)".hasPrefix("sent to a\\u{1b}[2J\\n by stream, 3 bytes in 0.002 s"))
        #expect("\(SendError.unknownMembers(["x\u{7}"]))" == "no member has the name x\\u{7}")
        let failure = JoinReport.Failure(address: "b\r", reason: "no")
        #expect("\(failure)" == "b\\r: no")
    }

    @Test func `a failed stream says whose fault it is, and how far it came`() {
        let failures: [StreamFault: [StreamFailure]] = [
            .local: [
                .dial(Errno(code: EMFILE)), .dial(Errno(code: ENFILE)), .dial(Errno(code: ENOMEM)),
                .dial(.addressNotAvailable), .system(Errno(code: ENOMEM)), .stopped,
            ],
            .refused: [.dial(.connectionRefused)],
            .noRoute: [
                .dial(Errno(code: EHOSTUNREACH)), .dial(Errno(code: ENETUNREACH)),
                .dial(.familyNotSupported), .unusableAddress,
            ],
            .timedOut: [.dial(Errno(code: ETIMEDOUT)), .timedOut],
            .unanswered: [.dial(Errno(code: ECONNRESET)), .lost(Errno(code: ECONNRESET))],
            .stranger: [.closedBeforeReply, .refused("no"), .unexpectedAnswer],
        ]
        for (fault, failures) in failures {
            for failure in failures { #expect(failure.fault(isConnected: false) == fault) }
        }
        #expect(StreamFailure.timedOut.fault(isConnected: true) == .unanswered)
    }

    @Test func `every refusal is a sentence`() {
        let refusals: [any Error & CustomStringConvertible] = [
            SendError.membersNotAlive(["a", "b"]), SendError.payloadTooLarge(limit: 1_394),
            SendError.overloaded, SendError.cancelled, SendError.stopped,
            LeaveError.timedOut, LeaveError.cancelled, LeaveError.stopped,
            UpdateError.metadataTooLarge(bytes: 513, limit: 512), UpdateError.timedOut,
            UpdateError.cancelled, UpdateError.leaving, UpdateError.stopped,
            KeyError.invalidLength(bytes: 3), KeyError.unknownKey, KeyError.primaryKey,
            KeyError.packetsTooSmall(bytes: 100, least: 120), KeyError.stopped,
            DeliveryFailure.timedOut, DeliveryFailure.connectionRefused,
            DeliveryFailure.unreachable(errno: 113), DeliveryFailure.connectionLost(errno: 0),
            DeliveryFailure.connectionLost(errno: 104), DeliveryFailure.unusableAddress,
            NodeStartError.invalidName, NodeStartError.invalidBindAddress("x"),
            NodeStartError.invalidAdvertiseAddress("x"), NodeStartError.noPrivateAddress,
            NodeStartError.metadataTooLarge(bytes: 513, limit: 512),
            NodeStartError.labelTooLong(bytes: 256, limit: 255),
            NodeStartError.invalidKeyLength(bytes: 3), NodeStartError.invalidProtocolVersion(9),
            NodeStartError.invalidDelegateVersions(.serf), NodeStartError.addressInUse("x"),
            NodeStartError.permissionDenied("x"), NodeStartError.addressNotAvailable("x"),
            NodeStartError.advertisedAddressNotAllowed("x"),
            NodeStartError.system(operation: "bind", errno: 24),
            DeliveryFailure.stopped, SubscriptionError.fellBehind(limit: 4_096),
        ]
        for refusal in refusals {
            #expect(refusal.description.contains(" "), "\(refusal)")
            #expect(!refusal.description.contains("("), "\(refusal)")
        }
        #expect("\(DeliveryFailure.unreachable(errno: 113))" == "cannot connect: No route to host")
    }
}
