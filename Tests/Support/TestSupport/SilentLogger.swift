// SPDX-License-Identifier: Apache-2.0

package import Logging

extension Logger {
    /// Drops every message.
    package static var silent: Logger { Logger(label: "test") { _ in SwiftLogNoOpLogHandler() } }
}
