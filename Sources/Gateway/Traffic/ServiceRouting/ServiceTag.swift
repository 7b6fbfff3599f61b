// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The tag in which a member announces its services (docs/internals/formats.md#the-tag).
///
///     pingd.svc=api:hfit3n1x0a;db:tref3n1x4k:5432
///
/// An entry is `NAME:FACTS[:PORT[:HOST]]`. The facts are one letter for the scheme, three for the
/// state, six for its time, and perhaps one for a detail of the state. The value has no comma,
/// space or equals sign, with which Serf's tools separate tags.
package enum ServiceTag {
    package static let name: String = "pingd.svc"
    /// Entries that are read of one member; 512 bytes hold no more.
    package static let maximumServices: Int = 40

    private static let maximumBytes: Int = 512
    private static let timeDigits: Int = 6
    /// 2020-01-01T00:00:00Z; six digits in base 36 count the seconds from there to 2088.
    private static let epoch: Int64 = 1_577_836_800
    private static let latestTime: Int64 = 36 * 36 * 36 * 36 * 36 * 36 - 1
    private static let schemes: [(letter: String, scheme: ServiceOffer.Scheme)] = [
        ("h", .http), ("s", .https), ("t", .tcp),
    ]
    private static let states: [(word: String, state: ServiceState)] = [
        ("new", .starting), ("fit", .healthy), ("out", .draining), ("ref", .failing(.refused)),
        ("slo", .failing(.timeout)), ("err", .failing(.broken)),
        ("slo", .failing(.busy)), ("err", .failing(.command)), ("ref", .failing(.unresolved)),
        ("ref", .failing(.unreadable)),
    ]

    /// The value of the tag; `nil` without services.
    package static func value(of offers: [ServiceOffer]) -> String? {
        offers.isEmpty ? nil : offers.map { entry($0) }.joined(separator: ";")
    }

    /// Reads the value of any member's tag.
    ///
    /// Malformed entries and repeated names are skipped. So are facts behind the known ones, which
    /// a later release may add.
    package static func offers(in value: String) -> [ServiceOffer] {
        guard value.utf8.count <= maximumBytes else { return [] }
        var offers: [ServiceOffer] = []
        for entry in value.parts(separatedBy: ";").prefix(maximumServices) {
            guard let offer = offer(in: entry), !offers.contains(where: { $0.name == offer.name })
            else { continue }
            offers.append(offer)
        }
        return offers
    }

    /// Without details, the length does not depend on health.
    static func entry(_ offer: ServiceOffer, withDetails: Bool = true) -> String {
        let scheme = schemes.first { $0.scheme == offer.scheme }?.letter ?? "t"
        let seconds = min(max(offer.sinceUnixSeconds, epoch) - epoch, latestTime)
        let digits = String(seconds, radix: 36)
        let time = String(repeating: "0", count: timeDigits - digits.count) + digits
        var entry = "\(offer.name):\(scheme)\(word(for: offer.state))\(time)"
        if withDetails { entry += detail(of: offer) }
        // An address that readers refuse would make the whole record malformed.
        guard let endpoint = offer.endpoint, endpoint.port > 0, endpoint.host.map(isHost) ?? true
        else { return entry }
        entry += ":\(endpoint.port)"
        if let host = endpoint.host { entry += ":\(host)" }
        return entry
    }

    private static func detail(of offer: ServiceOffer) -> String {
        switch offer.state {
        case .failing(.busy): "b"
        case .failing(.command): "c"
        case .failing(.unresolved): "n"
        case .failing(.unreadable): "f"
        case _ where offer.isOutdated: "o"
        case _ where offer.nameTrouble != nil: offer.nameTrouble == .excess ? "m" : "u"
        default: offer.isRedirected ? "r" : ""
        }
    }

    /// Whether the byte is a digit in base 36.
    static func isDigit(_ byte: UInt8) -> Bool { 0x30...0x39 ~= byte || 0x61...0x7A ~= byte }

    private static func word(for state: ServiceState) -> String {
        if case .failing(.status(let code)) = state { return "\(min(max(code, 100), 999))" }
        return states.first { $0.state == state }?.word ?? "unk"
    }

    static func offer(in entry: String) -> ServiceOffer? {
        let parts = entry.parts(separatedBy: ":", atMost: 4)
        guard parts.count >= 2, let name = ServiceName(parts[0]) else { return nil }
        let facts = Array(parts[1].utf8)
        guard facts.count >= 4 + timeDigits, facts.allSatisfy(isDigit) else { return nil }
        let text = { (range: Range<Int>) in String(decoding: facts[range], as: UTF8.self) }
        guard let seconds = Int64(text(4..<4 + timeDigits), radix: 36) else { return nil }
        var endpoint: ServiceOffer.Endpoint?
        if parts.count >= 3 {
            let host = parts.count == 4 ? parts[3] : nil
            guard let port = HostPort.portNumber(parts[2]), port > 0, host.map(isHost) ?? true
            else { return nil }
            endpoint = ServiceOffer.Endpoint(host: host, port: port)
        }
        var offer = ServiceOffer(
            name,
            scheme: schemes.first { $0.letter == text(0..<1) }?.scheme ?? .tcp,
            endpoint: endpoint,
            state: state(for: text(1..<4)),
            sinceUnixSeconds: epoch + seconds
        )
        switch facts.dropFirst(4 + timeDigits).first {
        case UInt8(ascii: "b") where offer.state == .failing(.timeout):
            offer.state = .failing(.busy)
        case UInt8(ascii: "c") where offer.state == .failing(.broken):
            offer.state = .failing(.command)
        case UInt8(ascii: "n") where offer.state == .failing(.refused):
            offer.state = .failing(.unresolved)
        case UInt8(ascii: "f") where offer.state == .failing(.refused):
            offer.state = .failing(.unreadable)
        case UInt8(ascii: "m"): offer.nameTrouble = .excess
        case UInt8(ascii: "u"): offer.nameTrouble = .unconfirmed
        case UInt8(ascii: "o"): offer.isOutdated = true
        case UInt8(ascii: "r"): offer.isRedirected = true
        default: break
        }
        return offer
    }

    private static func state(for word: String) -> ServiceState {
        if let code = Int(word), code >= 100 { return .failing(.status(code)) }
        return states.first { $0.word == word }?.state ?? .unknown
    }

    /// Whether the text has only the characters of a name or an IP address.
    private static func isHost(_ text: String) -> Bool {
        HostName.isValid(text.parts(separatedBy: ":").joined(separator: "."))
    }
}
