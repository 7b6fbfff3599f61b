// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1

/// How a drain ends a response that has no end of its own.
enum StreamEnding: Equatable, Sendable {
    /// The client takes no end for a result: it connects again, or misses WebSocket's close frame.
    case orderly
    /// The client could take an orderly end for a complete response.
    case error

    /// What a request says about its client.
    enum Client: Sendable {
        /// Asks for events with GET, as `EventSource` does, which connects again after any end.
        case eventSource
        /// Can repeat its GET, but is not known to.
        case reader
        /// Cannot get the rest of its response with another request, like the client of a POST.
        case other

        init(of request: Head) {
            let wantsEvents: Bool = request.fields[.accept]?.lowercased() == "text/event-stream"
            self = request.method != .get ? .other : wantsEvents ? .eventSource : .reader
        }
    }

    /// Takes the head of an upgrade or an event stream; `nil` if a drain waits for the response.
    init?(_ status: HTTPStatus, _ fields: HeaderFields, to client: Client) {
        if status == .switchingProtocols {
            self = fields.upgradesToWebSocket ? .orderly : .error
            return
        }
        guard client != .other else { return nil }
        self = client == .eventSource ? .orderly : .error
    }
}

extension OpenRequests {
    /// Counts a request to an application.
    func add(_ method: HTTPMethod, from source: @autoclosure () -> Source) -> Ticket {
        switch method {
        case .get, .head: add(.read, from: source())
        default: add(.change, from: source())
        }
    }
}

extension OpenRequests.Ticket? {
    /// Notes a response whose content follows; a stop does not wait for one that has no end.
    mutating func follow(_ response: Head, to client: StreamEnding.Client) {
        if response.isStream, StreamEnding(response.status, response.fields, to: client) != nil {
            self = nil
        }
    }
}
