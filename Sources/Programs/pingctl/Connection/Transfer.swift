// SPDX-License-Identifier: Apache-2.0

import CCurl
import Glibc
import TextForms

/// One request that libcurl carries out, and what has come of its answer.
///
/// No redirect is followed and no cookie kept: a token goes only to the server that was named. A
/// proxy of the environment is used for distant servers only.
final class Transfer {
    /// Largest answer that is read, and largest part of a stream that waits to be taken.
    static let answerLimitBytes = 64 << 20

    let handle: CURLHandle
    /// `nil` while it is under way.
    private(set) var outcome: Result<HTTPReply, PingctlError>?
    let head = HeadCollector()
    private let answer = AnswerCollector(limitBytes: Transfer.answerLimitBytes)
    private let fields: FieldList?
    private let server: NodeURL
    /// The proxy on the way to the server, unless the environment may have an exception for it.
    private let proxy: String?
    private let mayBeExcepted: Bool
    /// What libcurl says of an error.
    private let words = UnsafeMutableBufferPointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))

    init(_ request: TransferRequest) throws(PingctlError) {
        server = request.server
        guard let handle = curl_easy_init() else {
            throw .transfer(.other("libcurl failed to initialise"), server)
        }
        self.handle = handle
        fields = Self.fieldList(request)
        proxy = request.trust.proxy(to: server)
        mayBeExcepted = request.trust.proxy == nil && request.trust.hasExceptions
        words.initialize(repeating: 0)
        if let start = words.baseAddress { _ = ccurl_set_error_buffer(handle, start) }
        let codes =
            Self.configure(handle, request, fields: fields) + [
                // libcurl holds the collectors unretained: they end with this object.
                ccurl_set_receive(handle, receive, Unmanaged.passUnretained(answer).toOpaque()),
                ccurl_set_receive_head(handle, receive, Unmanaged.passUnretained(head).toOpaque()),
            ]
        if let code = codes.first(where: { $0 != CURLE_OK }) {
            throw .transfer(TransferError(code, on: handle), server)
        }
    }

    deinit {
        curl_easy_cleanup(handle)
        words.deallocate()
        curl_slist_free_all(fields)
    }

    /// When the last piece of the body came; before the first one the head may not be whole.
    var heardAt: ContinuousClock.Instant? { answer.heardAt }
    /// The response's status; 0 before it arrives.
    var status: Int { handle.number(CURLINFO_RESPONSE_CODE) }
    /// Without parameters, in lower case; empty when the server did not say.
    var contentType: String {
        let field = handle.text(CURLINFO_CONTENT_TYPE) ?? ""
        return field.prefix { $0 != ";" && $0 != " " }.lowercased()
    }

    /// Why nothing has come in time: the answer is late, or the connection is.
    var timeoutError: PingctlError {
        .transfer(handle.wasConnected ? .answerTimedOut : .connectionTimedOut, server)
    }

    /// Returns what has come of the body since the last call.
    func take() -> [UInt8] { answer.take() }

    /// Sets the outcome; the pool calls this when libcurl is done.
    func finish(_ code: CURLcode) {
        if code == CURLE_OK {
            var reply = HTTPReply(status: status, contentType: contentType, body: answer.take())
            reply.isReplay = head.values(of: "idempotency-replayed") == ["true"]
            outcome = .success(reply)
        } else {
            outcome = .failure(.transfer(error(code), server))
        }
    }

    private func error(_ code: CURLcode) -> TransferError {
        if answer.isOverflowing { return .answerTooLarge(limitBytes: Self.answerLimitBytes) }
        let error = TransferError(code, on: handle)
        if isCertificateRefused { return .certificateRefused }
        guard let proxy, !mayBeExcepted || hasFailed(at: proxy) else {
            return error == .connectionLost && head.heardAt == nil ? .noResponse : error
        }
        let status = handle.number(CURLINFO_HTTP_CONNECTCODE)
        if status >= 300 { return .proxyRefused(proxy, status: status) }
        switch error {
        case .unknownHost, .connectionFailed, .connectionTimedOut: return .proxyFailed(proxy)
        default: return error
        }
    }

    /// Whether libcurl's own sentence is about the proxy.
    private func hasFailed(at proxy: String) -> Bool {
        let sentence: String = words.baseAddress.map { String(cString: $0) } ?? ""
        let place: Substring = proxy.split(separator: "/").last ?? ""
        let (host, port) = (place.prefix { $0 != ":" }, place.drop { $0 != ":" }.dropFirst())
        return ["resolve proxy", "CONNECT", "\(host) port \(port)", "via \(host)"]
            .contains { sentence.contains($0) }
    }

    /// Whether the server has ended the handshake because of this client's certificate.
    ///
    /// The codes of libcurl do not tell it from a lost connection.
    private var isCertificateRefused: Bool {
        let bytes = words.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        let text = String(decoding: bytes, as: UTF8.self).lowercased()
        if text.contains("certificate is required") { return true }
        let isOfCertificate = text.contains("certificate") || text.contains("unknown ca")
        return text.contains("alert") && isOfCertificate
    }

    private static func configure(
        _ handle: CURLHandle,
        _ request: TransferRequest,
        fields: FieldList?
    ) -> [CURLcode] {
        // libcurl before 7.85 lacks this option. `NodeURL` has no other scheme either.
        _ = ccurl_set_text(handle, CURLOPT_PROTOCOLS_STR, "http,https")
        var codes = [
            ccurl_set_text(handle, CURLOPT_URL, request.server.base + request.target),
            // Sends `..` in a path as it was typed.
            ccurl_set_long(handle, CURLOPT_PATH_AS_IS, 1),
            ccurl_set_long(handle, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1),
            ccurl_set_text(handle, CURLOPT_USERAGENT, "pingctl"),
            ccurl_set_long(handle, CURLOPT_NOSIGNAL, 1),
            ccurl_set_long(handle, CURLOPT_TCP_KEEPALIVE, 1),
            ccurl_set_long(
                handle,
                CURLOPT_CONNECTTIMEOUT_MS,
                request.connectTimeout.wholeMilliseconds
            ),
            // Zero means forever.
            ccurl_set_long(handle, CURLOPT_TIMEOUT_MS, request.timeout?.wholeMilliseconds ?? 0),
            ccurl_set_list(handle, CURLOPT_HTTPHEADER, fields),
        ]
        codes += connect(handle, request)
        if let upload = request.upload {
            let code = upload.bytes.withUnsafeBytes { bytes in
                // libcurl needs a pointer even for an empty body.
                bytes.baseAddress.map { ccurl_set_body(handle, $0, bytes.count) }
                    ?? ccurl_set_body(handle, "", 0)
            }
            codes.append(code)
        }
        if request.method == "HEAD" {
            codes.append(ccurl_set_long(handle, CURLOPT_NOBODY, 1))
        } else if let method = request.method {
            codes.append(ccurl_set_text(handle, CURLOPT_CUSTOMREQUEST, method))
        }
        return codes
    }

    /// Sets the way to the node, and who is trusted there.
    private static func connect(_ handle: CURLHandle, _ request: TransferRequest) -> [CURLcode] {
        let server = request.server
        let trust = request.trust
        var codes: [CURLcode] = []
        if case .unix(let path) = server {
            codes.append(ccurl_set_text(handle, CURLOPT_UNIX_SOCKET_PATH, path))
        }
        if !request.isRepeatable {
            // libcurl repeats a request when a kept connection closes without an answer.
            codes.append(ccurl_set_long(handle, CURLOPT_FRESH_CONNECT, 1))
            codes.append(ccurl_set_long(handle, CURLOPT_FORBID_REUSE, 1))
        }
        if let proxy = trust.proxy {
            codes.append(ccurl_set_text(handle, CURLOPT_PROXY, proxy))
            // The exceptions of the environment do not concern a proxy that was named.
            codes.append(ccurl_set_text(handle, CURLOPT_NOPROXY, ""))
        } else if server.isLocal {
            codes.append(ccurl_set_text(handle, CURLOPT_NOPROXY, "*"))
        }
        if let file = trust.authorityFile {
            codes.append(ccurl_set_text(handle, CURLOPT_CAINFO, file))
        }
        if trust.authorityFolder != nil || trust.isFileAlone {
            codes.append(ccurl_set_text(handle, CURLOPT_CAPATH, trust.authorityFolder))
        }
        if let certificate = trust.certificate {
            codes.append(ccurl_set_text(handle, CURLOPT_SSLCERT, certificate))
            codes.append(ccurl_set_text(handle, CURLOPT_SSLKEY, trust.key ?? certificate))
        }
        if trust.usesNetrc {
            codes.append(ccurl_set_long(handle, CURLOPT_NETRC, Int(CURL_NETRC_OPTIONAL.rawValue)))
        }
        return codes
    }

    private static func fieldList(_ request: TransferRequest) -> FieldList? {
        // Sends the body at once, instead of waiting for "100 Continue".
        var fields = ["Expect:"]
        if let type = request.accepts { fields.append("Accept: \(type), application/problem+json") }
        if let token = request.token { fields.append("Authorization: Bearer \(token)") }
        if let type = request.upload?.contentType { fields.append("Content-Type: \(type)") }
        fields += request.fields
        return fields.reduce(nil) { list, field in curl_slist_append(list, field) ?? list }
    }
}

