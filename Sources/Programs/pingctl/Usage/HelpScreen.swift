// SPDX-License-Identifier: Apache-2.0

/// The help of a command.
enum HelpScreen {
    /// The width of a usual terminal.
    static let columns = 80

    /// The answer to `pingctl -h`: the commands of daily work, on a terminal of 80 by 24.
    static let short: String = """
        Manages a pingd cluster through the node at 127.0.0.1:8946, or at --url.

        Inspect the cluster
          pingctl status                          Problems, and what to do about them
          pingctl members                         Who is alive, dead or has left
          pingctl history --since 1h              What has changed, and why
          pingctl doctor                          Test the links between members
        Message other hosts
          pingctl send --to web2 hello            Send a message
          pingctl messages                        What this node has received
          pingctl event deploy v1.2               Send an event to all members
          pingctl events                          Follow members, messages and events
        Serve sites
          pingctl services                        Instance health, request rates, errors
          pingctl requests --failed               Which requests have failed, and why
          pingctl run --service api -- <command>  Run or deploy an instance
          pingctl certificates                    The certificate of each site
        Run jobs
          pingctl send --queue orders 17          Add a job to a queue
          pingctl queues                          Waiting, running and failed jobs
          pingctl consume --queue orders -- cat   Run a command for each job

        All commands: pingctl help. Options and examples: pingctl help <command>.
        """

    /// Puts `[<options>]` into the line of usage in place of the options, if the line is too long.
    ///
    /// The parser breaks all other lines.
    static func fitted(_ help: String) -> String {
        let lines = help.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.map { $0.hasPrefix("USAGE: ") && $0.count > columns ? usage($0) : String($0) }
            .joined(separator: "\n")
    }

    private static func usage(_ line: Substring) -> String {
        var words = [] as [Substring]
        var isOption = false
        for word in line.split(separator: " ") {
            isOption = isOption || word.hasPrefix("[-")
            if !isOption { words.append(word) }
            if word.hasSuffix("]") { isOption = false }
        }
        let place = words.firstIndex { "<[-".contains($0.first ?? " ") } ?? words.endIndex
        words.insert("[<options>]", at: place)
        return words.joined(separator: " ")
    }
}
