// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
package import Reactor
import Synchronization

/// Accepts the connections of a server on its first loop, and deals them out among all its loops.
///
/// If all loops watched one socket, as they must with one that systemd keeps, each connection would
/// wake them all, and the quickest would get most of a burst.
final class Listener: ReadinessHandler {
    private let socket: ListeningSocket
    private let loop: EventLoop
    private unowned let server: ServerLoop
    /// The server's other loops.
    private let others: [ServerMailbox]
    private var isPaused = false
    private var isHeld: Bool = false
    private var isClosed = false

    /// Connections accepted in one turn.
    private static let batch = 64
    /// Connections that the system holds until they are accepted, about.
    private static let waitingLimit = 1_024
    /// The pause after a failed accept, which mostly means that descriptors have run out.
    private static let pause = Duration.milliseconds(100)

    init(_ socket: consuming ListeningSocket, of server: ServerLoop, beside others: [ServerMailbox])
        throws(Errno)
    {
        self.socket = socket
        self.others = others
        loop = server.loop
        self.server = server
        try loop.register(self.socket.number, for: .read, handler: self)
    }

    func ready(_ readiness: Readiness) {
        for _ in 0..<Self.batch where !isHeld {
            do throws(Errno) {
                guard let stream = try socket.accept() else { return }
                deal(stream)
            } catch {
                server.acceptFailed(error)
                rest()
                return
            }
        }
    }

    /// Accepts the connections that wait.
    func acceptWaiting() {
        for _ in 0..<Self.waitingLimit {
            do throws(Errno) {
                guard let stream = try socket.accept() else { return }
                deal(stream)
            } catch {
                return server.acceptFailed(error)
            }
        }
    }

    /// Gives a connection to the loop that has the fewest; among equals, that spares a hand-over.
    private func deal(_ stream: consuming StreamSocket) {
        guard let other = others.min(by: { $0.load < $1.load }), other.load < server.mailbox.load
        else { return server.accept(stream) }
        other.deal(Handover(stream))
    }

    /// Leaves new connections in the socket, or accepts them again.
    func hold(_ isHeld: Bool) {
        self.isHeld = isHeld
        if !isPaused { watch(isHeld ? [] : .read) }
    }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        loop.deregister(socket.number)
    }

    /// Stops watching the socket for a while: the waiting connection would wake the loop at once.
    private func rest() {
        guard !isPaused, !isClosed else { return }
        isPaused = true
        watch([])
        loop.schedule(at: loop.now + Self.pause) { [weak self] in
            guard let self, !self.isClosed else { return }
            self.isPaused = false
            self.watch(self.isHeld ? [] : .read)
        }
    }

    private func watch(_ interest: Interest) {
        do throws(Errno) {
            try loop.modify(socket.number, for: interest)
        } catch {
            server.acceptFailed(error)
        }
    }
}

/// The address on which a server listens.
package enum ListenAddress: Hashable, Sendable {
    /// `host` is an IP literal without brackets; with port 0 the system chooses one.
    case tcp(host: String, port: UInt16)
    /// A unix socket, whose path has at most 107 bytes, and whose file gets mode 0600.
    case unix(path: String)
    /// The number of a listening socket that another part of the process owns.
    case passed(Int32)
}

extension ListenAddress {
    private static let unixPathBytes = 1...107

    /// `nil` for a passed socket, and for a host that is no address.
    package var place: ListenerStore.Place? {
        switch self {
        case .tcp(let host, let port): SocketAddress(literal: host, port: port).map { .init($0) }
        case .unix(let path): .init(.unix(path: path))
        case .passed: nil
        }
    }

    /// Binds a new socket, unless `store` has one from a former process.
    func bind(in store: ListenerStore) throws(ServerStartError) -> ListeningSocket {
        guard let place else { return try bind() }
        if store.keepsSockets, store.number(at: place) == nil, place.isFixed {
            let socket: ListeningSocket = try bind()
            store.keep(socket.number, at: place)
        }
        return try (store.number(at: place).map(Self.passed) ?? self).bind()
    }

    private func bind() throws(ServerStartError) -> ListeningSocket {
        let address: SocketAddress
        switch self {
        case .passed(let number):
            do { return try .sharing(number) } catch {
                throw .system(address: "descriptor \(number)", error)
            }
        case .unix(let path):
            guard Self.unixPathBytes.contains(path.utf8.count), !path.utf8.contains(0) else {
                throw .unixPathInvalid(path)
            }
            try UnixSocketFile.clear(path)
            address = .unix(path: path)
        case .tcp(let host, let port):
            guard let literal = SocketAddress(literal: host, port: port) else {
                throw .notAnAddress(host)
            }
            address = literal
        }
        do { return try .bind(to: address) } catch { throw ServerStartError(error, address) }
    }
}

