import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec
import Testing

@testable import KeyImport

/// A source with clients, this cluster with two primaries, and an import between them. Bytes arrive
/// in pieces, connections break and slots move, as the seed says.
final class ImportWorld {
    /// One end of a connection that is not the import's.
    private final class Peer {
        let port: UInt16
        var parser = RequestParser()
        var input: [UInt8] = []
        /// What the import has not received yet.
        var output: [UInt8] = []
        var isOpen = false
        /// How many bytes of the source's commands it has sent; nil unless it serves a replica.
        var sent: Int?
        var isAsking = false
        /// A primary of this cluster has received `input`, and does not execute it for now.
        var isStalled = false
        var name: String?
        var database = 0

        init(port: UInt16) { self.port = port }
    }

    private var random: SplitMix64
    let model: ModelSource
    private(set) var cluster: [String: String] = [:]
    private var session: ImportSession!
    /// A round of reports that is on its way.
    private var round: (reports: [SourceReport], start: Instant)?
    private let merges: Bool
    /// Whether a sentinel names the source.
    private let isWatched: Bool
    /// The flags of the replicas that only the sentinel lists, by port.
    var watchedReplicas: [UInt16: String] = [:]
    /// This replica of a watched source does not answer.
    var silentPort: UInt16?
    /// The cluster refuses so many of the next `SELECT`.
    var selectRefusals = 0
    /// How often the copy has begun anew.
    private(set) var restarts = 0
    /// Snapshots of this node of the source do not arrive.
    var stalledPort: UInt16?
    /// In the order in which they were opened.
    private var links: [ImportLink] = []
    private var peers: [ImportLink: Peer] = [:]
    /// They outlive the import's end of their connection.
    private var stalled: [Peer] = []
    private var state: ClusterState
    private var time: Int64 = 1
    private(set) var end: ImportEnd?
    /// In percent of the steps.
    var faults = 3

    private static let shards = (1...2).map { ShardID(ofFirstPrimary: node($0)) }

    private static func node(_ number: Int) -> NodeID {
        NodeID(high: UInt64(number), middle: 0, low: 0)
    }

    /// - Parameter databaseCount: Nil for the keyspace `slots`.
    init(
        seed: UInt64, shards: Int = 1, merges: Bool = false, databaseCount: Int? = nil,
        isWatched: Bool = false
    ) {
        model = ModelSource(shardCount: shards)
        self.merges = merges
        self.isWatched = isWatched
        random = SplitMix64(seed: seed)
        state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        let address = { (port: UInt16) in
            NodeAddress(host: "h", respPort: port, httpPort: 1, busPort: 2)
        }
        _ = state.apply(.form(founder: Self.node(1), address: address(1)), at: 1)
        let second = NodeAdmission(
            id: Self.node(2), address: address(2), slots: SlotSet(), nonce: 1)
        _ = state.apply(.addNode(second), at: 2)
        let all = SlotAssignment(shard: Self.shards[0], slots: SlotSet([.all]))
        _ = state.apply(.assignSlots([all]), at: 3)
        if let databaseCount {
            state.settings.keyspace = .databases
            state.settings.databaseCount = databaseCount
        }
        if merges { cluster["{0}other"] = "kept" }
        beginSession()
    }

    private func beginSession() {
        var topology = SourceTopology(seeds: [ImportAddress(host: "s", port: model.shards[0].port)])
        if isWatched { topology = SourceTopology(sentinelCount: 1) }
        topology.update(sentinels: sentinels)
        for _ in 0..<2 { topology.update(reports(of: topology)) }
        session = ImportSession(from: topology, nil, isPartial: false, merges: merges)
        session.follow(ImportRoutes(state))
    }

    private var sentinels: [SentinelReport] {
        let port = model.shards[0].port
        guard isWatched else { return [] }
        return [try! SentinelReport(naming: port, epoch: Int(port), replicas: watchedReplicas)]
    }

    private func reports(of topology: SourceTopology?) -> [SourceReport] {
        var topology = topology
        topology?.update(sentinels: sentinels)
        return (topology?.addresses ?? []).compactMap { try? report(at: $0) }
    }

    private func report(at address: ImportAddress) throws -> SourceReport? {
        let ports = [model.shards[0].port + 1] + watchedReplicas.keys
        guard isWatched, ports.contains(address.port) else { return try model.report(at: address) }
        guard address.port != silentPort else { return nil }
        return try SourceReport(of: address, info: "redis_version:8.8.0\nrole:slave")
    }

    var source: [String: String] { model.keys }
    var progress: ImportProgress { session.progress }

