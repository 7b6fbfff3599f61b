// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPClient
import TestSupport
import Testing

@testable import GatewayTraffic

/// The limits on a request's path against the settings that an operator can raise.
@Suite(.scoped) struct RequestLimitTests {
    private func client(timeout: Duration) -> UpstreamSettings {
        var settings = ProxySettings()
        settings.timeout = timeout
        var client = UpstreamSettings(.unix(path: "/app"))
        settings.apply(to: &client)
        return client
    }

    @Test func `an application has the proxy's timeout to take an upload`() {
        #expect(client(timeout: .seconds(300)).limits.writeStall == .seconds(300))
    }

    @Test(arguments: [(1, 10), (60, 10), (300, 50)])
    func `the wait for a connection grows with that timeout`(timeout: Int, wait: Int) {
        #expect(client(timeout: .seconds(timeout)).waitingTime == .seconds(wait))
        #expect(client(timeout: .seconds(timeout)).waiting >= StreamLimit.standard)
    }

    @Test func `a response may have a visitor's headers, and members can pass them`() {
        let (response, visitor) = (client(timeout: .seconds(60)).limits, PublicSettings().limits)
        #expect(response.fieldBytes >= visitor.headerBytes && response.fields >= visitor.fields)
        #expect(response.fieldBytes < ProxyLimits().headBytes)
        #expect(response.fields < ProxyLimits().fields)
    }

    @Test func `visitors get the limits of the API only where those are higher`() {
        let usual: GatewayLimits = PublicSettings().limits
        var api = GatewayLimits()
        #expect(usual.raised(to: api) == usual)
        (api.writeTimeout, api.headerBytes, api.fields) = (.seconds(600), 100_000, 8)
        var wanted: GatewayLimits = usual
        (wanted.writeTimeout, wanted.headerBytes) = (.seconds(600), 100_000)
        #expect(usual.raised(to: api) == wanted)
    }
}
