import EmberCluster
import Keyspace
import TestKit
import Testing

@testable import ShardReplication

@Suite struct ReplicatorTests {
    /// A primary with keys, and replicas that have all of them.
    private func shard(of count: Int = 2, backlog: Int = 1 << 20) -> ShardWorld {
        let world = ShardWorld(nodes: count, backlog: backlog)
        for index in 0..<200 { world.nodes[0].send("SET", "key\(index)", "\(index)") }
        world.lead(0, since: 1)
        #expect(world.converge(0))
        return world
    }

    @Test func `a new replica gets all keys while clients write, and shows none before`() {
        let world = ShardWorld(nodes: 2)
        let value = String(repeating: "v", count: 500)
        for index in 0..<3_000 { world.nodes[0].send("SET", "key\(index)", value) }
        world.lead(0, since: 1)
        var hiddenCount = 0
        for index in 0..<10_000 where !world.hasConverged(0) {
            if index < 200 { world.nodes[0].send("SET", "key\(index * 13)", "new \(index)") }
            let reply = world.nodes[1].send("GET", "key7")
            if world.nodes[1].replicator.primary?.phase == .copying {
                hiddenCount += 1
                #expect(reply.hasPrefix("-LOADING "))
                #expect(world.nodes[1].send("DBSIZE").hasPrefix("-LOADING "))
            }
            world.pass(.milliseconds(1), limit: 20_000)
        }
        #expect(hiddenCount > 20)
        #expect(world.nodes[1].send("GET", "key13") == "$5\r\nnew 1\r\n")
        #expect(world.nodes[0].differences(from: world.nodes[1]) == [])
        #expect(world.nodes[1].send("SET", "key", "v").hasPrefix("-CLUSTERDOWN "))
    }

