// SPDX-License-Identifier: Apache-2.0

import Determinism
import Memberlist
import Messaging
import Reactor

/// Copies bytes between a TCP socket and the two bodies of a call, at either node of a forward.
///
/// The end of a body is a half-close. The socket is reset unless both directions have ended, also
/// if the process is killed, so that no program takes a broken stream for a whole one.
final class StreamPump {
    enum End {
        /// Both directions have ended, and the system has all bytes.
        case complete
        case socketFailed
        case callFailed
    }

    /// Bytes that may be read and not yet taken by the lane.
    private static let window: Int = 4 * LaneLimits.pieceBytes
    /// Splices of one turn, so that other connections get theirs.
    private static let splicesPerTurn: Int = 4
    /// Pieces below this size are copied, so that they take no more memory than their bytes.
    private static let smallPiece: Int = 16 << 10
    /// How long the last bytes of a failed socket, often an error message, have to get on the lane.
    private static let lastBytesTime: Duration = .milliseconds(10)

    /// Sees the first bytes that are read from the socket, until it returns false.
    var observer: (([UInt8]) -> Bool)?
    private(set) var bytesRead: Int = 0
    private(set) var bytesWritten: Int = 0
    private(set) var activity: ForwardActivity

    private let socket: StreamSocket
    /// Whether the socket leads to the client, and not to the application.
    private let facesClient: Bool
    private let loop: EventLoop
    /// `nil` before `start`, and after the end.
    private var call: (handle: CallHandle, whenEnded: (End) -> Void)?
    private var hasFailed: Bool = false
    private var goaway = HTTP2Goaway()
    /// The pump at the other end of the call, if that is on this loop.
    private weak var peer: StreamPump?
    /// Whether the last read was large enough for a splice to pay.
    private var isBulk: Bool = false

    // From the socket to the call.
    private var isReadable: Bool = true
    /// Whether the end of the stream follows the unread bytes; no further event reports it.
    private var isEndWaiting: Bool = false
    private var hasReadEnd: Bool = false
    private var untaken: Int = 0

    // From the call to the socket.
    private var unwritten: [[UInt8]] = []
    /// Bytes of the first unwritten piece that the socket has taken.
    private var offset: Int = 0
    private var hasLastPiece: Bool = false
    private var hasWrittenEnd: Bool = false

    /// `owner` gets the socket's events, and passes them to `ready`.
    init(
        _ socket: consuming StreamSocket,
        facesClient: Bool,
        on loop: EventLoop,
        for owner: any ReadinessHandler
    )
        throws(Errno)
    {
        socket.resetAtClose()
        socket.setNoDelay()
        socket.keepAlive()
        try loop.register(socket.number, for: [.read, .write, .onChange], handler: owner)
        self.socket = socket
        self.loop = loop
        self.facesClient = facesClient
        activity = ForwardActivity(at: loop.now)
    }

    /// Why the socket has not connected, once it is writable; `nil` if it has.
    func connectError() -> Errno? {
        let error: Errno? = socket.pendingError()
        // An application that is full may accept, say why, and reset; it does not count as down.
        hasFailed = error == .connectionReset
        return hasFailed ? nil : error
    }

    func start(_ handle: CallHandle, whenEnded: @escaping (End) -> Void) {
        call = (handle, whenEnded)
        if hasFailed { endAfterLastBytes() } else { read() }
    }

    /// Lets large transfers go from socket to socket within the kernel.
    func pair(with other: StreamPump) {
        peer = other
        other.peer = self
    }

    /// Asks the client at the other end of the call to connect again, if its protocol allows that.
    func sendGoaway() {
        goaway.isWanted = true
        if call != nil, !hasReadEnd { send([]) }
    }

    /// Ends all events; the socket closes when the pump is released.
    func stop() {
        call = nil
        loop.deregister(socket.number)
    }

    func ready(_ readiness: Readiness) {
        if readiness.contains(.ended) || readiness.contains(.hangUp) { isEndWaiting = true }
        if readiness.contains(.read) || isEndWaiting { isReadable = true }
        if readiness.contains(.hangUp), socket.pendingError() != nil { return fail() }
        if readiness.contains(.write), !unwritten.isEmpty { write() }
        read()
    }

