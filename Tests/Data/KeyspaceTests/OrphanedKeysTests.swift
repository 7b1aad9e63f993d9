import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// Which keys of a lost slot are set aside before they are dropped (see "What is on disk" in
/// KeyStorage/DESIGN.md).
@Suite struct OrphanedKeysTests {
    private static let slot = keySlot("bar")
    private static let nodes = [1, 2].map { NodeID(high: $0, middle: 0, low: 0) }

    /// The primary of `own`, with a disk. It hears of the log only in ``follow()``.
    private final class Primary {
        let store = StoreHarness()
        var state = ClusterState(id: ClusterID(high: 1, middle: 0, low: 0))
        var index: Revision = 0

        var own: ShardID { state.nodes[nodes[0]]!.shard }
        var other: ShardID { state.nodes[nodes[1]]!.shard }

        init(isOwner: Bool) {
            let addresses = [1, 2].map {
                NodeAddress(host: "h", respPort: $0, httpPort: $0, busPort: $0)
            }
            apply(.found(founder: nodes[0], address: addresses[0], at: .highest))
            let admission = NodeAdmission(
                id: nodes[1], address: addresses[1], slots: SlotSet(), nonce: 1)
            apply(.admitNode(admission))
            apply(.arriveNode(nodes[1], nonce: 1))
            let owner = isOwner ? own : other
            apply(.assignSlots([SlotAssignment(shard: owner, slots: SlotSet(slot))]))
            store.keyspace.setSavesOrphans(true)
            follow()
        }

        func apply(_ command: ClusterCommand) {
            index += 1
            let outcome = state.apply(command, at: index)
            if case .refused = outcome { Issue.record("\(command): \(outcome)") }
        }

        func follow() {
            let imports = state.openSlots.filter { $0.target == own }
            let slots = imports.isEmpty ? state.slots.slots(of: own) : SlotSet(slot)
            let owned = OwnedSlots(
                number: index, cluster: state.id, revision: state.revision, memberSince: 1,
                slots: slots, generations: state.generations.importing(imports)
            ) { [state, own] in state.isHeldElsewhere($0, keysOf: $1, in: own) }
            store.keyspace.follow(owned, at: .zero)
        }

        func write() {
            follow()
            #expect(store.send("SET", "bar", "only") == "+OK\r\n")
        }

        func reassign(from former: ShardID, to shard: ShardID) {
            apply(.unassignSlots(SlotSet(slot), from: nil))
            give(from: former, to: shard)
        }

        func give(from former: ShardID, to shard: ShardID) {
            apply(.releaseSlots(former, upTo: index))
            apply(.assignSlots([SlotAssignment(shard: shard, slots: SlotSet(slot))]))
        }

        func migration(from source: ShardID, to target: ShardID) -> Job {
            let plan = MigrationPlan([SlotMove(SlotSet(slot), from: source, to: target)])
            return Job(
                id: JobID(high: index, low: 0), kind: .migration(plan), createdAt: 0,
                createdBy: "test")
        }

        /// - Returns: The revision of the pause.
        func pause(for job: Job, from source: ShardID, to target: ShardID) -> Revision {
            apply(.createJob(job))
            apply(
                .pauseSlots(
                    SlotPause(
                        of: SlotMove(SlotSet(slot), from: source, to: target), for: job.id,
                        sourceSince: state.shards[source]!.primarySince,
                        targetSince: state.shards[target]!.primarySince, keyCount: 1)))
            return index
        }

        func move(from source: ShardID, to target: ShardID, as status: Job.Status = .succeeded) {
            let job = migration(from: source, to: target)
            apply(.moveSlots(pause(for: job, from: source, to: target)))
            if status.isEnded { apply(.endJob(job.id, status, at: 0)) }
        }

        /// An unsafe failover chooses this node, whose data gets the verdict.
        func promote(as verdict: FailoverCandidate.Verdict) {
            let process = NodeProcess(id: nodes[0], boot: 9, place: .unknown)
            let candidate = FailoverCandidate(node: process.id, position: nil, verdict: verdict)
            let account = FailoverAccount(
                mode: .unsafe, cause: .requested, fence: .released, candidates: [candidate],
                beganAt: 0)
            let failover = Failover(
                shard: own, primarySince: state.shards[own]!.primarySince, successor: process,
                inSync: [InSyncMember(node: process.id, boot: process.boot)], account: account)
            apply(.failOver(failover))
        }

        func recoverQuorum(losing lost: NodeID) {
            index += 1_000
            state.assumeLostEntries(before: index, on: [lost])
            let job = Job(
                id: JobID(high: index, low: 0),
                kind: .quorumRecovery(QuorumRecoveryRequest(lostNodes: [lost])), createdAt: 0,
                createdBy: "test")
            apply(.createJob(job))
            apply(.endJob(job.id, .succeeded, at: 0))
        }

        func close(_ outcome: SlotClosing.Outcome) {
            let opening = state.openSlots[slot]!.opening
            apply(.closeSlot(SlotClosing(slot, opening: opening, outcome, at: 0)))
        }

