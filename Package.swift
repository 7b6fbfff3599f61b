// swift-tools-version: 6.2
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let argumentParser: Target.Dependency =
    .product(name: "ArgumentParser", package: "swift-argument-parser")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let metrics: Target.Dependency = .product(name: "Metrics", package: "swift-metrics")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")

func module(_ name: String, _ uses: Target.Dependency..., in path: String? = nil) -> Target {
    .target(name: name, dependencies: uses, path: path)
}

func program(_ name: String, _ uses: Target.Dependency..., in path: String? = nil) -> Target {
    .executableTarget(name: name, dependencies: uses, path: path)
}

func system(_ name: String, _ library: String, apt package: String) -> Target {
    .systemLibrary(name: name, pkgConfig: library, providers: [.apt([package])])
}

/// What `scripts/bench NAME` measures.
func benchmark(_ name: String, _ uses: Target.Dependency...) -> Target {
    .executableTarget(name: name + "bench", dependencies: uses, path: "scripts/benchmarks/" + name)
}

/// The target `NAMETests`, which may also import the dependencies of what it uses.
func tests(_ name: String, _ uses: Target.Dependency..., data: [String] = []) -> Target {
    .testTarget(name: name + "Tests", dependencies: ["TestSupport"] + uses, exclude: data)
}

