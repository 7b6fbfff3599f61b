// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import TextForms

/// Follows the content of a response to its client, and leads it through a `Spool` if that is slow.
struct Download {
    private enum Pace {
        /// At the client's pace, until the client turns out to be slow; can go to measured.
        case watched
        /// With the bytes that the client has taken meanwhile; can go to watched, spooled.
        case measured(Int)
        case spooled(Spool)
    }

    /// How long the pace of a client is measured.
    static let paceTime: Duration = .milliseconds(250)
    /// Bytes in a second; a disk would not free the application sooner than such a client does.
    private static let fastRate: Double = 50e6
    /// Visitors who never read must not keep the disk busy for those who do.
    private static let maximumDiskLag: Duration = .milliseconds(100)

    /// How long a response without a length is stored; one that takes longer may be endless.
    private static let openEndTime: Duration = .seconds(30)
    /// The beginnings of the types that are live if they have no length.
    ///
    /// Their source drops what a slow viewer misses; a spool would let the viewer fall behind.
    private static let liveTypes: [String] = [
        "multipart/x-mixed-replace", "video/", "audio/", "application/ogg",
    ]

    private var pace: Pace = .watched
    private var storesUntil: ContinuousClock.Instant?
    /// Bytes that the client has got from the transport and has not taken.
    private var unsent: Int = 0

    /// A short response fits into the window, and leaves nothing for an application to wait for.
    init?(watching head: Head) {
        guard head.length.count ?? .max > TransportLimits.shortBytes,
            head.fields["X-Accel-Buffering"] != "no"
        else { return nil }
        if head.length == .chunked {
            let type: String = head.fields[.contentType]?.lowercased() ?? ""
            guard !Self.liveTypes.contains(where: type.hasPrefix) else { return nil }
            storesUntil = .now + Self.openEndTime
        }
    }

    var isSpooled: Bool { if case .spooled = pace { true } else { false } }

    /// Notes content; returns whether the spool has taken it, or else it goes to the client.
    mutating func spools(_ content: borrowing Span<UInt8>) -> Bool {
        guard case .spooled(let spool) = pace else {
            unsent += content.count
            return false
        }
        spool.add(Array(content)[...])
        return true
    }

    /// Returns whether the spool has taken the end, which it reports after its content.
    func spools(end trailers: HeaderFields) -> Bool {
        if case .spooled(let spool) = pace { spool.close(trailers: trailers) }
        return isSpooled
    }

    /// Notes what the client has taken; returns for how many bytes the transport gets room.
    mutating func taken(_ count: Int) -> Int {
        if case .spooled(let spool) = pace {
            spool.want(count)
            return 0
        }
        passed(count)
        unsent = max(0, unsent - count)
        return count
    }

    /// Notes content that has reached the client's socket.
    mutating func passed(_ count: Int) {
        if case .measured(let taken) = pace { pace = .measured(taken + count) }
    }

    /// Returns whether content waits for the client, whose pace is then measured for `paceTime`.
    mutating func beginMeasuring() -> Bool {
        guard case .watched = pace, unsent > 0 else { return false }
        pace = .measured(0)
        return true
    }

    /// Begins to spool if the client is slow; returns for how many bytes the transport gets room.
    mutating func endMeasuring(
        on disk: SpoolDisk,
        listener: @escaping @Sendable (Spool.Event) -> Void
    ) -> Int {
        guard case .measured(let taken) = pace else { return 0 }
        guard unsent > 0, disk.share > 0, !ResponseMemory.shared.isScarce,
            Double(taken) < Self.fastRate * (Self.paceTime / .seconds(1))
        else {
            pace = .watched
            return 0
        }
        let spool = Spool(
            on: disk,
            maximumLag: Self.maximumDiskLag,
            storesUntil: storesUntil,
            listener: listener
        )
        pace = .spooled(spool)
        // One byte brings a block as soon as the client has taken the last.
        spool.want((ResponseMemory.shared.isPlenty ? 2 * SpoolDisk.blockBytes : 1) - unsent)
        return exchange(&unsent, with: 0)
    }
}

/// Stands before the client of a long response, and gives what it is behind to a `Download`.
final class DownloadClient: ClientWrapper {
    let loop: EventLoop
    var client: (any Client)?
    private let disk: SpoolDisk
    private var download: Download?
    /// `nil` after `close`, as is `download`.
    private var exchange: IngressExchange?
    /// By which the spool reaches this object from the disk's thread.
    private var address: LoopAddress?
    /// Bytes that are in the spool.
    private var spooled: Int = 0

    init(
        _ client: any Client,
        _ download: Download,
        of exchange: IngressExchange,
        on disk: SpoolDisk
    ) {
        loop = client.loop
        self.client = client
        self.download = download
        self.exchange = exchange
        self.disk = disk
    }

    var takesDirectContent: Bool {
        download?.isSpooled == false && client?.takesDirectContent == true
    }

    func write(_ content: borrowing Span<UInt8>) {
        guard download?.spools(content) == false else { return spooled += content.count }
        client?.write(content)
        if exchange?.hasWholeBody == true { measure() }
    }

    func passed(_ count: Int) {
        download?.passed(count)
        client?.passed(count)
    }

    /// Notes what the client has taken; returns for how many bytes the transport gets room.
    func taken(_ count: Int) -> Int { download?.taken(count) ?? 0 }

    /// Returns whether the spool has taken the end; the exchange gets it back after the content.
    func spools(end trailers: HeaderFields) -> Bool { download?.spools(end: trailers) == true }

    /// Drops the spool, and returns the bytes that were still in it.
    func close() -> Int {
        (download, exchange, client) = (nil, nil, nil)
        address.take().map(loop.dismiss)
        return spooled
    }

    private func measure() {
        guard download?.beginMeasuring() == true, disk.share > 0 else { return }
        loop.schedule(at: loop.now + Download.paceTime) { [weak self] in self?.judge() }
    }

    private func judge() {
        guard let exchange else { return }
        let address: LoopAddress = address ?? loop.admit(self)
        self.address = address
        let freed: Int? = download?.endMeasuring(on: disk) { event in
            address.post { ($0 as? DownloadClient)?.receive(event) }
        }
        exchange.consume(freed ?? 0)
        measure()
    }

    private func receive(_ event: Spool.Event) {
        guard let exchange else { return }
        switch event {
        case .room(let count): exchange.consume(count)
        case .full: break
        case .content(let content):
            spooled -= content.count
            client?.write(content.span)
        case .end(let trailers): exchange.end(with: trailers)
        case .failed: exchange.refuse(.server(.overloaded))
        }
    }
}
