// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// What systemd says of the units in `scripts/packaging`.
    @Suite(.enabled(if: TestRun.has("systemd-analyze")))
    struct UnitFileTests {
        private static let packaging = Repository.file("scripts/packaging")

        @Test func `systemd accepts the units`() throws {
            let folder = try Temporary.folder().path
            let units = ["pingd.service", "pingd-retry.service", "pingd.socket"]
            for unit in units {
                // The program is not installed here, and systemd looks whether it is there.
                let text = try String(
                    contentsOf: Self.packaging.appendingPathComponent(unit),
                    encoding: .utf8
                ).replacingOccurrences(of: "/usr/bin/pingd", with: TestProgram("pingd").path)
                try text.write(toFile: "\(folder)/\(unit)", atomically: true, encoding: .utf8)
            }
            let verified = try TestProgram(installed: "systemd-analyze").run(
                ["verify"] + units.map { "\(folder)/\($0)" }
            )
            #expect(verified.status == 0)
            #expect(verified.errors == "")
            #expect(verified.output == "")
        }
    }
}
