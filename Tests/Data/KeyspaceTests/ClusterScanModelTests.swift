import EmberCluster
import Keyspace
import Testing

/// The store of one primary. Each process has another hash seed.
private final class Primary {
    let store: StoreHarness

    init(seed: UInt64) { store = StoreHarness(partitionCount: 1, seed: seed) }

    func keys(in slot: HashSlot) -> [String] {
        store.keyspace.keys(in: slot, limit: .max).map { String(decoding: $0, as: UTF8.self) }
    }

    func add(_ keys: [String]) { for key in keys { _ = store.send("SET", key, "v") } }
    func remove(_ keys: [String]) { for key in keys { _ = store.send("DEL", key) } }
}

/// Three shards and the last two slots. Keys move as "Migration" in SlotMigration/DESIGN.md says,
/// and a client scans them.
private final class ScannedCluster {
    private struct Opening {
        let slot: HashSlot
        let revision: Revision
        let source: Int
        let target: Int
        /// Keys that the source has removed. A failover brings them back.
        var unsecured: [String] = []
        var isReturning = false
    }

    static let slots = [HashSlot(16_382)!, HashSlot(16_383)!]
    static let lasting = slots.flatMap { slot in (0..<40).map { "{\(slot.hashTag)}\($0)" } }

    private(set) var cursor: ScanCursor? = ScanCursor(slots[0])
    private(set) var seen: [String] = []
    private(set) var stops: Set<ScanStop> = []
    private var random: SplitMix64
    private var primaries: [Primary]
    private var owners = [slots[0]: 0, slots[1]: 1]
    private var open: Opening?
    private var revision: Revision = 0

    init(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        primaries = (0..<3).map { _ in Primary(seed: random.next()) }
        self.random = random
        for key in Self.lasting { primaries[owners[keySlot(key)]!].add([key]) }
    }

    private func draw(_ bound: Int) -> Int { Int(random.next() % UInt64(bound)) }

    // MARK: The client

    /// One call, with its redirect. The cursor travels as text.
    func readPage() {
        guard let slot = cursor?.slot, let owner = owners[slot] else { return }
        guard read(at: owner) == .atTarget, let open else { return }
        _ = read(at: open.target)
    }

    private func read(at shard: Int) -> ScanStop? {
        let parsed = Array((cursor?.text ?? "").utf8).withUnsafeBytes { ScanCursor(text: $0) }
        #expect(parsed == cursor)
        var scan = KeyScan(KeyFilter(), from: parsed, budget: KeyScan.Budget(visits: 6), now: 0)
        let opening = open?.slot == cursor?.slot ? open?.revision : nil
        var keys: [String] = []
        let stop = primaries[shard].store.keyspace.advance(&scan, opening: opening) {
            keys.append(String(decoding: $0.name, as: UTF8.self))
        }
        seen += keys
        cursor = scan.cursor
        if let stop { stops.insert(stop) }
        return stop
    }

    // MARK: The cluster

    /// Other keys come and go, so the tables grow and shrink.
    func churn() {
        let slot = Self.slots[draw(2)]
        guard open?.slot != slot, let owner = owners[slot] else { return }
        let keys = (0..<draw(50)).map { "{\(slot.hashTag)}brief\($0)" }
        if draw(3) == 0 { primaries[owner].add(keys) } else { primaries[owner].remove(keys) }
    }

    func disturb() {
        switch draw(20) {
        case 0: churn()
        case 1: failOver(draw(3))
        case 2: moveSlot()
        case 3: if open?.unsecured.isEmpty == false { failOver(open!.source) }
        case 4: if open?.unsecured.isEmpty == true { open?.isReturning = true }
        case 5...14: if open == nil { openSlot() } else { advanceOpening() }
        default: break
        }
        publishRules()
    }

    /// An operator leaves the slot open, with some keys on each side.
    func heal() {
        while let open, open.isReturning || !open.unsecured.isEmpty { advanceOpening() }
        publishRules()
    }

    private func failOver(_ shard: Int) {
        let next = Primary(seed: random.next())
        next.add(Self.slots.flatMap(primaries[shard].keys))
        primaries[shard] = next
        guard let open, open.source == shard else { return }
        move(open.unsecured, from: open.target, to: shard)
        self.open?.unsecured = []
    }

    private func moveSlot() {
        let slot = Self.slots[draw(2)]
        guard open?.slot != slot, let owner = owners[slot] else { return }
        let target = (owner + 1 + draw(2)) % 3
        move(primaries[owner].keys(in: slot), from: owner, to: target)
        owners[slot] = target
    }

    private func openSlot() {
        guard let slot = cursor?.slot, let owner = owners[slot] else { return }
        revision += 1
        open = Opening(
            slot: slot, revision: revision, source: owner, target: (owner + 1 + draw(2)) % 3)
    }

    private func advanceOpening() {
        guard let open else { return }
        guard open.unsecured.isEmpty else {
            self.open?.unsecured = []
            return
        }
        let (from, to) = open.isReturning ? (open.target, open.source) : (open.source, open.target)
        let left = primaries[from].keys(in: open.slot)
        guard !left.isEmpty else {
            owners[open.slot] = to
            self.open = nil
            return
        }
        let keys = Array(left.shuffled(using: &random).prefix(open.isReturning ? 15 : 6))
        move(keys, from: from, to: to)
        if !open.isReturning { self.open?.unsecured = keys }
    }

    private func move(_ keys: [String], from source: Int, to target: Int) {
        primaries[target].add(keys)
        primaries[source].remove(keys)
    }

    private func publishRules() {
        for primary in primaries {
            for slot in Self.slots { primary.store.keyspace.setRules(nil, of: slot) }
        }
        guard let open else { return }
        var rules = OpenSlotRules(
            opening: open.revision, mode: open.isReturning ? .frozen : .importing)
        primaries[open.target].store.keyspace.setRules(rules, of: open.slot)
        rules.mode = open.isReturning ? .returning : .migrating
        rules.pinned = Set(open.unsecured.map { Array($0.utf8) })
        primaries[open.source].store.keyspace.setRules(rules, of: open.slot)
    }
}

@Suite struct ClusterScanModelTests {
    @Test func `every lasting key comes while slots move and primaries change, and the scan ends`()
    {
        var stops: Set<ScanStop> = []
        for seed: UInt64 in 1...60 {
            let cluster = ScannedCluster(seed: seed)
            for _ in 0..<60 where cluster.cursor != nil {
                cluster.disturb()
                cluster.readPage()
            }
            cluster.heal()
            for _ in 0..<40 { cluster.readPage() }
            #expect(cluster.cursor == nil, "seed \(seed)")
            #expect(Set(ScannedCluster.lasting).subtracting(cluster.seen) == [], "seed \(seed)")
            stops.formUnion(cluster.stops)
        }
        #expect(stops == [.wait, .atTarget])
    }

    @Test func `no key comes twice while tables only grow and shrink`() {
        for seed: UInt64 in 1...5 {
            let cluster = ScannedCluster(seed: seed)
            for _ in 0..<40 {
                cluster.churn()
                cluster.readPage()
            }
            let lasting = cluster.seen.filter { !$0.contains("brief") }
            #expect(lasting.sorted() == ScannedCluster.lasting.sorted(), "seed \(seed)")
        }
    }
}
