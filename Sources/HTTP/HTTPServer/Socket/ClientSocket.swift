// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import Reactor
import TLS

/// A connection of a `ServerLoop`, in whichever protocol.
protocol ServedConnection: ReadinessHandler {
    var socket: ClientSocket { get }
    /// Whether the connection has not had a request.
    var isNew: Bool { get }

    /// The client of request `number`, unless that request has ended.
    func client(of number: UInt64) -> (any Client)?
    /// Judges the open requests again, because the rules of admission have changed.
    func readmit()
    /// Has the client open another connection for its further requests.
    func closeAfterResponse()
    /// Accepts no further request, and closes the connection after the open ones.
    ///
    /// With `mayBegin`, an idle connection may still send one.
    func finish(mayBegin: Bool)
    /// Answers the open requests as if they had timed out, because the server ends.
    func cutOff()
    /// The same, only for the requests whose handler gets the body while it arrives.
    func endExchanges()
    func close(_ departure: ClientEnd)
}

/// A client's socket, with its TLS, its events and its timer; it knows nothing of HTTP.
final class ClientSocket {
    let id: SessionID
    let stream: StreamSocket
    let loop: EventLoop
    /// `nil` as soon as nothing more is encrypted.
    var tls: TLSStream?
    /// `nil` unless the client has shown a certificate.
    var certificate: ClientCertificate?
    /// See `ServerSettings.asksForUsers`.
    var user: LocalUser = .unknown
    private var timer: (id: TimerID, instant: Instant)?
    /// Whether the connection was accepted only to refuse it with a response.
    let isTurnedAway: Bool
    private(set) var isReading: Bool = true
    private var isWriting: Bool = false
    private var hasShutDown: Bool = false
    /// Whether the last read may have left bytes, or the end of the stream, in the socket.
    var mayHaveLeft: Bool = false

    init(_ id: SessionID, _ stream: consuming StreamSocket, on loop: EventLoop, isTurnedAway: Bool)
    {
        self.id = id
        self.stream = stream
        self.loop = loop
        self.isTurnedAway = isTurnedAway
    }

    var peer: SocketAddress { stream.peer }
    var number: Int32 { stream.number }
    var isSecure: Bool { tls != nil }

    // MARK: Bytes

    /// Reads once, so that a busy client does not hold up the others.
    ///
    /// The loop reports new bytes once (`Interest.onChange`). If this read may leave some behind,
    /// `watch` asks for a new report.
    func read(into buffer: UnsafeMutableRawBufferPointer) throws(Errno) -> TransferResult {
        let result: TransferResult =
            if let tls { try tls.read(into: buffer) } else { try stream.read(into: buffer) }
        if case .bytes(let count) = result {
            mayHaveLeft = tls?.mayHaveLeft ?? (count == buffer.count)
        }
        return result
    }

    /// Returns the number of written bytes; `nil` if the socket is broken.
    func write(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer) -> Int? {
        switch try? tls?.write(first, second) ?? stream.write(first, second) {
        case .bytes(let count): count
        case .wouldBlock: 0
        case nil: nil
        }
    }

    /// Ends the sending side, unless that has happened.
    func endWriting() throws(Errno) {
        guard !exchange(&hasShutDown, with: true) else { return }
        tls?.end()
        try stream.shutdownWriting()
    }

    // MARK: Events

    func register(_ handler: any ReadinessHandler) throws(Errno) {
        try loop.register(number, for: [.read, .onChange], handler: handler)
    }

    func watch(reads: Bool, writes: Bool) throws(Errno) {
        guard reads != isReading || writes != isWriting || mayHaveLeft else { return }
        isReading = reads
        isWriting = writes
        mayHaveLeft = false
        var interest: Interest = []
        if isReading { interest.insert(.read) }
        // Without `onChange`, a writable socket is reported until `isWriting` ends.
        interest.insert(isWriting ? .write : .onChange)
        try loop.modify(number, for: interest)
    }

    /// Calls the handler no later than at `deadline`; the handler then calls `disarm`.
    ///
    /// A timer that is too early stays, and is set again when it fires: this saves a timer for each
    /// request.
    func arm(_ deadline: Instant?, for handler: any DeadlineHandler) {
        guard let deadline, deadline < timer?.instant ?? .distantFuture else { return }
        disarm()
        timer = (loop.schedule(at: deadline, for: handler), deadline)
    }

    func disarm() { if let timer = timer.take() { loop.cancel(timer.id) } }

    /// Ends all events; the descriptor closes with the last reference to this object.
    ///
    /// Without `isOrderly` there is no closure alert, which would call a response whole (RFC 9112
    /// §9.8).
    func close(isOrderly: Bool) {
        if isOrderly { tls?.end() }
        disarm()
        loop.deregister(number)
    }
}

extension ClientEnd {
    /// The cause of a broken connection; `error` is `nil` if the system names none.
    init(_ error: Errno?) {
        self = [ETIMEDOUT, EHOSTUNREACH, ENETUNREACH].contains(error?.code) ? .vanished : .reset
    }
}
