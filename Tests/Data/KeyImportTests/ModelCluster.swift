import EmberCluster
import Keyspace

@testable import KeyImport

/// One process of a ``ModelCluster``.
final class ModelServer {
    var port: UInt16
    private var boot = 0
    /// In the future while the server is down.
    private(set) var startedAt: Int64 = -3_600_000
    var pausedUntil: Int64 = 0
    var evictedKeyCount = 0
    var swapCount = 0
    /// Commands that have changed a consumer group.
    var groupCallCount = 0
    var connections: [ModelConnection] = []

    init(port: UInt16) { self.port = port }

    var runID: String { "\(port)-\(boot)" }

    /// The process dies now, and the next one serves from that time on.
    func restart(at time: Int64) {
        boot += 1
        startedAt = time
        pausedUntil = 0
        evictedKeyCount = 0
        swapCount = 0
        groupCallCount = 0
        close { _ in true }
    }

    func close(where isMeant: (ModelConnection) -> Bool) {
        for connection in connections where isMeant(connection) { connection.isClosed = true }
        connections.removeAll(where: \.isClosed)
    }
}

/// A primary and its replica.
final class ModelShard {
    struct Contents {
        /// By ``ModelCluster/name(_:in:)``.
        var keys: [String: String] = [:]
        /// The code of the only function library.
        var library = ""
        /// The lengths of the two logs when the shard had these keys.
        var changeCount = 0
        var byteCount = 0
    }

    enum Change {
        case keys([String])
        case slots(SlotSet)
        case databases([Int])
        case library
    }

    var primary: ModelServer
    var replica: ModelServer
    var slots = SlotSet()
    var epoch = 0
    var contents = Contents()
    /// What the replica has; nil while it has everything.
    private(set) var replicated: Contents?
    /// Whether the stream of an import ends where that of the replica does.
    private var holdsAllStreams = false
    /// What a restart loads.
    var saved = Contents()
    var history: String
    /// The history before the last promotion, and where it has ended.
    var former: (history: String, end: Contents)?
    var origin = "first"
    /// Until that time, a shard of this cluster refuses writes for lack of copies or disk.
    var refusesWritesUntil: Int64 = 0
    /// The replication stream, as `PSYNC` and `CHANGEDKEYS` show it.
    private(set) var commands: [UInt8] = []
    private(set) var changes: [Change] = []

    init(_ primary: UInt16, _ replica: UInt16) {
        self.primary = ModelServer(port: primary)
        self.replica = ModelServer(port: replica)
        history = "history-\(primary)"
    }

    var keys: [String: String] {
        get { contents.keys }
        set { contents.keys = newValue }
    }

    /// What an import can have received.
    var streamed: Contents { holdsAllStreams ? replicated ?? contents : contents }

    /// - Parameter alsoToImport: Whether the primary sends an import nothing more either.
    func stopReplicating(alsoToImport: Bool = true) {
        replicated = replicated ?? contents
        holdsAllStreams = alsoToImport
    }

    func resumeReplicating() { replicated = nil }

    func log(_ change: Change, _ words: [String], in database: Int = 0) {
        commands += request("SELECT", "\(database)") + request(words)
        changes.append(change)
        contents.byteCount = commands.count
        contents.changeCount = changes.count
    }

    /// - Parameter names: Nil for a flush.
    func invalidate(_ names: [String]?) {
        for connection in primary.connections + replica.connections where connection.isTracking {
            connection.invalidations.append(names)
        }
    }

    /// The replica takes over, without what it was not sent.
    func promoteReplica(as newHistory: String) {
        if let replicated = replicated.take() {
            contents = replicated
            commands.removeLast(commands.count - contents.byteCount)
            changes.removeLast(changes.count - contents.changeCount)
            // The former primary needs a full sync.
            invalidate(nil)
        }
        primary.close { $0.sentByteCount != nil }
        swap(&primary, &replica)
        former = (exchange(&history, with: newHistory), contents)
    }

    /// Both servers have these keys from now on, and no earlier position of the stream is valid.
    func load(_ loaded: Contents, as newHistory: String) {
        keys = loaded.keys
        contents.library = loaded.library
        replicated = nil
        history = newHistory
        former = nil
    }
}

/// A Redis, a Redis Cluster or this cluster, as far as an import or an export sees it.
final class ModelCluster {
    static let databaseCount = 4
    static let tags = (0..<6).map { "{\($0)}" }