/// The targets by their folder in `Sources`; docs/ARCHITECTURE.md says what each is for.
let sourceGroups: KeyValuePairs<String, [Target]> = [
    "Basics": [
        module("Determinism"),
        module("TextForms"),
        module("BoundedCollections", deque),
        module("JSONText", "TextForms"),
        module("Counting"),
        module("PrometheusText", "Counting", "TextForms"),
    ],
    "System": [
        module("CLinux"),
        module("CFiles"),
        module("CWatchdog"),
        .target(
            name: "COpenSSL",
            linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]
        ),
        // SQLite's Swift wrappers come with all of Foundation, which would triple the program's size.
        system("CSQLite", "sqlite3", apt: "libsqlite3-dev"),
        system("CCurl", "libcurl", apt: "libcurl4-openssl-dev"),
        system("CYAML", "yaml-0.1", apt: "libyaml-dev"),
        system("CNGHTTP2", "libnghttp2", apt: "libnghttp2-dev"),
        system("CISAL", "libisal", apt: "libisal-dev"),
        system("CCrypt", "libcrypt", apt: "libcrypt-dev"),
        module("Reactor", "CLinux", "Determinism", deque, heap),
        module("YAMLText", "CYAML"),
        module("Terminal", "CLinux", "TextForms", "JSONText"),
        module("CommandOptions", "TextForms", argumentParser),
    ],
    "HTTP": [
        module("HTTP1", "Determinism", "TextForms"),
        module("TLS", "COpenSSL", "Reactor", "TextForms"),
        module("HTTP2", "CNGHTTP2", "HTTP1", "Determinism", "TextForms"),
        module(
            "HTTPServer",
            "HTTP1",
            "HTTP2",
            "Reactor",
            "TLS",
            "Counting",
            "Determinism",
            "TextForms",
            logging
        ),
        module("HTTPClient", "HTTP1", "Reactor", "TLS", "Determinism", "TextForms", deque),
    ],
    "Gossip": [
        module("Wire", "TextForms"),
        module("WireSecurity", "COpenSSL", "Wire", "TextForms"),
        module("Membership", "Wire", "Determinism", "TextForms"),
        module("LinkDiagnosis", "Determinism"),
        module("Serf", "Wire", "JSONText", "Determinism"),
        module("Messaging", "JSONText", "Serf", "Wire", "Determinism", "TextForms", deque),
        module("MemberAddresses", "Wire", "Reactor"),
        .target(
            name: "Inspection",
            dependencies: [
                "Wire", "WireSecurity", "Serf", "Reactor", "TLS", "GatewayAPI", "Determinism",
                "TextForms", "MemberAddresses", "Findings", "JSONText", "ServiceRouting",
                "MemberTraits",
            ]
        ),
    ],
    "Library": [
        .target(
            name: "Memberlist",
            dependencies: [
                "Membership", "Serf", "Messaging", "Wire", "WireSecurity", "JSONText",
                "Determinism",
                "Reactor", "Counting", "TextForms", "LinkDiagnosis", logging, metrics, deque,
                "MemberAddresses",
            ]
        ),
        program("embedded-node", "Memberlist", logging, in: "Examples/embedded-node"),
        program("calling-node", "Memberlist", logging, in: "Examples/calling-node"),
        program("ping-pong", "Memberlist", logging, in: "Examples/ping-pong"),
    ],
    "Gateway/Shared": [
        module("GatewayAPI", "JSONText", "TextForms"),
        module("MemberTraits", "GatewayAPI", "Messaging", "TextForms"),
        .target(
            name: "Journal",
            dependencies: [
                "CLinux", "CSQLite", "Reactor", "Counting", "Determinism", "TextForms",
                "OutboxProtocol", "Wire", deque,
            ]
        ),
        .target(
            name: "GatewayRequests",
            dependencies: [
                "Determinism", "GatewayAPI", "HTTP1", "HTTPServer", "JSONText", "Journal",
                "Memberlist", "Messaging", "Reactor", "TLS", "TextForms", logging,
            ]
        ),
    ],
    "Gateway/Cluster": [
        .target(
            name: "GatewayCluster",
            dependencies: [
                "GatewayRequests", "BoundedCollections", "Counting", "Determinism", "GatewayAPI",
                "HTTP1", "HTTPServer", "JSONText", "Journal", "LinkDiagnosis", "Memberlist",
                "Messaging", "PrometheusText", "Reactor", "Serf", "ServiceRouting", "TextForms",
                "Wire", "MemberTraits", deque, logging,
            ]
        )
    ],
    "Gateway/Messages": [
        module("MessageBuffers", "BoundedCollections", "Determinism", "Messaging", deque),
        module("OutboxProtocol", "Determinism", deque, heap),
        .target(
            name: "GatewayMessages",
            dependencies: [
                "GatewayCluster", "GatewayRequests", "Counting", "Determinism", "GatewayAPI",
                "HTTP1", "HTTPServer", "JSONText", "Journal", "Memberlist", "Messaging", "Reactor",
                "Serf", "TextForms", "Wire", "WireSecurity", "OutboxProtocol", deque,
                "MessageBuffers", logging,
            ]
        ),
    ],
    "Gateway/Jobs": [
        module("JobQueue", "Determinism", "GatewayAPI", "TextForms", "Wire"),
        module("JobStorage", "JobQueue", "Journal", "Determinism", "TextForms", deque),
        module("SQS", "JobQueue", "GatewayAPI", "HTTP1", "JSONText", "TextForms"),
        .target(
            name: "GatewayJobs",
            dependencies: [
                "GatewayCluster", "GatewayRequests", "MemberTraits", "Determinism", "GatewayAPI",
                "HTTP1", "HTTPServer", "JSONText", "JobQueue", "JobStorage", "Journal",
                "Memberlist", "Reactor", "Messaging", "TextForms", "Wire", "WireSecurity", deque,
                logging,
            ]
        ),
        .target(
            name: "GatewaySQS",
            dependencies: [
                "GatewayJobs", "GatewayRequests", "GatewayAPI", "HTTP1", "HTTPServer",
                "JSONText", "JobQueue", "Reactor", "SQS", "TLS", "TextForms", "WireSecurity",
            ]
        ),
    ],
    "Gateway/Traffic": [
        module("ServiceRouting", "Determinism", "TextForms"),
        module("ACME", "GatewayAPI", "JSONText", "TextForms"),
        module("DNS", "TextForms"),
        .target(
            name: "GatewayACME",
            dependencies: [
                "ACME", "GatewayCluster", "GatewayRequests", "Findings", "HTTPClient", "Terminal",
                "WireSecurity", "Counting", "Determinism", "GatewayAPI", "HTTP1", "HTTPServer",
                "JSONText", "MemberTraits", "Memberlist", "Reactor", "TLS", "TextForms", "Wire",
                logging,
            ]
        ),
        .target(
            name: "GatewayDNS",
            dependencies: [
                "DNS", "GatewayCluster", "Counting", "Determinism", "Memberlist", "Reactor",
                "ServiceRouting",
            ]
        ),
        .target(
            name: "GatewayTraffic",
            dependencies: [
                "GatewayACME", "GatewayCluster", "GatewayRequests", "Counting", "Determinism",
                "GatewayAPI", "HTTP1", "HTTPClient", "HTTPServer", "Memberlist", "Messaging",
                "Reactor", "ServiceRouting", "TLS", "TextForms", "Journal", "MemberAddresses",
                "Wire", "ACME", "Findings", "CISAL", "CCrypt", "CFiles", "MemberTraits",
                "Terminal", deque, logging,
            ]
        ),
    ],
    "Gateway/Health": [
        module("Findings", "GatewayAPI", "MemberTraits", "Messaging", "TextForms", "Wire"),
        .target(
            name: "GatewayHealth",
            dependencies: [
                "GatewayCluster", "GatewayJobs", "GatewayMessages", "GatewayRequests",
                "GatewayTraffic", "Counting", "Determinism", "GatewayAPI", "HTTP1", "HTTPServer",
                "Inspection", "Journal", "LinkDiagnosis", "Memberlist", "PrometheusText", "Reactor",
                "ServiceRouting", "TLS", "TextForms", "Wire", "WireSecurity", "Findings",
                "MemberTraits", "Messaging", deque, logging,
            ]
        ),
    ],
    "Gateway": [
        .target(
            name: "Gateway",
            dependencies: [
                "GatewayCluster", "GatewayHealth", "GatewayJobs", "GatewayMessages",
                "GatewayRequests", "GatewaySQS", "GatewayTraffic", "GatewayDNS", "Counting",
                "GatewayAPI",
                "HTTP1", "HTTPServer", "JSONText", "Journal", "Memberlist", "Messaging", "Reactor",
                "Serf", "TLS", "MessageBuffers", "ServiceRouting", "TextForms", "Wire",
                "WireSecurity", "Findings", logging,
            ],
            plugins: ["EmbedFiles"]
        )
    ],
    "Programs": [
        .executableTarget(
            name: "pingd",
            dependencies: [
                "Gateway", "GatewayHealth", "GatewayTraffic", "GatewayMessages", "GatewayCluster",
                "GatewayRequests", "GatewayAPI", "HTTPClient", "Memberlist", "DNS", "JSONText",
                "Reactor", "TLS", "Journal", "Terminal", "YAMLText", "CLinux", "Determinism",
                "TextForms", "Inspection", "WireSecurity", "Wire", "MemberAddresses",
                "ServiceRouting", "ACME", "Findings", "Messaging", "HTTP1", "CommandOptions",
                "JobStorage", "GatewayACME", "GatewayDNS", "MemberTraits", argumentParser, logging,
            ]
        ),
        .executableTarget(
            name: "pingctl",
            dependencies: [
                "CCurl", "CLinux", "CWatchdog", "GatewayAPI", "JSONText", "TLS", "Terminal",
                "YAMLText", "TextForms", "Inspection", "Reactor", "Wire", "WireSecurity",
                "MemberAddresses", "ServiceRouting", "Findings", "Determinism", "CommandOptions",
                "MemberTraits", argumentParser,
            ]
        ),
    ],
]

