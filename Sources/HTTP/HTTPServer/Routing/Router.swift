// SPDX-License-Identifier: Apache-2.0

package import HTTP1

/// Finds the handler for the method and the path of a request.
///
/// Paths are split into segments before they are decoded, so that an encoded slash never makes a
/// new segment. Dot segments have no meaning. Exact paths come before patterns, and patterns are
/// tried in the order in which they were added.
package struct Router: Sendable {
    private var exact: [String: Route] = [:]
    private var patterns: [(pattern: PathPattern, route: Route)] = []
    private var patternIndex = PatternIndex([])
    private var byHost: (match: HostMatch, route: Route)?
    /// See `onEverything`.
    private(set) var sole: SoleHandler?

    /// The patterns, by the numbers under which their requests are counted.
    private(set) var routeNames = ["unmatched", "malformed"]
    /// The number of requests that match no pattern.
    static let unmatched = 0
    /// The number of malformed requests.
    static let malformed = 1

    package var whenStreamIsRefused: (@Sendable (RefusedStream) -> Void)?

    /// Renders the errors of the server itself, by default as a line of plain text.
    package var problem: @Sendable (ServerProblem) -> Response = { problem in
        Response(
            problem.status,
            fields: ["Content-Type": "text/plain; charset=utf-8"],
            body: Array("\(problem.sentence)\n".utf8)
        )
    }

    /// Refuses a request, or answers it itself, by returning a response, before its body is read.
    ///
    /// The result may depend only on the head, its user and `admissionVersion`: a repeated head is
    /// not judged again. An open request is, at `Server.readmit()`.
    package var admission: @Sendable (RequestHeadInfo) -> Response? = { _ in nil }

    /// Returns another number after each change of the rules that `admission` applies.
    package var admissionVersion: @Sendable () -> UInt64 = { 0 }

    package typealias FieldChange = @Sendable (inout HeaderFields) -> Void

    /// Returns how to change the fields of the response to a request with these fields.
    ///
    /// As with `admission`, the result may depend only on them and on `admissionVersion`.
    package var fieldChange: @Sendable (HeaderFields) -> FieldChange? = { _ in nil }

    /// Puts off the handlers that get a whole body; `nil` if none ever waits.
    package var hold: RequestHold?

    package init() {}

    /// Adds the handler of `method` at `pattern`, for clients that may use `group`.
    ///
    /// A segment `{name}` of the pattern matches any segment that is not empty. Without handlers of
    /// their own, GET's handler responds to HEAD, and the router to OPTIONS.
    package mutating func on(
        _ method: HTTPMethod,
        _ pattern: String,
        for group: RouteGroup,
        _ handler: @escaping Handler
    ) {
        change(pattern) { $0.add(method, group, .run(handler)) }
    }

    /// Adds a handler for `method`, or for all other methods, at `pattern`, which gets the body
    /// while it arrives.
    ///
    /// The last segment of the pattern may be `{name...}`, which matches the rest of the path,
    /// percent-encoded.
    package mutating func onStreamed(
        _ pattern: String,
        only method: HTTPMethod? = nil,
        for group: RouteGroup,
        _ handler: @escaping StreamedHandler
    ) {
        change(pattern) { $0.add(method, group, .pass(handler)) }
    }

    /// Returns the parameters of a request with this `Host`; `nil` if its path decides.
    ///
    /// As with `admission`, the result may depend only on the host and on `admissionVersion`.
    package typealias HostMatch = @Sendable (_ host: String) -> [String: String]?

    /// Adds the one handler that gets all requests for certain hosts, whatever their path.
    ///
    /// Its requests are counted under `name`.
    package mutating func onHosts(
        _ name: String,
        matching match: @escaping HostMatch,
        for group: RouteGroup,
        _ handler: @escaping StreamedHandler
    ) {
        var route = Route(number: number(of: name))
        route.add(nil, group, .pass(handler))
        byHost = (match, route)
    }

    /// Gives all requests to one handler, and counts them under `name`.
    ///
    /// Their targets are not decoded. The handler refuses new requests itself, so `admission` is
    /// asked only about open ones, with their percent-encoded path.
    package mutating func onEverything(_ name: String, _ handler: @escaping StreamedHandler) {
        sole = SoleHandler(route: number(of: name), handler)
    }

    private mutating func change(_ pattern: String, _ change: (inout Route) -> Void) {
        let parsed = PathPattern(pattern)
        let new = Route(number: number(of: pattern))
        if parsed.isLiteral { change(&exact[pattern, default: new]) }
        // Literal paths are patterns too: a percent-encoded path is not found in the dictionary.
        if !patterns.contains(where: { $0.pattern == parsed }) {
            patterns.insert((parsed, new), at: parsed.isLiteral ? 0 : patterns.count)
            patternIndex = PatternIndex(patterns.map(\.pattern))
        }
        for index in patterns.indices where patterns[index].pattern == parsed {
            change(&patterns[index].route)
        }
    }

    private mutating func number(of pattern: String) -> Int {
        if let number = routeNames.firstIndex(of: pattern) { return number }
        routeNames.append(pattern)
        return routeNames.count - 1
    }

    /// Finds the route of a request by its host, or else by its path.
    func route(_ head: Head) -> RouteMatch {
        if let byHost, head.path != "*", let parameters = head.fields[.host].flatMap(byHost.match) {
            return byHost.route.match(head.method, parameters)
        }
        return route(head.method, head.path)
    }

    /// Finds the route of the percent-encoded path `rawPath`.
    func route(_ method: HTTPMethod, _ rawPath: String) -> RouteMatch {
        if let route = exact[rawPath] { return route.match(method, [:]) }
        if rawPath == "*" {
            return RouteMatch(route: Self.unmatched, action: .options(allow: everyMethod))
        }
        let parts = PathPattern.parts(of: rawPath)
        for index in patternIndex.candidates(for: parts) {
            guard let parameters = patterns[index].pattern.match(parts) else { continue }
            return patterns[index].route.match(method, parameters)
        }
        return RouteMatch(route: Self.unmatched, action: .notFound)
    }

    /// The methods in the response to `OPTIONS *`.
    private var everyMethod: [HTTPMethod] {
        var methods: [HTTPMethod] = []
        for method in patterns.flatMap(\.route.allow) where !methods.contains(method) {
            methods.append(method)
        }
        return methods
    }
}

