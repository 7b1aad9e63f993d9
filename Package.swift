// swift-tools-version: 6.2
import PackageDescription

/// The compiler as reviewer: language mode 6, every warning an error, imports spelled out.
let strict: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
]

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioConcurrency = Target.Dependency.product(
    name: "NIOConcurrencyHelpers", package: "swift-nio")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let lifecycle = Target.Dependency.product(
    name: "ServiceLifecycle", package: "swift-service-lifecycle")
let signals = Target.Dependency.product(name: "UnixSignals", package: "swift-service-lifecycle")

func ring(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: strict)
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies, swiftSettings: strict)
}

let package = Package(
    name: "ember-cluster",
    products: [
        .library(
            name: "EmberCluster",
            targets: ["EmberCluster", "GossipProtocol", "RaftConsensus"]),
        .executable(name: "ember-node", targets: ["ember-node"]),
        .executable(name: "ember-sim", targets: ["ember-sim"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: [
        // The pure ring: no sockets, threads, locks, clocks or unseeded randomness.
        ring("EmberCluster"),
        ring("GossipProtocol", ["EmberCluster"]),
        ring("RaftConsensus", ["EmberCluster"]),
        ring("RESPCodec"),
        ring("Keyspace", ["EmberCluster", "RESPCodec", "CIsal"]),
        ring("ShardReplication", ["EmberCluster", "Keyspace"]),
        ring("SlotMigration", ["EmberCluster", "Keyspace", "ShardReplication"]),
        // Reads the keys of other servers.
        ring("KeyImport", ["EmberCluster", "RESPCodec", "Keyspace"]),
        ring("WireCodec", ["EmberCluster", "GossipProtocol", "RaftConsensus", "CIsal"]),
        ring("DurableLog", ["EmberCluster", "RaftConsensus", "WireCodec"]),
        // The keys of a node on its disk.
        ring("KeyStorage", ["EmberCluster", "ShardReplication", "WireCodec", "DurableLog"]),
        ring(
            "ClusterEngine",
            ["EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec"]),

        // Use cases, and the ports that the runtime implements.
        ring(
            "ClusterService",
            ["EmberCluster", "GossipProtocol", "RaftConsensus", "KeyImport", "ClusterEngine"]),

        // What an I/O thread decides about commands and replies; shared by adapter and simulator.
        ring(
            "DataPath",
            ["EmberCluster", "RESPCodec", "Keyspace", "ClusterEngine", "ClusterService"]),

        // What the engine's effects do to a disk; shared by the runtime and the simulator.
        ring(
            "NodeStore",
            ["EmberCluster", "RaftConsensus", "WireCodec", "DurableLog", "ClusterEngine"]),

        // Carries out the engine's effects through ports, one turn at a time, and drives the data
        // plane through ports of its own.
        ring(
            "NodeDriver",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "Keyspace", "ShardReplication",
                "SlotMigration", "WireCodec", "ClusterEngine", "ClusterService", "NodeStore",
            ]),

        // The whole control plane in virtual time: one thread, one seed.
        ring(
            "Simulator",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "RESPCodec", "Keyspace",
                "ShardReplication", "SlotMigration", "WireCodec", "DurableLog", "ClusterEngine",
                "ClusterService", "DataPath", "NodeStore", "NodeDriver", "KeyStorage",
            ]),
        .executableTarget(
            name: "ember-sim", dependencies: ["EmberCluster", "Simulator"], swiftSettings: strict),

        // C boundaries, each wrapped once: in HTTPServer, in JSONCoding, in BusSecurity, and by the
        // checksums of Keyspace and WireCodec.
        .systemLibrary(
            name: "CMicrohttpd", pkgConfig: "libmicrohttpd",
            providers: [.apt(["libmicrohttpd-dev"])]),
        .systemLibrary(
            name: "CJansson", pkgConfig: "jansson", providers: [.apt(["libjansson-dev"])]),
        .systemLibrary(
            name: "CSodium", pkgConfig: "libsodium", providers: [.apt(["libsodium-dev"])]),
        .systemLibrary(
            name: "CIsal", pkgConfig: "libisal", providers: [.apt(["libisal-dev"])]),

        // The process that tells the others when a node has died. It checksums and seals its own
        // message, because it cannot run Swift.
        .target(name: "CWitness", dependencies: ["CSodium", "CIsal"]),

        // Access to the operating system for adapters and runtime: clocks, descriptors, threads,
        // and the witness.
        ring("HostSystem", ["EmberCluster", "CWitness", nioCore]),

        // Adapters and the runtime.
        ring("BusSecurity", ["EmberCluster", "CSodium"]),
        ring("HTTPServer", ["EmberCluster", "HostSystem", "CMicrohttpd"]),
        ring("JSONCoding", ["HostSystem", "CJansson"]),
        ring("APIDocuments", ["EmberCluster"]),
        // Embeds openapi/openapi.json.
        .target(name: "CContract"),
        ring(
            "HTTPAdapter",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine",
                "ClusterService", "HostSystem", "HTTPServer", "JSONCoding", "APIDocuments",
                "CContract", "KeyImport",
            ]),
        ring(
            "RESPAdapter",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine",
                "ClusterService", "DataPath", "HostSystem", "Keyspace", "KeyImport", "RESPCodec",
                nioCore, nioPosix, logging,
            ]),
        ring(
            "NodeRuntime",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "DurableLog",
                "ClusterEngine", "ClusterService", "NodeStore", "NodeDriver", "Keyspace",
                "ShardReplication", "SlotMigration", "KeyStorage", "KeyImport", "BusSecurity",
                "HostSystem", nioCore, nioPosix, nioConcurrency, logging,
            ]),
        .executableTarget(
            name: "ember-node",
            dependencies: [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine",
                "ClusterService", "Keyspace", "HTTPServer", "HTTPAdapter", "RESPAdapter",
                "NodeRuntime", "BusSecurity", "HostSystem", logging, lifecycle, signals,
            ],
            // Takes the place of `malloc`. That of the C library is slower, and keeps the memory of
            // keys that are gone.
            swiftSettings: strict, linkerSettings: [.linkedLibrary("mimalloc")]),

        // A real `redis-server` for the tests that compare with it.
        .target(name: "RedisTools", path: "Tests/RedisTools", swiftSettings: strict),
        tests("EmberClusterTests", ["EmberCluster", "RedisTools"]),
        tests("GossipProtocolTests", ["EmberCluster", "GossipProtocol"]),
        tests("RaftConsensusTests", ["EmberCluster", "RaftConsensus"]),
        // Values of every kind that is ever written: for the tests and for the fuzzers.
        .target(
            name: "WireSpecimens",
            dependencies: ["EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec"],
            path: "Tests/WireSpecimens", swiftSettings: strict),
        tests(
            "WireCodecTests",
            ["EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "WireSpecimens"]),
        tests("DurableLogTests", ["EmberCluster", "RaftConsensus", "WireCodec", "DurableLog"]),
        tests(
            "KeyStorageTests",
            [
                "EmberCluster", "RESPCodec", "Keyspace", "ShardReplication", "DurableLog",
                "KeyStorage", "Simulator",
            ]),
        tests(
            "ClusterEngineTests",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine",
                "NodeStore", "NodeDriver",
            ]),
        tests(
            "ClusterServiceTests",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine",
                "ClusterService",
            ]),
        tests(
            "NodeRuntimeTests",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "DurableLog",
                "ClusterEngine", "ClusterService", "NodeStore", "BusSecurity", "NodeRuntime",
                "RESPCodec", "Keyspace", "ShardReplication", "SlotMigration", "KeyStorage",
                "KeyImport", "RESPAdapter", nioCore, nioPosix, logging,
            ]),
        .testTarget(
            name: "SimulatorTests",
            dependencies: [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "DurableLog",
                "ClusterEngine", "Simulator", "ember-sim",
            ],
            exclude: ["corpus.txt", "kill-table.txt", "ledger.txt"], swiftSettings: strict),
        tests("HostSystemTests", ["EmberCluster", "HostSystem", nioCore, nioPosix]),
        tests("BusSecurityTests", ["BusSecurity"]),
        tests("RESPCodecTests", ["RESPCodec"]),
        tests("KeyspaceTests", ["EmberCluster", "RESPCodec", "Keyspace", "RedisTools"]),
        tests(
            "KeyImportTests",
            ["EmberCluster", "RESPCodec", "Keyspace", "KeyImport", "RedisTools"]),
        tests(
            "ShardReplicationTests",
            [
                "EmberCluster", "RESPCodec", "Keyspace", "ShardReplication", "WireCodec",
                "ClusterEngine", "ClusterService", "NodeDriver",
            ]),
        tests(
            "SlotMigrationTests",
            ["EmberCluster", "RESPCodec", "Keyspace", "ShardReplication", "SlotMigration"]),
        tests("HTTPServerTests", ["HostSystem", "HTTPServer", "HTTPAdapter"]),
        tests("JSONCodingTests", ["EmberCluster", "HostSystem", "APIDocuments", "JSONCoding"]),
        tests("HTTPAdapterTests", ["HostSystem", "HTTPServer", "APIDocuments", "HTTPAdapter"]),
        tests(
            "RESPAdapterTests",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine",
                "ClusterService", "DataPath", "Keyspace", "RESPCodec", "RESPAdapter",
                "RedisTools", nioCore, nioPosix, logging,
            ]),
        tests(
            "ContractTests",
            [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec", "ClusterEngine",
                "ClusterService", "HostSystem", "HTTPServer", "JSONCoding", "APIDocuments",
                "HTTPAdapter",
            ]),
        tests(
            "NodeTests",
            [
                "ember-node", "ClusterEngine", "GossipProtocol", "BusSecurity", "NodeRuntime",
                "HostSystem", logging,
            ]),
        .testTarget(
            name: "ScenarioTests", dependencies: ["EmberCluster", "RaftConsensus"],
            exclude: ["Transcripts"], swiftSettings: strict),
        .testTarget(
            name: "IntegrationTests", dependencies: ["ember-node", "RedisTools"],
            exclude: ["Fixtures"],
            swiftSettings: strict),
        tests("TidyTests", []),

        // Gives bad bytes to everything that reads some; deploy/fuzz runs it.
        .executableTarget(
            name: "ember-fuzz",
            dependencies: [
                "EmberCluster", "GossipProtocol", "RaftConsensus", "RESPCodec", "WireCodec",
                "DurableLog", "ClusterEngine", "Simulator", "BusSecurity", "HostSystem",
                "JSONCoding", "KeyImport", "Keyspace", "ShardReplication", "SlotMigration",
                "WireSpecimens",
            ],
            path: "Tests/Fuzzing", swiftSettings: strict),
        tests("FuzzingTests", ["EmberCluster", "RaftConsensus", "DurableLog", "ember-fuzz"]),

        // Prints the bars of the failure detector; see its head for the names.
        .executableTarget(
            name: "gossip-bars",
            dependencies: ["EmberCluster", "GossipProtocol", "RaftConsensus", "WireCodec"],
            path: "Tests/Benchmarks/gossip", swiftSettings: strict),

        // The least that a commit can take on a machine; Tests/Benchmarks/control runs it.
        .executableTarget(
            name: "bare-commit", path: "Tests/Benchmarks/bare", swiftSettings: strict),
    ],
    swiftLanguageModes: [.v6]
)
