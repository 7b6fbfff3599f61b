// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Serf
import Wire

/// Carries packets and streams from one node over the network to another.
extension Cluster {
    /// How long a dialer waits for the other side (memberlist's `TCPTimeout`).
    private static let streamTimeout = Duration.seconds(10)

    mutating func carryOut(_ output: Output, of number: Int) {
        switch output {
        case .sendPacket(let payload, let endpoint, let checksum):
            guard let other = SimulatedNode.number(at: endpoint) else { return }
            let datagram = framing.datagram(payload, checksum: checksum)
            checker.checkPacket(ofBytes: datagram.count, from: number, at: now)
            transmit(.packet(to: other, TrafficKind(of: payload), datagram), from: number)
        case .openStream(let stream, let endpoint, let purpose):
            guard let other = SimulatedNode.number(at: endpoint) else { return }
            dial(other, for: stream, from: number, purpose)
        case .report(let change):
            if let processor = settings.processor { counts.processorTime += processor.change }
            observe(change, by: number)
            tellSerf(change, of: number)
        case .finished(let operation):
            record(number, .finishes, operation == .leave ? 1 : 0)
            // The process runs on for a moment, as a real one does, so that acks still arrive.
            if operation == .leave {
                events.push(.end(number, life: nodes[number].life), at: now + .milliseconds(500))
            }
        case .deliver(let message, _) where settings.speaksSerf:
            callSerf(number) { $0.receive(message, at: $1) }
        case .broadcastEnded(let request, _) where settings.speaksSerf:
            serfBroadcastEnded(request, of: number)
        case .deliver: checker.fail(number, at: now, "a message came that no member sent")
        case .observed(let evidence):
            counts.observations += 1
            if evidence.fact == .crashed(by: nil) { countVerdict(on: evidence.endpoint) }
            nodes[number].links?.observe(evidence, at: now)
        case .probed(let report) where settings.measuresLinks:
            nodes[number].links?.probeEnded(report, at: now)
        case .watch(let names): watch(names, by: number)
        case .broadcastEnded, .pingEnded, .probed:
            checker.fail(number, at: now, "\(output) was not asked for")
        }
    }

    private mutating func dial(
        _ other: Int,
        for stream: StreamID,
        from number: Int,
        _ purpose: StreamPurpose
    ) {
        let content: StreamContent
        let kind: TrafficKind
        var timeout = Self.streamTimeout
        switch purpose {
        case .pushPull(let join):
            kind = .pushPull
            content = framing.table(of: nodes[number], join: join, from: .dialer)
        case .ping(let ping, let limit):
            kind = .streamPing
            content = framing.request(.ping(ping))
            timeout = limit
        }
        let life = nodes[number].life
        nodes[number].openStreams.insert(stream)
        let call = StreamCall(
            stream: stream,
            from: number,
            life: life,
            to: other,
            kind: kind,
            content: content
        )
        let end = IncomingTraffic.streamEnds(stream, life: life, .timedOut)
        events.push(.delivery(end, to: number), at: now + timeout)
        transmit(.request(call), from: number)
    }

    /// Hands something to the network; a blocked process keeps it until its next window.
    mutating func transmit(_ transmission: Transmission, from number: Int) {
        let node = nodes[number]
        if node.isBlocked {
            if node.outbox.count < SimulatedNode.maximumWaiting { node.outbox.append(transmission) }
            return
        }
        switch transmission {
        case .packet(let other, let kind, let datagram):
            counts.traffic.add(kind, bytes: datagram.count)
            send(datagram, from: number, to: other)
        case .request(let call):
            // The stream may have timed out before its node could dial.
            guard node.openStreams.contains(call.stream) else { return }
            counts.traffic.add(call.kind, bytes: call.content.count)
            record(number, .dials, call.to, amount: call.content.count)
            guard call.to < nodes.count,
                let delay = network.streamDelay(from: number, to: call.to),
                let impaired = impairedDelay(of: call)
            else { return }
            events.push(.delivery(.request(call), to: call.to), at: now + delay + impaired)
        case .answer(let call, let content):
            counts.traffic.add(call.kind, bytes: content.count)
            record(number, .answers, call.from, amount: content.count)
            guard let delay = network.streamDelay(from: number, to: call.from) else { return }
            let answer = IncomingTraffic.answer(call.stream, life: call.life, content)
            events.push(.delivery(answer, to: call.from), at: now + delay)
        }
    }

