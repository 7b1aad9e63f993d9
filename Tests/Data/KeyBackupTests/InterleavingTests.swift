import ArchiveKit
import BackupExport
import EmberCluster
import KeyArchive
import KeyBackup
import Keyspace
import Testing

/// Three shards of two real stores and a real log. Replicas lag, and slots move in both ways.
private final class ModelCluster {
    final class Node {
        let id: NodeID
        let store: Store
        /// The effects of the primary that this replica lacks.
        var backlog: [Effect] = []
        var appliedCount = 0

        init(_ number: UInt64) {
            id = NodeID(high: 0, middle: number, low: 0)
            store = Store(seed: number)
        }

        func catchUp(by count: Int) {
            for effect in backlog.prefix(count) { store.apply(effect) }
            appliedCount += min(count, backlog.count)
            backlog = Array(backlog.dropFirst(count))
        }
    }

    static let tags = (0..<6).map { "{\($0)}" }
    static let slots = tags.map { keySlot($0) }

    var log = Log()
    private var random: SplitMix64
    /// The primary comes first.
    private(set) var members: [ShardID: [Node]] = [:]
    /// The keys that never change.
    private(set) var stable: [String: String] = [:]
    /// Every value that the other keys have had.
    private(set) var written: [String: Set<String>] = [:]
    private var contents: [ShardID: [String: String]] = [:]

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        for (index, shard) in log.shards.enumerated() {
            members[shard] = [Node(UInt64(2 * index)), Node(UInt64(2 * index + 1))]
        }
        for (index, slot) in Self.slots.enumerated() {
            let shard = log.shards[index % 3]
            log.assign(slot, to: shard)
            write(.empty(slot, generation: log.state.generations[slot]), at: shard)
            for number in 0..<(index < 2 ? 2 : 12) {
                let key = "\(Self.tags[index])stable\(number)"
                stable[key] = String(repeating: "\(number) ", count: number == 5 ? 150 : 2)
                write(.set(key, stable[key] ?? ""), at: shard)
            }
        }
    }

    func draw(_ bound: Int) -> Int { Int.random(in: 0..<bound, using: &random) }

    func node(_ id: NodeID) -> Node? { members.values.joined().first { $0.id == id } }

    /// One step of the cluster.
    func step() {
        let index = draw(Self.slots.count)
        let shard = log.shards[draw(3)]
        switch draw(200) {
        case 0..<50: change("\(Self.tags[index])busy\(draw(3))")
        case 50..<110: members[shard]?[1].catchUp(by: 1 + draw(12))
        case 110..<114: move(Self.slots[index], to: shard)
        case 114..<122: open(Self.slots[index], to: shard)
        case 122..<124: synchronize(shard)
        case 124:
            members[shard]?[1].catchUp(by: .max)
            members[shard]?.reverse()
        default: for open in log.state.openSlots { advance(open) }
        }
    }

    private func write(_ effect: Effect, at shard: ShardID) {
        members[shard]?[0].store.apply(effect)
        members[shard]?[1].backlog.append(effect)
        switch effect {
        case .set(let key, let value): contents[shard, default: [:]][key] = value
        case .delete(let key): contents[shard]?[key] = nil
        case .empty(let slot, _):
            for (key, _) in keys(of: slot, at: shard) { contents[shard]?[key] = nil }
        case .append, .beginLoading, .endLoading: break
        }
    }

    private func keys(of slot: HashSlot, at shard: ShardID) -> [(key: String, value: String)] {
        let tag = Self.tags[Self.slots.firstIndex(of: slot) ?? 0]
        return (contents[shard] ?? [:]).filter { $0.key.hasPrefix(tag) }.sorted { $0.key < $1.key }
    }

    private func change(_ key: String) {
        guard var shard = log.state.slots.owner(of: keySlot(key)) else { return }
        if let open = log.state.openSlots[keySlot(key)], contents[shard]?[key] == nil {
            guard !open.isReturning else { return }
            shard = open.target
        }
        let value = String(repeating: "\(draw(10))", count: [5, 300][draw(2)])
        written[key, default: []].insert(value)
        write(draw(4) == 0 ? .delete(key) : .set(key, value), at: shard)
    }

    /// The whole slot changes its owner. The source drops its keys now, or when the slot returns.
    private func move(_ slot: HashSlot, to target: ShardID) {
        guard let source = log.state.slots.owner(of: slot), source != target,
            log.state.openSlots[slot] == nil
        else { return }
        log.assign(slot, to: target)
        write(.empty(slot, generation: log.state.generations[slot]), at: target)
        for (key, value) in keys(of: slot, at: source) { write(.set(key, value), at: target) }
        if draw(3) > 0 { write(.empty(slot, generation: nil), at: source) }
    }

    private func open(_ slot: HashSlot, to target: ShardID) {
        guard let source = log.state.slots.owner(of: slot), source != target,
            log.state.openSlots[slot] == nil
        else { return }
        log.open(slot, from: source, to: target)
        write(.empty(slot, generation: log.index), at: target)
    }

    private func advance(_ open: OpenSlot) {
        if !open.isReturning, draw(12) == 0 {
            return log.apply(.endJob(open.job, .cancelled, at: 0))
        }
        let (from, to) = open.isReturning ? (open.target, open.source) : (open.source, open.target)
        let left = keys(of: open.slot, at: from)
        guard !left.isEmpty else { return log.close(open) }
        let (key, value) = left[draw(left.count)]
        write(.set(key, value), at: to)
        write(.delete(key), at: from)
    }

    /// The replica drops its keys and gets a copy, with the generations first.
    private func synchronize(_ shard: ShardID) {
        guard let nodes = members[shard] else { return }
        var copy = [Effect.beginLoading]
        for slot in Self.slots {
            copy.append(.empty(slot, generation: nodes[0].store.generation(of: slot)))
            copy += keys(of: slot, at: shard).map { .set($0.key, $0.value) }
        }
        nodes[1].backlog += copy + [.endLoading]
    }
}

