// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTPServer
import JSONText
import Memberlist
import Messaging

/// A request to `POST /send`: a message, its recipients, and how far it is followed.
struct SendRequest {
    private static let lifetimes = Duration.seconds(1) ... .seconds(7 * 24 * 3_600)
    private static let options: [String] = [
        "reliable", "timeout", "wait", "durable", "ttl", "follow", "topic",
    ]
    fileprivate static let choices: [String] = ["owner", "near", "service", "meta"]
    /// The fields of a JSON body.
    static let fieldNames: [String] = ["to"] + choices + options + PayloadFields.names
    private static let optionalNames: [String] =
        ["to"] + choices + options + PayloadFields.optionalNames

    private(set) var payload: [UInt8] = []
    private(set) var recipients = SendRecipients.members(.everyoneElse)
    private(set) var topic: String?
    private(set) var reliable = true
    private(set) var timeout: Duration = .seconds(10)
    /// How far the client wants the message to be followed, if it says so.
    private(set) var wait: Confirmation?
    /// Whether the message is stored in the outbox until each recipient has it.
    private(set) var durable = false
    /// How long the outbox keeps the message, if the client says so.
    private(set) var ttl: Duration?
    /// Whether a durable message goes to the next owner of its key, if the owner dies or leaves.
    private(set) var follows: Bool = false
    /// Whether the payload came as bytes, without any parameter.
    private var isBare: Bool = false

    init(_ request: Request) throws(Problem) {
        switch try BodyType(request) {
        case .json:
            // A recipient in the query would be ignored, and the message sent to everybody.
            if let pair = request.query.pairs.first {
                throw .invalidRequest(
                    field: pair.name,
                    reason: "Write \(pair.name) into the JSON body; parameters work only with a "
                        + "body of type application/octet-stream."
                )
            }
            try self.init(json: request.body)
        case .bytes:
            try self.init(request.query, payload: request.body)
            isBare = request.query.pairs.isEmpty
        }
    }

    private init() {}

    /// Reads the options that hold for all lines of a batch; the result has no payload.
    init(optionsIn query: Query) throws(Problem) {
        try readOptions(in: query)
    }

    init(json body: [UInt8]) throws(Problem) {
        var reader = try JSONBodyReader(body)
        var bytes: [UInt8] = []
        try read(from: &reader, into: &bytes)
        payload = bytes
    }

    /// Reads the members of a JSON body, and appends its payload to `bytes`.
    ///
    /// Options that the body leaves out stay as they are; returns whether it has had one.
    @discardableResult
    mutating func read(from reader: inout JSONBodyReader, into bytes: inout [UInt8]) throws(Problem)
        -> Bool
    {
        let start: Int = bytes.count
        var fields = PayloadFields()
        var (isAddressed, hasOptions): (Bool, Bool) = (false, false)
        var chosen: SendRecipients?
        while let field = try reader.nextField(optional: Self.optionalNames) {
            if case "to" = field {
                recipients = try reader.recipients("to")
                isAddressed = true
                continue
            }
            if try fields.read(field, from: &reader, into: &bytes) { continue }
            hasOptions = true
            try readMember(reader.name(of: field), from: &reader, chosen: &chosen)
        }
        if case .chosen(let choice) = chosen {
            guard !isAddressed else { throw Self.isAddressedTwice(choice) }
            recipients = .chosen(choice)
        } else if !isAddressed {
            // A client whose variable has no value must not reach everyone by mistake.
            if let name = reader.nulls.first(where: { $0 == "to" || Self.choices.contains($0) }) {
                let reason: String = "\(name) is null; name a recipient, or leave it out for all."
                throw .invalidRequest(field: name, reason: reason)
            }
            recipients = .members(.everyoneElse)
        }
        try fields.complete(&bytes, of: reader)
        try check(isEmpty: bytes.count == start)
        return hasOptions
    }

    /// Reads an option, or a member that adds to the choice of recipients; refuses any other.
    private mutating func readMember(
        _ name: String,
        from reader: inout JSONBodyReader,
        chosen: inout SendRecipients?
    ) throws(Problem) {
        let isOption: Bool = try readOption(
            name,
            bool: { () throws(Problem) in try reader.bool(name) },
            text: { () throws(Problem) in try reader.string(name) }
        )
        guard !isOption else { return }
        var choice: MemberChoice? = if case .chosen(let choice) = chosen { choice } else { nil }
        guard try reader.read(name, into: &choice) else {
            throw .unknownField(
                name,
                known: Self.fieldNames,
                otherwise: "the recipients go into to, and the content into text, json, "
                    + "base64, or key with value."
            )
        }
        chosen = choice.map(SendRecipients.chosen)
    }

