// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import HTTP1
import Reactor
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayTraffic

/// The decisions behind the setting `site`, without a node.
@Suite(.scoped) struct SitePolicyTests {
    @Test(arguments: [
        ("gzip, br", true), ("GZIP;q=0.5", true), ("*", true), ("x-gzip", true), ("", false),
        ("br", false),
        ("gzip;q=0", false), ("*, gzip; q=0.0", false), ("gzip;q=0.5, identity", false),
        ("gzip;q=x", false),
    ])
    func `only a client that accepts gzip gets it, and all get Vary`(
        accepted: String,
        isWanted: Bool
    ) {
        var fields: HeaderFields = [
            "Content-Type": "text/html", "ETag": #""1""#, "Accept-Ranges": "bytes",
        ]
        let isCompressed = GzipWish(["Accept-Encoding": accepted]).apply(
            to: &fields,
            .ok,
            length: nil
        ) { true }
        #expect(isCompressed == isWanted)
        #expect(fields[.vary] == "Accept-Encoding" && fields.contains(.acceptRanges) != isWanted)
        #expect(fields[.etag] == (isWanted ? #"W/"1""# : #""1""#))
    }

    @Test(arguments: [
        ("Content-Encoding", "br"), ("Cache-Control", "public, No-Transform"),
        ("Content-Type", "image/png"),
        ("Content-Type", "text/event-stream"), ("Content-Range", "bytes 0-1999/5000"),
    ])
    func `some responses stay as they are`(name: String, value: String) {
        var fields: HeaderFields = ["Content-Type": "application/ld+json; charset=utf-8"]
        func isCompressed(_ length: Int) -> Bool {
            var copy = fields
            return GzipWish(["Accept-Encoding": "gzip"]).apply(to: &copy, .ok, length: length) {
                true
            }
        }
        #expect(!isCompressed(1_023) && isCompressed(2_000))
        fields.set(name, value)
        #expect(!isCompressed(2_000))
    }

    @Test func `a 304 has the tag that its client knows`() {
        for known in [#""1""#, #"W/"1""#] {
            var fields: HeaderFields = ["ETag": #""1""#]
            _ = GzipWish(["If-None-Match": known]).apply(to: &fields, .notModified, length: 0) {
                true
            }
            #expect(fields[.etag] == known && fields[.vary] == "Accept-Encoding")
        }
    }

    @Test func `a live response is not spooled`() {
        func isWatched(_ type: String, _ length: Int?) -> Bool {
            var download = Download(
                watching: Head(.ok, fields: ["Content-Type": type], length: length)
            )
            let content: [UInt8] = [1]
            _ = download?.spools(content.span)
            return download?.beginMeasuring() == true
        }
        #expect(
            !isWatched("multipart/x-mixed-replace; boundary=x", nil)
                && !isWatched("Video/mp2t", nil)
        )
        #expect(isWatched("video/mp4", 1 << 20) && isWatched("text/csv", nil))
    }

    @Test func `a body that is held stays for another instance at any size`() {
        let body = KeptBody(held: 3 * KeptBody.limit)
        let piece = [UInt8](repeating: 1, count: KeptBody.limit)
        let results = (0..<5).map { _ in body.add(piece) }
        #expect(results == [true, true, true, true, false])
    }

    private struct Logins {
        static let hash = "$2y$04$Vs4Ti0XNnMv47vDoc/gKPu9elIJD/bQ8JD2N5csAbyeT4uYKeCkz."
        let gate = PasswordGate()
        let file: PasswordFile

        init(users: Int) throws {
            file = PasswordFile((0..<users).map { "u\($0):\(Self.hash)\n" }.joined())
        }

        func check(
            _ login: String,
            from host: String = "2001:db8::1",
            at site: String = "a.test",
            after time: Duration = .zero
        ) async -> PasswordGate.Verdict {
            let source = PasswordGate.Source(
                SocketAddress(literal: host, port: 1),
                under: site.hashValue
            )
            return await withCheckedContinuation { waiter in
                let verdict = gate.check(
                    ["Authorization": "Basic " + Data(login.utf8).base64EncodedString()],
                    of: source,
                    in: file,
                    at: .origin + time
                ) { waiter.resume(returning: $0) }
                if let verdict { waiter.resume(returning: verdict) }
            }
        }

        func check(atOnce logins: [String]) async -> [PasswordGate.Verdict] {
            await withTaskGroup { group in
                for login in logins { group.addTask { await check(login) } }
                return await group.reduce(into: []) { $0.append($1) }
            }
        }
    }

    @Test
    func `after ten guesses a network must wait at that site, except those who are logged in`()
        async throws
    {
        let logins = try Logins(users: 2)
        #expect(await logins.check("u0:secret") == .right)
        #expect(await logins.check("u1:secret", from: "2001:db8:1::1") == .right)
        for count in 0..<10 {
            #expect(await logins.check("u0:guess\(count)", from: "2001:db8::\(count)") == .wrong)
        }
        #expect(await logins.check("u0:secret") == .right)
        // Otherwise the limit would not slow a guess at the password of someone elsewhere.
        #expect(await logins.check("u1:secret") == .limited(.seconds(6)))
        #expect(await logins.check("u1:secret", at: "b.test") == .right)
        #expect(await logins.check("u0:secret\0", from: "2001:db8:1::1") == .wrong)
        #expect(await logins.check("u1:secret", after: .seconds(6)) == .right)
    }

    @Test func `a device that repeats an old password has made one guess`() async throws {
        let logins = try Logins(users: 1)
        for _ in 0..<50 { #expect(await logins.check("u0:former") == .wrong) }
        #expect(await logins.check("u0:secret") == .right)
    }

    @Test func `an office logs in at once, and of a flood only ten guesses are checked`()
        async throws
    {
        let logins = try Logins(users: 200)
        let office = await logins.check(atOnce: (0..<200).map { "u\($0):secret" })
        #expect(office.allSatisfy { $0 == .right })
        let flood = await logins.check(atOnce: (0..<400).map { "u0:guess\($0)" })
        #expect(
            flood.count { $0 == .wrong } == 10 && flood.count { $0 == .limited(.seconds(6)) } == 390
        )
    }

    @Test func `a file without users admits nobody`() async throws {
        for login in ["u0:secret", ":", "u0:"] {
            #expect(try await Logins(users: 0).check(login) == .wrong)
        }
    }
}
