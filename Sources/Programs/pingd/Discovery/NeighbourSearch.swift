// SPDX-License-Identifier: Apache-2.0

import DNS
import Determinism
import GatewayDNS
import GatewayTraffic
import Reactor

/// Looks for members of a cluster on the local network, and lets this node be found, on a thread of
/// its own (`--discover`).
final class NeighbourSearch: Sendable {
    /// Who is looked for, and who looks.
    struct Subject: Sendable {
        let service: ClusterService
        /// The node's name.
        let name: String
        /// Where the others reach the node.
        let member: ClusterService.Member
        /// The address that the node listens at; a wildcard stands for every interface.
        let bound: SocketAddress

        /// Where to ask and to answer, as far as the node can be reached there.
        fileprivate var links: [Link] {
            let all = InterfaceAddress.all()
            guard case .ipv6 = bound else {
                return (bound.isWildcard ? all.map(\.address) : [bound]).compactMap { Link($0) }
            }
            let own = bound.isWildcard ? all : all.filter { $0.address == bound }
            let interfaces = Set(own.filter(\.isIPv6).map(\.interface)).sorted()
            return own.compactMap { Link($0.address) } + interfaces.map { Link(interface: $0) }
        }
    }

    enum News: Equatable, Sendable {
        /// A member has answered; this node does so too, and each member does it again and again.
        case found(SocketAddress)
        /// An interface cannot be used; it is tried again.
        case failed(Errno)
    }

    private let thread: LoopRemote

    /// Starts to look; `hear` must not block.
    init(for subject: Subject, _ hear: @escaping @Sendable (News) -> Void) throws(Errno) {
        thread = try LoopThread.start(name: "discovery") { loop in
            let search = SearchLoop(for: subject, on: loop, hear)
            loop.resident = search
            search.ask()
        }
    }

    func stop() { thread.post { $0.stop() } }
}

/// The sockets of a search, on its thread.
private final class SearchLoop {
    /// Questions that are answered in one second.
    private static let answersASecond = 64

    private let subject: NeighbourSearch.Subject
    private unowned let loop: EventLoop
    private let hear: @Sendable (NeighbourSearch.News) -> Void
    /// The sockets for IPv4 and for IPv6, once they are needed.
    private var sockets: [LinkFamily: LinkSockets] = [:]
    /// The pauses between two questions.
    private var backoff = Backoff(.seconds(1), atMost: .seconds(60))
    private var answered = (second: Int64(0), count: 0)
    private var memberships = MulticastMemberships()
    /// Whether another member has answered the last question at the port that it came from.
    private var hearsAnswers = true
    /// When an answer was last sent to everybody.
    private var announced: [LinkFamily: Instant] = [:]

    init(
        for subject: NeighbourSearch.Subject,
        on loop: EventLoop,
        _ hear: @escaping @Sendable (NeighbourSearch.News) -> Void
    ) {
        self.subject = subject
        self.loop = loop
        self.hear = hear
    }

    /// Asks on every interface who is there, and does it again after a pause.
    ///
    /// Interfaces that have come meanwhile are included.
    ///
    /// A firewall does not take an answer to a multicast question for a reply, and drops it. So a
    /// node that hears none also asks from the port of multicast DNS, whose answers go to the group
    /// (RFC 6762 §6).
    func ask() {
        let links = subject.links
        if links.isEmpty { hear(.failed(.addressNotAvailable)) }
        let question = subject.service.question
        let joined = MulticastMemberships()
        for link in links {
            do throws(Errno) {
                let sockets = try sockets(for: link.family)
                try joined.join(link.group, at: link.address)
                if !hearsAnswers { try sockets.answering.send(question, to: link) }
                try sockets.asking.send(question, to: link)
            } catch {
                hear(.failed(error))
            }
        }
        memberships = joined
        hearsAnswers = false
        loop.schedule(at: loop.now + backoff.next()) { [weak self] in self?.ask() }
    }

    private func sockets(for family: LinkFamily) throws(Errno) -> LinkSockets {
        if let open = sockets[family] { return open }
        let answering = try DatagramSocket(bindingTo: family.listener, isShared: true)
        let asking = try DatagramSocket(bindingTo: family.anyPort)
        let new = LinkSockets(
            asking: try PacketReceiver(asking, on: loop) { [weak self] bytes, _ in
                guard let self, let message = try? DNSMessage(bytes) else { return }
                if takeAnswer(message) { hearsAnswers = true }
            },
            answering: try PacketReceiver(answering, on: loop) { [weak self] in
                self?.receive($0, from: $1, family)
            }
        )
        sockets[family] = new
        return new
    }

    /// Reports the members that a message names; returns whether another node is among them.
    private func takeAnswer(_ message: DNSMessage) -> Bool {
        let members = subject.service.members(in: message)
        for member in members {
            if let address = SocketAddress(member) { hear(.found(address)) }
        }
        return members.contains { $0 != subject.member }
    }

    /// Takes what was sent to the group: a question, or the answer to any node's question.
    private func receive(_ bytes: [UInt8], from source: SocketAddress, _ family: LinkFamily) {
        guard family.isNeighbour(source), let message = try? DNSMessage(bytes) else { return }
        if !message.isResponse {
            answer(message, from: source, family)
        } else if source.port == LinkFamily.port {
            _ = takeAnswer(message)
        }
    }

