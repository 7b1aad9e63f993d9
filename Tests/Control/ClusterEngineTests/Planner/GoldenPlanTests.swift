@testable import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import TestKit
import Testing

/// The plans for typical situations, as text. A change of the autopilot's policy shows as a diff of
/// `Tests/Control/Plans`. Run these tests with `EMBER_REWRITE=1`, and commit what you can explain.
@Suite struct GoldenPlanTests {
    @Test func repairs() throws {
        var book = PlanBook()
        book.begin("A replica dies.", "ab bc ca", spares: "ab") { $0.kill(1) }
        book.wait(seconds: 60)
        book.run()
        book.begin("A replica dies, and there is no spare.", "ab bc ca") { $0.kill(1) }
        book.wait(seconds: 60)
        book.begin("With sync, a replica dies.", "ab", spares: "cc") {
            $0.useSync()
            $0.kill(1)
        }
        book.wait(seconds: 5)
        book.begin("Two of five nodes die, in different zones.", "ab ca", spares: "b") { cluster in
            for node in [1, 2] { cluster.kill(node) }
        }
        book.wait(seconds: 60)
        book.begin("A replica stops cleanly, for the third time in a minute.", "ab", spares: "b") {
            for _ in 0..<2 {
                $0.stop(1)
                $0.wait(seconds: 20)
                $0.revive(1)
                $0.wait(seconds: 2)
            }
            $0.stop(1)
        }
        book.wait(seconds: 20)
        try book.compare(with: "repairs")
    }

    @Test func zones() throws {
        var book = PlanBook()
        book.begin("A zone with three of eight nodes is lost.", "ab bc ca", spares: "ac") {
            for node in [3, 4, 7] { $0.kill(node) }
        }
        book.wait(seconds: 60)
        book.run()
        book.then("One of its nodes comes back.") { $0.revive(3) }
        book.then("The others follow.") { for node in [4, 7] { $0.revive(node) } }
        book.wait(seconds: 60)
        book.run()
        book.wait(seconds: 240)
        book.run()
        try book.compare(with: "zones")
    }

    @Test func maintenances() throws {
        var book = PlanBook()
        book.begin("With sync, the only replica asks for a window.", "ab", spares: "ccc") {
            $0.useSync()
            $0.ask(.of(1))
        }
        book.run()
        book.then("The replica stops in its window, and the borrowed spare dies.") {
            $0.serve()
            $0.stop(1)
            $0.kill(4)
        }
        book.wait(seconds: 5)
        try book.compare(with: "maintenances")
    }

    @Test func impairments() throws {
        var book = PlanBook()
        book.begin("The replica is starved of CPU.", "ab", spares: "c") {
            $0.impair(1, .cpuStarved)
        }
        book.then("It recovers after 12 s, and the primary is starved.") {
            $0.wait(seconds: 12)
            $0.impair(1, nil)
            $0.impair(0, .cpuStarved)
        }
        book.begin("A slow disk follows the role of the primary.", "ab") {
            $0.impair(0, .diskSlow)
            $0.run()
            $0.impair(0, nil)
            $0.impair(1, .diskSlow)
        }
        book.wait(seconds: 60)
        book.begin("A replica cannot stay in sync.", "ab", spares: "bb") {
            $0.impair(1, .outOfSync)
        }
        book.wait(seconds: 60)
        book.then("Its replacement cannot either.") {
            $0.step()
            $0.impair(3, .outOfSync)
        }
        book.wait(seconds: 120)
        book.begin("All nodes are equally slow.", "ab", spares: "b") { cluster in
            for node in 0..<3 { cluster.impair(node, .cpuStarved, isWidespread: true) }
        }
        try book.compare(with: "impairments")
    }

    @Test func placement() throws {
        var book = PlanBook()
        book.begin("A shard is in one zone, and a spare is in another.", "aa bc", spares: "b")
        book.begin("A shard is in one zone, and so is the spare.", "aa bc", spares: "a")
        book.begin("Two shards are each on one host.", "aa aa") { $0.assignHosts("11 22") }
        book.run()
        book.begin("With sync, two shards are each on one host.", "aa aa") {
            $0.assignHosts("11 22")
            $0.useSync()
        }
        book.then("A spare joins on a third host.") { $0.addSpare(in: "a") }
        book.begin("All nodes are on one host.", "aa aa") { $0.assignHosts("11 11") }
        try book.compare(with: "placement")
    }

    @Test func primaries() throws {
        var book = PlanBook()
        book.begin("An operator promotes a replica.", "ab bc ca") {
            $0.promote(1)
            $0.finish()
        }
        book.wait(seconds: 300)
        book.begin("A primary crashes and comes back.", "ab bc ca") {
            $0.kill(0)
            $0.revive(0)
        }
        book.wait(seconds: 300)
        book.begin("The spec prefers zone b.", "ab ab") { $0.spec.preferredZones = ["b"] }
        book.begin("A primary is marked as leaving.", "ab", spares: "a") {
            $0.describe(0) { $0.isLeaving = true }
        }
        try book.compare(with: "primaries")
    }