    // MARK: Steps

    /// Clients write while something happens to the import.
    func step(isWriting: Bool) {
        time += 1
        if isWriting, random.next() % 3 == 0 { write() }
        if Int(random.next() % 100) < faults {
            isWriting && random.next() % 3 == 0 ? move() : cut()
        }
        if time % 20 == 0 { carryOut(session.tick(at: now)) }
        if time % 100 == 0 { round = (reports(of: session.topology), now.instant) }
        if time % 100 == 30, let (reports, start) = round.take() {
            carryOut(session.observe(reports, sentinels: sentinels, since: start, at: now))
        }
        guard let link = links.randomElement(using: &random), let peer = peers[link] else { return }
        let shard = model.shard(at: peer.port)
        guard link.leadsToTarget || shard != nil else { return cut(link) }
        if let shard, let sent = peer.sent, sent < shard.sentByteCount {
            peer.output += shard.commands[sent..<shard.sentByteCount]
            peer.sent = shard.sentByteCount
        }
        if peer.sent != nil, peer.port == stalledPort { return }
        guard peer.isOpen else {
            peer.isOpen = true
            return carryOut(session.opened(link, at: now))
        }
        let count = min(peer.output.count, Int.random(in: 1...300, using: &random))
        guard count > 0 else { return }
        let bytes = Array(peer.output[..<count])
        peer.output.removeFirst(count)
        carryOut(session.received(bytes, on: link, at: now))
    }

    func goOn() -> Bool { session.goOn() }

    /// - Returns: Whether the cut-over has begun.
    @discardableResult
    func finish() -> Bool { finish(sparing: nil) == nil }

    /// - Parameter port: The writers of this replica are not held back.
    /// - Returns: Why the cut-over has not begun; nil if it has.
    func finish(sparing port: UInt16?) -> String? {
        let reports = reports(of: session.topology)
        carryOut(session.observe(reports, sentinels: sentinels, since: now.instant, at: now))
        let replicas = (session.topology?.candidates ?? []).filter { $0.port != port }
        return session.finish(paused: session.sourceAddresses + replicas, since: now.instant)
    }

    func write(until deadline: Instant) { session.write(until: deadline) }

    func wait(seconds: Int64) { time += seconds * 200 }

    private var now: ImportTime {
        ImportTime(Instant(nanoseconds: time * 5_000_000), unixMilliseconds: 1_000 + time)
    }

    private func write() {
        let key = ModelSource.tags.randomElement(using: &random)! + "\(random.next() % 10)"
        model.set(key, to: random.next() % 4 == 0 ? nil : "\(time)")
    }

    /// The source reshards in one of its ways, grows, shrinks or fails over.
    func changeSource() {
        let tag = ModelSource.tags.randomElement(using: &random)!
        let shard = model.shards.randomElement(using: &random)!
        if let dying = model.shards.first(where: { $0.replicated != nil }) {
            return model.promoteReplica(of: dying)
        }
        switch random.next() % 12 {
        case 0: shard.replicated = (shard.keys, shard.commands.count)
        case 1 where model.shards.count < 5: model.move(tag, to: model.addShard())
        case 2: _ = model.removeIdleShards()
        case 3...6: model.move(tag, to: shard)
        default: for _ in 0...random.next() % 6 { model.migrate(tag, to: shard) }
        }
    }

    /// Breaks a connection. What was on its way to the import is lost.
    private func cut() {
        if let link = links.randomElement(using: &random) { cut(link) }
    }

    /// The replication stream of the source breaks.
    func cutStream() {
        if let link = links.last(where: { $0.purpose == .stream(0) }) { cut(link) }
    }

    /// The source closes the connection that reads its values.
    func cutReads() {
        if let link = links.last(where: { $0.purpose == .values(0) }) { cut(link) }
    }

    /// The primaries of this cluster execute nothing more on their present connections.
    func stallTargets() {
        stalled = links.filter(\.leadsToTarget).compactMap { peers[$0] }
        for peer in stalled { peer.isStalled = true }
    }

    func resumeTargets() {
        for peer in stalled {
            peer.isStalled = false
            answer([], peer)
        }
        stalled = []
    }

    func cutWrites() {
        for link in links where link.leadsToTarget { cut(link) }
    }

    private func cut(_ link: ImportLink) {
        peers[link] = nil
        links.removeAll { $0 == link }
        carryOut(session.closed(link, "cut", at: now))
    }

