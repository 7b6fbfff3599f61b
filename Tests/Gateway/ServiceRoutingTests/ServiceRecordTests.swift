// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import ServiceRouting

/// A member's record, the tag that summarises it, and one node's part in passing it on.
@Suite(.scoped) struct ServiceRecordTests {
    private let version = RecordVersion(chance: 7).next

    private func offer(_ name: String, _ id: String = "", _ state: ServiceState = .healthy) throws
        -> ServiceOffer
    {
        let name = try #require(ServiceName(name))
        var offer = ServiceOffer(name, state: state, sinceUnixSeconds: 1_800_000_000)
        offer.id = InstanceID(id)
        return offer
    }

    private func tag(_ offers: [ServiceOffer], _ version: RecordVersion, room: Int = 450) -> String
    {
        ServiceSummary(of: offers, version: version)?.value(within: room, hasLanes: true) ?? ""
    }

    private func fetch(_ sharing: inout RecordSharing) -> RecordSharing.Fetch? {
        for case .fetch(let fetch) in sharing.advance(to: .origin) { return fetch }
        return nil
    }

    /// Has the member announce a version, and answers the fetch.
    private func held(_ reply: RecordReply, of member: String, _ sharing: inout RecordSharing)
        -> CachedServiceRecord?
    {
        sharing.hear(version, of: member)
        guard let fetch = fetch(&sharing) else { return nil }
        sharing.receive(reply, to: fetch, at: .origin)
        for case .changed(member, let held) in sharing.advance(to: .origin) { return held }
        return nil
    }

    @Test func `the bytes of a record stay`() throws {
        var blue = try offer("api", "blue")
        (blue.weight, blue.tags, blue.isRedirected) = (19, ["v2", "a=b"], true)
        let offers = [blue, try offer("db", "", .failing(.busy))]
        let text = "00000700001\napi:hfit3o9q80r blue 19 v2,a=b\ndb:hslo3o9q80b  100 "
        #expect(ServiceRecord(offers, version: version).bytes == Array(text.utf8))
        #expect(ServiceRecord(Array((text + " later fields").utf8))?.offers == offers)
        blue.hostnames = ["a.test", "b.test"]
        let line = "00000700001\napi:hfit3o9q80r blue 19 v2,a=b a.test,b.test"
        #expect(ServiceRecord([blue], version: version).bytes == Array(line.utf8))
        #expect(ServiceRecord(Array((line + ",*.test later").utf8))?.offers == [blue])
    }

    @Test(arguments: [
        "", "a:hfit000000 x 0 ", "a:hfit000000 / 1 ", "a:hfit000000:80:a/b x 1 ",
        "a:hfit000000 x 1 a,b,c,d,e,f,g,h,i", "a:hfit000000 x 1 \na:hout000000 x 1 ",
    ])
    func `one malformed line refuses the record`(line: String) {
        #expect(ServiceRecord(Array("00000700001\n\(line)".utf8)) == nil)
    }

    @Test func `writer and reader have the same limits`() throws {
        var offers = try (0...1_000).map { try offer("api", "i\($0)") }
        func check(_ limit: Int?) {
            #expect(ServiceSummary(of: offers)?.excess(hasLanes: true)?.limit == limit)
            let read = ServiceRecord(ServiceRecord(offers, version: version).bytes)
            #expect((read == nil) == (limit != nil))
        }
        check(1_000)
        offers.removeLast()
        check(nil)
        let tags = Array(repeating: String(repeating: "t", count: 63), count: 8)
        for index in offers.indices { offers[index].tags = tags }
        check(ServiceRecord.maximumBytes)
    }

    @Test func `a tag names a record only if it cannot say everything`() throws {
        #expect(tag([try offer("api")], version) == "api:hfit3o9q80")
        let two = [try offer("api", "a", .draining), try offer("api", "b")]
        #expect(tag(two, version) == "api:hfit3o9q80;_00000700001")
        #expect(tag(two, version, room: 26) == "~00000700001")
    }

    @Test(arguments: [ServiceState.healthy, .failing(.busy), .failing(.command)])
    func `the tag fits any room, whatever the health`(state: ServiceState) throws {
        let offers = try (0..<5).map { try offer("s\($0)", "", state) }
        for room in 12...100 { #expect(tag(offers, version, room: room).count <= room) }
        #expect(ServiceSummary(of: offers)?.value(within: 69, hasLanes: false).count == 69)
    }

    @Test func `the tag of a node that starts has its services, and keeps its stamp`() throws {
        #expect(tag([try offer("api", "a", .starting)], .pending) == "api:hnew3o9q80;_00000000000")
        let initial = "api:hnew3o9q80;~00000000000"
        #expect(ServiceSummary(initial: initial).value(within: 450, hasLanes: true) == initial)
    }

    @Test func `an older record counts unless the tag contradicts it`() throws {
        let (api, db) = (try offer("api", "a"), try offer("db", "a"))
        let old = ServiceRecord([api, db, try offer("gone", "a")], version: version)
        let next = [api, try offer("db", "a", .draining)]
        let known = KnownOffers(tag: tag(next, version.next), record: old)
        #expect(try known.services == [api.name: [api], db.name: [offer("db", "a", .draining)]])
        let failing = [api, try offer("db", "a", .failing(.refused))]
        #expect(KnownOffers(tag: tag(failing, version.next), record: old).summarised == [db.name])
        let restarted = KnownOffers(tag: tag(next, RecordVersion(chance: 3), room: 30), record: old)
        #expect(restarted.summarised == [api.name] && restarted.mayHide(db.name))
    }

    @Test func `a malformed record is fetched once, and callers are told`() throws {
        var sharing = RecordSharing(name: "a")
        #expect(held(.malformed, of: "b", &sharing)?.fault == .malformed)
        sharing.hear(version, of: "b")
        #expect(fetch(&sharing) == nil)
        sharing.take(RecordRequest(of: "b", version), call: 1, at: .origin)
        guard case .reply(.rejected, 1)? = sharing.advance(to: .origin).first else {
            throw TestFailure("the caller was not told")
        }
        sharing.hear(version.next, of: "b")
        #expect(fetch(&sharing) != nil)
    }

    @Test func `the owner is not blamed for the reply of a member in between`() {
        var sharing = RecordSharing(name: "a")
        sharing.setRing(["a", "b", "c", "d"])
        #expect(held(.malformed, of: "d", &sharing) == nil)
        #expect(sharing.nextDeadline != nil)
    }

    @Test func `records keep to their memory, and those of absent members go first`() throws {
        let record = ServiceRecord([try offer("api", "a")], version: version)
        var sharing = RecordSharing(name: "a", memory: record.footprint)
        #expect(held(.record(record), of: "b", &sharing) == CachedServiceRecord(record))
        #expect(held(.record(record), of: "c", &sharing) == CachedServiceRecord(fault: .noRoom))
        sharing.hear(version, of: "b", isPresent: false)
        #expect(held(.record(record), of: "d", &sharing) == CachedServiceRecord(record))
    }
}
