// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPClient
import Reactor

/// Answers one request from a `Folder`, in the calls that a connection to an application makes.
///
/// It stays on the request's loop, and takes there what the kernel has cached. For all else it
/// gives one job at a time to a disk thread. Any call to the listener may cancel it.
final class FolderTransport: Transport, TurnHandler, DeadlineHandler {
    /// Bytes of the pieces that the listener gets; each fits into a frame of a lane.
    private static let pieceBytes: Int = ProxyFrameSender.largestPiece - ProxyFrameWriter.overhead
    /// Bytes that go the ordinary way if a socket is full, so that the client waits for room.
    private static let probeBytes: Int = 4 << 10

    private let request: Head
    private let folder: Folder
    private let loop: EventLoop
    /// How long the disk may take, unless the request has its own time.
    private let timeout: Duration
    /// `nil` after the last call, and once it is cancelled.
    private var listener: (any UpstreamListener)?
    /// `nil` unless the response has begun, with a long file.
    private var body: FileBody?
    /// What is still to be sent of a long file that is in memory.
    private var rest: ArraySlice<UInt8> = []
    /// The file of which `rest` is a part; it counts as memory while a response has it.
    private var compressed: CompressedFile?
    /// Bytes that were delivered and not consumed.
    private var unconsumed: Int = 0
    private var readAhead = ReadAhead()
    /// `nil` unless a disk thread has a job.
    private var job: (address: LoopAddress, timer: TimerID)?
    private var isScheduled: Bool = false

    /// The listener is not called from within this call.
    init(
        _ request: Head,
        at folder: Folder,
        timeout: Duration,
        on loop: EventLoop,
        for listener: any UpstreamListener
    ) {
        self.request = request
        self.folder = folder
        self.timeout = timeout
        self.loop = loop
        self.listener = listener
        loop.atEndOfTurn(for: self)
    }

    // MARK: Transport

    // A request's body is dropped.
    var held: Int { 0 }
    var hasDelivered: Bool { true }
    var requestSocket: Int32? { nil }

    func write(_ content: [UInt8]) {}
    func passed(_ count: Int) {}
    func finish(trailers: HeaderFields) {}

    func consume(_ count: Int) {
        unconsumed -= min(count, unconsumed)
        readAhead.noteTaken(count, at: loop.now)
        goOn()
    }

    func cancel() {
        listener = nil
        (body, rest, compressed) = (nil, [], nil)
        endJob()
    }

    // MARK: The head

    func turnEnds() {
        guard listener != nil else { return }
        guard request.method == .get || request.method == .head else {
            return send(FileReply(.methodNotAllowed, to: request, adding: ("Allow", "GET, HEAD")))
        }
        let search = FolderSearch(request)
        if let outcome = folder.findCached(search, at: loop.now) { return receive(outcome) }
        let job: BlockingPool.Job = makeJob { [folder] in
            let outcome: Folder.Outcome = folder.find(search)
            return { $0.receive(outcome) }
        }
        if !folder.disk.threads.offer(for: folder.disk.path, job) { fail(.overloaded) }
    }

    private func receive(_ outcome: Folder.Outcome) {
        switch outcome {
        case .file(let file, let path, .errorPage):
            let reply = FileReply(missing: request, file.version, type: MediaType.of(path))
            send(reply, from: file)
        case .file(let file, let path, let role):
            send(file, at: path, isFallback: role == .fallback)
        case .redirect: send(FileReply(redirecting: request))
        case .status(let status): send(FileReply(status, to: request))
        case .failed(let error): fail(error)
        }
    }

    private func send(_ file: FoundFile, at path: FolderPath, isFallback: Bool) {
        let reply = FileReply(
            file.version,
            FolderLoop.of(loop).validators(of: file.version),
            type: MediaType.of(path),
            coding: file.coding,
            isFallback: isFallback,
            to: request
        )
        send(reply, from: reply.text.isEmpty ? file : nil)
    }

    private func send(_ reply: FileReply, from found: FoundFile? = nil) {
        let range: Range<Int> = reply.range
        listener?.upstreamSent(reply.head, body: range.isEmpty ? .some(.none) : .bytes(range.count))
        guard !range.isEmpty, listener != nil else { return end() }
        guard let found else { return send(reply.text[range]) }
        switch found.content {
        case .bytes(let bytes): rest = bytes[range]
        case .compressed(let file): (rest, compressed) = (file.bytes[range], file)
        case .open(let file): body = FileBody(range, of: file, found.version)
        case .closed: return fail(.closed)
        }
        if body == nil, range.count <= TransportLimits.shortBytes { return send(rest) }
        // sendfile needs a socket that has taken the head.
        if body?.isDirect == true { listener?.flush() } else { listener?.releaseHead() }
        sendContent()
        if job != nil { listener?.flush() }
    }

    private func send(_ whole: ArraySlice<UInt8>) {
        listener?.upstreamSent(whole.span)
        end()
    }

    // MARK: A long file

    private var hasMore: Bool { !rest.isEmpty || body?.rest.isEmpty == false }

    /// Goes on in the next turn; at the end of this one, a fast client would keep the loop.
    private func goOn() {
        guard hasMore, !exchange(&isScheduled, with: true) else { return }
        _ = loop.schedule(at: loop.now, for: self)
    }

    func deadlineHasCome() {
        isScheduled = false
        sendContent()
    }

