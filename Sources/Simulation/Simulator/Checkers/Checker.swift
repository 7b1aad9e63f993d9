package import ClusterEngine
package import DataPath
package import DurableLog
package import EmberCluster
package import GossipProtocol
import RaftConsensus
import ShardReplication
package import WireCodec

/// Watches a run from outside the engines. It sees everything and changes nothing. It reports a
/// violation with ``World/fail(_:_:)``, which ends the run.
///
/// Every hook has an empty default.
package protocol Checker: AnyObject {
    /// A process has recovered from its disk and is about to run.
    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World)
    /// A process is gone.
    func ended(_ node: SimNode, in world: World)
    /// A message is about to be taken in.
    func received(
        _ message: BusMessage, from peer: PeerIdentity, by node: SimNode, in world: World)
    /// A datagram is about to be taken in.
    func received(_ packet: GossipPacket, by node: SimNode, in world: World)
    /// A message could not be read, so its stream ends.
    func refused(_ error: WireError, by node: SimNode, in world: World)
    /// The node's process has died, and its witness reports that to this receiver.
    func deathReported(
        _ deathNotice: GossipPacket, to receiver: NodeAddress, byWitnessOf node: SimNode,
        in world: World)
    /// The engine wants something done; it is not done yet.
    func decided(_ action: EngineAction, by node: SimNode, in world: World)
    /// The engine has taken a turn, and its actions are carried out.
    func stepped(_ node: SimNode, in world: World)
    /// The data thread has handled an input, and its actions are carried out.
    func dataStepped(_ node: SimNode, in world: World)
    /// The gate has let a data command through to the store.
    func admitted(isWrite: Bool, by node: SimNode, in world: World)
    /// `WAIT` answers that so many replicas have the stream up to the offset.
    func waited(_ count: Int, through offset: UInt64, at node: SimNode, in world: World)
    /// A data command was executed for a client at this moment.
    func served(_ slot: HashSlot, by node: SimNode, in world: World)
    /// The node has executed commands of a client, who has got this reply, or will. They arrived at
    /// this true time. The database is nil in the keyspace `slots`.
    func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World)
    /// The node has refused commands of a client for lack of memory.
    func refusedForMemory(_ commands: [[[UInt8]]], by node: SimNode, in world: World)
    /// The node has just evicted the key. Its partition is still held.
    func evicted(_ key: [UInt8], by node: SimNode, in world: World)
    /// The node has answered the `GET` that came with a client's `WATCH`, or the transaction after
    /// it. ``executed(_:_:since:by:in:)`` follows.
    func watched(
        _ watch: ClientWatch, of client: Int, _ reply: [UInt8], by node: SimNode, in world: World)
    /// Effects of clients or of a primary have changed the node's store.
    func moved(_ node: SimNode, in world: World)
    /// The slots of this pause are at the node with all their keys. Its possible successors have
    /// them, too.
    func secured(_ pause: Revision, by node: SimNode, in world: World)
    /// A link between the node and another member of its shard has ended.
    func unlinked(_ node: SimNode, in world: World)
    /// A reply that had to wait for replicas leaves now. The node had executed the command as
    /// primary since this revision.
    func released(since revision: Revision, by node: SimNode, in world: World)
    /// A reply that waits for nobody leaves now. Its command was executed under this lease.
    func released(under lease: ReplyLease, by node: SimNode, in world: World)
    /// The node has paused its data, and reports its stream offset to the leader.
    func reported(_ report: StreamReport, by node: SimNode, in world: World)
    /// The client of a write hears that it is done. The write ended at this position of the stream.
    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World)
    /// The process is gone, and a fault is about to change its flushed key files.
    func keysWillBeDamaged(at node: SimNode, flushed: [String: Int])
    /// Something has happened to the node's subscriptions or messages.
    func observed(_ event: MessageEvent, at node: SimNode, in world: World)
    /// The node's planner proposes this step.
    func planned(_ step: Job, by node: SimNode, in world: World)
    /// The node has begun a new log. The actions of that turn are not carried out yet.
    func forced(_ force: Force, by node: SimNode, in world: World)
    /// The run is over, without a violation so far.
    func finished(in world: World)
}

