// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Glibc
import Terminal
import TextForms

/// `pingctl broadcast`: POST /broadcast.
struct BroadcastCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "broadcast",
        abstract: "Sends a small message to the other members, without waiting for delivery.",
        discussion: """
            The message must fit in one packet (about 1,390 bytes). Each live pingd node receives \
            it once. Gossip reaches only a few of the members that are not pingd, so in a cluster \
            of more than four, expect some of those to miss it. MEMBERS counts all possible \
            recipients. To find out who received a message, use pingctl send.

            EXAMPLES
              pingctl broadcast --text 'cache 17 is stale'
              pingctl broadcast --json '{"flush":"users"}'
              pingctl broadcast --file notice.bin
            """
    )

    @OptionGroup(title: "Message (exactly one kind)")
    var message: MessageOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { try message.requireContent() }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let upload = try message.payload().upload
        let answer = try node.ask("/broadcast", uploading: upload, for: BroadcastResultBody.self)
        let result = answer.body
        session.show(answer.bytes) {
            session.console.table(
                ["ID", "BYTES", "MEMBERS"],
                [["\(result.id)", "\(result.bytes)", "\(result.members)"]]
            )
        }
        if result.members == 0 {
            session.console.complain("no other member can receive it; see pingctl members")
        }
        return .done
    }
}

/// What is sent: exactly one of the kinds that POST /send and POST /broadcast know.
struct MessageOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Key of a key/value message.",
            valueName: "key"
        )
    )
    var key: String?

    @Option(
        help: ArgumentHelp(
            "Value of a key/value message, 0 to 18446744073709551615.",
            valueName: "number"
        )
    )
    var value: UInt64?

    @Option(help: ArgumentHelp("Text, sent as UTF-8.", valueName: "text"))
    var text: String?

    @Option(
        help: ArgumentHelp(
            "A JSON value, sent in compact form.",
            valueName: "json"
        )
    )
    var json: String?

    @Option(
        help: ArgumentHelp(
            "A file whose content is sent; - is standard input.",
            valueName: "file"
        )
    )
    var file: String?

    /// Largest file that is offered to the node, which has a limit of its own.
    static let fileLimitBytes = 64 << 20

    func validate() throws {
        guard (key == nil) == (value == nil) else {
            throw ValidationError("--key and --value go together; add the other one")
        }
        let kinds = [key, text, json, file].compactMap { $0 }
        guard kinds.count <= 1 else {
            throw ValidationError(
                "a message has one kind of content; use only one of --text, --json, --file, and "
                    + "--key"
            )
        }
        // Pasted into the request as it is: it must not end early and go on with other members.
        guard json.map(JSONElements.isValue) ?? true else {
            throw ValidationError("--json needs one JSON value, such as '{\"job\":17}'")
        }
    }

    func requireContent() throws {
        guard [key, text, json, file].contains(where: { $0 != nil }) else {
            throw ValidationError(
                "the message has no content; add --text, --json, --file, or --key with --value"
            )
        }
    }

    func payload() throws(PingctlError) -> Payload {
        if let key, let value { return .keyValue(key: key, value: value) }
        if let text { return .text(text) }
        if let json { return .json(json) }
        return .bytes(try InputFile.named(file ?? "-", limitBytes: Self.fileLimitBytes))
    }
}

/// The bytes of a call or of a reply: none, or of exactly one kind.
struct ContentOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Text to send.", valueName: "text"))
    var text: String?

    @Option(help: ArgumentHelp("A JSON value, sent as typed.", valueName: "json"))
    var json: String?

    @Option(
        help: ArgumentHelp("A file whose content is sent; - is standard input.", valueName: "file"),
        completion: .file()
    )
    var file: String?

    func validate() throws {
        guard [text, json, file].compactMap({ $0 }).count <= 1 else {
            throw ValidationError("use only one of --text, --json and --file")
        }
        guard json.map(JSONElements.isValue) ?? true else {
            throw ValidationError("--json needs one JSON value, such as '{\"job\":17}'")
        }
    }

    func bytes() throws(PingctlError) -> [UInt8] {
        guard let file else { return Array((text ?? json ?? "").utf8) }
        return try InputFile.named(file, limitBytes: MessageOptions.fileLimitBytes)
    }
}

/// What a message carries.
enum Payload {
    case keyValue(key: String, value: UInt64)
    case text(String)
    /// One JSON value, as it was typed: numbers keep all their digits.
    case json(String)
    case bytes([UInt8])

    /// The payload as members of a JSON body; `nil` for bytes, which are a body themselves.
    var members: String? {
        switch self {
        case .keyValue(let key, let value): "\"key\":\(Self.quoted(key)),\"value\":\(value)"
        case .text(let text): "\"text\":\(Self.quoted(text))"
        case .json(let json): "\"json\":\(json)"
        case .bytes: nil
        }
    }

    /// The payload as a whole body.
    var upload: Upload {
        if let members { return .json(Array("{\(members)}".utf8)) }
        guard case .bytes(let bytes) = self else { return .nothing }
        return .bytes(bytes)
    }

    /// A JSON array of strings.
    static func array(of texts: some Sequence<String>) -> String {
        "[" + texts.map { quoted($0) }.joined(separator: ",") + "]"
    }

    /// A JSON string (RFC 8259 §7).
    static func quoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": result += "\\\(scalar)"
            case "\u{0}"..."\u{1F}":
                result += "\\u" + scalar.value.hexadecimal(digits: 4)
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }
}

extension InputFile {
    /// Reads a file that the command line names; `-` is standard input.
    static func named(_ path: String, limitBytes: Int) throws(PingctlError) -> [UInt8] {
        do {
            return path == "-"
                ? try read(STDIN_FILENO, limitBytes: limitBytes)
                : try read(path, limitBytes: limitBytes)
        } catch {
            switch error {
            case .unreadable(let errno): throw .unreadableFile(path: path, errno: errno)
            case .tooLarge: throw .fileTooLarge(path: path, limitBytes: limitBytes)
            }
        }
    }

    static func text(named path: String, limitBytes: Int) throws(PingctlError) -> String {
        guard let text = text(try named(path, limitBytes: limitBytes)) else {
            throw .notUTF8(path: path == "-" ? "standard input" : path)
        }
        return text
    }
}
