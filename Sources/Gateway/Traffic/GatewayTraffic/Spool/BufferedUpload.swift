// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import Synchronization

/// Collects the body of a request before an instance hears of it: in memory, and then in a `Spool`.
///
/// If room runs short, the request begins at once, and the rest of its body is streamed. If the
/// visitor leaves, the application gets what has come, as an upload that breaks off.
final class BufferedUpload: ClientListener {
    /// What the uploads of a node share.
    final class Budget: Sendable {
        /// Those of tus, of the IETF's resumable uploads, and of Google's and Docker's.
        private static let ofResumableUploads: [String] = [
            "Upload-Offset", "Upload-Complete", "Content-Range",
        ]

        fileprivate let disk: SpoolDisk
        fileprivate let free: Atomic<Int>

        init(memory: Int = 256 << 20, disk: SpoolDisk) {
            free = Atomic(memory)
            self.disk = disk
        }

        /// Whether the request has a body that may fit, and that its application can wait for.
        func collects(_ request: Head, _ fields: HeaderFields) -> Bool {
            // After a break, the client of a resumable upload asks the application where to go on.
            guard request.hasBody,
                !Self.ofResumableUploads.contains(where: fields.contains)
            else { return false }
            return switch request.length {
            case .none: false
            case .bytes(let count): (1...max(memoryLimit, disk.share)).contains(count)
            case .chunked: !request.isUpgrade && disk.isOn
            }
        }
    }

    enum Outcome {
        /// `length` is that of the whole body, if it can stand for the chunks; `wanted` bytes come
        /// without being asked for.
        case collected(length: Int?, wanted: Int)
        /// No application gets the request; `after` counts the bytes that the client has sent.
        case abandoned(after: Int, ClientEnd?)
        case tooLarge(after: Int)
    }

    /// Bytes of the largest body that stays in memory.
    private static let memoryLimit: Int = 16 << 20
    /// Bytes that the client is asked for in advance.
    private static let step: Int = 64 << 10

    private let head: HeaderFields
    private let policy: SitePolicy
    private let budget: Budget
    /// `nil` after its last call, and once it has left.
    fileprivate var client: (any Client)?
    private var loop: EventLoop?
    private var address: LoopAddress?
    /// Small pieces are joined.
    private var content: [[UInt8]] = []
    private var spool: Spool?
    private var received: Int = 0
    /// Bytes that count against the budget's memory.
    private var charged: Int = 0
    private var whenOver: ((Outcome) -> (any ClientListener)?)?
    private var next: (any ClientListener)?
    /// Has a stop wait for the upload, until `next` has a ticket of its own.
    private var ticket: OpenRequests.Ticket?
    private var isComplete: Bool = false
    /// Whether the spool has content that `next` has not got.
    private var isSpooling: Bool = false
    fileprivate private(set) var departure: ClientDeparture?

    /// `whenOver` runs once, and returns the listener for the client's further events.
    init(
        after head: HeaderFields,
        _ policy: SitePolicy = .standard,
        within budget: Budget,
        holding ticket: consuming OpenRequests.Ticket,
        whenOver: @escaping (Outcome) -> (any ClientListener)?
    ) {
        self.head = head
        self.policy = policy
        self.budget = budget
        self.ticket = consume ticket
        self.whenOver = whenOver
    }

    /// The body may wait for its application until the request ends.
    deinit {
        budget.free.add(charged, ordering: .relaxed)
        if let address { loop?.dismiss(address) }
    }

    // MARK: ClientListener

    var requestSocket: Int32? { spool == nil ? next?.requestSocket : nil }

    var outlivesClient: Bool { true }

    func begin(with client: any Client) {
        self.client = client
        loop = client.loop
        client.want(Self.step)
    }

    func clientSent(_ content: [UInt8]) {
        received += content.count
        if received > policy.maxBody, whenOver != nil {
            client.take()?.respond(policy.applied(to: .bare(.contentTooLarge)))
            return giveUp(.tooLarge(after: received))
        }
        if let spool { return spool.add(content[...]) }
        if whenOver != nil { keep(content) } else { next?.clientSent(content) }
    }

    func clientPassed(_ count: Int) { next?.clientPassed(count) }

    func clientEnded(trailers: HeaderFields) {
        isComplete = true
        handOver(length: trailers.trailers(after: head).isEmpty ? received : nil)
        if let spool {
            spool.close(trailers: trailers)
        } else {
            next?.clientEnded(trailers: trailers)
        }
    }

