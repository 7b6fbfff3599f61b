// SPDX-License-Identifier: Apache-2.0

package import Foundation
import Glibc
import TestThreads

/// One request to a port of this machine, on a connection of its own; waits for the answer.
package struct LocalRequest {
    package struct Answer {
        package let status: Int
        package let body: Data

        package func decoded<Body: Decodable>(_: Body.Type = Body.self) throws -> Body {
            try JSONDecoder().decode(Body.self, from: body)
        }
    }

    /// Nobody listens, or the connection broke before the answer was whole.
    package struct Broken: Error {
        let step: String
        /// The system's error; 0 if no call has failed.
        var number: Int32 = errno
    }

    package static func ask(
        _ line: String,
        _ port: UInt16,
        fields: [String] = ["Content-Type: application/json"],
        body: String = "",
        within seconds: Int = 300
    ) throws -> Answer {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }
        var limit = timeval(tv_sec: seconds, tv_usec: 0)
        setsockopt(
            descriptor,
            SOL_SOCKET,
            SO_RCVTIMEO,
            &limit,
            socklen_t(MemoryLayout<timeval>.size)
        )
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        let isConnected = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
        guard isConnected else { throw Broken(step: "connect") }
        let head = [
            "\(line) HTTP/1.1", "Host: localhost", "Connection: close",
            "Content-Length: \(body.utf8.count)",
        ]
        let text = (head + fields).joined(separator: "\r\n") + "\r\n\r\n" + body
        guard send(descriptor, text, text.utf8.count, Int32(MSG_NOSIGNAL)) == text.utf8.count
        else { throw Broken(step: "send") }
        return try answer(in: received(descriptor))
    }

    private static func received(_ descriptor: Int32) throws -> Data {
        var data = Data()
        var piece = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = uninterrupted { recv(descriptor, &piece, piece.count, 0) }
            guard count >= 0 else { throw Broken(step: "receive") }
            if count == 0 { return data }
            data.append(contentsOf: piece.prefix(count))
        }
    }

    private static func answer(in data: Data) throws -> Answer {
        guard let end = data.firstRange(of: Data("\r\n\r\n".utf8)) else {
            throw Broken(step: "head", number: 0)
        }
        let lines = String(decoding: data[..<end.lowerBound], as: UTF8.self)
            .components(separatedBy: "\r\n")
        let body = data[end.upperBound...]
        let length = lines.compactMap { line -> Int? in
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, parts[0].lowercased() == "content-length" else { return nil }
            return Int(parts[1].trimmingCharacters(in: .whitespaces))
        }.first
        let words = lines[0].split(separator: " ")
        // 204 has neither a body nor its length.
        guard words.count > 1, let status = Int(words[1]), status == 204 || length == body.count
        else { throw Broken(step: "body", number: 0) }
        return Answer(status: status, body: Data(body))
    }
}
