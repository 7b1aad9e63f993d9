package import EmberCluster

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
    private static let pause = Self("CLIENT PAUSE", "never", "WRITE")
    private static let tracking = [
        Self("HELLO", "3"), Self("CLIENT TRACKING", "ON", "BCAST"), Self("CLIENT TRACKING", "OFF"),
    ]

    /// Whether the reply shows that the server lacks the command, or that the user may not send it.
    private func isRefused(in reply: Reply) -> Bool {
        guard let text = reply.errorText?.lowercased() else { return false }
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

    /// Finds out what one primary of a source allows. `INFO` and `CLUSTER NODES` have answered
    /// already.
    ///
    /// - Parameters:
    ///   - databaseCount: Of this cluster; nil in the keyspace `slots`.
    ///   - ask: Sends requests on a connection that is not used afterwards.
    /// - Returns: With one error for each command that the import needs and the node refuses.
    package static func check(
        _ node: SourceReport, databaseCount: Int?,
        ask: ([[UInt8]]) async throws(ImportError) -> [Reply]
    ) async throws(ImportError) -> (abilities: SourceAbilities, refusals: [ImportError]) {
        func refusals(of needed: [Self]) async throws(ImportError) -> [ImportError] {
            let replies = try await ask(needed.map(\.request))
            if let busy = replies.lazy.compactMap(\.error).first(where: \.mayPass) { throw busy }
            return zip(needed, replies).compactMap { $0.refusal(in: $1, of: node.address) }
        }
        let allowsPause = try await refusals(of: [pause]).isEmpty
        var feed = ChangeFeedKind.replication
        if try await !refusals(of: replication).isEmpty {
            feed = try await refusals(of: tracking).isEmpty ? .tracking : .none
        }
        let missing = try await refusals(of: needed(at: node, feed, databaseCount: databaseCount))
        return (SourceAbilities(feed: feed, allowsPause: allowsPause), missing)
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
    /// What a source allows if one of its primaries allows this, and another one that.
    package func intersection(_ other: SourceAbilities) -> SourceAbilities {
        SourceAbilities(
            feed: feed.rawValue > other.feed.rawValue ? feed : other.feed,
            allowsPause: allowsPause && other.allowsPause)
    }
}
