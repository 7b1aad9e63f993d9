import EmberCluster
import Keyspace
import TestKit
import Testing

/// What becomes of keys when their slots come and go (see "Shards, epochs, slots" in
/// EmberCluster/DESIGN.md).
@Suite struct SlotKeepingTests {
    /// `bar` is in slot 5061, `foo` in 12182.
    private static let bar = keySlot("bar")

    /// A node as its topology describes it, from one change to the next.
    private struct Owner {
        var number: UInt64 = 0
        var cluster = ClusterID(high: 1, middle: 0, low: 0)
        var member: Revision = 1
        var state: ClusterState
        static let node = NodeID(high: 1, middle: 0, low: 0)
        static let other = NodeID(high: 2, middle: 0, low: 0)
        var index: Revision = 0

        init() {
            state = ClusterState(id: cluster)
            apply(.form(founder: Self.node, address: address(1)))
            apply(
                .admitNode(
                    NodeAdmission(
                        id: Self.other, address: address(2), slots: SlotSet(), nonce: 1)))
        }

        mutating func apply(_ step: SetupStep) {
            index += 1
            #expect(state.apply(step, at: index) == .changed)
        }

        mutating func apply(_ command: ClusterCommand) {
            index += 1
            #expect(state.apply(command, at: index) == .changed)
        }

        mutating func give(_ slots: SlotSet, to node: NodeID) {
            let shard = state.nodes[node]!.shard
            apply(.assignSlots([SlotAssignment(shard: shard, slots: slots)]))
        }

        mutating func take(_ slots: SlotSet, from node: NodeID) {
            apply(.unassignSlots(slots, from: nil))
            apply(.releaseSlots(state.nodes[node]!.shard, upTo: index))
        }

        mutating func owned(isListed: Bool = true) -> OwnedSlots {
            number += 1
            return OwnedSlots(
                number: number, cluster: state.id, revision: state.revision, memberSince: member,
                slots: isListed ? state.slots(servedBy: Self.node) : nil,
                generations: state.generations)
        }

        private func address(_ number: UInt16) -> NodeAddress {
            NodeAddress(host: "h", respPort: number, httpPort: number, busPort: number)
        }
    }

    private func at(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    private func only(_ slot: HashSlot) -> SlotSet { SlotSet([SlotRange(slot)]) }

    @Test func `a deleted key does not come back with its slot`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        #expect(store.send("SET", "bar", "old") == "+OK\r\n")
        #expect(store.send("SET", "foo", "1") == "+OK\r\n")

        owner.take(only(Self.bar), from: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(1))
        #expect(store.send("DBSIZE") == ":1\r\n")
        #expect(store.send("KEYS", "*") == "*1\r\n$3\r\nfoo\r\n")
        #expect(store.send("SCAN", "0", "COUNT", "100000").hasSuffix("*1\r\n$3\r\nfoo\r\n"))
        #expect(store.send("RANDOMKEY") == "$3\r\nfoo\r\n")
        #expect(store.send("CLUSTER", "COUNTKEYSINSLOT", "5061") == ":1\r\n")
        #expect(store.send("CLUSTER", "GETKEYSINSLOT", "5061", "9") == "*1\r\n$3\r\nbar\r\n")
        #expect(
            store.keyspace.takeFoundOutdated(since: at(1)) == OutdatedKeys(),
            "nobody else has the slot")

