// SPDX-License-Identifier: Apache-2.0

import Logging

/// Starts the node and its API on a machine whose addresses are not all there yet.
extension Daemon {
    /// For how long the start waits for an address of this machine.
    private static let addressTimeout = Duration.seconds(10)
    private static let addressPause = Duration.milliseconds(200)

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