    func clientTook(_ count: Int) { next?.clientTook(count) }

    func clientIsOverdue() {
        guard whenOver != nil else { return next?.clientIsOverdue() ?? () }
        // The node stops, or the disk hangs; the server ends the upload of a silent visitor.
        client.take()?.respond(policy.applied(to: .bare(.serviceUnavailable)))
        clientLeft(ClientDeparture(.stopped))
    }

    func clientLeft(_ departure: ClientDeparture) {
        (client, self.departure) = (nil, departure)
        guard departure.end.sparesRequest, received > 0 else {
            giveUp(.abandoned(after: received, departure.end))
            return passDepartureOn()
        }
        handOver(length: nil)
        guard isSpooling else { return passDepartureOn() }
        if !isComplete { spool?.close(trailers: HeaderFields()) }
    }

    /// The body stays within the budget for as long as the request works on.
    private func passDepartureOn() {
        guard let departure else { return }
        next?.clientLeft(ClientDeparture(departure.end, charges: departure.charges + [self]))
    }

    private func giveUp(_ outcome: Outcome) {
        guard let whenOver = whenOver.take() else { return }
        ticket = nil
        content = []
        spool = nil
        isSpooling = false
        _ = whenOver(outcome)
    }

    // MARK: Collecting

    private func keep(_ bytes: [UInt8]) {
        guard let client else { return }
        if let last = content.indices.last, content[last].count + bytes.count <= Self.step / 4 {
            content[last] += bytes
        } else {
            content.append(bytes)
        }
        charged += bytes.count
        client.want(bytes.count)
        let isShort: Bool = budget.free.subtract(bytes.count, ordering: .relaxed).newValue < 0
        guard isShort || received > Self.memoryLimit else { return }
        guard budget.disk.share > 0 else { return handOver(length: nil) }
        // The spool must not keep an upload whose request has ended.
        let address: LoopAddress = client.loop.admit(WeakUpload(self))
        self.address = address
        spool = Spool(on: budget.disk) { event in
            address.post { ($0 as? WeakUpload)?.upload?.receive(spooled: event) }
        }
        isSpooling = true
        for piece in exchange(&content, with: []) { spool?.add(piece[...]) }
        // The disk takes one piece while the next ones arrive.
        if !isShort { client.want(TransportLimits.window) }
    }

    private func receive(spooled event: Spool.Event) {
        switch event {
        case .room(let count):
            // The client has already been asked to follow up what came from memory.
            let freed: Int = min(count, charged)
            charged -= freed
            budget.free.add(freed, ordering: .relaxed)
            client?.want(count - freed)
        case .full: handOver(length: nil)
        case .content(let bytes): next?.clientSent(bytes)
        case .end(let trailers):
            isSpooling = false
            if isComplete { next?.clientEnded(trailers: trailers) }
            passDepartureOn()
        case .failed:
            isSpooling = false
            client.take()?.fail()
            departure = departure ?? ClientDeparture(.stopped)
            passDepartureOn()
        }
    }

    private func handOver(length: Int?) {
        guard let loop, let whenOver = whenOver.take() else { return }
        let content: [[UInt8]] = exchange(&self.content, with: [])
        next = whenOver(
            .collected(length: length, wanted: spool == nil ? received + Self.step : 0)
        )
        next?.begin(with: UploadClient(of: self, spool, on: loop))
        for piece in content where !piece.isEmpty { next?.clientSent(piece) }
        ticket = nil
    }
}

private final class WeakUpload {
    private(set) weak var upload: BufferedUpload?

    init(_ upload: BufferedUpload) { self.upload = upload }
}

/// A client whose body comes from a `BufferedUpload`, which it keeps after the visitor has gone.
private final class UploadClient: ClientWrapper {
    let loop: EventLoop
    private let upload: BufferedUpload
    private let spool: Spool?

    init(of upload: BufferedUpload, _ spool: Spool?, on loop: EventLoop) {
        self.upload = upload
        self.spool = spool
        self.loop = loop
    }

    var client: (any Client)? {
        get { upload.client }
        set { upload.client = newValue }
    }

    var departure: ClientEnd? { upload.departure?.end }

    func want(_ count: Int) {
        spool?.want(count)
        // With a spool, the connection only learns that its request still makes progress.
        client?.want(spool == nil ? count : 0)
    }
}

extension ClientEnd {
    /// Whether the application is to get what the visitor has sent.
    var sparesRequest: Bool { ![.malformed, .excluded, .stopped].contains(self) }
}
