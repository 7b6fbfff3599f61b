// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import HTTP1
import HTTPServer
import Memberlist
import Messaging
import ServiceRouting
import Synchronization

/// Relays one client's request to the application beside a member, and the response back.
///
/// Events come from the client's thread and from the node's. `IngressState` decides what follows;
/// the actions are performed under the same lock, so that content of one body stays in order. To
/// perform an action only queues it for the other thread.
final class ProxyIngress: Sendable {
    /// Bytes of one body that may wait here and on the way to the member.
    static let window = 256 * 1024
    /// Bytes that a call or a reply itself may carry (docs/internals/lane-protocol.md §8).
    static let callBytes = 64 * 1024 - 512

    /// How long the pace of a visitor's download is measured.
    private static let paceTime: Duration = .milliseconds(250)
    /// Visitors who never read must not keep the disk busy for those who do.
    private static let maximumDiskLag: Duration = .milliseconds(100)

    /// What all requests of a node share.
    final class Context: Sendable {
        typealias Caller = @Sendable (CallOrder, @escaping CallListener) -> CallHandle

        let counts: ProxyCounts
        let monitor: RequestMonitor
        let routes: LaneRoutes
        let disk: SpoolDisk?
        let call: Caller

        init(
            counts: ProxyCounts,
            monitor: RequestMonitor,
            routes: LaneRoutes,
            disk: SpoolDisk? = nil,
            call: @escaping Caller
        ) {
            self.disk = disk
            (self.counts, self.monitor, self.routes, self.call) = (counts, monitor, routes, call)
        }
    }

    /// Where a request goes first.
    struct Course: Sendable {
        let member: String
        var place: StreamPlace?
        /// For a request to a service, which may go on to other members.
        var failover: Failover?
    }

    private let context: Context
    private let client: StreamedExchange
    /// Whether the request has content, which follows its head.
    private let isStreamed: Bool
    private let state: Mutex<IngressState>

    init(
        of request: RelayedRequest,
        _ course: Course,
        front: any RelayFront,
        client: StreamedExchange,
        _ record: RequestRecord?,
        _ context: Context
    ) {
        (self.client, self.context) = (client, context)
        isStreamed = request.length != .none
        let kind: RelayReader.Kind =
            request.isUpgrade ? .responseToUpgrade : .response(isToHead: request.method == .head)
        state = Mutex(
            IngressState(
                member: course.member,
                front: front,
                context: context,
                record: record,
                place: course.place,
                failover: course.failover,
                isIdempotent: request.method.isIdempotent,
                waitsForContinue: request.expectsContinue,
                waitsForUpgrade: request.isUpgrade,
                upgradeOffer: request.isUpgrade ? UpgradeOffer(request.fields["Upgrade"]) : nil,
                awaitsRequestEnd: request.isUpgrade,
                hasRequestEnded: request.length == .none,
                responseKind: kind,
                reader: RelayReader(kind)
            )
        )
    }

    /// Calls the member; `body` has the head of the request, and its end if it has no content.
    func start(_ body: [UInt8]) {
        let (member, round, attempt) = state.withLock { state in
            if state.failover != nil { state.head = body }
            state.record?.attempts += 1
            let instance: InstanceKey =
                state.failover?.attempt?.instance ?? InstanceKey(state.member)
            state.record?.instance = instance
            state.failover?.watch { [weak self] attempt, failure, isCertain in
                self?.change { $0.interrupt(attempt, after: failure, isCertain: isCertain) }
            }
            return (state.member, state.round, state.failover?.attempt)
        }
        let body = attempt.map { ServiceCall.body(for: $0.service, $0.instance.id, body) } ?? body
        let isWhole = body.count <= Self.callBytes
        var order = CallOrder(
            member,
            (attempt == nil ? PeerMethod.proxy : .service).rawValue,
            body: isWhole ? body : Array(body[..<Self.callBytes]),
            isStreamed: isStreamed || !isWhole,
            timeout: nil
        )
        (order.failsFast, order.needsRoute) = (attempt != nil, true)
        order.share = (attempt?.service ?? .upstream).text
        let exchange = context.call(order) { self.receive($0, inRound: round) }
        if !isWhole {
            exchange.perform(.write(Array(body[Self.callBytes...]), isLast: !isStreamed))
        }
        change { state in
            guard state.round == round else { return exchange.perform(.cancel(.cancelled)) }
            state.start(exchange)
        }
    }

    func receive(_ event: StreamedEvent) { change { $0.receive(event) } }

    /// Takes over from a `HeldUpload`, which has asked the client for `wanted` more bytes.
    func receive(collected content: [UInt8], wanted: Int) {
        change { state in
            state.wanted += content.count + wanted
            state.receive(StreamedEvent.content(content))
        }
    }

    /// Ignores the late events of a call that was given up.
    func receive(_ event: CallEvent, inRound round: Int = 0) {
        change { if $0.round == round { $0.receive(event) } }
    }

    private func change(_ body: (inout IngressState) -> Void) {
        let head: [UInt8]? = state.withLock { state in
            body(&state)
            let isRepeated = state.concludeIfOver()
            client.perform(state.toClient)
            for action in state.toMember { state.exchange?.perform(action) }
            (state.toClient, state.toMember) = ([], [])
            if state.beginsMeasuring() { measureDownload() }
            guard isRepeated else { return nil }
            state.beginNextRound()
            return state.head
        }
        // Without the lock, because a node that has stopped ends the call at once.
        if let head { start(head) }
    }

    private func measureDownload() {
        guard let disk = context.disk, disk.share > 0 else { return }
        disk.perform(after: Self.paceTime) { [weak self] in
            self?.change { state in
                state.endMeasuring(after: Self.paceTime) {
                    Spool(on: disk, maximumLag: Self.maximumDiskLag) { [weak self] event in
                        self?.change { $0.receive(spooled: event) }
                    }
                }
            }
        }
    }
}

/// Counts the bytes of a body that comes over a lane, so that the sender may send as many more as
/// have left this node.
struct FlowCredit: Sendable {
    /// Bytes of frames that have come.
    private var received = 0
    /// Bytes for which the sender has got new credit.
    private var consumed = 0
    /// Bytes of content that were forwarded and are not sent yet.
    private(set) var unsent = 0

    private static let step = 16 * 1024

    mutating func receive(_ count: Int) { received += count }

    mutating func forward(_ count: Int) { unsent += count }

    mutating func sent(_ count: Int) { unsent = max(0, unsent - count) }

    /// Returns how many bytes to give credit for; `nil` while there are too few.
    mutating func consumable() -> Int? {
        let free = received - consumed - unsent
        guard free > 0, free >= Self.step || unsent == 0 else { return nil }
        consumed += free
        return free
    }
}
