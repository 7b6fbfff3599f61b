// SPDX-License-Identifier: Apache-2.0

import Determinism
package import LinkDiagnosis
import MemberAddresses
import Membership
import Reactor
import Wire

/// Tries the links to other members for the doctor; that changes no member's state.
extension Node {
    /// Tries the link to one member.
    ///
    /// A member is tried once at a time: a second request gets the result of the running link test.
    ///
    /// - Parameters:
    ///   - name: the member, which may be dead.
    ///   - address: its `ip:port`.
    ///   - size: how much to send.
    /// - Returns: `nil` if too many link tests run, or if the node has stopped.
    package func tryLink(to name: String, at address: String, _ size: LinkTestSize) async
        -> LinkTest?
    {
        await answer(ifStopped: nil) { $0.tester.start(MemberName(name), at: address, size, $1) }
    }
}

/// The link tests that run on a node's thread.
final class LinkTester {
    /// Link tests at once; each has two connections.
    private static let limit: Int = 2 * DoctorRun.targetLimit

    private unowned let node: NodeLoop
    private var linkTests: [MemberName: RunningLinkTest] = [:]
    private var byEndpoint: [Endpoint: RunningLinkTest] = [:]
    private var bySequenceNumber: [SequenceNumber: RunningLinkTest] = [:]
    /// Random, so that neither the node nor a tunnel compresses it.
    private var padding: [UInt8] = []

    init(_ node: NodeLoop) { self.node = node }

    var isRunning: Bool { !linkTests.isEmpty }

    func start(
        _ name: MemberName,
        at address: String,
        _ size: LinkTestSize,
        _ answer: Promise<LinkTest?>
    ) {
        if let running = linkTests[name] { return running.add(answer) }
        guard linkTests.count < Self.limit,
            let literal = try? JoinAddress(address, defaultPort: 0).literal, literal.port != 0
        else { return answer.fulfil(nil) }
        if padding.isEmpty {
            var random = SplitMix64(seed: 0)
            padding = (0..<LinkTestSize.bulkBytes).map { _ in
                UInt8(truncatingIfNeeded: random.next())
            }
        }
        node.zones.given(literal)
        let linkTest = RunningLinkTest(of: name, at: literal, size, padding: padding, on: node)
        linkTest.add(answer)
        linkTests[name] = linkTest
        byEndpoint[linkTest.endpoint.unmapped] = linkTest
        linkTest.start()
    }

    func shutDown() { for linkTest in Array(linkTests.values) { linkTest.abandon() } }

    /// Notes a readable packet, whatever it says.
    func hear(from source: Endpoint) { byEndpoint[source.unmapped]?.hear() }

    /// Returns whether the ack belongs to a link test.
    func take(_ ack: Ack) -> Bool {
        guard let linkTest = bySequenceNumber.removeValue(forKey: ack.sequenceNumber) else {
            return false
        }
        linkTest.answered(ack.sequenceNumber)
        return true
    }

    fileprivate func expect(_ number: SequenceNumber, for linkTest: RunningLinkTest) {
        bySequenceNumber[number] = linkTest
    }

    fileprivate func remove(_ linkTest: RunningLinkTest, unanswered: some Sequence<SequenceNumber>)
    {
        for number in unanswered { bySequenceNumber[number] = nil }
        linkTests[linkTest.name] = nil
        if byEndpoint[linkTest.endpoint.unmapped] === linkTest {
            byEndpoint[linkTest.endpoint.unmapped] = nil
        }
        if linkTests.isEmpty {
            (linkTests, byEndpoint, bySequenceNumber, padding) = ([:], [:], [:], [])
        }
    }
}

/// One link test: pings over UDP, small and large, and two pings over TCP.
private final class RunningLinkTest {
    /// Requests that may wait for one link test.
    private static let waiterLimit: Int = 256
    /// Bytes that the field of the padding needs beside its contents.
    private static let paddingOverhead: Int = 2
    /// A little less than the second after which TCP repeats a handshake (RFC 6298 §2.1).
    private static let secondAttempt: Duration = .milliseconds(900)

    let name: MemberName
    let endpoint: Endpoint
    private unowned let node: NodeLoop
    private let address: SocketAddress
    private let size: LinkTestSize
    private let padding: [UInt8]
    private let startedAt: Instant
    private var result = LinkTest()
    private var unanswered: [SequenceNumber: (sentAt: Instant, isLarge: Bool)] = [:]
    private var streams: [Bool: OutboundStream] = [:]
    private var waiters: [Promise<LinkTest?>] = []
    private var timer: TimerID?
    private var lateConnections: Int = 0
    private var isOver: Bool = false

    init(
        of name: MemberName,
        at address: SocketAddress,
        _ size: LinkTestSize,
        padding: [UInt8],
        on node: NodeLoop
    ) {
        self.name = name
        self.address = address
        self.size = size
        self.padding = padding
        self.node = node
        endpoint = Endpoint(address)
        startedAt = node.loop.now
    }

    func add(_ waiter: Promise<LinkTest?>) {
        if waiters.count < Self.waiterLimit { waiters.append(waiter) } else { waiter.fulfil(nil) }
    }

