// SPDX-License-Identifier: Apache-2.0

/// Decides which fields of a client reach an application.
///
/// An application believes what comes from its own node. The client's node filters at every
/// listener. The instance's node filters again, so that it need not trust the other.
/// `UpgradeOffer` guards the third way in, beside the head and the trailers.
extension Head {
    /// The head as an intermediary passes it on, before the listener's filters.
    ///
    /// - `spare`: lends its buffer, so that none is allocated.
    package func passedOn(in spare: consuming HeaderFields = HeaderFields()) -> Head {
        var head = Head(like: self, fields.passedOn(in: spare))
        if fields.contains(.te), !isResponse, fields.takesTrailers { head.add(.te, "trailers") }
        return head
    }

    /// Leaves out what concerns the last connection, and reduces `TE` to `trailers`.
    package mutating func dropHopByHop() {
        let takesTrailers: Bool = fields.contains(.te) && fields.takesTrailers
        changeFields { $0.dropHopByHop() }
        if takesTrailers { add(.te, "trailers") }
    }

    /// Leaves out what the sender may not say.
    ///
    /// - `isFromProxy`: whether it may say who its own client is.
    /// - `mayChangePath`: whether it may have the application serve another path than the target's.
    package mutating func dropForgeries(isFromProxy: Bool, mayChangePath: Bool) {
        drop(.forged | (isFromProxy ? .none : .ofProxies) | (mayChangePath ? .none : .ofPaths))
        // An alias would add to, or replace, a value that a proxy has set.
        if fields.roles.meets(.alias) { changeFields { $0.removeAliasesOfPresentNames() } }
    }
}

extension HeaderFields {
    /// A copy for the next connection in the buffer of `spare`, with room for what a proxy adds.
    package func passedOn(in spare: consuming HeaderFields) -> HeaderFields {
        let namesFields: Bool = roles.meets(.namesFields)
        spare.copy(self, except: namesFields ? .none : .hopByHop, room: (bytes: 256, fields: 8))
        if namesFields { spare.dropHopByHop() }
        return spare
    }

    /// Leaves out what concerns the last connection (RFC 9110 §7.6.1).
    package mutating func dropHopByHop() {
        if roles.meets(.namesFields) { removeNamedByConnection() }
        drop(.hopByHop)
    }

    /// Those of these trailers that may follow `head`; a trusted proxy gets no exception.
    ///
    /// Servers like uvicorn add trailers to the head, and proxies pass on their clients' trailers.
    package func trailers(after head: @autoclosure () -> HeaderFields) -> HeaderFields {
        guard !isEmpty else { return self }
        let head: HeaderFields = head()
        let names = Set<[UInt8]>(
            head.entries.map(head.folded) + head.connectionOptions.map { $0.map(FieldName.folded) }
        )
        var kept: HeaderFields = without(.ofProxies | .ofPaths | .ofTransport | .forged | .ofHeads)
        kept.removeEntries { names.contains($0.folded($1)) }
        return kept
    }

    /// Leaves out each spelling of these names, which are in the form of `canonical`.
    package mutating func remove(spellingsOf names: Set<[UInt8]>) {
        // A bit for each length spares most names their folding and hashing.
        let lengths: UInt64 = names.reduce(0) { $0 | 1 &<< UInt64($1.count) }
        guard lengths != 0 else { return }
        removeEntries {
            lengths & 1 &<< UInt64($1.name.count) != 0 && names.contains($0.folded($1))
        }
    }

    /// The fields with these names, byte for byte.
    package func only(_ names: [String]) -> HeaderFields {
        var kept = HeaderFields()
        for entry in entries where names.contains(where: { has(entry, $0) }) {
            kept.append(
                name: storage.span.extracting(entry.name),
                value: storage.span.extracting(entry.value)
            )
        }
        return kept
    }

    /// The form that a name shares with its aliases.
    package static func canonical(_ name: String) -> [UInt8] { name.utf8.map(FieldName.folded) }

    /// Whether a proxy can give a request this field without changing its framing or its path.
    package static func isSettable(_ name: String) -> Bool {
        let fixed: FieldCategories =
            .framing | .hopByHop | .ofConnection | .answered | .ofNodes | .ofPaths | .forged
            | .invalid | .trailerList
        let bytes = [UInt8](name.utf8)
        return !FieldName(bytes.span).roles.meets(fixed)
            && !["x-forwarded-prefix", "cdn-loop"].map(canonical).contains(canonical(name))
    }

    fileprivate mutating func removeAliasesOfPresentNames() {
        let present = Set<[UInt8]>(entries.filter { !$0.roles.meets(.alias) }.map(folded))
        removeEntries { $1.roles.meets(.alias) && present.contains($0.folded($1)) }
    }

    private mutating func removeNamedByConnection() {
        let options: Set<[UInt8]> = connectionOptions
        removeEntries { options.contains($0.storage[$1.name].map(ASCII.lowercased)) }
    }

    private func folded(_ entry: Entry) -> [UInt8] { storage[entry.name].map(FieldName.folded) }

    /// The fields that `Connection` names, without those that are never forwarded.
    private var connectionOptions: Set<[UInt8]> {
        let options: [[UInt8]] = elements(of: .connection).map { Array($0.utf8) }
        // `close` is no field.
        return Set(options).filter {
            !FieldName($0.span).roles.meets(.hopByHop) && !$0.elementsEqual("close".utf8)
        }
    }

    /// Whether `TE` accepts trailers (RFC 9110 §10.1.4).
    @inline(never)
    fileprivate var takesTrailers: Bool {
        hasElement(in: .te) { bytes, coding in
            var end: Int = coding.lowerBound
            while end < coding.upperBound, bytes[end] != UInt8(ascii: ";") { end += 1 }
            return bytes.holdsIgnoringCase("trailers", at: bytes.trimmed(coding.lowerBound..<end))
        }
    }

    /// Whether there is a `Connection: close`.
    var asksToClose: Bool { hasElement(in: .connection) { $0.holdsIgnoringCase("close", at: $1) } }

    /// Whether the protocol is WebSocket, whose close frame tells an end from a break.
    package var upgradesToWebSocket: Bool { self[.upgrade]?.lowercased() == "websocket" }

    /// The protocols that the sender asks for (RFC 9110 §7.8).
    ///
    /// `nil` unless `Connection` names the field: otherwise an intermediary that knows nothing of
    /// upgrades has passed it on.
    package var wantedUpgrade: String? {
        guard let wanted = self[.upgrade] else { return nil }
        return hasElement(in: .connection) { $0.holdsIgnoringCase("upgrade", at: $1) }
            ? wanted : nil
    }

    /// Searches the elements of a list with commas, over all its fields.
    @inline(__always)
    private func hasElement(
        in token: FieldToken,
        where matches: (Span<UInt8>, Range<Int>) -> Bool
    ) -> Bool {
        guard contains(token) else { return false }
        let bytes: Span<UInt8> = storage.span
        for entry in entries where entry.token == token {
            var start: Int = entry.value.lowerBound
            while let element = bytes.nextListElement(from: &start, to: entry.value.upperBound) {
                if matches(bytes, element) { return true }
            }
        }
        return false
    }
}
