// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// `GET /events`, over breaks of the connection.
///
/// Call `advance`, show the events, and wait in the pool at most until `nextDeadline`.
final class EventFollower {
    private enum State {
        /// Before the next try; can go to `connected`.
        case waiting(until: ContinuousClock.Instant)
        /// `isOpen`: the head of the answer has come. Can go to `ended`.
        case connected(Transfer, since: ContinuousClock.Instant, isOpen: Bool)
        /// The events before the end have been returned; can go to `waiting`.
        case ended(PingctlError)
    }

    /// A node sends a heartbeat every 15 s; two may be late.
    static let silenceLimit = Duration.seconds(40)

    private let client: NodeClient
    private let query: QueryText
    private let isPeeking: Bool
    private let silence: Duration
    private var reconnection: Reconnection
    private var reader = EventStreamReader()
    private var state = State.waiting(until: .now)
    /// When the events came that `advance` returned last.
    private(set) var heardAt = ContinuousClock.now

    /// Begins behind `after`, or with what happens next.
    ///
    /// - `isReader`: whether the durable messages among the events have reached their reader, so
    ///   that the node may delete them.
    init(
        _ client: NodeClient,
        types: [String] = [],
        names: [String] = [],
        after: UInt64? = nil,
        isReader: Bool = false,
        reconnection: Reconnection,
        silence: Duration = silenceLimit
    ) {
        let types = types.isEmpty ? nil : types.joined(separator: ",")
        self.client = client
        var query = QueryText(["after": after.map { "\($0)" }, "types": types])
        for name in names { query.append("name", name) }
        self.query = query
        isPeeking = !isReader
        self.reconnection = reconnection
        self.silence = silence
    }

    var server: NodeURL { client.server }

    /// The number behind which the stream goes on; `nil` before the node has named one.
    var place: UInt64? { UInt64(reader.lastID) }

    /// Whether the node reports events at this moment.
    var isOpen: Bool {
        if case .connected(_, _, let isOpen) = state { isOpen } else { false }
    }

    /// When `advance` has work again, even if no event comes.
    var nextDeadline: ContinuousClock.Instant {
        switch state {
        case .waiting(let until): until
        case .ended: .now
        case .connected(let transfer, let since, let isOpen):
            isOpen ? (transfer.heardAt ?? since) + silence : since + client.timeout
        }
    }

    /// Closes the connection.
    func stop() {
        if case .connected(let transfer, _, _) = state { client.pool.cancel(transfer) }
    }

    func advance() throws(PingctlError) -> [StreamEvent] {
        switch state {
        case .waiting(let until): if until <= .now { try connect() }
        case .ended(let error):
            state = .waiting(until: try reconnection.fail(error, retry: reader.retry))
        case .connected(let transfer, let since, let isOpen):
            return try read(transfer, since: since, isOpen: isOpen)
        }
        return []
    }

    private func connect() throws(PingctlError) {
        var query: QueryText = query
        if isPeeking { query.append("peek", "true") }
        var request = client.request("/events" + query.text)
        request.accepts = "text/event-stream"
        request.timeout = nil
        // The node prefers this field to `after`.
        if !reader.lastID.isEmpty { request.fields = ["Last-Event-ID: \(reader.lastID)"] }
        reader = EventStreamReader(lastID: reader.lastID, endedRun: reader.endedRun)
        state = .connected(try client.pool.start(request), since: .now, isOpen: false)
    }

    private func read(
        _ transfer: Transfer,
        since: ContinuousClock.Instant,
        isOpen wasOpen: Bool
    ) throws(PingctlError) -> [StreamEvent] {
        var isOpen = wasOpen
        if !isOpen, transfer.heardAt != nil, transfer.status == 200 {
            guard transfer.contentType == "text/event-stream" else {
                throw .foreignAnswer(status: transfer.status, client.server)
            }
            reconnection.succeed()
            isOpen = true
            state = .connected(transfer, since: since, isOpen: true)
        }
        var events: [StreamEvent] = []
        do throws(PingctlError) {
            if isOpen { events = try self.events(transfer) }
            if let error = error(of: transfer, isOpen: isOpen) { throw error }
        } catch {
            client.pool.cancel(transfer)
            state = .ended(error)
        }
        return events
    }

    private func events(_ transfer: Transfer) throws(PingctlError) -> [StreamEvent] {
        var bytes = transfer.take()
        // The outcome of a stream that has ended holds the last bytes.
        if case .success(let reply) = transfer.outcome { bytes += reply.body }
        heardAt = transfer.heardAt ?? .now
        do { return try reader.read(bytes) } catch { throw .transfer(error, client.server) }
    }

    /// Why the stream is over; `nil` while it goes on.
    private func error(of transfer: Transfer, isOpen: Bool) -> PingctlError? {
        switch transfer.outcome {
        case .success(let reply):
            isOpen ? .transfer(.streamEnded, client.server) : client.refusal(reply)
        case .failure(let error): error
        case nil where .now < nextDeadline: nil
        case nil: isOpen ? .transfer(.silent(silence), client.server) : transfer.timeoutError
        }
    }
}

