// swift-tools-version: 6.2

// The targets stand in layers, each a directory of `Sources` with its tests in the same directory
// of `Tests`. Imports point only to earlier layers. `.github/ARCHITECTURE.md` has the picture.

import Foundation
import PackageDescription

/// A newer Swift brings new warnings, which must not stop a user's build. `deploy/lib/build.sh`
/// sets this variable for CI and contributors.
let warningsAreErrors = Context.environment["EMBER_WARNINGS_AS_ERRORS"] == "1"

/// The compiler as reviewer: language mode 6, and imports spelled out.
let strict: [SwiftSetting] = [
    .treatAllWarnings(as: warningsAreErrors ? .error : .warning),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
]

/// For code that mostly waits. Optimizing it takes minutes, and gains nothing.
let unoptimized = SwiftSetting.unsafeFlags(["-Onone"], .when(configuration: .release))

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioConcurrency = Target.Dependency.product(
    name: "NIOConcurrencyHelpers", package: "swift-nio")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let argumentParser = Target.Dependency.product(
    name: "ArgumentParser", package: "swift-argument-parser")

/// A module's `DESIGN.md` is for readers. SwiftPM warns of it unless it is excluded, and of an
/// exclusion that names no file.
func documents(in path: String) -> [String] {
    ["DESIGN.md"].filter {
        FileManager.default.fileExists(atPath: "\(Context.packageDirectory)/\(path)/\($0)")
    }
}

enum Layer: String {
    case platform = "Platform"
    case control = "Control"
    case data = "Data"
    case node = "Node"
    case server = "Server"
    case simulation = "Simulation"
    case tools = "Tools"

    func target(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .target(
            name: name, dependencies: dependencies, path: path(name),
            exclude: documents(in: path(name)), swiftSettings: strict)
    }

    func cTarget(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .target(name: name, dependencies: dependencies, path: path(name))
    }

    /// A C library that Debian has as `PKGCONFIG-dev`, or as `package`.
    func systemLibrary(_ name: String, pkgConfig: String, package: String? = nil) -> Target {
        .systemLibrary(
            name: name, path: path(name), pkgConfig: pkgConfig,
            providers: [.apt([package ?? "\(pkgConfig)-dev"])])
    }

    func executable(
        _ name: String, _ dependencies: [Target.Dependency], settings: [SwiftSetting] = []
    ) -> Target {
        .executableTarget(
            name: name, dependencies: dependencies, path: path(name),
            exclude: documents(in: path(name)), swiftSettings: strict + settings)
    }

    /// Every test target can import `EmberCluster` and `TestKit`.
    func tests(
        _ name: String, _ dependencies: [Target.Dependency], exclude: [String] = []
    ) -> Target {
        .testTarget(
            name: name, dependencies: ["EmberCluster"] + dependencies + ["TestKit"],
            path: "Tests/\(rawValue)/\(name)", exclude: exclude, swiftSettings: strict)
    }

    /// A library that only tests use.
    func testKit(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .target(
            name: name, dependencies: dependencies, path: "Tests/\(rawValue)/\(name)",
            swiftSettings: strict)
    }

    private func path(_ name: String) -> String { "Sources/\(rawValue)/\(name)" }
}

/// The vocabulary of all layers: slots, topology, errors, and the replicated state.
let core: [Target] = [
    .target(
        name: "EmberCluster", exclude: documents(in: "Sources/EmberCluster"),
        swiftSettings: strict),
    .testTarget(
        name: "EmberClusterTests", dependencies: ["EmberCluster", "TestKit"],
        swiftSettings: strict),
]

