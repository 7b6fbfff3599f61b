// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import Glibc
import Logging
import Reactor

/// Starts the node and its API on a machine whose addresses are not all there yet.
extension Daemon {
    /// For how long the start waits for an address of this machine.
    private static let addressTimeout = Duration.seconds(10)
    private static let addressPause = Duration.milliseconds(200)

    /// Closes the passed sockets that no listener needs, and checks the addresses of the others.
    func checkListeners() async throws(StartFailure) {
        let store: ListenerStore = sockets.store
        let unused: [SocketAddress] = await sockets.closeUnused(by: configuration, logger)
        try await awaitingAddress { () throws(StartFailure) in
            try configuration.checkForwards { store.number(at: ListenerStore.Place($0)) != nil }
            for (role, address) in configuration.listeners
            where address.places(of: role, beside: store).allSatisfy({ store.number(at: $0) == nil }
            ) {
                if case .tcp(let wanted) = address, ListenCheck.failure(wanted) == EADDRINUSE,
                    let held = unused.first(where: { $0.port == wanted.port })
                {
                    throw .configuration(
                        "the \(role.name) cannot listen on \(wanted), because a socket of systemd "
                            + "has \(held)",
                        nextStep: "give both the same address (\(role.flag), ListenStream=)"
                    )
                }
                try ListenCheck.check(address, of: role)
            }
        }
    }

    /// Repeats a step of the start as long as it lacks an address that may still come.
    ///
    /// After a boot, and in a new container, an interface can get its address seconds after this
    /// program has started: from DHCP, or because IPv6 first asks whether another machine has it.
    func awaitingAddress<Value>(
        _ step: () async throws(StartFailure) -> Value
    ) async throws(StartFailure) -> Value {
        let deadline = ContinuousClock.now + Self.addressTimeout
        var isTold = false
        while true {
            do throws(StartFailure) {
                return try await step()
            } catch {
                guard error.lacksAddress, ContinuousClock.now < deadline else { throw error }
                if !isTold {
                    logger.warning(
                        "waiting for an address of this machine",
                        metadata: ["for": "\(Self.addressTimeout)", "reason": "\(error.sentence)"]
                    )
                    supervisor.status("waiting for an address of this machine")
                }
                isTold = true
                try? await Task.sleep(for: Self.addressPause)
            }
        }
    }
}
