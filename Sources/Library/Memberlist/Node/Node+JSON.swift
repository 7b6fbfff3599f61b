// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials

/// Messages and calls whose bytes are the JSON of a `Codable` value.
///
/// JSON is what pingd's HTTP API relays, so the other side can be a program in any language.
extension Node {
    /// Sends a value as JSON, like ``send(_:to:reliable:confirm:timeout:)``.
    ///
    /// Throws a ``SendError``, or an `EncodingError`.
    @discardableResult
    public func send(
        json value: some Encodable,
        to recipients: Recipients,
        reliable: Bool = true,
        confirm: Confirmation = .sent,
        timeout: Duration = .seconds(10)
    ) async throws -> [Delivery] {
        try await send(
            encode(value),
            to: recipients,
            reliable: reliable,
            confirm: confirm,
            timeout: timeout
        )
    }

    /// Sends a value as JSON with a topic, like ``send(_:to:topic:confirm:timeout:)``.
    ///
    /// Throws a ``SendError``, or an `EncodingError`.
    @discardableResult
    public func send(
        json value: some Encodable,
        to recipients: Recipients,
        topic: MessageTopic,
        confirm: Confirmation = .sent,
        timeout: Duration = .seconds(10)
    ) async throws -> [Delivery] {
        try await send(
            encode(value),
            to: recipients,
            topic: topic,
            confirm: confirm,
            timeout: timeout
        )
    }

    /// The messages from now on that are JSON of this type; all others are skipped.
    ///
    /// To see those too, or the sender, read ``messages`` and use ``ReceivedMessage/decoded(as:)``.
    public func messages<Value: Decodable & Sendable>(
        of type: Value.Type
    ) -> some AsyncSequence<Value, SubscriptionError> & Sendable {
        messages.compactMap { try? $0.decoded(as: type) }
    }

    /// The messages from now on that have this topic and are JSON of this type.
    public func messages<Value: Decodable & Sendable>(
        of type: Value.Type,
        topic: MessageTopic
    ) -> some AsyncSequence<Value, SubscriptionError> & Sendable {
        messages.compactMap { $0.topic == topic ? try? $0.decoded(as: type) : nil }
    }

    /// Calls a method with a value as JSON, like ``call(_:of:body:timeout:replyLimit:)``.
    ///
    /// Throws a ``CallError``, an `EncodingError`, or a `DecodingError` if the call was carried out
    /// and its reply is of another type.
    public func call<Reply: Decodable>(
        _ method: String,
        of member: String,
        json value: some Encodable,
        returning type: Reply.Type = Reply.self,
        timeout: Duration = .seconds(10),
        replyLimit: Int = 1 << 20
    ) async throws -> Reply {
        let reply = try await call(
            method,
            of: member,
            body: encode(value),
            timeout: timeout,
            replyLimit: replyLimit
        )
        return try decode(type, from: reply)
    }

    /// Answers the calls of a method whose body and reply are JSON.
    ///
    /// A caller whose body is of another type gets ``CallError/failed(_:)``, and the handler does
    /// not run.
    ///
    /// - Parameters:
    ///   - method: the method's name, 1 to 255 bytes of UTF-8.
    ///   - type: the type of a call's body.
    ///   - bodyLimit: the largest body to accept, in bytes.
    ///   - handler: gets the body and the caller's name, and returns the reply.
    /// - Throws: a ``ServeError`` if the method cannot be served; then nothing has changed.
    public func serve<Body: Decodable & SendableMetatype, Reply: Encodable & SendableMetatype>(
        _ method: String,
        json type: Body.Type,
        bodyLimit: Int = 1 << 20,
        _ handler: @escaping @Sendable (Body, _ caller: String) async throws -> Reply
    ) throws(ServeError) {
        try serve(method) { request in
            let bytes = try await request.body.collect(upTo: bodyLimit)
            guard let body = try? decode(type, from: bytes) else {
                throw CallError.failed("the body is not the JSON that this method takes")
            }
            return try encode(await handler(body, request.caller))
        }
    }
}

extension ReceivedMessage {
    /// Reads the payload as JSON; throws a `DecodingError` if it is not of this type.
    public func decoded<Value: Decodable>(as type: Value.Type = Value.self) throws -> Value {
        try decode(type, from: payload)
    }
}

private func encode(_ value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    // Equal values have equal bytes.
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return Array(try encoder.encode(value))
}

private func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
    try JSONDecoder().decode(type, from: Data(bytes))
}