/// The operating system and the C libraries, each wrapped once.
let platform: [Target] = [
    Layer.platform.systemLibrary("CMicrohttpd", pkgConfig: "libmicrohttpd"),
    Layer.platform.systemLibrary("CJansson", pkgConfig: "jansson", package: "libjansson-dev"),
    Layer.platform.systemLibrary("CSodium", pkgConfig: "libsodium"),
    Layer.platform.systemLibrary("CIsal", pkgConfig: "libisal"),
    Layer.platform.systemLibrary("CGnuTLS", pkgConfig: "gnutls", package: "libgnutls28-dev"),
    Layer.platform.systemLibrary("CZstd", pkgConfig: "libzstd"),
    Layer.platform.systemLibrary("CXXHash", pkgConfig: "libxxhash"),
    // The process that reports the death of its node. It cannot run Swift.
    Layer.platform.cTarget("CWitness", ["CSodium", "CIsal"]),
    // libcurl (libcurl4-gnutls-dev), which is loaded at its first use.
    Layer.platform.cTarget("CCurl"),
    // The processor's cycle counter, which Swift cannot read.
    Layer.platform.cTarget("CCycles"),
    // Floating-point numbers as the C library reads, writes and computes them.
    Layer.platform.cTarget("CNumbers"),
    // Plain `malloc`, for the targets that must not import the C library.
    .systemLibrary(name: "CMalloc", path: "Sources/Platform/CMalloc"),
    // jemalloc (libjemalloc-dev), which replaces `malloc` in each program that links this.
    Layer.platform.cTarget("CAllocator"),
    // The sandbox around Debian's Lua 5.1 (liblua5.1-0-dev), whose errors Swift must never see.
    Layer.platform.cTarget("CLua"),
    Layer.platform.target("HostSystem", ["EmberCluster", "CWitness", nioCore]),
    Layer.platform.target("BusSecurity", ["EmberCluster", "HostSystem", "CSodium"]),
    Layer.platform.target("SecretHashing", ["EmberCluster", "CSodium"]),
    Layer.platform.target("TransportSecurity", ["EmberCluster", "HostSystem", "CGnuTLS", nioCore]),
    Layer.platform.target(
        "HTTPServer", ["EmberCluster", "HostSystem", "TransportSecurity", "CMicrohttpd"]),
    Layer.platform.target("CurlClient", ["EmberCluster", "HostSystem", "CCurl"]),
    Layer.platform.target("JSONCoding", ["EmberCluster", "HostSystem", "CJansson", "CSodium"]),

    Layer.platform.tests("HostSystemTests", ["HostSystem", nioCore, nioPosix]),
    Layer.platform.tests("BusSecurityTests", ["BusSecurity"]),
    Layer.platform.tests("TransportSecurityTests", ["TransportSecurity"]),
    Layer.platform.tests(
        "HTTPServerTests", ["HostSystem", "HTTPServer", "HTTPAdapter", "TransportSecurity"]),
    Layer.platform.tests("JSONCodingTests", ["HostSystem", "APIDocuments", "JSONCoding"]),
]

/// Membership, consensus and the decisions about the cluster: state machines without I/O.
let control: [Target] = [
    Layer.control.target("GossipProtocol", ["EmberCluster"]),
    Layer.control.target("RaftConsensus", ["EmberCluster"]),
    Layer.control.target(
        "WireCodec", ["EmberCluster", "GossipProtocol", "RaftConsensus", "CIsal"]),
    Layer.control.target("DurableLog", ["EmberCluster", "RaftConsensus", "WireCodec"]),
    Layer.control.target(
        "ClusterEngine", ["EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", deque]),

    Layer.control.tests("GossipProtocolTests", ["GossipProtocol"]),
    Layer.control.tests("RaftConsensusTests", ["RaftConsensus"]),
    Layer.control.tests(
        "WireCodecTests", ["GossipProtocol", "RaftConsensus", "WireCodec", "WireSpecimens"]),
    Layer.control.tests("DurableLogTests", ["RaftConsensus", "WireCodec", "DurableLog"]),
    Layer.control.tests(
        "ClusterEngineTests",
        [
            "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine", "NodeDriver",
            "ClusterService",
        ]),
    Layer.control.tests("RaftTranscriptTests", ["RaftConsensus"], exclude: ["Transcripts"]),
    // Values of every kind that is ever written, for the tests and the fuzzers.
    Layer.control.testKit(
        "WireSpecimens",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine",
            "Keyspace", "KeyImport", "ArchiveReplay", "ClusterService",
        ]),
]