/// The handler of `Router.onEverything`.
final class SoleHandler: Sendable {
    /// The index of its name in `Router.routeNames`.
    let route: Int
    let handler: StreamedHandler

    init(route: Int, _ handler: @escaping StreamedHandler) {
        self.route = route
        self.handler = handler
    }
}

/// Makes requests wait before their handler runs, such as those that come during a start.
///
/// A request whose client leaves meanwhile is dropped: the client may have repeated it elsewhere.
package struct RequestHold: Sendable {
    /// Returns how long a request waits at most; `nil` if it need not wait.
    package typealias Remaining = @Sendable (RouteGroup?, _ path: String) -> Duration?

    /// Woken when `remaining` may have become `nil`.
    let topic: Topic
    let remaining: Remaining

    package init(topic: Topic, remaining: @escaping Remaining) {
        self.topic = topic
        self.remaining = remaining
    }
}

/// One path with the handlers of its methods.
struct Route: Sendable {
    private struct Offer {
        /// `nil` for all methods without an offer of their own.
        let method: HTTPMethod?
        let group: RouteGroup
        let action: RouteMatch.Action
    }

    /// The index of its pattern in `Router.routeNames`.
    let number: Int
    private var offers: [Offer] = []

    init(number: Int) { self.number = number }

    mutating func add(_ method: HTTPMethod?, _ group: RouteGroup, _ action: RouteMatch.Action) {
        offers.removeAll { $0.method == method }
        offers.append(Offer(method: method, group: group, action: action))
    }

    /// The value of `Allow`, which has HEAD after GET, and always OPTIONS.
    var allow: [HTTPMethod] {
        var methods = offers.compactMap(\.method)
        if let get = methods.firstIndex(of: .get), !methods.contains(.head) {
            methods.insert(.head, at: get + 1)
        }
        if !methods.contains(.options) { methods.append(.options) }
        return methods
    }

    func match(_ method: HTTPMethod, _ parameters: [String: String]) -> RouteMatch {
        guard let offer = offer(for: method) else {
            let isOptions = method == .options
            return RouteMatch(
                route: number,
                action: isOptions ? .options(allow: allow) : .methodNotAllowed(allow: allow)
            )
        }
        return RouteMatch(
            route: number,
            group: offer.group,
            parameters: parameters,
            isProxied: offer.method == nil,
            action: offer.action
        )
    }

    private func offer(for method: HTTPMethod) -> Offer? {
        offers.first { $0.method == method } ?? offers.first { $0.method == nil }
            ?? (method == .head ? offer(for: .get) : nil)
    }
}

/// The result of routing a request.
struct RouteMatch {
    enum Action: Sendable {
        case run(Handler)
        /// Runs a handler that gets the body while it arrives.
        case pass(StreamedHandler)
        case notFound
        case methodNotAllowed(allow: [HTTPMethod])
        /// Responds to OPTIONS, for which there is no handler.
        case options(allow: [HTTPMethod])
    }

    /// The index of the pattern in `Router.routeNames`.
    let route: Int
    /// The group of the handler, if there is one.
    var group: RouteGroup?
    /// The segments that matched the names of the pattern, percent-decoded.
    var parameters: [String: String] = [:]
    /// Whether the handler takes all methods, as one does that passes requests on.
    var isProxied: Bool = false
    let action: Action
}

/// The purpose of a route, by which `Router.admission` decides who may use it.
package enum RouteGroup: Sendable {
    /// For supervisors and load balancers: open to all clients.
    case open
    /// Shows the state of the cluster, without a payload, and changes nothing.
    case status
    /// Shows payloads, or makes the cluster work for its response.
    case read
    /// Sends messages to other members.
    case send
    /// Changes how this node or its cluster works.
    case operate
}