/// One fetch of a backup, with the node's side and the client's.
private final class ModelFetch {
    let fetch: BackupPlan.Fetch
    let writer: FetchWriter
    private var sources: [BackupPlan.Fetch.Source]
    /// The node reads when it has applied `goal` effects.
    private var stream: (export: RDBExport, node: ModelCluster.Node, goal: Int)?

    init(_ fetch: BackupPlan.Fetch, id: Int, in location: ArchiveLocation) {
        self.fetch = fetch
        writer = FetchWriter(fetch, id: UInt64(id), to: BackupFolder(), in: location)
        sources = fetch.sources
    }

    /// - Returns: False when the fetch has ended.
    func step(in cluster: ModelCluster) async throws -> Bool {
        guard let (started, node, goal) = stream else {
            return begin(in: cluster) ? true : try await writer.endStream()
        }
        var export = started
        guard node.appliedCount >= goal else { return true }
        let isCut = cluster.draw(150) == 0
        switch isCut ? RDBExport.Step.end(isWhole: false) : export.next(from: node.store) {
        case .send(let bytes):
            let cut = cluster.draw(bytes.count)
            for piece in [bytes[..<cut], bytes[cut...]] {
                try piece.withUnsafeBytes { try writer.stream.receive($0) }
            }
            try await writer.stream.upload()
        case .confirm: export.confirm(with: cluster.log.state)
        case .end:
            export.close(node.store)
            stream = nil
            return try await writer.endStream()
        }
        stream = (export, node, goal)
        return true
    }

    private func begin(in cluster: ModelCluster) -> Bool {
        let source = sources.removeFirst()
        guard let node = cluster.node(source.node),
            fetch.openRevision == nil || cluster.members[source.shard]?[0] === node,
            let claim = try? SlotClaim(
                fetch.slots, of: source.shard, openRevision: fetch.openRevision,
                in: cluster.log.state, at: cluster.log.index)
        else { return false }
        let export = RDBExport(claim, loadCount: node.store.loadCount, pieceByteCount: tinyPiece)
        stream = (export, node, node.appliedCount + node.backlog.count)
        return true
    }
}

struct InterleavingTests {
    @Test(arguments: 1...60 as ClosedRange<UInt64>)
    func `a backup has each unchanged key once, whatever happens meanwhile`(
        seed: UInt64
    ) async throws {
        let cluster = ModelCluster(seed: seed)
        // Each backup begins where the one before has left the cluster.
        for _ in 0..<3 {
            var found: [String: String] = [:]
            let store = MemoryStore()
            let index = try await backUp(cluster, to: .tiny(store))
            #expect(store.names == index.parts.map { BackupFolder().part($0.id) }.sorted())
            for (_, parts) in index.partsByShard {
                let file = try await ArchiveLocation.tiny(store).file(of: parts)
                let records = try keys(inFile: file.bytes)
                #expect(records.count == file.keyCount)
                for (key, value, _) in records {
                    #expect(parts.slots.contains(keySlot(key)), "\(key) is in the wrong file")
                    #expect(found.updateValue(value, forKey: key) == nil, "\(key) comes twice")
                    let values = cluster.written[key] ?? [cluster.stable[key] ?? ""]
                    #expect(values.contains(value), "\(key) never had its value")
                }
            }
            #expect(cluster.stable.keys.filter { found[$0] == nil }.sorted() == [])
        }
    }

    private func backUp(
        _ cluster: ModelCluster, to location: ArchiveLocation
    ) async throws -> BackupIndex {
        var index = BackupIndex(
            JobID(high: 1, low: 1), of: cluster.log.state.id,
            state: SavedState(bytes: [], wasClosed: false))
        var plan = BackupPlan(slots: SlotSet(ModelCluster.slots.map { SlotRange($0) }))
        var running: [ModelFetch] = []
        var layout = self.layout(of: cluster)
        for step in 0..<100_000 where !plan.isComplete {
            cluster.step()
            if step % 16 == 0 {
                // The client's topology is always a little old.
                running += plan.start(in: layout.shards, openings: layout.openings, limit: 3)
                    .enumerated().map { ModelFetch($1, id: step + $0, in: location) }
                layout = self.layout(of: cluster)
            }
            guard !running.isEmpty else { continue }
            let next = running[cluster.draw(running.count)]
            guard try await !next.step(in: cluster) else { continue }
            index.parts += next.writer.parts
            plan.end(next.fetch, confirmed: next.writer.parts.slots)
            running.removeAll { $0 === next }
        }
        try #require(plan.isComplete, "slots \(plan.missing) never come")
        return index
    }

    private func layout(
        of cluster: ModelCluster
    ) -> (shards: [BackupPlan.Shard], openings: [BackupPlan.Opening]) {
        let state = cluster.log.state
        let shards = cluster.log.shards.map { id in
            let nodes = cluster.members[id]?.map(\.id) ?? []
            let owned = ModelCluster.slots.filter { state.slots.owner(of: $0) == id }
            return BackupPlan.Shard(
                id, slots: SlotSet(owned.map { SlotRange($0) }), primary: nodes[0],
                replicas: [nodes[1]])
        }
        let openings = state.openSlots.map {
            BackupPlan.Opening(
                of: $0.slot, to: $0.target, revision: state.revision(ofOpen: $0.slot))
        }
        return (shards, openings)
    }
}