/// The keys: stored, replicated, migrated, persisted and imported. No I/O here either.
let data: [Target] = [
    Layer.data.target("RESPCodec", ["CNumbers"]),
    Layer.data.target("RDBFormat", ["EmberCluster", "RESPCodec", "CIsal"]),
    Layer.data.target(
        "Keyspace",
        ["EmberCluster", "RESPCodec", "RDBFormat", "CNumbers", "CMalloc", "CXXHash", deque]),
    Layer.data.target("AccessControl", ["EmberCluster", "RESPCodec", "Keyspace"]),
    Layer.data.target("LuaSandbox", ["EmberCluster", "RESPCodec", "CLua"]),
    Layer.data.target("ShardReplication", ["EmberCluster", "Keyspace"]),
    Layer.data.target(
        "SlotMigration", ["EmberCluster", "RESPCodec", "Keyspace", "ShardReplication"]),
    Layer.data.target(
        "KeyStorage", ["EmberCluster", "Keyspace", "ShardReplication", "WireCodec", "DurableLog"]),
    Layer.data.target("KeyImport", ["EmberCluster", "RESPCodec", "Keyspace", "RDBFormat", deque]),
    Layer.data.target("KeyBackup", ["EmberCluster", "RESPCodec", "RDBFormat"]),
    Layer.data.target("BackupExport", ["EmberCluster", "RDBFormat", "Keyspace", "KeyBackup"]),
    Layer.data.target("KeyArchive", ["EmberCluster", "RDBFormat", "WireCodec", "KeyBackup"]),
    Layer.data.target(
        "ArchiveReplay", ["EmberCluster", "RDBFormat", "WireCodec", "Keyspace", "KeyArchive"]),

    Layer.data.tests("RESPCodecTests", ["RESPCodec"]),
    Layer.data.tests("LuaSandboxTests", ["RESPCodec", "LuaSandbox"], exclude: ["scripts.txt"]),
    Layer.data.tests(
        "KeyspaceTests", ["RESPCodec", "Keyspace", "CommandGrammar", "RDBSpecimens", "RDBFormat"]),
    // A value in each encoding of RDB files.
    Layer.data.testKit("RDBSpecimens"),
    Layer.data.tests(
        "KeyArchiveTests", ["WireCodec", "RDBFormat", "KeyBackup", "KeyArchive", "ArchiveKit"]),
    Layer.data.tests(
        "ArchiveReplayTests",
        ["RDBFormat", "Keyspace", "KeyArchive", "ArchiveReplay", "ArchiveKit"],
        exclude: ["objects.txt"]),
    // An object store in memory whose calls can fail, and a cluster that archives to it.
    Layer.data.testKit(
        "ArchiveKit",
        ["EmberCluster", "RESPCodec", "Keyspace", "BackupExport", "KeyArchive", "ArchiveReplay"]),
    // Random requests of every command on keys, and the comparison of two servers' replies.
    Layer.data.testKit("CommandGrammar", ["EmberCluster"]),
    Layer.data.tests(
        "AccessControlTests", ["RESPCodec", "Keyspace", "AccessControl", "SecretHashing"]),
    Layer.data.tests(
        "ShardReplicationTests",
        [
            "RESPCodec", "Keyspace", "ShardReplication", "WireCodec", "ClusterEngine",
            "ClusterService", "NodeDriver", "DataPath", "ArchiveReplay", "KeyArchive", "RDBFormat",
            "RaftConsensus", "GossipProtocol", "CommandGrammar",
        ]),
    Layer.data.tests(
        "SlotMigrationTests", ["RESPCodec", "Keyspace", "ShardReplication", "SlotMigration"]),
    Layer.data.tests(
        "KeyStorageTests",
        [
            "RESPCodec", "Keyspace", "ShardReplication", "DurableLog", "KeyStorage",
            "ClusterEngine", "ClusterService", "GossipProtocol", "NodeDriver", "RaftConsensus",
            "Simulator", "HostSystem",
        ]),
    Layer.data.tests(
        "KeyImportTests", ["RESPCodec", "Keyspace", "KeyImport", "RDBFormat", "RDBSpecimens"]),
    Layer.data.tests(
        "KeyBackupTests",
        [
            "RESPCodec", "Keyspace", "KeyBackup", "BackupExport", "RDBSpecimens", "RDBFormat",
            "KeyArchive", "ArchiveKit",
        ]),
]

