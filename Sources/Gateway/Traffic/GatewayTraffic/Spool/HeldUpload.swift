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
final class HeldUpload: StreamedListener {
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
        func collects(_ request: ClientRequest, _ fields: HeaderFields) -> Bool {
            // After a break, the client of a resumable upload asks the application where to go on.
            guard request.length != .none,
                !Self.ofResumableUploads.contains(where: fields.contains)
            else { return false }
            return switch request.length {
            case .none: false
            case .known(let count): (1...max(memoryLimit, disk.share)).contains(count)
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
    private var client: (any StreamedClient)?
    private var address: LoopAddress?
    private var content: [UInt8] = []
    private var spool: Spool?
    private var received: Int = 0
    /// Bytes that count against the budget's memory.
    private var charged: Int = 0
    private var whenOver: ((Outcome) -> (any StreamedListener)?)?
    private var next: (any StreamedListener)?
    /// Has a stop wait for the upload, until `next` has a ticket of its own.
    private var ticket: OpenRequests.Ticket?
    private var isComplete: Bool = false
    /// Whether the spool has content that `next` has not got.
    private var isSpooling: Bool = false
    fileprivate private(set) var departure: ClientEnd?

    /// `whenOver` runs once, and returns the listener for the client's further events.
    init(
        after head: HeaderFields,
        _ policy: SitePolicy = .standard,
        within budget: Budget,
        among requests: OpenRequests,
        whenOver: @escaping (Outcome) -> (any StreamedListener)?
    ) {
        self.head = head
        self.policy = policy
        self.budget = budget
        ticket = requests.add(.transfer, from: .visitors)
        self.whenOver = whenOver
    }

    /// The body may wait for its application until the request ends.
    deinit {
        budget.free.add(charged, ordering: .relaxed)
        if let address { client?.loop.dismiss(address) }
    }

    // MARK: StreamedListener

    var directSocket: Int32? { spool == nil ? next?.directSocket : nil }

    var outlivesClient: Bool { true }

    func passed(_ count: Int) { next?.passed(count) }

    func begin(with client: any StreamedClient) {
        self.client = client
        client.perform(.want(Self.step))
    }

    func receive(_ event: StreamedEvent) {
        switch event {
        case .content(let bytes):
            received += bytes.count
            if received > policy.maxBody, whenOver != nil {
                client?.perform(.respond(policy.applied(to: .bare(.contentTooLarge))))
                return giveUp(.tooLarge(after: received))
            }
            if let spool { return spool.add(bytes[...]) }
            if whenOver != nil { return keep(bytes) }
        case .end(let trailers):
            isComplete = true
            let hasLength: Bool = trailers.trailers(after: head).isEmpty
            handOver(length: hasLength ? received : nil)
            if let spool { return spool.close(trailers: trailers) }
        case .overdue where whenOver != nil:
            // The node stops, or the disk hangs; the server ends the upload of a silent visitor.
            client?.perform(.respond(policy.applied(to: .bare(.serviceUnavailable))))
            return leave(.stopped)
        case .left: return leave(client?.departure)
        case .overdue, .taken: break
        }
        next?.receive(event)
    }

    private func leave(_ departure: ClientEnd?) {
        self.departure = departure
        guard departure?.sparesRequest == true, received > 0 else {
            giveUp(.abandoned(after: received, departure))
            return next?.receive(.left) ?? ()
        }
        handOver(length: nil)
        guard isSpooling else { return next?.receive(.left) ?? () }
        if !isComplete { spool?.close(trailers: HeaderFields()) }
    }

    /// Ends the reference to the client, which may refer to this object.
    fileprivate func letGo() {
        guard let client = client.take() else { return }
        if let address { client.loop.dismiss(address) }
    }

    private func giveUp(_ outcome: Outcome) {
        guard let whenOver = whenOver.take() else { return }
        ticket = nil
        content = []
        spool = nil
        isSpooling = false
        _ = whenOver(outcome)
        letGo()
    }

    // MARK: Collecting

    private func keep(_ bytes: [UInt8]) {
        guard let client else { return }
        content += bytes
        charged += bytes.count
        client.perform(.want(bytes.count))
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
        spool?.add(exchange(&content, with: [])[...])
        // The disk takes one piece while the next ones arrive.
        if !isShort { client.perform(.want(TransportLimits.window)) }
    }

    private func receive(spooled event: Spool.Event) {
        switch event {
        case .room(let count):
            // The client has already been asked to follow up what came from memory.
            let freed: Int = min(count, charged)
            charged -= freed
            budget.free.add(freed, ordering: .relaxed)
            client?.perform(.want(count - freed))
        case .full: handOver(length: nil)
        case .content(let bytes): next?.receive(.content(bytes))
        case .end(let trailers):
            isSpooling = false
            if isComplete { next?.receive(.end(trailers: trailers)) }
            if departure != nil { next?.receive(.left) }
        case .failed:
            isSpooling = false
            client?.perform(.fail)
            if departure != nil { next?.receive(.left) }
        }
    }

    private func handOver(length: Int?) {
        guard let client, let whenOver = whenOver.take() else { return }
        let content: [UInt8] = exchange(&self.content, with: [])
        next = whenOver(
            .collected(length: length, wanted: spool == nil ? content.count + Self.step : 0)
        )
        next?.begin(with: UploadClient(client, of: self, spool))
        if !content.isEmpty { next?.receive(.content(content)) }
        ticket = nil
    }
}

private final class WeakUpload {
    private(set) weak var upload: HeldUpload?

    init(_ upload: HeldUpload) { self.upload = upload }
}

/// A client whose body comes from a `HeldUpload`, which it keeps after the visitor has gone.
private final class UploadClient: StreamedClient {
    private let client: any StreamedClient
    private let upload: HeldUpload
    private let spool: Spool?

    init(_ client: any StreamedClient, of upload: HeldUpload, _ spool: Spool?) {
        self.client = client
        self.upload = upload
        self.spool = spool
    }

    deinit { upload.letGo() }

    var loop: EventLoop { client.loop }
    var departure: ClientEnd? { upload.departure }
    var takesDirectContent: Bool { client.takesDirectContent }
    var directSocket: Int32? { client.directSocket }

    func flush() { client.flush() }

    func perform(_ action: StreamedExchange.Action) {
        guard let spool, case .want(let count) = action else { return client.perform(action) }
        spool.want(count)
        // Tells the connection that its request still makes progress.
        client.perform(.want(0))
    }
}

extension ClientEnd {
    /// Whether the application is to get what the visitor has sent.
    var sparesRequest: Bool { ![.malformed, .excluded, .stopped].contains(self) }
}
