// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPClient
import Memberlist
import Reactor
import ServiceRouting

/// Carries a request to an application on this host, over the connections of the calling loop.
///
/// Its listener is a client's `ProxiedRequest`, or a `ProxyEgress` for that of another member.
final class ApplicationTransport: RequestTransport, UpstreamListener, DeadlineHandler {
    /// A response that has not been passed on; if it breaks off, the client gets an error instead.
    private struct Withheld {
        let head: ResponseHead
        /// Bytes of content to wait for, so that a short response goes on in one piece.
        let awaited: Int
        var content: [UInt8] = []
    }

    private enum Response {
        /// Can go to withheld.
        case awaited(hasBytes: Bool)
        /// Can go to passed.
        case withheld(Withheld)
        case passed
    }

    /// How long a drain waits for the end of the frame that a WebSocket is in.
    private static let frameTime: Duration = .seconds(1)
    /// How long a short response waits for its rest; longer than a delayed acknowledgement (40 ms).
    private static let withholdTime: Duration = .milliseconds(100)

    private let loop: EventLoop
    private let head: ClientRequest
    /// `nil` after the last event.
    private var listener: (any TransportListener)?
    private var address: LoopAddress?
    private var counts: ProxyCounts?
    /// Held until the end, so that a drain waits for the request.
    private var open: Application.OpenRequest?
    private var permit: StreamLimit.Permit?
    private var upstream: UpstreamExchange?
    /// The part of the request's body that is beyond the upstream's window, and its end.
    private var backlog: (content: ArraySlice<UInt8>, trailers: HeaderFields?) = ([], nil)
    /// How the application and the client see its address; `nil` behind a public listener.
    private var addresses: ApplicationAddress?
    private var response: Response = .awaited(hasBytes: false)
    /// Ends `withholdTime`; a response that arrives in one read needs no timer.
    private var withholdTimer: TimerID?
    /// Whether only the close of the connection marks the end of the content.
    private var endsWithClose: Bool = false
    /// `nil` unless the response is a stream that a drain may end.
    private var ending: StreamEnding?
    /// `nil` unless the response is a WebSocket.
    private var closeFrame: WebSocketClose?

    /// Admits the request of `caller`, which may be this node, and sends it.
    init(
        _ head: ClientRequest,
        from caller: String,
        to target: ServiceCall.Target,
        among applications: any Applications,
        on loop: EventLoop,
        for listener: any TransportListener
    ) throws(ProxyRefusal) {
        self.head = head
        self.loop = loop
        self.listener = listener
        let address: LoopAddress = loop.admit(self)
        self.address = address
        do throws(ProxyRefusal) {
            let admission: Admission = try applications.admit(
                caller,
                to: target,
                noticesTo: address
            )
            let (backend, streams) = (admission.backend, admission.streams)
            open = admission.request
            try send(from: caller, at: backend, within: streams)
        } catch {
            close()
            throw error
        }
    }

    private func send(
        from caller: String,
        at backend: ProxyBackend,
        within streams: StreamLimit.Share
    )
        throws(ProxyRefusal)
    {
        counts = backend.counts
        backend.counts.served.increment()
        let admitted: ProxyBackend.Admitted = try backend.admit(head, from: caller)
        addresses = admitted.address
        permit = streams.admit()
        guard permit != nil else {
            backend.counts.broken.increment()
            throw .tooManyStreams
        }
        do throws(UpstreamError) {
            upstream = try admitted.upstream.begin(admitted.request, on: loop, for: self)
        } catch {
            backend.counts.broken.increment()
            throw ProxyRefusal(error, afterBytes: false)
        }
    }

    // MARK: RequestTransport

    var held: Int { (upstream?.untaken ?? 0) + backlog.content.count }
    var hasDelivered: Bool { upstream.map { $0.isFlushed && backlog.content.isEmpty } ?? true }
    var requestSocket: Int32? { backlog.content.isEmpty ? upstream?.directSocket : nil }

    func write(_ content: [UInt8]) {
        if backlog.content.isEmpty {
            backlog.content = content[...]
        } else {
            backlog.content += content
        }
        sendBacklog()
    }

    func finish(trailers: HeaderFields) {
        guard head.length != .none else { return }
        backlog.trailers = trailers.trailers(after: head.fields)
        sendBacklog()
    }

    private func sendBacklog() {
        guard let upstream else { return }
        let count: Int = min(backlog.content.count, UpstreamSettings.writeWindow - upstream.untaken)
        if count > 0 {
            upstream.write(Array(backlog.content.prefix(count)))
            backlog.content = count < backlog.content.count ? backlog.content.dropFirst(count) : []
        }
        if backlog.content.isEmpty, let trailers = backlog.trailers.take() {
            upstream.finish(trailers)
        }
    }

    func consume(_ count: Int) { upstream?.consume(count) }
    func passed(_ count: Int) { upstream?.passed(count) }
    func withdraw(evenIfSent: Bool) {}

    func cancel() {
        upstream?.cancel()
        close()
    }

    // MARK: Events of the application

    var takesDirectContent: Bool { listener?.takesDirectContent == true }
    var directSocket: Int32? { listener?.responseSocket }

