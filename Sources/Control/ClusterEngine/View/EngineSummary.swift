package import EmberCluster
import GossipProtocol
package import RaftConsensus

/// A snapshot of the engine's key values, which the node's event loop and the tests' invariant
/// checks read after every input.
package struct EngineSummary: Sendable {
    package let identity: NodeIdentity
    package let timeline: Timeline
    /// Whether the recovery of a quorum keeps this node from voting and serving.
    package let isFenced: Bool
    package let isLeader: Bool
    package let term: Term
    package let commitIndex: LogIndex
    package let applied: LogIndex
    package let raftConfiguration: RaftConfiguration
    /// How often gossip has noticed that the process was stopped.
    package let stalls: UInt64
    package let nodeCount: Int
    /// The revision of the applied state. The next two fields also describe that state.
    package let revision: Revision
    package let isSealed: Bool
    package let hasTombstones: Bool
    /// Whether this process sends nothing yet, because it is still checking that no other process
    /// has its node id.
    package let isSilent: Bool
    /// Until when the data path may serve; zero without a lease.
    package let leaseDeadline: Instant
    /// The automatically raised lease length; nil while `lease_ms` is in force.
    package let raisedLease: Duration?
    /// The election timeout, including its back-off.
    package let electionTimeout: Duration
    /// When the engine needs its next tick at the latest.
    package let nextDeadline: Instant
}

extension ClusterEngine {
    /// Collects the summary. The method is `mutating` although it changes nothing, because each
    /// non-mutating call on an engine that is stored in a class would copy the whole engine.
    package mutating func summary() -> EngineSummary {
        EngineSummary(
            identity: local.identity, timeline: state.timeline, isFenced: isFenced,
            isLeader: isLeader, term: term, commitIndex: commitIndex,
            applied: applied, raftConfiguration: raftConfiguration,
            stalls: gossip.counters.stalls, nodeCount: state.nodes.count, revision: state.revision,
            isSealed: state.seal != nil, hasTombstones: !state.tombstones.isEmpty,
            isSilent: isSilent,
            leaseDeadline: leaseDeadline, raisedLease: state.settings.raisedLease,
            electionTimeout: raft.effectiveElectionTimeout, nextDeadline: nextDeadline)
    }
}