    /// Gives half of the slots to the other primary, or back.
    func move(_ half: SlotRange = SlotRange(start: 0, end: 8_000)!) {
        let owner = state.slots.owner(of: half.start)!
        let other = Self.shards[owner == Self.shards[0] ? 1 : 0]
        var slots = state.slots
        slots.assign(SlotSet([half]), to: other)
        let settings = state.settings
        state = ClusterState(
            id: state.id, revision: state.revision + 1, nodes: Array(state.nodes),
            shards: Array(state.shards), slots: slots, quarantine: [], tombstones: [], jobs: [],
            seal: nil)
        state.settings = settings
        // The import hears of it later.
        if random.next() % 2 == 0 { session.follow(ImportRoutes(state)) }
    }

    // MARK: Peers

    private func carryOut(_ actions: [ImportAction]) {
        for action in actions {
            switch action {
            case .open(let link, let address):
                links.append(link)
                peers[link] = Peer(port: address.port)
            case .send(let link, let bytes):
                if let peer = peers[link] { answer(bytes, peer) }
            case .close(let link):
                peers[link] = nil
                links.removeAll { $0 == link }
            case .end(.anew) where !merges:
                peers = [:]
                cluster = [:]
                links = []
                round = nil
                restarts += 1
                beginSession()
            case .end(let end): self.end = end
            case .read, .openFile: break
            }
        }
        if time % 50 == 0 { session.follow(ImportRoutes(state)) }
    }

    private func answer(_ bytes: [UInt8], _ peer: Peer) {
        peer.input += bytes
        while !peer.isStalled {
            let step = peer.input.withUnsafeBytes { input -> ([String], Int)? in
                guard case .request(let frame, let count) = peer.parser.next(input) else {
                    return nil
                }
                return (
                    (0..<frame.count).map { String(decoding: frame[$0], as: Latin1.self) }, count
                )
            }
            guard let (words, count) = step else { return }
            peer.input.removeFirst(count)
            if let shard = model.shard(at: peer.port) { serve(words, peer, shard) }
            if peer.port <= 2 { take(words, peer) }
        }
    }

    private func serve(_ words: [String], _ peer: Peer, _ shard: ModelSource.Shard) {
        defer { peer.isAsking = words[0] == "ASKING" }
        if words[0] == "DUMP" || words[0] == "PTTL",
            let error = model.redirection(of: words[1], at: shard, isAsking: peer.isAsking)
        {
            peer.output += error.utf8
            return
        }
        let key = ModelSource.name(words.last ?? "", in: peer.database)
        switch words[0] {
        case "SELECT": select(words, peer)
        case "SCAN": scan(shard.keys, from: words[1], peer)
        case "ASKING": peer.output += "+OK\r\n".utf8
        case "REPLCONF": if words[1] != "ACK" { peer.output += "+OK\r\n".utf8 }
        case "DUMP":
            guard let value = shard.keys[key] else {
                peer.output += "$-1\r\n".utf8
                return
            }
            let payload = Array(value.utf8).withUnsafeBytes { ValuePayload.dump($0) }
            peer.output += "$\(payload.count)\r\n".utf8 + payload + [13, 10]
        case "PEXPIRETIME":
            // An old server, which is asked once more for the time to live.
            peer.output += "-ERR unknown command `PEXPIRETIME`\r\n".utf8
        case "PTTL": peer.output += (shard.keys[key] == nil ? ":-2\r\n" : ":-1\r\n").utf8
        case "CLUSTER": list(shard.keys, in: words[2], peer)
        case "PSYNC": synchronize(words, peer, shard)
        default: peer.output += "-ERR \(words[0])\r\n".utf8
        }
    }

    private func list(_ keys: [String: String], in slot: String, _ peer: Peer) {
        let names = keys.keys.sorted().filter { "\(keySlot($0))" == slot }
        appendRequest(names.map { Array($0.utf8) }, to: &peer.output)
    }

    private func select(_ words: [String], _ peer: Peer) {
        peer.database = Int(words[1])!
        peer.output += "+OK\r\n".utf8
    }

    /// The cursor is the last name.
    private func scan(_ keys: [String: String], from cursor: String, _ peer: Peer) {
        let all = ModelSource.keys(of: peer.database, in: keys).keys.sorted()
        let names = all.filter { $0 > cursor }.prefix(7)
        peer.output += "*2\r\n".utf8
        appendWord(Array((names.last ?? "0").utf8), to: &peer.output)
        appendRequest(names.map { Array($0.utf8) }, to: &peer.output)
    }

