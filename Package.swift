// swift-tools-version: 6.2
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let argumentParser: Target.Dependency =
    .product(name: "ArgumentParser", package: "swift-argument-parser")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let coreMetrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")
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

/// Bytes, time and chance in; values out; none of these can name a socket.
let core: [Target] = [
    module("Determinism"),
    module("TextForms"),
    module("BoundedCollections", deque),
    module("JSONText"),
    module("Wire"),
    module("WireSecurity", "COpenSSL", "Wire", "TextForms"),
    module("Membership", "Wire", "Determinism", "TextForms"),
    module("LinkDiagnosis", "Determinism"),
    module("Serf", "Wire", "JSONText", "Determinism"),
    module("Messaging", "JSONText", "Serf", "Wire", "Determinism", "BoundedCollections", deque),
    .target(
        name: "Simulation",
        dependencies: [
            "Membership", "Serf", "Wire", "Determinism", "TextForms", "LinkDiagnosis", heap,
        ]
    ),
    module("HTTP1", "Determinism", "TextForms"),
    module("GatewayAPI", "JSONText", "TextForms"),
    module("DNS", "TextForms"),
    module("ServiceRouting", "Determinism", "TextForms"),
    module("Counting"),
    module("PrometheusText", coreMetrics),
]

let cLibraries: [Target] = [
    module("CLinux"),
    module("CWatchdog"),
    // Needs only the headers of libssl-dev: the system's OpenSSL is loaded when it is first used.
    module("COpenSSL"),
    // SQLite's Swift wrappers come with all of Foundation, which would triple the program's size.
    system("CSQLite", "sqlite3", apt: "libsqlite3-dev"),
    system("CCurl", "libcurl", apt: "libcurl4-openssl-dev"),
    system("CYAML", "yaml-0.1", apt: "libyaml-dev"),
]

/// Descriptors, threads, files.
let edges: [Target] = [
    module("Reactor", "CLinux", "Determinism", heap),
    module("MemberAddresses", "Wire", "Reactor"),
    module("Journal", "CSQLite", "Reactor", "Counting", "Determinism", "TextForms", deque),
    module("TLS", "COpenSSL", "Reactor"),
    module("HTTPServer", "HTTP1", "Reactor", "TLS", "Counting", "Determinism", logging),
    module("HTTPClient", "HTTP1", "Reactor", "TLS", "Determinism", "TextForms"),
    module("YAMLText", "CYAML"),
    module("Terminal", "CLinux", "TextForms", "JSONText"),
    .target(
        name: "Inspection",
        dependencies: [
            "Wire", "WireSecurity", "Serf", "Reactor", "TLS", "GatewayAPI", "Determinism",
            "TextForms", "MemberAddresses",
        ]
    ),
    .target(
        name: "Memberlist",
        dependencies: [
            "Membership", "Serf", "Messaging", "Wire", "WireSecurity", "JSONText", "Determinism",
            "Reactor", "Counting", "TextForms", "LinkDiagnosis", logging, metrics, deque,
            "MemberAddresses",
        ]
    ),
    .target(
        name: "Gateway",
        dependencies: [
            "Memberlist", "Messaging", "HTTPServer", "HTTPClient", "HTTP1", "GatewayAPI",
            "JSONText", "PrometheusText", "Reactor", "TLS", "WireSecurity", "Journal",
            "Determinism", "Serf", "Wire", "Counting", "TextForms", "BoundedCollections", logging,
            "LinkDiagnosis", "Inspection", "DNS", "ServiceRouting", deque,
        ],
        plugins: ["EmbedFiles"]
    ),
]

let embedFiles: Target =
    .plugin(name: "EmbedFiles", capability: .buildTool(), path: "scripts/embedding")

