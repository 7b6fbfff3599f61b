// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import ServiceRouting

/// Which service owns a hostname, whatever the order in which gateways hear of it.
@Suite(.scoped) struct HostnameClaimsTests {
    private static let week: Int64 = 7 * 86_400_000

    private func claim(_ label: some CustomStringConvertible, _ service: String) throws
        -> HostnameClaims.Claim
    {
        HostnameClaims.Claim("h\(label).test", by: try #require(ServiceName(service)))
    }

    @Test func `the first service keeps a hostname until it is retired, whatever the clocks say`()
        throws
    {
        let (first, second) = (try claim(1, "z"), try claim(1, "a"))
        var claims = HostnameClaims()
        claims.add([first], at: 9)
        claims.add([second], at: 1)
        #expect(claims.owners == [first])
        #expect(claims.retire(first.service, except: [first], at: 2).isEmpty)
        let away = claims
        #expect(claims.retire(first.service, except: [], at: 2) == ["h1.test"])
        claims.merge(away)
        #expect(claims.owners.isEmpty)
        let retired = claims
        claims.add([first, second], at: 0)
        claims.merge(retired)
        #expect(claims.owners == [first])
    }

    @Test(arguments: 1...20) func `gateways agree once each has heard the others`(seed: UInt64)
        throws
    {
        var chance = SplitMix64(seed: seed)
        var tables = Array(repeating: HostnameClaims(), count: 3)
        for _ in 0..<60 {
            let (one, time) = (Int(chance.next() % 3), Int64(chance.next() % 9))
            let drawn = try claim(chance.next() % 3, "s\(chance.next() % 3)")
            switch chance.next() % 3 {
            case 0: tables[one].add([drawn], at: time)
            case 1: _ = tables[one].retire(drawn.service, except: [], at: time)
            default: tables[one].merge(tables[Int(chance.next() % 3)])
            }
        }
        let merged = tables.map { own in
            tables.shuffled(using: &chance).reduce(into: own) {
                $0.merge(HostnameClaims(text: $1.lines.joined(separator: "\n")))
            }
        }
        #expect(merged.allSatisfy { $0 == merged[0] } && !merged[0].isEmpty)
    }

    @Test func `retired hostnames count against the limits for a week`() throws {
        var claims = HostnameClaims()
        let wanted = try (0..<20).map { try claim($0, "a") }
        claims.add(wanted, at: 0)
        #expect(claims.owners.count == 16)
        _ = claims.retire(wanted[0].service, except: [], at: 0)
        claims.add([wanted[19], wanted[0]], at: Self.week - 1)
        #expect(claims.owners == [wanted[0]])
        claims.add([wanted[19]], at: Self.week)
        #expect(claims.owners.count == 2)
        claims.add(try (100..<500).map { try claim($0, "s\($0)") }, at: Self.week)
        #expect(claims.owners.count == 250)
    }

    @Test func `the stored form stays, and other lines are skipped`() throws {
        let lines = ["retired h2.test b 3 5", "claim h1.test a 0 1799413662000"]
        let others = ["claim *.test a 0 1", "claim h3.test a 0 -1", "claim h3.test", "tls a.test"]
        let claims = HostnameClaims(text: (others + lines).joined(separator: " later\n"))
        #expect(try claims.lines == lines && claims.owners == [claim(1, "a")])
    }
}