    private init(_ query: Query, payload: [UInt8]) throws(Problem) {
        self.payload = payload
        let known = ["to"] + Self.options
        for name in query.names where !known.contains(name) {
            guard MemberChoice.isParameter(name) else {
                throw .unknownParameter(name, known: known + MemberChoice.names)
            }
        }
        recipients = try Self.recipients(query)
        try readOptions(in: query)
        try check(isEmpty: payload.isEmpty)
    }

    private mutating func readOptions(in query: Query) throws(Problem) {
        for name in Self.options {
            guard let text = try query.single(name) else { continue }
            _ = try readOption(
                name,
                bool: { () throws(Problem) in
                    guard let value = Bool(text) else {
                        throw .invalidRequest(field: name, reason: "\(name) must be true or false.")
                    }
                    return value
                },
                text: { text }
            )
        }
    }

    private static func recipients(_ query: Query) throws(Problem) -> SendRecipients {
        let names = query.all("to")
        guard !names.contains("") else {
            throw .invalidRequest(field: "to", reason: "to has an empty name.")
        }
        guard let choice = try MemberChoice(query) else {
            return .members(names.isEmpty ? .everyoneElse : .named(names))
        }
        guard names.isEmpty else { throw isAddressedTwice(choice) }
        return .chosen(choice)
    }

    private static func isAddressedTwice(_ choice: MemberChoice) -> Problem {
        guard choice.key == nil else {
            return .invalidRequest(
                field: "owner",
                reason: "owner and to cannot be combined; use one of them."
            )
        }
        return .invalidRequest(
            field: "to",
            reason: "near, service and meta already choose the recipients; leave out to."
        )
    }

    /// Reads the value of an option, by the closure for its type; false if there is no such option.
    private mutating func readOption(
        _ name: String,
        bool: () throws(Problem) -> Bool,
        text: () throws(Problem) -> String
    ) throws(Problem) -> Bool {
        switch name {
        case "reliable": reliable = try bool()
        case "timeout": timeout = try Duration.timeout(try text())
        case "wait":
            switch try text() {
            case "sent": wait = .sent
            case "delivered": wait = .delivered
            default: throw .invalidRequest(field: "wait", reason: "wait must be sent or delivered.")
            }
        case "durable": durable = try bool()
        case "follow": follows = try bool()
        case "topic": topic = try Self.topic(try text())
        case "ttl": ttl = try .read(try text(), field: "ttl", in: Self.lifetimes, example: "1h")
        default: return false
        }
        return true
    }

    /// Refuses a text that is not the name of a topic.
    static func topic(_ text: String) throws(Problem) -> String {
        guard TopicName.isValid(text) else {
            throw .invalidRequest(field: "topic", reason: "topic must be \(TopicName.rule).")
        }
        return text
    }

    /// Refuses options that contradict each other, and an empty payload that peers would drop.
    private func check(isEmpty: Bool) throws(Problem) {
        if durable, !reliable {
            throw .invalidRequest(
                field: "durable",
                reason: "A durable message needs a confirmation, which packets do not have; leave "
                    + "out reliable: false."
            )
        }
        if !durable, ttl != nil {
            throw .invalidRequest(
                field: "ttl",
                reason: "ttl works only for durable messages; add durable: true."
            )
        }
        if !reliable, topic != nil {
            throw .invalidRequest(
                field: "topic",
                reason: "A packet cannot carry a topic; leave out topic or reliable: false."
            )
        }
        if follows { try checkFollowing() }
        if !reliable, wait == .delivered {
            throw .invalidRequest(
                field: "wait",
                reason: "Packets are not confirmed, so wait: delivered cannot be combined with "
                    + "reliable: false."
            )
        }
        guard !isEmpty || !reliable else {
            throw .invalidRequest(
                field: nil,
                reason: "The message is empty, and members ignore an empty message in a stream; to "
                    + "send it as a packet, use reliable: false."
            )
        }
    }

    private func checkFollowing() throws(Problem) {
        guard durable, case .chosen(let choice) = recipients, choice.key != nil else {
            throw .invalidRequest(
                field: "follow",
                reason: "follow works only for a durable message to the owner of a key; add "
                    + (durable ? "owner." : "durable: true.")
            )
        }
        guard choice.byteCount <= KeyFollower.choiceBytes else {
            throw .invalidRequest(
                field: "follow",
                reason: "With follow, the key, the service and the tags are limited to "
                    + "\(KeyFollower.choiceBytes) bytes together; use a shorter key."
            )
        }
    }

