// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import JobQueue
import Reactor

/// `GET`, `PATCH` and `DELETE /queues/{name}/settings`.
struct SettingsRoute: Sendable {
    /// Only SQS's `RedrivePolicy` names a queue for the dead letters.
    private static let fields: [QueueField] =
        QueueField.allCases.filter { $0 != .deadLetterQueue }

    let client: QueueClient

    func add(to router: inout Router) {
        let limit = Deadline.holder(after: QueueBudget.copyLimit + QueueBudget.round)
        router.on(.get, "/queues/{name}/settings", for: .status, within: limit) {
            request async throws(Problem) in
            try await ask(nil, for: request)
        }
        router.on(.patch, "/queues/{name}/settings", for: .operate, within: limit) {
            request async throws(Problem) in
            try await ask(Self.change(in: request), for: request)
        }
        router.on(.delete, "/queues/{name}/settings", for: .operate, within: limit) {
            request async throws(Problem) in
            try await ask(
                SettingsChange(nil, revision: QueueClient.nextRevision),
                for: request
            )
        }
    }

    private func ask(_ change: SettingsChange?, for request: Request) async throws(Problem)
        -> Response
    {
        try request.query.allow()
        let queue = try request.queueName()
        let (values, copies, revision) = try await client.settings(of: queue, after: change)
        var census = QueueCensus(of: queue, by: client)
        var unreached: Set<String> = []
        if let revision {
            let stored = StoredSettings(values, revision: revision)
            let notice = SettingsNotice(stored, at: MonotonicClock.now)
            unreached = try await census.carryOut(notice).unreached
        } else {
            try await census.askAll(.probe(wasSilent: false))
        }
        var body = QueueSettingsBody(values ?? QueueSettings())
        body.copies = change == nil ? nil : copies
        body.notKnown = unreached.union(census.notKnown).sorted()
        body.defaults = QueueDefaultsBody(
            lease: QueueOption.lease.standard.text,
            delay: QueueOption.delay.standard.text,
            ttl: QueueOption.ttl.standard.text,
            attempts: QueueOption.attempts.standard,
            backoff: QueueOption.backoff.standard.text
        )
        return Response(json: body)
    }

    /// Reads a merge patch (RFC 7396), in which `null` removes a setting.
    private static func change(in request: Request) throws(Problem) -> SettingsChange {
        let type = request.fields["Content-Type"]?.lowercased()
        if type?.hasPrefix("application/merge-patch+json") != true { try request.requireJSON() }
        var reader = try JSONBodyReader(request.body)
        var values = QueueSettings()
        var fields: Set<QueueField> = []
        while let name = try reader.nextName() {
            guard let field = Self.fields.first(where: { $0.rawValue == name }) else {
                throw .unknownField(name, known: Self.fields.map(\.rawValue))
            }
            fields.insert(field)
            let json: [UInt8] = try reader.compactValue()
            let spelling = String(decoding: json, as: UTF8.self)
            guard spelling != "null" else { continue }
            if let option = QueueOption.all.first(where: { $0.field == field }) {
                var value = JSONReader(json)
                values[option] = try option.read((try? value.string()) ?? "")
            } else if field == .attempts {
                values.defaults.attemptLimit = try QueueOption.attempts.read(spelling)
            } else if let isPaused = Bool(spelling) {
                values.isPaused = isPaused
            } else {
                throw .invalidRequest(field: name, reason: "paused must be true or false.")
            }
        }
        var change = SettingsChange(values, revision: QueueClient.nextRevision)
        change.fields = fields
        return change
    }
}

extension QueueSettingsBody {
    init(_ settings: QueueSettings) {
        self.init(paused: settings.isPaused)
        lease = settings.lease?.text
        delay = settings.defaults.delay?.text
        ttl = settings.defaults.ttl?.text
        attempts = settings.defaults.attemptLimit
        backoff = settings.defaults.backoff?.text
        sqsWait = settings.sqsWait?.text
        maxWait = settings.maxWait?.text
        deadLetterQueue = settings.deadLetterQueue
    }
}
