// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
package import HTTP1
package import HTTPServer
import JSONText
import Reactor
import TextForms

/// Why a request failed: everything that its client gets.
///
/// The extensions have one function or constant for each error, with its status, code and sentence.
/// `ErrorCode` says what each code means.
package struct Problem: Error, Equatable, Sendable {
    let status: HTTPStatus
    package private(set) var body: ProblemBody
    /// Header fields beside `Content-Type`.
    private(set) var fields: HeaderFields

    /// - Parameters:
    ///   - status: the status of the response.
    ///   - code: stable, kebab-case, for programs.
    ///   - detail: one sentence for people.
    ///   - retry: whether the same request may succeed later.
    ///   - fields: header fields beside `Content-Type` and `Retry-After`.
    package init(
        _ status: HTTPStatus,
        _ code: ErrorCode,
        _ detail: String,
        retry: Retry = .useless,
        fields: HeaderFields = HeaderFields()
    ) {
        self.init(status, code: code.rawValue, detail, retry: retry, fields: fields)
    }

    private init(
        _ status: HTTPStatus,
        code: String,
        _ detail: String,
        retry: Retry,
        fields: HeaderFields = HeaderFields()
    ) {
        self.status = status
        self.fields = fields
        if retry == .afterOneSecond { self.fields.append("Retry-After", "1") }
        body = ProblemBody(
            title: status.reason,
            status: Int(status.code),
            detail: detail,
            code: code,
            retryable: retry != .useless
        )
    }

    /// The same problem with one more member in its body.
    package func with<Value>(_ member: WritableKeyPath<ProblemBody, Value?>, _ value: Value?)
        -> Problem
    {
        var problem = self
        problem.body[keyPath: member] = value
        return problem
    }

    /// The same problem of one line of a batch, which its sentence names.
    package func inLine(_ number: Int) -> Problem {
        var problem = self
        problem.body = body.inLine(number)
        return problem
    }

    /// The same problem of one element of an array, which its sentence and its field name.
    package func inElement(_ index: Int, of array: String) -> Problem {
        let place: String = "\(array)[\(index)]"
        var problem = self
        problem.body.detail = "\(place): \(body.detail)"
        problem.body.field = body.field.map { "\(place).\($0)" } ?? place
        return problem
    }

    /// The same problem with a further sentence.
    package func adding(_ sentence: String) -> Problem {
        var problem = self
        problem.body.detail += " " + sentence
        return problem
    }

    /// The response, `application/problem+json` (RFC 9457).
    package var response: Response {
        var json = JSONWriter()
        json.write(body)
        json.endLine()
        var response = Response(status, body: json.bytes)
        response.fields.append("Content-Type", "application/problem+json")
        for field in fields { response.fields.append(field.name, field.value) }
        return response
    }
}

/// Requests that cannot be read.
extension Problem {
    /// `field` names the member of the body, or the parameter, that is wrong.
    package static func invalidRequest(field: String?, reason: String) -> Problem {
        Problem(.badRequest, .invalidRequest, reason).with(\.field, field)
    }

    /// The request has only the parameters in `known`.
    package static func unknownParameter(_ name: String, known: [String]) -> Problem {
        let step = known.isEmpty ? "this request has none." : "use \(known.alternatives)."
        return unknown(ReleasedWords.unknownParameter, name, among: known, otherwise: step)
    }

    /// The body has only the fields in `known`; `step` says what to write if none is similar.
    package static func unknownField(
        _ name: String,
        known: [String],
        otherwise step: String? = nil
    ) -> Problem {
        let all = "use \(known.alternatives)."
        return unknown(ReleasedWords.unknownField, name, among: known, otherwise: step ?? all)
    }

    private static func unknown(
        _ beginning: String,
        _ name: String,
        among known: [String],
        otherwise step: String
    ) -> Problem {
        let nearest = NearestName.find(name, among: known).map { "did you mean \($0)?" }
        let reason = "\(beginning) \"\(name)\"; \(nearest ?? step)"
        return .invalidRequest(field: name, reason: reason)
    }

    package static func unsupportedMediaType(
        _ type: String,
        accepted: [String] = ["application/json", "application/octet-stream"]
    ) -> Problem {
        let types = accepted.joined(separator: " or ")
        return Problem(
            .unsupportedMediaType,
            .unsupportedMediaType,
            "A body of type \(type) is not supported here; send \(types).",
            fields: ["Accept": accepted.joined(separator: ", ")]
        )
    }

    static func unsupportedContentCoding(_ coding: String) -> Problem {
        Problem(
            .unsupportedMediaType,
            .unsupportedContentCoding,
            "The content coding \(coding) is not supported; send the body uncompressed.",
            fields: ["Accept-Encoding": "identity"]
        )
    }

    /// The HTTP server refuses the request by itself.
    package static func server(_ problem: ServerProblem) -> Problem {
        var sentence = problem.sentence
        if problem.status == .notFound {
            sentence = "\(sentence.dropLast()); GET /openapi.yaml lists all paths."
        }
        return Problem(problem.status, code: problem.code, sentence, retry: problem.retry)
            .with(\.limit, problem.limit)
    }
}