/// Hands a piece to its collector; libcurl ends the transfer if fewer bytes are taken.
private func receive(
    _ bytes: UnsafeMutablePointer<CChar>,
    _ size: Int,
    _ count: Int,
    _ collector: UnsafeMutableRawPointer?
) -> Int {
    guard let collector else { return 0 }
    let piece = UnsafeRawBufferPointer(start: bytes, count: size * count)
    let isTaken = Unmanaged<AnswerCollector>.fromOpaque(collector).takeUnretainedValue()
        .append(piece)
    return isTaken ? piece.count : 0
}

/// Bytes of an answer as they come in, up to a limit.
class AnswerCollector {
    fileprivate(set) var bytes: [UInt8] = []
    /// More came than the limit allows.
    private(set) var isOverflowing = false
    /// When the last piece came.
    private(set) var heardAt: ContinuousClock.Instant?
    private let limitBytes: Int

    init(limitBytes: Int) { self.limitBytes = limitBytes }

    /// Returns whether the piece was taken.
    func append(_ piece: UnsafeRawBufferPointer) -> Bool {
        guard piece.count <= limitBytes - bytes.count else {
            isOverflowing = true
            return false
        }
        bytes.append(contentsOf: piece)
        heardAt = .now
        return true
    }

    /// Returns the bytes and removes them, so that the limit counts anew.
    func take() -> [UInt8] {
        defer { bytes = [] }
        return bytes
    }
}