    @Test func shards() throws {
        var book = PlanBook()
        book.begin("The spec asks for a third shard.", "ab ba", spares: "ab") {
            $0.spec.shardCount = 3
        }
        book.run()
        book.then("The spec goes back to two shards.") { $0.spec.shardCount = 2 }
        book.begin("The spec asks for more shards than the nodes can form.", "ab", spares: "a") {
            $0.spec.shardCount = 2
        }
        try book.compare(with: "shards")
    }
}

/// Writes down what happens to some clusters, and the plan after each event.
private struct PlanBook {
    typealias Event = (inout PlannedCluster) -> Void

    private var cluster = PlannedCluster("a", ClusterSpec(replicasPerShard: 0))
    private var lines = [
        "# Written by GoldenPlanTests. Each shard lists its primary first. A node is shown as",
        "# name(zone), or as name(zone/host) if the test has given it a host.",
    ]

    /// Starts again with a new cluster, which should have one replica for each shard.
    mutating func begin(
        _ title: String, _ shards: String, spares: String = "", _ event: Event = { _ in }
    ) {
        var spec = ClusterSpec(replicasPerShard: 1)
        spec.loadMode = .off
        cluster = PlannedCluster(shards, spares: spares, spec)
        lines += ["", String(repeating: "=", count: 80)]
        record(title, event)
    }

    mutating func then(_ title: String, _ event: Event) {
        lines.append("")
        record(title, event)
    }

    mutating func wait(seconds: Int) { then("\(seconds) s pass.") { $0.wait(seconds: seconds) } }

    mutating func run() { then("The autopilot takes its steps.") { $0.run() } }

    func compare(with name: String) throws {
        try Repository.requireCurrent(
            "Tests/Control/Plans/\(name).txt", is: lines.joined(separator: "\n") + "\n")
    }

    private mutating func record(_ title: String, _ event: Event) {
        event(&cluster)
        let plan = cluster.plan
        var rows = cluster.state.shards.sorted { $0.id.middle < $1.id.middle }.map(row)
        rows += plan.differences.map { ($0.isAdvice ? "advice" : "differs", $0.message) }
        rows += plan.steps.map { ($0.isReady ? "now" : "later", "\(text(of: $0)): \($0.reason)") }
        rows += plan.blockers.map { ("blocker", "\($0.code.rawValue): \($0.message)") }
        if plan.isConverged { rows.append(("converged", "")) }
        lines.append(title)
        for (label, text) in rows {
            let padding = String(repeating: " ", count: text.isEmpty ? 0 : 10 - label.count)
            lines.append("  \(label)\(padding)\(withNames(text))")
        }
    }

    private func row(of shard: Shard) -> (label: String, text: String) {
        let members = ([shard.primary] + shard.replicas).compactMap { cluster.state.nodes[$0] }
            .map { text(of: $0, in: shard) }.joined(separator: ", ")
        return cluster.state.isSpare(shard.primary)
            ? ("spare", members) : ("shard", "s\(shard.id.middle): \(members)")
    }

    private func text(of node: ClusterNode, in shard: Shard) -> String {
        let host = node.hostLabel.isEmpty ? "" : "/\(node.hostLabel)"
        var words = ["n\(node.id.middle)(\(node.zone)\(host))"]
        let health = cluster.view.health(of: node.id)
        if health != .alive { words.append("\(health)") }
        if cluster.state.impairments[node.id] != nil { words.append("impaired") }
        if node.id != shard.primary, !shard.isInSync(anyOf: [node.id]) { words.append("behind") }
        return words.joined(separator: " ")
    }

    private func text(of step: ClusterPlan.Step) -> String {
        switch step.job {
        case .membership(let change):
            let direction = change.action == .add ? "to" : "from"
            return "\(change.action) n\(change.node.middle) \(direction) s\(change.shard.middle)"
        case .failover(let request):
            return "hand s\(request.shard.middle) over to n\(request.successor?.middle ?? 0)"
        case .migration(let plan):
            return plan.moves.map {
                "move \($0.slots.count) slots from s\($0.source.middle) to s\($0.target.middle)"
            }.joined(separator: ", ")
        default: return "\(step.job)"
        }
    }

    /// Replaces the ids in a message by the names of this book.
    private func withNames(_ message: String) -> String {
        let nodes = cluster.state.nodes.map { ("node \($0.id.short)", "node n\($0.id.middle)") }
        let shards = cluster.state.shards.map { ("shard \($0.id.short)", "shard s\($0.id.middle)") }
        return (nodes + shards).reduce(message) { $0.replacing($1.0, with: $1.1) }
    }
}
