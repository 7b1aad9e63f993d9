// The parts of the engine, beyond the view, that drivers and the simulator's checkers may read.

package import EmberCluster
package import GossipProtocol
package import RaftConsensus

extension ClusterEngine {
    /// This node's identity. It changes when the node joins another cluster, is removed, or is
    /// readmitted.
    package var identity: NodeIdentity { local.identity }
    /// Identifies this run of the node's process. It is replaced by a later value when the node is
    /// readmitted to the Raft group.
    package var boot: Boot { local.boot }
    /// The address that this node announces.
    package var address: NodeAddress { local.address }
    /// Identifies this process in its proposals, so that each is applied only once.
    package var proposalClient: ProposalClient { local.proposalClient }
    /// Whether the view that the service layer reads is out of date; see ``makeView()``.
    package var isViewStale: Bool { outbox.isViewStale }
    /// Whether the log has users or tokens, also in entries that are not applied yet.
    package var knowsCredentials: Bool { (recovery.remembered ?? state).access.hasCredentials }
    /// The timeline of the applied state. Reading it from another module would copy that state.
    package var timeline: Timeline { state.timeline }
    package var raftStatus: RaftStatus { raft.status }
    package var term: Term { raft.term }
    /// Term and vote in memory. They may not be durable yet.
    package var hardState: HardState { raft.hardStateNow }
    package var isLeader: Bool { raft.isLeader }
    /// The presumed leader, known first-hand or named by others. It is nil when nothing has
    /// been heard of one for a lease length.
    package var knownLeader: RaftID? {
        if raft.isLeader { return raft.id }
        return guide.isLeaderMissing ? nil : leader
    }
    /// The version of the applied topology, as of the last complete batch of entries.
    package var topologyVersion: TopologyVersion {
        TopologyVersion(
            cluster: local.cluster, revision: stateMachine.topologyHint.revision,
            hash: stateMachine.topologyHint.hash)
    }
    package var leaderContact: Instant? { raft.lastHeardLeader }
    package var commitIndex: LogIndex { raft.commitIndex }
    package var lastIndex: LogIndex { raft.lastIndex }
    package var lastPosition: LogPosition { raft.lastPosition }
    /// Where the last durable snapshot ends.
    package var snapshotPoint: SnapshotPoint { raft.snapshotPoint }
    package var raftConfiguration: RaftConfiguration { raft.configuration }

    /// Entries in memory from `first` through `last`; those that are compacted are left out.
    package func logEntries(
        from first: LogIndex, through last: LogIndex
    ) -> [RaftEntry<ClusterCommand>] {
        raft.entries(from: first, through: last)
    }

    /// The health of a node by gossip; nil for nodes that are not listed.
    package func health(of node: NodeID) -> MemberHealth? { gossip.health(of: node) }

    /// Gossip's report on a node; nil if gossip does not know the node.
    package func gossipReport(of node: NodeID) -> MemberReport? { gossip.report(of: node) }
}