    private func answer(_ query: DNSMessage, from source: SocketAddress, _ family: LinkFamily) {
        let isLegacy = source.port != LinkFamily.port
        guard let answering = sockets[family]?.answering,
            let response = subject.service.response(
                to: query,
                of: subject.member,
                called: subject.name,
                isLegacy: isLegacy
            ),
            mayAnswer()
        else { return }
        let packet = response.encoded
        // An answer that cannot be sent is asked for again.
        guard !isLegacy, !query.questions.contains(where: \.wantsUnicast) else {
            try? answering.send(packet, to: source)
            return
        }
        // One answer serves all that ask within a second (RFC 6762 §6).
        if let last = announced[family], loop.now < last + .seconds(1) { return }
        announced[family] = loop.now
        for link in subject.links where link.family == family {
            try? answering.send(packet, to: link)
        }
    }

    private func mayAnswer() -> Bool {
        let second = loop.now.nanoseconds / 1_000_000_000
        if answered.second != second { answered = (second, 0) }
        answered.count += 1
        return answered.count <= Self.answersASecond
    }
}

/// The address family of a link, with its way of multicast DNS (RFC 6762 §3).
private enum LinkFamily {
    case ipv4, ipv6

    static let port: UInt16 = 5_353

    /// The address at which the questions of others come.
    ///
    /// For IPv4 it is the group, so that only the local network can ask. An IPv6 group
    /// belongs to one interface; there `isNeighbour` checks the asker.
    var listener: SocketAddress {
        switch self {
        case .ipv4: .ipv4(address: 0xE000_00FB, port: Self.port)
        case .ipv6: .ipv6(high: 0, low: 0, port: Self.port, scope: 0)
        }
    }

    var anyPort: SocketAddress {
        switch self {
        case .ipv4: .ipv4(address: 0, port: 0)
        case .ipv6: .ipv6(high: 0, low: 0, port: 0, scope: 0)
        }
    }

    /// Whether a question can only come from the local network.
    func isNeighbour(_ source: SocketAddress) -> Bool {
        guard self == .ipv6 else { return true }
        if case .ipv6 = source.unmapped { return source.isLinkLocal }
        return false
    }
}

/// A network on which others are asked: that of an IPv4 address, or an interface with IPv6.
private struct Link {
    let family: LinkFamily
    /// The address of the interface; a wildcard for IPv6, where the group names the interface.
    let address: SocketAddress
    let group: SocketAddress

    /// `nil` for other addresses than those of IPv4.
    init?(_ address: SocketAddress) {
        guard case .ipv4 = address else { return nil }
        family = .ipv4
        self.address = address
        group = LinkFamily.ipv4.listener
    }

    init(interface: UInt32) {
        family = .ipv6
        address = LinkFamily.ipv6.anyPort
        group = .ipv6(high: 0xFF02 << 48, low: 0xFB, port: LinkFamily.port, scope: interface)
    }
}

private struct LinkSockets {
    /// Sends this node's questions and receives the answers.
    ///
    /// Its port is its own: at the port of multicast DNS, another program could get the answers
    /// (RFC 6762 §5.1, §15.1). `serf agent` asks in the same way.
    let asking: PacketReceiver
    /// Receives what is sent to the group, and sends the answers.
    let answering: PacketReceiver
}

extension InterfaceAddress {
    fileprivate var isIPv6: Bool { if case .ipv6 = address { true } else { false } }
}

/// Hands the packets of a socket to a function.
private final class PacketReceiver: ReadinessHandler {
    let socket: DatagramSocket
    private let receive: ([UInt8], SocketAddress) -> Void

    init(
        _ socket: DatagramSocket,
        on loop: EventLoop,
        _ receive: @escaping ([UInt8], SocketAddress) -> Void
    ) throws(Errno) {
        self.socket = socket
        self.receive = receive
        try loop.register(socket.number, for: .read, handler: self)
    }

    func ready(_ readiness: Readiness) {
        // An error is of an earlier packet, and over when it has been read.
        _ = try? socket.receive { bytes, source in
            if bytes.count <= DNSMessage.longest { receive(Array(bytes), source) }
        }
    }

    /// Sends a packet to everybody on a link.
    func send(_ packet: [UInt8], to link: Link) throws(Errno) {
        try socket.sendMulticast(through: link.address)
        try send(packet, to: link.group)
    }

    func send(_ packet: [UInt8], to address: SocketAddress) throws(Errno) {
        var failure: Errno?
        socket.send([(packet, address)]) { _, outcome in
            if case .failed(let error) = outcome { failure = error }
        }
        if let failure { throw failure }
    }
}

extension SocketAddress {
    /// `nil` for an address without a meaning here, such as a link-local one of IPv6.
    fileprivate init?(_ member: ClusterService.Member) {
        func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
            bytes.reduce(0) { $0 << 8 | UInt64($1) }
        }
        let bytes = member.address
        switch bytes.count {
        case 4: self = .ipv4(address: UInt32(number(bytes[...])), port: member.port)
        case 16:
            let high = number(bytes[..<8])
            let low = number(bytes[8...])
            self = .ipv6(high: high, low: low, port: member.port, scope: 0)
            guard !isLinkLocal else { return nil }
        default: return nil
        }
        guard !isWildcard else { return nil }
    }
}

extension ClusterService.Member {
    /// `nil` for a unix socket.
    init?(_ address: SocketAddress) {
        guard let bytes = address.hostBytes else { return nil }
        self.init(address: bytes, port: address.port)
    }
}
