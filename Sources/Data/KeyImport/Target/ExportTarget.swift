package import EmberCluster
import RDBFormat

/// Something of this cluster that the target of an export cannot store.
package enum ExportBlocker: Hashable, Sendable, CustomStringConvertible {
    case database(Int)
    case expiringFields
    /// A stream is restored with one request, which may have so many bytes at most.
    case largeStream(byteLimit: Int)
    /// The target has a key of this type under a name that the cluster uses too.
    case nameInUse(type: String)

    package var description: String {
        switch self {
        case .database(let number):
            """
            the cluster has keys in database \(number), which the target lacks; choose a \
            standalone target with more databases
            """
        case .expiringFields:
            """
            the cluster has hashes with expiring fields, which the target cannot store; choose \
            Redis 7.4, Valkey 9 or later
            """
        case .largeStream(let limit):
            "the cluster has a stream of more than \(limit) bytes; trim it before you export"
        case .nameInUse(let type):
            """
            the target has a key of type \(type) under a name that the cluster uses too, and an \
            export never replaces such a key; rename one of the two
            """
        }
    }
}

/// What the target of an export can store, and what it has already.
package struct ExportTarget: Sendable {
    /// How a hash gets the expiry times of its fields.
    enum FieldExpiry: Sendable {
        case restore
        /// Valkey has a format of its own, so it gets `HSET` and `HPEXPIREAT`.
        case commands
        case unsupported
    }

    let fieldExpiry: FieldExpiry
    /// So many databases are copied. Nil if only database 0 is.
    package let databaseCount: Int?
    /// The keys in those databases.
    package let keyCount: Int

    /// The name of the export's connections.
    static let connectionName = "ember-export"
    /// The default of `proto-max-bulk-len`.
    private static let requestByteLimit = 512 << 20
    /// No client waits for the target yet, so a value up to this size is sent whole, which takes no
    /// round trips of its own. With the rest of its request, it stays below 1 MiB. That is the
    /// lowest `client-query-buffer-limit` that a server can have.
    private static let wholeByteLimit = 960 << 10

    /// - Parameters:
    ///   - primaries: The reports of all primaries of the target.
    ///   - databaseCount: The databases that both sides have; nil if either is a cluster of slots.
    package init(_ primaries: [SourceReport], databaseCount: Int?) {
        self.databaseCount = databaseCount
        keyCount = primaries.reduce(0) { $0 + $1.keyCount(for: databaseCount) }
        let restores = primaries.count { $0.emberNode != nil || $0.version >= (7, 4) }
        let takesCommands = primaries.count { $0.valkeyVersion >= 9 }
        fieldExpiry =
            restores == primaries.count
            ? .restore : restores + takesCommands >= primaries.count ? .commands : .unsupported
    }

    /// Whether the target may have keys of a type that this cluster cannot store. Nobody else
    /// writes there, so a target that was empty has none.
    var mayHaveOtherTypes: Bool { keyCount > 0 }

    package var storesExpiringFields: Bool { fieldExpiry != .unsupported }

    /// Why the target cannot take this value; nil if it can.
    func blocker(for key: ImportedKey) -> ExportBlocker? {
        if key.hasExpiringFields, !storesExpiringFields { return .expiringFields }
        guard key.isStream, key.byteCount > Self.requestByteLimit else { return nil }
        return .largeStream(byteLimit: Self.requestByteLimit)
    }

    /// Whether a value goes through a staging key. The pieces of a stream need commands that only
    /// this cluster knows.
    func takesInPieces(_ key: ImportedKey) -> Bool {
        guard !key.isStream else { return false }
        return key.payload?.count ?? 0 > Self.wholeByteLimit
            || key.valueByteCount(ifAbove: Self.wholeByteLimit) != nil
            || needsCommands(for: key) && HashTransaction.byteCount(of: key) > Self.wholeByteLimit
    }

    /// Whether the target cannot take the value by `RESTORE`.
    func needsCommands(for key: ImportedKey) -> Bool {
        fieldExpiry == .commands && key.hasExpiringFields
    }

    /// Why a server cannot be the target of this cluster's export; nil if it can.
    package static func refusal(of node: SourceReport, in state: ClusterState) -> ImportError? {
        if let id = node.emberNode, state.nodes[id] != nil {
            return .refused("\(node.address) is a node of this cluster")
        }
        guard node.version < (7, 0) else { return nil }
        return .refused(
            """
            \(node.address) runs version \(node.version.0).\(node.version.1), and the target must \
            be Redis 7.0, Valkey 7.2 or later
            """)
    }

    /// Tries the commands that an export sends to one primary. The last requests wait if the
    /// server has paused writes. None changes a key.
    ///
    /// - Returns: One error for each command that the node refuses.
    package static func checkPermissions(
        at node: SourceReport, needsFunctions: Bool,
        ask: ([[UInt8]]) async throws(ImportError) -> [Reply]
    ) async throws(ImportError) -> [ImportError] {
        let slot = node.slots.ranges.first?.start ?? Database.zero.slot
        // Nobody creates this key.
        let key = String(decoding: LargeWrites.stagingKey(in: slot), as: UTF8.self) + "-check"
        let listing: SourcePermission =
            node.isCluster ? .init("CLUSTER GETKEYSINSLOT", "0", "0") : .init("SCAN", "0")
        var needed =
            [listing] + ["TYPE", "EXISTS", "DUMP", "PEXPIRETIME", "DEL"].map { .init($0, key) } + [
                // The server refuses the arguments of these.
                .init("RESTORE", key, "0", "-"), .init("RESTORE", "\u{1}\u{2}", "0", "-"),
                .init("EXPIRE", key, "never"),
            ]
        if needsFunctions { needed.append(.init("FUNCTION RESTORE", "-")) }
        let replies = try await ask(needed.map(\.request))
        // For example, another ember-cluster keeps its slots closed after an export of its own.
        if let busy = replies.lazy.compactMap(\.error).first(where: \.mayPass) { return [busy] }
        return zip(needed, replies).compactMap { $0.refusal(in: $1, of: node.address) }
    }

    /// The requests that close the former connections of exports; see ``TargetFence``. Redis cannot
    /// close a client by its name.
    ///
    /// - Parameter clients: The reply to `CLIENT LIST`. An error closes nothing.
    static func fence(_ clients: Reply) -> [[UInt8]] {
        let kills = (clients.text ?? "").split(whereSeparator: \.isNewline).compactMap { line in
            let fields = line.split(separator: " ")
            guard fields.contains("name=\(connectionName)"),
                let id = fields.first(where: { $0.hasPrefix("id=") })
            else { return nil as [UInt8]? }
            return request("CLIENT", "KILL", "ID", String(id.dropFirst(3)))
        }
        return kills + [request("CLIENT", "SETNAME", connectionName)]
    }
}

extension ImportedKey {
    var isStream: Bool { payload?.first.flatMap(RDBType.init)?.kind == .stream }
}
