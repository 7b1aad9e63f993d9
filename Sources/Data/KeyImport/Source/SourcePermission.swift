package import EmberCluster
import RDBFormat

/// A command that a copy needs on another server, with a request that tries it and changes nothing.
package struct SourcePermission: Sendable {
    private let name: String
    package let request: [UInt8]

    init(_ name: String, _ arguments: String...) {
        self.name = name
        request = KeyImport.request(name.split(separator: " ").map(String.init) + arguments)
    }

    // A server checks permissions first. Then it refuses the arguments of PSYNC and PAUSE.
    private static let replication = [
        Self("REPLCONF", "capa", "eof"), Self("PSYNC", "?", "-1", "FAILOVER"),
    ]
    private static let functions = Self("FUNCTION DUMP")
    private static let pause = Self("CLIENT PAUSE", "never", "WRITE")
    private static let tracking = [
        Self("HELLO", "3"), Self("CLIENT TRACKING", "ON", "BCAST"), Self("CLIENT TRACKING", "OFF"),
    ]

    /// Whether the reply shows that the server lacks the command, or that the user may not send it.
    private func isRefused(in reply: Reply) -> Bool {
        guard let text = reply.errorText?.lowercased() else { return false }
        if name == Self.functions.name { return LeftOut.functions(refusedWith: text) != nil }
        if text.hasPrefix("noperm") || text.hasPrefix("err unknown") { return true }
        // Managed services refuse these in words of their own.
        switch name {
        case "PSYNC": return !text.contains("failover can't")
        case "CLIENT PAUSE": return !text.contains("timeout")
        case "REPLCONF", "HELLO", "CLIENT TRACKING": return true
        default: return false
        }
    }

    /// Nil if the reply shows that the command is allowed.
    func refusal(in reply: Reply, of address: ImportAddress) -> ImportError? {
        guard isRefused(in: reply), let text = reply.errorText else { return nil }
        let need = ["DUMP", "RESTORE"].contains(name) ? "\(name) on all keys" : name
        return .refused("\(need) is required, but \(address) replied: \(text.prefix(200))")
    }

    /// Returns the first feed that all primaries of a source allow. Tracking comes first, because a
    /// server counts a replication link as a replica. But an import that merges cannot recover from
    /// a gap in its feed, and only replication resumes without one. Tracking without
    /// `FUNCTION DUMP` comes last, because it leaves the functions out.
    ///
    /// - Parameter ask: Sends requests to a node, on a connection that is not used afterwards.
    package static func chooseFeed(
        for nodes: [SourceReport], merges: Bool,
        ask: (SourceReport, [[UInt8]]) async throws(ImportError) -> [Reply]
    ) async throws(ImportError) -> ChangeFeedKind {
        var feeds: [(ChangeFeedKind, [Self])] = [
            (.replication, replication), (.tracking, tracking),
        ]
        if !merges { feeds.insert((.tracking, tracking + [functions]), at: 0) }
        candidates: for (feed, needed) in feeds {
            for node in nodes {
                let replies = try await ask(node, needed.map(\.request))
                if try !refusals(of: needed, in: replies, at: node).isEmpty { continue candidates }
            }
            return feed
        }
        return .none
    }

    /// Finds out what one primary of a source allows. `INFO` and `CLUSTER NODES` have answered
    /// already.
    ///
    /// - Parameters:
    ///   - databaseCount: Of this cluster; nil in the keyspace `slots`.
    ///   - ask: Sends requests on a connection that is not used afterwards.
    /// - Returns: With one error for each reason why the import cannot use the node with this feed.
    package static func check(
        _ node: SourceReport, feed: ChangeFeedKind, databaseCount: Int?,
        ask: ([[UInt8]]) async throws(ImportError) -> [Reply]
    ) async throws(ImportError) -> (abilities: SourceAbilities, refusals: [ImportError]) {
        func test(_ needed: [Self]) async throws(ImportError) -> [ImportError] {
            try refusals(of: needed, in: await ask(needed.map(\.request)), at: node)
        }
        let allowsPause = try await test([pause]).isEmpty
        var found = try await test(needed(at: node, feed, databaseCount: databaseCount))
        if feed != .none { found += try await test(needed(for: feed)).prefix(1) }
        if feed == .replication, let refusal = node.refusalOfReplication { found.append(refusal) }
        return (SourceAbilities(feed: feed, allowsPause: allowsPause), found)
    }

    /// - Throws: If the node is busy, because its replies then say nothing.
    private static func refusals(
        of needed: [Self], in replies: [Reply], at node: SourceReport
    ) throws(ImportError) -> [ImportError] {
        if let busy = replies.lazy.compactMap(\.error).first(where: \.mayPass) { throw busy }
        return zip(needed, replies).compactMap { $0.refusal(in: $1, of: node.address) }
    }

    private static func needed(for feed: ChangeFeedKind) -> [Self] {
        switch feed {
        case .replication: replication
        case .tracking: tracking
        case .none: []
        }
    }

    private static func needed(
        at node: SourceReport, _ feed: ChangeFeedKind, databaseCount: Int?
    ) -> [Self] {
        // Only the pattern `*` allows both names.
        let keys = ["ember-import", "\u{1}\u{2}"]
        var needed = [Self(node.version >= (7, 0) ? "PEXPIRETIME" : "PTTL", keys[0])]
        needed += keys.map { Self("DUMP", $0) }
        if node.isCluster { needed.append(Self("ASKING")) }
        if !node.isCluster, databaseCount != nil { needed.append(Self("SELECT", "0")) }
        let listsSlots = node.isCluster && feed == .replication
        needed.append(listsSlots ? Self("CLUSTER GETKEYSINSLOT", "0", "0") : Self("SCAN", "0"))
        return feed == .replication ? needed : needed + [Self("PING")]
    }
}

extension SourceAbilities {
    /// What a source allows if one of its primaries allows this, and another one that. All of them
    /// are checked for the same feed.
    package func intersection(_ other: SourceAbilities) -> SourceAbilities {
        SourceAbilities(feed: feed, allowsPause: allowsPause && other.allowsPause)
    }
}
