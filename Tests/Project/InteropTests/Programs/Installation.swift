// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// The peers that `scripts/test --peers` builds, and whether the tests that need a peer run.
enum Installation {
    private static let variables = ProcessInfo.processInfo.environment

    /// The Go peer.
    static let gopeer = variables["PINGD_GOPEER"] ?? Repository.file(".build/gopeer").path

    /// Python with Django, Flask and websockets.
    static let python =
        variables["PINGD_APPLICATIONS"] ?? Repository.file(".build/applications/bin/python").path

    static let gitea = Repository.file(".build/conda/bin/gitea").path
    static let oauth2Proxy = Repository.file(".build/conda/bin/oauth2-proxy").path

    static let hasGoPeer = TestRun.has(gopeer)
    static let hasApplications = TestRun.has("chromium", python)

    /// A file of `scripts/packaging`.
    static func packagingFile(_ name: String) -> String {
        Repository.file("scripts/packaging/" + name).path
    }
}
