// SPDX-License-Identifier: Apache-2.0

import Determinism
import TextForms

/// Reads the responses of a `ClientConnection` from bytes that arrive in any pieces.
///
/// A head and its content are read where they lie. Only the beginning of a head, or of a line
/// between two chunks, is kept for the next bytes.
final class ResponseReader {
    private let limits: HTTPLimits
    private let headLimits: HeadLimits
    private let interimLimit: Int
    private var parser = HeadParser()
    private var decoder = BodyDecoder(.none)
    private(set) var unparsed: [UInt8] = []
    private var isToHead: Bool = false
    /// The other protocols that the request asks for.
    private var upgradeOffer: UpgradeOffer?
    /// The interim responses of the second that ends at `interimEnd`.
    private var interimCount: Int = 0
    private var interimEnd: Instant = .origin
    /// `nil` until the final head has come.
    private(set) var framing: ResponseFraming?
    /// Whether bytes have followed the response.
    private(set) var hasSurplus: Bool = false
    /// What has ended the reading.
    private(set) var fault: ResponseFault?

    init(_ limits: ClientLimits) {
        self.limits = limits.parsing
        headLimits = HeadLimits(self.limits)
        interimLimit = limits.interimResponses
    }

    /// Expects the response to `request`; the last one must have been complete, without surplus.
    func expect(_ request: Head) {
        isToHead = request.method == .head
        upgradeOffer = request.fields[.upgrade].flatMap { UpgradeOffer($0) }
        (interimCount, framing) = (0, nil)
    }

    var isComplete: Bool { framing != nil && decoder.isComplete }

    /// How many of the next bytes are content, without framing between them.
    var contentAhead: Int { framing != nil && fault == nil ? decoder.contentAhead : 0 }

    /// Counts bytes of `contentAhead` that were read elsewhere.
    func pass(_ count: Int) { decoder.pass(count) }

    func takeTrailers() -> HeaderFields {
        decoder.trailers.isEmpty ? HeaderFields() : exchange(&decoder, with: .init(.none)).trailers
    }

    /// Hands over each head with the length of its body, and then lends the content.
    func read(
        _ bytes: borrowing Span<UInt8>,
        at now: Instant,
        head takeHead: (Head, BodyLength?) -> Void,
        content takeContent: (borrowing Span<UInt8>) -> Void
    ) {
        guard fault == nil else { return }
        guard !unparsed.isEmpty else {
            let count: Int = parse(bytes, at: now, takeHead, takeContent)
            if count < bytes.count { unparsed = Array(bytes.extracting(count...)) }
            return
        }
        var all: [UInt8] = exchange(&unparsed, with: [])
        all.append(contentsOf: bytes)
        let count: Int = parse(all.span, at: now, takeHead, takeContent)
        if count < all.count { unparsed = count == 0 ? all : Array(all[count...]) }
    }

    /// Returns how many bytes need not be handed in again.
    private func parse(
        _ bytes: borrowing Span<UInt8>,
        at now: Instant,
        _ takeHead: (Head, BodyLength?) -> Void,
        _ takeContent: (borrowing Span<UInt8>) -> Void
    ) -> Int {
        var index: Int = 0
        do throws(ResponseFault) {
            while case .none = framing {
                guard
                    let (head, found, count) = try parser.response(
                        in: bytes.extracting(index...),
                        isToHead: isToHead,
                        headLimits
                    )
                else { return index }
                index += count
                try begin(head, found, at: now)
                let body: BodyLength? = head.status.code < 200 ? BodyLength.none : found.body
                takeHead(head, body)
            }
            index += try readBody(bytes.extracting(index...), takeContent)
        } catch {
            fault = error
            return bytes.count
        }
        guard decoder.isComplete else { return index }
        if index < bytes.count { hasSurplus = true }
        return bytes.count
    }

    private func begin(_ head: Head, _ found: ResponseFraming, at now: Instant)
        throws(ResponseFault)
    {
        if head.status.code >= 200 {
            framing = found
            decoder = found.body.map { BodyDecoder($0, keepsTrailers: true) } ?? .untilClose
        } else if head.status == .switchingProtocols {
            // The bytes of another protocol follow (RFC 9110 §7.8).
            guard upgradeOffer?.isAccepted(by: head.fields) == true else { throw .upgrade }
            (framing, decoder) = (.untilClose, .untilClose)
        } else {
            if now >= interimEnd { interimCount = 0 }
            if interimCount == 0 { interimEnd = now + .seconds(1) }
            interimCount += 1
            guard interimCount <= interimLimit else { throw .interimResponses(limit: interimLimit) }
        }
    }

    /// Joins the chunks of one read, so that many small ones go on as one piece.
    private func readBody(
        _ bytes: borrowing Span<UInt8>,
        _ take: (borrowing Span<UInt8>) -> Void
    ) throws(ResponseFault) -> Int {
        let ahead: Int = min(decoder.contentAhead, bytes.count)
        if ahead > 0 {
            decoder.pass(ahead)
            take(bytes.extracting(first: ahead))
        }
        guard ahead < bytes.count else { return ahead }
        // The content before a fault goes on too.
        defer { if case let joined = decoder.takeBody(), !joined.isEmpty { take(joined.span) } }
        do throws(HTTPFault) {
            return try ahead + decoder.advance(bytes.extracting(ahead...), limits)
        } catch {
            throw ResponseFault(error)
        }
    }
}
