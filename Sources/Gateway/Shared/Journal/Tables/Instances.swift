// SPDX-License-Identifier: Apache-2.0

/// What outlasts a restart of one instance of a service.
package struct StoredInstance: Equatable, Sendable {
    package let service: String
    package let id: String
    /// Orders the registrations of a service; of a loss, its time in seconds since 1970.
    package var number: UInt64 = 0
    /// The body of the request; `nil` for an instance of the settings.
    package var registration: [UInt8]?
    /// The body with a changed address, whose check has not passed yet.
    package var nextRegistration: [UInt8]?
    package var isReplacing: Bool = false
    package var isDrained: Bool = false
    package var replacedBy: String?

    /// Whether the instance has crashed or expired; earlier releases ignore such a row.
    package var isLoss: Bool { registration == nil && !isDrained && replacedBy == nil }

    package init(service: String, id: String) { (self.service, self.id) = (service, id) }
}

/// `GatewayTraffic/Instances` performs these operations.
extension JournalOperation {
    package static func instances() -> Self where Answer == [StoredInstance] {
        .reading { journal throws(StorageFailure) in
            let columns: String = """
                service, id, number, registration, next_registration, replacing, drained, \
                replaced_by
                """
            return try journal.intactRows(of: "instance", columns: columns, orderedBy: "rowid").map
            {
                row throws(StorageFailure) in
                var instance = StoredInstance(
                    service: try row.name(0),
                    id: try row.name(1)
                )
                instance.number = try row.number(2)
                instance.registration = try row.optionalBytes(3)
                instance.nextRegistration = try row.optionalBytes(4)
                instance.isReplacing = try row.integer(5) != 0
                instance.isDrained = try row.integer(6) != 0
                instance.replacedBy = try row.optionalName(7)
                return instance
            }
        }
    }

    /// Deletes `removed`, or all instances if it is `nil`, and stores `changed`.
    package static func storeInstances(
        _ changed: [StoredInstance],
        removing removed: [StoredInstance]?
    ) -> Self where Answer == Void {
        let bytes: Int = changed.reduce(64) { $0 + 256 + ($1.registration?.count ?? 0) }
        return .writing(bytes: bytes) { journal throws(StorageFailure) in
            if removed == nil { try journal.connection.run("DELETE FROM instance") }
            for instance in removed ?? [] {
                try journal.connection.run(
                    "DELETE FROM instance WHERE service = ? AND id = ?",
                    [.name(instance.service), .name(instance.id)]
                )
            }
            for instance in changed {
                try journal.connection.run(
                    "INSERT OR REPLACE INTO instance VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
                    [
                        .name(instance.service), .name(instance.id), .number(instance.number),
                        instance.registration.map(StoredValue.bytes) ?? .null,
                        instance.nextRegistration.map(StoredValue.bytes) ?? .null,
                        .count(instance.isReplacing ? 1 : 0), .count(instance.isDrained ? 1 : 0),
                        .name(instance.replacedBy),
                    ].sealed
                )
            }
        }
    }
}
