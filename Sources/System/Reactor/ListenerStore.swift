// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import Synchronization

/// The listening sockets that outlive the process, in a service manager's descriptor store.
///
/// A socket that only this process has closes with it, and clients are refused until the next
/// process listens. With a copy at the manager (sd_notify(3), `FDSTORE=1`), their connections wait
/// in the kernel instead, and the next process inherits the socket. It finds each socket by its
/// address, so that a changed address gets a new one. Those of a socket unit are found so too.
///
/// The danger is a port that stays open with no program behind it. So a process empties the store
/// when it starts, and fills it only when it is ready: a start that fails in any way closes all.
/// The gossip port is never here, because its refusal is how members detect a crash.
package final class ListenerStore: Sendable {
    /// Where a socket listens.
    package struct Place: Hashable, Sendable {
        package let address: SocketAddress
        package let isDatagram: Bool

        package init(_ address: SocketAddress, isDatagram: Bool = false) {
            self.address = address
            self.isDatagram = isDatagram
        }

        /// False if the system chooses the port, so that the next process would get another.
        package var isFixed: Bool { address.port != 0 || address.family == AF_UNIX }

        /// The place of a passed descriptor; `nil` unless it is a listening or a bound UDP socket.
        package init?(ofPassed number: Int32) {
            if let address = try? ListeningSocket.address(ofPassed: number) {
                self.init(address)
            } else if let address = try? DatagramSocket.address(ofPassed: number) {
                self.init(address, isDatagram: true)
            } else {
                return nil
            }
        }
    }

    private final class Entry: Sendable {
        let descriptor: Descriptor
        /// Whether a socket unit has the socket, so that it stays open whatever this process does.
        let isOfUnit: Bool

        init(_ descriptor: consuming Descriptor, isOfUnit: Bool) {
            self.descriptor = descriptor
            self.isOfUnit = isOfUnit
        }
    }

    private struct State: Sendable {
        var entries: [Place: Entry] = [:]
        /// The names under which the manager has sockets.
        var stored: [Place: String] = [:]
        var lastName: Int = 0
        var isFilled: Bool = false
    }

    /// The beginning of the names of stored descriptors.
    private static let prefix: String = "pingd-stored-"

    private let manager: NotificationSocket?
    /// The most descriptors that the manager keeps.
    private let capacity: Int
    private let state = Mutex(State())

    /// Reads `NOTIFY_SOCKET` and `FDSTORE`; without them, no socket is stored.
    package init(_ environment: [String: String] = [:]) {
        manager = NotificationSocket(environment)
        capacity = manager == nil ? 0 : Self.capacity(in: environment)
    }

    /// The size of the store that the unit names, also to the commands before its main process.
    package static func capacity(in environment: [String: String]) -> Int {
        environment["FDSTORE"].flatMap { Int($0) } ?? 0
    }

    // MARK: The start

    /// Whether a passed descriptor of this name comes from the store, and not from a socket unit.
    package static func isStored(_ name: String) -> Bool { name.hasPrefix(prefix) }

    /// Has the manager close its copies of the descriptors that the former process has stored.
    package func removeFormer(named names: [String]) {
        names.filter(Self.isStored).forEach(remove)
    }

    /// Takes over a passed socket.
    package func adopt(_ descriptor: consuming Descriptor, at place: Place, isOfUnit: Bool) {
        let entry = Entry(descriptor, isOfUnit: isOfUnit)
        state.withLock { $0.entries[place] = entry }
    }

    /// Closes the passed sockets that are not `wanted`, and returns them.
    package func close(except wanted: Set<Place>) -> [(place: Place, isOfUnit: Bool)] {
        state.withLock { state in
            let unwanted: [Place: Entry] = state.entries.filter { !wanted.contains($0.key) }
            for place in unwanted.keys { state.entries[place] = nil }
            return unwanted.map { ($0, $1.isOfUnit) }
        }
    }

    /// The addresses to listen on in order to serve `address`, which is usually that one alone.
    ///
    /// Linux refuses a wildcard while a socket unit has the same port at one address. Then that
    /// address and the present addresses of this machine take its place.
    package func addresses(for address: SocketAddress) -> [SocketAddress] {
        guard address.isWildcard, address.port != 0 else { return [address] }
        func isCovered(_ other: SocketAddress) -> Bool {
            !other.isWildcard && (address.family == AF_INET6 || other.family == address.family)
        }
        let ofUnit: [SocketAddress] = state.withLock { state in
            state.entries.filter { $1.isOfUnit && !$0.isDatagram }.map(\.key.address)
                .filter { $0.port == address.port && isCovered($0) }
        }
        guard !ofUnit.isEmpty else { return [address] }
        let own: [SocketAddress] = InterfaceAddress.all().map { interface in
            var own: SocketAddress = interface.address
            own.port = address.port
            return own
        }
        return own.filter { isCovered($0) && !$0.isLinkLocal && !ofUnit.contains($0) } + ofUnit
    }

    /// Stores the sockets, and from now on each change; call this when the process is ready.
    package func fill() { change { $0.isFilled = true } }

    // MARK: Listeners

    /// The descriptor of the socket at that place, which the store owns; `nil` if it has none.
    package func number(at place: Place) -> Int32? {
        state.withLock { $0.entries[place]?.descriptor.number }
    }

    /// Whether a new socket would be stored.
    package var keepsSockets: Bool { capacity > 0 }

    /// Keeps a copy of a socket that was bound to `place`, if that is fixed.
    package func keep(_ number: Int32, at place: Place) {
        guard keepsSockets, place.isFixed, self.number(at: place) == nil,
            let copy = try? Descriptor.sharing(number)
        else { return }
        let entry = Entry(copy, isOfUnit: false)
        change { $0.entries[place] = entry }
    }

    /// Whether connections that wait at that place are left to the next process.
    package func outlivesProcess(_ place: Place) -> Bool {
        state.withLock { $0.stored[place] != nil || $0.entries[place]?.isOfUnit == true }
    }

    /// Lets the socket close with its listener.
    package func release(_ place: Place) {
        change { if $0.entries[place]?.isOfUnit == false { $0.entries[place] = nil } }
    }

    /// Lets all sockets close with their listeners, because no process is to follow.
    package func releaseAll() { change { $0.entries = $0.entries.filter(\.value.isOfUnit) } }

    // MARK: The manager

    private func change(_ body: (inout State) -> Void) {
        state.withLock { state in
            body(&state)
            if state.isFilled { synchronize(&state) }
        }
    }

    private func synchronize(_ state: inout State) {
        let own: [Place: Entry] = state.entries.filter { !$1.isOfUnit }
        for (place, name) in state.stored where own[place] == nil {
            remove(name)
            state.stored[place] = nil
        }
        for (place, entry) in own where state.stored[place] == nil {
            state.lastName += 1
            let name: String = Self.prefix + "\(state.lastName)"
            if state.stored.count < capacity, store(entry.descriptor, as: name) {
                state.stored[place] = name
            } else {
                // A copy here would keep the port open after its listener has closed.
                state.entries[place] = nil
            }
        }
    }

    private func store(_ descriptor: borrowing Descriptor, as name: String) -> Bool {
        manager?.notify(["FDSTORE=1", "FDNAME=\(name)"], passing: descriptor.number) == true
    }

    private func remove(_ name: String) { manager?.notify(["FDSTOREREMOVE=1", "FDNAME=\(name)"]) }
}