/// One node, as the server and the simulator both run it: it reaches the world through ports.
let node: [Target] = [
    Layer.node.target(
        "DataPath", ["EmberCluster", "RESPCodec", "Keyspace", "ClusterEngine", "LuaSandbox"]),
    Layer.node.target(
        "ClusterService",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "KeyImport", "ClusterEngine",
            "DataPath", "SecretHashing", "BackupExport", "LuaSandbox", "AccessControl", "RDBFormat",
            "KeyArchive", "ArchiveReplay", "WireCodec",
        ]),
    Layer.node.target(
        "NodeDriver",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "Keyspace", "ShardReplication",
            "SlotMigration", "WireCodec", "DurableLog", "ClusterEngine", "ClusterService",
            "DataPath", "RDBFormat", "KeyArchive", "ArchiveReplay",
        ]),

    Layer.node.tests(
        "ClusterServiceTests",
        [
            "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine", "ClusterService",
            "DataPath", "SecretHashing", "KeyImport", "RDBFormat", "KeyArchive", "ArchiveReplay",
            "ArchiveKit",
        ]),
]

/// The real ports: sockets, disks, threads and clocks.
let server: [Target] = [
    Layer.server.target("APIDocuments", ["EmberCluster", "HostSystem"]),
    // Embeds the contract, and the files of /docs and of the console.
    Layer.server.cTarget("CStaticFiles"),
    Layer.server.target(
        "HTTPAdapter",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine", "ClusterService",
            "HostSystem", "HTTPServer", "JSONCoding", "APIDocuments", "CStaticFiles", "KeyImport",
            "SecretHashing", "BackupExport", "Keyspace", "KeyArchive", "ArchiveReplay",
            "AccessControl", "RDBFormat", deque,
        ]),
    Layer.server.target(
        "RESPAdapter",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine", "ClusterService",
            "DataPath", "HostSystem", "Keyspace", "KeyImport", "RESPCodec", nioCore, nioPosix,
            logging, "CAllocator", "CCycles", "TransportSecurity", "LuaSandbox",
            "AccessControl", "SecretHashing", "RDBFormat", "CMalloc",
        ]),
    Layer.server.target(
        "NodeRuntime",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "DurableLog",
            "ClusterEngine", "ClusterService", "NodeDriver", "Keyspace", "ShardReplication",
            "SlotMigration", "KeyStorage", "KeyImport", "BusSecurity", "HostSystem", nioCore,
            nioPosix, nioConcurrency, logging, "DataPath", "TransportSecurity", "RDBFormat",
        ]),
    Layer.server.target(
        "ObjectStorage",
        [
            "EmberCluster", "KeyArchive", "HostSystem", "BusSecurity", "JSONCoding", "CurlClient",
            "TransportSecurity", "CGnuTLS", "CZstd",
        ]),
    Layer.server.executable(
        "ember-node",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine", "ClusterService",
            "Keyspace", "HTTPServer", "HTTPAdapter", "RESPAdapter", "NodeRuntime", "BusSecurity",
            "HostSystem", logging, "DataPath", "TransportSecurity", "SecretHashing", "KeyArchive",
            "ArchiveReplay", "ObjectStorage", "APIDocuments",
        ]),

    Layer.server.tests(
        "HTTPAdapterTests", ["HostSystem", "HTTPServer", "APIDocuments", "HTTPAdapter"]),
    Layer.server.tests(
        "RESPAdapterTests",
        [
            "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine", "ClusterService",
            "DataPath", "Keyspace", "RESPCodec", "RESPAdapter", nioCore, nioPosix, logging,
            "TransportSecurity", "NodeDriver", "AccessControl", "SecretHashing", "LuaSandbox",
            "RDBFormat",
        ]),
    Layer.server.tests(
        "NodeRuntimeTests",
        [
            "GossipProtocol", "RaftConsensus", "WireCodec", "DurableLog", "ClusterEngine",
            "ClusterService", "NodeDriver", "BusSecurity", "NodeRuntime", "RESPCodec", "Keyspace",
            "ShardReplication", "SlotMigration", "KeyStorage", "KeyImport", "RESPAdapter", nioCore,
            nioPosix, logging, "DataPath", "HostSystem",
        ]),
    Layer.server.tests(
        "ContractTests",
        [
            "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine", "ClusterService",
            "HostSystem", "HTTPServer", "JSONCoding", "APIDocuments", "HTTPAdapter", "RESPAdapter",
            "KeyImport", "SecretHashing", "Keyspace", "RESPCodec", "KeyArchive", "ArchiveReplay",
            "ArchiveKit", "RDBFormat", "DataPath",
        ]),
    Layer.server.tests(
        "ObjectStorageTests", ["KeyArchive", "HostSystem", "CurlClient", "ObjectStorage"]),
    Layer.server.tests(
        "NodeTests",
        [
            "ember-node", "ClusterEngine", "GossipProtocol", "BusSecurity", "NodeRuntime",
            "HostSystem", "APIDocuments", "HTTPAdapter", "RESPAdapter", logging, "ClusterService",
            "TransportSecurity", "KeyArchive", "ArchiveReplay", "ObjectStorage",
        ]),
]

