import EmberCluster

/// Decides when the leader checks the voters, and tracks the nodes that must lose their vote.
/// ``VoterPlan`` decides what to do.
struct VoterController: Sendable {
    /// A node whose removal is asked for, and until when the request stands.
    private struct Leaver: Identifiable {
        let id: NodeID
        let until: Instant
    }

    private var leaving = OrderedTable<Leaver>()
    private var nextPlan = Instant.zero
    /// The latest plan; nil before the first one.
    private(set) var plan: VoterPlan?

    /// From this number of nodes on, the voters are checked only once a second while all is well.
    private static let smallClusterLimit = 20

    /// The node is to be removed, and must not have a vote by then.
    mutating func expel(_ node: NodeID, until end: Instant) {
        leaving[node] = Leaver(id: node, until: end)
        nextPlan = .zero
    }

    func isLeaving(_ node: NodeID) -> Bool { leaving[node] != nil }

    mutating func isPlanDue(at now: Instant) -> Bool {
        leaving.removeAll { $0.until <= now }
        return nextPlan <= now
    }

    /// Keeps the plan, and decides when the next one is made.
    mutating func adopt(_ plan: VoterPlan, nodeCount: Int, at now: Instant) {
        precondition(nodeCount > 0, "a plan for no nodes")
        self.plan = plan
        guard plan.step == nil, plan.waits.isEmpty, leaving.isEmpty else { return }
        let pause = nodeCount < Self.smallClusterLimit ? Duration.zero : .seconds(1)
        nextPlan = now.advanced(by: pause)
    }
}
