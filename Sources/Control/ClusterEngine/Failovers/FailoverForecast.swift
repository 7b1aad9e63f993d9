package import EmberCluster
import WireCodec

/// The result that an unplanned failover of a shard would have now, as far as it is known
/// without asking its members.
///
/// It runs ``FailoverPlan`` on reports that are inferred from the log and from gossip: a process
/// that the log lists as in sync has all data, and another process of the same node may lack some.
/// Only the members know their real offsets, so all in-sync replicas are given the same one.
package struct FailoverForecast: Hashable, Sendable {
    /// The replicas, best first.
    package let candidates: [FailoverCandidate]
    /// The replica that would become the primary; nil if none would.
    package let successor: NodeID?

    /// - Parameters:
    ///   - named: The operator wants this node; nil for any.
    ///   - mode: An unsafe failover ignores promotion rules and missing data.
    ///   - present: The processes of the replicas that answer.
    package init(
        of shard: Shard, naming named: NodeID? = nil, mode: FailoverAccount.Mode = .forced,
        among present: [NodeID: Boot], in state: ClusterState
    ) {
        func isInSync(_ replica: NodeID) -> Bool {
            shard.inSync.contains { $0.node == replica && $0.boot == present[replica] }
        }
        var answers: [NodeID: FailoverPlan.Answer] = [:]
        for replica in shard.replicas {
            guard let boot = present[replica] else { continue }
            let isWhole = isInSync(replica)
            let position = StreamPosition(history: shard.primarySince, offset: isWhole ? 1 : 0)
            answers[replica] = FailoverPlan.Answer(
                process: NodeProcess(id: replica, boot: boot, place: .unknown),
                report: StreamReport(
                    position: position, isComplete: true, isRecovered: !isWhole))
        }
        let plan = FailoverPlan(
            FailoverPlan.Situation(
                shard: shard, mode: mode, named: named, answers: answers, hasReturned: false,
                isLate: false, isRequested: mode == .unsafe, nodes: state.nodes,
                ranks: state.successorRanks(in: shard)))
        successor = plan.successor?.process.id
        candidates = plan.candidates.map { candidate in
            let isDoubtful = candidate.verdict == .fit && !isInSync(candidate.node)
            return FailoverCandidate(
                node: candidate.node, position: nil,
                verdict: isDoubtful ? .restarted : candidate.verdict)
        }
    }
}
