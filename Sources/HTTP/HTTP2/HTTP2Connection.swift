// SPDX-License-Identifier: Apache-2.0

import CNGHTTP2
package import Determinism
package import HTTP1

/// The server's side of one HTTP/2 connection (RFC 9113), without its socket.
///
/// libnghttp2 reads and writes the frames, and calls `FrameObserver`. The driver hands in bytes and
/// responses, and takes bytes; within `receive` and `send`, its listener hears what they mean.
///
/// Streams take turns and priorities are ignored, so that a download holds up no other request.
/// h2spec fails one case: libnghttp2 ignores a stream whose number is too low, instead of closing
/// the connection.
package final class HTTP2Connection {
    package typealias StreamID = Int32

    private enum Goaway {
        /// Can go to announced, sent.
        case unsent
        /// The client was told to begin no stream; can go to sent.
        case announced
        /// The client knows the last stream.
        case sent
    }

    private let session: OpaquePointer
    private let observer: FrameObserver
    /// What `receive` has not read yet; `nil` unless it has paused.
    private var unread: [UInt8]?
    private var goaway: Goaway = .unsent
    /// Whether libnghttp2 must read no more, and the connection ends with its GOAWAY.
    private var hasFailed: Bool = false

    /// `nil` without memory.
    package init?(limits: HTTPLimits, spares: SpareContent, _ fields: SpareFields) {
        observer = FrameObserver(limits: limits, spares: spares, fields)
        var options: OpaquePointer?
        guard nghttp2_option_new(&options) == 0 else { return nil }
        defer { nghttp2_option_del(options) }
        nghttp2_option_set_no_auto_window_update(options, 1)
        // `HeadBuilder` and the observer check the requests. For one that is malformed, libnghttp2
        // 1.67 and 1.68 would end the whole connection.
        nghttp2_option_set_no_http_messaging(options, 1)
        // PRIORITY frames count, and a page with 100 images sends 100 at each scroll.
        cnghttp2_limit_odd_frames(options, 20_000, 330)
        // An application may set as many cookies as a visitor may send.
        nghttp2_option_set_max_send_header_block_length(options, 256 << 10)
        guard let session = observer.makeSession(options) else { return nil }
        self.session = session
        let settings: [(nghttp2_settings_id, Int)] = [
            (NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, HTTP2Limits.streams),
            (NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, limits.fieldBytes + limits.requestLineBytes),
            // Without it, libnghttp2 ignores the priority that lets streams take turns.
            (NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1),
        ]
        let entries: [nghttp2_settings_entry] = settings.map {
            nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: UInt32(clamping: $1))
        }
        nghttp2_submit_settings(session, 0, entries, entries.count)
        // The windows of the streams bound the memory, so a stalled one cannot use this one up.
        nghttp2_session_set_local_window_size(session, 0, 0, Int32(2 * HTTP2Limits.sharedWindow))
    }

    deinit { nghttp2_session_del(session) }

    // MARK: Bytes

    /// Whether `receive` has left work for another call, which needs no new bytes.
    package var isPaused: Bool { unread != nil }
    /// Since when a header block is incomplete, which holds up all other frames of the client.
    package var blockStart: Instant? { observer.blockStart }
    /// Bytes of the responses' content that are in no frame yet.
    package var unsentCount: Int { observer.unsentCount }

    /// Whether nothing more is to be read or written.
    package var isOver: Bool {
        nghttp2_session_want_read(session) == 0 && nghttp2_session_want_write(session) == 0
    }

    /// Reads frames; the work of one call is limited, so that other connections get their turn.
    package func receive(
        _ bytes: UnsafeRawBufferPointer,
        at now: Instant,
        for listener: any HTTP2Listener
    ) {
        guard !hasFailed else { return }
        observer.listener = listener
        defer { observer.listener = nil }
        guard let rest = unread.take() else { return read(bytes, at: now) }
        (rest + bytes).withUnsafeBytes { read($0, at: now) }
    }

    private func read(_ bytes: UnsafeRawBufferPointer, at now: Instant) {
        observer.beginReading(at: now)
        let start: UnsafePointer<UInt8>? = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self)
        let count: Int = nghttp2_session_mem_recv(session, start, bytes.count)
        guard count >= 0 else {
            // The second is NGHTTP2_ERR_TOO_MANY_CONTINUATIONS, which older headers lack.
            return terminate(
                [Int(NGHTTP2_ERR_FLOODED.rawValue), -905].contains(count) ? .flood : .malformed
            )
        }
        if observer.isPaused { unread = Array(bytes[count...]) }
        if nghttp2_session_get_outbound_queue_size(session) > HTTP2Limits.queuedFrames {
            terminate(.flood)
        }
        if observer.isPingAnswered, goaway == .announced { sendLastGoaway() }
    }

    /// Appends frames until `output` has `limit` bytes, or none is ready.
    package func send(into output: inout [UInt8], upTo limit: Int, for listener: any HTTP2Listener)
    {
        observer.listener = listener
        defer { observer.listener = nil }
        while output.count < limit {
            var start: UnsafePointer<UInt8>?
            let count: Int = nghttp2_session_mem_send(session, &start)
            if count < 0 { terminate(.malformed) }
            guard count > 0 else { return }
            output += UnsafeBufferPointer(start: start, count: count)
        }
    }

    package func isOpen(_ id: StreamID) -> Bool { observer.streams.contains(id) }

    // MARK: Requests

    /// Lets the client send as many more bytes of a body as the handler has taken.
    package func consume(_ count: Int, of id: StreamID) {
        nghttp2_session_consume_stream(session, id, count)
    }

    package func setWindow(of id: StreamID, to bytes: Int) {
        nghttp2_session_set_local_window_size(session, 0, id, Int32(clamping: bytes))
    }

    /// Whether the client has left room for more of this stream's response.
    package func hasWindow(for id: StreamID) -> Bool {
        nghttp2_session_get_stream_remote_window_size(session, id) > 0
    }

    // MARK: Responses

    package func sendContinue(on id: StreamID) {
        Pairs.ofContinue {
            nghttp2_submit_headers(session, 0, id, nil, $0.baseAddress, $0.count, nil)
        }
    }

    /// Sends the head of a response; with `hasContent`, `write` and an end must follow.
    package func respond(
        on id: StreamID,
        _ response: ServerResponse,
        length: Int?,
        hasContent: Bool
    ) {
        var provider: nghttp2_data_provider = FrameObserver.provider
        withUnsafePointer(to: &provider) { provider in
            Pairs.of(response, length: length) {
                nghttp2_submit_response(
                    session,
                    id,
                    $0.baseAddress,
                    $0.count,
                    hasContent ? provider : nil
                )
            }
        }
    }

    package func write(_ content: borrowing Span<UInt8>, on id: StreamID) {
        guard observer.append(content, to: id) else { return }
        nghttp2_session_resume_data(session, id)
    }

    package func end(_ id: StreamID, trailers: HeaderFields) { end(id, .whole(trailers: trailers)) }

    /// Resets the stream after the content that was written.
    package func breakOff(_ id: StreamID) { end(id, .broken) }

    private func end(_ id: StreamID, _ ending: OutgoingContent.Ending) {
        let wasDeferred: Bool? = observer.streams.change(id) { stream in
            stream.content.ending = ending
            return exchange(&stream.content.isDeferred, with: false)
        }
        if wasDeferred == true { nghttp2_session_resume_data(session, id) }
    }

    package func reset(_ id: StreamID, _ cause: StreamReset) {
        nghttp2_submit_rst_stream(session, 0, id, cause.rawValue)
    }

    // MARK: The end

    /// Tells the client to begin no further stream, and accepts those on their way (RFC 9113 §6.8).
    ///
    /// The answer to a ping shows that a round trip has passed; `sendLastGoaway` then follows.
    package func announceGoaway() {
        guard goaway == .unsent else { return }
        goaway = .announced
        nghttp2_submit_shutdown_notice(session)
        observer.pingsAfterGoaway = true
    }

    /// Names the last stream; the connection is over once the streams up to it have ended.
    package func sendLastGoaway() {
        guard exchange(&goaway, with: .sent) != .sent else { return }
        nghttp2_submit_goaway(
            session,
            0,
            nghttp2_session_get_last_proc_stream_id(session),
            0,
            nil,
            0
        )
    }

    private func terminate(_ fault: HTTP2Fault) {
        observer.report(fault)
        let code = fault == .malformed ? NGHTTP2_PROTOCOL_ERROR : NGHTTP2_ENHANCE_YOUR_CALM
        nghttp2_session_terminate_session(session, code.rawValue)
        hasFailed = true
        unread = nil
    }
}