    /// The time that impairments add to a stream and its answer; `nil` if it does not get through.
    private mutating func impairedDelay(of call: StreamCall) -> Duration? {
        guard network.isImpaired else { return .zero }
        var connection = ModelledConnection(from: call.from, to: call.to, limit: Self.streamTimeout)
        guard connection.open(over: &network) else {
            let end = IncomingTraffic.streamEnds(call.stream, life: call.life, .refused)
            if connection.isRefused { events.push(.delivery(end, to: call.from), at: now) }
            return nil
        }
        let table = 64 * nodes[call.to].participant.memberCount
        let reply = 80 + (call.kind == .pushPull ? table : 0)
        let arrives = connection.exchange([80 + call.content.count], reply: reply, over: &network)
        return arrives ? connection.elapsed : nil
    }

    private mutating func send(_ datagram: [UInt8], from number: Int, to other: Int) {
        let digest = settings.form == .bytes ? Trace.digest(datagram) : 0
        record(number, .sends, other, amount: datagram.count, digest: digest)
        guard other < nodes.count,
            let (delay, copyDelay) = network.packetDelays(from: number, to: other),
            let impaired = network.fate(
                of: .datagram,
                bytes: 28 + datagram.count,
                from: number,
                to: other
            ).delay
        else {
            counts.packetsLost += 1
            return
        }
        let arrival = Event.delivery(.packet(datagram, from: number), to: other)
        events.push(arrival, at: now + delay + impaired)
        if let copyDelay { events.push(arrival, at: now + copyDelay) }
    }

    /// Something has reached the sockets of a node, which may be down, paused or slow.
    mutating func arrive(_ delivery: IncomingTraffic, at number: Int) {
        let node = nodes[number]
        guard node.isUp else { return refuse(delivery, by: number) }
        let isOwnTimer = if case .streamEnds = delivery { true } else { false }
        let waits = node.isPaused || !isOwnTimer && !node.isResponsive
        guard waits || settings.processor != nil else { return receive(delivery, at: number) }
        if node.inbox.count < SimulatedNode.maximumWaiting { node.inbox.append(delivery) }
        if !waits { waitForProcessor(number) }
    }

    /// A dialer is told that its connection was refused; all else is lost.
    private mutating func refuse(_ delivery: IncomingTraffic, by number: Int) {
        guard case .request(let call) = delivery,
            let delay = network.streamDelay(from: number, to: call.from)
        else { return }
        let end = IncomingTraffic.streamEnds(call.stream, life: call.life, .refused)
        events.push(.delivery(end, to: call.from), at: now + delay)
    }

    mutating func receive(_ delivery: IncomingTraffic, at number: Int) {
        switch delivery {
        case .packet(let datagram, let from): receivePacket(datagram, from: from, at: number)
        case .request(let call): accept(call, at: number)
        case .answer(let stream, let life, let content):
            guard endStream(stream, life: life, of: number) else { return }
            receiveAnswer(content, for: stream, at: number)
        case .streamEnds(let stream, let life, let fault):
            guard endStream(stream, life: life, of: number) else { return }
            counts.streamsFailed += 1
            record(number, .dialFails, number)
            call(number) { $0.streamFailed(stream, fault, at: $1) }
        case .laneEnds(let other, let life):
            guard nodes[number].life == life else { return }
            call(number) { $0.laneEnded(with: SimulatedNode.name(other), at: $1) }
        }
    }

