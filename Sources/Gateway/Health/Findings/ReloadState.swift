// SPDX-License-Identifier: Apache-2.0

/// Whether a node runs with what its files say, as far as it has read them.
///
/// The daemon changes it; the gauges and `NodeFacts` read it.
package struct ReloadState: Sendable {
    /// Whether the settings that were not loaded have a guard of a site that is not in force.
    package private(set) var lacksGuard: Bool = false
    /// Whether the last reload has read settings that only a restart applies.
    package var needsRestart: Bool = false
    /// Why each password file was not loaded, by its path.
    package var passwordFailures: [String: String] = [:]
    private var settingsFailure: String?

    package init() {}

    /// Why a setting, certificate or password file was not loaded, without a full stop.
    package var failure: String? { settingsFailure ?? passwordFailures.values.min() }

    /// Notes the end of a start or a reload, which reads the password files too.
    ///
    /// - `hasNewGuard`: whether the files have a guard that the node does not run with.
    package mutating func finish(failure: String?, hasNewGuard: Bool = false) {
        settingsFailure = failure
        lacksGuard = failure != nil && hasNewGuard
        if failure == nil { passwordFailures = [:] }
    }
}
