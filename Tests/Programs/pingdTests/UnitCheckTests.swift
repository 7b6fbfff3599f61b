// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `--check-config` judges the files of `pingd.service` as that unit would start with them.
@Suite(.scoped) struct UnitCheckTests {
    @Test(.enabled(if: geteuid() == 0, "needs root"))
    func `the unit's file needs no data directory, and any other file does`() throws {
        let folder = Temporary.path()
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let settings = """
            public-listen: ["\(TestPort.address())", "https://\(TestPort.address())"]
            public-acme: ops@pingd.test
            service: {shop: "http://127.0.0.1:3000"}
            publish: {shop.example.com: shop}
            bind: \(TestPort.address())
            http: \(TestPort.address())
            """
        let systemctl = """
            #!/bin/sh
            echo LoadState=loaded
            echo StateDirectory=pingd-of-a-test
            echo ExecStart=pingd --config \(folder)/unit.yaml
            """
        for (name, text) in ["unit.yaml": settings, "other.yaml": settings, "systemctl": systemctl]
        {
            try text.write(toFile: "\(folder)/\(name)", atomically: true, encoding: .utf8)
        }
        chmod(folder + "/systemctl", 0o755)
        let outcomes = try ["unit", "other"].map {
            try TestProgram("pingd").run(
                ["--check-config", "--config", "\(folder)/\($0).yaml"],
                environment: ["PATH": folder]
            )
        }
        #expect(outcomes[0].output.contains("data-dir: /var/lib/pingd-of-a-test"))
        #expect(outcomes[1].errors.contains("add --data-dir"))
    }
}