    func receive(_ event: UpstreamEvent) {
        switch event {
        // 1xx responses are for the next hop; the client was told to go on already.
        case .interim: break
        case .unfinishedHead: response = .awaited(hasBytes: true)
        case .head(let head, let body): receive(head, body)
        case .body(let content): receive(content)
        case .passed(let count): listener?.receive(.passed(count))
        case .taken:
            sendBacklog()
            listener?.receive(.room)
        // The close of an application that is being stopped proves no complete body.
        case .end where endsWithClose && open?.application.isStopping == true: fail(.closed)
        case .end(let trailers):
            if case .withheld(let withheld) = response,
                withheld.head.length == withheld.content.count,
                withheld.awaited > 0
            {
                return end(with: .whole(withheld.head, content: withheld.content))
            }
            passWithheld()
            end(with: .end(trailers: trailers))
        case .failed(let error):
            open?.failed(error)
            fail(error)
        }
    }

    func flush() {
        if case .withheld(let withheld) = response {
            if withheld.content.count >= withheld.awaited {
                passWithheld()
            } else if withholdTimer == nil {
                withholdTimer = loop.schedule(at: loop.now + Self.withholdTime, for: self)
            }
        }
        listener?.flush()
    }

    /// Passes on a short response that the application writes slowly, such as a progress report.
    func deadlineHasCome() {
        passWithheld()
        listener?.flush()
    }

    private func receive(_ received: ResponseHead, _ body: BodyLength?) {
        open?.responded()
        let isUpgrade: Bool = received.status == .switchingProtocols
        endsWithClose = body == nil && !received.fields.upgradesToWebSocket
        var proxied: ResponseHead = received
        proxied.dropHopByHop()
        addresses?.translateResponse(&proxied.fields)
        if isUpgrade, let chosen = received[.upgrade] { proxied.fields.append(.upgrade, chosen) }
        var awaited: Int = 0
        if case .bytes(let count) = body, count <= TransportLimits.shortBytes { awaited = count }
        response = .withheld(Withheld(head: proxied, awaited: awaited))
        guard proxied.isStream, body != BodyLength.none || isUpgrade else { return }
        ending = StreamEnding(received.status, received.fields, to: StreamEnding.Client(of: head))
        if isUpgrade, received.fields.upgradesToWebSocket { closeFrame = WebSocketClose() }
        if ending != nil { open?.becomeStream() }
    }

    private func receive(_ content: [UInt8]) {
        if let index = closeFrame?.place(inServers: content[...]) {
            listener?.receive(.content(content[..<index] + WebSocketClose.frame))
            return end(with: .end(trailers: HeaderFields()))
        }
        guard !content.isEmpty else { return }
        guard case .withheld(var withheld) = response else {
            listener?.receive(.content(content[...]))
            return
        }
        // So that the content has one owner, and is not copied.
        response = .passed
        if withheld.content.isEmpty {
            withheld.content = content
        } else {
            withheld.content += content
        }
        response = .withheld(withheld)
    }

    private func passWithheld() {
        guard case .withheld(let withheld) = response else { return }
        response = .passed
        listener?.receive(.response(withheld.head))
        if !withheld.content.isEmpty { listener?.receive(.content(withheld.content[...])) }
    }

    // MARK: The end

    private func fail(_ error: UpstreamError) {
        counts?.broken.increment()
        switch response {
        case .awaited(let hasBytes):
            end(with: .failed(.refused(ProxyRefusal(error, afterBytes: hasBytes))))
        case .withheld: end(with: .failed(.refused(ProxyRefusal(error, afterBytes: true))))
        case .passed: end(with: .failed(.ended(.cancelled)))
        }
    }

    private func end(with event: TransportEvent) {
        guard let listener else { return }
        cancel()
        listener.receive(event)
        listener.flush()
    }

    private func close() {
        listener = nil
        upstream = nil
        open = nil
        permit = nil
        withholdTimer.take().map(loop.cancel)
        address.take().map(loop.dismiss)
    }
}

extension ApplicationTransport: ApplicationUser {
    func receive(_ notice: Application.Notice) {
        switch notice {
        case .drainBegan: break
        case .streamsEnd where closeFrame?.isOver == false: sendCloseFrame()
        case .streamsEnd where ending == .orderly: end(with: .end(trailers: HeaderFields()))
        case .streamsEnd, .denied: end(with: .failed(.ended(.cancelled)))
        }
    }

    /// Ends a WebSocket with a close frame, which must stand between two frames of the server.
    private func sendCloseFrame() {
        closeFrame?.isWanted = true
        receive([UInt8]())
        guard let address else { return }
        loop.schedule(at: loop.now + Self.frameTime) {
            (address.objectOnThisThread as? ApplicationTransport)?.end(
                with: .end(trailers: HeaderFields())
            )
        }
    }
}

/// Finds the application that a member's request may reach.
protocol Applications: Sendable {
    /// `user` gets the notices about the request.
    func admit(_ caller: String, to target: ServiceCall.Target, noticesTo user: LoopAddress)
        throws(ProxyRefusal) -> Admission
}

/// Where an admitted request goes.
struct Admission: ~Copyable {
    let backend: ProxyBackend
    let streams: StreamLimit.Share
    /// `nil` without an instance.
    let request: Application.OpenRequest?

    init(_ request: consuming Application.OpenRequest) {
        backend = request.application.backend
        streams = request.application.streams
        self.request = consume request
    }

    fileprivate init(_ backend: ProxyBackend, for service: ServiceName) {
        self.backend = backend
        streams = backend.streams.share(of: .instances(of: service.text))
        request = nil
    }
}

/// A backend alone serves every request itself.
extension ProxyBackend: Applications {
    func admit(_ caller: String, to target: ServiceCall.Target, noticesTo user: LoopAddress)
        -> Admission
    {
        Admission(self, for: target.service)
    }
}
