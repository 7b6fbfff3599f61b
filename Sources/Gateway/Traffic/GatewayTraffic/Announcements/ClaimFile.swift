// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import Glibc
package import Logging
package import Reactor
import ServiceRouting
import Synchronization
import Terminal

/// Keeps a gateway's `HostnameClaims` in the data directory, beside its certificates.
package final class ClaimFile: Sendable {
    private static let limitBytes: Int = 1 << 20
    private static let retryTime: Duration = .seconds(10)

    /// What the file had at the start.
    let found: HostnameClaims
    private let path: String
    private let logger: Logger
    private let unsaved = Mutex<HostnameClaims?>(nil)
    private let thread = BlockingPool(name: "hostnames")
    private let alarm = Alarm()

    /// Fails if the file cannot be read: without it, a later service could take a hostname.
    package init(at path: String, logger: Logger) throws(Errno) {
        self.path = path
        self.logger = logger
        do {
            let bytes: [UInt8] = try InputFile.read(path, limitBytes: Self.limitBytes)
            found = HostnameClaims(text: String(decoding: bytes, as: UTF8.self))
        } catch .unreadable(let code) {
            guard code == ENOENT else { throw Errno(code: code) }
            found = HostnameClaims()
        } catch {
            throw Errno(code: EFBIG)
        }
    }

    /// Writes in the background, and tries again until that succeeds.
    func save(_ claims: HostnameClaims) {
        unsaved.withLock { $0 = claims }
        thread.run { self.write() }
    }

    /// Waits a moment for the writes so far.
    func flush() async {
        _ = await Waiter<Void>.value(within: .seconds(1)) { done in thread.run { done(()) } }
    }

    private func write() {
        guard let claims = unsaved.withLock({ $0.take() }) else { return }
        do {
            try OutputFile.replace(path, with: Array(claims.lines.map { $0 + "\n" }.joined().utf8))
        } catch {
            logger.warning(
                "the announced hostnames are not stored",
                metadata: ["file": "\(path)", "reason": "\(Errno(code: error.errno))"]
            )
            unsaved.withLock { $0 = $0 ?? claims }
            alarm.set(to: MonotonicClock.now + Self.retryTime) { [weak self] in
                if let self { thread.run { self.write() } }
            }
        }
    }
}
