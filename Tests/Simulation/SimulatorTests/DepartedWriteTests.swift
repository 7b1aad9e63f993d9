import ClusterEngine
import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import Simulator

@Suite struct DepartedWriteTests {
    /// Records the texts that the first primary changes while it is cut off from its replica.
    private final class LostTexts: Checker {
        /// By key, as `DUMP` gives them.
        var payloads: [[UInt8]: [UInt8]] = [:]

        func executed(
            _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
            by node: SimNode, in world: World
        ) {
            guard node.index == 0, !world.network.isWhole, let process = node.process else {
                return
            }
            let names = ["APPEND", "DEL"].map { Array($0.utf8) }
            for command in commands where names.contains(command[0]) {
                let key = command[1]
                guard String(decoding: key, as: UTF8.self).hasSuffix("text") else { continue }
                payloads[key] = process.keyspace.dump(keySlot(key)).first { $0.key == key }?.payload
            }
        }
    }

    /// A killed primary sets its files aside. A paused one still knows which writes were lost,
    /// unless an operator has removed it.
    @Test(arguments: [Fault.Action.kill(0), .pause(0)], [false, true])
    func `a replaced primary can export the writes that its shard lacks`(
        failure: Fault.Action, isRemoved: Bool
    ) throws {
        var plan = try #require(Scenario.named("late-returns")).plan(seed: 1)
        plan.schedule.faults[plan.schedule.faults.count - 1].action = failure
        if isRemoved { plan.schedule.faults.append(Fault(at: 12_000_000_000, .remove(0))) }
        let world = World(plan: plan, seed: 1)
        let lost = LostTexts()
        world.checkers = standardCheckers() + [lost]
        world.runToEnd()
        #expect(world.violation == nil)
        #expect(world.counters.plannerSteps >= 2)
        #expect((world.nodes[0].identity?.cluster != world.nodes[1].identity?.cluster) == isRemoved)

        let disk = world.nodes[0].volume.keys
        let files = try #require(try SetAsideFiles.list(on: disk).first)
        var commands: [UInt8] = []
        let isComplete = try files.export(from: disk) { commands += $0 }
        #expect(isComplete)
        #expect(!lost.payloads.isEmpty)
        for payload in lost.payloads.values { #expect(commands.firstRange(of: payload) != nil) }
    }
}
