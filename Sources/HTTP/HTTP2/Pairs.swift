// SPDX-License-Identifier: Apache-2.0

import CNGHTTP2
import HTTP1
import TextForms

/// Lists fields as libnghttp2 takes them, which copies their bytes, and puts names in lower case.
struct Pairs {
    typealias Bytes = UnsafeBufferPointer<UInt8>
    typealias Submit = (UnsafeBufferPointer<nghttp2_nv>) -> Int32

    private let room: UnsafeMutableBufferPointer<nghttp2_nv>
    private var count: Int = 0

    static func of(_ trailers: HeaderFields, _ submit: Submit) {
        make(trailers.count) { pairs in
            trailers.forEachFieldOfHTTP2 { pairs.add($0, $1) }
            withExtendedLifetime(trailers) { pairs.submit(submit) }
        }
    }

    static func ofContinue(_ submit: Submit) {
        make(1) { pairs in
            pairs.add(":status", bytes("100"))
            pairs.submit(submit)
        }
    }

    /// `length` is `nil` if it is not known.
    static func of(_ response: ServerResponse, length: Int?, _ submit: Submit) {
        var id: String = response.requestID ?? ""
        id.withUTF8 { id in
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 2 * ShortText.digitLimit) {
                room in
                var digits = ShortText(buffer: room)
                digits.put(digitsOf: UInt64(response.status.code))
                let status: Bytes = digits.written
                if let length, response.status.allowsContent {
                    digits.put(digitsOf: UInt64(clamping: length))
                }
                let length = Bytes(rebasing: digits.written[status.count...])
                make(response.fields.count + 4) { pairs in
                    pairs.add(":status", status)
                    response.forEachFieldOfHTTP2 { pairs.add($0, $1) }
                    // Each ID would push fields that recur out of HPACK's table.
                    if !id.isEmpty { pairs.add("x-request-id", id, NGHTTP2_NV_FLAG_NO_INDEX) }
                    if !length.isEmpty { pairs.add("content-length", length) }
                    withExtendedLifetime(response) { pairs.submit(submit) }
                }
            }
        }
    }

    private static func make(_ capacity: Int, _ body: (inout Pairs) -> Void) {
        withUnsafeTemporaryAllocation(of: nghttp2_nv.self, capacity: capacity) { room in
            var pairs = Pairs(room: room)
            body(&pairs)
        }
    }

    private static func bytes(_ text: StaticString) -> Bytes {
        Bytes(start: text.utf8Start, count: text.utf8CodeUnitCount)
    }

    /// The bytes must stay where they are until `submit`.
    private mutating func add(_ name: borrowing Span<UInt8>, _ value: borrowing Span<UInt8>) {
        name.withUnsafeBufferPointer { name in value.withUnsafeBufferPointer { add(name, $0) } }
    }

    private mutating func add(
        _ name: StaticString,
        _ value: Bytes,
        _ flag: nghttp2_nv_flag = NGHTTP2_NV_FLAG_NONE
    ) {
        add(Self.bytes(name), value, flag)
    }

    private mutating func add(
        _ name: Bytes,
        _ value: Bytes,
        _ flag: nghttp2_nv_flag = NGHTTP2_NV_FLAG_NONE
    ) {
        precondition(count < room.count, "more fields than were counted")
        room[count] = nghttp2_nv(
            name: UnsafeMutablePointer(mutating: name.baseAddress),
            value: UnsafeMutablePointer(mutating: value.baseAddress),
            namelen: name.count,
            valuelen: value.count,
            flags: UInt8(flag.rawValue)
        )
        count += 1
    }

    private func submit(_ submit: Submit) {
        _ = submit(UnsafeBufferPointer(rebasing: room[..<count]))
    }
}