    @Test func `a late request on an older link does not give a replica two links`() throws {
        let world = shard()
        let primary = world.nodes[0].replicator
        var request: [UInt8] = []
        request.add(.request(try #require(primary.replicas.first?.replica)))
        let older = primary.accept(at: world.now)
        let newer = primary.accept(at: world.now)
        for link in [newer, older] { primary.receive(request[...], on: link, at: world.now) }
        #expect(primary.replicas.map(\.id) == [newer])
    }

    @Test func `a quiesced primary takes no write behind the end it reports`() {
        let world = shard()
        let primary = world.nodes[0]
        primary.replicator.quiesce(now: world.now)
        #expect(primary.replicator.isQuiesced)
        let end = primary.replicator.store.offset
        #expect(primary.send("SET", "late", "1").hasPrefix("-CLUSTERDOWN "))
        #expect(primary.send("FLUSHALL").hasPrefix("-CLUSTERDOWN "))
        #expect(primary.replicator.store.offset == end)
        primary.replicator.resume(at: world.now)
        #expect(primary.send("SET", "late", "1") == "+OK\r\n")
    }

    /// The primary proposes this boot to the log. With the old one the replica would never be in
    /// sync.
    @Test func `a replica that is readmitted is known under its new boot`() throws {
        let world = shard()
        let former = try #require(world.nodes[1].replicator.assignment)
        let assignment = ReplicationAssignment(
            former.role, of: former.shard, since: former.since, as: Boot(epoch: 9, nonce: 1))
        world.follow(1, assignment)
        for _ in 0..<20 { world.pass(.milliseconds(20)) }
        #expect(world.converge(0))
        let boots = world.nodes[0].replicator.progress(at: world.now).map(\.member.boot)
        #expect(boots == [assignment.boot])
    }

    @Test func `a short break costs the missed effects only`() {
        let world = shard()
        world.cutAll()
        world.nodes[0].send("SET", "key1", "missed")
        #expect(world.converge(0))
        #expect(world.nodes[1].send("GET", "key1") == "$6\r\nmissed\r\n")
        let totals = world.nodes[0].replicator.totals
        #expect((totals.fullCount, totals.partialCount) == (1, 1))
    }

    @Test func `a replica may come back before its primary knows that it was away`() throws {
        let world = shard(of: 3)
        let replica = world.nodes[1].replicator
        replica.closed(try #require(replica.primary?.id), "cut", at: world.now)
        // The primary does not hear of it.
        _ = replica.takeActions()
        for _ in 0..<20 { world.pass(.milliseconds(20)) }
        #expect(world.hasConverged(0))
        #expect(world.nodes[0].replicator.totals.partialCount == 1)
    }

    @Test func `a replica that missed more than the backlog holds begins anew`() {
        let world = shard(backlog: 10_000)
        world.unreachable = [1]
        world.cutAll()
        let value = String(repeating: "v", count: 300_000)
        for index in 0..<3 { world.nodes[0].send("SET", "large\(index)", value) }
        world.unreachable = []
        #expect(world.converge(0))
        #expect(world.nodes[0].differences(from: world.nodes[1]) == [])
        #expect(world.nodes[0].replicator.totals.fullCount == 2)
    }

    @Test func `a value larger than the backlog reaches replicas without a copy`() {
        let world = shard(backlog: 10_000)
        world.nodes[0].send("SET", "large", String(repeating: "v", count: 3_000_000))
        for _ in 0..<10 {
            world.pass(.milliseconds(10), limit: 200_000)
            world.cutAll()
        }
        #expect(world.converge(0))
        #expect(world.nodes[1].send("STRLEN", "large") == ":3000000\r\n")
        #expect(world.nodes[0].replicator.totals.fullCount == 1)
    }

    @Test(arguments: [(40_000, true), (4_000, false)])
    func `a copy ends while the link carries more than clients write; else it says why not`(
        limit: Int, isFast: Bool
    ) {
        let world = ShardWorld(nodes: 2, backlog: 100_000)
        let value = String(repeating: "v", count: 1_000)
        for index in 0..<2_000 { world.nodes[0].send("SET", "key\(index)", value) }
        world.lead(0, since: 1)
        var memory = 0
        var isComplete = false
        for index in 0..<2_000 where !isComplete {
            for offset in 0..<10 { world.nodes[0].send("SET", "key\(index + offset)", value) }
            world.pass(.milliseconds(10), limit: limit)
            let replicator = world.nodes[0].replicator
            memory = max(memory, replicator.store.log.withBacklog { $0.byteCount })
            isComplete = replicator.replicas.contains(where: \.isComplete)
        }
        let replicator = world.nodes[0].replicator
        #expect(isComplete == isFast)
        #expect(memory < 1 << 20)
        let ends = replicator.ended.map(\.end)
        guard !isFast else { return #expect(ends == []) }
        #expect(replicator.totals.failedCount > 0)
        // 20 s of attempts: the pauses grow.
        #expect(replicator.totals.fullCount < 8)
        #expect(
            ends.allSatisfy {
                if case .outrun(_, duringCopy: true) = $0 { true } else { false }
            })
        #expect(
            world.nodes[1].replicator.ended.last?.end.description.contains("too slow") == true)
    }

    @Test func `after a failover the others go on, and the old primary gives up its tail`() {
        let world = shard(of: 3)
        // The old primary is cut off and still takes a write that nobody else gets.
        world.unreachable = [0]
        world.cutAll()
        world.nodes[0].send("SET", "key1", "lost, and longer than what the new primary has")
        world.lead(1, since: 5, to: [1, 2])
        world.nodes[1].send("SET", "key2", "new")
        world.pass(.seconds(1))
        world.pass(.seconds(1))
        #expect(world.nodes[1].replicator.totals == ReplicationTotals(partialCount: 1))
        world.unreachable = []
        world.lead(1, since: 5)
        #expect(world.converge(1))
        #expect(world.nodes[0].send("GET", "key1") == "$1\r\n1\r\n")
        #expect(world.nodes[0].replicator.totals.givenUpBytes > 50)
        for index in [0, 2] {
            #expect(world.nodes[1].differences(from: world.nodes[index]) == [])
        }
    }

    @Test func `an old primary without a tail goes on where it was`() {
        let world = shard()
        world.lead(1, since: 5)
        world.nodes[1].send("SET", "key2", "new")
        #expect(world.converge(1))
        #expect(world.nodes[0].send("GET", "key2") == "$3\r\nnew\r\n")
        #expect(world.nodes[1].replicator.totals == ReplicationTotals(partialCount: 1))
    }

    /// The primary counts the replica as one that keeps up as soon as it has answered.
    @Test(arguments: [false, true])
    func `a paused replica takes the answer on its way, unless that is a copy`(isCopy: Bool) {
        let world = shard(backlog: 30_000)
        let primary = world.nodes[0].replicator
        let replica = world.nodes[1].replicator
        let before = replica.store.offset
        world.cutAll()
        let value = String(repeating: "v", count: 1_000)
        for _ in 0..<(isCopy ? 3_000 : 1) { world.nodes[0].send("SET", "key1", value) }
        for _ in 0..<100 where world.wires.isEmpty { world.pass(.milliseconds(10)) }
        #expect(replica.primary?.phase == .asking)
        #expect(primary.replicas.map(\.isFullSync) == [isCopy])
        replica.quiesce(now: world.now)
        #expect(!replica.isQuiesced)
        for _ in 0..<30 { world.pass(.milliseconds(10)) }
        #expect(replica.isQuiesced)
        #expect(replica.store.offset == (isCopy ? before : primary.store.offset))
        #expect(world.nodes[1].send("GET", "key2") == "$1\r\n2\r\n")
    }

    @Test func `a replica quiesces at an offset, and resumes by itself`() {
        let world = shard()
        let primary = world.nodes[0].replicator
        let replica = world.nodes[1].replicator
        world.nodes[0].send("SET", "key1", "before")
        let target = primary.store.offset
        replica.quiesce(at: target, now: world.now)
        #expect(!replica.isQuiesced)
        world.pass(.milliseconds(10))
        world.pass(.milliseconds(10))
        #expect(replica.isQuiesced && replica.store.offset == target)
        world.nodes[0].send("SET", "key1", "after")
        for _ in 0..<10 { world.pass(.milliseconds(100)) }
        #expect(replica.isQuiesced && replica.store.offset == target)
        #expect(world.converge(0))
        #expect(world.nodes[1].send("GET", "key1") == "$5\r\nafter\r\n")
        #expect(primary.totals.fullCount == 1)
    }

    @Test func `a replica takes what a dead primary had sent`() {
        let world = shard()
        let primary = world.nodes[0].replicator
        let replica = world.nodes[1].replicator
        world.nodes[0].send("SET", "key1", "last")
        let end = primary.store.offset
        replica.quiesce(now: world.now)
        #expect(!replica.isQuiesced && replica.store.offset < end)
        for _ in 0..<20 { world.pass(.milliseconds(10)) }
        #expect(replica.isQuiesced && replica.store.offset == end)
    }

    @Test(arguments: [1, 5] as [Revision])
    func `replicas keep their keys when their primary comes back without its own`(
        since: Revision
    ) {
        let world = shard()
        world.restart(0)
        // The new process shows the old state first, and then perhaps an entry that admits it.
        world.lead(0, since: 1, to: [0])
        world.lead(0, since: since)
        for _ in 0..<30 { world.pass(.milliseconds(100)) }
        #expect(world.nodes[1].send("DBSIZE") == ":200\r\n")
        let end = world.nodes[1].replicator.ended.last?.end.description ?? ""
        #expect(end.contains("lost keys"))
    }

    @Test func `a promoted replica serves its slots with the generations of the primary`() {
        let world = ShardWorld(nodes: 2)
        let all = SlotRange(start: 0, end: HashSlot.count - 1)!
        let generations = SlotGenerations(
            owners: SlotMap(allOwnedBy: ShardWorld.shard), former: [], runs: [(all, 7)])
        func owned(_ number: UInt64) -> OwnedSlots {
            OwnedSlots(
                number: number, cluster: ClusterID(high: 1, middle: 1, low: 1), revision: 9,
                memberSince: 1, slots: SlotSet([all]), generations: generations)
        }
        world.nodes[0].keyspace.follow(owned(1), at: world.now)
        world.nodes[0].send("SET", "key", "v")
        world.lead(0, since: 1)
        world.nodes[0].keyspace.follow(owned(2), at: world.now)
        #expect(world.converge(0))
        world.lead(1, since: 5)
        world.nodes[1].keyspace.follow(owned(3), at: world.now)
        #expect(world.nodes[1].send("GET", "key") == "$1\r\nv\r\n")
        #expect(world.nodes[1].send("DBSIZE") == ":1\r\n")
    }

    @Test func `a replica says how far it is every 100 ms, and at once when a client waits`() {
        let world = shard()
        let replicator = world.nodes[0].replicator
        world.nodes[0].send("SET", "key", "1")
        world.pass(.milliseconds(1))
        #expect(replicator.replicas[0].acknowledged < replicator.store.offset)
        for _ in 0..<21 { world.pass(.milliseconds(10)) }
        #expect(replicator.replicas[0].acknowledged == replicator.store.offset)
        replicator.hasWaitingWrites = true
        world.nodes[0].send("SET", "key", "2")
        world.pass(.zero)
        world.pass(.zero)
        #expect(replicator.replicas[0].acknowledged == replicator.store.offset)
    }

    @Test func `a comparison does not wait for a replica that says nothing`() {
        let world = shard(of: 3)
        world.silent = [1]
        world.nodes[0].replicator.verify(at: world.now)
        let start = world.now
        while world.nodes[0].replicator.verification?.isDone == false,
            start.duration(to: world.now) < .seconds(20)
        {
            world.pass(.milliseconds(1))
        }
        let findings = world.nodes[0].replicator.verification?.findings ?? []
        #expect(findings.map(\.failure) == [.silent(.seconds(5)), nil])
        #expect(findings.last?.comparedCount == HashSlot.count)
    }

    @Test func `a comparison finds the slot that differs, while clients write`() {
        let world = shard(of: 3)
        var reader = EffectReader()
        let other = ShardWorld(nodes: 1).nodes[0]
        other.keyspace.setSink(other.replicator.store.log)
        other.send("SET", "key5", "damaged")
        other.replicator.store.log.withBacklog { log in
            log.read(from: 0)!.withUnsafeBytes {
                _ = try? reader.apply($0, to: world.nodes[2].keyspace)
            }
        }
        world.nodes[0].replicator.verify(at: world.now)
        for index in 0..<1_000 where world.nodes[0].replicator.verification?.isDone == false {
            world.nodes[0].send("SET", "key\(index % 5)", "\(index)")
            world.pass(.milliseconds(1), limit: 1_000)
        }
        let verification = world.nodes[0].replicator.verification
        #expect(verification?.isDone == true)
        #expect(verification?.keyCount == 200)
        #expect(verification?.findings.map(\.different) == [[], [keySlot("key5")]])
    }

    @Test func `a large slot is compared in steps, as it was at one offset`() {
        let world = shard()
        let primary = world.nodes[0]
        let item = String(repeating: "x", count: 4_000)
        for _ in 0..<150 { primary.send("RPUSH", "list", item) }
        #expect(world.converge(0))
        primary.replicator.verify(at: world.now)
        var stepCount = 0
        for index in 0..<1_000 where primary.replicator.verification?.isDone == false {
            if primary.replicator.hasPendingDigest { stepCount += 1 }
            primary.send("LSET", "list", "-1", "\(index)")
            for node in world.nodes { node.replicator.continueDigests(at: world.now) }
            world.pass(.milliseconds(1))
        }
        #expect(stepCount > 1)
        let finding = primary.replicator.verification?.findings.first
        #expect(finding?.comparedCount == HashSlot.count && finding?.different == [])
    }

    @Test func `damaged messages end the link and nothing else`() {
        let world = shard()
        var generator = SplitMix64(seed: 3)
        for _ in 0..<100 {
            world.nodes[0].send("SET", "key1", "value")
            let replicator = world.nodes[generator.below(2)].replicator
            let link = replicator.primary?.id ?? replicator.replicas.first?.id ?? 0
            var bytes: [UInt8] = []
            bytes.add(.proceed(replicator.store.histories!))
            bytes.add(.acknowledgement(1 << 60, isComplete: true))
            bytes[generator.below(bytes.count)] ^= UInt8(1 << generator.below(8))
            replicator.receive(bytes.prefix(generator.below(60)), on: link, at: world.now)
            for _ in 0..<3 { world.pass(.milliseconds(100)) }
        }
        world.cutAll()
        #expect(world.converge(0))
        #expect(world.nodes[0].differences(from: world.nodes[1]) == [])
    }
}
