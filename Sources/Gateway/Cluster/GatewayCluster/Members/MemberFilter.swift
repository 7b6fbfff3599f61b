// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTPServer
import Memberlist
import ServiceRouting

/// Selects the members that `GET /members` shows: every condition must hold.
package struct MemberFilter: Equatable, Sendable {
    /// Any state when empty.
    private var states: Set<Member.State> = []
    /// Any name when empty; otherwise one pattern must match.
    private var names = Glob()
    /// The values that each tag must have, by the bytes of its name.
    private var tags: [[UInt8]: Set<String>] = [:]
    /// A member must have a healthy instance of this service; `includes` does not check that.
    var service: ServiceName?

    static let all = MemberFilter()
    /// The parameter for a tag, for error messages.
    static let tagName = "meta.TAG"
    /// The parameters, for error messages.
    static let names = ["state", "name", tagName]

    var namesStates: Bool { !states.isEmpty }

    /// Adds the condition of a parameter.
    ///
    /// - Returns: false for a parameter that is no condition.
    mutating func add(_ pair: Query.Pair) throws(Problem) -> Bool {
        switch pair.name {
        case "state":
            for word in pair.value.split(separator: ",", omittingEmptySubsequences: false) {
                guard let state = Member.State(rawValue: String(word)) else {
                    let known = Member.State.allCases.map(\.rawValue).joined(separator: ", ")
                    throw .invalidRequest(
                        field: "state",
                        reason: "state must be one or more of \(known), separated by commas."
                    )
                }
                states.insert(state)
            }
        case "name":
            guard names.add(pair.value) else {
                throw .invalidRequest(
                    field: "name",
                    reason: "name must be a pattern of at most \(Glob.maximumLength) characters."
                )
            }
        default:
            guard let tag = try Self.tag(in: pair) else { return false }
            require(tag: tag.name, tag.value)
        }
        return true
    }

    /// The tag in `meta.zone=1a` or `meta=zone=1a`; `nil` for other parameters.
    static func tag(in pair: Query.Pair) throws(Problem) -> (name: String, value: String)? {
        guard pair.name == "meta" else {
            // Bytes, not characters: an accent that begins the tag's name joins the full stop.
            let name = pair.name.utf8
            guard name.starts(with: "meta.".utf8), name.count > 5 else { return nil }
            return (String(decoding: name.dropFirst(5), as: UTF8.self), pair.value)
        }
        // Generated clients cannot make up the names of parameters.
        guard let end = pair.value.utf8.firstIndex(of: UInt8(ascii: "=")),
            end != pair.value.startIndex
        else {
            throw .invalidRequest(
                field: "meta",
                reason: "meta must be a tag and its value, such as meta=zone=1a."
            )
        }
        let value = pair.value.utf8[end...].dropFirst()
        return (
            String(decoding: pair.value.utf8[..<end], as: UTF8.self),
            String(decoding: value, as: UTF8.self)
        )
    }

    /// Adds the condition that a tag has this value.
    mutating func require(tag: String, _ value: String) {
        tags[Array(tag.utf8), default: []].insert(value)
    }

    func includes(_ member: Member) -> Bool {
        guard states.isEmpty || states.contains(member.state) else { return false }
        guard names.isEmpty || names.matches(member.name) else { return false }
        guard !tags.isEmpty else { return true }
        return MemberMetadata(member.metadata)?.hasTags(tags) == true
    }
}