    func receive(_ event: CallEvent) {
        switch event {
        case .body(let piece, let isLast):
            if unwritten.isEmpty { loop.atEndOfTurn { self.write() } }
            if !piece.isEmpty { activity.noteBytes(fromClient: !facesClient, at: loop.now) }
            hasLastPiece = isLast
            goaway.read(fromClient: piece)
            if let size = unwritten.last?.count, size + piece.count < Self.smallPiece {
                unwritten[unwritten.count - 1] += piece
            } else if !piece.isEmpty {
                unwritten.append(piece)
            }
        case .taken(let count):
            untaken -= count
            read()
        case .reply, .stopped, .ended:
            write()
            end(.callFailed)
        }
    }

    private func read() {
        var splices: Int = 0
        while let handle = call?.handle, isReadable, !hasReadEnd, untaken < Self.window {
            if isBulk, observer == nil, takesSplices, let peer, peer.takesSplices {
                guard untaken == 0 else { return }
                guard splices < Self.splicesPerTurn else { return readLater() }
                splices += 1
                do { if try splice(to: peer) { continue } } catch { return fail() }
            }
            let piece: [UInt8]?
            do { piece = try socket.read(atMost: LaneLimits.pieceBytes) } catch { return fail() }
            guard let piece else { return isReadable = false }
            guard !piece.isEmpty else {
                // A socket reports its error only once, and after that an end.
                guard !hasFailed else { return }
                hasReadEnd = true
                handle.perform(.write([], isLast: true))
                return endIfComplete()
            }
            isReadable = piece.count == LaneLimits.pieceBytes || isEndWaiting
            isBulk = piece.count >= Splicer.leastBytes
            bytesRead += piece.count
            activity.noteBytes(fromClient: facesClient, at: loop.now)
            if observer?(piece) == false { observer = nil }
            let isSmall: Bool = piece.count < Self.smallPiece
            send(isSmall ? piece.withUnsafeBufferPointer(Array.init) : piece)
        }
    }

    /// Whether nothing here needs to see the bytes any more.
    private var takesSplices: Bool { call != nil && !hasFailed && goaway.isOver }

    /// Returns whether there were bytes; those that `peer` has no room for go over the call.
    private func splice(to peer: StreamPump) throws(Errno) -> Bool {
        guard
            let move = try Splicer.of(loop)?.move(
                from: socket.number,
                to: peer.socket.number,
                atMost: .max
            )
        else { return false }
        isBulk = move.count >= Splicer.leastBytes
        bytesRead += move.count
        peer.bytesWritten += move.passed
        activity.noteBytes(fromClient: facesClient, at: loop.now)
        peer.activity = activity
        send(move.rest)
        return true
    }

    private func readLater() { loop.schedule(at: loop.now) { [weak self] in self?.read() } }

    private func send(_ piece: [UInt8]) {
        if let index = goaway.place(inServers: piece) {
            for part in [piece[..<index], HTTP2Goaway.frame[...], piece[index...]] {
                send(Array(part))
            }
        } else if !piece.isEmpty {
            untaken += piece.count
            call?.handle.perform(.write(piece, isLast: false))
        }
    }

    private func write() {
        guard let handle = call?.handle, !hasFailed, !hasWrittenEnd else { return }
        let before: Int = bytesWritten
        do throws(Errno) {
            while let piece = unwritten.first,
                case .bytes(let count) = try socket.write(
                    piece,
                    from: offset,
                    isFollowed: unwritten.count > 1
                )
            {
                bytesWritten += count
                offset += count
                guard offset == piece.count else { continue }
                unwritten.removeFirst()
                offset = 0
            }
            if bytesWritten > before { handle.perform(.consume(bytesWritten - before)) }
            guard unwritten.isEmpty, hasLastPiece else { return }
            try socket.shutdownWriting()
            hasWrittenEnd = true
            endIfComplete()
        } catch {
            fail()
        }
    }

    private func fail() {
        guard !hasFailed else { return }
        hasFailed = true
        isReadable = true
        if call != nil { endAfterLastBytes() }
    }

    private func endAfterLastBytes() {
        read()
        loop.schedule(at: loop.now + Self.lastBytesTime) { [weak self] in self?.end(.socketFailed) }
    }

    private func endIfComplete() {
        guard hasReadEnd, hasWrittenEnd else { return }
        socket.resetAtClose(false)
        end(.complete)
    }

    private func end(_ end: End) { call.take()?.whenEnded(end) }
}
