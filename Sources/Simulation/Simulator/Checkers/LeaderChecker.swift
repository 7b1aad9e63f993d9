import ClusterEngine
import EmberCluster
import RaftConsensus

/// At most one leader per term of a log, ever.
final class LeaderChecker: Checker {
    private struct Reign: Hashable {
        let log: LogName
        let term: Term
    }

    private var leaders: [Reign: RaftID] = [:]

    func stepped(_ node: SimNode, in world: World) {
        guard let summary = node.process?.summary, summary.isLeader else { return }
        let identity = summary.identity
        let reign = Reign(log: summary.log, term: summary.term)
        guard let other = leaders[reign] else {
            leaders[reign] = identity.raftID
            return
        }
        if other != identity.raftID {
            world.fail(.twoLeadersInTerm, "\(other) and \(identity.raftID) both lead \(reign.term)")
        }
    }
}

/// The engines' own invariants, every so many steps.
final class EngineChecker: Checker {
    private var steps = 0
    /// The last state that was checked, by node.
    private var checked: [Int: LogIndex] = [:]

    func stepped(_ node: SimNode, in world: World) {
        steps += 1
        guard steps % world.plan.invariantInterval == 0, let process = node.process else { return }
        process.engine.checkInvariants()
        // Members that lie can send any state.
        guard world.attacker == nil, checked[node.index] != process.engine.applied else { return }
        checked[node.index] = process.engine.applied
        process.engine.state.checkInvariants()
    }
}
