// SPDX-License-Identifier: Apache-2.0

@testable import DNS

/// A message of multicast DNS, or a query at the port of `--dns`.
enum DNSProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        for carrier in ClusterZone.Carrier.allCases { try checkZone([UInt8](input), carrier) }
        guard let service = ClusterService(cluster: "demo"),
            let message = try? DNSMessage([UInt8](input))
        else { return }
        for name in message.questions.map(\.name) + message.records.map(\.name) {
            let bytes = name.labels.reduce(1) { $0 + 1 + $1.count }
            try hold(bytes <= 255, "a name of \(bytes) bytes")
            try hold(name.labels.allSatisfy { (1...63).contains($0.count) }, "a label's length")
        }
        try hold((try? DNSMessage(message.encoded)) == message, "what was written is read again")
        try hold(service.members(in: message).allSatisfy { $0.port > 0 }, "a member's port")
        let own = ClusterService.Member(address: [10, 0, 0, 7], port: 7_946)
        let response = service.response(to: message, of: own, called: "web1", isLegacy: false)
        guard let response else { return }
        // The answer is the same size, however large the question was.
        try hold(response.encoded.count < 512, "an answer of \(response.encoded.count) bytes")
    }

    private static let directory: ZoneDirectory = {
        let instances: [ZoneDirectory.Instance] = (1...40).map {
            .init(member: "web\($0)", host: .address([10, 0, 0, UInt8($0)]), port: 80)
        }
        var directory = ZoneDirectory(server: [10, 0, 0, 1]) {
            $0 == "api" ? .init(instances) : nil
        }
        directory.add(member: "web1", at: [10, 0, 0, 1])
        return directory
    }()

    private static func checkZone(
        _ bytes: [UInt8],
        _ carrier: ClusterZone.Carrier
    ) throws(BrokenProperty) {
        let zone = ClusterZone(domain: "pingd")
        guard let sent = zone?.response(to: bytes, by: carrier, chance: 3, from: directory)?.bytes
        else { return }
        guard let query = try? DNSMessage(bytes), let response = try? DNSMessage(sent) else {
            return try hold(false, "a query and its response can be read")
        }
        try hold(response.isResponse && !query.isResponse, "two servers cannot answer each other")
        try hold(response.id == query.id, "the id is that of the query")
        let hasOptions = query.records.contains(where: \.isOptions)
        let limit: Int =
            switch carrier {
            case .stream: 65_535
            case .packet: hasOptions ? 1_232 : 512
            // A name that points into the head is written in full, and is a few bytes longer.
            case .publicPacket: 2 * bytes.count
            }
        try hold(sent.count <= limit, "a response of \(sent.count) bytes")
    }
}
