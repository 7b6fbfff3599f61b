// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Foundation
import JSONText

/// A CA that takes the liberties of RFC 8555 and RFC 9773, and those of Boulder and step-ca.
///
/// It has the limits of Let's Encrypt, and notes each request that exceeds one. A key is any text,
/// and is its own thumbprint and signing request.
struct ModelCA {
    typealias Answer = Result<ACMEResponse, OrderFailure>

    /// What differs from one CA to the other.
    struct Manner {
        var lifetime: Int64 = 90 * 86_400
        var backdating: Int64 = 3_600
        var issuerEnd: Int64 = .max
        var validationTime: Int64 = 0
        var signingTime: Int64 = 0
        /// Seconds for which replicas do not know a new object, or show its former status.
        var lag: Int64 = 0
        var pollHint: Int64?
        /// As step-ca: a failed validation leaves its challenge and the authorization pending.
        var staysPending: Bool = false
        /// The first try of each validation fails, and shows its error (RFC 8555 §8.2).
        var validatesTwice: Bool = false
        /// As Boulder: an open order and a valid authorization are used again.
        var reuses: Bool = false
        /// The status for an account that is gone.
        var goneStatus: Int = 403
        /// One of so many requests fails, before or after its effect; 0 for none.
        var flakiness: Int = 0
        var hasAdvice: Bool = true

        init() {}

        init(_ random: inout SplitMix64) {
            func draw<Value>(_ values: Value...) -> Value {
                values[random.index(below: values.count)]
            }
            lifetime = draw(160 * 3_600, 45 * 86_400, 90 * 86_400)
            validationTime = draw(0, 2, 25)
            signingTime = draw(0, 3, 100)
            lag = draw(0, 0, 3)
            pollHint = draw(nil, 3, 86_400)
            staysPending = draw(false, true)
            validatesTwice = draw(false, false, true)
            reuses = draw(false, true)
            goneStatus = draw(400, 401, 403, 500)
            flakiness = draw(0, 30, 100)
            hasAdvice = draw(false, true, true)
        }
    }

    enum Outage: Equatable {
        case unreachable
        /// A proxy answers all requests with a page and this status.
        case page(Int)
        /// The requests of one kind get 503.
        case refusing(String, retryAfter: Int64?)
        case missingCertificates
        case garbledCertificates
        /// Orders that are finalized now are never finished.
        case stalling

        static let all: [Outage] =
            [.unreachable, .page(200), .page(403), .page(404), .page(502)]
            + [.missingCertificates, .garbledCertificates, .stalling]
            + ["new", "authz", "chall", "order", "final", "cert"].flatMap { kind in
                [nil, 60, 900, 86_400].map { .refusing(kind, retryAfter: $0) }
            }
    }

    struct Certificate {
        let host: String
        let key: String
        let account: String
        let validity: Range<Int64>
        var isRevoked: Bool = false
    }

    private struct Entry {
        let host: String
        let account: String
        let created: Int64
        /// When the validation ends, and whether it succeeds.
        var validation: (end: Int64, isValid: Bool)?
        var finalization: (start: Int64, end: Int64, serial: Int?)?
    }

    let url: String
    var manner: Manner
    var outage: Outage?
    var now: Int64
    /// The keys of the open accounts, which are also their URLs.
    var accounts: Set<String> = []
    var certificates: [Certificate] = []
    private(set) var excesses: [String] = []
    private var closed: Set<String> = []
    private var entries: [Entry] = []
    /// When each token bucket is full again.
    private var buckets: [String: Int64] = [:]
    private var random: SplitMix64

    init(_ manner: Manner = Manner(), at now: Int64, url: String = "ca", seed: UInt64 = 0) {
        self.url = url
        self.manner = manner
        self.now = now
        random = SplitMix64(seed: seed)
    }

    var orders: Int { entries.count }

    mutating func closeAccounts() {
        if manner.goneStatus == 401 || manner.goneStatus == 403 { closed.formUnion(accounts) }
        accounts = []
    }

    // MARK: Requests

    func directory() throws(OrderFailure) -> ACMEDirectory {
        let advice = manner.hasAdvice ? #","renewalInfo":"advice""# : ""
        let text = #"{"newNonce":"nonce","newAccount":"account","newOrder":"new"\#(advice)}"#
        return try ACMEDirectory(outageAnswer(to: "directory")?.get() ?? Self.response(text))
    }

