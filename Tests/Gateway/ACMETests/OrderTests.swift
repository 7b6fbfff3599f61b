// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Foundation
import JSONText
import TestSupport
import Testing

@Suite(.scoped) struct OrderTests {
    private static let pending = #"{"status":"pending","authorizations":["authz"]}"#
    private static let ready = #"{"status":"ready","finalize":"final"}"#
    private static let valid = #"{"status":"valid","certificate":"cert"}"#
    private static let challenges =
        #"{"status":"pending","challenges":[{"type":"dns-01","url":"dns","token":"d"},"#
        + #"{"type":"http-01","url":"chall","token":"t-1"}]}"#

    private func answer(_ body: String, _ status: Int = 200, retryAfter: Int64? = nil)
        -> Result<ACMEResponse, OrderFailure>
    {
        .success(.init(status, location: "order", retryAfter: retryAfter, body: Array(body.utf8)))
    }

    private func problem(_ type: String) -> String {
        #"{"type":"urn:ietf:params:acme:error:\#(type)","detail":"no"}"#
    }

    private func order(replaces: String? = nil, hasAdvice: Bool = true) throws -> Order {
        let advice = hasAdvice ? #","renewalInfo":"info""# : ""
        let text = #"{"newNonce":"nonce","newAccount":"account","newOrder":"new"\#(advice)}"#
        let directory = try ACMEDirectory(answer(text).get())
        return Order(for: "a.com", at: directory, signingRequest: [251, 255], replaces: replaces)
    }

    private func finalizing() throws -> Order {
        var order = try order()
        _ = order.proceed()
        #expect(order.receive(answer(Self.ready, 201)) == .commit && order.url == "order")
        _ = order.proceed()
        return order
    }

    private func send(_ url: String, _ payload: String = "", after: Int64 = 0) -> Order.Step {
        .send(ACMERequest(url, payload: Array(payload.utf8)), after: after)
    }

    private func failure(_ step: Order.Step) -> OrderFailure? {
        if case .failed(let failure) = step { failure } else { nil }
    }

    @Test func `an order publishes its challenge, and is committed before it is finalized`() throws
    {
        var order = try order()
        #expect(
            order.proceed() == send("new", #"{"identifiers":[{"type":"dns","value":"a.com"}]}"#)
        )
        #expect(order.receive(answer(Self.pending, 201)) == send("authz"))
        #expect(order.receive(answer(Self.challenges)) == .publish(token: "t-1"))
        #expect(order.proceed() == send("chall", "{}"))
        #expect(order.receive(answer("{}")) == send("authz", after: 1))
        #expect(order.receive(answer(Self.challenges, retryAfter: 7)) == send("authz", after: 7))
        #expect(order.receive(answer(#"{"status":"valid"}"#)) == send("order"))
        #expect(order.receive(answer(Self.ready)) == .commit)
        #expect(order.proceed() == send("final", #"{"csr":"-_8"}"#))
        #expect(order.receive(answer(#"{"status":"processing"}"#)) == send("order", after: 1))
        #expect(order.receive(answer(Self.valid)) == send("cert"))
        #expect(order.receive(answer("PEM")) == .issued(Array("PEM".utf8)))
    }