    let host: String
    let isCluster: Bool
    /// In milliseconds.
    var time: Int64 = 0
    private(set) var shards: [ModelShard] = []
    private(set) var importers: [HashSlot: ModelShard] = [:]
    /// Whether a sentinel names the primary.
    var isWatched = false
    /// Replicas that the sentinel lists with these flags. The primary need not know them.
    var watchedReplicas: [(server: ModelServer, flags: String)] = []
    /// This server answers no call.
    var silentPort: UInt16?
    /// The keys that clients have deleted, flushed or moved at some time.
    private(set) var removedKeys: Set<String> = []
    /// So many of the next `SELECT` are refused.
    var selectRefusals = 0
    /// Is called for each key before a copy writes it.
    var willWrite: (_ name: String, _ isDeletion: Bool) -> Void = { _, _ in }
    /// Requests that no copy may send.
    var unexpected: [String] = []
    private var nextPort: UInt16
    private var nextNumber = 0

    /// The first shard has the slots of no tag.
    init(host: String, firstPort: UInt16, shardCount: Int) {
        self.host = host
        nextPort = firstPort
        isCluster = shardCount > 1
        for _ in 0..<shardCount { _ = addShard() }
        shards[0].slots = .all
        for (number, tag) in Self.tags.enumerated() {
            shards[0].slots.remove(keySlot(tag))
            shards[number % shardCount].slots.insert(keySlot(tag))
        }
    }

    /// As clients see them.
    var keys: [String: String] {
        shards.reduce(into: [:]) { keys, shard in keys.merge(shard.keys) { first, _ in first } }
    }

    var servers: [ModelServer] { shards.flatMap { [$0.primary, $0.replica] } }

    func isUp(_ server: ModelServer) -> Bool { server.startedAt <= time }

    /// Nil unless a server answers there.
    func server(at port: UInt16) -> ModelServer? {
        (servers + watchedReplicas.map(\.server))
            .first { $0.port == port && isUp($0) && port != silentPort }
    }

    func takesWrites(_ shard: ModelShard) -> Bool {
        isUp(shard.primary) && shard.primary.pausedUntil <= time
            && shard.refusesWritesUntil <= time
    }

    func makeNumber() -> Int {
        nextNumber += 1
        return nextNumber
    }

    // MARK: Keys

    /// Keys of all databases stand in one table.
    static func name(_ key: String, in database: Int) -> String {
        database == 0 ? key : "\(database)/\(key)"
    }

    static func parts(of name: String) -> (key: String, database: Int) {
        name.hasPrefix("{") ? (name, 0) : (String(name.dropFirst(2)), Int(name.prefix(1))!)
    }

    /// The keys of one database, by their own names.
    static func keys(of database: Int, in table: [String: String]) -> [String: String] {
        var keys: [String: String] = [:]
        for (name, value) in table {
            let parts = parts(of: name)
            if parts.database == database { keys[parts.key] = value }
        }
        return keys
    }

    func owner(of slot: HashSlot) -> ModelShard { shards.first { $0.slots.contains(slot) }! }

    /// Where a client finds or creates the key.
    func shard(of key: String) -> ModelShard {
        let slot = keySlot(key)
        let owner = owner(of: slot)
        return owner.keys[key] == nil ? importers[slot] ?? owner : owner
    }

    /// A client writes a key.
    ///
    /// - Parameter isTracked: False for a change of a consumer group.
    func set(_ key: String, to value: String?, in database: Int = 0, isTracked: Bool = true) {
        let shard = shard(of: key)
        let name = Self.name(key, in: database)
        guard exchange(&shard.keys[name], with: value) != nil || value != nil else { return }
        if value == nil { removedKeys.insert(name) }
        shard.log(.keys([name]), value == nil ? ["DEL", key] : ["SET", key, "-"], in: database)
        if isTracked { shard.invalidate([key]) } else { shard.primary.groupCallCount += 1 }
    }

    /// - Parameter code: Empty to delete the library.
    func loadLibrary(_ code: String) {
        let words = code.isEmpty ? ["FLUSH"] : ["LOAD", "REPLACE", code]
        for shard in shards where takesWrites(shard) {
            shard.contents.library = code
            shard.log(.library, ["FUNCTION"] + words)
        }
    }

    /// A client sends a command to one shard.
    func execute(_ command: String, in database: Int, at number: Int = 0) {
        let shard = shards[number]
        let words = command.split(separator: " ").map(String.init)
        var all = (0..<Self.databaseCount).map { Self.keys(of: $0, in: shard.keys) }
        let change: ModelShard.Change
        switch words[0] {
        case "SET": return set(words[1], to: words[2], in: database)
        case "DEL": return set(words[1], to: nil, in: database)
        case "MOVE":
            let other = Int(words[2])!
            guard all[other][words[1]] == nil else { return }
            let value = all[database].removeValue(forKey: words[1])
            all[other][words[1]] = value
            change = .keys([database, other].map { Self.name(words[1], in: $0) })
            shard.invalidate([words[1]])
        case "COPY":
            guard let value = all[database][words[1]] else { return }
            all[Int(words[4])!][words[2]] = value
            change = .keys([Self.name(words[2], in: Int(words[4])!)])
            shard.invalidate([words[2]])
        case "SWAPDB":
            all.swapAt(Int(words[1])!, Int(words[2])!)
            change = .databases(words[1...].map { Int($0)! })
            shard.primary.swapCount += 1
        case "FLUSHDB", "FLUSHALL":
            let numbers = words[0] == "FLUSHDB" ? [database] : Array(all.indices)
            for number in numbers { all[number] = [:] }
            change = .databases(numbers)
            shard.invalidate(nil)
        default: preconditionFailure(command)
        }
        let former = exchange(&shard.keys, with: [:])
        for (number, keys) in all.enumerated() {
            for (key, value) in keys { shard.keys[Self.name(key, in: number)] = value }
        }
        removedKeys.formUnion(former.keys.filter { shard.keys[$0] == nil })
        shard.log(change, words, in: database)
    }

