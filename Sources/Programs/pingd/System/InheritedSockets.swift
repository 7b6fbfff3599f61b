// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import GatewayTraffic
import Glibc
import Logging
import Reactor

/// What a service manager has passed to this process: a unit's sockets, and those of its store.
struct InheritedSockets: Sendable {
    /// How long the manager may take to close its copy of a socket.
    private static let closeTime: Duration = .seconds(2)

    let store: ListenerStore
    /// The listening sockets of socket units, which settings can name.
    let ofUnits: PassedSockets
    /// Whether a former process has left sockets, so that this start is a restart.
    let isRestart: Bool
    /// The names of the descriptors that were closed, because they are no listening sockets.
    private let unusable: [String]

    /// Takes the descriptors over, and empties the manager's store; call this once, and first.
    init(_ environment: [String: String]) {
        let passed: [PassedSockets.Socket] = PassedSockets(environment).all
        isRestart = passed.map(\.name).contains(where: ListenerStore.isStored)
        store = ListenerStore(environment)
        store.removeFormer(named: passed.map(\.name))
        var ofUnits: [PassedSockets.Socket] = []
        var unusable: [String] = []
        for socket in passed {
            let isOfUnit: Bool = !ListenerStore.isStored(socket.name)
            let isOpen: Bool = fcntl(socket.number, F_SETFD, FD_CLOEXEC) == 0
            guard isOpen, let place = ListenerStore.Place(ofPassed: socket.number),
                store.number(at: place) == nil, isOfUnit || place.hasItsFile
            else {
                if isOpen { close(socket.number) }
                // 0.9.0 stores one descriptor that is no socket.
                if socket.name != "pingd-stored-decoy" { unusable.append(socket.name) }
                continue
            }
            store.adopt(Descriptor(adopting: socket.number), at: place, isOfUnit: isOfUnit)
            if isOfUnit, !place.isDatagram { ofUnits.append(socket) }
        }
        self.ofUnits = PassedSockets(ofUnits)
        self.unusable = unusable
    }

    /// Closes and logs what fits no setting; returns the addresses of such sockets of units.
    ///
    /// The ports of the store are free when this returns, so that a changed address can take one.
    func closeUnused(by configuration: Configuration, _ logger: Logger) async -> [SocketAddress] {
        for name in unusable {
            // The socket unit needs `ListenStream=` without `Accept=`.
            logger.warning(
                "a descriptor that systemd passed is no listening socket, and is closed",
                metadata: ["name": "\(name)"]
            )
        }
        let closed = store.close(except: configuration.places(beside: store))
        for (place, isOfUnit) in closed {
            let metadata: Logger.Metadata = ["address": "\(place.address)"]
            if isOfUnit {
                // Clients of that address wait in vain.
                logger.warning("no setting uses a socket that systemd passed", metadata: metadata)
            } else {
                logger.info("a listener of the former process is closed", metadata: metadata)
            }
        }
        await (ContinuousClock.now + Self.closeTime).wait {
            closed.allSatisfy { $0.isOfUnit || !$0.place.isTaken }
        }
        return closed.filter(\.isOfUnit).map(\.place.address)
    }
}

extension ListenerStore.Place {
    /// False for a unix socket whose file was removed, which no client can reach.
    fileprivate var hasItsFile: Bool {
        if case .unix(let path) = address { access(path, F_OK) == 0 } else { true }
    }

    fileprivate var isTaken: Bool {
        if case .unix = address { return false }
        return ListenCheck.failure(AddressText(address), isDatagram ? SOCK_DGRAM : SOCK_STREAM)
            == EADDRINUSE
    }
}

extension Configuration {
    /// Where the listeners are, without the gossip port.
    fileprivate func places(beside store: ListenerStore) -> Set<ListenerStore.Place> {
        guard !isObserver else { return Set(http.places(of: .api, beside: store)) }
        var places: [ListenerStore.Place] = listeners.flatMap { $1.places(of: $0, beside: store) }
        places += forwards.map { ListenerStore.Place($0.address) }
        if let dns = dnsAddress.flatMap({ SocketAddress(literal: $0.address, port: $0.port) }) {
            places += [ListenerStore.Place(dns), ListenerStore.Place(dns, isDatagram: true)]
        }
        return Set(places)
    }
}

extension HTTPAddress {
    func places(of role: ListenerRole, beside store: ListenerStore) -> [ListenerStore.Place] {
        switch self {
        case .unix(let path): return [ListenerStore.Place(.unix(path: path))]
        case .passed(let socket):
            return [ListenerStore.Place(ofPassed: socket.number)].compactMap(\.self)
        case .tcp(let text):
            guard let address = SocketAddress(literal: text.address, port: text.port) else {
                return []
            }
            return (role == .api ? store.addresses(for: address) : [address]).map { .init($0) }
        }
    }
}