    mutating func account(of key: String, isCreated: Bool) -> Answer {
        answer("account") { ca in
            if ca.closed.contains(key) { return Self.problem(403, "unauthorized") }
            if isCreated, ca.accounts.insert(key).inserted { ca.spend("accounts", 10, 18 * 60) }
            return ca.accounts.contains(key)
                ? Self.response(#"{"status":"valid"}"#, location: key)
                : Self.problem(400, "accountDoesNotExist")
        }
    }

    mutating func advice(on identifier: String?) -> Result<ACMEResponse?, OrderFailure> {
        guard manner.hasAdvice, let serial = identifier.flatMap(Int.init) else {
            return .success(nil)
        }
        return answer("advice") { ca in
            let certificate = ca.certificates[serial]
            let lifetime = ca.manner.lifetime
            let start =
                certificate.isRevoked
                ? ca.now - 3_600 : certificate.validity.upperBound - lifetime / 3
            let end = start + (certificate.isRevoked ? 1_800 : lifetime / 50)
            let times = [start, end].map { Date(timeIntervalSince1970: Double($0)).ISO8601Format() }
            let text = #"{"suggestedWindow":{"start":"\#(times[0])","end":"\#(times[1])"}}"#
            return Self.response(text, retryAfter: 86_400)
        }
        .map(Optional.some)
    }

    /// `fetch` returns what a host answers to a challenge's token.
    mutating func send(
        _ request: ACMERequest,
        as account: String,
        fetch: (_ host: String, _ token: String) -> String?
    ) -> Answer {
        let words = request.url.split(separator: "/").map(String.init)
        return answer(words[0]) { ca in
            guard ca.accounts.contains(account) else {
                let types = [400: "accountDoesNotExist", 500: "serverInternal"]
                return Self.problem(
                    ca.manner.goneStatus,
                    types[ca.manner.goneStatus] ?? "unauthorized"
                )
            }
            let payload = try? JSONSerialization.jsonObject(with: Data(request.payload))
            let members = payload as? [String: Any] ?? [:]
            guard let id = words.last.flatMap(Int.init) else { return ca.create(members, account) }
            let entry = ca.entries[id]
            guard entry.account == account, ca.now - entry.created < 7 * 86_400,
                ca.now >= entry.created + ca.manner.lag
            else { return Self.problem(404, "malformed") }
            switch words[0] {
            case "authz": return ca.authorization(id)
            case "chall":
                return ca.validate(id, isValid: fetch(entry.host, "t\(id)") == "t\(id).\(account)")
            case "final": return ca.finalize(id, members)
            case "cert": return ca.download(id)
            default: return ca.order(id, at: ca.now - ca.manner.lag)
            }
        }
    }

    private mutating func answer(_ kind: String, _ body: (inout Self) -> ACMEResponse)
        -> Answer
    {
        if let answer = outageAnswer(to: kind) { return answer }
        let luck = manner.flakiness == 0 ? 2 : random.index(below: 2 * manner.flakiness)
        if luck == 0 { return .success(Self.problem(500, "serverInternal", retryAfter: 60)) }
        let response = body(&self)
        return luck == 1 ? .failure(OrderFailure(.unavailable, "cut")) : .success(response)
    }

    private func outageAnswer(to kind: String) -> Answer? {
        switch outage {
        case .unreachable: .failure(OrderFailure(.unavailable, "no connection"))
        case .page(let status): .success(ACMEResponse(status, body: Array("<html>".utf8)))
        case .refusing(kind, let wait):
            .success(Self.problem(503, "serverInternal", retryAfter: wait))
        case .missingCertificates where kind == "cert": .success(Self.problem(404, "malformed"))
        case .garbledCertificates where kind == "cert": .success(Self.response("<html>"))
        default: nil
        }
    }

    // MARK: Orders

    private mutating func create(_ payload: [String: Any], _ account: String) -> ACMEResponse {
        let host = (payload["identifiers"] as? [[String: String]])?.first?["value"] ?? ""
        if let serial = (payload["replaces"] as? String).flatMap(Int.init),
            certificates[serial].account != account
        {
            return Self.problem(403, "unauthorized")
        }
        let isRenewal = certificates.contains { $0.host == host }
        guard has("failures of \(host) by \(account)", 5, 12 * 60),
            has("certificates of \(host)", 5, 34 * 3_600),
            isRenewal || has("orders of \(account)", 300, 36)
        else { return Self.problem(429, "rateLimited", retryAfter: 3_600) }
        let former = entries.lastIndex { $0.host == host && $0.account == account }
            .flatMap { manner.reuses && now - entries[$0].created < 6 * 86_400 ? $0 : nil }
        if let former, ["pending", "ready"].contains(status(former, at: now)),
            entries[former].validation?.isValid != false
        {
            return order(former, at: now)
        }
        if !isRenewal { spend("orders of \(account)", 300, 36) }
        var entry = Entry(host: host, account: account, created: now)
        if let former, entries[former].validation?.isValid == true { entry.validation = (0, true) }
        entries.append(entry)
        return order(entries.count - 1, at: now)
    }

    private func status(_ id: Int, at time: Int64) -> String {
        if let finalization = entries[id].finalization, time >= finalization.start {
            return time >= finalization.end ? "valid" : "processing"
        }
        guard let validation = entries[id].validation, time >= validation.end else {
            return "pending"
        }
        return validation.isValid ? "ready" : manner.staysPending ? "pending" : "invalid"
    }

    private func order(_ id: Int, at time: Int64) -> ACMEResponse {
        let status = status(id, at: time)
        let certificate = status == "valid" ? #","certificate":"cert/\#(id)""# : ""
        return Self.response(
            #"{"status":"\#(status)","authorizations":["authz/\#(id)"],"finalize":"final/\#(id)""#
                + certificate + "}",
            location: "order/\(id)",
            retryAfter: manner.pollHint
        )
    }

    private func authorization(_ id: Int) -> ACMEResponse {
        var (status, challenge, hasError) = ("pending", "pending", false)
        if let validation = entries[id].validation {
            if now < validation.end {
                (challenge, hasError) = ("processing", manner.validatesTwice)
            } else if validation.isValid {
                (status, challenge) = ("valid", "valid")
            } else {
                hasError = true
                if !manner.staysPending { (status, challenge) = ("invalid", "invalid") }
            }
        }
        let error = hasError ? #","error":{"type":"acme:connection","detail":"no route"}"# : ""
        return Self.response(
            #"{"status":"\#(status)","challenges":[{"type":"dns-01","url":"dns","token":"d"},"#
                + #"{"type":"http-01","url":"chall/\#(id)","token":"t\#(id)","#
                + #""status":"\#(challenge)"\#(error)}]}"#,
            retryAfter: manner.pollHint
        )
    }

    private mutating func validate(_ id: Int, isValid: Bool) -> ACMEResponse {
        let entry = entries[id]
        guard entry.validation == nil else {
            return manner.staysPending ? Self.response("{}") : Self.problem(400, "malformed")
        }
        entries[id].validation = (now + manner.validationTime, isValid)
        if !isValid { spend("failures of \(entry.host) by \(entry.account)", 5, 12 * 60) }
        return Self.response("{}", retryAfter: manner.pollHint)
    }

    private mutating func finalize(_ id: Int, _ payload: [String: Any]) -> ACMEResponse {
        guard status(id, at: now) == "ready" else { return Self.problem(403, "orderNotReady") }
        guard outage != .stalling else {
            entries[id].finalization = (now, .max, nil)
            return order(id, at: now)
        }
        let entry = entries[id]
        let key = Base64.decodeLoosely(payload["csr"] as? String ?? "") ?? []
        entries[id].finalization = (now, now + manner.signingTime, certificates.count)
        let start = now - manner.backdating
        certificates.append(
            Certificate(
                host: entry.host,
                key: String(decoding: key, as: UTF8.self),
                account: entry.account,
                validity: start..<min(start + manner.lifetime, manner.issuerEnd)
            )
        )
        spend("certificates of \(entry.host)", 5, 34 * 3_600)
        return order(id, at: now)
    }

    private func download(_ id: Int) -> ACMEResponse {
        guard let finalization = entries[id].finalization, let serial = finalization.serial,
            now >= finalization.end + manner.lag
        else { return Self.problem(404, "malformed") }
        return Self.response("\(serial)")
    }

    /// Reads a certificate as TLS would; `nil` unless it is one for this key.
    func held(_ record: CertificateRecord, key: String? = nil) -> HeldCertificate? {
        guard let serial = Int(record.pem),
            key ?? certificates[serial].key == certificates[serial].key
        else { return nil }
        let name = url + record.pem
        return HeldCertificate(
            record,
            fingerprint: String(repeating: "0", count: 64 - name.utf8.count) + name,
            validity: certificates[serial].validity,
            renewalIdentifier: record.pem,
            isTrusted: url != "staging"
        )
    }

    // MARK: Limits

    private mutating func has(_ bucket: String, _ burst: Int64, _ interval: Int64) -> Bool {
        let hasRoom = buckets[bucket] ?? 0 <= now + (burst - 1) * interval
        if !hasRoom { excesses.append("\(bucket) at \(now)") }
        return hasRoom
    }

    private mutating func spend(_ bucket: String, _ burst: Int64, _ interval: Int64) {
        _ = has(bucket, burst, interval)
        buckets[bucket] = max(buckets[bucket] ?? 0, now) + interval
    }

    static func response(_ text: String, location: String? = nil, retryAfter: Int64? = nil)
        -> ACMEResponse
    {
        ACMEResponse(200, location: location, retryAfter: retryAfter, body: Array(text.utf8))
    }

    static func problem(_ status: Int, _ type: String, retryAfter: Int64? = nil)
        -> ACMEResponse
    {
        let text = #"{"type":"urn:ietf:params:acme:error:\#(type)","detail":"no"}"#
        return ACMEResponse(status, retryAfter: retryAfter, body: Array(text.utf8))
    }
}
