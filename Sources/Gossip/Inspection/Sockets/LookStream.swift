// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import TLS
import Wire

/// One connection to a member: a request, and the frame that answers it.
///
/// The loop keeps the stream until `completion` has been called, which happens once.
final class LookStream: ReadinessHandler {
    typealias Completion = (Result<StreamFrame, LookFailure>) -> Void

    /// Each phase can go to the next one; `securing` is left out without TLS.
    private enum Phase {
        case connecting, securing, writing, reading
    }

    private static let readBytes: Int = 64 << 10
    /// Reads in one turn, so that a fast member does not hold up the others.
    private static let readsPerTurn: Int = 16

    private let loop: EventLoop
    private let socket: StreamSocket
    private let tls: TLSStream?
    /// The pieces of the request that are not written yet.
    private var unwritten: [[UInt8]]
    private var reader: AnswerReader
    private var phase: Phase = .connecting
    private var timer: TimerID?
    private var completion: Completion?

    static func start(
        on loop: EventLoop,
        to address: SocketAddress,
        request: [[UInt8]],
        _ settings: LookSettings,
        _ completion: @escaping Completion
    ) {
        do throws(Errno) {
            let stream = try LookStream(on: loop, to: address, request: request, settings)
            try loop.register(stream.socket.number, for: .write, handler: stream)
            stream.completion = completion
            stream.timer = loop.schedule(at: MonotonicClock.now + settings.timeout) {
                stream.expire()
            }
        } catch {
            completion(.failure(error.isLocalFault ? .local(error) : .unreachable(error)))
        }
    }

    private init(
        on loop: EventLoop,
        to address: SocketAddress,
        request: [[UInt8]],
        _ settings: LookSettings
    ) throws(Errno) {
        let socket = try StreamSocket.connecting(to: address)
        let name = settings.serverName ?? address.host
        tls = try settings.trust?.connect(on: socket.number, to: name)
        self.socket = socket
        self.loop = loop
        unwritten = request
        reader = AnswerReader(settings)
    }

    func ready(_ readiness: Readiness) {
        do throws(LookFailure) {
            if phase == .connecting { try checkConnection() }
            if phase == .securing { try shakeHands() }
            if phase == .writing { try write() }
            if phase == .reading, let frame = try read() { finish(.success(frame)) }
        } catch {
            finish(.failure(error))
        }
    }

    /// Writes no bytes, which fails if the connection was not made.
    private func checkConnection() throws(LookFailure) {
        do throws(Errno) {
            _ = try socket.write([], from: 0)
        } catch {
            throw error == .connectionReset ? .closed : .unreachable(error)
        }
        phase = tls == nil ? .writing : .securing
    }

    private func shakeHands() throws(LookFailure) {
        switch tls?.shakeHands() {
        case .done, nil: phase = .writing
        case .wantsRead: try watch(.read)
        case .wantsWrite: try watch(.write)
        case .lost, .plainText: throw .tls("the member closed the connection in the handshake")
        case .failed: throw .tls(tls?.problem ?? "")
        }
    }

    private func write() throws(LookFailure) {
        while let piece = unwritten.first {
            let result = piece.withUnsafeBytes { bytes in
                try? tls?.write(bytes, .nothing) ?? socket.write(bytes)
            }
            // After a failed write, the read tells why the member has closed.
            guard let result else { break }
            guard case .bytes(let count) = result else { return try watch(.write) }
            unwritten[0].removeFirst(count)
            if unwritten[0].isEmpty { unwritten.removeFirst() }
        }
        phase = .reading
        try watch(.read)
    }

    private func read() throws(LookFailure) -> StreamFrame? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.readBytes, alignment: 1)
        defer { buffer.deallocate() }
        for _ in 0..<Self.readsPerTurn {
            guard let result = try? tls?.read(into: buffer) ?? socket.read(into: buffer) else {
                throw failureOfRead
            }
            guard case .bytes(let count) = result else { return nil }
            guard count > 0 else { throw reader.failureAtEnd }
            if let frame = try reader.receive(.init(rebasing: buffer[..<count])) { return frame }
        }
        return nil
    }

    /// In TLS 1.3, a member refuses a certificate after the handshake, with an alert.
    private var failureOfRead: LookFailure {
        guard let words = tls?.problem, words.split(separator: " ").contains("alert") else {
            return reader.failureAtEnd
        }
        return .tls(words)
    }

    private func watch(_ interest: Interest) throws(LookFailure) {
        do {
            try loop.modify(socket.number, for: interest)
        } catch {
            throw .local(error)
        }
    }

    private func expire() {
        switch phase {
        case .connecting: finish(.failure(.unreachable(.timedOut)))
        case .securing: finish(.failure(.tls("the handshake did not end in time")))
        case .writing, .reading: finish(.failure(reader.isEmpty ? .silent : .slow))
        }
    }

    private func finish(_ result: Result<StreamFrame, LookFailure>) {
        guard let completion else { return }
        self.completion = nil
        if case .success = result { tls?.end() }
        if let timer { loop.cancel(timer) }
        loop.deregister(socket.number)
        completion(result)
    }
}
