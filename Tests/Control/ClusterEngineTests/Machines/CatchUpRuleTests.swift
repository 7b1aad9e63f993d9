import Testing

@testable import ClusterEngine
@testable import EmberCluster

@Suite struct CatchUpRuleTests {
    enum Ending: CaseIterable { case moved, returned, sourceLost, targetLost }

    /// Two shards with `async` durability, because only that has the rule.
    private static func cache() -> VirtualCluster {
        let cluster = VirtualCluster.bootstrapped(2, seed: 1)
        cluster.expectChange(.configure(SettingsChange(\.durability, .async)))
        return cluster
    }

    @Test(arguments: Ending.allCases)
    func `an unlisted replica must have caught up since an open slot has closed`(ending: Ending)
        throws
    {
        let cluster = Self.cache()
        var state = try #require(cluster.state(0))
        let slot = try #require(HashSlot(0))
        let source = try #require(state.slots.owner(of: slot).flatMap { state.shards[$0] })
        let target = try #require(state.shards.first { $0.id != source.id }).id
        let plan = MigrationPlan([SlotMove(SlotSet(slot), from: source.id, to: target)])
        let job = Job(
            id: JobID(high: 2, low: 1), kind: .migration(plan), createdAt: 0, createdBy: "test")
        func ageLimit(at time: Int64) -> Duration? {
            CatchUpRule(
                for: target, in: state, silence: .zero, closing: nil, now: .zero, wallClock: time
            )?.ageLimit
        }
        #expect(ageLimit(at: 0) == state.settings.lagMax)
        _ = state.apply(.openSlot(job), at: 1_000)
        #expect(ageLimit(at: 0) == nil)
        if ending == .returned { _ = state.apply(.endJob(job.id, .cancelled, at: 0), at: 1_001) }
        let outcome: SlotClosing.Outcome =
            switch ending {
            case .moved: .moved(sourceSince: source.primarySince)
            case .returned: .returned(sourceSince: source.primarySince)
            case .sourceLost: .sourceLost
            case .targetLost: .targetLost
            }
        _ = state.apply(
            .closeSlot(SlotClosing(slot, opening: 1_000, outcome, at: 5_000)), at: 1_002)
        #expect(ageLimit(at: 8_000) == .seconds(2))
        #expect(ageLimit(at: 60_000) == state.settings.lagMax)
    }

    /// Its index would hide the closings that the new log has recorded at lower ones.
    @Test func `a closing is forgotten with its log`() throws {
        let slot = try #require(HashSlot(0))
        let open = OpenSlot(
            slot, opening: 1_000, job: JobID(high: 2, low: 1),
            from: ShardID(high: 1, middle: 0, low: 0), to: ShardID(high: 2, middle: 0, low: 0))
        var evidence = FailoverEvidence()
        evidence.closed(open, by: 1_001, at: .zero)
        #expect(evidence.closings.count == 2)
        evidence.forgetLog()
        #expect(evidence.closings.isEmpty)
    }

    /// The node that closes the slot has a wall clock that is an hour behind, or ahead.
    @Test(arguments: [-3_600_000, 3_600_000] as [Int64])
    func `a leader that has seen the closing needs neither wall clocks nor the job`(skew: Int64)
        throws
    {
        let cluster = Self.cache()
        let before = try #require(cluster.state(0))
        let slot = try #require(HashSlot(0))
        let source = try #require(before.slots.owner(of: slot).flatMap { before.shards[$0] })
        let target = try #require(before.shards.first { $0.id != source.id }).id
        let plan = MigrationPlan([SlotMove(SlotSet(slot), from: source.id, to: target)])
        let job = Job(
            id: JobID(high: 2, low: 1), kind: .migration(plan), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.openSlot(job)))
        let opening = try #require(cluster.state(0)?.openSlots[slot]).opening
        let outcome = SlotClosing.Outcome.moved(sourceSince: source.primarySince)
        _ = cluster.answer(
            0, .propose(.closeSlot(SlotClosing(slot, opening: opening, outcome, at: skew))))
        let engine = try #require(cluster.nodes[0].engine)
        var forgetful = engine.state
        forgetful.jobs[job.id] = nil
        for state in [engine.state, forgetful] {
            for shard in [source.id, target] {
                let closing = try #require(engine.evidence.closings[shard])
                let rule = CatchUpRule(
                    for: shard, in: state, silence: .zero, closing: closing,
                    now: closing.appliedAt.advanced(by: .seconds(3)), wallClock: 0)
                #expect(rule?.ageLimit == .seconds(2))
            }
        }
    }
}
