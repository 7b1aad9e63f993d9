package import ClusterEngine
package import EmberCluster
import GossipProtocol
package import RaftConsensus

extension ClusterService {
    /// Sets whether a node should be a Raft voter. The leader acts on the preference within
    /// moments.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` when nobody else may vote.
    package func setVoting(
        of node: NodeID, to preference: VotingPreference
    ) async throws(ClusterError) {
        guard try await stableState().nodes[node] != nil else { throw .unknownNode(node) }
        try await commit(.preferVoting(node, preference))
    }

    /// Transfers the Raft leadership, and waits until this node has heard of the new leader.
    ///
    /// - Parameter node: A voter, or nil for the one best suited.
    /// - Returns: The new leader, and the term in which it was elected.
    package func transferLeadership(
        to node: NodeID?
    ) throws(ClusterError) -> PlannedChange<(leader: NodeID, term: Term)> {
        try authorize(.operator)
        return PlannedChange { view throws(ClusterError) in
            try Self.planTransfer(to: node, in: view)
        } commit: { () throws(ClusterError) in
            try await transferOnce(to: node)
        }
    }

    private func transferOnce(
        to node: NodeID?
    ) async throws(ClusterError) -> (leader: NodeID, term: Term) {
        guard let key = context?.key else { return try await transfer(to: node) }
        // A transfer has no log entry that could carry the idempotency key. So the key is first
        // committed together with the target, so that a retry cannot choose another target. A
        // second key records the resulting term. It ends in a newline, so no client can send it.
        let resultKey = IdempotencyKey(key.text + "\n", fingerprint: key.fingerprint)
        let target: NodeID
        if let receipt, let chosen = NodeID(receipt.subject) {
            target = chosen
            if let result = view.state.receipt(for: resultKey.text), result.id > receipt.id,
                let term = UInt64(result.subject)
            {
                return (target, Term(term))
            }
        } else {
            target = try view.nextLeader(node)
            try await commit(.audit([]), as: ChangeSummary("", of: "\(target)"))
        }
        let result = try await transfer(to: target)
        // If this entry is lost, a retry merely transfers to the same leader again.
        _ = try? await with(ChangeContext(key: resultKey)).commit(
            .audit([]), as: ChangeSummary("", of: "\(result.term.rawValue)"))
        return result
    }

    private static func planTransfer(
        to node: NodeID?, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = ChangePlan(revision: view.state.revision)
        do throws(ClusterError) {
            let target = try view.nextLeader(node)
            if target != view.leader?.id { plan.steps = [.change(.transfer(to: target))] }
        } catch {
            guard case .blocked = error else { throw error }
            plan.blockers = [error]
        }
        return plan
    }

    private func transfer(
        to node: NodeID?
    ) async throws(ClusterError) -> (leader: NodeID, term: Term) {
        let former = view.leader?.id
        guard
            case .leads(let leader, let term) = try await control.call(
                .transferLeadership(to: node))
        else {
            throw .internal(
                """
                unexpected response while transferring the Raft leadership; please report this \
                bug
                """)
        }
        _ = await control.published.view(by: deadline(.seconds(5))) {
            $0.leader?.id == leader || $0.raft.term > term
        }
        if leader != former { recordChange(.transfer(to: leader)) }
        return (leader, term)
    }

    /// Returns what ``setVoting(of:to:)`` would do, for a dry run.
    package static func planVoting(
        of node: NodeID, to preference: VotingPreference, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try ChangePlan(checking: .preferVoting(node, preference), in: view)
        guard let current = view.state.nodes[node] else { throw .unknownNode(node) }
        if current.voting != preference { plan.steps = [.setVoting(node)] }
        plan.addRisk(of: .apply(.preferVoting(node, preference)), in: view)
        return plan
    }
}

extension ChangeSummary {
    static func transfer(to node: NodeID) -> ChangeSummary {
        ChangeSummary("transfer_leadership", of: "node:\(node)")
    }
}

extension ClusterView {
    /// The target of a leadership transfer: the named node, or else the live voter whose log is
    /// furthest. It throws the same errors as the leader would.
    fileprivate func nextLeader(_ named: NodeID?) throws(ClusterError) -> NodeID {
        let voters = raft.members.filter(\.isVoter).sorted { $0.match ?? .zero > $1.match ?? .zero }
            .compactMap { member in state.nodes.first { $0.raftID == member.id.rawValue }?.id }
        guard let named else {
            let others = voters.filter { $0 != leader?.id }
            if let best = others.first(where: { health(of: $0) == .alive }) { return best }
            guard others.isEmpty else {
                throw .notReady(
                    "cannot transfer the Raft leadership, because no other voter is alive")
            }
            throw .blocked(
                by: .lastNode, of: "node:\(leader?.id ?? selfID)",
                message: "there is no other voter to transfer the leadership to")
        }
        guard let record = state.nodes[named] else { throw .unknownNode(named) }
        guard voters.contains(named) else {
            throw .unsupported(
                """
                node \(named) is not a voter; promote it to a voter, and retry when the \
                promotion has finished
                """)
        }
        guard health(of: named) == .alive else {
            throw .unreachable(address: record.address.respAuthority)
        }
        return named
    }
}