    private func synchronize(_ words: [String], _ peer: Peer, _ shard: ModelSource.Shard) {
        if [shard.history, shard.formerHistory].contains(words[1]) {
            peer.sent = Int(words[2])! - 1 - ModelSource.baseOffset
            peer.output += "+CONTINUE \(shard.history)\r\n".utf8
            return
        }
        peer.sent = shard.sentByteCount
        let mark = String(repeating: "f", count: 40)
        var sample = RDBSample()
        for database in 0..<ModelSource.databaseCount {
            let keys = ModelSource.keys(of: database, in: shard.replicated?.keys ?? shard.keys)
            if database > 0, !keys.isEmpty { sample.add(0xFE, [UInt8(database)]) }
            for (key, value) in keys.sorted(by: { $0.key < $1.key }) {
                sample.addKey(key, sample.string(value))
            }
        }
        let offset = ModelSource.baseOffset + shard.sentByteCount
        peer.output += "+FULLRESYNC \(shard.history) \(offset)\r\n\n\n$EOF:\(mark)\r\n".utf8
        peer.output += sample.file + mark.utf8
    }

    /// A primary of this cluster. Both keep their keys in one table, so moved keys are there.
    private func take(_ words: [String], _ peer: Peer) {
        if words[0] == "CLIENT" {
            if words[1] == "SETNAME" { peer.name = words[2] }
            if words[1] == "KILL" {
                stalled.removeAll { $0.port == peer.port && $0.name == words[3] }
            }
            peer.output += "+OK\r\n".utf8
            return
        }
        let database = state.settings.keyspace == .slots ? nil : Database(peer.database)
        if words[0] == "SELECT", selectRefusals > 0 {
            selectRefusals -= 1
            peer.output += "-BUSY with a script\r\n".utf8
            return
        }
        if words[0] == "SELECT" { return select(words, peer) }
        if words[0] == "SCAN" { return scan(cluster, from: words[1], peer) }
        if words[0] == "CLUSTER" {
            #expect(database == nil)
            let owner = state.slots.owner(of: HashSlot(Int(words[2])!)!)
            return list(
                owner == Self.shards[Int(peer.port) - 1] ? cluster : [:], in: words[2], peer)
        }
        let key = ModelSource.name(words[1], in: peer.database)
        let slot = keySlot(words[1].unicodeScalars.map { UInt8($0.value) }, in: database)
        let owner = state.slots.owner(of: slot).flatMap { state.shards[$0]?.primary }
        guard owner == Self.node(Int(peer.port)) else {
            peer.output += (database == nil ? "-MOVED 1 h:1\r\n" : "-READONLY a replica\r\n").utf8
            return
        }
        if words[0] == "EXISTS" {
            peer.output += ":0\r\n".utf8
        } else if words[0] == "DEL" {
            cluster[key] = nil
            peer.output += ":1\r\n".utf8
        } else {
            let payload = words[3].unicodeScalars.map { UInt8($0.value) }
            cluster[key] = ImportedKey([], payload: payload).text
            peer.output += "+OK\r\n".utf8
        }
    }
}

extension ImportWorld {
    /// Steps without writers until the condition holds.
    func run(until isDone: () -> Bool) throws {
        for _ in 0..<100_000 where !isDone() { step(isWriting: false) }
        try #require(isDone(), "\(progress), \(end as Any)")
    }

    func run(steps: Int, isWriting: Bool = false) {
        for _ in 0..<steps { step(isWriting: isWriting) }
    }

    /// Cuts over as soon as that is possible, and expects success.
    func cutOver() throws {
        faults = 0
        for _ in 0..<1_000 where end == nil {
            if progress.phase == .following { finish() }
            run(steps: 100)
        }
        try #require(end == .finished, "\(progress)")
    }
}

extension SentinelReport {
    /// - Parameter replicas: Their flags, by port. The flag `never` stands for the priority 0.
    init(
        naming port: UInt16, epoch: Int, flags: String = "master", replicas: [UInt16: String] = [:]
    ) throws {
        func list(_ words: String...) -> Reply { .list(words.map { .bulk(Array($0.utf8)) }) }
        try self.init([
            list("flags", flags, "config-epoch", "\(epoch)"), list("s", "\(port)"),
            .list(
                replicas.map { port, flags in
                    let priority = flags.contains("never") ? "0" : "100"
                    return list(
                        "ip", "s", "port", "\(port)", "flags", flags, "slave-priority", priority)
                }),
        ])
    }
}

/// Every byte is a character of its own.
private enum Latin1 {}
extension String {
    fileprivate init(decoding bytes: UnsafeRawBufferPointer, as: Latin1.Type) {
        self.init(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
    }
}
