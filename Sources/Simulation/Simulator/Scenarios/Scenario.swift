import EmberCluster

/// A family of runs: what the cluster is, and what goes wrong, drawn from the seed.
package struct Scenario: Sendable {
    package let name: String
    /// One line for `ember-sim scenarios`.
    package let summary: String
    let draw: @Sendable (inout SplitMix64) -> Plan

    init(
        _ name: String, _ summary: String, draw: @escaping @Sendable (inout SplitMix64) -> Plan
    ) {
        self.name = name
        self.summary = summary
        self.draw = draw
    }

    /// The plan of one seed, with its schedule.
    package func plan(seed: UInt64) -> Plan {
        var random = RandomStreams(seed: seed).stream("plan of \(name)")
        return draw(&random)
    }

    package static func named(_ name: String) -> Scenario? { all.first { $0.name == name } }

    package static let all: [Scenario] = controlPlane + replication + commands + operations
}
