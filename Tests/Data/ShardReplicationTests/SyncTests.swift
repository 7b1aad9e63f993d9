import EmberCluster
import Keyspace
import NodeDriver
import TestKit
import Testing
import WireCodec

@testable import ShardReplication

/// Durability `sync` (see "Replicas and failover" in ShardReplication/DESIGN.md): an acknowledged
/// write is on every node that the log counts as in sync, at each moment. The log is a model that
/// decides late, and sometimes without an answer.
@Suite struct SyncTests {
    private typealias Member = ShardMember<UnguardedPartitions, UnguardedBacklog>

    /// A change of the in-sync set on its way through the log.
    private struct Entry {
        let number: Int
        let command: ClusterCommand
        let decidedAt: Instant
        /// The primary gives the entry up then. It may still be decided.
        let givenUpAt: Instant
        var isGivenUp = false
    }

    /// A write that a client waits for.
    private struct Write {
        let key: Int
        let value: Int
        let offset: UInt64
    }

    private final class Run {
        let world: ShardWorld
        var members: [Member] = []
        var rules: [ReplyRule] = []
        var primary = 0
        var since: Revision = 1
        /// By the log, with the primary.
        var inSync: [InSyncMember] = []
        var settings = ClusterSettings()
        private var entries: [Entry] = []
        private var lastEntry = 0
        private var pending: [Write] = []
        /// The last value that a client knows to be written, by key.
        private var promised: [Int: Int] = [:]
        private var lastValue = 0
        private var nextTick = Instant.zero
        var isWriting = true
        private(set) var failoverCount = 0
        private(set) var promiseCount = 0
        private(set) var refusalCount = 0

        init(nodes: Int = 3, seed: UInt64, _ policy: ClusterSettings.WithoutReplicas) {
            world = ShardWorld(nodes: nodes, backlog: 30_000, seed: seed)
            settings.durability = .sync
            settings.withoutReplicas = policy
            rules = Array(repeating: .all, count: nodes)
            members = world.nodes.indices.map(member)
            world.follow = { [unowned self] index, assignment in
                members[index].follow(
                    MemberAssignment(assignment, inSync: others, settings), at: world.now)
            }
            inSync = [name(0)]
            world.lead(0, since: 1)
        }

        func below(_ bound: Int) -> Int { world.generator.below(bound) }

        private var others: [InSyncMember] { inSync.filter { $0.node != TestNode.id(primary) } }

        private func name(_ index: Int) -> InSyncMember {
            let replicator = world.nodes[index].replicator
            return InSyncMember(node: replicator.node, boot: replicator.boot)
        }

        private func member(_ index: Int) -> Member {
            Member(world.nodes[index].replicator) { [unowned self] in rules[index] = $0 }
        }

        // MARK: Time

        func step() {
            if isWriting, below(3) > 0 { write() }
            world.nodes[primary].replicator.hasWaitingWrites = members[primary].awaitsReplicas
            world.pass(.milliseconds(below(20)), limit: 100 + below(20_000))
            members[primary].noteAcknowledged()
            if world.now >= nextTick { tick() }
            decide()
            acknowledge()
        }

        private func tick() {
            nextTick = world.now.advanced(by: .milliseconds(100))
            let proposal = members[primary].proposal(isMoving: false, at: world.now)
            guard let command = proposal else { return }
            lastEntry += 1
            let never = below(10) == 0
            entries.append(
                Entry(
                    number: lastEntry, command: command,
                    decidedAt: never
                        ? .distantFuture : world.now.advanced(by: .milliseconds(below(400))),
                    givenUpAt: world.now.advanced(by: .milliseconds(200 + below(400)))))
        }

        /// What was handed in before a decided entry is void.
        private func decide() {
            for entry in entries where entry.decidedAt <= world.now {
                guard entries.contains(where: { $0.number == entry.number }),
                    case .setInSync(_, since, let set) = entry.command
                else { continue }
                entries.removeAll { $0.number <= entry.number }
                inSync = set
                world.lead(primary, since: since, to: [primary])
                if !entry.isGivenUp {
                    members[primary].proposalEnded(entry.command, isDecided: true)
                }
            }
            for index in entries.indices
            where !entries[index].isGivenUp && entries[index].givenUpAt <= world.now {
                entries[index].isGivenUp = true
                members[primary].proposalEnded(entries[index].command, isDecided: false)
            }
        }

        // MARK: The client

        private func write() {
            lastValue += 1
            let key = below(100)
            let reply = world.nodes[primary].send("SET", "key\(key)", "\(lastValue)")
            guard reply == "+OK\r\n" else {
                refusalCount += 1
                return #expect(reply == "-NOREPLICAS Not enough good replicas to write.\r\n")
            }
            let offset = world.nodes[primary].replicator.store.offset
            pending.append(Write(key: key, value: lastValue, offset: offset))
        }

