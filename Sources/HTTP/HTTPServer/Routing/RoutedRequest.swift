// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Reactor
import Synchronization

/// A request's head with its route, decoded and admitted.
///
/// A class, because the request and `RecentHeads` share it.
final class RoutedRequest: Sendable {
    enum Step: Sendable {
        case respond(Response)
        case run(Handler)
        /// Runs a handler that gets the body while it arrives.
        case pass(StreamedHandler)
    }

    let head: Head
    let step: Step
    /// The index of its pattern in `Router.routeNames`.
    let route: Int
    /// The path, percent-decoded once.
    let path: String
    let parameters: [String: String]
    let query: Query
    /// The client's `X-Request-Id`, if it is valid.
    let requestID: String?
    /// See `Router.fieldChange`.
    let fieldChange: Router.FieldChange?
    /// The common names of the client's certificate.
    let clientNames: [String]
    let user: LocalUser
    /// The group of the route; `nil` if no handler was found.
    let group: RouteGroup?
    /// See `Request.require`.
    private let furtherGroups = Mutex<Set<RouteGroup>>([])

    init(_ head: Head, router: Router, clientNames: [String] = [], user: LocalUser = .unknown) {
        self.head = head
        self.user = user
        self.clientNames = clientNames
        requestID = RequestIDGenerator.accepted(head.fields[.requestID])
        fieldChange = router.fieldChange(head.fields)
        let raw = head.path
        let match = router.route(head)
        // A proxied path need not be UTF-8, because only the application decodes it.
        let isStreamed = if case .pass = match.action { true } else { false }
        let decoded = Self.decoded(raw) ?? (isStreamed ? raw : nil)
        route = decoded == nil ? Router.unmatched : match.route
        let parsed: Query? = head.query.map { Query(parsing: $0) } ?? Query()
        path = decoded ?? raw
        query = parsed ?? Query()
        parameters = match.parameters
        group = match.group
        guard match.isProxied || !head.hasLooseTarget else {
            var refusal: Response = router.problem(ServerProblem(.badRequest(.target)))
            refusal.fields.set("Connection", "close")
            step = .respond(refusal)
            return
        }
        guard let decoded else {
            step = .respond(router.problem(.badRequest(Self.badPath)))
            return
        }
        let info = RequestHeadInfo(
            method: head.method,
            path: decoded,
            fields: head.fields,
            group: match.group,
            clientNames: clientNames,
            user: user
        )
        if let refusal = router.admission(info) {
            step = .respond(refusal)
            return
        }
        step =
            switch match.action {
            case .run where parsed == nil:
                .respond(router.problem(.badRequest(Self.badQuery)))
            case .run(let handler): .run(handler)
            case .pass(let handler): .pass(handler)
            case .notFound: .respond(router.problem(.notFound(path: decoded)))
            case .methodNotAllowed(let allow):
                Self.respond(router.problem(.methodNotAllowed(head.method, allow: allow)), allow)
            case .options(let allow): Self.respond(Response(.noContent), allow)
            }
    }

    func require(_ group: RouteGroup) { furtherGroups.withLock { _ = $0.insert(group) } }

    /// The response with which the present rules refuse this request; `nil` if they admit it.
    func refusal(by router: Router, of client: SocketAddress? = nil) -> Response? {
        let groups: [RouteGroup?] = [group] + furtherGroups.withLock { Array($0) }
        for group in groups {
            var info = RequestHeadInfo(
                method: head.method,
                path: path,
                fields: head.fields,
                group: group,
                clientNames: clientNames,
                user: user
            )
            info.client = client
            if let refusal = router.admission(info) { return refusal }
        }
        return nil
    }

    private static let badPath =
        "The path must be percent-encoded UTF-8 without control characters."
    private static let badQuery = "The query must be percent-encoded UTF-8."

    private static func decoded(_ raw: String) -> String? {
        guard let path = PercentDecoding.decode(raw[...].utf8),
            path.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F })
        else { return nil }
        return path
    }

    private static func respond(_ response: Response, _ allow: [HTTPMethod]) -> Step {
        var response = response
        response.fields.set("Allow", allow.map(\.name).joined(separator: ", "))
        return .respond(response)
    }
}

/// The properties by which `Router.admission` judges a request.
package struct RequestHeadInfo: Sendable {
    package let method: HTTPMethod
    /// The path, percent-decoded once.
    package let path: String
    package let fields: HeaderFields
    /// The group of the route; `nil` if no handler was found.
    package let group: RouteGroup?
    /// The common names of the client's certificate; empty without a certificate.
    package let clientNames: [String]
    /// See `ServerSettings.asksForUsers`.
    package let user: LocalUser
    /// The client's address; only for an open request that is judged again.
    package var client: SocketAddress?

    package init(
        method: HTTPMethod,
        path: String,
        fields: HeaderFields,
        group: RouteGroup?,
        clientNames: [String] = [],
        user: LocalUser = .unknown
    ) {
        self.user = user
        self.method = method
        self.path = path
        self.fields = fields
        self.group = group
        self.clientNames = clientNames
    }
}

/// The last heads of a loop's requests, with their routes.
///
/// A client that polls sends the same bytes again and again. A head that is repeated byte for byte
/// is neither parsed nor admitted again; only its handler runs.
struct RecentHeads {
    private struct Entry {
        let dispatch: RoutedRequest
        /// `Router.admissionVersion` when the head was admitted.
        let admissionVersion: UInt64
    }

    private var entries: [Entry] = []
    private var oldest = 0
    /// The last request that was proxied, which is kept when it comes again.
    private var lastRelayed: Head?

    private static let capacity = 8
    /// Bytes of the largest head that is kept.
    private static let largest = 1024

    /// The request whose head is at the start of `bytes`, if it was admitted for the same user
    /// under the same rules.
    func first(of bytes: borrowing Span<UInt8>, from user: LocalUser, admissionVersion: UInt64)
        -> RoutedRequest?
    {
        entries.first {
            $0.admissionVersion == admissionVersion && $0.dispatch.user == user
                && $0.dispatch.head.begins(bytes)
        }?.dispatch
    }

    /// Keeps a head that has a handler, in place of the oldest.
    ///
    /// A page of an application behind the proxy has dozens of heads, which come once each and
    /// would take the places of those that clients repeat. So a proxied request must come twice in
    /// a row.
    mutating func keep(_ dispatch: RoutedRequest, admissionVersion: UInt64) {
        guard let count = dispatch.head.byteCount, count <= Self.largest else { return }
        switch dispatch.step {
        case .respond: return
        case .run: break
        case .pass:
            let isRepeated = lastRelayed?.hasSameBytes(as: dispatch.head) == true
            lastRelayed = dispatch.head
            guard isRepeated else { return }
        }
        let entry = Entry(dispatch: dispatch, admissionVersion: admissionVersion)
        guard entries.count == Self.capacity else { return entries.append(entry) }
        entries[oldest] = entry
        oldest = (oldest + 1) % Self.capacity
    }
}
