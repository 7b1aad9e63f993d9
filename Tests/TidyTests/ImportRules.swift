/// Who may import whom. This table is the direction of imports of the whole package; the compiler
/// holds every target to Package.swift, and `manifest` holds Package.swift to the table.
enum ImportRules {
    /// No sockets, threads, locks, clocks or unseeded randomness: one seed replays one run.
    static let pureRing: Set<String> = [
        "EmberCluster", "GossipProtocol", "RaftConsensus", "SlotMigration", "ShardReplication",
        "RESPCodec", "Keyspace", "KeyImport", "WireCodec", "DurableLog", "KeyStorage",
        "ClusterEngine", "AccessControl", "KeyBackup", "LuaSandbox", "RDBFormat", "BackupExport",
        "KeyArchive", "ArchiveReplay",
    ]

    /// The rules for calls hold here, too. Only `DataPath/Shared` has locks.
    static let sansIO = pureRing.union(["DataPath", "NodeDriver"])

    static let allowed: [String: Set<String>] = [
        // The pure ring imports itself, checksums, arithmetic, Lua and a deque, but no C library.
        "EmberCluster": [],
        "GossipProtocol": ["EmberCluster"],
        "RaftConsensus": ["EmberCluster"],
        "SlotMigration": ["EmberCluster", "RESPCodec", "Keyspace", "ShardReplication"],
        "ShardReplication": ["EmberCluster", "Keyspace"],
        "RESPCodec": ["EmberCluster", "CNumbers"],
        "RDBFormat": ["EmberCluster", "RESPCodec", "CIsal"],
        "Keyspace": [
            "EmberCluster", "RESPCodec", "RDBFormat", "CNumbers", "CMalloc", "CXXHash",
            "DequeModule",
        ],
        "AccessControl": ["EmberCluster", "RESPCodec", "Keyspace"],
        "LuaSandbox": ["EmberCluster", "RESPCodec", "CLua"],
        "KeyImport": ["EmberCluster", "RESPCodec", "Keyspace", "RDBFormat", "DequeModule"],
        "KeyBackup": ["EmberCluster", "RESPCodec", "RDBFormat"],
        "BackupExport": ["EmberCluster", "RDBFormat", "Keyspace", "KeyBackup"],
        "KeyArchive": ["EmberCluster", "RDBFormat", "WireCodec", "KeyBackup"],
        "ArchiveReplay": ["EmberCluster", "RDBFormat", "WireCodec", "Keyspace", "KeyArchive"],
        "WireCodec": ["EmberCluster", "GossipProtocol", "RaftConsensus", "CIsal"],
        "DurableLog": ["EmberCluster", "RaftConsensus", "WireCodec"],
        "KeyStorage": ["EmberCluster", "Keyspace", "ShardReplication", "WireCodec", "DurableLog"],
        "ClusterEngine": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "SlotMigration", "ShardReplication",
            "Keyspace", "WireCodec", "DurableLog", "DequeModule",
        ],