/// Hears what the frames of an `HTTP2Connection` mean, while libnghttp2 reads or writes them.
///
/// A call must not run a request's handler, because the same bytes may still reset the request. It
/// may call the connection, except for `receive` and `send`.
package protocol HTTP2Listener: AnyObject {
    typealias StreamID = HTTP2Connection.StreamID

    /// `hasBody` says that trailers follow, though perhaps without content.
    func receive(_ head: Head, hasBody: Bool, on id: StreamID)
    /// The request needs the response that it would get over HTTP/1.1.
    func receive(_ fault: HTTPFault, in request: RequestSummary, on id: StreamID)
    /// Takes a piece of a request's body, whose window stays used until `consume`.
    func receive(_ content: borrowing Span<UInt8>, on id: StreamID)
    func receive(trailers: HeaderFields, on id: StreamID)
    /// This much of a response's content has gone into frames.
    func noteSent(_ count: Int, on id: StreamID)
    /// The response is complete, and the client is still sending its body.
    func noteEarlyAnswer(on id: StreamID)
    /// The last call for a stream; `isCancelled` if the client has reset it.
    func noteClose(of id: StreamID, isCancelled: Bool)
    /// A stream has been reset before the listener has heard of its request.
    func noteRefusal(of request: RequestSummary, _ cause: StreamReset)
    func note(_ fault: HTTP2Fault)
}