/// Turns the bytes of a `text/event-stream`, in pieces of any size, into events (HTML Living
/// Standard, "Interpreting an event stream").
struct EventStreamReader {
    /// Largest event that is read; a node makes none above a few hundred KiB.
    static let eventLimitBytes = 1 << 20

    /// The last id of a whole block, to go on behind it after a break; empty before the first one.
    private(set) var lastID = ""
    /// How long the server asks to wait before the next connection.
    private(set) var retry: Duration?

    /// The node's run whose events have all been read; the next event resets it to `nil`.
    private(set) var endedRun: UInt64?

    /// The run that the node has named as the one before its own.
    private var formerRun: UInt64?
    private var line: [UInt8] = []
    private var isAfterReturn = false
    private var isFirstLine = true
    private var type = ""
    private var id: String
    private var data: [UInt8] = []
    private var hasData = false

    /// `lastID` is where the stream goes on.
    init(lastID: String = "", endedRun: UInt64? = nil) {
        self.endedRun = endedRun
        self.lastID = lastID
        id = lastID
    }

    /// Returns the events that end in this piece.
    mutating func read(_ bytes: [UInt8]) throws(TransferError) -> [StreamEvent] {
        var events: [StreamEvent] = []
        for byte in bytes {
            // A line ends with CR, LF, or both.
            let isSecondEnd = isAfterReturn && byte == 0x0A
            isAfterReturn = byte == 0x0D
            if isSecondEnd { continue }
            if byte == 0x0A || byte == 0x0D {
                if let event = endLine() { events.append(event) }
                continue
            }
            guard line.count + data.count < Self.eventLimitBytes else {
                throw .answerTooLarge(limitBytes: Self.eventLimitBytes)
            }
            line.append(byte)
        }
        return events
    }

    private mutating func endLine() -> StreamEvent? {
        var line = self.line[...]
        if isFirstLine, line.starts(with: [0xEF, 0xBB, 0xBF]) { line = line.dropFirst(3) }
        isFirstLine = false
        defer { self.line.removeAll(keepingCapacity: true) }
        guard !line.isEmpty else { return dispatch() }
        let name = line.prefix { $0 != UInt8(ascii: ":") }
        var value = line[name.endIndex...].dropFirst()
        if value.first == UInt8(ascii: " ") { value = value.dropFirst() }
        setField(String(decoding: name, as: UTF8.self), value)
        return nil
    }

    private mutating func setField(_ name: String, _ value: ArraySlice<UInt8>) {
        switch name {
        case "": readComment(String(decoding: value, as: UTF8.self))
        case "event": type = String(decoding: value, as: UTF8.self)
        case "data":
            if hasData { data.append(0x0A) }
            data += value
            hasData = true
        case "id": if !value.contains(0) { id = String(decoding: value, as: UTF8.self) }
        case "retry":
            let isNumber = value.allSatisfy { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }
            let text = String(decoding: value, as: UTF8.self)
            if isNumber, let milliseconds = Int32(text) { retry = .milliseconds(milliseconds) }
        default: break
        }
    }

    private mutating func readComment(_ text: String) {
        func run(after start: String) -> UInt64? {
            text.hasPrefix(start) ? UInt64(text.dropFirst(start.count)) : nil
        }
        endedRun = run(after: RunComment.end) ?? endedRun
        formerRun = run(after: RunComment.follows) ?? formerRun
    }

    private mutating func dispatch() -> StreamEvent? {
        lastID = id
        defer {
            type = ""
            data = []
            hasData = false
        }
        guard hasData else { return nil }
        var event = StreamEvent(type: type.isEmpty ? "message" : type, id: id, data: data)
        event.isOrderlyRestart = endedRun != nil && endedRun == formerRun
        endedRun = nil
        return event
    }
}

/// One server-sent event.
struct StreamEvent: Equatable {
    var type: String
    /// The last id of the stream; empty if it has sent none.
    var id: String
    /// JSON, when pingd sent it.
    var data: [UInt8]
    /// Whether this is the gap between two runs of the node, whose events the reader gets.
    var isOrderlyRestart: Bool = false
}

extension GapBody {
    /// Which events are missing, and why.
    var sentence: String {
        if undelivered == true {
            return "user events\(from.map { " of \($0)" } ?? "") may not have reached the node"
        }
        let loss =
            switch (first, last) {
            case (let first?, let last?) where first != last: "events \(first) to \(last) are lost"
            case (let first?, _): "event \(first) is lost"
            default: "some events are lost"
            }
        return switch reason {
        case "forgotten": "\(loss), because the node keeps only the newest"
        // The numbers of two runs are far apart, and most between them were never used.
        case "restarted" where last != first: "events may be lost, because the node has restarted"
        case "restarted": "\(loss), because the node has restarted"
        case "too-slow": "\(loss), because this program read too slowly"
        case "unknown-number": "the node has no event with this number; it shows new ones"
        default: "\(loss) (\(reason))"
        }
    }
}
