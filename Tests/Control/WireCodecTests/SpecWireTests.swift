import EmberCluster
import Testing
import WireCodec
import WireSpecimens

/// The forms of the spec and of the planner's steps.
@Suite struct SpecWireTests {
    private let node = NodeID(high: 1, middle: 2, low: 3)
    private let shard = ShardID(high: 4, middle: 5, low: 6)
    private let spec = ClusterSpec(shardCount: 3, replicasPerShard: 1)

    private func job(_ kind: Job.Kind, for purpose: Job.Purpose? = nil) -> Job {
        var job = Job(id: JobID(high: 1, low: 2), kind: kind, createdAt: 3, createdBy: "test")
        job.purpose = purpose
        return job
    }

    private func state(
        nodes: [ClusterNode] = [], tombstones: [Tombstone] = [],
        jobs: [Job] = []
    ) -> ClusterState {
        ClusterState(
            id: ClusterID(high: 1, middle: 2, low: 3), revision: 1, featureLevel: .highest,
            nodes: nodes, shards: [], slots: SlotMap(), quarantine: [], tombstones: tombstones,
            jobs: jobs, seal: nil)
    }

    /// Each has one thing that came with the planner.
    private var plannerStates: [ClusterState] {
        let plain = state()
        var specified = plain
        var removed = plain
        var paused = plain
        specified.automation.spec = spec
        removed.automation.specRevision = 1
        paused.automation.pauses[.autopilot] = AutomationPause(
            .autopilot, reason: "r", createdBy: "test", createdAt: 1, expiresAt: 2)
        let member = ClusterNode(id: node, address: .none, shard: shard)
        var labelled = member
        var leaving = member
        labelled.hostLabel = "a"
        leaving.isLeaving = true
        var tombstone = Tombstone(id: node, revision: 1)
        tombstone.mayReturn = true
        return [
            specified, removed, paused, state(nodes: [labelled]),
            state(nodes: [leaving]), state(tombstones: [tombstone]),
            state(jobs: [job(.plan(PlanRequest(specRevision: 1)))]),
            state(jobs: [job(.membership(MemberChange(.add, node, shard: shard)))]),
            state(
                jobs: [job(.migration(MigrationPlan([])), for: .step(.load, reason: "r"))]),
        ]
    }