let programs: [Target] = [
    .executableTarget(
        name: "pingd",
        dependencies: [
            "Gateway", "GatewayAPI", "HTTPClient", "Memberlist", "DNS", "JSONText",
            "PrometheusText", "Reactor", "TLS", "Journal", "Terminal", "YAMLText", "CLinux",
            "Determinism", "TextForms", "Inspection", "WireSecurity", argumentParser, logging,
            "Wire", "MemberAddresses", "ServiceRouting",
        ]
    ),
    .executableTarget(
        name: "pingctl",
        dependencies: [
            "CCurl", "CWatchdog", "GatewayAPI", "JSONText", "TLS", "Terminal", "YAMLText",
            "TextForms", "Inspection", "Reactor", "Wire", "WireSecurity", "MemberAddresses",
            "ServiceRouting",
            argumentParser,
        ]
    ),
    program("pingsim", "Simulation", "TextForms", argumentParser),
    program("embedded-node", "Memberlist", logging, in: "Sources/Examples/embedded-node"),
    program("calling-node", "Memberlist", logging, in: "Sources/Examples/calling-node"),
    program("ping-pong", "Memberlist", logging, in: "Sources/Examples/ping-pong"),
    benchmark("codec", "Membership", "Wire", "Determinism"),
    benchmark("http1", "HTTP1", "Determinism"),
    benchmark("journal", "Journal"),
    benchmark("lane", "Messaging", "WireSecurity", "Wire", "Determinism"),
]

let testing: [Target] = [
    module("TestSupport", "Determinism", "Reactor", "TLS", logging, in: "Tests/TestSupport"),
    // Apart from `TestSupport`, so that a change of the library does not rebuild every test.
    module("TestNodes", "TestSupport", "Memberlist", in: "Tests/TestNodes"),
    module("CapturedVectors", "Wire", in: "Tests/CapturedVectors"),
    module("HTTPVectors", in: "Tests/HTTPVectors"),
    program("journal-writer", "Journal", "Reactor", "Determinism", in: "Tests/JournalWriter"),

    tests("Determinism"),
    tests("TextForms", "TextForms"),
    tests("BoundedCollections", "BoundedCollections"),
    tests("JSONText", "JSONText"),
    tests("Wire", "Wire", "CapturedVectors"),
    tests("WireSecurity", "WireSecurity", "CapturedVectors"),
    tests("Membership", "Membership", "CapturedVectors"),
    tests("LinkDiagnosis", "LinkDiagnosis"),
    tests("Serf", "Serf", "CapturedVectors"),
    tests("Messaging", "Messaging"),
    tests("Lane", "Messaging", "WireSecurity", "CapturedVectors"),
    tests("Simulation", "Simulation"),
    tests("HTTP1", "HTTP1", "HTTPVectors", data: ["Vectors"]),
    tests("DNS", "DNS"),
    tests("ServiceRouting", "ServiceRouting"),
    tests("Counting", "Counting"),
    tests("PrometheusText", "PrometheusText"),
    tests("Reactor", "Reactor"),
    tests("Journal", "Journal", "journal-writer"),
    tests("TLS", "TLS"),
    tests("HTTPServer", "HTTPServer", "HTTPVectors"),
    tests("HTTPClient", "HTTPClient", "HTTPServer"),
    tests("Inspection", "Inspection", "CapturedVectors"),
    tests("Memberlist", "TestNodes", "CapturedVectors"),
    tests("Gateway", "Gateway", "TestNodes"),
    tests("pingd", "pingd"),
    tests("pingctl", "pingctl"),
    tests("pingsim", "pingsim"),
    tests("Example", "embedded-node", "calling-node", "ping-pong", "pingd"),
    tests(
        "Fuzz",
        "WireSecurity",
        "Messaging",
        "HTTPServer",
        "GatewayAPI",
        "DNS",
        "Inspection",
        "LinkDiagnosis",
        "ServiceRouting",
        data: ["Cases"]
    ),
    tests("Released", "TestNodes", "pingd", "pingctl"),
    tests("Tidy"),
    tests("Documentation", "pingd", "pingctl", data: ["page-shell.bash"]),
    tests("Interop", "TestNodes", "HTTPVectors", "Inspection", data: ["Pages"]),
]

for target in core + edges + programs + testing {
    target.swiftSettings = [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
    ]
}

/// The test targets that `scripts/test --targets` has chosen; nil for all.
let chosenTests: [String]? = Context.environment["PINGD_TEST_TARGETS"]?.split(separator: ",")
    .map(String.init)
let builtForTests: [Target] = testing.filter {
    !$0.isTest || chosenTests?.contains($0.name) ?? true
}

let package = Package(
    name: "pingd",
    products: [
        .library(name: "Memberlist", targets: ["Memberlist"]),
        .executable(name: "pingd", targets: ["pingd"]),
        .executable(name: "pingctl", targets: ["pingctl"]),
        .executable(name: "pingsim", targets: ["pingsim"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
    ],
    targets: core + cLibraries + edges + programs + builtForTests + [embedFiles],
    swiftLanguageModes: [.v6]
)
