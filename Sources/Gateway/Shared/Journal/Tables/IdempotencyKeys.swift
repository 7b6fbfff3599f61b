// SPDX-License-Identifier: Apache-2.0

/// Idempotency keys of requests, and the responses that repeated requests get.
///
/// `GatewayMessages/Send/Idempotency` performs these operations.
extension JournalOperation {
    /// Claims an idempotency key for a request; `digest` is the SHA-256 of the request's body.
    package static func claim(_ key: String, digest: [UInt8]) -> Self where Answer == KeyClaim {
        .writing(bytes: key.utf8.count + digest.count) { journal throws(StorageFailure) in
            try journal.claim(key, digest)
        }
    }

    /// Returns what a claim of a key would find, and the key's response; `nil` for a new key.
    package static func lookUp(_ key: String, digest: [UInt8]) -> Self
    where Answer == (claim: KeyClaim, response: StoredResponse?)? {
        .reading { journal throws(StorageFailure) in try journal.existingClaim(key, digest) }
    }

    /// Stores a new key with its response in the transaction of this operation.
    ///
    /// So after a crash the key is there if, and only if, the operation is. The caller must make
    /// sure that the key is new. If `response` returns `nil`, the key is not stored.
    package func storing(
        key: String,
        digest: [UInt8],
        _ response: @escaping @Sendable (Answer) -> StoredResponse?
    ) -> Self {
        .writing(bytes: bytes + key.utf8.count, isAdding: isAdding) {
            journal throws(StorageFailure) in
            let answer = try body(&journal)
            guard let response = response(answer) else { return answer }
            try journal.finish(try journal.add(key, digest), response)
            return answer
        }
    }

    /// Replaces the stored response of a key with a later one of the same request.
    package static func replaceResponse(of key: String, with response: StoredResponse) -> Self
    where Answer == Void {
        .writing(bytes: response.body.count) { journal throws(StorageFailure) in
            let row = try journal.connection.row(
                "SELECT number, size FROM idempotency WHERE name = ?",
                [.name(key)]
            )
            guard let row else { return }
            try journal.connection.run(
                "UPDATE idempotency SET answer = NULL WHERE name = ?",
                [.name(key)]
            )
            journal.state.answerBytes -= try row.count(1)
            try journal.finish(try row.number(0), response)
        }
    }

    /// Stores the response to the request that has claimed a key.
    ///
    /// False if the claim is finished, released, or deleted because of its age.
    package static func finish(_ claim: UInt64, _ response: StoredResponse) -> Self
    where Answer == Bool {
        .writing(bytes: response.body.count) { journal throws(StorageFailure) in
            try journal.finish(claim, response)
        }
    }

    /// Releases a claim whose request has done nothing; the key can be claimed again.
    ///
    /// False if the claim is finished, released, or deleted because of its age.
    package static func release(_ claim: UInt64) -> Self where Answer == Bool {
        .writing { journal throws(StorageFailure) in
            try journal.connection.run(
                "DELETE FROM idempotency WHERE number = ? AND answer IS NULL",
                [.number(claim)]
            )
            journal.state.keys -= journal.connection.changes
            return journal.connection.changes == 1
        }
    }
}

extension JournalTransaction {
    fileprivate mutating func claim(_ key: String, _ digest: [UInt8]) throws(StorageFailure)
        -> KeyClaim
    {
        try deleteOldKeys()
        if let existing = try existingClaim(key, digest) { return existing.claim }
        try makeRoomForKey()
        guard state.keys < limits.keys else { return .tooMany(limit: limits.keys) }
        return .claimed(number: try add(key, digest))
    }

    private mutating func makeRoomForKey() throws(StorageFailure) {
        try deleteOldKeys()
        if state.keys >= limits.keys { try deleteFinishedKeys(state.keys - limits.keys + 1) }
    }

    /// Adds a key without a response, in place of an old one of that name; returns its number.
    fileprivate mutating func add(_ key: String, _ digest: [UInt8]) throws(StorageFailure) -> UInt64
    {
        try deleteKeys(
            connection.rows("SELECT number, size FROM idempotency WHERE name = ?", [.name(key)])
        )
        try makeRoomForKey()
        try connection.run(
            """
            INSERT INTO idempotency (name, number, digest, claimed, run, size)
            VALUES (?, ?, ?, ?, ?, 0)
            """,
            [.name(key), .number(state.keyNext), .bytes(digest), .integer(now), .number(run)]
        )
        state.keyNext += 1
        state.keys += 1
        return state.keyNext - 1
    }