    @Test func `a spec and the requests keep their bytes`() {
        var spec = spec
        spec.preferredZones = ["b", "a"]
        let fields: [[UInt8]] = [
            [1, 3], [1], [0], [2, 1, 98, 1, 97], [224, 212, 3], [128, 221, 219, 1], [0], [10],
            [224, 167, 18], [2, 2, 1], [0],
        ]
        #expect(spec.wireBytes == Array(fields.joined()))
        #expect(Job.Kind.plan(PlanRequest(specRevision: 9)).wireBytes == [13, 1, 0, 0, 0, 9])
        let change: [[UInt8]] = [[12, 42, 0, 0, 0, 2], node.wireBytes, shard.wireBytes, [0]]
        #expect(
            Job.Kind.membership(MemberChange(.remove, node, shard: shard)).wireBytes
                == Array(change.joined()))
        #expect(Job.Purpose.step(.shards, reason: "a").wireBytes == [4, 2, 1, 97])
    }

    @Test func `a condition can be about the spec`() throws {
        let cluster = ClusterID(high: 1, middle: 2, low: 3)
        let condition = Precondition(cluster: cluster, subject: .spec, revisions: [9])
        #expect(condition.wireBytes.last == 7)
        #expect(try Precondition(wireBytes: condition.wireBytes) == condition)
    }

    @Test func `a spec out of its ranges is not read`() {
        let changes: [(inout ClusterSpec) -> Void] = [
            { $0.shardCount = 0 }, { $0.shardCount = -1 }, { $0.replicasPerShard = -1 },
            { $0.repairWait = .milliseconds(999) }, { $0.holdTime = .seconds(604_801) },
            { $0.thresholdPercent = 1 }, { $0.loadWindow = .seconds(-5) },
            { $0.preferredZones = ["a", "a"] }, { $0.preferredZones = [""] },
            { $0.preferredZones = (0...ClusterSpec.preferredZoneLimit).map { "\($0)" } },
        ]
        for change in changes {
            var spec = spec
            change(&spec)
            #expect(throws: WireError.self, "\(spec)") { try spec.readableWireBytes() }
        }
    }

    @Test func `the new fields of a record are written only if they say something`() throws {
        var draw = Draw(seed: 2)
        let member = draw.clusterNode().wireBytes
        #expect(throws: WireError.self) { try ClusterNode(wireBytes: member + [1, 0, 0, 0, 0]) }
        #expect(try ClusterNode(wireBytes: member + [0, 0, 0, 0, 1]).isLeaving)
        #expect(try ClusterNode(wireBytes: member + [0, 0, 0, 1, 97, 0]).hostLabel == "a")
        let unlabelled = member + [0, 0, 0, 0, 0]
        #expect(throws: WireError.self) { try ClusterNode(wireBytes: unlabelled + [0, 0, 0, 0]) }
        let sentinel = try ClusterNode(wireBytes: unlabelled + [0, 0, 1, 1])
        #expect(sentinel.sentinelPorts == SentinelPorts(plain: nil, tls: 257))
        #expect(sentinel.wireBytes == unlabelled + [0, 0, 1, 1])

        let tombstone = Tombstone(id: node, revision: 9).wireBytes
        #expect(tombstone == node.wireBytes + [9, 0])
        #expect(throws: WireError.self) { try Tombstone(wireBytes: tombstone + [0]) }
        #expect(try Tombstone(wireBytes: tombstone + [1]).mayReturn)
        #expect(throws: WireError.self) { try Tombstone(wireBytes: tombstone + [1, 0, 0, 0, 0]) }
        let marked = try Tombstone(wireBytes: tombstone + [1, 1, 1, 2, 1, 97])
        #expect(marked.preferences.isLeaving && marked.preferences.promotion.rawValue == 1)
        #expect(marked.preferences.voting == .never && marked.preferences.fixedZone == "a")
        #expect(marked.wireBytes == tombstone + [1, 1, 1, 2, 1, 97])

        #expect(NodeDescription(zone: "a").wireBytes == [0, 1, 1, 97])
        #expect(throws: WireError.self) { try NodeDescription(wireBytes: [0, 0, 0, 0]) }
        #expect(try NodeDescription(wireBytes: [0, 0, 1, 0, 0]).host == "")
        #expect(try NodeDescription(wireBytes: [0, 0, 0, 1, 0]).isLeaving == false)
        let closing: [UInt8] = [0, 0, 0, 0, 1, 0, 0, 0, 0, 0]
        #expect(try NodeDescription(wireBytes: closing).sentinelPorts == .closed)
        #expect(try NodeDescription(wireBytes: closing).wireBytes == closing)
        #expect(throws: WireError.self) { try NodeDescription(wireBytes: [0, 0, 0, 0, 0, 0]) }
    }

    @Test func `a snapshot has the revision of a spec that was removed`() throws {
        var state = self.state()
        let plain = state.wireBytes
        #expect(plain.last == 0, "no optional section")
        let empty: [UInt8] = plain.dropLast() + [1, 27, 2, 0, 0, 0, 0, 0]
        #expect(throws: WireError.self) { try ClusterState(wireBytes: empty) }
        _ = state.apply(.automate(.specify(spec)), at: 2)
        #expect(try ClusterState(wireBytes: state.wireBytes).automation.spec == spec)
        _ = state.apply(.automate(.specify(nil)), at: 3)
        #expect(state.wireBytes.suffix(8) == [1, 27, 2, 0, 0, 0, 3, 0])
        #expect(try ClusterState(wireBytes: state.wireBytes).automation.specRevision == 3)
    }

    @Test func `a step's reason is cut to what the log takes`() throws {
        let long = "a" + String(repeating: "ä", count: 5_000)
        let cut = Job.Purpose.step(.load, because: long)
        #expect(cut == .step(.load, reason: String(long.prefix(128))))
        #expect(try Job.Purpose(wireBytes: cut.wireBytes) == cut)
        #expect(throws: WireError.self) {
            try Job.Purpose.step(.load, reason: String(long.prefix(129))).readableWireBytes()
        }
    }

    @Test func `a state keeps the records of the planner`() throws {
        for new in plannerStates {
            #expect(try ClusterState(wireBytes: new.wireBytes) == new)
        }
    }
}