    /// Returns whether the node still waits for this stream.
    private func endStream(_ stream: StreamID, life: Int, of number: Int) -> Bool {
        nodes[number].life == life && nodes[number].openStreams.remove(stream) != nil
    }

    private mutating func receivePacket(_ datagram: [UInt8], from: Int, at number: Int) {
        let packet = framing.messages(in: datagram)
        if let drop = packet.drops.first {
            checker.fail(number, at: now, "what node\(from) sent cannot be read: \(drop)")
        }
        record(number, .hears, from, amount: packet.messages.count)
        let source = SimulatedNode.endpoint(from)
        for message in packet.messages {
            call(number) { $0.receive(message, from: source, at: $1) }
        }
    }

    private mutating func accept(_ request: StreamCall, at number: Int) {
        switch read(request.content, as: .acceptor, at: number) {
        case .pushPull(let table):
            // The answer is the table from before the merge (protocol §6.2).
            transmit(.answer(to: request, tableAnswer(by: number)), from: number)
            nodes[number].links?.merge(table, into: nodes[number].participant, at: now)
            merge(table.nodes.count, at: number) { try $0.receive(table, at: $1) }
            callSerf(number) { $0.merge(userState: table.userState, at: $1) }
        case .ping(let ping):
            guard let ack = nodes[number].participant.answer(toStreamPing: ping) else { return }
            transmit(.answer(to: request, framing.reply(.ack(ack))), from: number)
        case let other: checker.fail(number, at: now, "a dialer said \(String(describing: other))")
        }
    }

    private func tableAnswer(by number: Int) -> StreamContent {
        framing.table(of: nodes[number], join: false, from: .acceptor)
    }

    private mutating func receiveAnswer(
        _ content: StreamContent,
        for stream: StreamID,
        at number: Int
    ) {
        switch read(content, as: .dialer, at: number) {
        case .pushPull(let table):
            nodes[number].links?.merge(table, into: nodes[number].participant, at: now)
            merge(table.nodes.count, at: number) {
                try $0.receive(table, answering: stream, at: $1)
            }
            callSerf(number) { $0.merge(userState: table.userState, at: $1) }
            announceJoin(of: number)
        case .ack(let ack): call(number) { $0.receive(streamAck: ack, for: stream, at: $1) }
        case let other: checker.fail(number, at: now, "the answer is \(String(describing: other))")
        }
    }

    private mutating func read(
        _ content: StreamContent,
        as side: StreamDecoder.Side,
        at number: Int
    ) -> StreamFrame? {
        do {
            return try framing.frame(in: content, as: side)
        } catch {
            checker.fail(number, at: now, "a stream cannot be read: \(error)")
            return nil
        }
    }

    mutating func merge(
        _ entries: Int,
        at number: Int,
        _ body: (inout Participant, Instant) throws -> [Output]
    ) {
        do {
            try call(number, body)
        } catch {
            checker.fail(number, at: now, "a table of \(entries) is refused: \(error)")
        }
    }
}

/// Something that arrives at a node.
enum IncomingTraffic {
    case packet([UInt8], from: Int)
    indirect case request(StreamCall)
    indirect case answer(StreamID, life: Int, StreamContent)
    /// The connection was refused, or the answer did not come in time.
    case streamEnds(StreamID, life: Int, StreamFault)
    /// The connection of the lane to this node was closed or reset.
    case laneEnds(Int, life: Int)
}

/// Something that a node sends.
enum Transmission {
    case packet(to: Int, TrafficKind, [UInt8])
    case request(StreamCall)
    case answer(to: StreamCall, StreamContent)
}

/// A stream that a node dials, with its request.
struct StreamCall {
    let stream: StreamID
    let from: Int
    /// The life of the dialer (see `SimulatedNode.life`).
    let life: Int
    let to: Int
    let kind: TrafficKind
    let content: StreamContent
}