    /// The stored choice of the owner, if the message follows its key.
    var followedChoice: String? {
        guard follows, case .chosen(let choice) = recipients else { return nil }
        return choice.stored
    }

    /// How far a message is followed that is not durable, unless the client says otherwise.
    ///
    /// A copy whose recipient cannot confirm it is followed until it is sent.
    static let usualWait: Confirmation = .delivered

    /// Returns the order for the node; chosen members are looked up now.
    func messageRequest(by access: NodeAccess) throws(Problem) -> MessageRequest {
        let members = try recipients.members(by: access, following: follows)
        if isBare { try MislabelledRequest.refuse(payload, by: access) }
        if wait == .delivered, !durable {
            try members.requireConfirmation(ofBytes: payload.count, by: access)
        }
        var outgoing = MessageRequest(
            to: members,
            payload: payload,
            reliable: reliable,
            timeout: timeout
        )
        outgoing.topic = topic
        outgoing.confirm = wait ?? Self.usualWait
        return outgoing
    }
}

/// The recipients that a request to `POST /send` names.
enum SendRecipients: Equatable {
    case members(Recipients)
    /// The members that the choice has when the message is sent.
    ///
    /// Indirect, because a choice would make each copy of a request twice as large.
    indirect case chosen(MemberChoice)

    /// Compares the names of members by their bytes.
    func isSpelled(like other: SendRecipients) -> Bool {
        guard case .members(let ours) = self, case .members(let theirs) = other else {
            return self == other
        }
        return ours.isSpelled(like: theirs)
    }

    /// Looks up the chosen members.
    func members(by access: NodeAccess, following: Bool = false) throws(Problem) -> Recipients {
        switch self {
        case .members(let recipients):
            if case .everyoneElse = recipients { _ = try access.roster.complete() }
            return recipients
        case .chosen(let choice) where following: return .named(try choice.lastOwner(by: access))
        case .chosen(let choice): return .named(try choice.members(by: access))
        }
    }
}

extension Recipients {
    /// Refuses a message that is too large for a lane, if a recipient confirms smaller ones.
    ///
    /// The message would go over a stream, and succeed without the confirmation that was asked for.
    func requireConfirmation(ofBytes bytes: Int, by access: NodeAccess) throws(Problem) {
        guard bytes > LaneLimits.messageBytes, access.node.hasLanes else { return }
        let snapshot: MemberSnapshot = access.node.snapshot
        let members: [Member] =
            switch self {
            case .everyoneElse: snapshot.members.filter(\.isPresent)
            case .named(let names): names.compactMap { snapshot.member(named: $0) }
            }
        guard members.contains(where: { $0.hasLanes && !snapshot.isLocal($0) }) else { return }
        throw .tooLargeToConfirm(limit: LaneLimits.messageBytes)
    }
}

extension JSONBodyReader {
    /// Reads a name, a non-empty array of names, or a `MemberChoice`.
    mutating func recipients(_ field: String) throws(Problem) -> SendRecipients {
        if let known = knownNames() { return .members(.named(known)) }
        guard try enterInnerObject() else { return .members(.named(try names(field))) }
        var choice: MemberChoice?
        while let name = try nextInnerName(optional: SendRequest.choices) {
            guard try read(name, into: &choice) else {
                throw .invalidRequest(
                    field: field,
                    reason: ReleasedWords.unknownField
                        + " \"\(name)\" in \(field); use owner, near, service or "
                        + "meta."
                )
            }
        }
        guard let choice else {
            throw .invalidRequest(
                field: field,
                reason: "\(field) has no key; write {\"owner\":\"user-42\"}."
            )
        }
        return .chosen(choice)
    }

    /// Reads the value of a member that chooses members; false for any other name.
    mutating func read(_ name: String, into choice: inout MemberChoice?) throws(Problem) -> Bool {
        guard name == "owner" || name == "near" || name == "service" || name == "meta" else {
            return false
        }
        var next = choice.take() ?? MemberChoice()
        switch name {
        case "owner": try next.setKey(try string(name))
        case "near": try next.setNearest(try unsigned(name))
        case "service": try next.setService(try string(name))
        default: for (tag, value) in try tags(name) { next.require(tag: tag, value) }
        }
        choice = next
        return true
    }
}
