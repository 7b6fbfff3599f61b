// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import Terminal

/// Why a command did not get what it was asked for.
enum PingctlError: Error, Equatable {
    case invalidURL(String, source: String)
    case unreadableFile(path: String, errno: Int32)
    case fileTooLarge(path: String, limitBytes: Int)
    /// Empty, or with characters that no header field may carry.
    case invalidToken(source: String)
    /// A leave without `--yes`, where no person can be asked.
    case unconfirmed
    /// The address of an HTTP server, where a gossip address is needed.
    case isHTTPPort(address: String)
    /// A file that does not hold one key of 16, 24 or 32 bytes in base64.
    case invalidKey(path: String)
    /// A ping to the node that is asked to send it.
    case pingsItself(String)
    /// A file of contexts that cannot be read as one.
    case invalidContexts(path: String, line: Int, reason: String)
    case unknownContext(String)
    case unwritableFile(path: String, errno: Int32)
    /// A folder or a device, where a file is to be written.
    case notAFile(path: String)
    /// A file that is to be read or changed as text.
    case notUTF8(path: String)
    case invalidTemplate(source: String, reason: String)
    /// The node has not found its cluster, so that its list would empty a file.
    case membersUnknown(node: String)
    /// A context cannot be kept: neither HOME nor XDG_CONFIG_HOME is set.
    case homeless
    /// A member that does not say where its own API is.
    case noAPI(member: String)
    /// Another node answers where a member's API should be.
    case strangerAnswers(member: String, GatewayURL)
    /// A member's own API wants a token, which only nodes named by the user are sent.
    case wantsToken(member: String, GatewayURL)
    /// A command that does not exist or may not be run.
    case unrunnableCommand(String)
    /// The command of `pingctl run` could not listen at this address.
    case cannotListen(address: String, errno: Int32)
    /// A header field that is needed for the node's own token.
    case takenField(String)
    /// `--node` for a command whose requests no node hands on.
    case nodeOptionRefused
    /// The node has no such path yet.
    case outdated(GatewayURL)
    /// The member that `--node` names has no such path yet.
    case outdatedMember(String)
    /// The node is older than job queues; its name and version, if it tells them.
    case noQueues(GatewayURL, name: String?, version: String?)
    /// An earlier run has sent something else from this line on, under the same idempotency key.
    case otherLines(from: Int)
    /// The file is not one in which `pingctl events` remembers its place.
    case foreignBookmark(path: String)
    /// The file remembers the place in another node's events.
    case bookmarkOfAnother(path: String, node: String)
    /// Another process runs a command for the same events.
    case bookmarkInUse(path: String)
    /// The place in the events cannot be kept: neither HOME nor XDG_STATE_HOME is set.
    case noBookmark
    /// A file of the name of a new certificate.
    case certificateExists(path: String)
    /// OpenSSL cannot make a certificate, for this reason.
    case certificateFailed(String)
    /// Keys or files for TLS that cannot be used; the sentence says why.
    case unusableCredentials(String)
    /// This machine has no thread or descriptor left.
    case exhausted(errno: Int32)
    case transfer(TransferError, GatewayURL)
    /// An answer that pingd does not give.
    case foreignAnswer(status: Int, GatewayURL)
    /// The server's refusal, in its own words.
    case problem(ProblemBody)
}

extension PingctlError {
    /// The only place where a failure becomes an exit code.
    var exitStatus: ExitStatus {
        switch self {
        case .unwritableFile(_, let errno) where [ENOSPC, EDQUOT, EFBIG, EIO].contains(errno):
            .outputLost
        case .membersUnknown, .exhausted: .tryAgain
        case .invalidURL, .unreadableFile, .fileTooLarge, .invalidToken, .unconfirmed, .invalidKey,
            .pingsItself, .invalidContexts, .unknownContext, .unwritableFile, .homeless,
            .unrunnableCommand, .takenField, .nodeOptionRefused, .foreignBookmark,
            .bookmarkOfAnother,
            .bookmarkInUse, .noBookmark, .notAFile, .certificateExists, .certificateFailed,
            .notUTF8, .invalidTemplate, .unusableCredentials, .otherLines, .cannotListen:
            .usage
        case .isHTTPPort, .noAPI, .strangerAnswers: .no
        case .wantsToken, .foreignAnswer(401, _): .notAllowed
        case .foreignAnswer, .outdated, .outdatedMember, .noQueues: .unreachable
        case .transfer(let error, _): Self.exitStatus(of: error)
        case .problem(let problem): Self.exitStatus(of: problem)
        }
    }

    /// Whether the same request may succeed a moment later, when the node or the network is back.
    var mayPass: Bool {
        switch self {
        case .transfer(.unknownHost, _), .transfer(.connectionFailed, _),
            .transfer(.connectionTimedOut, _), .transfer(.proxyFailed, _):
            true
        // A reverse proxy says so while the node behind it starts anew (RFC 9110 §15.6.3).
        case .foreignAnswer(502...504, _): true
        default: exitStatus == .tryAgain
        }
    }

