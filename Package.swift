// swift-tools-version: 6.2
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

/// What every target of ours is compiled with; dependencies are not touched by it.
let strict: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

let argumentParser: Target.Dependency =
    .product(name: "ArgumentParser", package: "swift-argument-parser")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let coreMetrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")
let metrics: Target.Dependency = .product(name: "Metrics", package: "swift-metrics")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")

/// The page, styles and scripts of `Sources/Gateway/Dashboard`.
let dashboard = [
    "page.html",
    "page.css", "status.css", "members.css", "stream.css", "send.css", "media.css",
    "text.js", "ask.js", "cluster.js", "connection.js", "status.js", "figures.js", "chart.js",
    "samples.js", "members.js", "member.js", "stream.js", "map.js", "send.js", "page.js",
]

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
    targets: [
        // Pure: bytes, time and chance in; values out. None of these can name a socket.
        .target(name: "Determinism", swiftSettings: strict),
        .target(name: "Wire", swiftSettings: strict),
        .target(
            name: "Membership",
            dependencies: ["Wire", "Determinism"],
            swiftSettings: strict
        ),
        // Calls the system's OpenSSL, which Debian builds and keeps secure. Only its headers are
        // needed here, from libssl-dev: the library is loaded when it is first used.
        .target(name: "COpenSSL", dependencies: ["CLinux"]),
        .target(
            name: "WireSecurity",
            dependencies: ["COpenSSL", "Wire"],
            swiftSettings: strict
        ),
        .target(
            name: "Serf",
            dependencies: ["Wire", "JSONText", "Determinism"],
            swiftSettings: strict
        ),
        .target(name: "JSONText", swiftSettings: strict),
        .target(
            name: "Messaging",
            dependencies: ["JSONText", "Serf", "Wire", "Determinism", deque],
            swiftSettings: strict
        ),
        .target(
            name: "Simulation",
            dependencies: ["Membership", "Serf", "Wire", "Determinism"],
            swiftSettings: strict
        ),
        .target(name: "HTTP1", dependencies: ["Determinism"], swiftSettings: strict),
        .target(name: "GatewayAPI", dependencies: ["JSONText"], swiftSettings: strict),
        .target(name: "MulticastDNS", swiftSettings: strict),
        // Prometheus's text format, and the backend of swift-metrics that is written in it: none
        // is packaged here, and it is a page of text.
        .target(name: "PrometheusText", dependencies: [coreMetrics], swiftSettings: strict),

        // Edges: descriptors, threads, files.
        .target(name: "CLinux"),
        .target(
            name: "Reactor",
            dependencies: ["CLinux", "Determinism", heap],
            swiftSettings: strict
        ),
        // The journal's database. SQLite is called as it is: what wraps it in Swift comes with all
        // of Foundation, which would be two thirds of the program.
        .systemLibrary(
            name: "CSQLite",
            pkgConfig: "sqlite3",
            providers: [.apt(["libsqlite3-dev"])]
        ),
        .target(
            name: "Journal",
            dependencies: ["CSQLite", "Reactor", "Determinism", deque],
            swiftSettings: strict
        ),
        .target(
            name: "Memberlist",
            dependencies: [
                "Membership", "Serf", "Messaging", "Wire", "WireSecurity", "JSONText",
                "Determinism", "Reactor", logging, metrics, deque,
            ],
            swiftSettings: strict
        ),
        .target(name: "TLS", dependencies: ["COpenSSL", "Reactor"], swiftSettings: strict),
        .target(
            name: "HTTPServer",
            dependencies: ["HTTP1", "Reactor", "TLS", "Determinism", logging],
            swiftSettings: strict
        ),
        .target(
            name: "HTTPClient",
            dependencies: ["HTTP1", "Reactor", "TLS", "Determinism"],
            swiftSettings: strict
        ),
        .target(
            name: "Gateway",
            dependencies: [
                "Memberlist", "Messaging", "HTTPServer", "HTTPClient", "HTTP1", "GatewayAPI",
                "JSONText", "PrometheusText", "Reactor", "TLS", "WireSecurity", "Journal",
                "Determinism", "Serf", "Wire", logging, deque,
            ],
            // A link to the file at the top, so that the description that is served is that one.
            resources: [.embedInCode("openapi.yaml")]
                + dashboard.map { .embedInCode("Dashboard/\($0)") },
            swiftSettings: strict
        ),
        .systemLibrary(
            name: "CCurl",
            pkgConfig: "libcurl",
            providers: [.apt(["libcurl4-openssl-dev"])]
        ),
        .systemLibrary(
            name: "CYAML",
            pkgConfig: "yaml-0.1",
            providers: [.apt(["libyaml-dev"])]
        ),
        .target(name: "YAMLText", dependencies: ["CYAML"], swiftSettings: strict),
        // What both programs need to talk with the person who runs them.
        .target(name: "Terminal", dependencies: ["CLinux"], swiftSettings: strict),
        .executableTarget(
            name: "pingd",
            dependencies: [
                "Gateway", "GatewayAPI", "HTTPClient", "Memberlist", "MulticastDNS", "JSONText",
                "PrometheusText", "Reactor", "TLS", "Journal", "Terminal", "YAMLText", "CLinux",
                "Determinism", argumentParser, logging,
            ],
            swiftSettings: strict
        ),
        .executableTarget(
            name: "pingctl",
            dependencies: [
                "CCurl", "GatewayAPI", "JSONText", "TLS", "Terminal", "YAMLText", argumentParser,
            ],
            swiftSettings: strict
        ),
        .executableTarget(
            name: "pingsim",
            dependencies: ["Simulation", argumentParser],
            swiftSettings: strict
        ),
        .executableTarget(
            name: "embedded-node",
            dependencies: ["Memberlist", logging],
            path: "Sources/Examples/embedded-node",
            swiftSettings: strict
        ),
        .executableTarget(
            name: "calling-node",
            dependencies: ["Memberlist", logging],
            path: "Sources/Examples/calling-node",
            swiftSettings: strict
        ),

        // What scripts/bench codec measures.
        .executableTarget(
            name: "codecbench",
            dependencies: ["Membership", "Wire", "Determinism"],
            path: "scripts/benchmarks/codec",
            swiftSettings: strict
        ),
        // What scripts/bench http1 measures.
        .executableTarget(
            name: "http1bench",
            dependencies: ["HTTP1", "Determinism"],
            path: "scripts/benchmarks/http1",
            swiftSettings: strict
        ),
        // What scripts/bench journal measures.
        .executableTarget(
            name: "journalbench",
            dependencies: ["Journal"],
            path: "scripts/benchmarks/journal",
            swiftSettings: strict
        ),

        // What scripts/bench lane measures.
        .executableTarget(
            name: "lanebench",
            dependencies: ["Messaging", "WireSecurity", "Wire", "Determinism"],
            path: "scripts/benchmarks/lane",
            swiftSettings: strict
        ),

        // Threads that a test may block or that start its programs, labels for its nodes, and which
        // tests run only when asked.
        .target(name: "TestThreads", path: "Tests/TestThreads", swiftSettings: strict),
        .testTarget(
            name: "DeterminismTests",
            dependencies: ["TestThreads", "Determinism"],
            swiftSettings: strict
        ),
        // Bytes that the reference sent, for whoever reads or writes the like.
        .target(
            name: "CapturedVectors",
            dependencies: ["Wire"],
            path: "Tests/CapturedVectors",
            swiftSettings: strict
        ),
        .testTarget(
            name: "WireTests",
            dependencies: ["TestThreads", "Wire", "CapturedVectors"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "WireSecurityTests",
            dependencies: ["TestThreads", "WireSecurity", "Wire", "CapturedVectors"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "MembershipTests",
            dependencies: ["TestThreads", "Membership", "Wire", "CapturedVectors", "Determinism"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "SerfTests",
            dependencies: ["TestThreads", "Serf", "Wire", "CapturedVectors", "Determinism"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "MulticastDNSTests",
            dependencies: ["TestThreads", "MulticastDNS"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "JSONTextTests",
            dependencies: ["TestThreads", "JSONText", "Determinism"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "MessagingTests",
            dependencies: ["TestThreads", "Messaging", "Wire", "Determinism"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "LaneTests",
            dependencies: [
                "TestThreads", "Messaging", "WireSecurity", "Wire", "CapturedVectors",
                "Determinism",
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "SimulationTests",
            dependencies: [
                "TestThreads", "Simulation", "Membership", "Serf", "Wire", "Determinism",
            ],
            swiftSettings: strict
        ),
        // The cases of HTTP/1.1, for the machine and for the server on sockets.
        .target(name: "HTTPVectors", path: "Tests/HTTPVectors", swiftSettings: strict),
        .testTarget(
            name: "HTTP1Tests",
            dependencies: ["TestThreads", "HTTP1", "HTTPVectors", "Determinism"],
            exclude: ["Vectors"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "ReactorTests",
            dependencies: ["TestThreads", "Reactor", "Determinism"],
            swiftSettings: strict
        ),
        // A program that writes to a journal and tells what it was told, for tests that kill it.
        .executableTarget(
            name: "journal-writer",
            dependencies: ["Journal", "Reactor", "Determinism"],
            path: "Tests/JournalWriter",
            swiftSettings: strict
        ),
        .testTarget(
            name: "JournalTests",
            dependencies: [
                "TestThreads", "Journal", "Reactor", "Determinism", "BuiltPrograms",
                "journal-writer",
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "HTTPServerTests",
            dependencies: [
                "TestThreads", "HTTPServer", "HTTP1", "HTTPVectors", "Reactor", "TLS",
                "Determinism", logging,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "TLSTests",
            dependencies: ["TestThreads", "TLS"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "HTTPClientTests",
            dependencies: [
                "TestThreads", "HTTPClient", "HTTPServer", "HTTP1", "Reactor", "TLS",
                "BuiltPrograms", logging,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "PrometheusTextTests",
            dependencies: ["TestThreads", "PrometheusText", coreMetrics],
            swiftSettings: strict
        ),
        .testTarget(
            name: "MemberlistTests",
            dependencies: [
                "TestThreads", "Memberlist", "Membership", "Serf", "Messaging", "Wire",
                "CapturedVectors", "Determinism", "Reactor", logging, metrics,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "GatewayTests",
            dependencies: [
                "TestThreads", "Gateway", "GatewayAPI", "Memberlist", "Messaging", "HTTPServer",
                "HTTPClient", "HTTP1", "JSONText", "PrometheusText", "Journal", "Determinism",
                "Serf", "Wire", "WireSecurity", logging,
            ],
            swiftSettings: strict
        ),
        // The built programs, run by the tests beside them.
        .target(
            name: "BuiltPrograms",
            dependencies: ["TestThreads"],
            path: "Tests/BuiltPrograms",
            swiftSettings: strict
        ),
        .testTarget(
            name: "pingdTests",
            dependencies: [
                "TestThreads", "pingd", "CLinux", "Gateway", "GatewayAPI", "Memberlist", "Reactor",
                "TLS", "Terminal", "BuiltPrograms", logging,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "pingctlTests",
            dependencies: [
                "TestThreads", "pingctl", "GatewayAPI", "JSONText", "YAMLText", "BuiltPrograms",
                argumentParser,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "pingsimTests",
            dependencies: ["TestThreads", "pingsim", "BuiltPrograms"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "ExampleTests",
            dependencies: [
                "TestThreads", "embedded-node", "calling-node", "pingd", "BuiltPrograms",
            ],
            swiftSettings: strict
        ),
        // What must hold for any input, checked by scripts/fuzz and on the inputs that were kept.
        .testTarget(
            name: "FuzzTests",
            dependencies: [
                "TestThreads",
                "Wire", "WireSecurity", "Messaging", "HTTP1", "HTTPServer", "JSONText",
                "MulticastDNS", "Determinism",
            ],
            exclude: ["Cases"],
            swiftSettings: strict
        ),
        // What worked with a released version works with this one; the records are in
        // Tests/Released.
        .testTarget(
            name: "ReleasedTests",
            dependencies: [
                "TestThreads", "CSQLite", "CYAML", "Memberlist", "HTTP1", "HTTPServer", "Reactor",
                "pingd", "pingctl", "BuiltPrograms", logging,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "TidyTests",
            dependencies: ["TestThreads", "BuiltPrograms"],
            swiftSettings: strict
        ),
        // What README and docs tell people to type.
        .testTarget(
            name: "DocumentationTests",
            dependencies: ["TestThreads", "pingd", "pingctl", "BuiltPrograms"],
            exclude: ["page-shell.bash"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "InteropTests",
            dependencies: [
                "TestThreads", "Memberlist", "Reactor", "TLS", "Wire", "WireSecurity",
                "HTTPVectors", logging,
            ],
            exclude: ["Pages"],
            swiftSettings: strict
        ),
    ],
    swiftLanguageModes: [.v6]
)
