// SPDX-License-Identifier: Apache-2.0

import CCurl
import Glibc
import Synchronization

/// Requests side by side in one thread, on connections that are kept for the next ones: libcurl's
/// multi interface.
final class TransferPool {
    /// Connections to a node at once; more requests wait for one of them.
    ///
    /// A node allows more from one address, but other clients may share that address.
    private static let connectionLimit = 16
    /// The longest that libcurl is told to wait at once.
    private static let longestWait = Duration.seconds(600)
    /// How long a request may still take after SIGINT or SIGTERM.
    private static let lastWait: Duration = .seconds(1)

    /// When set, a wait ends the process as soon as its standard output has lost its reader.
    var output: Console?
    /// What `Signals.watch` returned: a signal ends a wait.
    var signals: Int32?
    /// Further descriptors that end a wait: when they can be read, and when they can be written to.
    var pipes: (readable: [Int32], writable: [Int32]) = ([], [])
    private let multi: UnsafeMutableRawPointer
    private let server: NodeURL
    private var underWay: [CURLHandle: Transfer] = [:]

    /// Errors of libcurl itself name `server`.
    init(for server: NodeURL) throws(PingctlError) {
        guard let multi = curl_multi_init() else {
            throw .transfer(.other("libcurl failed to initialise"), server)
        }
        self.multi = multi
        self.server = server
        _ = ccurl_multi_set_long(multi, CURLMOPT_MAX_HOST_CONNECTIONS, Self.connectionLimit)
    }

    deinit {
        for handle in underWay.keys { curl_multi_remove_handle(multi, handle) }
        curl_multi_cleanup(multi)
    }

    /// Begins; `turn` carries on, until the transfer has an outcome or is cancelled.
    func start(_ request: TransferRequest) throws(PingctlError) -> Transfer {
        let transfer = try Transfer(request)
        try check(curl_multi_add_handle(multi, transfer.handle))
        underWay[transfer.handle] = transfer
        return transfer
    }

    /// Closes the transfer's connection, if it is still under way.
    func cancel(_ transfer: Transfer) {
        guard underWay.removeValue(forKey: transfer.handle) != nil else { return }
        curl_multi_remove_handle(multi, transfer.handle)
    }

    /// Carries one request out, and meanwhile all others on.
    func perform(_ request: TransferRequest) throws(PingctlError) -> HTTPReply {
        let transfer = try start(request)
        defer { cancel(transfer) }
        return try finish(transfer)
    }

    /// The same; returns `nil` if the request has not ended soon after SIGINT or SIGTERM.
    func performUnlessInterrupted(_ request: TransferRequest) throws(PingctlError) -> HTTPReply? {
        let transfer: Transfer = try start(request)
        defer { cancel(transfer) }
        var end: ContinuousClock.Instant?
        while transfer.outcome == nil {
            if Signals.haveInterrupted, end == nil { end = .now + Self.lastWait }
            if let end, end <= .now { return nil }
            try turn(until: end)
        }
        return try transfer.outcome?.get()
    }

    /// Carries all transfers on until this one has ended.
    func finish(_ transfer: Transfer) throws(PingctlError) -> HTTPReply {
        while true {
            if let outcome = transfer.outcome { return try outcome.get() }
            try turn(until: nil)
        }
    }

    /// Waits for something to happen to any transfer, at most until the deadline, and carries it
    /// on.
    ///
    /// It may return without anything having happened.
    func turn(until deadline: ContinuousClock.Instant?) throws(PingctlError) {
        let wait = deadline.map { ContinuousClock.now.duration(to: $0) } ?? Self.longestWait
        try poll(min(wait, Self.longestWait))
        if let signals { Signals.clear(signals) }
        output?.endIfUnread()
        var running: Int32 = 0
        try check(curl_multi_perform(multi, &running))
        var left: Int32 = 0
        while let message = curl_multi_info_read(multi, &left)?.pointee {
            guard message.msg == CURLMSG_DONE, let handle = message.easy_handle,
                let transfer = underWay.removeValue(forKey: handle)
            else { continue }
            curl_multi_remove_handle(multi, handle)
            transfer.finish(message.data.result)
        }
    }

    /// Waits, and carries all transfers on meanwhile.
    func pause(until deadline: ContinuousClock.Instant) throws(PingctlError) {
        while ContinuousClock.now < deadline { try turn(until: deadline) }
    }

    /// Waits, but not after SIGINT or SIGTERM.
    func pauseUnlessInterrupted(_ time: Duration) {
        let end: ContinuousClock.Instant = .now + time
        while .now < end, !Signals.haveInterrupted, (try? turn(until: end)) != nil {}
    }

    private func poll(_ wait: Duration) throws(PingctlError) {
        let readable = pipes.readable + [signals].compactMap { $0 }
        var watched = readable.map {
            curl_waitfd(fd: $0, events: Int16(CURL_WAIT_POLLIN), revents: 0)
        }
        watched += pipes.writable.map {
            curl_waitfd(fd: $0, events: Int16(CURL_WAIT_POLLOUT), revents: 0)
        }
        // poll(2) reports a lost reader without being asked for any event.
        if output != nil { watched.append(curl_waitfd(fd: STDOUT_FILENO, events: 0, revents: 0)) }
        var count: Int32 = 0
        // Rounded up, so that a deadline has passed when the wait for it is over.
        let milliseconds = Int32(max(0, (wait / .milliseconds(1)).rounded(.up)))
        try check(curl_multi_poll(multi, &watched, UInt32(watched.count), milliseconds, &count))
    }

    private func check(_ code: CURLMcode) throws(PingctlError) {
        guard code != CURLM_OK else { return }
        throw .transfer(.other(String(cString: curl_multi_strerror(code))), server)
    }
}
