// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization
import TestSupport

/// Stands between nodes' streams: passes bytes on, keeps them, and cuts connections where it is
/// told to.
///
/// It ends with the test.
final class StreamProxy: Sendable {
    /// What one connection has carried.
    struct Record: Sendable {
        var fromDialler: [UInt8] = []
        var fromAcceptor: [UInt8] = []
    }

    /// Connections that get an orderly end for their first bytes, as from a forwarder.
    enum HangUp: Sendable { case everything, lanes, directLanes }

    private struct State {
        var hangUp: HangUp?
        var sockets: [Int: [TestSocket]] = [:]
        var records: [Record] = []
        /// After how many bytes of each connection, both ways, it is cut; as many as there are.
        var cuts: [Int] = []
    }

    private let state = Mutex(State())
    let port = TestPort.next()
    private let target: Mutex<UInt16>

    /// Passes on to `target`, a port of this machine, which may be said later.
    init(to target: UInt16 = 0) throws {
        self.target = Mutex(target)
        _ = try ScriptedServer(port: port) { [self] dialler, _ in
            let acceptor = try TestSocket(to: "127.0.0.1:\(self.target.withLock { $0 })")
            let index = state.withLock { state in
                state.records.append(Record())
                return state.records.count - 1
            }
            state.withLock { $0.sockets[index] = [dialler.socket, acceptor] }
            carry([dialler.socket, acceptor], index)
            state.withLock { $0.sockets[index] = nil }
        }
    }

    func lead(to port: UInt16) { target.withLock { $0 = port } }

    /// Ends the open connections and hangs up on further ones; `nil` lets those pass again.
    func hangUp(on kind: HangUp?) {
        state.withLock { state in
            state.hangUp = kind
            for socket in state.sockets.values.joined() where kind != nil { socket.shutDown() }
        }
    }

    /// Cuts the next connections after so many bytes each.
    func cut(after counts: [Int]) { state.withLock { $0.cuts = counts } }

    /// How many cuts are still to be made.
    var cutsLeft: Int { state.withLock { $0.cuts.count } }

    var records: [Record] { state.withLock { $0.records } }

    /// `sockets` are those of the dialler and of the acceptor.
    private func carry(_ sockets: [TestSocket], _ index: Int) {
        var limit: Int?
        var carried = 0
        var watched = sockets.map { pollfd(fd: $0.descriptor, events: Int16(POLLIN), revents: 0) }
        loop: while uninterrupted({ poll(&watched, 2, -1) }) >= 0 {
            for side in 0..<2 where watched[side].revents != 0 {
                guard let bytes = try? sockets[side].receive(), !bytes.isEmpty else { break loop }
                note(bytes[...], side, index)
                let kind: HangUp? = state.withLock { $0.hangUp }
                if kind == .everything || kind == .lanes && isLane(index) { return }
                if kind == .directLanes, isLane(index), !isDetour(index) { return }
                // Only those that carry a lane are cut: what one is tells its first byte.
                if limit == nil, isLane(index) { limit = takeCut() ?? .max }
                let rest = Array(bytes.prefix((limit ?? .max) - carried))
                carried += bytes.count
                guard (try? sockets[1 - side].send(rest)) != nil, rest.count == bytes.count else {
                    break loop
                }
            }
        }
        guard let limit, carried > limit else { return }
        // The close resets the connection: an orderly end would mean something else.
        for socket in sockets { socket.set(SO_LINGER, to: linger(l_onoff: 1, l_linger: 0)) }
    }

    private func takeCut() -> Int? {
        state.withLock { $0.cuts.isEmpty ? nil : $0.cuts.removeFirst() }
    }

    private func isLane(_ index: Int) -> Bool {
        state.withLock { $0.records[index].fromDialler.first == 0x70 }
    }

    /// Whether the hello has the capability bit of a relay.
    private func isDetour(_ index: Int) -> Bool {
        state.withLock { $0.records[index].fromDialler.dropFirst(10).first == 1 }
    }

    private func note(_ bytes: ArraySlice<UInt8>, _ side: Int, _ index: Int) {
        state.withLock { state in
            if side == 0 {
                state.records[index].fromDialler += bytes
            } else {
                state.records[index].fromAcceptor += bytes
            }
        }
    }
}
