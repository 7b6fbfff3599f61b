// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Synchronization
import TLS
import TestSupport

/// A normal client beside the others: asks for the members again and again on one connection, and
/// remembers whether it was answered.
final class Witness: Sendable {
    private struct State {
        var answered = 0
        var complaint: String?
        var isOver = false
        var hasEnded = false
    }

    private let state = Watched(State())

    /// Begins, on a thread of its own.
    init(of address: String, trust: ServerTrust? = nil) {
        Thread.detachNewThread { [state] in
            do {
                let client = try TestConnection(address, trust: trust)
                while !state.value.isOver {
                    try client.send("GET /members HTTP/1.1\r\nHost: localhost\r\n\r\n")
                    let asked = ContinuousClock.now
                    let response = try client.response()
                    guard response.status == 200, response.body.hasSuffix("}\n"),
                        asked.duration(to: .now) < .seconds(20)
                    else {
                        throw TestFailure("after \(asked.duration(to: .now)): \(response.body)")
                    }
                    state.update { $0.answered += 1 }
                    pause(for: .milliseconds(2))
                }
            } catch {
                state.update { $0.complaint = "\(error)" }
            }
            state.update { $0.hasEnded = true }
        }
    }

    /// How often it was answered.
    var answered: Int { state.value.answered }

    /// What it has to complain of, if anything.
    var complaint: String? { state.value.complaint }

    /// Ends it, and waits until it has.
    func end() throws {
        state.update { $0.isOver = true }
        try eventually("the witness to end") { state.value.hasEnded }
    }
}
