// SPDX-License-Identifier: Apache-2.0

import TestSupport

extension ScriptedServer {
    /// An application that answers GET with as many zeros as its path says, and PUT with the number
    /// of bytes that came.
    ///
    /// It holds neither body in memory.
    static func bodies() throws -> ScriptedServer {
        try ScriptedServer { peer, _ in
            let lines = try peer.head().split(separator: "\r\n")
            let words = lines[0].split(separator: " ")
            let head = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: "
            if words[0] == "GET", let count = Int(words[1].dropFirst()) {
                try peer.send("\(head)\(count)\r\n\r\n")
                let zeros = [UInt8](repeating: 0, count: 65_536)
                for sent in stride(from: 0, to: count, by: zeros.count) {
                    try peer.send(Array(zeros.prefix(count - sent)))
                }
            } else {
                let field = lines.first { $0.lowercased().hasPrefix("content-length: ") }
                let length = field.flatMap { Int($0.dropFirst(16)) } ?? 0
                var came = 0
                while came < length, case let piece = try peer.receive(), !piece.isEmpty {
                    came += piece.count
                }
                try peer.send("\(head)\("\(came)".count)\r\n\r\n\(came)")
            }
        }
    }
}
