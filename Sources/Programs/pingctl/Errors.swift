// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc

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
    /// The node's key is in no file that this machine has.
    case keyInNoFile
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
    case strangerAnswers(member: String, NodeURL)
    /// A member's own API wants a token, which only nodes named by the user are sent.
    case wantsToken(member: String, NodeURL)
    /// A command that does not exist or may not be run.
    case unrunnableCommand(String)
    /// The command of `pingctl run` could not listen at this address.
    case cannotListen(address: String, errno: Int32)
    /// `--header` names the field in which pingctl must send the node's token.
    case takenField(String)
    /// `--node` for a command whose requests no node hands on.
    case nodeOptionRefused
    /// The node has no such path yet.
    case outdated(NodeURL)
    /// The member that `--node` names has no such path yet.
    case outdatedMember(String)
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
    case transfer(TransferError, NodeURL)
    /// An answer that pingd does not give.
    case foreignAnswer(status: Int, NodeURL)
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
        case .isHTTPPort, .keyInNoFile, .noAPI, .strangerAnswers: .no
        case .wantsToken, .foreignAnswer(401, _): .notAllowed
        case .foreignAnswer, .outdated, .outdatedMember: .unreachable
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

    private static func exitStatus(of error: TransferError) -> ExitStatus {
        switch error {
        case .unknownHost, .connectionFailed, .connectionTimedOut, .notHTTP, .answerTooLarge,
            .untrusted, .notTLS, .proxyFailed, .proxyRefused, .authorityUnusable, .other:
            .unreachable
        case .certificateUnusable: .usage
        case .certificateRefused: .notAllowed
        case .answerTimedOut, .connectionLost, .streamEnded, .noResponse, .silent:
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
