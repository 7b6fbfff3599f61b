// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient

/// The limits of requests to an application, which follow the settings (docs/proxy/proxy.md).
extension ProxySettings {
    /// The part of `timeout` for which a request waits for a connection before it moves on.
    private static let waitingDivisor: Int = 6

    func apply(to client: inout UpstreamSettings) {
        client.connectTime = connectTime
        client.limits.headTime = timeout
        client.limits.writeStall = max(client.limits.writeStall, timeout)
        client.waitingTime = max(client.waitingTime, timeout / Self.waitingDivisor)
        // `StreamLimit` counts the waiting requests too.
        client.waiting = .max
        // An application may set as many cookies as a visitor may send.
        client.limits.fieldBytes = 64 * 1_024
        client.limits.fields = 200
    }
}
