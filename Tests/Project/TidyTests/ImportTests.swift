// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

/// A target is a promise; this is what each may know.
@Suite(.scoped) struct ImportTests {
    /// The folders of `Sources`, with the groups and other modules that each may import besides.
    private static let groups: [String: Set<String>] = [
        "Basics": ["CoreMetrics"],
        "System": ["Basics", "Glibc"],
        "HTTP": ["Basics", "System", "Glibc", "Logging"],
        "Gossip": ["Basics", "System"],
        "Library": [
            "Basics", "Gossip", "Reactor", "Glibc", "FoundationEssentials", "Logging", "Metrics",
            "CoreMetrics",
        ],
        "Gateway": [
            "Basics", "System", "HTTP", "Gossip", "Library", "Glibc", "FoundationEssentials",
            "Logging",
        ],
        "Programs": [
            "Basics", "System", "HTTP", "Gossip", "Library", "Gateway", "Glibc",
            "FoundationEssentials", "Logging", "Dispatch", "ArgumentParser",
        ],
    ]

    /// What a target may import although its group may not.
    private static let exceptions: [String: Set<String>] = [
        "JSONText": ["FoundationEssentials"],
        "Terminal": ["FoundationEssentials"],
        "CommandOptions": ["FoundationEssentials", "ArgumentParser"],
        "WireSecurity": ["Glibc"],
        "HTTP2": ["CNGHTTP2"],
        "Inspection": ["TLS", "GatewayAPI", "Findings", "MemberTraits", "ServiceRouting"],
        "Examples": ["Dispatch"],
    ]

    /// The layers of the gateway, with the layers that each may import.
    private static let layers: [String: Set<String>] = {
        let shared: Set = ["GatewayRequests", "GatewayCluster"]
        let subjects = shared.union(["GatewayMessages", "GatewayJobs", "GatewayTraffic"])
        return [
            "GatewayRequests": [], "GatewayCluster": ["GatewayRequests"],
            "GatewayMessages": shared, "GatewayJobs": shared, "GatewayDNS": shared,
            "GatewayACME": shared, "GatewayTraffic": shared.union(["GatewayACME"]),
            "GatewaySQS": shared.union(["GatewayJobs"]), "GatewayHealth": subjects,
            "Gateway": subjects.union(["GatewaySQS", "GatewayDNS", "GatewayHealth"]),
        ]
    }()

    /// The groups and targets that touch the system; a new target of another group is pure.
    private static let impureGroups: Set = ["System", "Library", "Programs"]
    private static let impureTargets: Set<String> = Set(layers.keys).union([
        "TLS", "HTTPServer", "HTTPClient", "WireSecurity", "MemberAddresses",
        "Inspection", "Journal", "JobStorage",
    ])

    /// Any target may import these, which touch neither sockets, files nor clocks.
    private static let basic: Set = ["Swift", "Synchronization", "DequeModule", "HeapModule"]

    private static let groupOfTarget: [String: String] = Dictionary(
        SourceTree.files.filter { $0.path.hasPrefix("Sources/") }.map { ($0.target, $0.group) },
        uniquingKeysWith: { first, _ in first }
    )

    private static func isPure(_ target: String) -> Bool {
        guard let group = groupOfTarget[target] else { return false }
        return !impureGroups.contains(group) && !impureTargets.contains(target)
    }

    private static func allows(_ target: String, toImport module: String) -> Bool {
        if basic.contains(module) || exceptions[target]?.contains(module) == true { return true }
        if isPure(target), !isPure(module) { return false }
        if layers[module] != nil {
            return target == "pingd" || layers[target]?.contains(module) == true
        }
        if module == "Memberlist" {
            return layers[target] != nil || ["pingd", "Examples"].contains(target)
        }
        // The examples have only what a user of the library has.
        if target == "Examples", groupOfTarget[module] != nil { return false }
        guard let group = groupOfTarget[target], let allowed = groups[group] else { return false }
        return !allowed.union([group]).isDisjoint(with: [module, groupOfTarget[module] ?? module])
    }

    @Test func `a target imports what its promise allows`() {
        for file in SourceTree.sources {
            for module in file.imports where !Self.allows(file.target, toImport: module) {
                Issue.record("\(file.path) imports \(module)")
            }
        }
    }

    /// The compiler finds any module that is built already, so such a build fails only by chance.
    @Test func `the package names every target that a target imports`() throws {
        let manifest = try #require(SourceTree.file("Package.swift")).lines.joined()
        let declaration = /(?:module\(|program\(|arget\(\s*name:)\s*"(\w+)"([^)]*)\)/
        let declared = manifest.matches(of: declaration).map { (String($0.1), $0.2) }
        let uses = Dictionary(declared, uniquingKeysWith: +)
        for file in SourceTree.sources where file.target != "Examples" {
            for module in file.imports where Self.groupOfTarget[module] != nil {
                let isNamed = uses[file.target]?.contains("\"\(module)\"") == true
                #expect(isNamed, "Package.swift does not name \(module) for \(file.target)")
            }
        }
    }

    @Test(arguments: [
        ("Membership", "Reactor"), ("HTTP1", "Glibc"), ("JSONText", "Wire"), ("Examples", "Wire"),
        ("Memberlist", "HTTPServer"), ("GatewayCluster", "GatewayHealth"), ("pingd", "Foundation"),
        ("pingctl", "Memberlist"), ("GatewayTraffic", "GatewayMessages"),
    ])
    func `the rules refuse an import against the design`(target: String, module: String) {
        #expect(!Self.allows(target, toImport: module))
    }

    @Test func `the parsers and writers of HTTP have no unsafe code`() {
        let files = SourceTree.sources.filter { $0.target == "HTTP1" }
        #expect(files.count > 20)
        let ways = ["unsafe", "Unsafe", "withUTF8", "utf8Start", "unchecked:"]
        for file in files {
            #expect(file.words(among: ways) == [], "\(file.path) must use Bytes.swift")
        }
    }

    @Test func `the pure targets read no clock and no chance of the system`() {
        let sources = [
            "ContinuousClock", "SuspendingClock", "SystemRandomNumberGenerator", ".random(in:",
            ".shuffled()", ".randomElement()", "Task {", "Task.detached", "print(",
        ]
        for file in SourceTree.sources where Self.isPure(file.target) {
            let sources = file.words(among: sources)
            for (index, code) in file.code.enumerated() where !sources.isEmpty {
                for source in sources where code.contains(source) {
                    Issue.record("\(file.path):\(index + 1) uses \(source)")
                }
            }
        }
    }

    @Test func `the files that everybody shares are only those of time and chance`() {
        let shared = SourceTree.sources.filter { $0.target == "Determinism" }.map(\.name)
        #expect(shared == ["Backoff.swift", "Instant.swift", "SplitMix64.swift"])
    }

    @Test func `only the library is public`() {
        for file in SourceTree.sources where file.target != "Memberlist" {
            // Inlinable code can only use what is imported as public.
            for (index, code) in file.code.enumerated() where code != "public import DequeModule" {
                if code.has("open class") || code.has("open func") || " \(code) ".has(" public ") {
                    Issue.record("\(file.path):\(index + 1) is public: \(code)")
                }
            }
        }
    }
}