    @Test func `a failed validation has the words of the CA`() throws {
        var order = try order()
        _ = order.proceed()
        _ = order.receive(answer(Self.pending, 201))
        let text =
            #"{"status":"invalid","challenges":[{"type":"http-01","error":"#
            + problem("unauthorized") + "}]}"
        #expect(
            order.receive(answer(text)) == .failed(OrderFailure(.validation, "unauthorized: no"))
        )
    }

    @Test func `a finalization without a response is looked up, and not made twice`() throws {
        var order = try finalizing()
        #expect(
            order.receive(.failure(OrderFailure(.unavailable, "cut"))) == send("order", after: 2)
        )
        #expect(order.receive(answer(Self.valid)) == send("cert"))
        #expect(order.receive(answer("", 503)) == send("cert", after: 4))
        #expect(order.isIssued)
    }

    @Test func `a finalization that must wait has issued nothing, and can be resumed`() throws {
        var order = try finalizing()
        let failure = failure(order.receive(answer(problem("rateLimited"), 429, retryAfter: 9_000)))
        #expect(failure?.cause == .rateLimited && failure?.retryAfter == 9_000)
        #expect(!order.isIssued && order.outlook == .open)
    }

    @Test func `a finalization that the CA refuses ends the order for good`() throws {
        var order = try finalizing()
        #expect(failure(order.receive(answer(problem("badCSR"), 400))) != nil)
        #expect(order.outlook == .over)
    }

    @Test func `a hint on when to poll is cut to a minute, and is no ban`() throws {
        var order = try finalizing()
        let processing = answer(#"{"status":"processing"}"#, retryAfter: 86_400)
        var step = order.receive(processing)
        #expect(step == send("order", after: 60))
        for _ in 0..<10 where failure(step) == nil { step = order.receive(processing) }
        #expect(try #require(failure(step)).retryAfter == nil && order.outlook == .stalled)
    }

    @Test(arguments: [
        ("rateLimited", 429, OrderFailure.Remedy.person), ("userActionRequired", 403, .person),
        ("invalidContact", 400, .address), ("externalAccountRequired", 403, .binding),
    ])
    func `a refusal says what must be mended`(
        type: String,
        status: Int,
        remedy: OrderFailure.Remedy
    )
        throws
    {
        #expect(try answer(problem(type), status).get().refusal?.remedy == remedy)
        #expect(try answer(problem("rateLimited"), 429, retryAfter: 9).get().refusal?.remedy == nil)
    }

    @Test func `an account stays if the CA accepts no other, and is not replaced twice in a row`()
        throws
    {
        var account = Account(key: "old")
        (account.url, account.spareKey) = ("url", "spare")
        var setup = AccountSetup(account, email: "a@b", at: 9_000)
        let refusal = try answer(problem("unauthorized"), 403).get()
        let steps = (0..<3).map { _ in
            setup.receive(refusal)
            return setup.step
        }
        let failed = AccountSetup.Step.failed(OrderFailure(.account, "unauthorized: no"))
        #expect(steps == [.lookUp(key: "spare"), .register(key: "spare"), failed])
        account.replacedAt = 8_000
        setup = AccountSetup(account, email: "a@b", at: 9_000)
        setup.receive(refusal)
        #expect(setup.step == failed)
    }

    @Test(arguments: [("alreadyReplaced", 409), ("unauthorized", 403), ("malformed", 400)])
    func `a refused replacement becomes an ordinary order, once`(type: String, status: Int) throws {
        var (order, plain) = (
            try order(replaces: "a.b"), try order(replaces: "a.b", hasAdvice: false)
        )
        let ordinary = plain.proceed()
        #expect(order.proceed() != ordinary)
        #expect(order.receive(answer(problem(type), status)) == ordinary)
        #expect(failure(order.receive(answer(problem(type), status))) != nil)
    }

    @Test func `a challenge that is refused each time gets longer pauses, and then none`() throws {
        var order = try order()
        _ = order.proceed()
        _ = order.receive(answer(Self.pending, 201))
        let steps = (1...7).map { _ in
            #expect(order.receive(answer(Self.challenges)) == .publish(token: "t-1"))
            _ = order.proceed()
            return order.receive(answer("", 429))
        }
        #expect(steps.dropLast() == [2, 4, 8, 16, 32, 32].map { send("authz", after: $0) })
        #expect(steps.last.flatMap(failure)?.cause == .rateLimited)
    }

    @Test func `a token that could leave its path is refused`() throws {
        var order = try order()
        _ = order.proceed()
        _ = order.receive(answer(Self.pending, 201))
        #expect(
            failure(order.receive(answer(Self.challenges.replacing("t-1", with: "../x")))) != nil
        )
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `no CA keeps an order going, or makes it order or commit twice`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let texts = [
            Self.pending, Self.ready, Self.challenges, #"{"status":"valid"}"#,
            #"{"status":"processing"}"#,
        ]
        for _ in 0..<200 {
            var order = try order()
            var step = order.proceed()
            var (seconds, steps, commits): (Int64, Int, Int) = (0, 0, 0)
            while failure(step) == nil, steps < 2_000 {
                steps += 1
                guard case .send(let request, let pause) = step else {
                    if step == .commit { commits += 1 }
                    step = order.proceed()
                    continue
                }
                #expect(request.url != "new" || steps == 1)
                seconds += pause
                var text = Array(texts[random.index(below: texts.count)].utf8)
                if random.index(below: 20) == 0 { text[random.index(below: text.count)] ^= 0x51 }
                let retryAfter = [nil, nil, nil, 0, 30, Int64(Int32.max)][random.index(below: 6)]
                let status = random.index(below: 8) == 0 ? 500 : 200
                let body = String(decoding: text, as: UTF8.self)
                step = order.receive(answer(body, status, retryAfter: retryAfter))
            }
            #expect(failure(step) != nil && seconds <= 600 && commits <= 1)
        }
    }

    @Test func `foreign words lose their control characters, and are cut`() {
        let words = OrderFailure(.malformed, String(repeating: "\u{1B}[2J\né", count: 9_999)).words
        #expect(words.utf8.count <= OrderFailure.wordsLimit && words.hasSuffix("…"))
        #expect(!words.utf8.contains { $0 < 0x20 })
    }

    @Test func `a request is signed over its header and its payload`() throws {
        let signer = RequestSigner(point: Array(0..<64)) { $0 }
        let body = signer.body(of: ACMERequest("u", payload: [1]), nonce: "n", account: "k")
        let parts = try JSONDecoder().decode([String: String].self, from: Data(body))
            .mapValues { String(decoding: Base64.decodeLoosely($0) ?? [], as: UTF8.self) }
        let header = #"{"alg":"ES256","kid":"k","nonce":"n","url":"u"}"#
        #expect(parts["protected"] == header && parts["payload"] == "\u{1}")
        #expect(parts["signature"] == Base64.encodeForURL(Array(header.utf8)) + ".AQ")
    }
}
