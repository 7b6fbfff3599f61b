// SPDX-License-Identifier: Apache-2.0

import CLinux
package import Determinism
import Glibc

/// The time since the boot of the machine, which never goes back (`CLOCK_MONOTONIC`).
package enum MonotonicClock {
    package static var now: Instant {
        Instant(nanoseconds: clinux_clock_nanoseconds(CLOCK_MONOTONIC))
    }
}

/// The time of day, counted from 1970-01-01T00:00:00Z.
///
/// It may jump, so it is not `Comparable`. Order events by `MonotonicClock`.
package struct UnixTime: Sendable {
    package let microseconds: Int64

    package static var now: UnixTime {
        UnixTime(microseconds: clinux_clock_nanoseconds(CLOCK_REALTIME) / 1_000)
    }

    package var milliseconds: Int64 { microseconds / 1_000 }
    package var seconds: Int64 { microseconds / 1_000_000 }
}

/// The machine's other clocks, and the name of its present run.
package enum SystemClock {
    /// Reads a clock such as `CLOCK_BOOTTIME` with clock_gettime(2); `nil` if the system has no
    /// such clock.
    package static func nanoseconds(of clock: Int32) -> Int64? {
        let time = clinux_clock_nanoseconds(clock)
        return time < 0 ? nil : time
    }

    /// Nanoseconds since the machine was started, sleep included (`CLOCK_BOOTTIME`).
    package static var sinceBoot: Int64 { clinux_clock_nanoseconds(CLOCK_BOOTTIME) }

    /// A random number that names the present run of the machine, in which `sinceBoot` counts; 0
    /// without `/proc`.
    package static let boot: UInt64 = {
        let file = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return 0 }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 36)
        let count = read(file, &bytes, bytes.count)
        let digits = bytes.prefix(max(0, count)).filter { $0 != UInt8(ascii: "-") }.prefix(16)
        return UInt64(String(decoding: digits, as: UTF8.self), radix: 16) ?? 0
    }()
}

/// The system's random numbers, fetched in batches, because each fetch costs a system call.
package struct RandomWords: RandomNumberGenerator {
    /// Words of 8 bytes in a batch: 256 bytes are the most that getentropy(3) gives at once.
    private static let batch = 32

    private var words: [UInt64] = []

    package init() {}

    package mutating func next() -> UInt64 {
        if words.isEmpty { refill() }
        return words.removeLast()
    }

    private mutating func refill() {
        words = Array(repeating: 0, count: Self.batch)
        let code = words.withUnsafeMutableBytes { getentropy($0.baseAddress, $0.count) }
        guard code != 0 else { return }
        // getentropy fails only on kernels without it, where Swift reads /dev/urandom.
        var system = SystemRandomNumberGenerator()
        for index in words.indices { words[index] = system.next() }
    }
}

extension ContinuousClock.Instant {
    /// Returns once `isDone` holds, at this instant, or when the task is cancelled.
    ///
    /// It polls, so that requests need not signal their end to a shutdown that seldom happens.
    package func wait<Failure>(
        every pause: Duration = .milliseconds(10),
        until isDone: () async throws(Failure) -> Bool
    ) async throws(Failure) {
        while try await !isDone(), .now < self {
            guard (try? await Task.sleep(for: pause)) != nil else { return }
        }
    }
}
