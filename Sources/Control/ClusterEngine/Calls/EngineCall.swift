package import EmberCluster
package import RaftConsensus

/// Names one call of the service layer until it is answered.
package struct CallID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (left: CallID, right: CallID) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// A request of the service layer to the engine. Each call gets exactly one answer.
package enum EngineCall: Equatable, Sendable {
    /// Commit a change; answered once it is applied here.
    case propose(ClusterCommand)
    /// Wait until this node has applied everything that was committed when the call was made.
    case readIndex
    /// Contact the node at the address so that it and this node end up in one cluster, as
    /// `CLUSTER MEET` does.
    case meet(JoinTarget, JoinIntent)
    /// Hand leadership of the Raft group to this node, or to the voter best suited when nil;
    /// answered once it leads.
    case transferLeadership(to: NodeID?)
    /// Cancel this node's join into another cluster.
    case withdrawJoin
    /// Ask every member for the highest feature level that its binary knows.
    case surveyLevels
    /// Set the report that this node gives to peers from now on. The engine adds the zone and the
    /// time.
    case setReport(NodeReport)
    /// Ask the nodes at these addresses for their reports. They need not be members.
    case collectReports([NodeAddress])
    /// Ask the primaries of these shards, or of all that have slots.
    case query(PrimaryQuestion, of: Set<ShardID>? = nil)
    /// Wait until every member has applied the entry, for two seconds at most.
    case awaitApplied(Revision)
    /// Have another node answer the request of a client.
    case forward(ServiceRequest, within: Duration)
    /// Take a step in the recovery of a lost quorum.
    case recover(RecoveryStep)
}

/// The result of an ``EngineCall``.
package enum EngineAnswer: Equatable, Sendable {
    /// The outcome of the entry at `revision`, which is applied on this node.
    case applied(ApplyOutcome, revision: Revision)
    /// A read may proceed: this node has applied all entries up to this revision.
    case readable(Revision)
    /// This node and the given node are in one cluster now.
    case met(NodeID)
    /// The node leads now.
    case leads(NodeID, term: Term)
    case levels(LevelSurvey)
    /// One report for each address that was asked; nil where no answer has come in time.
    case reports([ReportAnswer?])
    /// The merged answers of the primaries that have answered in time.
    case primaries(PrimaryAnswer)
    /// The members that have not confirmed the entry, ascending.
    case lagging([NodeID])
    case forwarded(ForwardOutcome)
    case survivor(SurvivorReport)
}
