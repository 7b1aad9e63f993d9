// The plans of runs in which nodes differ in their settings, and operators change the length of
// leases (see "Leases" in ClusterEngine/DESIGN.md) or the number of voters (see "One Raft group" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

extension Plan {
    /// In milliseconds, ascending. The shortest is too short for some of the election timeouts.
    private static let leaseLengths = [600, 1_500, 4_000]
    private static let electionTimeouts = [150, 300, 450]

    /// No process of the run holds a longer lease, unless stalls raise it.
    var longestLease: Duration {
        hasOwnSettings ? .milliseconds(Self.leaseLengths.max() ?? 0) : settings.leaseLength
    }

    /// No process of the run has a longer election timeout, unless it backs off.
    var longestElectionTimeout: Duration {
        if followsLease { return LeaseTiming(lease: longestLease).electionTimeout }
        return hasOwnSettings
            ? .milliseconds(Self.electionTimeouts.max() ?? 0) : settings.raft.electionTimeout
    }

    /// Leases are raised and lowered, and nodes are cut off just after that.
    static func ownSettings(_ random: inout SplitMix64, followsLease: Bool = false) -> Plan {
        var plan = Plan.replicated(&random)
        plan.followsLease = followsLease
        plan.hasOwnSettings = true
        plan.hasWitness = random.chance(500)
        plan.faultDuration = 16_000_000_000
        plan.addFaults([.crash, .crash, .pause, .clock], count: 2 + random.below(5), &random)
        plan.addLeaseChanges(&random)
        if random.chance(300) { plan.addUpgrade(&random) }
        return plan
    }

    /// The Raft group grows and shrinks between three and nine voters during the faults.
    static func changingVoterCount(_ random: inout SplitMix64) -> Plan {
        var plan = Plan.varied(nodeCount: 7 + random.below(4), &random)
        plan.addFaults([.partition, .pause, .crash], count: 8, &random)
        for _ in 0..<6 {
            let at = Int64(random.below(Int(plan.faultDuration)))
            let voters = random.pick(ClusterSettings.Voters.allCases)
            plan.schedule.add(Fault(at: at, .setVoters(random.below(plan.nodeCount), voters)))
        }
        return plan
    }

    private mutating func addLeaseChanges(_ random: inout SplitMix64) {
        let count = nodeCount + spareCount
        let lengths = followsLease ? [450, 450, 1_000, 1_500] : Self.leaseLengths
        for round in 0..<2 {
            var at = Int64(round) * 8_000_000_000
            for length in [Self.leaseLengths[2], random.pick(lengths)] {
                at += Int64(500 + random.below(1_500)) * 1_000_000
                schedule.add(Fault(at: at, .setLease(random.below(count), milliseconds: length)))
            }
            at += Int64(random.below(1_000)) * 1_000_000
            let alone: UInt64 = 1 << UInt64(random.below(nodeCount))
            let others = ((1 << UInt64(count)) - 1) & ~alone
            schedule.add(Fault(at: at, .split(alone, others), for: 3_500_000_000))
        }
    }

    /// All binaries are upgraded when the faults begin. An operator may raise the level later.
    private mutating func addUpgrade(_ random: inout SplitMix64) {
        startsOld = true
        if random.chance(700) {
            clients.finalizeInterval = Int64(400 + random.below(4_000)) * 1_000_000
        }
        let installs = (0..<nodeCount + spareCount).map {
            Fault(at: 0, .install($0, level: FeatureLevel.upcoming.number), for: 50_000_000)
        }
        schedule = Schedule(installs + schedule.faults)
    }

    /// The plan as the next process of the node sees it.
    func drawn(forProcessOf node: SimNode) -> Plan {
        guard hasOwnSettings else { return self }
        var plan = self
        plan.drawOwnSettings(&node.settingsRandom)
        return plan
    }

    private mutating func drawOwnSettings(_ random: inout SplitMix64) {
        settings.leaseLength = .milliseconds(random.pick(Self.leaseLengths))
        settings.raft.electionTimeout = .milliseconds(random.pick(Self.electionTimeouts))
        settings.raft.heartbeatInterval = settings.raft.electionTimeout / random.pick([3, 3, 6])
        settings.gossip.probeInterval = .milliseconds(random.pick([150, 200, 250]))
        settings.overrides = Set(TimingOverride.allCases)
        // One process in three keeps a timeout of its own, which fits every leader's heartbeats.
        if followsLease, settings.raft.electionTimeout != .milliseconds(300) {
            settings.raft.electionTimeout = RaftSettings().electionTimeout
            settings.raft.heartbeatInterval = RaftSettings().heartbeatInterval
            settings.gossip.probeInterval = GossipSettings.lan.probeInterval
            settings.overrides = []
        }
        settings.threadTimeout = .seconds(random.pick([2, 5]))
        settings.restartWait = .seconds(random.pick([0, 1, 10]))
        settings.voterControl.stabilizationTime = .seconds(random.pick([1, 10]))
        settings.voterControl.deadVoterTimeout = .seconds(random.pick([1, 5]))
        backlogByteLimit = random.pick([1, 100_000, 1 << 20])
    }
}
