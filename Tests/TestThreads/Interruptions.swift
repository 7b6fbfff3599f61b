// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Repeats a system call for as long as signals interrupt it.
///
/// Linux does not restart a call on a socket that has a timeout (signal(7)). Even an ignored
/// `SIGCHLD` can interrupt it: if one test's program ends while another one's is being started.
@discardableResult
package func uninterrupted<Count: BinaryInteger>(_ call: () -> Count) -> Count {
    while true {
        let result = call()
        guard result < 0, errno == EINTR else { return result }
    }
}