        "NodeDriver": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "Keyspace", "ShardReplication",
            "SlotMigration", "WireCodec", "DurableLog", "ClusterEngine", "ClusterService",
            "DataPath", "RDBFormat", "KeyArchive", "ArchiveReplay",
        ],

        // Use cases speak the words of the machines, and know no disk and no adapter. They use the
        // wire codec for their questions to other nodes.
        "ClusterService": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "SlotMigration", "ShardReplication",
            "Keyspace", "KeyImport", "ClusterEngine", "Synchronization", "DataPath",
            "SecretHashing", "BackupExport", "LuaSandbox", "AccessControl", "RDBFormat",
            "KeyArchive", "ArchiveReplay", "WireCodec",
        ],
        // What an I/O thread decides, without the thread.
        "DataPath": [
            "EmberCluster", "RESPCodec", "Keyspace", "ClusterEngine", "Synchronization",
            "LuaSandbox",
        ],
        "Simulator": sansIO.union(["ClusterService", "HeapModule"]),
        "ember-sim": ["EmberCluster", "Simulator", "ArgumentParser", "CAllocator", "Glibc"],

        "HostSystem": ["EmberCluster", "CWitness", "NIOCore", "Glibc", "Synchronization"],

        "TransportSecurity": [
            "EmberCluster", "HostSystem", "CGnuTLS", "NIOCore", "Glibc", "Synchronization",
        ],

        // A server and a coder for anybody: they know nothing of clusters but its instants.
        "HTTPServer": [
            "EmberCluster", "HostSystem", "TransportSecurity", "CMicrohttpd", "Glibc",
            "Synchronization",
        ],
        "CurlClient": ["EmberCluster", "HostSystem", "CCurl", "Glibc", "Synchronization"],
        "JSONCoding": ["EmberCluster", "HostSystem", "CJansson", "CSodium", "Glibc"],
        // Clients use the documents too, so these know neither a server nor a coder.
        "APIDocuments": ["EmberCluster", "HostSystem"],

        // An adapter knows its protocol and the service; of the machines it knows only the words
        // that the service's view is written in.
        "HTTPAdapter": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine", "ClusterService",
            "HostSystem", "HTTPServer", "JSONCoding", "APIDocuments", "CStaticFiles", "KeyImport",
            "Glibc", "SecretHashing", "BackupExport", "Keyspace", "KeyArchive", "ArchiveReplay",
            "Synchronization",
            "AccessControl", "RDBFormat", "DequeModule",
        ],
        "RESPAdapter": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine", "ClusterService",
            "DataPath", "HostSystem", "Keyspace", "KeyImport", "RESPCodec", "NIOCore", "NIOPosix",
            "NIOConcurrencyHelpers", "Logging", "Glibc", "Synchronization", "CCycles", "LuaSandbox",
            "TransportSecurity", "AccessControl", "SecretHashing", "Dispatch", "CAllocator",
            "RDBFormat", "CMalloc",
        ],
        "NodeRuntime": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "SlotMigration", "ShardReplication",
            "Keyspace", "KeyImport", "WireCodec", "DurableLog", "KeyStorage", "ClusterEngine",
            "ClusterService",
            "NodeDriver", "BusSecurity", "HostSystem", "NIOCore", "NIOPosix",
            "NIOConcurrencyHelpers", "Logging", "Glibc", "Synchronization", "DataPath",
            "TransportSecurity", "RDBFormat",
        ],
        "ObjectStorage": [
            "EmberCluster", "KeyArchive", "HostSystem", "BusSecurity", "JSONCoding", "CurlClient",
            "TransportSecurity",
            "CGnuTLS", "CZstd", "Dispatch", "Glibc", "Synchronization",
        ],
        "BusSecurity": ["EmberCluster", "HostSystem", "CSodium"],
        "SecretHashing": ["EmberCluster", "CSodium"],
        "ember-node": [
            "EmberCluster", "GossipProtocol", "RaftConsensus", "ClusterEngine", "ClusterService",
            "Keyspace", "HTTPServer", "HTTPAdapter", "RESPAdapter", "NodeRuntime", "BusSecurity",
            "HostSystem", "NIOCore", "NIOPosix", "Logging", "Dispatch",
            "Glibc", "Synchronization", "DataPath", "TransportSecurity", "SecretHashing",
            "KeyArchive", "ArchiveReplay", "ObjectStorage", "APIDocuments",
        ],

        // A client of the REST API. It knows the documents, and nothing of a node's insides.
        "emberctl": [
            "EmberCluster", "HostSystem", "JSONCoding", "APIDocuments", "CurlClient",
            "ArgumentParser",
            "FoundationEssentials", "Glibc", "Synchronization", "RDBFormat", "KeyBackup", "CGnuTLS",
            "CYAML", "KeyArchive", "ObjectStorage", "WireCodec", "Dispatch", "TransportSecurity",
        ],

        "CCurl": [],
        "CYAML": [],
        "CMicrohttpd": [],
        "CSodium": [],
        "CIsal": [],
        "CZstd": [],
        "CXXHash": [],
        "CGnuTLS": [],
        "CJansson": [],
        "CStaticFiles": [],
        "CCycles": [],
        "CNumbers": [],
        "CMalloc": [],
        "CAllocator": [],
        "CLua": [],
        "CWitness": ["CSodium", "CIsal"],
    ]

    /// All that a target may import, directly or through others. Building it builds no more.
    static func closure(of target: String) -> Set<String> {
        let direct = allowed[target] ?? []
        return direct.reduce(direct) { $0.union(closure(of: $1)) }
    }

    static func imports(_ file: SourceFile) -> [Finding] {
        guard let target = file.sourceTarget, file.isSwift else { return [] }
        guard let allowed = allowed[target] else {
            return [
                file.finding(
                    line: 0, "target \(target) has no row in the import table",
                    "add one to ImportRules.allowed")
            ]
        }
        return importedModules(file).compactMap { module, offset in
            if allowed.contains(module) || module == "Swift" { return nil }
            if module.hasPrefix("Foundation") {
                return file.finding(
                    at: offset, "Foundation costs every node its memory",
                    "use the standard library, or Glibc in the runtime")
            }
            return file.finding(
                at: offset, "\(target) must not import \(module)",
                "use a port or a type of what it may import: "
                    + (allowed.isEmpty ? "nothing" : allowed.sorted().joined(separator: " ")))
        }
    }

    /// `import M`, `package import struct M.T`, `@testable import M`: each yields M.
    static func importedModules(_ file: SourceFile) -> [(module: String, offset: Int)] {
        let kinds: Set<Substring> = [
            "typealias", "struct", "class", "enum", "protocol", "let", "var", "func",
        ]
        return file.code(has: "import").compactMap { offset in
            // An operation has a field of this name.
            if offset > 0, file.code[offset - 1] == UInt8(ascii: ".") { return nil }
            let range = file.range(ofLine: file.line(at: offset))
            let rest = String(decoding: file.code[offset..<range.upperBound], as: UTF8.self)
            let words = rest.split(whereSeparator: { $0 == " " || $0 == ";" }).dropFirst()
            let named = words.first.map(kinds.contains) == true ? words.dropFirst() : words
            guard let module = named.first?.split(separator: ".").first else { return nil }
            return (String(module), offset)
        }
    }

    /// Targets of Package.swift with what each depends on, against the table.
    static func manifest(_ dependencies: [String: Set<String>]) -> [Finding] {
        func finding(_ reason: String, _ remedy: String) -> Finding {
            Finding(path: "Package.swift", line: 0, reason: reason, remedy: remedy)
        }
        return dependencies.sorted { $0.key < $1.key }.flatMap { target, names -> [Finding] in
            guard let allowed = allowed[target] else {
                return [
                    finding(
                        "target \(target) has no row in the import table",
                        "add one to ImportRules.allowed")
                ]
            }
            return names.subtracting(allowed).sorted().map {
                finding(
                    "\(target) must not depend on \($0)",
                    "use a port, or change the direction in ImportRules.allowed")
            }
        }
    }
}
