package import EmberCluster
package import GossipProtocol
package import RaftConsensus
package import WireCodec

/// An action that the engine requests. `NodeDriver` carries out the actions and defines their
/// order.
package enum EngineAction: Sendable {
    /// Make the write durable, in the order of the actions. Then call
    /// ``ClusterEngine/persisted(_:releasing:at:)`` with the messages that wait for the write.
    case persist(RaftWrite<ClusterCommand>)
    case message(BusMessage, to: NodeAddress)
    case datagram(GossipPacket, to: NodeAddress)
    /// Close the TCP connections to the address and drop their queued messages. The next message
    /// reconnects at once, whereas after an outage an old connection would wait for the kernel's
    /// next retransmission. The engine also closes idle connections this way.
    case renewStreams(to: NodeAddress)
    /// Save the state as a snapshot, drop the log through the index, then report
    /// ``ClusterEngine/snapshotSaved(_:dropThrough:at:)``.
    case saveSnapshot(SnapshotToInstall, dropThrough: LogIndex)
    /// Record on disk that the present log has lost votes or entries which this member had
    /// acknowledged, so that later processes do not trust the log either. The driver reports
    /// nothing back.
    case distrustLog
    /// Write the node's identity file and keep the Raft log, then call
    /// ``ClusterEngine/recorded(_:)``.
    case record(StoredIdentity)
    /// Write the node's new identity to disk, start an empty Raft log for it, then call
    /// ``ClusterEngine/adopted(_:at:)``.
    case adopt(StoredIdentity)
    /// Pause the data of this node's shard, then report
    /// ``ClusterEngine/quiesced(_:_:at:)``. A primary stops executing commands, and its clients
    /// wait. A replica takes nothing more from its primary.
    case quiesce(QuiesceRequest, as: DataPauseID)
    /// End the pause that ``quiesce(_:as:)`` has begun.
    case resume
    /// Answer the question for these slots, which this node serves. Then report
    /// ``ClusterEngine/queried(_:for:at:)``.
    case query(PrimaryQuestion, of: SlotSet, for: QueryOrigin)
    /// Have the API answer a request of another node's client, then report
    /// ``ClusterEngine/served(_:for:at:)``.
    case serve(ServiceRequest, for: QueryOrigin)
    case answer(CallID, Result<EngineAnswer, ClusterError>)
    case log(EngineEvent)
}

/// Something worth a line in the node's log.
package enum EngineEvent: Equatable, Sendable {
    case becameLeader(term: UInt64)
    case lostLeadership(term: UInt64)
    case leaderChanged(NodeID?, term: UInt64)
    case memberHealth(NodeID, from: MemberHealth, to: MemberHealth)
    case memberRestarted(NodeID, boot: Boot)
    case addressDiffers(NodeID, listed: NodeAddress, heard: NodeAddress)
    /// The member answers over TCP but not over UDP.
    case datagramsLost(NodeID, at: NodeAddress)
    /// Requests and replies for the member go through this relay now; directly if it is nil.
    case routeChanged(to: NodeID, relay: NodeAddress?)
    /// The node has a different topology at the same revision. This indicates a bug.
    case topologyDiffers(NodeID, TopologyHint)
    /// This node's topology was wrong, and is the leader's again.
    case topologyRepaired(revision: Revision)
    /// Other nodes have seen a later start of this node than its disk records, so the disk is out
    /// of date. The node asks to be readmitted to the cluster.
    case bootSuperseded(by: Boot)
    /// This node is a member of a cluster, but its log is missing or incomplete. It asks to be
    /// readmitted.
    case logMissing
    /// The snapshot from the given node was ignored, because it cannot be decoded or belongs to
    /// another cluster. The sender may run another version.
    case snapshotRefused(from: NodeID)
    /// A message came from an older process of the node than the latest known one. That process's
    /// Raft, lease and health messages are ignored.
    case outdatedPeer(NodeID, boot: Boot, known: Boot)
    /// Another running process has this node's identity, so this process must end.
    case cloneFound(Boot, at: NodeAddress)
    /// Another process has used this node's identity. This node has ordered it to end.
    case cloneRefused(Boot, at: NodeAddress)
    /// An operator has forced this node to lead, but the given node leads too, with a different
    /// log.
    case secondLeaderFound(NodeID)
    /// An operator has forced this node to lead, but the given node leads already. So this process
    /// must end.
    case otherLeaderWasFirst(NodeID)
    /// This node has stopped voting and serving for the recovery of a lost quorum.
    case recoveryPromised(attempt: UInt64)
    /// This node has taken the state of a cluster that has recovered its quorum.
    case timelineChanged(number: UInt64)
    /// This binary does not support the cluster's feature level, so this process must exit.
    case levelUnknown(FeatureLevel)
    /// The leader hands leadership on, because it is impaired or is not to vote any more.
    case handingOver(to: NodeID)
    case leaveFinished
    case applied(ClusterCommand, ApplyOutcome, index: LogIndex)
    /// An entry was applied again at startup: it was in the log before this process began.
    case replayed(ClusterCommand, ApplyOutcome, index: LogIndex)
    /// A client's change was recorded in the audit log.
    case audited(AuditRecord)
    /// The new members of the Raft group. Nodes in `leaving` vote until the change is complete.
    case configurationChange(voters: [NodeID], learners: [NodeID], leaving: [NodeID])
    /// This node is waiting to form or rejoin a cluster, and has no role yet. The text says why.
    case notFormed(String)
    case joined(ClusterID)
    case removed(from: ClusterID)
    /// This node has cancelled its join into that cluster and stays in its own.
    case joinTakenBack(ClusterID, ClusterError)
    /// Some members announce a loopback address and others do not, so no client reaches all of
    /// them.
    case hostsMixed(NodeID, NodeAddress)
    case leaseGained
    /// The slots of this node are not served any more.
    case leaseEnded(after: Duration, why: String)
    /// No leader has been known for a lease length. This node has asked these addresses for one.
    case leaderMissing(asked: [NodeAddress])
    /// The disk has no room for more log entries (true), or has room again (false).
    case storageFull(Bool)
    /// A write has been under way for so long that this node should not lead.
    case diskHangs(for: Duration)
    /// An fsync has been under way for at least so long.
    case fsyncOverdue(for: Duration)
    /// The log lists a member as impaired, or has changed that record.
    case memberImpaired(Impairment)
    /// The member has recovered, is down, or has another role.
    case impairmentEnded(NodeID)
    /// The hanging write has ended.
    case diskWritesAgain(after: Duration)
    /// A thread of the data path has not answered its probe for so long.
    case threadStuck(WatchedThread, for: Duration)
    /// No thread is stuck any more.
    case threadsRun
}