let testGroups: KeyValuePairs<String, [Target]> = [
    "Basics": [
        tests("Determinism"),
        tests("TextForms", "TextForms"),
        tests("BoundedCollections", "BoundedCollections"),
        tests("JSONText", "JSONText"),
        tests("Counting", "Counting"),
        tests("PrometheusText", "PrometheusText", "Counting"),
    ],
    "System": [
        tests("Reactor", "Reactor")
    ],
    "HTTP": [
        module("HTTPVectors"),
        tests("HTTP1", "HTTP1", "HTTPVectors", data: ["Vectors"]),
        tests("TLS", "TLS"),
        tests("HTTPServer", "HTTPServer", "HTTPVectors"),
        tests("HTTPClient", "HTTPClient", "HTTPServer"),
    ],
    "Gossip": [
        module("CapturedVectors", "Wire"),
        tests("Wire", "Wire", "CapturedVectors"),
        tests("WireSecurity", "WireSecurity", "CapturedVectors"),
        tests("Membership", "Membership", "Simulation", "CapturedVectors"),
        tests("LinkDiagnosis", "LinkDiagnosis"),
        tests("Serf", "Serf", "CapturedVectors"),
        tests("Messaging", "Messaging"),
        tests("Lane", "Messaging", "WireSecurity", "CapturedVectors"),
        tests("Simulation", "Simulation", "ServiceRouting"),
        tests("Inspection", "Inspection", "CapturedVectors"),
    ],
    "Library": [
        tests("Memberlist", "TestNodes", "CapturedVectors"),
        tests("Example", "embedded-node", "calling-node", "ping-pong", "pingd"),
    ],
    "Gateway": [
        program("journal-writer", "Journal", "Reactor", "Determinism", in: "JournalWriter"),
        tests("Findings", "Findings", "LinkDiagnosis"),
        tests("DNS", "DNS"),
        tests("ACME", "ACME"),
        tests("SQS", "SQS", "WireSecurity", "TLS"),
        tests("JobQueue", "JobSimulation"),
        tests("MessageBuffers", "MessageBuffers"),
        tests("OutboxProtocol", "OutboxSimulation"),
        tests("ServiceRouting", "ServiceRouting"),
        tests("Journal", "JobStorage", "JobSimulation", "journal-writer"),
        // A test target, so that it and its users see what is internal.
        .testTarget(name: "GatewayTestSupport", dependencies: ["Gateway", "TestNodes"]),
        tests("Gateway", "GatewayTestSupport", "pingd", "pingctl"),
        tests("GatewayCluster", "GatewayTestSupport"),
        tests("GatewayMessages", "GatewayTestSupport"),
        tests("GatewayJobs", "GatewayTestSupport"),
        tests("GatewayProxy", "GatewayTestSupport"),
        tests("GatewayServices", "GatewayTestSupport"),
        tests("GatewayHealth", "GatewayTestSupport"),
    ],
    "Programs": [
        tests("pingd", "pingd"),
        tests("pingctl", "pingctl"),
        tests("Declaration", "pingd", "pingctl", "pingsim", argumentParser),
    ],
    "Project": [
        tests(
            "Fuzz",
            "WireSecurity",
            "Messaging",
            "HTTPServer",
            "GatewayAPI",
            "DNS",
            "Inspection",
            "JobQueue",
            "SQS",
            "ACME",
            "LinkDiagnosis",
            "ServiceRouting",
            "GatewayTraffic",
            data: ["Cases"]
        ),
        tests("Released", "TestNodes", "pingd", "pingctl"),
        tests("Tidy"),
        tests("Documentation", "pingd", "pingctl", data: ["page-shell.bash", "examples.bash"]),
        tests("Interop", "TestNodes", "HTTPVectors", "Inspection", data: ["Pages"]),
    ],
    "Simulations": [
        module("Simulation", "Membership", "Serf", "TextForms", "LinkDiagnosis", heap),
        module("JobSimulation", "JobQueue", "Simulation"),
        module("OutboxSimulation", "OutboxProtocol", "Simulation"),
        program("pingsim", "JobSimulation", "OutboxSimulation", argumentParser),
        tests("pingsim", "pingsim"),
    ],
    "Support": [
        module("TestSupport", "Determinism", "Reactor", "TLS", logging),
        // Apart from `TestSupport`, so that a change of the library does not rebuild every test.
        module("TestNodes", "TestSupport", "Memberlist"),
    ],
]