/// Whole clusters in virtual time: one thread, one seed.
let simulation: [Target] = [
    Layer.simulation.target(
        "Simulator",
        [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "RESPCodec", "Keyspace",
            "ShardReplication", "SlotMigration", "WireCodec", "DurableLog", "ClusterEngine",
            "ClusterService", "DataPath", "NodeDriver", "KeyStorage", "LuaSandbox", "RDBFormat",
            "KeyImport", "KeyArchive", "ArchiveReplay", heap,
        ]),
    Layer.simulation.executable(
        "ember-sim", ["EmberCluster", "Simulator", "CAllocator", argumentParser]),

    Layer.simulation.tests(
        "SimulatorTests",
        [
            "GossipProtocol", "RaftConsensus", "WireCodec", "DurableLog", "ClusterEngine",
            "KeyStorage", "Keyspace", "Simulator", "ember-sim",
        ], exclude: ["corpus.txt", "kill-table.txt"]),
]

/// Clients of the REST API, for operators.
let tools: [Target] = [
    Layer.tools.systemLibrary("CYAML", pkgConfig: "yaml-0.1", package: "libyaml-dev"),
    Layer.tools.executable(
        "emberctl",
        [
            "EmberCluster", "HostSystem", "JSONCoding", "APIDocuments", "CurlClient",
            argumentParser,
            "RDBFormat", "KeyBackup", "CGnuTLS", "CYAML", "KeyArchive", "ObjectStorage",
            "WireCodec", "TransportSecurity",
        ], settings: [unoptimized]),

    Layer.tools.tests(
        "EmberctlTests",
        [
            "emberctl", "HostSystem", "JSONCoding", "APIDocuments", argumentParser, "RDBFormat",
            "WireCodec",
        ]),
]

/// The modules that other packages can use; see `deploy/docs/library.md`.
let libraries = ["EmberCluster", "GossipProtocol", "WireCodec", "RaftConsensus", "SlotMigration"]

