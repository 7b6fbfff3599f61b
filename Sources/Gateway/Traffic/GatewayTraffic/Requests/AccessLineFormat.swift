// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import TextForms

/// What a line of the access log says; a record is made only while the log is on.
struct AccessRecord {
    enum Subject {
        case request(Request, at: SiteView?)
        case refusedStream(RefusedStream)
        case connection(from: SocketAddress)
    }

    let subject: Subject
    let outcome: RequestOutcome
}

/// Writes the lines of the access log (docs/operate/monitoring.md).
///
/// A line has only printable ASCII, so a visitor's text cannot control a terminal.
struct AccessLineFormat: Sendable {
    /// Bytes of a line without its texts, and of each text; together less than a pipe's 4,096.
    private static let frameBytes: Int = 496
    private static let textBytes: Int = 256
    private static let nameBytes: Int = 128
    private static let reasonBytes: Int = 384
    private static let pathBytes: Int = 1_024
    static let lineBytes: Int =
        frameBytes + 5 * textBytes + 4 * nameBytes + 2 * reasonBytes + pathBytes

    private var time: (clock: Int64, text: String) = (-1, "")
    /// Lines are put together here, because each append to an array calls the runtime.
    private var scratch: [UInt8] = Array(repeating: 0, count: lineBytes)

    /// `clock` is in milliseconds since 1970.
    mutating func append(_ record: AccessRecord, at clock: Int64, to bytes: inout [UInt8]) {
        if clock != time.clock { time = (clock, Timestamp.rfc3339(unixMilliseconds: clock)) }
        let at: String = time.text
        scratch.withUnsafeMutableBufferPointer { buffer in
            var line = ShortText(buffer: buffer)
            Self.put(#"{"time":""#, at, &line)
            Self.put(record.subject, &line)
            Self.put(record.outcome, &line)
            line.put("}\n")
            bytes.append(contentsOf: line.written)
        }
    }

    private static func put(_ subject: AccessRecord.Subject, _ line: inout ShortText) {
        switch subject {
        case .request(let request, let site):
            let client: String = site?.forwardedClient(of: request) ?? host(request.client)
            put(#","client":""#, client, &line, limit: nameBytes)
            put(#","scheme":""#, request.scheme, &line, limit: nameBytes)
            if request.isHTTP2 { line.put(#","protocol":"HTTP/2""#) }
            put(#","host":""#, request.fields[.host], &line)
            put(#","method":""#, request.method.name, &line)
            put(#","path":""#, request.rawPath, &line, limit: pathBytes)
            put(#","requestId":""#, request.id, &line)
        case .refusedStream(let stream):
            put(#","client":""#, host(stream.client), &line, limit: nameBytes)
            line.put(#","scheme":"https","protocol":"HTTP/2""#)
            put(#","host":""#, stream.request.host, &line)
            put(#","method":""#, stream.request.method, &line)
            put(#","path":""#, stream.request.path, &line, limit: pathBytes)
        case .connection(let client):
            put(#","client":""#, host(client), &line, limit: nameBytes)
            line.put(#","scheme":"tcp""#)
        }
    }

    private static func put(_ outcome: RequestOutcome, _ line: inout ShortText) {
        put(#","service":""#, outcome.service?.key.service.text, &line, limit: nameBytes)
        put(#","member":""#, outcome.instance?.key.instance?.member, &line)
        put(#","instance":""#, outcome.instance?.key.instance?.id?.text, &line, limit: nameBytes)
        put(#","status":"#, number: outcome.status, &line)
        put(#","error":""#, outcome.words.error, &line)
        put(#","clientEnd":""#, outcome.departure?.rawValue, &line)
        put(#","reason":""#, outcome.words.reason?.sentence, &line, limit: reasonBytes)
        put(#","repeatedAfter":""#, outcome.words.retriedAfter, &line, limit: reasonBytes)
        put(#","attempts":"#, number: outcome.attempts, &line)
        if let at = outcome.response?.at {
            put(#","responseMs":"#, time: at - outcome.start, &line)
        }
        put(#","durationMs":"#, time: MonotonicClock.now - outcome.start, &line)
        put(#","bytesIn":"#, number: outcome.bytesIn, &line)
        put(#","bytesOut":"#, number: outcome.bytesOut, &line)
    }

    private static func host(_ address: SocketAddress) -> String {
        if case .unix = address { "unix" } else { address.unmapped.host }
    }

    private static func put(_ key: StaticString, number: Int?, _ line: inout ShortText) {
        guard let number else { return }
        line.put(key)
        line.put(digitsOf: UInt64(clamping: number))
    }

    private static func put(_ key: StaticString, time: Duration, _ line: inout ShortText) {
        let (whole, fraction): (UInt64, UInt64) = UInt64(clamping: time.nanoseconds / 1_000)
            .quotientAndRemainder(dividingBy: 1_000)
        line.put(key)
        line.put(digitsOf: whole)
        line.put(fraction < 10 ? ".00" : fraction < 100 ? ".0" : ".")
        line.put(digitsOf: fraction)
    }

    /// Writes a text and its closing quotation mark; one that needs more than `limit` ends in `…`.
    private static func put(
        _ key: StaticString,
        _ text: String?,
        _ line: inout ShortText,
        limit: Int = textBytes
    ) {
        guard var text else { return }
        line.put(key)
        let isWritten: Bool = text.withUTF8 { bytes in
            guard bytes.count <= limit, bytes.allSatisfy(isPlain) else { return false }
            line.put(bytes: bytes)
            return true
        }
        if !isWritten { escape(text, &line, limit: limit) }
        line.put("\"")
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        byte >= 0x20 && byte < 0x7F && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
    }

    private static func escape(_ text: String, _ line: inout ShortText, limit: Int) {
        // A surrogate pair and the ellipsis take six bytes for each of their three units.
        let end: Int = line.written.count + limit - 18
        for scalar in text.unicodeScalars {
            guard line.written.count <= end else { return line.put(#"\u2026"#) }
            if scalar.isASCII, isPlain(UInt8(ascii: scalar)) {
                line.put(byte: UInt8(ascii: scalar))
                continue
            }
            guard scalar != "\"" else {
                line.put(#"\""#)
                continue
            }
            for unit in scalar.utf16 {
                line.put(#"\u"#)
                for shift in stride(from: 12, through: 0, by: -4) {
                    let digit = UInt8(unit >> shift & 0xF)
                    line.put(byte: digit < 10 ? 0x30 + digit : 0x57 + digit)
                }
            }
        }
    }
}
