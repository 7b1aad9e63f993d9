import EmberCluster
import Keyspace

@testable import KeyImport

/// A Redis, or a Redis Cluster, as far as an import sees it.
final class ModelSource {
    /// A primary, and the replica that replaces it when it dies.
    final class Shard {
        var port: UInt16
        var history: String
        var formerHistory = ""
        /// By ``ModelSource/name(_:in:)``.
        var keys: [String: String] = [:]
        /// Everything that the primary has written for replicas.
        var commands: [UInt8] = []
        /// What replicas have, while the primary sends them nothing more.
        var replicated: (keys: [String: String], byteCount: Int)?

        init(port: UInt16) {
            self.port = port
            history = "history-\(port)"
        }

        var sentByteCount: Int { replicated?.byteCount ?? commands.count }

        func log(_ words: String...) { appendRequest(words.map { Array($0.utf8) }, to: &commands) }
    }

    static let databaseCount = 4
    static let baseOffset = 1_000
    static let tags = (0..<6).map { "{\($0)}" }

    let isCluster: Bool
    private(set) var shards: [Shard] = []
    /// By hash tag. The first shard has the slots of no tag.
    private var owners: [String: Shard] = [:]
    private var importers: [String: Shard] = [:]
    private var nextPort: UInt16 = 7_000

    init(shardCount: Int) {
        isCluster = shardCount > 1
        for _ in 0..<shardCount { _ = addShard() }
        for (number, tag) in Self.tags.enumerated() {
            owners[tag] = shards[number % shardCount]
            for key in 0..<8 { owners[tag]?.keys["\(tag)\(key)"] = "first" }
        }
    }

    /// As clients see them.
    var keys: [String: String] {
        shards.reduce(into: [:]) { keys, shard in keys.merge(shard.keys) { first, _ in first } }
    }

    func shard(at port: UInt16) -> Shard? { shards.first { $0.port == port } }

    // MARK: Changes

    func set(_ key: String, to value: String?) {
        let owner = owners[String(key.prefix(3))]!
        let importer = importers[String(key.prefix(3))]
        let shard = owner.keys[key] == nil ? importer ?? owner : owner
        if let value { shard.log("SET", key, value) } else { shard.log("DEL", key) }
        shard.keys[key] = value
    }

    /// Keys of all databases stand in one table.
    static func name(_ key: String, in database: Int) -> String {
        database == 0 ? key : "\(database)/\(key)"
    }

    /// The keys of one database, by their own names.
    static func keys(of database: Int, in table: [String: String]) -> [String: String] {
        let prefix = name("", in: database)
        let own = table.filter { $0.key.hasPrefix(prefix + "{") }
        return Dictionary(own.map { (String($0.key.dropFirst(prefix.count)), $0.value) }) { $1 }
    }

    /// A client of a stand-alone source sends a command.
    func execute(_ command: String, in database: Int) {
        let shard = shards[0]
        let words = command.split(separator: " ").map(String.init)
        var all = (0..<Self.databaseCount).map { Self.keys(of: $0, in: shard.keys) }
        switch words[0] {
        case "SET": all[database][words[1]] = words[2]
        case "DEL": all[database][words[1]] = nil
        case "MOVE":
            guard all[Int(words[2])!][words[1]] == nil else { return }
            let value = all[database].removeValue(forKey: words[1])
            all[Int(words[2])!][words[1]] = value
        case "COPY":
            guard let value = all[database][words[1]] else { return }
            all[Int(words[4])!][words[2]] = value
        case "SWAPDB": all.swapAt(Int(words[1])!, Int(words[2])!)
        case "FLUSHDB": all[database] = [:]
        case "FLUSHALL": all = []
        default: preconditionFailure(command)
        }
        shard.keys = [:]
        for (number, keys) in all.enumerated() {
            for (key, value) in keys { shard.keys[Self.name(key, in: number)] = value }
        }
        shard.log("SELECT", "\(database)")
        appendRequest(words.map { Array($0.utf8) }, to: &shard.commands)
    }

