// The scenarios of commands, and of slots that move while clients use them.

import ClusterEngine
import EmberCluster
import Keyspace

extension Scenario {
    static let commands: [Scenario] = [
        Scenario("slot-moves", "slots move with their keys while others fail") {
            .moving(&$0) { $0.addSlotMoves(count: $1, &$2) }
        },
        Scenario("migrations", "slots move in ranges, and jobs are cancelled") {
            .moving(&$0) { $0.addMigrations(count: $1, &$2) }
        },
        Scenario("migration-steps", "each party of a migration dies at each of its steps") {
            random in
            var plan = Plan.replicated(&random)
            plan.addAmbushes(on: MoveParty.processes, at: MoveStep.allCases, &random)
            plan.hasWitness = random.chance(700)
            return plan
        },
        Scenario("busy-copies", "keys change in every way while they are copied") {
            .busyCopies(&$0)
        },
        Scenario("collections", "values of all types change while they are copied") {
            var plan = Plan.busyCopies(&$0)
            plan.workload.flushShare = $0.pick([0, 3])
            plan.workload.collectionShare = 850
            plan.workload.blockingShare = $0.pick([0, 200])
            return plan
        },
        Scenario("scripts", "scripts meet copies, moves, open slots and their limit") {
            var plan = $0.chance(300) ? Plan.openingSlots(&$0) : .busyCopies(&$0)
            plan.workload.flushShare = $0.pick([0, 3])
            plan.workload.collectionShare = $0.pick([0, 700])
            plan.workload.blockingShare = $0.pick([0, 100])
            plan.workload.scriptShare = 600
            return plan
        },
        Scenario("full-memory", "clients and moves meet the memory limits of nodes") {
            .fullMemory(&$0)
        },
        Scenario("full-caches", "nodes evict for clients and for moves") { random in
            var plan = Plan.fullMemory(&random)
            plan.workload.evictionPolicy = random.pick(EvictionPolicy.allCases.filter(\.evicts))
            return plan
        },
        Scenario("open-slots", "keys move one by one, and clients follow by ASK") {
            .openingSlots(&$0)
        },
        Scenario("key-jobs", "keys are deleted by pattern while primaries fail") {
            .keyJobs(&$0)
        },
        Scenario("messages", "clients subscribe and publish while nodes join and fail") {
            .messages(&$0)
        },
        Scenario("scans", "all keys are listed while they move and primaries fail") {
            .scanning(&$0)
        },
        Scenario("surveys", "nodes ask each other for reports while they fail") {
            .surveying(&$0)
        },
        Scenario("blackouts", "all machines lose power while slots change hands") { random in
            var plan = Plan.replicated(&random)
            plan.keepingShare = 1_000
            plan.addAmbushes(on: [.everybody], at: [.complete, .moved, .moved, .moved], &random)
            return plan
        },
    ]
}

extension Plan {
    /// Slots change hands, and primaries, while nodes and the network fail.
    fileprivate static func moving(
        _ random: inout SplitMix64, _ addMoves: (inout Plan, Int, inout SplitMix64) -> Void
    ) -> Plan {
        var plan = Plan.replicated(&random)
        addMoves(&plan, 4 + random.below(30), &random)
        plan.addFaults(
            [.crash, .pause, .partition, .network, .clock], count: random.below(8), &random)
        if random.chance(500) { plan.addHandovers(&random) }
        plan.hasWitness = random.chance(700)
        plan.workload = Workload(drawnBy: &random)
        return plan
    }

    /// Slow copies of all kinds meet every kind of request.
    fileprivate static func busyCopies(_ random: inout SplitMix64) -> Plan {
        var plan = moving(&random) { $0.addMigrations(count: 10 + $1, &$2) }
        plan.clients.thinkTime = 15_000_000
        plan.connectionRoom = random.pick([300, 2_000])
        plan.workload.flushShare = random.pick([5, 30])
        plan.workload.multiKeyShare = 150
        plan.workload.watchShare = 100
        plan.workload.expiryShare = 200
        plan.workload.largeValueShare = 300
        plan.workload.migrationRate = random.pick([5_000, 20_000])
        return plan
    }

    /// Clients and moves fill nodes with limits of their own.
    fileprivate static func fullMemory(_ random: inout SplitMix64) -> Plan {
        var plan = moving(&random) { $0.addMigrations(count: 10 + $1, &$2) }
        plan.connectionRoom = max(plan.connectionRoom, 20_000)
        plan.workload.migrationRate = 200_000
        plan.workload.memoryByteLimit = random.pick([20_000, 150_000])
        return plan
    }
}
