@_spi(Mutants) package import EmberCluster
import RaftConsensus

/// Says whether a quorum may be recovered, and by which node (see
/// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md). It is a pure function of
/// the members' reports. Dry runs and real requests both use it.
package enum QuorumRecoveryPlan: Equatable, Sendable {
    /// The survivor with the newest log becomes the only voter.
    case recover(by: NodeID)
    /// This node will recover the quorum, but must wait until no running node has recently heard
    /// from a leader, or from a node that has been through a later recovery.
    case waitForLeaderSilence(then: NodeID)
    /// An earlier request for the same nodes has recovered the quorum.
    case done(Job)
    case refuse([Blocker])

    /// - Parameters:
    ///   - state: The state of the node that coordinates the recovery.
    ///   - reports: The reports of all members that have answered, including those named as lost.
    package init(
        for request: QuorumRecoveryRequest, in state: ClusterState,
        reports: [NodeID: SurvivorReport]
    ) {
        let cluster = "cluster:\(state.id)"
        let candidates = reports.keys.sorted().filter { reports[$0]?.member != nil }
        var chosen = candidates.max { reports[$0]!.isOlder(than: reports[$1]!) }
        if Mutant.olderSurvivorChosen.isPlanted { chosen = candidates.first }
        guard let chosen, let newest = reports[chosen] else {
            let message = """
                no running node can offer its Raft log; start a node whose disk is intact, or \
                wait ten seconds if one has just started
                """
            self = .refuse([Blocker(code: .noCandidate, subject: cluster, message: message)])
            return
        }
        // Wait if a node has heard from a cluster that has already recovered. The reports then come
        // from lost nodes that have just returned, and if they recovered too, their outdated log
        // would replace that of the running cluster.
        guard !reports.values.contains(where: \.hearsSuccessor) else {
            self = .waitForLeaderSilence(then: chosen)
            return
        }
        let hasQuorum = newest.configuration.hasQuorum(of: reports.values.compactMap(\.member))
        // Let an interrupted recovery finish even if the lost voters have returned meanwhile. The
        // nodes that have promised to take part in it neither vote nor serve until a recovery
        // completes.
        var isInterrupted = reports.values.contains { $0.promise != nil }
        if Mutant.livingQuorumOverruled.isPlanted { isInterrupted = true }
        if hasQuorum, !isInterrupted {
            let message = "most voters are running, so the cluster can elect a leader by itself"
            self =
                state.lastRecovery(for: request).map(Self.done)
                ?? .refuse([Blocker(code: .hasQuorum, subject: cluster, message: message)])
            return
        }
        let members = Set(newest.nodes + state.nodes.map(\.id)).sorted()
        let blockers = members.compactMap {
            state.blocker(
                for: $0, isNamed: request.lostNodes.contains($0), answers: reports[$0] != nil)
        }
        if !blockers.isEmpty {
            self = .refuse(blockers)
        } else if !hasQuorum, reports.values.contains(where: \.hearsLeader) {
            self = .waitForLeaderSilence(then: chosen)
        } else {
            self = .recover(by: chosen)
        }
    }
}

extension SurvivorReport {
    /// Whether this log is less up to date, as in Raft's elections (section 5.4.1). The newest log
    /// has every entry that a survivor knows to be committed.
    fileprivate func isOlder(than other: SurvivorReport) -> Bool {
        (last.term, last.index) < (other.last.term, other.last.index)
    }
}

extension RaftConfiguration {
    fileprivate func hasQuorum(of members: [RaftID]) -> Bool {
        func isMajority(of voters: [RaftID]) -> Bool {
            voters.count(where: members.contains) * 2 > voters.count
        }
        return isMajority(of: voters) && (!isJoint || isMajority(of: outgoingVoters))
    }
}

extension ClusterState {
    /// The latest quorum recovery if it was for the same lost nodes; otherwise nil.
    fileprivate func lastRecovery(for request: QuorumRecoveryRequest) -> Job? {
        let last = jobs.last { if case .quorumRecovery = $0.kind { true } else { false } }
        return last?.kind == .quorumRecovery(request) ? last : nil
    }

    /// A blocker if the node is silent but not named as lost, or answers although it is named. A
    /// silent node that still runs could elect another leader with the lost nodes, so the operator
    /// must confirm that each silent node is stopped.
    fileprivate func blocker(for node: NodeID, isNamed: Bool, answers: Bool) -> Blocker? {
        guard isNamed == answers else { return nil }
        if Mutant.silentSurvivorIgnored.isPlanted, !answers { return nil }
        let name = "node \(node.short)" + (nodes[node].map { " at \($0.address.resp)" } ?? "")
        if answers {
            return Blocker(
                code: .nodeRunning, subject: "node:\(node)",
                message: "\(name) is named as lost, but it is running; leave it out, or stop it")
        }
        let advice =
            nodes[node] == nil
            ? "this node does not know it yet, so send the request to another survivor"
            : "start it, or make sure that it is stopped and name it as lost"
        return Blocker(
            code: .nodeNotNamed, subject: "node:\(node)",
            message: "\(name) does not respond; \(advice)")
    }
}