    /// Whether the node may have carried out the request that has failed so.
    var mayHaveBeenCarriedOut: Bool {
        switch self {
        case .transfer(let error, _):
            switch error {
            case .answerTimedOut, .connectionLost, .noResponse, .silent, .answerTooLarge, .other:
                true
            default: false
            }
        case .foreignAnswer(let status, _): status >= 500
        case .problem(let problem):
            [
                "idempotency-key-in-flight", "idempotency-key-interrupted", "holder-unavailable",
                "copy-missing",
            ].contains(problem.code)
                || problem.status >= 500 && problem.status != 507 && !problem.retryable
        default: false
        }
    }

    /// Whether the node has nothing at the path, as a node that is older than the path.
    var isUnknownPath: Bool {
        if case .problem(let problem) = self { problem.code == "not-found" } else { false }
    }

    private static func exitStatus(of error: TransferError) -> ExitStatus {
        switch error {
        case .unknownHost, .connectionFailed, .connectionTimedOut, .notHTTP, .answerTooLarge,
            .untrusted, .notTLS, .proxyFailed, .proxyRefused, .authorityUnusable, .other:
            .unreachable
        case .certificateUnusable: .usage
        case .certificateRefused: .notAllowed
        case .answerTimedOut, .connectionLost, .noResponse, .silent:
            .tryAgain
        }
    }

    private static func exitStatus(of problem: ProblemBody) -> ExitStatus {
        switch problem.code {
        // Retryable, and yet the answer: it tells the result of every recipient and address.
        case "delivery-failed", "join-failed": return .no
        case "keys-changed": return .tryAgain
        default: break
        }
        return switch problem.status {
        case 401, 403, 421: .notAllowed
        case 404, 409: .no
        case 408, 429, 503, 504: .tryAgain
        case 400..<500: .usage
        default: problem.retryable ? .tryAgain : .no
        }
    }
}

extension PingctlError {
    /// One line for a person: what went wrong, and behind a semicolon what to do.
    var sentence: String {
        switch self {
        case .invalidURL(let text, let source):
            "\(source): \"\(text)\" is not the URL of a node; "
                + "write it like http://127.0.0.1:8946 or unix:/run/pingd.sock"
        case .unreadableFile(let path, let errno):
            "cannot read \(path): \(SystemText.of(errno)); \(Self.step(forFile: errno))"
        case .fileTooLarge(let path, let limitBytes):
            "\(path) is larger than \(limitBytes) bytes; use another file"
        case .invalidToken(let source):
            "\(source) has no token; write one line of visible ASCII characters"
        case .unconfirmed:
            "leave stops the node, and needs a terminal to ask for confirmation; to confirm it "
                + "now, pass --yes"
        case .isHTTPPort(let address):
            "\(address) is the port of an HTTP API; join the gossip port of that member (7946 by "
                + "default)"
        case .invalidKey(let path):
            "\(path == "-" ? "standard input" : path) has no valid key; make one with pingctl keys "
                + "generate"
        case .pingsItself(let name):
            "\(name) is the node that sends the pings; name another member"
        case .invalidContexts(let path, let line, let reason):
            "\(path), line \(line): \(reason); correct the file, or delete it"
        case .unknownContext(let name):
            "unknown context \"\(name)\"; see pingctl context list"
        case .unwritableFile(let path, let errno):
            "cannot write \(path): \(SystemText.of(errno)); \(Self.step(forFile: errno))"
        case .notAFile(let path):
            "cannot write \(path): it is not a regular file; name another file"
        case .notUTF8(let path): "\(path) is not UTF-8; save the file in UTF-8"
        case .invalidTemplate(let source, let reason): "\(source): \(reason)"
        case .membersUnknown(let node):
            "\(node) has not found its cluster yet, so nothing was done; try again, or see "
                + "pingctl status"
        case .homeless:
            "the folder for contexts is unknown; set HOME or XDG_CONFIG_HOME"
        case .noAPI(let member):
            "\(member) does not announce the address of its HTTP API; add it with another --url"
        case .strangerAnswers(let member, let server):
            "the API of \(member) should be at \(server), but another node responds there; add the "
                + "right address with another --url"
        case .wantsToken(let member, let server):
            "the API of \(member) requires a token, which pingctl sends only to nodes that you "
                + "name; add \(ShellWord.option("--url", "\(server)"))"
        case .unrunnableCommand(let name):
            "\"\(name)\" is not a program in PATH; check its name, or write its path"
        case .cannotListen(let address, let errno):
            "the command cannot listen at \(address): \(SystemText.of(errno)); check --host and "
                + "--port"
        case .takenField(let name):
            "the header \(name) has the token for pingd; use another one for the application"
        case .nodeOptionRefused:
            "--node does not work with this command; ask that member directly, with --url"
        case .outdated(let server):
            "\(server) does not know this request; update its pingd, or check the URL (--url)"
        case .outdatedMember(let name):
            "\(name) does not know this request; update its pingd, or ask another member (--node)"
        case .noQueues(let server, let name?, let version?):
            "\(name) at \(server) runs pingd \(version), which has no job queues; upgrade that "
                + "node to 0.5.0 or later, or ask another one (--url)"
        case .noQueues(let server, _, _):
            "the node at \(server) has no job queues; upgrade it to pingd 0.5.0 or later, or check "
                + "the URL (--url)"
        case .otherLines(let line):
            "from line \(line) on, the input or the options differ from those of an earlier run "
                + "with this --idempotency-key; restore them, or send what is new with another key"
        case .foreignBookmark(let path):
            "\(path) was not written by pingctl events, so it is not changed; name another file "
                + "with --state"
        case .bookmarkOfAnother(let path, let node):
            "\(path) belongs to the events of \(node); name another file with --state"
        case .bookmarkInUse(let path):
            "another pingctl events is using \(path); give this one its own --name or --state"
        case .noBookmark:
            "the folder for the last event is unknown; set HOME or XDG_STATE_HOME, or name a file "
                + "with --state"
        case .certificateExists(let path): "\(path) already exists; to replace it, pass --renew"
        case .certificateFailed(let reason):
            "cannot make a certificate: \(reason); check ca.key, or use another --folder"
        case .unusableCredentials(let sentence): sentence
        case .exhausted(let errno): "cannot begin: \(SystemText.of(errno)); try again"
        case .transfer(let error, let server):
            Self.sentence(of: error, server)
        case .foreignAnswer(401, let server):
            "the server at \(server) is not pingd, and requires a user and a password; write them "
                + "to ~/.netrc, and pass --netrc"
        case .foreignAnswer(407, let server):
            "a proxy before \(server) requires a user and a password; write them into its URL, "
                + "http://USER:PASSWORD@HOST (--proxy)"
        case .foreignAnswer(let status, let server):
            "the server at \(server) is not pingd (status \(status)); check the URL (--url)"
        case .problem(let problem):
            ProblemAdvice.sentence(of: problem)
        }
    }

