// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import JSONText
import ServiceRouting
import Terminal
import TextForms

/// Members as lines of a file that other programs read: `/etc/hosts`, or what a template says.
///
/// Members choose their names and tags themselves. What could change the meaning of a line, such as
/// a space or a semicolon, is never written: the line is left out.
struct MemberLines: Equatable {
    private enum Piece: Equatable {
        case text(String)
        case field(Field)
    }

    /// What a template can show of a member.
    private enum Field: Equatable {
        case name, ip, host, port, address, state, http, service, instance, weight
        case meta(String)

        private static let plain: [(word: String, field: Field)] = [
            ("name", .name), ("ip", .ip), ("host", .host), ("port", .port), ("address", .address),
            ("state", .state), ("http", .http), ("service", .service),
            ("instance", .instance), ("weight", .weight),
        ]

        static let known = plain.map(\.word).joined(separator: ", ") + " and meta.TAG"

        static let ofInstances: [Piece] = [.field(.service), .field(.instance), .field(.weight)]

        init?(_ word: String) {
            if word.hasPrefix("meta."), word.utf8.count > 5 {
                self = .meta(String(word.dropFirst(5)))
            } else if let plain = Self.plain.first(where: { $0.word == word }) {
                self = plain.field
            } else {
                return nil
            }
        }

        /// `nil` if the member has no such tag, or does not tell; reads its first instance.
        func value(of member: MemberBody) -> String? {
            let address = HostPort(authority: member.address)
            switch self {
            case .name: return member.name
            case .host: return address.host
            case .ip: return String(address.host.drop { $0 == "[" }.prefix { $0 != "]" })
            case .port: return address.port
            case .address: return member.address
            case .state: return member.state
            case .http: return member.http
            case .instance: return member.instances?.first?.id ?? InstanceID.standard.text
            case .weight: return "\(member.instances?.first?.weight ?? ServiceOffer.standardWeight)"
            case .service: return member.instances?.first?.address
            case .meta(let key):
                guard case .object(let tags) = member.meta else { return nil }
                return tags.first { $0.key == key }?.value.plainText
            }
        }
    }

    struct Malformed: Error { let sentence: String }

    private static let fileLimitBytes = 1 << 20
    /// Names that the hosts files of distributions have for this machine and its multicast groups.
    private static let reservedNames: Set<Substring> = [
        "localhost", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback", "ip6-localnet",
        "ip6-mcastprefix", "ip6-allnodes", "ip6-allrouters", "ip6-allhosts",
    ]

    private let lines: [[Piece]]
    /// Whether names must be those of hosts.
    let isHosts: Bool

    /// `ADDRESS NAME`, as in hosts(5).
    static let hosts = MemberLines(
        lines: [[.field(.ip), .text(" "), .field(.name)]],
        isHosts: true
    )

    private init(lines: [[Piece]], isHosts: Bool) {
        self.lines = lines
        self.isHosts = isHosts
    }

    /// Reads a template: a line with `{{name}}` or the like is written once for each member, any
    /// other line once.
    ///
    /// A line that ends with CRLF is written with CRLF.
    init(template: String) throws(Malformed) {
        var rows = template.parts(separatedBy: "\n")
        if rows.last == "" { rows.removeLast() }
        var lines: [[Piece]] = []
        for row in rows { lines.append(try Self.pieces(of: row)) }
        guard lines.joined().contains(where: { if case .field = $0 { true } else { false } }) else {
            throw Malformed(
                sentence: "the template has no placeholder, such as {{name}}; use \(Field.known)"
            )
        }
        self.init(lines: lines, isHosts: false)
    }

    /// Reads the template in a file; `-` is standard input.
    init(file path: String) throws(PingctlError) {
        let text: String = try InputFile.text(named: path, limitBytes: Self.fileLimitBytes)
        do {
            try self.init(template: text)
        } catch {
            throw .invalidTemplate(source: path, reason: error.sentence)
        }
    }

    /// Refuses the placeholders of instances unless `--service` names a service.
    func check(service name: String?) throws(PingctlError) {
        guard name != nil || !lines.joined().contains(where: Field.ofInstances.contains) else {
            throw .invalidTemplate(
                source: "-o",
                reason: "{{instance}}, {{weight}} or {{service}} needs --service NAME"
            )
        }
    }