/// The head of an answer, which libcurl hands over line by line.
final class HeadCollector: AnswerCollector {
    /// Whether the empty line has come that ends the head of the final answer.
    private(set) var isComplete = false

    /// Takes up to 1 MiB, more than any head that pingd lets through.
    init() { super.init(limitBytes: 1 << 20) }

    /// Drops the lines before a new status line: interim answers (RFC 9110 §15.2) come before the
    /// final one.
    ///
    /// Lines behind the final head are trailers, and are left out.
    override func append(_ line: UnsafeRawBufferPointer) -> Bool {
        if isComplete { return true }
        if line.starts(with: "HTTP/".utf8) { bytes = [] }
        guard super.append(line) else { return false }
        let status = bytes.split(separator: UInt8(ascii: " "), maxSplits: 2).dropFirst().first
        isComplete = line.elementsEqual("\r\n".utf8) && status?.first != UInt8(ascii: "1")
        return true
    }

    /// The values of a header, whose name is given in lower case.
    func values(of name: String) -> [String] {
        bytes.split(separator: 0x0A).compactMap { line in
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")),
                String(decoding: line[..<colon], as: UTF8.self).lowercased() == name
            else { return nil }
            return String(decoding: line[(colon + 1)...], as: UTF8.self).trimmed
        }
    }