    @discardableResult
    fileprivate mutating func finish(_ claim: UInt64, _ response: StoredResponse)
        throws(StorageFailure) -> Bool
    {
        let values: [StoredValue] = [
            .number(claim), .count(response.status), .name(response.type), .bytes(response.body),
        ]
        try connection.run(
            """
            UPDATE idempotency SET status = ?2, type = ?3, answer = ?4, checksum = ?5,
                size = length(?4) WHERE number = ?1 AND answer IS NULL
            """,
            values.sealed
        )
        guard connection.changes == 1 else { return false }
        state.answerBytes += response.body.count
        while state.answerBytes > limits.answerBytes {
            let before = state.keys
            try deleteFinishedKeys(1)
            guard state.keys < before else { break }
        }
        return true
    }

    fileprivate func existingClaim(
        _ key: String,
        _ digest: [UInt8]
    ) throws(StorageFailure) -> (claim: KeyClaim, response: StoredResponse?)? {
        let row = try connection.row(
            """
            SELECT digest, run, number, status, type, answer, checksum FROM idempotency
            WHERE name = ? AND claimed > ?
            """,
            [.name(key), .integer(oldKeysEnd)]
        )
        guard let row else { return nil }
        var response: StoredResponse?
        let body: [UInt8]? = try row.optionalBytes(5)
        if let body, Array(row.values[2...]).areIntact {
            let type = try row.optionalName(4) ?? ""
            response = StoredResponse(status: try row.count(3), type: type, body: body)
        } else if body != nil {
            damage?.note(.row(table: "idempotency", key: "\(try row.number(2))"))
        }
        guard try row.bytes(0) == digest else { return (.otherBody, response) }
        if let response { return (.finished(response), response) }
        return (try row.number(1) == run && body == nil ? .inFlight : .interrupted, nil)
    }

    /// Keys that were claimed at this time or before are too old.
    private var oldKeysEnd: Int64 { now - limits.keyLifetime.components.seconds * 1_000 }

    /// Keys that one claim deletes because of their age.
    private static let oldAtOnce = 1_000

    /// Deletes keys older than `JournalLimits.keyLifetime`, at most `oldAtOnce`.
    ///
    /// This also deletes claims that are still in progress: after that time no client waits for
    /// them. Numbers grow with the journal's time, so the oldest keys have the lowest.
    fileprivate mutating func deleteOldKeys() throws(StorageFailure) {
        let end = oldKeysEnd
        var old: [StoredRow] = []
        try connection.each("SELECT number, size, claimed FROM idempotency ORDER BY number") {
            row throws(StorageFailure) in
            guard try row.integer(2) <= end else { return false }
            old.append(row)
            return old.count < Self.oldAtOnce
        }
        try deleteKeys(old)
    }

    fileprivate mutating func deleteFinishedKeys(_ count: Int) throws(StorageFailure) {
        try deleteKeys(
            connection.rows(
                """
                SELECT number, size FROM idempotency
                WHERE answer IS NOT NULL OR run <> ? ORDER BY number LIMIT ?
                """,
                [.number(run), .count(count)]
            )
        )
    }

    /// Deletes the keys of these rows, which begin with number and size.
    private mutating func deleteKeys(_ rows: [StoredRow]) throws(StorageFailure) {
        for row in rows {
            try connection.run(
                "DELETE FROM idempotency WHERE number = ?",
                [.number(try row.number(0))]
            )
            state.keys -= 1
            state.answerBytes -= try row.count(1)
        }
    }
}

/// The answer to a request that claims an idempotency key.
package enum KeyClaim: Equatable, Sendable {
    /// The key is new: carry out the request, then `finish` or `release` the claim `number`.
    case claimed(number: UInt64)
    /// The request was carried out before, with this response.
    case finished(StoredResponse)
    /// The request is being carried out.
    case inFlight
    /// The request was begun before a restart, or its response is damaged; it may have been
    /// carried out.
    case interrupted
    /// The key belongs to a request with another body.
    case otherBody
    /// `limit` requests with a key are being carried out.
    case tooMany(limit: Int)
}

/// The response to a request, kept to be sent again.
package struct StoredResponse: Equatable, Sendable {
    package var status: Int
    /// The media type of the body; empty if the response has no body.
    package var type: String
    package var body: [UInt8]

    package init(status: Int, type: String, body: [UInt8]) {
        self.status = status
        self.type = type
        self.body = body
    }
}