extension ServerStartError {
    fileprivate init(_ error: Errno, _ address: SocketAddress) {
        let name = address.description
        self =
            switch error {
            case .addressInUse: .addressInUse(name)
            case .permissionDenied: .permissionDenied(name)
            case .addressNotAvailable: .addressNotAvailable(name)
            default: .system(address: name, error)
            }
    }
}

/// The file of a unix socket, which remains after the socket is closed.
struct UnixSocketFile: Sendable {
    let path: String
    private let device: UInt64
    private let inode: UInt64

    /// Remembers the file to which this server has just bound a socket.
    init?(boundAt path: String) {
        guard let status = Self.status(path) else { return nil }
        self.path = path
        device = UInt64(status.st_dev)
        inode = UInt64(status.st_ino)
    }

    /// Removes the file of a socket without a listener, and refuses any other file.
    static func clear(_ path: String) throws(ServerStartError) {
        guard let status = status(path) else { return }
        guard status.st_mode & S_IFMT == S_IFSOCK else { throw .unixPathOccupied(path) }
        do throws(Errno) {
            _ = try StreamSocket.connecting(to: .unix(path: path))
        } catch {
            guard error == .connectionRefused else { throw .unixPathOccupied(path) }
            guard unlink(path) == 0 else {
                throw .system(address: "unix:\(path)", Errno.last)
            }
            return
        }
        throw .unixPathOccupied(path)
    }

    /// Removes the file, unless another file has replaced it.
    func remove() {
        guard let status = Self.status(path), UInt64(status.st_dev) == device,
            UInt64(status.st_ino) == inode
        else { return }
        _ = unlink(path)
    }

    private static func status(_ path: String) -> stat? {
        var status = stat()
        return lstat(path, &status) == 0 ? status : nil
    }
}

/// Decides whether a client may open one more connection; any thread may ask.
package protocol ConnectionQuota: Sendable {
    /// Counts a connection of `peer`, or returns why there is no room for it.
    func refusal(of peer: SocketAddress) -> ServerProblem?
    /// Ends a connection that was counted.
    func release(_ peer: SocketAddress)
    /// Counts a stream of HTTP/2, or returns why there is no room for it.
    func refusal(ofStreamOf peer: SocketAddress) -> ServerProblem?
    func release(streamOf peer: SocketAddress)
}

/// The number of connections of each IP address, on all loops of a server together.
///
/// Only addresses with a connection take memory.
final class AddressCounts: ConnectionQuota {
    /// Most connections of one address; 0 is no limit, and counts nothing.
    let limit: Int
    private let counts = Mutex<[SocketAddress: Int]>([:])

    init(limit: Int) { self.limit = limit }

    func refusal(of peer: SocketAddress) -> ServerProblem? {
        admit(peer) ? nil : .tooManyConnections(limit: limit)
    }

    /// Counts a connection of `peer`.
    ///
    /// - Returns: false if `peer` has as many as it may.
    func admit(_ peer: SocketAddress) -> Bool {
        guard let address = key(peer) else { return true }
        return counts.withLock { counts in
            let count = counts[address, default: 0]
            guard count < limit else { return false }
            counts[address] = count + 1
            return true
        }
    }

    /// Ends a connection that was admitted.
    func release(_ peer: SocketAddress) {
        guard let address = key(peer) else { return }
        counts.withLock { counts in
            guard let count = counts[address] else { return }
            counts[address] = count > 1 ? count - 1 : nil
        }
    }

    private func key(_ peer: SocketAddress) -> SocketAddress? {
        guard limit > 0 else { return nil }
        if case .unix = peer { return nil }
        var address = peer.unmapped
        address.port = 0
        return address
    }
}

extension SocketAddress {
    /// The name of a client: `127.0.0.1:5312`, or `unix`.
    var peerName: String {
        if case .unix = self { "unix" } else { description }
    }
}

/// The API's listeners have no HTTP/2, and tests need only the limit of each connection.
extension AddressCounts {
    func refusal(ofStreamOf peer: SocketAddress) -> ServerProblem? { nil }
    func release(streamOf peer: SocketAddress) {}
}