    /// The names of the nodes and proxies that have handed the answer on (RFC 9110 §7.6.3).
    var hops: [String] {
        values(of: "via").flatMap { $0.split(separator: ",") }.compactMap { hop in
            hop.split(whereSeparator: \.isWhitespace).dropFirst().first.map(String.init)
        }
    }
}

typealias CURLHandle = UnsafeMutableRawPointer
private typealias FieldList = UnsafeMutablePointer<curl_slist>

extension CURLHandle {
    fileprivate func number(_ info: CURLINFO) -> Int {
        var value = 0
        return ccurl_get_long(self, info, &value) == CURLE_OK ? value : 0
    }

    fileprivate func text(_ info: CURLINFO) -> String? {
        var text: UnsafePointer<CChar>?
        guard ccurl_get_text(self, info, &text) == CURLE_OK, let text else { return nil }
        return String(cString: text)
    }

    fileprivate var wasConnected: Bool {
        var microseconds: curl_off_t = 0
        return ccurl_get_offset(self, CURLINFO_PRETRANSFER_TIME_T, &microseconds) == CURLE_OK
            && microseconds > 0
    }
}

extension TransferError {
    fileprivate init(_ code: CURLcode, on handle: CURLHandle) {
        switch code {
        case CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY:
            self = .unknownHost
        case CURLE_COULDNT_CONNECT:
            let errno = Int32(truncatingIfNeeded: handle.number(CURLINFO_OS_ERRNO))
            self = .connectionFailed(errno: errno == 0 ? nil : errno)
        case CURLE_OPERATION_TIMEDOUT:
            self = handle.wasConnected ? .answerTimedOut : .connectionTimedOut
        case CURLE_GOT_NOTHING, CURLE_RECV_ERROR, CURLE_SEND_ERROR, CURLE_PARTIAL_FILE,
            CURLE_HTTP2, CURLE_HTTP2_STREAM:
            self = .connectionLost
        case CURLE_WEIRD_SERVER_REPLY, CURLE_UNSUPPORTED_PROTOCOL:
            self = .notHTTP
        case CURLE_PEER_FAILED_VERIFICATION:
            self = .untrusted
        case CURLE_SSL_CERTPROBLEM:
            self = .certificateUnusable
        case CURLE_SSL_CACERT_BADFILE:
            self = .authorityUnusable
        case CURLE_SSL_CONNECT_ERROR:
            self = .notTLS
        default:
            self = .other(String(cString: curl_easy_strerror(code)))
        }
    }
}

extension Duration {
    /// Rounded up, and at least one: zero means forever to libcurl.
    fileprivate var wholeMilliseconds: Int {
        let (seconds, attoseconds) = components
        let rest = (attoseconds + 999_999_999_999_999) / 1_000_000_000_000_000
        return max(1, Int(seconds) * 1_000 + Int(rest))
    }
}

/// Why a request got no answer.
enum TransferError: Error, Equatable {
    case unknownHost
    /// `nil`: the system did not say why.
    case connectionFailed(errno: Int32?)
    case connectionTimedOut
    /// The node cannot be reached by way of this proxy.
    case proxyFailed(String)
    /// The proxy lets no tunnel through to the node.
    case proxyRefused(String, status: Int)
    /// Connected, but no whole answer in time.
    case answerTimedOut
    case connectionLost
    /// A stream of events has a proper end, as when its node stops.
    case streamEnded
    /// Connected, but closed before any byte came: as a gossip port does.
    case noResponse
    /// On a stream nothing has come for so long, not even a heartbeat.
    case silent(Duration)
    case answerTooLarge(limitBytes: Int)
    /// The certificate is of no authority that is trusted here, or is another host's.
    case untrusted
    /// The client's certificate, or its key, cannot be read.
    case certificateUnusable
    /// The file of trusted authorities cannot be read.
    case authorityUnusable
    /// The node wants a certificate of an authority that it trusts.
    case certificateRefused
    /// The handshake has failed: the server may speak plain HTTP.
    case notTLS
    /// What came back is not HTTP.
    case notHTTP
    /// Anything else, in libcurl's words.
    case other(String)
}