    private static func pieces(of row: String) throws(Malformed) -> [Piece] {
        var pieces: [Piece] = []
        var rest = Array(row.utf8)[...]
        while let start = rest.firstRange(of: "{{".utf8) {
            pieces.append(.text(String(decoding: rest[..<start.lowerBound], as: UTF8.self)))
            guard let end = rest[start.upperBound...].firstRange(of: "}}".utf8) else {
                throw Malformed(
                    sentence: "the template has {{ without }} on the same line; write "
                        + "it like {{name}}"
                )
            }
            let bytes = rest[start.upperBound..<end.lowerBound].filter { $0 != 0x20 }
            let word = String(decoding: bytes, as: UTF8.self)
            guard let field = Field(word) else {
                throw Malformed(
                    sentence: "the template has an unknown placeholder {{\(word)}}; use "
                        + "\(Field.known)"
                )
            }
            pieces.append(.field(field))
            rest = rest[end.upperBound...]
        }
        return pieces + [.text(String(decoding: rest, as: UTF8.self))]
    }

    /// Writes the lines; also returns why members were left out, a sentence for each.
    func text(for members: [MemberBody]) -> (text: String, omissions: [String]) {
        var text = ""
        var omissions: [String] = []
        for line in lines {
            let isPlain = line.allSatisfy { if case .text = $0 { true } else { false } }
            guard !isPlain else {
                text += line.map { if case .text(let text) = $0 { text } else { "" } }.joined()
                text += "\n"
                continue
            }
            let isOfInstances: Bool = line.contains(where: Field.ofInstances.contains)
            for member in isOfInstances ? members.flatMap(Self.eachInstance) : members {
                do throws(Omission) {
                    text += try written(line, member) + "\n"
                } catch {
                    guard let reason = error.reason else { continue }
                    omissions.append("left \(member.name) out: \(reason)")
                }
            }
        }
        return (text, omissions)
    }

    /// Repeats the member with one of its instances at a time.
    private static func eachInstance(of member: MemberBody) -> [MemberBody] {
        member.instances?.map { instance in
            var single: MemberBody = member
            single.instances = [instance]
            return single
        } ?? [member]
    }

    /// A line that a member does not get, without a reason if it lacks the tag.
    private struct Omission: Error { let reason: String? }

    private func written(_ line: [Piece], _ member: MemberBody) throws(Omission) -> String {
        var text = ""
        for piece in line {
            switch piece {
            case .text(let plain): text += plain
            case .field(let field):
                guard let value = field.value(of: member), !value.isEmpty else {
                    throw Omission(reason: nil)
                }
                guard Self.isHarmless(value) else {
                    throw Omission(reason: "\"\(value)\" could change the meaning of the line")
                }
                if isHosts, field == .name, !Self.isHostName(value) {
                    throw Omission(reason: "this is not the name of another host")
                }
                text += value
            }
        }
        return text
    }

    /// Whether no program that reads lines can see more than a word in the value.
    private static func isHarmless(_ value: String) -> Bool {
        let isWord = value.utf8.allSatisfy { byte in
            isalnum(Int32(byte)) != 0 || "-._~:/@+,=[]".utf8.contains(byte)
        }
        // Names of files may be made of it.
        return isWord && !value.split(separator: "/").contains("..")
    }

    /// Whether it is a host name (RFC 1123 §2.1), and none that means this machine everywhere.
    private static func isHostName(_ name: String) -> Bool {
        let labels = name.lowercased().split(separator: ".", omittingEmptySubsequences: false)
        guard name.utf8.count <= 253, reservedNames.isDisjoint(with: labels),
            labels.last?.allSatisfy(\.isNumber) == false
        else { return false }
        return labels.allSatisfy { label in
            (1...63).contains(label.utf8.count) && label.first != "-" && label.last != "-"
                && label.utf8.allSatisfy { isalnum(Int32($0)) != 0 || "-_".utf8.contains($0) }
        }
    }
}