    private func sendContent() {
        guard job == nil, let listener, hasMore else { return }
        // A client with its own socket takes a piece without a copy, if none waits before it.
        let room: Int = readAhead.window() - unconsumed
        guard unconsumed == 0 || room >= Self.pieceBytes && !listener.takesDirectContent else {
            return
        }
        guard let isDirect = body?.isDirect else {
            let piece: ArraySlice<UInt8> = rest.prefix(room)
            rest = rest.dropFirst(piece.count)
            return deliver(piece.span)
        }
        guard isDirect, let socket = listener.responseSocket else { return read(atMost: room) }
        if let stretch = body?.stretchToLoad(at: loop.now) { return load(stretch) }
        guard let (count, isWhole) = body?.send(to: socket) else { return }
        if count > 0 { listener.upstreamPassed(count) }
        if isWhole { endStep() } else { read(atMost: Self.probeBytes) }
    }

    private func load(_ stretch: Range<Int>) {
        guard let body else { return }
        let job: BlockingPool.Job = makeJob {
            let count: Int = FileBody.load(stretch, of: body.file)
            guard body.isUnchanged else { return { $0.fail(.closed) } }
            return {
                $0.body?.noteLoaded(count, at: $0.loop.now)
                $0.sendContent()
            }
        }
        folder.disk.run(job)
    }

    private func read(atMost limit: Int) {
        guard let body else { return }
        let (file, range): (OpenFile, Range<Int>) = (body.file, body.rest.prefix(limit))
        let buffer: UnsafeMutableBufferPointer<UInt8> = FolderLoop.of(loop).buffer
        let count: Int = file.system.readCached(range, of: file.number, into: buffer.baseAddress)
        if count > 0 {
            guard body.isUnchanged else { return fail(.closed) }
            let filled = UnsafeBufferPointer<UInt8>(rebasing: buffer[..<count])
            return deliver(filled.span)
        }
        // Thousands of such jobs may wait, and none is counted until its bytes are delivered.
        ResponseMemory.shared.add(range.count)
        let job: BlockingPool.Job = makeJob {
            defer { ResponseMemory.shared.add(-range.count) }
            let bytes: [UInt8] = withExtendedLifetime(file) {
                OpenFile.read(range, of: file.number)
            }
            guard body.isUnchanged else { return { $0.fail(.closed) } }
            return { $0.deliver(bytes.span) }
        }
        folder.disk.run(job)
    }

    /// No content means that the file has shrunk, or cannot be read.
    private func deliver(_ content: borrowing Span<UInt8>) {
        guard !content.isEmpty else { return fail(.closed) }
        body?.advance(by: content.count)
        unconsumed += content.count
        // A client with its own socket makes a system call for each piece.
        let step: Int = listener?.takesDirectContent == true ? content.count : Self.pieceBytes
        for start in stride(from: 0, to: content.count, by: step) {
            let end: Int = min(start + step, content.count)
            listener?.upstreamSent(content.extracting(start..<end))
        }
        endStep()
    }

    private func endStep() {
        guard hasMore else { return end() }
        listener?.flush()
        goOn()
    }

    // MARK: Jobs, and the end

    /// Makes a job of `work`, whose result runs on the loop unless the attempt is over by then.
    private func makeJob(_ work: @escaping @Sendable () -> @Sendable (FolderTransport) -> Void)
        -> BlockingPool.Job
    {
        let address: LoopAddress = loop.admit(self)
        let timer: TimerID = loop.schedule(at: loop.now + (request.timeout ?? timeout)) { [self] in
            fail(body == nil ? .headTimeout : .bodyTimeout)
        }
        job = (address, timer)
        return {
            let result: @Sendable (FolderTransport) -> Void = work()
            address.post { object in
                guard let transport = object as? FolderTransport else { return }
                transport.endJob()
                result(transport)
            }
        }
    }

    private func endJob() {
        guard let (address, timer) = job.take() else { return }
        loop.cancel(timer)
        loop.dismiss(address)
    }

    private func end() {
        let last: (any UpstreamListener)? = listener
        cancel()
        last?.upstreamEnded(trailers: HeaderFields())
    }

    private func fail(_ error: UpstreamError) {
        let last: (any UpstreamListener)? = listener
        cancel()
        last?.upstreamFailed(error, isInHead: false)
    }
}

/// What the `FolderTransport`s of one loop share.
private final class FolderLoop: LoopGuest {
    /// The most entries of `known`, which then begins anew.
    private static let knownLimit: Int = 1_024

    /// Holds content only within one call.
    ///
    /// It begins a page: 16 bytes further, as malloc(3) has it, AMD's processors copy slowly.
    let buffer: UnsafeMutableBufferPointer<UInt8> =
        UnsafeMutableRawBufferPointer
        .allocate(byteCount: ReadAhead.largest, alignment: 4_096).bindMemory(to: UInt8.self)
    /// By the digest; writing a date takes longer than reading a short file.
    private var known: [UInt64: FileValidators] = [:]

    deinit { buffer.deallocate() }

    static func of(_ loop: EventLoop) -> FolderLoop {
        if let shared = loop.guest(FolderLoop.self) { return shared }
        let shared = FolderLoop()
        loop.host(shared)
        return shared
    }

    func validators(of version: FileVersion) -> FileValidators {
        if let found = known[version.digest] { return found }
        if known.count == Self.knownLimit { known.removeAll(keepingCapacity: true) }
        let made = FileValidators(version)
        known[version.digest] = made
        return made
    }

    func loopEnds() {}
}