let benchmarks: [Target] = [
    benchmark("codec", "Membership", "Wire", "Determinism"),
    benchmark("http1", "HTTP1", "Determinism"),
    benchmark("journal", "Journal"),
    benchmark("lane", "Messaging", "WireSecurity", "Wire", "Determinism"),
]

let embedFiles: Target =
    .plugin(name: "EmbedFiles", capability: .buildTool(), path: "scripts/parts/embedding")

/// Puts each target into the folder of its group.
func targets(of groups: KeyValuePairs<String, [Target]>, in root: String) -> [Target] {
    for (group, targets) in groups {
        for target in targets { target.path = "\(root)/\(group)/\(target.path ?? target.name)" }
    }
    return groups.flatMap(\.value)
}

let sources: [Target] = targets(of: sourceGroups, in: "Sources")
let testing: [Target] = targets(of: testGroups, in: "Tests")

for target in sources + benchmarks + testing where target.type != .system {
    target.swiftSettings = [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
    ]
}

/// Adds to each target the dependencies of its dependencies.
///
/// SwiftPM compiles a target again only if the module of a direct dependency has changed. If a type
/// further down gets another size, the target would keep the old offsets, and crash.
func addIndirectDependencies(to targets: [Target]) {
    let byName = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, $0) })
    func names(in target: Target?) -> [String] {
        (target?.dependencies ?? []).compactMap {
            if case .byNameItem(let name, _) = $0 { name } else { nil }
        }
    }
    for target in targets {
        var all: [String] = names(in: target)
        var next: Int = 0
        while next < all.count {
            let further: [String] = names(in: byName[all[next]]).filter { !all.contains($0) }
            target.dependencies += further.map { .byName(name: $0) }
            all += further
            next += 1
        }
    }
}
addIndirectDependencies(to: sources + benchmarks + testing)

/// The test targets that `scripts/test --targets` has chosen; nil for all.
let chosenTests: [String]? = Context.environment["PINGD_TEST_TARGETS"]?.split(separator: ",")
    .map(String.init)
/// A test target that `scripts/test` leaves out, because its run would skip every test.
let omittedTests: String? = Context.environment["PINGD_TEST_WITHOUT"]
let builtForTests: [Target] = testing.filter {
    !$0.name.hasSuffix("Tests") || $0.name != omittedTests && chosenTests?.contains($0.name) ?? true
}

let package = Package(
    name: "pingd",
    products: [
        .library(name: "Memberlist", targets: ["Memberlist"]),
        .executable(name: "pingd", targets: ["pingd"]),
        .executable(name: "pingctl", targets: ["pingctl"]),
    ],
    dependencies: [
        // pingctl calls `_dumpHelp()`, which a minor release may change.
        .package(url: "https://github.com/apple/swift-argument-parser", "1.8.2"..<"1.9.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
    ],
    targets: sources + benchmarks + builtForTests + [embedFiles],
    swiftLanguageModes: [.v6]
)