    func start() {
        connect(isBulk: false)
        connect(isBulk: true)
        proceed()
    }

    func hear() { result.isHeard = true }

    // MARK: UDP

    private var isSending: Bool { result.small.sent < size.smallPings }

    /// Sends the pings that are due, and sets the timer for the next ones or for the end.
    private func proceed() {
        let elapsed = node.loop.now - startedAt
        let due = min(size.smallPings, Int(elapsed / size.spread * Double(size.smallPings)) + 1)
        while result.small.sent < due {
            if result.small.sent % (size.smallPings / size.largePings) == 0 { ping(isLarge: true) }
            ping(isLarge: false)
        }
        node.scheduleFlush()
        // If the port is closed, no late answers are to be expected.
        let isClosed = result.connection == .refused && result.roundTrip == nil
        let wait = isClosed ? size.spread + node.participant.settings.probeTimeout : size.limit
        // A loop that was stalled gives its last pings time, too.
        let end = max(startedAt + min(wait, size.limit), node.loop.now + size.spread)
        let next = isSending ? node.loop.now + size.spread / size.smallPings : end
        let isLast = !isSending
        timer = node.loop.schedule(at: next) { [weak self] in
            guard let self else { return }
            if node.loop.now - next > node.participant.settings.probeTimeout / 2 {
                result.isStalled = true
            }
            if isLast { expire() } else { proceed() }
        }
    }

    /// Sends no broadcasts along, which a link that fails would use up.
    private func ping(isLarge: Bool) {
        let ping = node.participant.makePing(of: name)
        let encoder = node.framing.packetEncoder
        var payload = ping.encoded()
        if isLarge {
            let room =
                node.participant.settings.udpBufferSize - encoder.overhead - Self.paddingOverhead
                - ping.encoded(padding: []).count
            payload = ping.encoded(padding: Array(padding.prefix(max(0, room))))
            result.large.sent += 1
        } else {
            result.small.sent += 1
        }
        unanswered[ping.sequenceNumber] = (node.loop.now, isLarge)
        node.tester.expect(ping.sequenceNumber, for: self)
        node.packets.queue(ping: payload, to: endpoint)
    }

    func answered(_ number: SequenceNumber) {
        guard let ping = unanswered.removeValue(forKey: number) else { return }
        let roundTrip = node.loop.now - ping.sentAt
        if !ping.isLarge { result.roundTrip = min(result.roundTrip ?? roundTrip, roundTrip) }
        endIfComplete()
    }

    // MARK: TCP

    private func connect(isBulk: Bool) {
        let ping = node.participant.makePing(of: name)
        let padding = isBulk ? padding : Array(padding.prefix(2 * size.segments))
        node.counters[.streamsDialled] += 1
        do throws(Errno) {
            let stream = try OutboundStream(
                on: node.loop,
                to: address,
                request: node.framing.streamEncoder.request(ping, padding: padding),
                until: .answered(node.framing.streamDecoder(.dialer, limits: node.streamLimits))
            ) { [weak self] in self?.streamEnded(isBulk: isBulk, $0) }
            if !isBulk { stream.pace = .init(pieces: size.segments, time: size.spread) }
            streams[isBulk] = stream
            stream.start(deadline: startedAt + size.limit)
        } catch {
            streamEnded(isBulk: isBulk, .failure(.dial(error)))
        }
    }

    private func streamEnded(isBulk: Bool, _ answer: Result<StreamFrame?, StreamFailure>) {
        let stream = streams.removeValue(forKey: isBulk)
        let outcome = ConnectionResult(answer, isConnected: (stream?.bytesWritten ?? 0) > 0)
        node.counters[.streamBytesSent] += UInt64(stream?.bytesWritten ?? 0)
        node.counters[.streamBytesReceived] += UInt64(stream?.bytesRead ?? 0)
        if let made = stream?.firstWrite, made - startedAt > Self.secondAttempt {
            lateConnections += 1
        }
        result.connectsLate = lateConnections == 2
        if isBulk {
            result.bulk = outcome
        } else {
            result.connection = outcome
            if let stream, stream.writes > 0, let quality = stream.quality {
                let lost = quality.lostSegments
                result.segments = PacketTally(sent: stream.writes + lost, lost: lost)
                result.connectionRoundTrip = quality.roundTrip
            }
        }
        endIfComplete()
    }

    // MARK: The end

    private func endIfComplete() {
        if !isSending, unanswered.isEmpty, streams.isEmpty { end() }
    }

    private func expire() {
        // Answers may wait in the socket of a process that was paused.
        node.packets.receive()
        for stream in Array(streams.values) { stream.abandon(.timedOut) }
        end()
    }

    func abandon() {
        waiters = []
        for stream in Array(streams.values) { stream.abandon(.stopped) }
        end()
    }

    private func end() {
        guard !isOver else { return }
        isOver = true
        if let timer { node.loop.cancel(timer) }
        result.large.lost = unanswered.values.count(where: \.isLarge)
        result.small.lost = unanswered.count - result.large.lost
        node.links.connectionEnded(to: name, result.connection, isBrief: true)
        for waiter in waiters { waiter.fulfil(result) }
        node.tester.remove(self, unanswered: unanswered.keys)
    }
}
