// SPDX-License-Identifier: Apache-2.0

package import TextForms

/// Says which instance a sticky request wants; `Balancer` follows it.
package enum Affinity: Sendable {
    /// The owner of a key, which may change when an instance is added.
    case owner(Ownership)
    /// The owner of a client's address.
    case address(Ownership)
    /// One instance, for as long as it takes requests.
    case instance(InstanceDigest)

    /// Whether an error is better than a choice among some of the members.
    package var needsAllMembers: Bool { if case .owner = self { true } else { false } }

    /// The instance that has the client's session; `nil` for a key, which moves with its owner.
    package func home(among candidates: Candidates) -> Candidates.Instance? {
        switch self {
        case .owner: nil
        case .address(let key): candidates.owner(by: key.score)
        case .instance(let digest): candidates.all.first { digest.matches($0.key) }
        }
    }
}

/// Stands for one instance without naming it, and is the same at every node.
///
/// The digest hashes the service, the member and the id without a secret, so a client can confirm a
/// guess of all three.
package struct InstanceDigest: Sendable {
    private let service: Ownership
    private let value: UInt64

    package init(of key: InstanceKey, in service: ServiceName) {
        self.service = Ownership(of: service.text)
        value = Self.value(of: key, self.service)
    }

    /// Reads what `text` has written; `nil` for any other form.
    package init?(_ text: Substring, in service: ServiceName) {
        guard text.utf8.count == 16, let value = UInt64(text, radix: 16) else { return nil }
        self.service = Ownership(of: service.text)
        self.value = value
    }

    package var text: String { value.hexadecimal(digits: 16) }

    package func matches(_ key: InstanceKey) -> Bool { value == Self.value(of: key, service) }

    /// Adds two hashes, because one alone could be computed backwards to a short name.
    ///
    /// A member announces the id `default` only once that instance is no longer alone.
    private static func value(of key: InstanceKey, _ service: Ownership) -> UInt64 {
        service.score(key.member) &+ Ownership(of: key.member).score((key.id ?? .standard).text)
    }
}

/// How `--service-sticky` keeps a visitor at one instance.
package enum Stickiness: String, CaseIterable, Sendable {
    case cookie
    case address
}
