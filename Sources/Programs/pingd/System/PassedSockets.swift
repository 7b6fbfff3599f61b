// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import Glibc
import Terminal

/// The sockets that a service manager has opened and passed to this process (sd_listen_fds(3)).
struct PassedSockets: Equatable, Sendable {
    struct Socket: Equatable, Sendable {
        /// `FileDescriptorName=` of the unit; the unit's own name by default.
        var name: String
        var number: Int32
    }

    /// The first descriptor that is passed.
    private static let start: Int32 = 3
    /// The largest count that is accepted, more than the forwards and listeners of a node.
    private static let limit: Int32 = 4_096

    private(set) var all: [Socket] = []

    init(_ all: [Socket] = []) { self.all = all }

    /// Reads `LISTEN_FDS` and `LISTEN_FDNAMES` if `LISTEN_PID` is this process.
    init(_ environment: [String: String], process: Int32 = getpid()) {
        guard environment["LISTEN_PID"].flatMap({ Int32($0) }) == process,
            let count = environment["LISTEN_FDS"].flatMap({ Int32($0) }),
            (1...Self.limit).contains(count)
        else { return }
        let names = environment["LISTEN_FDNAMES", default: ""]
            .split(separator: ":", omittingEmptySubsequences: false)
        all = (0..<count).map { index in
            let name = Int(index) < names.count ? String(names[Int(index)]) : ""
            return Socket(name: name.isEmpty ? "unknown" : name, number: Self.start + index)
        }
    }

    /// The socket for the API if `--http` is not given: the only one, or the one called `http`.
    var standard: Socket? {
        if all.count == 1 { return all.first }
        let named = all.filter { $0.name == "http" }
        return named.count == 1 ? named.first : nil
    }

    /// The socket with this name; an error unless there is exactly one.
    func socket(named name: String) throws(SettingError) -> Socket {
        let found = all.filter { $0.name == name }
        guard let socket = found.first, found.count == 1 else {
            let names = all.map(\.name).joined(separator: ", ")
            throw SettingError(
                "systemd passed \(all.isEmpty ? "no socket" : names)",
                nextStep: "make it pass one socket called \(name.quoted) (FileDescriptorName=)",
                ofTarget: true
            )
        }
        return socket
    }
}

/// Checks whether the HTTP API can listen on its address, before the node starts.
///
/// The API server starts after the node. Without this check a wrong address would end the program
/// only after the cluster had seen the node join.
enum ListenCheck {
    /// Throws if the address is taken, or if this user may not have it.
    static func check(_ address: HTTPAddress, of role: ListenerRole = .api) throws(StartFailure) {
        let error: GatewayStartError
        switch address {
        case .passed: return
        case .tcp(let address):
            guard let code = failure(address) else { return }
            switch code {
            case EADDRINUSE: error = .addressInUse("\(address)")
            case EACCES, EPERM: error = .permissionDenied("\(address)")
            case EADDRNOTAVAIL: error = .addressNotAvailable("\(address)")
            // The API server reports all other errors when it starts.
            default: return
            }
        case .unix(let path):
            guard let code = failureOfFolder(path) else { return }
            throw .configuration(
                "the \(role.name) cannot listen on unix:\(path): \(SystemText.of(code))",
                nextStep: "use another path (\(role.flag))"
            )
        }
        throw StartFailure(role.own(error))
    }

    /// The error of binding a socket to the address; `nil` if that works.
    static func failure(_ address: AddressText, _ kind: __socket_type = SOCK_STREAM) -> Int32? {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV
        hints.ai_socktype = Int32(kind.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(address.address, "\(address.port)", &hints, &list) == 0, let list else {
            return nil
        }
        defer { freeaddrinfo(list) }
        let descriptor = socket(list.pointee.ai_family, list.pointee.ai_socktype, 0)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        // The server sets this too, so that closed connections do not block the address.
        var isOn: Int32 = 1
        setsockopt(
            descriptor,
            SOL_SOCKET,
            SO_REUSEADDR,
            &isOn,
            socklen_t(MemoryLayout<Int32>.size)
        )
        return bind(descriptor, list.pointee.ai_addr, list.pointee.ai_addrlen) == 0 ? nil : errno
    }

    /// Why no file can be made in the folder of `path`; `nil` if one can.
    static func failureOfFolder(_ path: String) -> Int32? {
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        return access(folder, W_OK | X_OK) == 0 ? nil : errno
    }
}
