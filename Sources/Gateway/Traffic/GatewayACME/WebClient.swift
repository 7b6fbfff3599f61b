// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import HTTP1
import HTTPClient
import Reactor
import Synchronization
import TLS
import TextForms

/// Fetches small documents from other servers, on a thread that serves no visitor.
final class WebClient: Sendable {
    struct Reply: Sendable {
        var status: Int = 0
        var fields = HeaderFields()
        var body: [UInt8] = []
    }

    /// How long the connections and addresses of a server are used again.
    private static let reuseTime: Duration = .seconds(60)

    private let thread = UpstreamThread()
    private let agent: String
    private let trust: ServerTrust?
    private let timeout: Duration
    private let recent = Mutex<(client: UpstreamClient, since: Instant)?>(nil)

    init(version: String, trust: ServerTrust? = nil, timeout: Duration) {
        agent = "pingd/\(version)"
        self.trust = trust
        self.timeout = timeout
    }

    /// Follows no redirect; a `body` is a signed request.
    func fetch(_ method: HTTPMethod, _ address: WebTarget, body: [UInt8]? = nil)
        async throws(OrderFailure) -> Reply
    {
        let client = try client(for: address.server)
        let waiter = Waiter<Result<Reply, OrderFailure>>()
        let collector = ReplyCollector(of: address.server.authority) { waiter.finish(with: $0) }
        var request = Head(method, address.target, fields: ["User-Agent": agent])
        if let body {
            request.add(.contentType, "application/jose+json")
            request.length = .bytes(body.count)
        }
        let running = client.request(request, for: collector)
        defer { withExtendedLifetime(client) { running.cancel() } }
        if let body {
            running.write(body)
            running.finish()
        }
        let result = await waiter.wait(within: timeout)
        return try (result ?? .failure(collector.failure("it does not respond in time"))).get()
    }

    private func client(for server: UpstreamAddress) throws(OrderFailure) -> UpstreamClient {
        try recent.withLock { recent throws(OrderFailure) in
            let now = MonotonicClock.now
            if let recent, recent.client.address == server, now - recent.since < Self.reuseTime {
                return recent.client
            }
            var settings = UpstreamSettings(server)
            settings.trust = trust
            do throws(Errno) {
                let client = try thread.client(settings)
                recent = (client, now)
                return client
            } catch {
                throw OrderFailure(.local, "no thread can be started: \(error)")
            }
        }
    }
}

/// Collects the response to one request, and reports it whole.
private final class ReplyCollector: RemoteListener {
    typealias Report = @Sendable (Result<WebClient.Reply, OrderFailure>) -> Void

    private let server: String
    private let report: Report
    private let reply = Mutex(WebClient.Reply())

    init(of server: String, _ report: @escaping Report) {
        self.server = server
        self.report = report
    }

    func failure(_ reason: String) -> OrderFailure {
        OrderFailure(.unavailable, "\(server): \(reason)")
    }

    func upstreamSent(_ head: Head, body: BodyLength?) {
        let begun = WebClient.Reply(status: Int(head.status.code), fields: head.fields)
        reply.withLock { $0 = begun }
    }

    func upstreamSent(_ content: borrowing Span<UInt8>) {
        let count: Int = reply.withLock { reply in
            reply.body.append(contentsOf: content)
            return reply.body.count
        }
        guard count > ACMEResponse.bodyLimit else { return }
        report(.failure(OrderFailure(.malformed, "\(server): its response is too long")))
    }

    func upstreamEnded(trailers: HeaderFields) { report(.success(reply.withLock { $0 })) }

    func upstreamFailed(_ error: UpstreamError) {
        switch error {
        case .unreachable(let reason), .unresolved(_, let reason): report(.failure(failure(reason)))
        case .connectTimeout: report(.failure(failure("it accepts no connection")))
        default: report(.failure(failure("it gives no complete response")))
        }
    }
}
