// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import TextForms

/// The latest requests that have failed or were slow, within a fixed room.
///
/// A plain queue would soon hold nothing but a scanner's 404s. So entries of one *kind* (service,
/// status, error and order of duration) displace only each other, and when the whole log is full,
/// the largest kind makes room. Within a kind, one address or one path gets only a share.
struct RequestLog: Sendable {
    struct Entry: Sendable {
        /// Milliseconds since 1970.
        let at: Int64
        /// See `Visit.visitor`.
        var visitor: UInt64 = 0
        /// The error code or status, if the service is to blame.
        var failure: RequestFailure?
        var request: LoggedRequestBody
    }

    private struct Kind: Hashable, Sendable {
        let service: String?
        let status: Int?
        let error: String?
        /// Grows by one with each doubling of the duration.
        let slowness: Int

        init(_ request: LoggedRequestBody) {
            (service, status, error) = (request.service, request.status, request.error)
            let ratio: Double = request.durationMs / (RequestLog.slowTime / .milliseconds(1))
            slowness = ratio >= 1 ? min(ratio.exponent + 1, 8) : 0
        }
    }

    static let limit: Int = 1_000
    /// A successful request is kept from this duration on.
    static var slowTime: Duration { .nanoseconds(slowNanoseconds) }
    private static var slowNanoseconds: Int64 { 500_000_000 }
    private static let entriesOfKind: Int = 100
    private static let share: Int = 20

    /// The time of the newest entry that has had to make room.
    private(set) var droppedAt: Int64?
    /// The oldest first; no list is empty.
    private var kinds: [Kind: [Entry]] = [:]
    private var count: Int = 0
    private let limit: Int

    init(limit: Int = RequestLog.limit) { self.limit = limit }

    static func wants(_ result: RequestResult) -> Bool {
        result.end != .successful && (result.end != .redirected || result.visit.isLoop)
            || result.nanoseconds >= slowNanoseconds
    }

    /// The oldest first.
    var entries: [Entry] { kinds.values.joined().sorted { $0.at < $1.at } }

    mutating func add(_ entry: Entry) {
        let kind = Kind(entry.request)
        kinds[kind, default: []].append(entry)
        count += 1
        if let index = Self.surplus(in: kinds[kind] ?? [], after: entry) {
            drop(at: index, of: kind)
        } else if count > limit,
            let largest = kinds.max(by: { ($0.1.count, $1.1[0].at) < ($1.1.count, $0.1[0].at) })?
                .key
        {
            drop(at: 0, of: largest)
        }
    }

    /// The entry that must go, now that `entry` is the last of its kind.
    private static func surplus(in alike: [Entry], after entry: Entry) -> Int? {
        func oldest(where matches: (Int) -> Bool) -> Int? {
            alike.indices.count(where: matches) > share ? alike.indices.first(where: matches) : nil
        }
        guard alike.count > share else { return nil }
        return oldest { entry.visitor != 0 && alike[$0].visitor == entry.visitor }
            ?? oldest { alike[$0].request.path == entry.request.path }
            ?? (alike.count > entriesOfKind ? 0 : nil)
    }

    private mutating func drop(at index: Int, of kind: Kind) {
        guard let entry = kinds[kind]?.remove(at: index) else { return }
        if kinds[kind]?.isEmpty == true { kinds[kind] = nil }
        count -= 1
        droppedAt = max(droppedAt ?? .min, entry.at)
    }
}

extension RequestLog.Entry {
    /// Bytes that are kept of a path, and of each other text of a client.
    private static let pathBytes: Int = 256
    private static let textBytes: Int = 128

    init(_ result: RequestResult, of outcome: RequestOutcome, _ subject: AccessRecord.Subject) {
        let now: Int64 = UnixTime.now.milliseconds
        let time: Duration = (outcome.response?.at ?? MonotonicClock.now) - outcome.start
        var request = LoggedRequestBody(
            at: Timestamp.rfc3339(unixMilliseconds: now),
            failed: ![.successful, .redirected].contains(result.end) || result.visit.isLoop,
            durationMs: Double(time.nanoseconds / 1_000) / 1_000
        )
        let texts: (host: String?, method: String?, path: String?, id: String?) =
            switch subject {
            case .request(let sent, _):
                (sent.fields[.host], sent.method.name, sent.rawPath, sent.id)
            case .refusedStream(let stream):
                (stream.request.host, stream.request.method, stream.request.path, nil)
            case .connection: (nil, nil, nil, nil)
            }
        request.host = texts.host?.cut(toBytes: Self.textBytes)
        request.method = texts.method?.cut(toBytes: Self.textBytes)
        request.path = texts.path?.part(before: "?").cut(toBytes: Self.pathBytes)
        request.requestId = texts.id?.cut(toBytes: Self.textBytes)
        request.status = result.status == 0 ? nil : result.status
        request.site = outcome.site?.key.place
        request.service = (outcome.service?.key.service ?? outcome.site?.key.service)?.text
        request.member = outcome.instance?.key.instance?.member
        request.instance = outcome.instance?.key.instance?.id?.text
        request.error =
            result.visit.isLoop
            ? "redirect-loop"
            : outcome.words.error ?? (result.status == 0 ? result.failure?.code : nil)
        request.reason = (result.failure?.reason ?? outcome.words.reason)?.sentence
        self.init(at: now, visitor: result.visit.visitor, failure: result.failure, request: request)
    }
}
