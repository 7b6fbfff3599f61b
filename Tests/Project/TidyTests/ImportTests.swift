// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

/// A target is a promise; this is what each may know.
@Suite(.scoped) struct ImportTests {
    /// Beside these and the standard library, a target imports nothing.
    private static let allowed: [String: Set<String>] = [
        "Determinism": [],
        "TextForms": [],
        "BoundedCollections": ["DequeModule"],
        "JSONText": [],
        "Wire": [],
        "WireSecurity": ["Wire", "COpenSSL", "Glibc", "TextForms"],
        "Membership": ["Wire", "Determinism", "TextForms"],
        "LinkDiagnosis": ["Determinism"],
        "Serf": ["Wire", "JSONText", "Determinism"],
        "Messaging": [
            "Serf", "Wire", "Determinism", "JSONText", "DequeModule", "BoundedCollections",
        ],
        "Simulation": [
            "Membership", "Serf", "Wire", "Determinism", "TextForms", "HeapModule", "LinkDiagnosis",
        ],
        "HTTP1": ["Determinism", "TextForms"],
        "GatewayAPI": ["JSONText", "TextForms"],
        "Findings": ["GatewayAPI", "TextForms"],
        "DNS": ["TextForms"],
        "ServiceRouting": ["Determinism", "TextForms"],
        "Counting": [],
        "PrometheusText": ["CoreMetrics"],
        "Reactor": ["CLinux", "Glibc", "Determinism", "HeapModule"],
        "MemberAddresses": ["Wire", "Reactor"],
        "Journal": [
            "CSQLite", "Reactor", "Counting", "Determinism", "DequeModule", "Glibc", "TextForms",
        ],
        "Memberlist": [
            "Membership", "Serf", "Messaging", "Wire", "WireSecurity", "JSONText", "Determinism",
            "Reactor", "Logging", "Metrics", "CoreMetrics", "Counting", "DequeModule", "Glibc",
            "FoundationEssentials", "TextForms", "LinkDiagnosis", "MemberAddresses",
        ],
        "TLS": ["COpenSSL", "Reactor", "Glibc"],
        "HTTPServer": ["HTTP1", "Reactor", "TLS", "Counting", "Determinism", "Logging", "Glibc"],
        "HTTPClient": ["HTTP1", "Reactor", "TLS", "Determinism", "TextForms"],
        "Gateway": [
            "Memberlist", "Messaging", "HTTPServer", "HTTPClient", "HTTP1", "GatewayAPI",
            "JSONText", "Reactor", "TLS", "PrometheusText", "WireSecurity", "Journal",
            "Determinism", "Serf", "Wire", "DequeModule", "FoundationEssentials", "Logging",
            "Counting", "Glibc", "TextForms", "BoundedCollections", "LinkDiagnosis", "Inspection",
            "DNS", "Findings",
            "ServiceRouting",
        ],
        "Inspection": [
            "Wire", "WireSecurity", "Serf", "Reactor", "TLS", "GatewayAPI", "Determinism",
            "TextForms", "MemberAddresses", "Findings", "JSONText", "ServiceRouting",
        ],
        "YAMLText": ["CYAML"],
        "Terminal": ["CLinux", "Glibc", "TextForms", "JSONText", "FoundationEssentials"],
        "pingd": [
            "Gateway", "GatewayAPI", "HTTPClient", "Memberlist", "DNS", "JSONText",
            "ArgumentParser",
            "PrometheusText", "YAMLText", "FoundationEssentials", "Logging", "Reactor", "TLS",
            "Journal", "Terminal", "CLinux", "Determinism", "Dispatch", "Glibc", "TextForms",
            "Inspection", "WireSecurity", "Wire", "MemberAddresses", "ServiceRouting",
        ],
        "pingctl": [
            "CCurl", "GatewayAPI", "JSONText", "TLS", "Terminal", "YAMLText", "ArgumentParser",
            "CWatchdog", "FoundationEssentials", "Glibc", "TextForms", "Inspection", "Reactor",
            "Wire", "WireSecurity", "Dispatch", "MemberAddresses", "ServiceRouting",
        ],
        "pingsim": [
            "Simulation", "ArgumentParser", "Glibc", "TextForms", "Determinism", "ServiceRouting",
            "HeapModule",
        ],
        "Examples": ["Memberlist", "Logging", "Dispatch", "Glibc"],
    ]

    /// The layers of the gateway; each may import what `Gateway` may, and the earlier ones.
    private static let layers = [
        "GatewayRequests", "GatewayCluster", "GatewayMessages", "GatewayTraffic", "GatewayHealth",
        "Gateway",
    ]

    private static func imports(of target: String) -> Set<String>? {
        if let index = layers.firstIndex(of: target) {
            return allowed["Gateway"]?.union(layers[..<index])
        }
        return allowed[target]?.union(target == "pingd" ? layers : [])
    }

    /// Comes with the compiler and touches neither sockets, files nor clocks.
    private static let language: Set = ["Swift", "Synchronization"]

    @Test func `a target imports what its promise allows`() {
        for file in SourceTree.sources {
            guard let allowed = Self.imports(of: file.target) else {
                Issue.record("\(file.path): say here what \(file.target) may import")
                continue
            }
            for module in file.imports where !Self.language.contains(module) {
                #expect(allowed.contains(module), "\(file.path) imports \(module)")
            }
        }
    }

    @Test func `the pure targets read no clock and no chance of the system`() {
        let pure: Set = [
            "Determinism", "JSONText", "Wire", "Membership", "Serf", "Messaging", "HTTP1",
            "GatewayAPI", "Simulation", "DNS", "TextForms", "BoundedCollections",
            "ServiceRouting", "LinkDiagnosis", "Findings",
        ]
        let sources = [
            "ContinuousClock", "SuspendingClock", "SystemRandomNumberGenerator", ".random(in:",
            ".shuffled()", ".randomElement()", "Task {", "Task.detached", "print(",
        ]
        for file in SourceTree.sources where pure.contains(file.target) {
            let sources = file.words(among: sources)
            for (index, code) in file.code.enumerated() where !sources.isEmpty {
                for source in sources where code.contains(source) {
                    Issue.record("\(file.path):\(index + 1) uses \(source)")
                }
            }
        }
    }

    @Test func `the two files that everybody shares stay two`() {
        let shared = SourceTree.sources.filter { $0.target == "Determinism" }.map(\.name)
        #expect(shared == ["Instant.swift", "SplitMix64.swift"])
    }

    @Test func `only the library is public`() {
        for file in SourceTree.sources where file.target != "Memberlist" {
            // Inlinable code can only use what is imported as public.
            for (index, code) in file.code.enumerated() where code != "public import DequeModule" {
                let isOpen = code.contains("open class") || code.contains("open func")
                if isOpen || code.split(separator: " ").contains("public") {
                    Issue.record("\(file.path):\(index + 1) is public: \(code)")
                }
            }
        }
    }
}