        /// Tries both ways to drop outdated keys.
        func keyCountAfterDrop() -> Int {
            follow()
            _ = store.keyspace.dropOutdated(in: SlotSet(slot))
            _ = store.keyspace.dropOutdated(since: .zero, count: 9)
            return store.keyspace.keyCount(in: slot)
        }

        /// - Returns: The commands that were offered to the disk.
        func save(hasRoom: Bool = true, isDurable: Bool = true) -> [UInt8] {
            var file: [UInt8] = []
            store.keyspace.saveOrphans(hasRoom: { _ in hasRoom }) { commands, _ in
                file = commands
                return isDurable
            }
            return file
        }

        func expectSaved() {
            #expect(save(hasRoom: false).isEmpty)
            #expect(!save(isDurable: false).isEmpty)
            let restored = StoreHarness()
            let file = save()
            #expect(restored.send(raw: file) == "+OK\r\n")
            #expect(restored.send("GET", "bar") == "$4\r\nonly\r\n")
            #expect(save().isEmpty)
        }

        func expectKeptUntilSaved() {
            #expect(keyCountAfterDrop() == 1)
            _ = save(isDurable: false)
            #expect(keyCountAfterDrop() == 1)
            expectSaved()
            #expect(store.keyspace.keyCount(in: slot) == 0)
        }

        func expectDropped() {
            follow()
            #expect(save().isEmpty)
            #expect(keyCountAfterDrop() == 0)
        }
    }

    @Test func `a target that was given up keeps its keys until they are saved`() {
        let node = Primary(isOwner: false)
        node.apply(.openSlot(node.migration(from: node.other, to: node.own)))
        node.write()
        node.close(.targetLost)
        node.expectKeptUntilSaved()
    }

    @Test(arguments: [false, true])
    func `a source that was given up keeps its keys until they are saved`(isFinishing: Bool) {
        let node = Primary(isOwner: true)
        node.write()
        node.apply(.openSlot(node.migration(from: node.own, to: node.other)))
        if isFinishing { node.apply(.createJob(node.migration(from: node.own, to: node.other))) }
        node.close(.sourceLost)
        node.give(from: node.own, to: node.other)
        node.expectKeptUntilSaved()
    }

    @Test func `earlier jobs do not account for the keys that an assignment leaves`() {
        let node = Primary(isOwner: true)
        node.move(from: node.own, to: node.other)
        node.move(from: node.other, to: node.own)
        node.write()
        let job = node.migration(from: node.own, to: node.other)
        node.apply(.createJob(job))
        node.apply(.endJob(job.id, .cancelled, at: 0))
        node.reassign(from: node.own, to: node.other)
        node.expectKeptUntilSaved()
    }

    @Test(arguments: [FailoverCandidate.Verdict.otherHistory, .incomplete], [false, true])
    func `keys are saved if a primary that lacked them has migrated their slot`(
        verdict: FailoverCandidate.Verdict, isReassigned: Bool
    ) {
        let node = Primary(isOwner: true)
        node.write()
        node.move(from: node.own, to: node.other)
        node.promote(as: verdict)
        if isReassigned { node.reassign(from: node.other, to: node.other) }
        node.expectKeptUntilSaved()
    }

    @Test(arguments: [false, true])
    func `other failovers do not make orphans of migrated keys`(isBeforeMove: Bool) {
        let node = Primary(isOwner: true)
        node.write()
        if isBeforeMove { node.promote(as: .otherHistory) }
        node.move(from: node.own, to: node.other)
        if !isBeforeMove { node.promote(as: .notInSync) }
        node.expectDropped()
    }

    @Test func `a migration back waits until the keys are saved`() {
        let node = Primary(isOwner: true)
        node.write()
        node.reassign(from: node.own, to: node.other)
        node.follow()
        #expect(!node.store.keyspace.beginArrival(in: SlotSet(Self.slot)))
        node.expectKeptUntilSaved()
        #expect(node.store.keyspace.beginArrival(in: SlotSet(Self.slot)))
    }

    @Test func `keys are saved although their slot is assigned back first`() {
        let node = Primary(isOwner: true)
        node.write()
        node.reassign(from: node.own, to: node.other)
        node.reassign(from: node.other, to: node.own)
        node.follow()
        #expect(node.store.keyspace.keyCount(in: Self.slot) == 0)
        node.expectSaved()
    }

    @Test(arguments: [Job.Status.running, .succeeded, .cancelled])
    func `keys that have moved are not saved`(status: Job.Status) {
        let node = Primary(isOwner: true)
        node.write()
        node.move(from: node.own, to: node.other, as: status)
        node.expectDropped()
    }

    @Test func `the keys of a move that only the lost nodes have finished are saved`() {
        let node = Primary(isOwner: false)
        node.apply(.createJob(node.migration(from: node.other, to: node.own)))
        #expect(node.store.keyspace.beginArrival(in: SlotSet(Self.slot)))
        node.write()
        #expect(node.store.keyspace.endArrival(in: SlotSet(Self.slot), as: node.index + 1))
        node.recoverQuorum(losing: Self.nodes[0])
        node.expectKeptUntilSaved()
    }