        owner.give(only(Self.bar), to: Owner.other)
        store.keyspace.follow(owner.owned(), at: at(2))
        #expect(store.keyspace.takeFoundOutdated(since: at(2)) == OutdatedKeys(slots: 1, keys: 1))
        // `redis-cli --cluster fix` would take this node for an owner.
        #expect(store.send("CLUSTER", "COUNTKEYSINSLOT", "5061") == ":0\r\n")
        #expect(store.send("CLUSTER", "GETKEYSINSLOT", "5061", "9") == "*0\r\n")
        owner.take(only(Self.bar), from: Owner.other)
        owner.give(only(Self.bar), to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(3))
        #expect(store.send("GET", "bar") == "$-1\r\n")
        #expect(store.send("DBSIZE") == ":1\r\n")
        store.checkInvariants()
    }

    @Test func `a flush does not leave a moved slot empty at its old generation`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        #expect(store.send("SET", "bar", "old") == "+OK\r\n")
        owner.take(only(Self.bar), from: Owner.node)
        owner.give(only(Self.bar), to: Owner.other)
        store.keyspace.follow(owner.owned(), at: at(1))
        #expect(store.keyspace.generation(of: Self.bar) != 0)

        #expect(store.send("FLUSHALL") == "+OK\r\n")
        #expect(store.keyspace.generation(of: Self.bar) == 0)
        store.checkInvariants()
    }

    @Test func `keys of a slot without an owner are kept`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        #expect(store.send("SET", "bar", "old", "PX", "100000") == "+OK\r\n")
        owner.take(only(Self.bar), from: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(1))
        #expect(store.keyspace.expiringKeyCount() == 0)
        #expect(store.keyspace.dropOutdated(since: at(1_000), count: 9) == 0)
        owner.give(only(Self.bar), to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(2_000))
        #expect(store.send("GET", "bar") == "$3\r\nold\r\n")
        #expect(store.keyspace.expiringKeyCount() == 1)
    }

    @Test func `keys of another shard's slot are dropped after a while, in small steps`() {
        var owner = Owner()
        let store = StoreHarness(partitionCount: 1)
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        for number in 0..<100 {
            _ = store.send("SET", "{bar}\(number)", "value", "PX", "\(1_000 + number)")
        }
        owner.take(only(Self.bar), from: Owner.node)
        owner.give(only(Self.bar), to: Owner.other)
        store.keyspace.follow(owner.owned(), at: at(10))
        #expect(store.keyspace.hasOutdated())
        #expect(store.keyspace.dropOutdated(since: at(9), count: 30) == 0)
        #expect(store.keyspace.keyCount(in: Self.bar) == 100)
        #expect(store.keyspace.dropOutdated(since: at(10), count: 30) == 30)
        #expect(store.keyspace.keyCount(in: Self.bar) == 0)
        store.checkInvariants()
        // Their time may come while they wait to be freed.
        #expect(store.keyspace.expireSome(now: store.now + 1_050, limit: 1_000) > 0)
        store.checkInvariants()
        while store.keyspace.hasOutdated() {
            _ = store.keyspace.dropOutdated(since: at(10), count: 30)
        }
        let other = StoreHarness(partitionCount: 1)
        _ = other.send("SET", "k", "v", "PX", "9")
        _ = other.send("DEL", "k")
        #expect(store.keyspace.bytesUsed() == other.keyspace.bytesUsed())
    }

    @Test func `a node takes the keys that it serves along into another cluster`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        _ = store.send("SET", "foo", "mine")
        _ = store.send("SET", "bar", "given up")
        owner.take(only(Self.bar), from: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(1))

        // Admitted at index 3 of the other cluster, it first replays what was before.
        var joined = Owner()
        joined.number = owner.number
        joined.state = ClusterState(id: ClusterID(high: 9, middle: 0, low: 0))
        joined.index = 0
        joined.apply(.form(founder: Owner.other, address: address))
        joined.member = 3
        store.keyspace.follow(joined.owned(isListed: false), at: at(2))
        #expect(store.send("DBSIZE") == ":0\r\n")
        joined.give(only(Self.bar), to: Owner.other)
        let slots = SlotSet.all.subtracting(only(Self.bar))
        let own = NodeAddress(host: "h", respPort: 9, httpPort: 9, busPort: 9)
        joined.apply(
            .admitNode(NodeAdmission(id: Owner.node, address: own, slots: slots, nonce: 1)))
        store.keyspace.follow(joined.owned(), at: at(3))
        #expect(store.send("GET", "foo") == "$4\r\nmine\r\n")
        #expect(store.send("DBSIZE") == ":1\r\n")
        #expect(store.keyspace.hasOutdated(), "what it did not bring goes")
    }

    @Test func `a node that was removed begins without keys`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        _ = store.send("SET", "foo", "old")
        // It was away when its slots were taken from it.
        var alone = Owner()
        alone.number = owner.number
        alone.state = ClusterState(id: ClusterID(high: 9, middle: 0, low: 0))
        alone.index = 0
        alone.apply(.form(founder: Owner.node, address: address))
        store.keyspace.follow(alone.owned(), at: at(1))
        #expect(store.send("DBSIZE") == ":0\r\n")
        alone.give(.all, to: Owner.node)
        store.keyspace.follow(alone.owned(), at: at(2))
        #expect(store.send("GET", "foo") == "$-1\r\n")
    }

    @Test func `a thread that is behind does not bring an earlier topology back`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        let earlier = owner.owned()
        _ = store.send("SET", "foo", "1")
        owner.take(only(keySlot("foo")), from: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        store.keyspace.follow(earlier, at: at(0))
        #expect(store.send("DBSIZE") == ":0\r\n")
    }

    @Test func `FLUSHALL removes what is stored and not served, too`() {
        var owner = Owner()
        let store = StoreHarness()
        owner.give(.all, to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(0))
        _ = store.send("SET", "bar", "old")
        owner.take(only(Self.bar), from: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(1))
        #expect(store.send("FLUSHALL") == "+OK\r\n")
        owner.give(only(Self.bar), to: Owner.node)
        store.keyspace.follow(owner.owned(), at: at(2))
        #expect(store.send("GET", "bar") == "$-1\r\n")
    }

    @Test func `a replica keeps and drops a slot's keys as its primary says`() throws {
        var owner = Owner()
        let primary = StoreHarness()
        let replica = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        replica.keyspace.take(.replica)
        owner.give(.all, to: Owner.node)
        primary.keyspace.follow(owner.owned(), at: at(0))
        _ = primary.send("SET", "foo", "1")
        _ = primary.send("SET", "bar", "old")
        owner.take(only(Self.bar), from: Owner.node)
        owner.give(only(Self.bar), to: Owner.other)
        // The replica's log may be ahead of the stream: that drops nothing.
        replica.keyspace.follow(owner.owned(), at: at(1))
        #expect(replica.keyspace.hasOutdated() == false)
        var reader = EffectReader()
        _ = try reader.apply(tape.bytes, to: replica)
        #expect(replica.keyspace.keyCount(in: Self.bar) == 1)
        let before = tape.bytes.count
        primary.keyspace.follow(owner.owned(), at: at(1))
        _ = primary.keyspace.dropOutdated(since: at(1), count: 9)
        _ = try reader.apply(Array(tape.bytes[before...]), to: replica)
        #expect(replica.keyspace.keyCount(in: Self.bar) == 0)

        // As a primary it knows the generation of what it has, and keeps it.
        replica.keyspace.take(.primary)
        replica.keyspace.follow(owner.owned(), at: at(2))
        #expect(replica.send("GET", "foo") == "$1\r\n1\r\n")
        owner.take(only(Self.bar), from: Owner.other)
        owner.give(only(Self.bar), to: Owner.node)
        replica.keyspace.follow(owner.owned(), at: at(3))
        #expect(replica.send("DBSIZE") == ":1\r\n")
        replica.checkInvariants()
    }

    private var address: NodeAddress {
        NodeAddress(host: "h", respPort: 7, httpPort: 7, busPort: 7)
    }
}