    func addShard() -> Shard {
        nextPort += 100
        shards.append(Shard(port: nextPort))
        return shards[shards.count - 1]
    }

    /// As Redis 8 does it: the former owner names no key.
    func move(_ tag: String, to target: Shard) {
        guard let owner = owners[tag], owner !== target, importers[tag] == nil else { return }
        for key in owner.keys.keys.sorted() where key.hasPrefix(tag) {
            target.keys[key] = owner.keys.removeValue(forKey: key)
            target.log("SET", key, target.keys[key]!)
        }
        owners[tag] = target
        owner.log("TRIMSLOTS", "RANGES", "1", "\(keySlot(tag))", "\(keySlot(tag))")
    }

    /// One step of `redis-cli --cluster reshard`: opens the slot, moves a key, or closes it.
    func migrate(_ tag: String, to target: Shard) {
        let owner = owners[tag]!
        guard let importer = importers[tag] else {
            if owner !== target { importers[tag] = target }
            return
        }
        guard let key = owner.keys.keys.sorted().first(where: { $0.hasPrefix(tag) }) else {
            owners[tag] = importer
            importers[tag] = nil
            return
        }
        importer.keys[key] = owner.keys.removeValue(forKey: key)
        importer.log("RESTORE-ASKING", key, "0", "payload")
        owner.log("DEL", key)
    }

    /// - Returns: The ports of the shards without slots, which have left.
    func removeIdleShards() -> [UInt16] {
        let used = [shards[0]] + owners.values + importers.values
        let idle = shards.filter { shard in !used.contains { $0 === shard } }.map(\.port)
        shards.removeAll { idle.contains($0.port) }
        return idle
    }

    /// The replica takes over, without what it was not sent.
    func promoteReplica(of shard: Shard) {
        if let (keys, byteCount) = shard.replicated.take() {
            shard.keys = keys
            shard.commands.removeLast(shard.commands.count - byteCount)
        }
        shard.port += 1
        shard.formerHistory = shard.history
        shard.history = "history-\(shard.port)"
    }

    // MARK: Replies

    /// Nil if no server listens there.
    func report(at address: ImportAddress) throws -> SourceReport? {
        guard let shard = shard(at: address.port) else { return nil }
        let info = """
            redis_version:8.8.0
            cluster_enabled:\(isCluster ? 1 : 0)
            role:master
            run_id:\(shard.port)
            slave0:ip=s,port=\(shard.port + 1),state=online
            master_replid:\(shard.history)
            master_replid2:\(shard.formerHistory)
            master_repl_offset:\(Self.baseOffset + shard.commands.count)
            """
        var report = try SourceReport(of: address, info: info)
        if isCluster { try report.add(nodes: shards.map { lines(of: $0, for: shard) }.joined()) }
        return report
    }

    private func lines(of shard: Shard, for reporter: Shard) -> String {
        func slots(_ isIncluded: (String) -> Bool) -> SlotSet {
            SlotSet(Self.tags.filter(isIncluded).map { SlotRange(keySlot($0)) })
        }
        let owned =
            shard === shards[0]
            ? SlotSet.all.subtracting(slots { owners[$0] !== shard })
            : slots { owners[$0] === shard }
        let open = slots { shard === reporter && importers[$0] === shard }.slots.map {
            "[\($0)-<-id]"
        }
        let list = (["\(owned)"] + open).joined(separator: " ")
        let flags = shard === reporter ? "myself,master" : "master"
        return """
            \(shard.port) s:\(shard.port)@1 \(flags) - 0 0 1 connected \(list)
            \(shard.port + 1) s:\(shard.port + 1)@1 slave \(shard.port) 0 0 1 connected

            """
    }

    /// The error for a key that the shard does not serve.
    func redirection(of key: String, at shard: Shard, isAsking: Bool) -> String? {
        let tag = String(key.prefix(3))
        if isAsking, importers[tag] === shard { return nil }
        guard owners[tag] === shard else { return "-MOVED 1 elsewhere:1\r\n" }
        return importers[tag] != nil && shard.keys[key] == nil ? "-ASK 1 elsewhere:1\r\n" : nil
    }
}