        private func acknowledge() {
            let isReported: (Write) -> Bool
            switch rules[primary] {
            case .all: isReported = { _ in true }
            case .through(let end): isReported = { $0.offset <= end }
            case .reads(let end):
                // The connections of the others are closed.
                isReported = { $0.offset <= end }
                pending.removeAll { $0.offset > end }
            }
            for write in pending where isReported(write) {
                promised[write.key] = write.value
                promiseCount += 1
            }
            pending.removeAll(where: isReported)
        }

        // MARK: Faults

        func strike() {
            switch below(200) {
            case 0: if !world.wires.isEmpty { world.cut(world.wires[below(world.wires.count)]) }
            case 1: restart((primary + 1 + below(world.nodes.count - 1)) % world.nodes.count)
            case 2: world.unreachable = world.unreachable.isEmpty ? [below(3)] : []
            case 3: failOver()
            default: break
            }
        }

        private func restart(_ index: Int) {
            world.restart(index)
            members[index] = member(index)
            world.lead(primary, since: since, to: [index])
        }

        /// The primary dies. Any member of the set may be the next one.
        private func failOver() {
            let candidates = others.compactMap { member in
                world.nodes.firstIndex { $0.replicator.node == member.node }
            }.filter { world.nodes[$0].replicator.store.position?.history.since == since }
            guard !candidates.isEmpty else { return }
            let former = primary
            primary = candidates[below(candidates.count)]
            since += 1
            failoverCount += 1
            inSync = [name(primary)]
            entries = []
            pending = []
            expectPromises()
            world.restart(former)
            members[former] = member(former)
            world.lead(primary, since: since)
        }

        func expectPromises() {
            for (key, value) in promised {
                let reply = world.nodes[primary].send("GET", "key\(key)").split(separator: "\r\n")
                let found = reply.count == 2 ? Int(reply[1]) ?? 0 : 0
                #expect(found >= value, "key\(key) after \(failoverCount) failovers")
            }
        }
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func `whoever takes over has every acknowledged write`(seed: UInt64) {
        let run = Run(seed: seed, seed.isMultiple(of: 2) ? .refuse : .degrade)
        for _ in 0..<4_000 {
            run.strike()
            run.step()
        }
        #expect(run.promiseCount > 300 && run.failoverCount > 0, "seed \(seed)")
        #expect((run.refusalCount > 0) == seed.isMultiple(of: 2), "seed \(seed)")
    }

    @Test func `a handover waits until replicas have every acknowledged write`() {
        let run = Run(nodes: 2, seed: 20, .refuse)
        while run.rules[0] == .all || run.inSync.count < 2 { run.step() }
        run.isWriting = false
        let world = run.world
        let member = run.members[0]
        world.nodes[0].send("SET", "key", "1")
        let request = QuiesceRequest(shard: ShardWorld.shard, primarySince: 1, target: nil)
        #expect(member.quiesce(request, at: world.now))
        #expect(member.quiescedReport == nil)
        while member.quiescedReport == nil { run.step() }
        #expect(member.quiescedReport?.position?.offset == world.nodes[1].replicator.store.offset)
    }

    @Test func `writes go on when the last replica leaves the shard as it comes into sync`() throws
    {
        let run = Run(nodes: 2, seed: 1, .degrade)
        let member = run.members[0]
        for _ in 0..<100 where !member.awaitsReplicas { run.step() }
        try #require(member.awaitsReplicas && member.inSync.committed.isEmpty)
        let last = try #require(member.replicator.assignment)
        var alone = MemberAssignment(
            ReplicationAssignment(
                .primary(isFollowed: false), of: last.shard, since: last.since,
                as: member.replicator.boot), run.settings)
        alone.followers = []
        member.follow(alone, at: run.world.now)
        #expect(member.hasPeers)
        #expect(member.proposal(isMoving: false, at: run.world.now) == nil)
        #expect(!member.awaitsReplicas && !member.hasPeers)
    }

    @Test(arguments: [false, true])
    func `only a replica under maintenance gets no time for a new link`(isStopping: Bool) throws {
        let run = Run(nodes: 2, seed: 1, .degrade)
        let member = run.members[0]
        for _ in 0..<1_000 where member.inSync.committed.isEmpty { run.step() }
        run.isWriting = false
        for _ in 0..<500 { run.step() }
        let replicas = member.inSync.committed
        try #require(replicas.count == 1)
        let role = try #require(member.replicator.assignment)
        let link = try #require(member.replicator.replicas.first?.id)
        var assignment = MemberAssignment(role, inSync: replicas, run.settings)
        assignment.stopping = isStopping ? replicas : []
        member.follow(assignment, at: run.world.now)
        member.replicator.closed(link, "the process has ended", at: run.world.now)
        let isProposed = member.proposal(isMoving: false, at: run.world.now) != nil
        #expect(isProposed == isStopping)
    }
}
