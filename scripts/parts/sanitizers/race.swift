// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization

/// Counts in four threads, so that `scripts/test` can check the thread sanitizer.
///
/// With the argument `race`, the threads hold different locks; otherwise they contend for one.
enum Counter {
    nonisolated(unsafe) static var count: Int = 0
    static let shared: Mutex<Int> = Mutex(0)

    static func count(holding mutex: borrowing Mutex<Int>) {
        for _ in 0..<100 {
            mutex.withLock { _ in
                count += 1
                usleep(100)
            }
        }
    }
}

func work(_ isRacing: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    let own: Mutex<Int> = Mutex(0)
    if isRacing == nil {
        Counter.count(holding: Counter.shared)
    } else {
        Counter.count(holding: own)
    }
    return nil
}

let isRacing = UnsafeMutableRawPointer(bitPattern: CommandLine.arguments.last == "race" ? 1 : 0)
var threads: [pthread_t] = [0, 0, 0, 0]
for index in threads.indices { pthread_create(&threads[index], nil, work, isRacing) }
for thread in threads { pthread_join(thread, nil) }