    // MARK: Resharding

    func addShard() -> ModelShard {
        shards.append(ModelShard(nextPort, nextPort + 1))
        shards[shards.count - 1].contents.library = shards[0].contents.library
        nextPort += 2
        return shards[shards.count - 1]
    }

    func move(_ tag: String, to target: ModelShard) {
        let slot = keySlot(tag)
        if importers[slot] == nil { move(SlotSet(slot), from: owner(of: slot), to: target) }
    }

    /// As Redis 8 and this cluster do it: the stream of the former owner names no key.
    func move(_ slots: SlotSet, from owner: ModelShard, to target: ModelShard) {
        guard owner !== target, takesWrites(owner), takesWrites(target) else { return }
        for key in owner.keys.keys.sorted() where slots.contains(keySlot(key)) {
            carry(key, from: owner, to: target)
        }
        hand(slots, from: owner, to: target)
        let bounds = slots.ranges.flatMap { ["\($0.start)", "\($0.end)"] }
        owner.log(.slots(slots), ["TRIMSLOTS", "RANGES", "\(slots.ranges.count)"] + bounds)
    }

    /// One step of `redis-cli --cluster reshard`: opens the slot, moves a key, or closes it.
    func migrate(_ tag: String, to target: ModelShard) {
        let slot = keySlot(tag)
        let owner = owner(of: slot)
        guard let importer = importers[slot] else {
            if owner !== target { importers[slot] = target }
            return
        }
        guard let key = owner.keys.keys.sorted().first(where: { $0.hasPrefix(tag) }) else {
            importers[slot] = nil
            return hand(SlotSet(slot), from: owner, to: importer)
        }
        guard takesWrites(owner), takesWrites(importer) else { return }
        carry(key, from: owner, to: importer)
        owner.log(.keys([key]), ["DEL", key])
    }

    private func carry(_ key: String, from owner: ModelShard, to target: ModelShard) {
        target.keys[key] = owner.keys.removeValue(forKey: key)
        target.log(.keys([key]), ["RESTORE-ASKING", key, "0", "-"])
        for shard in [owner, target] {
            shard.invalidate([key])
            shard.resumeReplicating()
        }
    }

    private func hand(_ slots: SlotSet, from owner: ModelShard, to target: ModelShard) {
        owner.slots = owner.slots.subtracting(slots)
        target.slots = target.slots.union(slots)
        target.epoch = makeNumber()
        for shard in [owner, target] { shard.resumeReplicating() }
    }

    /// - Returns: The number of shards without slots, which have left.
    func removeIdleShards() -> Int {
        let idle = shards.dropFirst().filter { shard in
            shard.slots.isEmpty && !importers.values.contains { $0 === shard }
        }
        for shard in idle {
            for server in [shard.primary, shard.replica] { server.restart(at: 0) }
        }
        shards.removeAll { shard in idle.contains { $0 === shard } }
        return idle.count
    }

    // MARK: Failures

    /// - Parameter downtime: Of the former primary; nil if it becomes a replica without a restart.
    func promoteReplica(of shard: ModelShard, downtime: Int64? = 1 << 40) {
        shard.epoch = makeNumber()
        shard.promoteReplica(as: "history-\(shard.epoch)-promoted")
        if let downtime { shard.replica.restart(at: time + downtime) }
    }

    /// The primary restarts with these keys. It drops those of slots that it has given away, and
    /// those that have moved on in an open slot.
    func restart(_ shard: ModelShard, with loaded: ModelShard.Contents, downtime: Int64 = 0) {
        var loaded = loaded
        let others = shards.filter { $0 !== shard }
        loaded.keys = loaded.keys.filter { name, _ in
            shard.slots.contains(keySlot(name)) && others.allSatisfy { $0.keys[name] == nil }
        }
        shard.load(loaded, as: "history-\(makeNumber())-restarted")
        shard.primary.restart(at: time + downtime)
        shard.invalidate(nil)
    }
}
