import EmberCluster
import Testing
import WireCodec

@testable import Simulator

/// Tests of the checks themselves. Sweeps apply them to the product.
@Suite struct LastingFaultTests {
    private static let second: Int64 = 1_000_000_000

    /// The primary n0, the spare n1 and the replica n2.
    private func smallPlan() throws -> Plan {
        let scenario = try #require(Scenario.named("lasting-faults"))
        let plans = (1...50).map { scenario.plan(seed: $0) }
        return try #require(plans.first { $0.spareCount == 2 && $0.replicaCount == 1 })
    }

    @Test(arguments: [
        ("slowwrites n0 100000", Rule.sickPrimaryKept), ("fillkeys n2 0", Rule.sickReplicaKept),
    ])
    func `a sick member that a paused autopilot keeps breaks a rule`(fault: String, rule: Rule)
        throws
    {
        var plan = try smallPlan()
        plan.keepingShare = 1_000
        plan.promisingShare = 0
        plan.schedule = try #require(Schedule.parse("0 request pause 600000\n1 \(fault)").schedule)
        let world = World(plan: plan, seed: 1)
        world.checkers = [LastingFaultChecker()]
        world.runToEnd()
        #expect(world.violation?.rule == rule, "\(world.violation?.message ?? "")")
    }

    @Test(arguments: [
        ("starve", 25, Rule.sickPrimaryKept), ("restart", 0, Rule.stoppingReplicaKept),
        ("maintain", 14, Rule.writableShardRefuses),
    ])
    func `a second fault that a paused autopilot ignores breaks a rule`(
        fault: String, pausedAt: Int64, rule: Rule
    ) throws {
        let scenario = try #require(Scenario.named("second-faults"))
        let seeds = (1...50 as ClosedRange<UInt64>).filter {
            scenario.plan(seed: $0).schedule.text.contains(fault)
        }
        // Only some seeds draw a shard that refuses writes without a replica.
        let isBroken = seeds.contains { seed in
            var plan = scenario.plan(seed: seed)
            plan.schedule.add(Fault(at: pausedAt * Self.second, .request(.pause, 600_000)))
            let world = World(plan: plan, seed: seed)
            world.checkers = [LastingFaultChecker()]
            world.runToEnd()
            return world.violation?.rule == rule
        }
        #expect(isBroken)
    }

    private final class RelayBlocker: Attacker {
        func frames(replacing frame: [UInt8]) -> [[UInt8]] {
            let body = Array(frame.dropFirst(BusFrame.headerByteCount))
            if case .relay? = try? BusMessage(wireBytes: body) { return [] }
            return [frame]
        }

        func datagrams(replacing datagram: [UInt8]) -> [[UInt8]] { [datagram] }
    }

    @Test(arguments: [true, false])
    func `a shard that is cut off from the leader needs relays`(hasRelays: Bool) throws {
        let scenario = try #require(Scenario.named("cut-links"))
        let plans = (1...50).map { scenario.plan(seed: $0) }
        // The primary n0 has the replica n3, and n2 is a spare.
        var plan = try #require(plans.first { $0.nodeCount == 2 && $0.spareCount == 3 })
        let faults = "1 transfer n2\n2 split n2 n0\n2 split n2 n3"
        plan.schedule = try #require(Schedule.parse(faults).schedule)
        plan.faultDuration = 12 * Self.second
        let world = World(plan: plan, seed: 1)
        world.checkers = [LastingFaultChecker()]
        if !hasRelays { world.attacker = RelayBlocker() }
        world.runToEnd()
        let expected: Rule? = hasRelays ? nil : Rule.reachableShardRefuses
        #expect(world.violation?.rule == expected)
    }

    /// A run whose shard has acknowledged its first write after so many seconds.
    private func world(voters: Int = 3, copies: Int = 2, servedAfter: Int64 = 2) throws -> World {
        let slot = try #require(HashSlot(0))
        let range = try #require(SlotRange(start: 0, end: 0))
        var record = ServiceRecord()
        record.add(ShardID(high: 0, middle: 0, low: 1), slots: SlotSet([range]), at: 0)
        record.noteWrite(to: slot, at: servedAfter * Self.second)
        record.shards[0].copyCount = copies
        record.voterCount = voters
        let world = World(plan: Plan(nodeCount: 1), seed: 1)
        world.autopilotRun.service = record
        return world
    }

    @Test func `fewer voters, fewer copies, or over 5 s more of outage are risk`() throws {
        let baseline = try world()
        let runs = try [
            world(voters: 1), world(copies: 1), world(servedAfter: 8), world(servedAfter: 7),
        ]
        for run in runs { run.expectNoRisk(comparedWith: baseline) }
        let expected: [Rule?] = [
            .autopilotLosesVoters, .autopilotLosesCopies, .autopilotProlongsOutage, nil,
        ]
        #expect(runs.map { $0.violation?.rule } == expected)
    }
}