extension Checker {
    package func started(
        _ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World
    ) {}
    package func ended(_ node: SimNode, in world: World) {}
    package func received(
        _ message: BusMessage, from peer: PeerIdentity, by node: SimNode, in world: World
    ) {}
    package func received(_ packet: GossipPacket, by node: SimNode, in world: World) {}
    package func refused(_ error: WireError, by node: SimNode, in world: World) {}
    package func deathReported(
        _ deathNotice: GossipPacket, to receiver: NodeAddress, byWitnessOf node: SimNode,
        in world: World
    ) {}
    package func decided(_ action: EngineAction, by node: SimNode, in world: World) {}
    package func stepped(_ node: SimNode, in world: World) {}
    package func dataStepped(_ node: SimNode, in world: World) {}
    package func admitted(isWrite: Bool, by node: SimNode, in world: World) {}
    package func waited(_ count: Int, through offset: UInt64, at node: SimNode, in world: World) {}
    package func served(_ slot: HashSlot, by node: SimNode, in world: World) {}
    package func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World
    ) {}
    package func refusedForMemory(_ commands: [[[UInt8]]], by node: SimNode, in world: World) {}
    package func evicted(_ key: [UInt8], by node: SimNode, in world: World) {}
    package func watched(
        _ watch: ClientWatch, of client: Int, _ reply: [UInt8], by node: SimNode, in world: World
    ) {}
    package func moved(_ node: SimNode, in world: World) {}
    package func secured(_ pause: Revision, by node: SimNode, in world: World) {}
    package func unlinked(_ node: SimNode, in world: World) {}
    package func released(since revision: Revision, by node: SimNode, in world: World) {}
    package func released(under lease: ReplyLease, by node: SimNode, in world: World) {}
    package func reported(_ report: StreamReport, by node: SimNode, in world: World) {}
    package func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {}
    package func keysWillBeDamaged(at node: SimNode, flushed: [String: Int]) {}
    package func observed(_ event: MessageEvent, at node: SimNode, in world: World) {}
    package func planned(_ step: Job, by node: SimNode, in world: World) {}
    package func forced(_ force: Force, by node: SimNode, in world: World) {}
    package func finished(in world: World) {}
}

/// Every checker that a run has.
package func standardCheckers() -> [any Checker] {
    [
        EngineChecker(), LeaderChecker(), ApplyChecker(), PromiseChecker(), FunctionChecker(),
        DurableCommitChecker(), LeaseChecker(), TopologyChecker(), RaftRuleChecker(),
        LogMatchingChecker(), DurabilityChecker(), GossipRuleChecker(), MembershipChecker(),
        ExactlyOnceChecker(), HistoryChecker(), FailoverChecker(), ReturnedPrimaryChecker(),
        VersionChecker(), LossRecordChecker(), ContactChecker(), FlushChecker(),
        CopyChecker(), KeyChecker(), InSyncChecker(), KeptWriteChecker(), VisibleWriteChecker(),
        FloorChecker(),
        DataPauseChecker(), WatchdogChecker(), MoveChecker(), DataDriverChecker(),
        KeyFileChecker(), WatchChecker(), MemoryChecker(), OpenSlotChecker(), FormingChecker(),
        KeyJobChecker(), MessageChecker(), ScanChecker(), AccessChecker(), FeedChecker(),
        SurveyChecker(), PlannerChecker(), MaintenanceChecker(), ArchiveChecker(),
        WindowChecker(), RestoreChecker(), ClosureChecker(), DamageChecker(), LastingFaultChecker(),
        StallChecker(), LockoutChecker(), RecoveryChecker(), ArchiveTakeoverChecker(),
    ]
}

extension World {
    /// The checker to which a client reports; nil in a run without it.
    func checker<Kind: Checker>(_: Kind.Type) -> Kind? {
        checkers.lazy.compactMap { $0 as? Kind }.first
    }
}

extension EngineAction {
    /// The entry that has changed a node's state. After a restart of everything, all nodes may find
    /// an entry in their logs that none of them has applied before.
    var change: (command: ClusterCommand, index: LogIndex)? {
        switch self {
        case .log(.applied(let command, let outcome, let index)),
            .log(.replayed(let command, let outcome, let index)):
            // The outcome of a step of the planner is its job.
            let isMade = outcome == .changed || command.step.map { outcome == .job($0.id) } == true
            return isMade ? (command, index) : nil
        default: return nil
        }
    }
}
