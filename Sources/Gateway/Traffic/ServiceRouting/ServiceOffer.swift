// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The name of a service: a DNS label in lower case (RFC 1123 §2.1), such as `api`.
package struct ServiceName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let maximumBytes: Int = 63
    /// The service of `--upstream`, which is not announced; no text is read as this name.
    package static let upstream = ServiceName(valid: "--upstream")

    package let text: String
    /// The hash of `text`; each request looks its service up in several tables.
    private let digest: Int

    /// Returns `nil` if the text is no DNS label; capitals become small letters, as in DNS.
    package init?(_ text: some StringProtocol) {
        let bytes = text.utf8
        let hyphen = UInt8(ascii: "-")
        guard (1...Self.maximumBytes).contains(bytes.count), bytes.first != hyphen else {
            return nil
        }
        var last = hyphen
        var hasCapitals = false
        for byte in bytes {
            switch byte {
            case 0x30...0x39, 0x61...0x7A, hyphen: break
            case 0x41...0x5A: hasCapitals = true
            default: return nil
            }
            last = byte
        }
        guard last != hyphen else { return nil }
        self.init(valid: hasCapitals ? text.lowercased() : String(text))
    }

    private init(valid text: String) {
        self.text = text
        digest = text.hashValue
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(digest) }

    package var description: String { text }

    package static func < (one: Self, other: Self) -> Bool { one.text < other.text }
}

/// The name of an instance among those that one member has of one service, such as `blue`.
package struct InstanceID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let maximumBytes: Int = 63
    /// The form of an id, for error messages.
    package static let rule: String =
        "a letter or digit, and then up to 62 letters, digits, dots, hyphens and underscores"
    /// The instance of a setting that names none.
    package static let standard = InstanceID(valid: "default")

    package let text: String

    /// Returns `nil` if the text breaks `rule`.
    package init?(_ text: some StringProtocol) {
        guard (1...Self.maximumBytes).contains(text.utf8.count) else { return nil }
        for (index, byte) in text.utf8.enumerated() {
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: break
            case _ where index > 0 && "._-".utf8.contains(byte): break
            default: return nil
            }
        }
        self.text = String(text)
    }

    private init(valid text: String) { self.text = text }

    package var description: String { text }

    package static func < (one: Self, other: Self) -> Bool { one.text < other.text }
}

/// What a member says of one of its instances.
package struct ServiceOffer: Equatable, Sendable {
    /// What the application speaks.
    package enum Scheme: String, Sendable, CaseIterable {
        case http
        case https
        /// Any other protocol: forwards reach the service, and the proxy does not.
        case tcp
    }

    /// Where other machines reach the application without the proxy.
    ///
    /// It is only passed on to clients. A node never connects to the endpoint of another member.
    package struct Endpoint: Equatable, Sendable {
        /// An IP address without brackets, or a name; `nil` for the member's own address.
        package let host: String?
        package let port: UInt16

        package init(host: String? = nil, port: UInt16) {
            self.host = host
            self.port = port
        }
    }

    /// What is wrong with the host name of an instance that serves.
    package enum NameTrouble: Sendable {
        /// The resolver does not answer, so the instance keeps the address that it had.
        case unconfirmed
        /// The name has more addresses than the member uses.
        case excess
    }

    /// Instances of one member.
    package static let limit: Int = 1_000
    package static let standardWeight: Int = 100
    package static let weights: ClosedRange<Int> = 1...10_000
    /// Tags of one instance.
    package static let tagLimit: Int = 8
    /// Hostnames of one instance, and of one service.
    package static let hostnameLimit: Int = 16
    /// The form of an instance's hostnames, for error messages.
    package static let hostnameRule: String =
        "up to \(hostnameLimit) hostnames like blog.example.com, without https://, port, path or *"

    /// Whether the text is one host's name in lower case, with a domain; no wildcard or address is.
    package static func isHostname(_ text: String) -> Bool {
        let labels: [String] = text.parts(separatedBy: ".")
        return HostName.isValid(text) && text == text.lowercased() && labels.count > 1
            && labels.allSatisfy { 1...63 ~= $0.utf8.count } && labels.last?.first?.isLetter == true
    }

    /// Whether the text has 1 to 63 visible ASCII characters, and no comma.
    package static func isTag(_ text: String) -> Bool {
        (1...63).contains(text.utf8.count)
            && text.utf8.allSatisfy { 0x21...0x7E ~= $0 && $0 != UInt8(ascii: ",") }
    }

    package let name: ServiceName
    /// `nil` if the member names no instance; it then chooses one for each request.
    package var id: InstanceID?
    /// The instance's share of the requests, relative to the other instances of the service.
    package var weight: Int = Self.standardWeight
    package var tags: [String] = []
    /// The names under which gateways are to publish the service.
    package var hostnames: [String] = []
    /// Whether the check passes with a redirect, which says little about the application.
    package var isRedirected: Bool = false
    /// Whether the instance serves at a former address, because its new one fails the check.
    package var isOutdated: Bool = false
    package var nameTrouble: NameTrouble?
    package let scheme: Scheme
    /// `nil` if only the member reaches the application, as on loopback or a unix socket.
    package var endpoint: Endpoint?
    package var state: ServiceState
    /// When `state` began, in seconds since 1970 by the member's clock.
    package var sinceUnixSeconds: Int64

    package init(
        _ name: ServiceName,
        scheme: Scheme = .http,
        endpoint: Endpoint? = nil,
        state: ServiceState,
        sinceUnixSeconds: Int64
    ) {
        self.name = name
        self.scheme = scheme
        self.endpoint = endpoint
        self.state = state
        self.sinceUnixSeconds = sinceUnixSeconds
    }
}

/// What a member knows of the application beside it.
package enum ServiceState: Equatable, Sendable {
    /// No check has ended yet.
    case starting
    case healthy
    case failing(CheckFailure)
    /// The instance was taken out; its open requests may finish.
    case draining
    /// A later release has announced a state that this one does not know.
    case unknown

    /// Why the instance gets no requests; `nil` if it is healthy.
    package var reason: String? {
        switch self {
        case .healthy: nil
        case .starting: "No check has passed yet."
        case .draining: "The instance was taken out."
        case .unknown: "The member announces a state that this pingd does not know."
        case .failing(.refused): "The application does not accept connections."
        case .failing(.unresolved): "The application's hostname does not resolve."
        case .failing(.unreadable): "The folder or its fallback is missing, empty or unreadable."
        case .failing(.timeout): "The application does not respond to its check in time."
        case .failing(.busy):
            "The application is full, or too busy to respond to its check in time."
        case .failing(.command): "The command of the check fails."
        case .failing(.status(let code)): "The check gets the status \(code)."
        case .failing(.broken): "The check gets no complete HTTP response."
        }
    }
}

/// Why the check of a service has failed.
package enum CheckFailure: Equatable, Sendable {
    /// No connection could be made, or the server has turned it away.
    case refused
    /// The host name has no address.
    case unresolved
    /// The folder of a `file:` address cannot be read.
    case unreadable
    case timeout
    /// The check has timed out while the application works on requests, or the server is full.
    case busy
    /// The command of the check has failed.
    case command
    /// The response has this status, from 100 to 999.
    case status(Int)
    /// The connection or the response was broken.
    case broken
}