/// These targets test or measure the whole, and belong to no layer.
let checks: [Target] = [
    // Test targets share these helpers for files, sockets, waiting, Redis and certificates.
    .target(
        name: "TestKit",
        dependencies: ["EmberCluster", "TransportSecurity"],
        path: "Tests/TestKit", swiftSettings: strict),
    .testTarget(
        name: "IntegrationTests",
        dependencies: ["ember-node", "emberctl", "TestKit"],
        exclude: ["Fixtures"],
        swiftSettings: strict),
    // The examples on the landing pages of the library products.
    .testTarget(
        name: "LibraryTests", dependencies: (libraries + ["TestKit"]).map { .target(name: $0) },
        swiftSettings: strict),
    .testTarget(name: "TidyTests", dependencies: ["TestKit"], swiftSettings: strict),
    // Gives bad bytes to everything that reads some; deploy/fuzz runs it.
    .executableTarget(
        name: "ember-fuzz",
        dependencies: [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "RESPCodec", "WireCodec",
            "DurableLog", "ClusterEngine", "Simulator", "BusSecurity", "HostSystem", "JSONCoding",
            "KeyImport", "Keyspace", "ShardReplication", "SlotMigration", "WireSpecimens",
            "RDBSpecimens", "LuaSandbox", "DataPath", "CommandGrammar", "RDBFormat",
            "KeyArchive", "ArchiveReplay", "ArchiveKit", "TestKit",
        ], path: "Tests/ember-fuzz", swiftSettings: strict),
    .testTarget(
        name: "FuzzingTests",
        dependencies: ["EmberCluster", "RaftConsensus", "DurableLog", "ember-fuzz"],
        swiftSettings: strict),
    // Compares a node with redis-server; Tests/System/Clients/test_differential.py runs it.
    .executableTarget(
        name: "ember-differential", dependencies: ["CommandGrammar", "TestKit"],
        path: "Tests/Data/Differential", swiftSettings: strict),
    // Prints the bars of the failure detector; see its head for the names.
    .executableTarget(
        name: "gossip-bars",
        dependencies: ["EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", heap],
        path: "Tests/Benchmarks/gossip", swiftSettings: strict),
    // The least that a commit can take on a machine; Tests/Benchmarks/control.py runs it.
    .executableTarget(
        name: "bare-commit", path: "Tests/Benchmarks/bare", swiftSettings: strict),
]

let layers = [core, platform, control, data, node, server, simulation, tools, checks]
let package = Package(
    name: "ember-cluster",
    products: libraries.map { .library(name: $0, targets: [$0]) } + [
        .executable(name: "ember-node", targets: ["ember-node"]),
        .executable(name: "emberctl", targets: ["emberctl"]),
        .executable(name: "ember-sim", targets: ["ember-sim"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        // For emberctl and ember-sim alone: it brings Foundation, which a node must not load.
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        // Only swift-nio uses these two. They are listed to pin their versions too.
        .package(url: "https://github.com/apple/swift-atomics", exact: "1.3.0"),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ],
    targets: layers.flatMap(\.self),
    swiftLanguageModes: [.v6]
)

extension Target {
    var isTestCode: Bool { isTest || path?.hasPrefix("Tests/") == true }
}

// The first run, the tests and CI share one release build, for which `deploy/lib/build.sh` sets
// this variable. Packages, benchmarks and users of the libraries get none of these settings.
if Context.environment["EMBER_SHARED_BUILD"] == "1" {
    // These modules serve the HTTP API or only call C libraries, so they are not on the data path.
    // Optimizing them would cost more build time than it saves in the tests.
    let unoptimizedModules: Set = [
        "JSONCoding", "HTTPServer", "APIDocuments", "HTTPAdapter", "ClusterService",
        "CurlClient", "ObjectStorage", "ember-sim",
    ]
    for target in package.targets {
        target.swiftSettings?.append(.unsafeFlags(["-enable-testing"]))
        if target.isTestCode || unoptimizedModules.contains(target.name) {
            target.swiftSettings?.append(unoptimized)
        }
    }
}

// `swift build` takes either one product or all of them. The first run needs `ember-node` and
// `emberctl`, so it removes the others to compile these two side by side.
if Context.environment["EMBER_NODE_AND_CLI_ONLY"] == "1" {
    package.products.removeAll { $0.name == "ember-sim" }
    package.targets.removeAll { $0.isTestCode || $0.path?.hasPrefix("Sources/Simulation/") == true }
}
