// SPDX-License-Identifier: Apache-2.0

import HTTP1

/// The first bytes of a balancer's connection.
enum ProxyHeaderProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let bytes: [UInt8] = Array(input)
        let whole: ProxyHeader.Reading = ProxyHeader.read(bytes)
        try hold(whole != .incomplete || bytes.count < ProxyHeader.maximumBytes, "the limit holds")
        for count in 0..<min(bytes.count, 300) {
            let part: ProxyHeader.Reading = ProxyHeader.read(Array(bytes[..<count]))
            try hold(part == .incomplete || part == whole, "later bytes change no result")
        }
        guard case .complete(let header) = whole else { return }
        try hold(header.length <= min(bytes.count, ProxyHeader.maximumBytes), "it has arrived")
        try hold(
            ProxyHeader.read(Array(bytes[..<header.length])) == whole,
            "it needs no more bytes"
        )
        try hold(
            ProxyHeader.read(Array(bytes[..<(header.length - 1)])) == .incomplete,
            "it needs all its bytes"
        )
        guard let client = header.client else { return }
        guard case .complete(let again) = ProxyHeader.read(Array(line(of: client).utf8)) else {
            return try hold(false, "the client can be written as a line")
        }
        try hold(again.client == client, "the line names the same client")
    }

    private static func line(of client: ProxyHeader.Client) -> String {
        switch client {
        case .ipv4(let address, let port):
            let numbers: [String] = [24, 16, 8, 0].map { String(address >> $0 & 255) }
            return "PROXY TCP4 \(numbers.joined(separator: ".")) 0.0.0.0 \(port) 1\r\n"
        case .ipv6(let high, let low, let port):
            let groups: [String] = [high, low].flatMap { half in
                [48, 32, 16, 0].map { String(half >> $0 & 0xFFFF, radix: 16) }
            }
            return "PROXY TCP6 \(groups.joined(separator: ":")) :: \(port) 1\r\n"
        }
    }
}
