// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI

/// Names of members, asked of a running node for a shell that completes them.
enum MemberNames {
    static var completion: CompletionKind { matching(state: nil) }

    /// Only members in one of these states, a list with commas.
    static func matching(state: String?) -> CompletionKind {
        .custom { words, _, _ in
            let query = QueryText(["state": state]).text
            return NodeCompletion.ask("/members" + query, for: MembersBody.self, on: words)?
                .members.map(\.name).filter(NodeCompletion.isPlain) ?? []
        }
    }
}

/// Fetches shell completions from a running node.
enum NodeCompletion {
    /// How long completion may keep a person waiting.
    private static let completionTimeout = Duration.seconds(1)
    /// Options that say which node to ask.
    private static let options = ["--url", "--context", "--token-file", "--cacert", "--proxy"]

    /// `nil` if the node does not answer in time; completion has no way to show an error.
    static func ask<Body: Decodable & Equatable & Sendable>(
        _ target: String,
        for type: Body.Type,
        on words: [String]
    ) -> Body? {
        guard var connection = try? ConnectionOptions.parse(arguments(words)) else { return nil }
        connection.givenTimeout = completionTimeout
        let environment = ProcessInfo.processInfo.environment
        let client = try? connection.client(environment: environment)
        return try? client?.ask(target, for: type).body
    }

    /// The options of a command line that say which node to ask, without unfinished ones.
    static func arguments(_ words: [String]) -> [String] {
        var result: [String] = []
        for (index, word) in words.enumerated() {
            if options.contains(where: { word.hasPrefix($0 + "=") }) { result.append(word) }
            guard options.contains(word), index + 1 < words.count else { continue }
            let value = words[index + 1]
            if !value.isEmpty, !value.hasPrefix("-") { result += [word, value] }
        }
        return result
    }

    /// Whether a shell reads the name as one word, and a terminal shows it as it is.
    static func isPlain(_ name: String) -> Bool {
        name.utf8.allSatisfy { $0.isLetterOrDigit || "._-@%+/:".utf8.contains($0) }
    }
}