    /// The sentence, with the node's URL in it, where there are several nodes.
    func sentence(at server: GatewayURL) -> String {
        if case .problem = self { "\(server): \(sentence)" } else { sentence }
    }

    /// What went wrong, without what to do; `server` is named where there are several nodes.
    func problem(at server: GatewayURL?) -> String {
        if case .problem(let problem) = self {
            let detail = problem.detail.dropLast(problem.detail.hasSuffix(".") ? 1 : 0)
            return (server.map { "\($0): " } ?? "") + detail
        }
        let sentence = sentence
        return sentence.firstRange(of: "; ").map { String(sentence[..<$0.lowerBound]) } ?? sentence
    }

    private static func step(forFile errno: Int32) -> String {
        switch errno {
        case ENOENT, ENOTDIR: "check the path"
        case EACCES, EPERM, EROFS: "change its permissions, or name another file"
        case ENOSPC, EDQUOT: "make room on the disk"
        default: "name another file"
        }
    }

    private static func sentence(of error: TransferError, _ server: GatewayURL) -> String {
        switch error {
        case .unknownHost:
            "cannot reach \(server): no such host; check its name (--url)"
        case .connectionFailed(let errno):
            "cannot reach \(server): \(errno.map(SystemText.of) ?? "connection failed"); "
                + "is pingd running there? (--url)"
        case .connectionTimedOut:
            "cannot reach \(server): timed out; is pingd running there? (--url)"
        case .proxyFailed(let proxy):
            "cannot reach \(server) through the proxy \(proxy); check it (--proxy, or the "
                + "variables http_proxy, HTTPS_PROXY and ALL_PROXY)"
        case .proxyRefused(let proxy, let status):
            "the proxy \(proxy) refuses a connection to \(server) with status \(status); "
                + (status == 407 ? "add a user, http://USER:PASSWORD@HOST" : "change its rules")
                + " (--proxy)"
        case .answerTimedOut:
            "\(server) did not respond in time; to wait longer, use --timeout"
        case .connectionLost:
            "\(server) closed the connection without a whole response; try again"
        case .noResponse:
            "\(server) closed the connection without a response; is that the port of the HTTP API "
                + "(8946 by default), not the gossip port? (--url)"
        case .silent(let duration):
            "\(server) has sent nothing for \(duration.text); try again"
        case .answerTooLarge(let limitBytes):
            "the response of \(server) is larger than \(limitBytes >> 20) MiB; check the URL "
                + "(--url)"
        case .untrusted:
            "the certificate of \(server) is not trusted, or is for another host; pass the "
                + "certificate of its CA with --cacert"
        case .certificateUnusable:
            "cannot use your certificate or its key; both must be PEM files, and the key not "
                + "encrypted (--client-cert, --client-key)"
        case .authorityUnusable:
            "cannot read the file of the CA; it must be PEM in UTF-8, without spaces before its "
                + "lines (--cacert, or the variables CURL_CA_BUNDLE and SSL_CERT_FILE)"
        case .certificateRefused:
            "\(server) requires a client certificate that it trusts; pass yours with --client-cert"
        case .notTLS:
            "\(server) does not accept a TLS connection; if it speaks plain HTTP, write http:// "
                + "(--url)"
        case .notHTTP:
            "\(server) does not speak HTTP; check the URL (--url)"
        case .other(let text):
            "cannot reach \(server): \(text); check the address (--url)"
        }
    }
}
