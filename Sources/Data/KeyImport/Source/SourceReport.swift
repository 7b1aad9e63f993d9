package import EmberCluster
import RDBFormat

/// What one node of a foreign source or target says in `INFO` and `CLUSTER NODES`.
package struct SourceReport: Sendable {
    /// A line of `CLUSTER NODES`.
    struct Node: Sendable {
        let id: Substring
        /// Nil if the reporter does not know it.
        let address: ImportAddress?
        let isSelf: Bool
        let isPrimary: Bool
        /// Whether the cluster has agreed that the node is down.
        let hasFailed: Bool
        let epoch: UInt64
        var slots = SlotSet()
        /// Open slots whose keys arrive at this node. Only the node itself reports them.
        var importing = SlotSet()
    }

    package let address: ImportAddress
    package let isCluster: Bool
    package let isPrimary: Bool
    /// Whether a `FAILOVER` command is under way, during which the server takes no writes.
    let isFailingOver: Bool
    /// Whether `min-replicas-to-write` is in force.
    let requiresReplicas: Bool
    /// The databases that have keys, ascending.
    package let databases: [(number: Int, keyCount: Int)]
    /// Major and minor number of the Redis that the server is, or is compatible with.
    let version: (Int, Int)
    /// Whether it can drop the keys of a slot without naming them to replicas.
    var hasAtomicMoves: Bool { version >= (8, 4) || valkeyVersion >= 9 }
    /// Major number of a Valkey; 0 for Redis.
    let valkeyVersion: Int
    /// The id of an ember-node; nil for other servers.
    let emberNode: NodeID?
    /// Changes when the server restarts.
    let runID: String
    let evictedKeyCount: Int
    /// `used_memory` and `maxmemory`, which is 0 without a limit.
    let usedByteCount: Int
    let byteLimit: Int
    /// Whether some hash has a field with an expiry time.
    let hasExpiringFields: Bool
    /// The calls of `SWAPDB`. Only `INFO all` has them.
    let swapCount: Int
    /// The calls of commands that may change a stream without a tracking message, such as `XACK`.
    /// Nil without the statistics of commands.
    let untrackedCallCount: Int?
    /// Of all commands. It falls when the statistics are reset.
    let callCount: Int
    /// Whether the module that keeps search indexes is loaded.
    let hasSearch: Bool
    /// Whether the statistics count a call of KeyDB's commands that let members expire. `DUMP`
    /// does not have those times.
    let hasExpiringMembers: Bool
    /// In seconds.
    let uptime: Int64
    /// The replication ID, and the one before the last promotion.
    let history: String
    let formerHistory: String
    let offset: Int64
    /// The primary of a replica.
    let primary: ImportAddress?
    let replicas: [ImportAddress]
    private(set) var nodes: [Node] = []

    /// A stand-alone server has all slots.
    package var slots: SlotSet { nodes.first(where: \.isSelf)?.slots ?? .all }

    /// So many of its databases go into this cluster. Of a Redis Cluster, only database 0 does.
    ///
    /// - Parameter databaseCount: Of this cluster; nil in the keyspace `slots`.
    package func importedDatabaseCount(of databaseCount: Int?) -> Int {
        isCluster ? 1 : databaseCount ?? 1
    }

    /// The keys in those databases.
    package func keyCount(for databaseCount: Int?) -> Int {
        let count = importedDatabaseCount(of: databaseCount)
        return databases.reduce(0) { $0 + ($1.number < count ? $1.keyCount : 0) }
    }

    /// The practical size of a Redis Cluster by its specification.
    static let nodeLimit = 1_000

    /// - Throws: ``ImportError/busy(_:)`` while the node loads its keys, and
    ///   ``ImportError/refused(_:)`` for a sentinel.
    package init(of address: ImportAddress, info: String) throws(ImportError) {
        let fields = Self.fields(in: info)
        let numbers = fields["redis_version"]?.split(separator: ".").compactMap { Int($0) } ?? []
        guard numbers.count >= 2 else { throw .protocolBroken }
        version = (numbers[0], numbers[1])
        guard (fields["redis_mode"] ?? fields["server_mode"]) != "sentinel" else {
            throw .refused(
                """
                \(address) is a sentinel; use the address of the primary, or for an import specify \
                this address as a sentinel together with the primary's name
                """)
        }
        guard fields["loading"] != "1" else { throw .busy("\(address) is loading its dataset") }
        valkeyVersion = fields["valkey_version"].flatMap { Int($0.prefix { $0 != "." }) } ?? 0
        self.address = address
        isCluster = fields["cluster_enabled"] == "1"
        isPrimary = fields["role"] == "master"
        isFailingOver = fields["master_failover_state"] ?? "no-failover" != "no-failover"
        requiresReplicas = fields["min_slaves_good_slaves"] != nil
        uptime = fields["uptime_in_seconds"].flatMap { Int64($0) } ?? 0
        // The `run_id` of an ember-node is its id, which survives a restart.
        emberNode = fields["ember_version"].flatMap { _ in NodeID(String(fields["run_id"] ?? "")) }
        runID = String(fields["run_id"] ?? "") + (fields["boot_epoch"] ?? "")
        evictedKeyCount = fields["evicted_keys"].flatMap { Int($0) } ?? 0
        usedByteCount = Self.byteCount(fields["used_memory"]) ?? 0
        byteLimit = Self.byteCount(fields["maxmemory"]) ?? 0
        hasExpiringFields = fields.contains { name, value in
            name.hasPrefix("db") && Self.parts(of: value)["subexpiry"] ?? "0" != "0"
        }
        swapCount = Self.parts(of: fields["cmdstat_swapdb"])["calls"].flatMap { Int($0) } ?? 0
        untrackedCallCount = Self.untrackedCallCount(in: fields)
        callCount = fields["total_commands_processed"].flatMap { Int($0) } ?? 0
        hasSearch = info.contains("module:name=search")
        hasExpiringMembers = fields.keys.contains {
            $0.hasPrefix("cmdstat_expiremember") || $0 == "cmdstat_pexpirememberat"
        }
        history = String(fields["master_replid"]?.prefix(64) ?? "")
        formerHistory = String(fields["master_replid2"] ?? "")
        offset = fields["master_repl_offset"].flatMap { Int64($0) } ?? .max
        databases = Self.databases(in: fields)
        primary = ImportAddress(fields["master_host"], fields["master_port"])
        replicas = (0..<min(fields.count, Self.nodeLimit)).compactMap { number in
            let parts = Self.parts(of: fields["slave\(number)"])
            return ImportAddress(parts["ip"], parts["port"])
        }
    }

    /// Why the server cannot be the source of an import; nil if it can.
    package var refusalAsSource: ImportError? {
        if emberNode != nil {
            return .refused(
                "\(address) is an ember-node; start an export to this cluster on that one instead")
        }
        guard version < (6, 2) else { return nil }
        return .refused(
            """
            version \(version.0).\(version.1) is older than 6.2; import an RDB file from that \
            server instead
            """)
    }

    /// Why an import must not follow the server as a replica; nil if it may.
    var refusalOfReplication: ImportError? {
        guard requiresReplicas else { return nil }
        return .refused(
            """
            \(address) has min-replicas-to-write, and would count an import by replication as a \
            good replica; allow HELLO, CLIENT TRACKING and FUNCTION DUMP there, and import with \
            the feed 'tracking'
            """)
    }

    /// Why a server that an import follows is no working primary; nil if it is one.
    var roleTrouble: String? {
        if isFailingOver {
            return """
                the source has no primary that takes writes, because a FAILOVER is under way on \
                \(address); if it does not end, send FAILOVER ABORT there
                """
        }
        guard !isPrimary else { return nil }
        return """
            the source has no primary that this node can follow, because \(address) has become a \
            replica\(primary.map { " of \($0)" } ?? ""); make its primary reachable, or promote a \
            replica
            """
    }

    /// The fields of a reply to `INFO`.
    package static func fields(in info: String) -> [Substring: Substring] {
        pairs(info.split(whereSeparator: \.isNewline), separator: ":")
    }

    /// Reads a size of `INFO`. It is at most 64 PiB, so that sums and differences cannot overflow.
    static func byteCount(_ field: (some StringProtocol)?) -> Int? {
        field.flatMap { UInt64($0) }.map { Int(min($0, 1 << 56)) }
    }

    /// The keys of all databases, by a reply to `INFO`.
    package static func keyCount(in info: String) -> Int {
        databases(in: fields(in: info)).reduce(0) { min($0 + $1.keyCount, RDBStream.keyCountLimit) }
    }

    private static func databases(
        in fields: [Substring: Substring]
    ) -> [(number: Int, keyCount: Int)] {
        let numbers = fields.keys.compactMap { $0.hasPrefix("db") ? Int($0.dropFirst(2)) : nil }
        return Set(numbers).filter { $0 >= 0 }.sorted().map { number in
            let keys = parts(of: fields["db\(number)"])["keys"].flatMap { Int($0) } ?? 0
            return (number, min(max(0, keys), RDBStream.keyCountLimit))
        }
    }

    /// A command on streams counts unless it is known to be harmless, so that a new one does too.
    private static func untrackedCallCount(in fields: [Substring: Substring]) -> Int? {
        guard fields.keys.contains(where: { $0.hasPrefix("cmdstat_") }) else { return nil }
        let harmless: Set<Substring> = [
            "xadd", "xdel", "xtrim", "xlen", "xrange", "xrevrange", "xread", "xpending", "xinfo",
        ]
        var count = 0
        for (name, value) in fields where name.hasPrefix("cmdstat_x") {
            let command = name.dropFirst("cmdstat_".count).prefix { $0 != "|" }
            if harmless.contains(command) { continue }
            count &+= parts(of: value)["calls"].flatMap { Int($0) } ?? 0
        }
        return count
    }

    private static func parts(of field: Substring?) -> [Substring: Substring] {
        pairs(field?.split(separator: ",") ?? [], separator: "=")
    }

    private static func pairs(_ items: [Substring], separator: Character) -> [Substring: Substring]
    {
        var pairs: [Substring: Substring] = [:]
        for item in items {
            let sides = item.split(separator: separator, maxSplits: 1)
            if sides.count == 2 { pairs[sides[0]] = sides[1] }
        }
        return pairs
    }

    /// Whether a replica of this history may go on at the node.
    func continues(_ other: String?) -> Bool { history == other || formerHistory == other }

    // MARK: Cluster

    /// Whether its clients may get other endpoints than the IP addresses in `CLUSTER NODES`.
    package var hasEndpointTypes: Bool { version >= (7, 0) && emberNode == nil }

    /// Adds the reply to `CLUSTER NODES`.
    package mutating func add(
        nodes text: String, type: EndpointType = .ip
    ) throws(ImportError) {
        let lines = text.split(whereSeparator: \.isNewline)
        guard lines.count <= Self.nodeLimit else { throw .protocolBroken }
        nodes = []
        for line in lines { nodes.append(try node(line.split(separator: " "), type)) }
        // Behind one port of a load balancer, only their IP addresses tell the nodes apart.
        let addresses = nodes.compactMap(\.address)
        if type != .ip, Set(addresses).count < addresses.count { try add(nodes: text) }
    }

    /// Where clients reach a node.
    ///
    /// - Parameter word: `ip:port@bus`, and since Redis 7 `,name` and further `,field=value`.
    private func endpoint(
        in word: Substring, _ type: EndpointType
    ) throws(ImportError) -> ImportAddress? {
        let authority = word.prefix { $0 != "@" }
        guard let colon = authority.lastIndex(of: ":") else { throw .protocolBroken }
        let field = word.split(separator: ",", omittingEmptySubsequences: false).dropFirst().first
        let name = field.flatMap { $0.contains("=") ? nil : NodeAddress.host(String($0)) }
        // A node that has met no other does not know its own host.
        let ip = colon == authority.startIndex ? address.host : String(authority[..<colon])
        let host =
            switch type {
            case .ip: ip
            case .hostname: name ?? ip
            case .askedHost: address.host
            }
        var endpoint = ImportAddress(host[...], authority[colon...].dropFirst())
        endpoint?.announcedName = name
        return endpoint
    }

    /// - Parameter words: id, host:port@bus, flags, primary, ping, pong, epoch, link, slots.
    private func node(_ words: [Substring], _ type: EndpointType) throws(ImportError) -> Node {
        guard words.count >= 8, let epoch = UInt64(words[6]) else { throw .protocolBroken }
        let flags = words[2].split(separator: ",")
        var node = Node(
            id: words[0], address: try endpoint(in: words[1], type),
            isSelf: flags.contains("myself"), isPrimary: flags.contains("master"),
            hasFailed: flags.contains("fail"), epoch: epoch)
        for word in words[8...] {
            if let range = SlotRange(word) {
                node.slots.insert(range)
            } else if word.contains("<"),
                let slot = Int(word.dropFirst().prefix { $0 != "-" }).flatMap({ HashSlot($0) })
            {
                node.importing.insert(slot)
            }
        }
        return node
    }
}

extension [SourceReport] {
    /// Whether these primaries have lost keys that the cluster's copy may be the last to have.
    ///
    /// - Parameters:
    ///   - copiedCount: Keys in the cluster.
    ///   - age: Of the import, in seconds.
    ///   - databaseCount: Of this cluster; nil in the keyspace `slots`.
    package func haveLostKeys(of copiedCount: Int, age: Int64, databaseCount: Int? = nil) -> Bool {
        let count = reduce(0) { $0 + $1.keyCount(for: databaseCount) }
        // A restart may empty one shard of many. Otherwise clients have removed the keys.
        let hasRestarted = contains { $0.uptime < age }
        return !isEmpty && count * 10 < copiedCount * (hasRestarted ? 9 : 1)
    }
}

extension ImportAddress {
    /// Nil unless both are valid.
    init?(_ host: Substring?, _ port: Substring?) {
        guard let host = host.flatMap({ NodeAddress.host(String($0)) }),
            let port = port.flatMap({ UInt16($0) }), port > 0
        else { return nil }
        self.init(host: host, port: port)
    }
}
