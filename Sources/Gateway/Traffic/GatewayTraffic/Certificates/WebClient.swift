// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import GatewayRequests
import HTTP1
import HTTPClient
import Reactor
import Synchronization
import TLS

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
        var request = ClientRequest(method, address.target, fields: ["User-Agent": agent])
        if let body {
            request.fields.append(.contentType, "application/jose+json")
            request.length = .known(body.count)
        }
        let client = try client(for: address.server)
        let (results, end) = AsyncStream<Result<Reply, OrderFailure>>.makeStream()
        let collector = ReplyCollector(of: address.server.authority)
        let running = client.request(request) { events in
            for event in events { if let result = collector.take(event) { end.yield(result) } }
        }
        defer { withExtendedLifetime(client) { running.cancel() } }
        if let body {
            running.write(body)
            running.finish()
        }
        let result = await results.next(within: timeout)
        return try (result ?? .failure(collector.failure("it does not answer in time"))).get()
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

/// Makes a whole reply of the events of one request.
private final class ReplyCollector: Sendable {
    private let server: String
    private let reply = Mutex(WebClient.Reply())

    init(of server: String) { self.server = server }

    func failure(_ reason: String) -> OrderFailure {
        OrderFailure(.unavailable, "\(server): \(reason)")
    }

    /// Returns the result once there is one.
    func take(_ event: UpstreamEvent) -> Result<WebClient.Reply, OrderFailure>? {
        reply.withLock { reply in
            switch event {
            case .head(let head, _):
                reply.status = Int(head.status.code)
                reply.fields = head.fields
            case .body(let bytes):
                reply.body += bytes
                if reply.body.count > ACMEResponse.bodyLimit {
                    return .failure(OrderFailure(.malformed, "\(server): its response is too long"))
                }
            case .end: return .success(reply)
            case .failed(.unreachable(let reason)): return .failure(failure(reason))
            case .failed(.connectTimeout): return .failure(failure("it accepts no connection"))
            case .failed: return .failure(failure("it gives no complete response"))
            case .interim, .taken: break
            }
            return nil
        }
    }
}
