// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import TestSupport
import Testing

@testable import GatewayTraffic

/// What a stopping node waits for.
@Suite(.scoped) struct OpenWorkTests {
    private final class Held {
        let ticket: OpenRequests.Ticket

        init(_ ticket: consuming OpenRequests.Ticket) { self.ticket = ticket }
    }

    @Test func `a stop tells the requests that were open from later ones, and these by source`() {
        let open = OpenRequests()
        let any = Duration.zero...
        var held = [Held(open.add(.change, from: .listener(nil)))]
        open.beginStop()
        held.append(Held(open.add(.change, from: .service("web"))))
        held.append(Held(open.add(.read, from: .service("files"))))
        #expect(open.hasEarlier && open.count == 3)
        #expect(open.sources(aged: any) == [.service("web"), .service("files")])
        #expect(open.sources(aged: Duration.seconds(3_600)...) == [])
        held.removeFirst()
        #expect(!open.hasEarlier && open.sources(of: .change, aged: any) == [.service("web")])
        held = []
        #expect(open.count == 0)
    }

    @Test func `a forwarded connection is busy from a query until its reply has ended`() {
        var activity = ForwardActivity(at: .origin)
        let asked = Instant.origin + .seconds(60)
        #expect(!activity.isBusy(at: asked) && !activity.isWorthLastWait(at: asked))
        for _ in 0..<2 { activity.noteBytes(fromClient: true, at: asked) }
        #expect(activity.exchanges == 1 && activity.isWorthLastWait(at: asked))
        let answered = asked + .seconds(3)
        #expect(activity.isBusy(at: answered))
        activity.noteBytes(fromClient: false, at: answered)
        #expect(activity.isBusy(at: answered) && !activity.isBusy(at: answered + .seconds(1)))
        #expect(!activity.isWorthLastWait(at: answered), "a busy pool must not hold the node up")
    }

    @Test func `a client that never gets a reply is not waited for long`() {
        var activity = ForwardActivity(at: .origin)
        activity.noteBytes(fromClient: true, at: .origin)
        #expect(!activity.isWorthLastWait(at: .origin + .seconds(2)))
        #expect(!activity.isBusy(at: .origin + .seconds(60)))
    }
}
