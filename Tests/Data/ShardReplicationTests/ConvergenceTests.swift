import EmberCluster
import TestKit
import Testing

@testable import ShardReplication

/// Everything that happens to a shard, drawn from a seed; then all stores must be the same.
@Suite struct ConvergenceTests {
    private struct Run {
        let world: ShardWorld
        var primary = 0
        var since: Revision = 1
        /// A former primary that has not heard of its successor.
        var deposed: Int?

        init(seed: UInt64, in keyspace: KeyspaceKind) {
            world = ShardWorld(nodes: 3, backlog: 30_000, seed: seed)
            world.keyspace = keyspace
            for index in 0..<300 {
                world.nodes[0].send("SET", "key\(index)", "old", in: keyspace.firstDatabase)
            }
            world.lead(0, since: 1)
        }

        mutating func below(_ bound: Int) -> Int { world.generator.below(bound) }

        mutating func step() {
            switch below(1_000) {
            case 0..<5: if !world.wires.isEmpty { world.cut(world.wires[below(world.wires.count)]) }
            case 5..<8: failOver()
            case 8..<10: restartReplica()
            case 10..<13: world.nodes[primary].send("FLUSHALL")
            case 13..<30: learn()
            case 30..<150: world.pass(.milliseconds(below(50)), limit: below(30_000))
            case 150..<400:
                if !world.wires.isEmpty {
                    world.transfer(below(world.wires.count), limit: below(3_000))
                }
            default: write()
            }
        }

        private mutating func write() {
            let node = world.nodes[deposed != nil && below(3) == 0 ? deposed! : primary]
            let key = "key\(below(300))"
            let database = world.keyspace == .databases ? Database(below(3)) : nil
            let words =
                switch below(8) {
                case 0: ["DEL", key]
                case 1: ["APPEND", key, "more"]
                case 2: ["SET", key, String(repeating: "x", count: below(20_000))]
                case 3: ["PEXPIREAT", key, "\(1_800_000_000_000 + below(1_000))"]
                case 4: ["MSET", "{\(key)}1", "1", "{\(key)}2", "2"]
                case 5 where database != nil && below(10) == 0: ["FLUSHDB"]
                default: ["SET", key, "\(below(1_000))"]
                }
            node.send(words, in: database)
        }

        /// One of the others is promoted, and the old primary hears of it later.
        private mutating func failOver() {
            let next = (primary + 1 + below(2)) % 3
            guard deposed == nil, world.nodes[next].replicator.store.histories != nil else {
                return
            }
            since += 1
            deposed = primary
            primary = next
            world.lead(next, since: since, to: [0, 1, 2].filter { $0 != deposed })
        }

        mutating func learn() {
            guard let node = deposed else { return }
            deposed = nil
            world.lead(primary, since: since, to: [node])
        }

        private mutating func restartReplica() {
            let node = (primary + 1) % 3
            guard deposed == nil else { return }
            world.restart(node)
            world.lead(primary, since: since, to: [node])
        }
    }

    @Test func `a primary refuses a replica of another keyspace`() {
        let world = ShardWorld(nodes: 2)
        world.lead(0, since: 1, to: [1])
        world.keyspace = .databases
        world.lead(0, since: 1, to: [0])
        #expect(!world.converge(0, limit: .seconds(1)))
        let reason = world.nodes[1].replicator.ended.last?.end.description ?? ""
        #expect(
            reason.contains("primary uses keyspace 'databases', but the replica uses 'slots'"))
        // The replica does not wait for its next attempt once it knows the keyspace.
        world.lead(0, since: 1)
        #expect(world.nodes[1].replicator.primary != nil)
        #expect(world.converge(0))
    }

    /// The seeds from 11 on have databases.
    @Test(arguments: 1...13 as ClosedRange<UInt64>)
    func `after breaks, restarts and failovers all stores are the same`(seed: UInt64) {
        var run = Run(seed: seed, in: seed > 10 ? .databases : .slots)
        for _ in 0..<3_000 { run.step() }
        run.learn()
        #expect(run.world.converge(run.primary), "seed \(seed)")
        let nodes = run.world.nodes
        for index in 0..<3 where index != run.primary {
            #expect(nodes[run.primary].differences(from: nodes[index]) == [], "seed \(seed)")
            nodes[index].checkInvariants()
        }
    }
}