    @Test func `keys that have moved after a recovery of the quorum are not saved`() {
        let node = Primary(isOwner: true)
        node.write()
        node.recoverQuorum(losing: Self.nodes[0])
        node.move(from: node.own, to: node.other)
        node.expectDropped()
    }

    @Test(arguments: [false, true])
    func `no slots move to a lost primary before it is chosen again`(isTargetLost: Bool) {
        let node = Primary(isOwner: true)
        let job = node.migration(from: node.own, to: node.other)
        let pause = node.pause(for: job, from: node.own, to: node.other)
        node.recoverQuorum(losing: Self.nodes[isTargetLost ? 1 : 0])
        _ = node.state.apply(.moveSlots(pause), at: node.index + 1)
        #expect(node.state.slots.owner(of: Self.slot) == (isTargetLost ? node.own : node.other))
    }

    @Test func `the copy for a cancelled move is not saved`() {
        let node = Primary(isOwner: false)
        let job = node.migration(from: node.other, to: node.own)
        #expect(node.store.keyspace.beginArrival(in: SlotSet(Self.slot)))
        node.write()
        let pause = node.pause(for: job, from: node.other, to: node.own)
        #expect(node.store.keyspace.endArrival(in: SlotSet(Self.slot), as: pause))
        node.apply(.endJob(job.id, .cancelled, at: 0))
        node.expectDropped()
    }

    @Test func `a store without a disk drops orphaned keys`() {
        let node = Primary(isOwner: true)
        node.store.keyspace.setSavesOrphans(false)
        node.write()
        node.reassign(from: node.own, to: node.other)
        node.expectDropped()
    }

    @Test func `a large collection is saved alike, whether or not its slot is needed again`() {
        let checksums = [false, true].map { isDisplaced in
            let primary = Primary(isOwner: true)
            let item = String(repeating: "x", count: 1_000)
            for number in 0..<200 { _ = primary.store.send("RPUSH", "bar", "\(number)" + item) }
            _ = primary.store.send("PEXPIREAT", "bar", "4000000000000")
            let expected = primary.store.keyspace.digest(of: Self.slot).digest
            primary.reassign(from: primary.own, to: primary.other)
            if isDisplaced { primary.reassign(from: primary.other, to: primary.own) }
            primary.follow()
            var file: [UInt8] = []
            var checksum = UInt64(0)
            primary.store.keyspace.saveOrphans(hasRoom: { _ in true }) {
                file = $0
                checksum = $1
                return true
            }
            let restored = StoreHarness()
            Self.pipe(file, to: restored)
            #expect(restored.keyspace.digest(of: Self.slot).digest == expected)
            return checksum
        }
        #expect(checksums[0] == checksums[1])
    }

    @Test(arguments: [1, 17 << 20])
    func `saved keys come back whole, and replace no newer one`(size: Int) {
        let primary = Primary(isOwner: true)
        _ = primary.store.send("SETRANGE", "bar", "\(size)", "x")
        _ = primary.store.send("PEXPIREAT", "bar", "4000000000000")
        // They are read in several steps.
        for number in 0..<100 { _ = primary.store.send("SETRANGE", "{bar}\(number)", "2000", "x") }
        let expected = primary.store.keyspace.digest(of: Self.slot).digest
        primary.reassign(from: primary.own, to: primary.other)
        primary.follow()
        let file = primary.save()
        let restored = StoreHarness()
        Self.pipe(file, to: restored)
        #expect(restored.keyspace.digest(of: Self.slot).digest == expected)

        _ = restored.send("SET", "bar", "newer")
        let newer = restored.keyspace.digest(of: Self.slot).digest
        Self.pipe(file, to: restored)
        #expect(restored.keyspace.digest(of: Self.slot).digest == newer)
    }

    private static func pipe(_ file: [UInt8], to store: borrowing StoreHarness) {
        var parser = RequestParser()
        var rest = file[...]
        while case .request(_, let size) = rest.withUnsafeBytes({ parser.next($0) }) {
            _ = store.send(raw: Array(rest.prefix(size)))
            rest.removeFirst(size)
        }
    }

    @Test(arguments: [false, true])
    func `a removed node still knows whether its keys are orphaned`(isMoved: Bool) {
        let node = Primary(isOwner: true)
        node.write()
        if isMoved {
            node.move(from: node.own, to: node.other)
        } else {
            node.reassign(from: node.own, to: node.other)
        }
        node.follow()
        #expect(node.store.keyspace.hasOrphans() == !isMoved)
        let alone = OwnedSlots(
            number: node.index + 1, cluster: ClusterID(high: 2, middle: 0, low: 0), revision: 1,
            memberSince: ClusterState.founderRaftID, slots: SlotSet(),
            generations: SlotGenerations())
        node.store.keyspace.follow(alone, at: .zero)
        _ = node.store.keyspace.dropOutdated(since: .zero, count: 9)
        #expect(node.store.keyspace.keyCount(in: Self.slot) == (isMoved ? 0 : 1))
        #expect(node.store.keyspace.hasOrphans() == !isMoved)
    }
}
