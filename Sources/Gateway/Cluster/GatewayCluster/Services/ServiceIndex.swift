// SPDX-License-Identifier: Apache-2.0

import Memberlist
import ServiceRouting
import Synchronization
import Wire

/// The services by their names; a change touches only those whose instances differ.
struct ServiceIndex: Sendable {
    /// The instances of one service, by their members.
    private typealias Shares = NameMap<[ServiceInstance]>

    /// Joins the members' instances at the first use, so a service without readers costs little.
    private final class Entry: Sendable {
        let shares: Shares
        private let joined = Mutex<Service?>(nil)

        init(_ shares: Shares) { self.shares = shares }

        func service(_ name: ServiceName) -> Service {
            joined.withLock { joined in
                if let joined { return joined }
                let service = Service(name, instances: Array(shares.values.joined()))
                joined = service
                return service
            }
        }
    }

    /// Readers keep the former index, so a change copies each table that it writes to.
    private var tables: [[ServiceName: Entry]] = Array(repeating: [:], count: 64)

    var names: [ServiceName] { tables.flatMap(\.keys) }

    subscript(name: ServiceName) -> Service? { tables[table(of: name)][name]?.service(name) }

    private func table(of name: ServiceName) -> Int { name.hashValue & (tables.count - 1) }

    mutating func apply(_ changes: [MemberServicesChange]) {
        var changed: [ServiceName: Shares] = [:]
        for (member, before, after) in changes {
            for name in (before?.known.services ?? [:]).keys
            where after?.known.services[name] == nil {
                changed[name, default: shares(of: name)][member] = nil
            }
            guard let after else { continue }
            for name in after.known.services.keys
            where before?.agrees(with: after, on: name) != true {
                changed[name, default: shares(of: name)][member] = after.instances(of: name)
            }
        }
        for (name, shares) in changed {
            tables[table(of: name)][name] = shares.isEmpty ? nil : Entry(shares)
        }
    }

    private func shares(of name: ServiceName) -> Shares {
        tables[table(of: name)][name]?.shares ?? Shares()
    }
}
