// SPDX-License-Identifier: Apache-2.0

// pingd's ping/pong demo with the library: it pings the cluster once, and answers every ping with
// a pong. Beside a pingd that runs with `--bind 127.0.0.1:7946 --ping 3s`:
//
//     export PINGD_KEY=$(pingctl invite | cut -d@ -f1)
//     swift run ping-pong bob 7947 127.0.0.1:7946

import FoundationEssentials
import Glibc
import Logging
import Memberlist

struct Ball: Codable {
    var key: String
    var value: Int
}

@main
struct PingPong {
    static func main() async throws {
        let arguments = CommandLine.arguments
        guard arguments.count >= 3, let port = UInt16(arguments[2]) else {
            print("Usage: ping-pong NAME PORT [ADDRESS-TO-JOIN]...")
            exit(64)
        }
        var settings = NodeSettings(name: arguments[1])
        // The key of the cluster, in base64. Without one, the node does not start.
        let key = ProcessInfo.processInfo.environment["PINGD_KEY"] ?? ""
        if let bytes = Data(base64Encoded: key), !bytes.isEmpty { settings.keys = [Array(bytes)] }
        (settings.bindAddress, settings.bindPort) = ("127.0.0.1", port)
        try await Node.run(settings) { node in
            let balls = node.messages(of: Ball.self)
            print(await node.join(Array(arguments.dropFirst(3))))
            try await node.send(json: Ball(key: "ping", value: 0), to: .everyoneElse)
            for try await ball in balls {
                print(ball)
                let pong = Ball(key: "pong", value: ball.value &+ 1)
                if ball.key == "ping" { try await node.send(json: pong, to: .everyoneElse) }
            }
        }
    }
}
