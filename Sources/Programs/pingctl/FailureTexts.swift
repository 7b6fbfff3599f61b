// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Terminal

/// What a person reads of each failure.
extension PingctlError {
    /// One line for a person.
    var sentence: String { text.sentence }

    var text: FailureText {
        switch self {
        case .invalidURL(let text, let source):
            FailureText(
                "\(source): \"\(text)\" is not the URL of a node",
                nextStep: "write it like http://127.0.0.1:8946 or unix:/run/pingd.sock"
            )
        case .unreadableFile(let path, let errno):
            .unreadable(path, errno: errno)
        case .fileTooLarge(let path, let limitBytes):
            FailureText("\(path) is larger than \(limitBytes) bytes", nextStep: "use another file")
        case .invalidToken(let source):
            FailureText(
                "\(source) has no token",
                nextStep: "write one line of visible ASCII characters"
            )
        case .unconfirmed:
            FailureText(
                "leave stops the node, and needs a terminal to ask for confirmation",
                nextStep: "to confirm without a terminal, pass --yes"
            )
        case .isHTTPPort(let address):
            FailureText(
                "\(address) is the port of an HTTP API",
                nextStep: "join the gossip port of that member (7946 by default)"
            )
        case .invalidKey(let path):
            FailureText(
                "\(path == "-" ? "standard input" : path) has no valid key",
                nextStep: "make one with pingctl keys generate"
            )
        case .keyInNoFile:
            FailureText(
                "no file on this machine has the node's key",
                nextStep: "run this on the machine of a member that has a --data-dir, or give the "
                    + "new host the same PINGD_KEY"
            )
        case .pingsItself(let name):
            FailureText("\(name) is the node that sends the pings", nextStep: "name another member")
        case .invalidContexts(let path, let line, let reason):
            FailureText(
                "\(path), line \(line): \(reason)",
                nextStep: "correct the file, or delete it"
            )
        case .unknownContext(let name):
            FailureText("unknown context \"\(name)\"", nextStep: "see pingctl context list")
        case .unwritableFile(let path, let errno):
            .unwritable(path, errno: errno)
        case .notAFile(let path):
            FailureText(
                "cannot write \(path): it is not a regular file",
                nextStep: "name another file"
            )
        case .notUTF8(let path):
            FailureText("\(path) is not UTF-8", nextStep: "save the file in UTF-8")
        case .invalidTemplate(let source, let reason): FailureText(quoting: "\(source): \(reason)")
        case .membersUnknown(let node):
            FailureText(
                "\(node) has not found its cluster yet, so nothing was done",
                nextStep: "try again, or see pingctl status"
            )
        case .homeless:
            FailureText(
                "the folder for contexts is unknown",
                nextStep: "set HOME or XDG_CONFIG_HOME"
            )
        case .noAPI(let member):
            FailureText(
                "\(member) does not announce the address of its HTTP API",
                nextStep: "add it with another --url"
            )
        case .strangerAnswers(let member, let server):
            FailureText(
                "the API of \(member) should be at \(server), but another node responds there",
                nextStep: "add the right address with another --url"
            )
        case .wantsToken(let member, let server):
            FailureText(
                "the API of \(member) requires a token, which pingctl sends only to nodes that you "
                    + "name",
                nextStep: "add \(ShellWord.option("--url", "\(server)"))"
            )
        case .unrunnableCommand(let name):
            FailureText(
                "\"\(name)\" is not a program in PATH",
                nextStep: "check its name, or write its path"
            )
        case .cannotListen(let address, let errno):
            FailureText(
                "the command cannot listen at \(address): \(SystemText.of(errno))",
                nextStep: "check --host and --port"
            )
        case .takenField(let name):
            FailureText(
                "the header \(name) has the token for pingd",
                nextStep: "use another one for the application"
            )
        case .nodeOptionRefused:
            FailureText(
                "--node does not work with this command",
                nextStep: "ask that member directly, with --url"
            )
        case .outdated(let server):
            FailureText(
                "\(server) does not know this request",
                nextStep: "update its pingd, or check the URL (--url)"
            )
        case .outdatedMember(let name):
            FailureText(
                "\(name) does not know this request",
                nextStep: "update its pingd, or ask another member (--node)"
            )
        case .otherLines(let line):
            FailureText(
                "from line \(line) on, the input or the options differ from those of an earlier "
                    + "run with this --idempotency-key",
                nextStep: "restore them, or send what is new with another key"
            )
        case .foreignBookmark(let path):
            FailureText(
                "\(path) was not written by pingctl events, so it is not changed",
                nextStep: "name another file with --state"
            )
        case .bookmarkOfAnother(let path, let node):
            FailureText(
                "\(path) belongs to the events of \(node)",
                nextStep: "name another file with --state"
            )
        case .bookmarkInUse(let path):
            FailureText(
                "another pingctl events is using \(path)",
                nextStep: "give this one its own --name or --state"
            )
        case .noBookmark:
            FailureText(
                "the folder for the last event is unknown",
                nextStep: "set HOME or XDG_STATE_HOME, or name a file with --state"
            )
        case .certificateExists(let path):
            FailureText("\(path) already exists", nextStep: "to replace it, pass --renew")
        case .certificateFailed(let reason):
            FailureText(
                "cannot make a certificate: \(reason)",
                nextStep: "check ca.key, or use another --folder"
            )
        case .unusableCredentials(let sentence): FailureText(quoting: sentence)
        case .exhausted(let errno):
            FailureText("cannot start: \(SystemText.of(errno))", nextStep: "try again")
        case .transfer(let error, let server):
            FailureText(error.problem(at: server), nextStep: error.nextStep)
        case .foreignAnswer(401, let server):
            FailureText(
                "the server at \(server) is not pingd, and requires a user and a password",
                nextStep: "write them to ~/.netrc, and pass --netrc"
            )
        case .foreignAnswer(407, let server):
            FailureText(
                "a proxy in front of \(server) requires a user and a password",
                nextStep: "write them into its URL, http://USER:PASSWORD@HOST (--proxy)"
            )
        case .foreignAnswer(let status, let server):
            FailureText(
                "the server at \(server) is not pingd (status \(status))",
                nextStep: "check the URL (--url)"
            )
        case .problem(let problem):
            FailureText(quoting: ProblemAdvice.sentence(of: problem))
        }
    }

