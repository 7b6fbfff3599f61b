// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// The options of `owner`, `send` and `rpc` that select members by a service and by tags.
struct CandidateOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Only members with a healthy instance of this service.",
            valueName: "name"
        )
    )
    var service: String?

    @Option(
        help: ArgumentHelp(
            "Only members with this tag. Repeat it to require several tags.",
            valueName: "key=value"
        )
    )
    var meta: [String] = []

    var isEmpty: Bool { service == nil && meta.isEmpty }
    var tags: [(key: String, value: String)] { meta.compactMap(TagText.parts) }

    func validate() throws {
        for tag in meta where TagText.parts(tag) == nil { throw TagText.error(tag) }
    }

    func add(to query: inout QueryText) {
        if let service { query.append("service", service) }
        for tag in tags { query.append("meta." + tag.key, tag.value) }
    }
}