/// Requests that the access policy refuses.
extension Problem {
    /// With `asksForPassword`, a browser asks its user, and sends the token as the password.
    static func unauthorized(isTokenShown: Bool, asksForPassword: Bool = false) -> Problem {
        let detail =
            isTokenShown
            ? "The token is wrong; use one from the file of --http-token-file."
            : "This node requires a token; send it as Authorization: Bearer …"
        let error = isTokenShown ? ", error=\"invalid_token\"" : ""
        var fields: HeaderFields = ["WWW-Authenticate": "Bearer realm=\"pingd\"\(error)"]
        if asksForPassword {
            fields.append("WWW-Authenticate", "Basic realm=\"pingd\", charset=\"UTF-8\"")
        }
        return Problem(.unauthorized, .unauthorized, detail, fields: fields)
    }

    static func misdirected(host: String) -> Problem {
        let name: String = HostPort(authority: host).host
        let detail =
            "This node does not accept the hostname \(host); start it with --http-host \(name)."
        return Problem(.misdirectedRequest, .misdirectedRequest, detail)
    }

    /// The same at the listener for applications, where `--http-host` alone leads to no service.
    static func misdirected(applicationHost host: String) -> Problem {
        let detail: String =
            "The host \(host) names no service here. Use --publish with --public-listen for a web "
            + "site, --service-domain for NAME.DOMAIN, or --http-host for a name of this node."
        return Problem(.misdirectedRequest, .misdirectedRequest, detail)
    }

    /// The path leads nowhere at an address that serves only applications.
    static func noApplication(at path: String) -> Problem {
        let detail: String =
            "There is nothing at \(path); applications are at /services/NAME/proxy/, "
            + "/proxy/MEMBER/ and the host NAME.localhost."
        return Problem(.notFound, .notFound, detail)
    }

    /// As `foreignSite`, at a node that allows some origins.
    static let unnamedOrigin = Problem(
        .forbidden,
        .foreignOrigin,
        "This request from another site has no Origin to compare with --http-origin; give the "
            + "element the attribute crossorigin, or serve the application with --publish."
    )

    static func foreignOrigin(_ origin: String) -> Problem {
        Problem(
            .forbidden,
            .foreignOrigin,
            "Web pages from \(origin) may not use this node; to "
                + "allow them, start it with --http-origin \(origin)."
        )
    }

    /// The browser says that another site makes the request.
    static let foreignSite = Problem(
        .forbidden,
        .foreignOrigin,
        "Web pages of other sites may not use this node; to allow one, start it with --http-origin."
    )

    static let foreignLink = Problem(
        .forbidden,
        .foreignOrigin,
        "A link from another site may lead only to the dashboard; type this address instead."
    )

    /// The client has no token, and `--http-user` does not grant its user this.
    static func notPermitted(_ permission: Permission, to user: LocalUser) -> Problem {
        // Programs that send mostly read too, and leasing needs both.
        let list: String = permission == .read ? "read" : "read, \(permission)"
        let rest: String =
            switch user {
            case .id(let id):
                "which the user \(id) does not have. Run it as root, or grant it in the node's "
                    + "settings and reload: http-user: {\(id): [\(list)]}"
            case .relayed:
                "which a request that a node has proxied does not have. To grant it, set "
                    + "--http-token-file and send a token."
            case .unknown:
                "and the kernel cannot tell which user has connected. Keep the connection open "
                    + "until the response, or set --http-token-file and send a token."
            }
        let detail: String = "This request needs the permission \(permission), \(rest)"
        return Problem(.forbidden, .notPermitted, detail)
    }

    /// The name of the client's certificate permits less.
    static func notPermitted(_ permission: Permission, toClient name: String) -> Problem {
        Problem(
            .forbidden,
            .notPermitted,
            "This request needs the permission \(permission), which the certificate of \"\(name)\" "
                + "lacks."
        )
    }

    /// The token is limited to these services or queues.
    static func notPermitted(beyond names: Set<String>, of kind: String = "service") -> Problem {
        Problem(
            .forbidden,
            .notPermitted,
            "This token permits only requests to the \(kind) \(names.sorted().alternatives).",
            fields: ["WWW-Authenticate": "Bearer realm=\"pingd\", error=\"insufficient_scope\""]
        )
    }

    /// No client may call the method, whatever its permissions.
    package static let reservedMethod = Problem(
        .forbidden,
        .notPermitted,
        "Methods that begin with \"pingd.\" are reserved for nodes; use another name."
    )

    /// The token lacks the permission, or `--http-allow` does.
    package static func notPermitted(_ permission: Permission, isTokenAtFault: Bool) -> Problem {
        let detail =
            isTokenAtFault
            ? "This request needs the permission \(permission), which this token does not have."
            : "This request needs the permission \(permission), which --http-allow of this node "
                + "does not include."
        guard isTokenAtFault else { return Problem(.forbidden, .notPermitted, detail) }
        // RFC 6750 §3.1.
        let challenge =
            "Bearer realm=\"pingd\", error=\"insufficient_scope\", scope=\"\(permission.rawValue)\""
        return Problem(
            .forbidden,
            .notPermitted,
            detail,
            fields: ["WWW-Authenticate": challenge]
        )
    }
}

extension [String] {
    /// `a, b or c`.
    fileprivate var alternatives: String {
        guard let last, count > 1 else { return joined() }
        return dropLast().joined(separator: ", ") + " or " + last
    }
}
