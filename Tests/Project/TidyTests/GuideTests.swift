// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// What a page shows as code is code that is built.
@Suite(.scoped) struct GuideTests {
    @Test(arguments: [
        ("GettingStarted", "embedded-node/EmbeddedNode"),
        ("ConfirmedMessagesAndCalls", "calling-node/CallingNode"),
        ("RunningInAServer", "ping-pong/PingPong"),
    ])
    func `a guide shows its example as it is`(page: String, program: String) throws {
        let path = "Sources/Library/Memberlist/Memberlist.docc/\(page).md"
        let examplePath = "Sources/Library/Examples/\(program).swift"
        let guide = try #require(SourceTree.file(path), "there is no \(path)")
        let example = try #require(SourceTree.file(examplePath), "there is no \(examplePath)")
        let code = "\n" + example.lines.joined(separator: "\n")
        // These need other packages, or show how to name this one.
        let blocks = Self.swiftBlocks(of: guide.lines).filter {
            $0.first != "// Package.swift" && !$0.contains("import ServiceLifecycle")
        }
        #expect(!blocks.isEmpty, "the rules do not see the code in \(path)")
        for block in blocks {
            let text = "\n" + block.joined(separator: "\n") + "\n"
            #expect(code.contains(text), "\(path) shows what is not in the example:\(text)")
        }
    }

    private static func swiftBlocks(of lines: [Substring]) -> [[Substring]] {
        var blocks: [[Substring]] = []
        var isSwift = false
        for line in lines {
            if line.hasPrefix("```") {
                isSwift = line == "```swift"
                if isSwift { blocks.append([]) }
            } else if isSwift {
                blocks[blocks.count - 1].append(line)
            }
        }
        return blocks
    }
}