    /// The sentence, with the proxy of the environment that may have responded in a node's place.
    func sentence(in environment: [String: String]) -> String {
        guard case .foreignAnswer(_, let server) = self,
            let proxy = TrustSettings(environment: environment, usesNetrc: false).proxy(to: server)
        else { return sentence }
        return sentence + ", or add the node to no_proxy if the proxy \(proxy) has responded"
    }

    /// The sentence, with the node's URL in it, where there are several nodes.
    func sentence(at server: NodeURL) -> String {
        if case .problem = self { "\(server): \(sentence)" } else { sentence }
    }

    /// What went wrong, without what to do; `server` is named where there are several nodes.
    func problem(at server: NodeURL?) -> String {
        if case .problem(let problem) = self {
            let detail = problem.detail.dropLast(problem.detail.hasSuffix(".") ? 1 : 0)
            return (server.map { "\($0): " } ?? "") + detail
        }
        return text.problem
    }
}

extension TransferError {
    fileprivate func problem(at server: NodeURL) -> String {
        switch self {
        case .unknownHost: "cannot reach \(server): no such host"
        case .connectionFailed(let errno):
            "cannot reach \(server): \(errno.map(SystemText.of) ?? "connection failed")"
        case .connectionTimedOut: "cannot reach \(server): timed out"
        case .proxyFailed(let proxy): "cannot reach \(server) through the proxy \(proxy)"
        case .proxyRefused(let proxy, let status):
            "the proxy \(proxy) rejected the connection to \(server) with status \(status)"
        case .answerTimedOut: "\(server) did not respond in time"
        case .connectionLost: "\(server) closed the connection before the response was complete"
        case .streamEnded: "\(server) closed the event stream"
        case .noResponse: "\(server) closed the connection without a response"
        case .silent(let duration): "\(server) has sent nothing for \(duration.text)"
        case .answerTooLarge(let limitBytes):
            "the response of \(server) is larger than \(limitBytes >> 20) MiB"
        case .untrusted: "the certificate of \(server) is not trusted, or is for another host"
        case .certificateUnusable: "cannot use your certificate or its key"
        case .authorityUnusable: "cannot read the CA file"
        case .certificateRefused: "\(server) requires a client certificate that it trusts"
        case .notTLS: "\(server) does not accept a TLS connection"
        case .notHTTP: "\(server) does not speak HTTP"
        case .other(let text): "cannot reach \(server): \(text)"
        }
    }

    fileprivate var nextStep: String {
        switch self {
        case .unknownHost: "check its name (--url)"
        case .connectionFailed: "is pingd running there? (--url)"
        case .connectionTimedOut: "is pingd running there? (--url)"
        case .proxyFailed:
            "check it (--proxy, or the variables http_proxy, HTTPS_PROXY and ALL_PROXY)"
        case .proxyRefused(_, let status):
            (status == 407
                ? "add a user, http://USER:PASSWORD@HOST" : "change its rules")
                + " (--proxy)"
        case .answerTimedOut: "to wait longer, use --timeout"
        case .connectionLost, .streamEnded: "try again"
        case .noResponse:
            "is that the port of the HTTP API (8946 by default), not the gossip port? (--url)"
        case .silent: "try again"
        case .answerTooLarge: "check the URL (--url)"
        case .untrusted: "pass the certificate of its CA with --cacert"
        case .certificateUnusable:
            "both must be PEM files, and the key not encrypted (--client-cert, --client-key)"
        case .authorityUnusable:
            "it must be PEM in UTF-8, without spaces before its "
                + "lines (--cacert, or the variables CURL_CA_BUNDLE and SSL_CERT_FILE)"
        case .certificateRefused: "pass yours with --client-cert"
        case .notTLS: "if it speaks plain HTTP, write http:// (--url)"
        case .notHTTP: "check the URL (--url)"
        case .other: "check the address (--url)"
        }
    }
}
