@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

/// This node's copy of the replicated state (Raft thesis 2.1), and what must change together with
/// it: its index, its events, its snapshots, and the nodes that wait for an index.
///
/// Invariant: ``state`` is the result of all entries up to ``applied``, and ``history`` ends there.
struct StateMachine: Sendable {
    /// A peer's request to confirm the entry at `index`. It waits until this node has published a
    /// view that includes the entry.
    struct Waiter: Sendable {
        let request: UInt64
        let address: NodeAddress
        let index: LogIndex
        let deadline: Instant
    }

    /// What the state says about this node. Each input reads that several times for the lease, and
    /// the searches would be its largest cost in a large cluster.
    struct OwnRecords: Equatable, Sendable {
        let node: NodeID
        /// The shard whose primary it is.
        let ledShard: Shard?
        /// The process that the log names for it.
        let boot: Boot?

        init(of node: NodeID, in state: ClusterState) {
            self.node = node
            ledShard = state.shard(ledBy: node)
            boot = state.processes[node]?.boot
        }
    }

    /// The most waiters that are kept. Further requests get no answer, so their senders report this
    /// node as lagging.
    private static let waiterLimit = 1_024

    private(set) var state: ClusterState
    private(set) var own: OwnRecords
    private(set) var applied: LogIndex
    /// Revision and hash of the topology, for other nodes, as of ``endBatch()``.
    private(set) var topologyHint = TopologyHint.none
    /// The events of recent entries; nil unless ``EngineSettings/keepsEvents`` is set.
    private(set) var history: EventHistory?
    var snapshots = SnapshotShelf()
    private var hasher = TopologyHasher()
    private var waiters: [Waiter] = []
    /// The applied index in the cluster view that was last published to other threads.
    private var published = LogIndex.zero

    /// - Parameter position: The last entry that the state includes.
    init(_ state: ClusterState, of node: NodeID, at position: LogPosition, keepsEvents: Bool) {
        self.state = state
        own = OwnRecords(of: node, in: state)
        applied = position.index
        if keepsEvents { history = EventHistory(of: state, at: position) }
    }

    // MARK: Entries

    /// - Parameter time: Dates the events of a command without a time of its own, in milliseconds
    ///   since 1970; nil if the entry may be old.
    mutating func apply(
        _ command: ClusterCommand, of entry: RaftEntry<ClusterCommand>, time: Int64?
    ) -> ApplyOutcome {
        let outcome = state.apply(command, at: entry.index.rawValue)
        own = OwnRecords(of: own.node, in: state)
        snapshots.applied(byteCount: entry.byteCount)
        advance(to: entry, time: command.time ?? time)
        return outcome
    }

    /// Advances the applied index past an entry, without changing the state.
    mutating func advance(to entry: RaftEntry<ClusterCommand>, time: Int64?) {
        precondition(entry.index == applied.next, "applying \(entry.index) after \(applied)")
        applied = entry.index
        history?.record(state, at: LogPosition(index: entry.index, term: entry.term), time: time)
    }

    /// Updates ``topologyHint``. Call this after a batch of entries, so that the hash is computed
    /// once per batch.
    mutating func endBatch() {
        topologyHint = TopologyHint(revision: state.revision, hash: hasher.hash(of: state))
    }

    /// Stops the process if a derived value differs from the one that is computed from scratch. The
    /// hash would also differ after an entry that changed the topology but not the revision.
    func checkInvariants(of node: NodeID) {
        precondition(own == OwnRecords(of: node, in: state), "the records of \(node) are outdated")
        let expected = TopologyHint(revision: state.revision, hash: state.topologyHash64)
        precondition(topologyHint == expected, "the hint is \(topologyHint), not \(expected)")
    }

    // MARK: Whole states

    /// Replaces the state with that of a received snapshot.
    mutating func install(_ whole: ClusterState, at position: LogPosition) {
        state = whole
        own = OwnRecords(of: own.node, in: state)
        applied = position.index
        history?.restart(with: whole, at: position)
        snapshots.trust()
    }

    /// Replaces a wrong state with the leader's state at the same index. The saved snapshot is
    /// marked as wrong, so that a restart does not bring the wrong state back.
    mutating func repair(with whole: ClusterState) {
        state = whole
        own = OwnRecords(of: own.node, in: state)
        history?.restart(with: whole)
        snapshots.distrust()
    }

    /// Resets everything, because this node begins a new log in the given cluster.
    mutating func restart(in cluster: ClusterID, as node: NodeID) {
        install(ClusterState(id: cluster), at: .start)
        own = OwnRecords(of: node, in: state)
        snapshots = SnapshotShelf()
        waiters = []
        published = .zero
    }

    // MARK: Waiters

    mutating func add(_ waiter: Waiter) {
        if waiters.count < Self.waiterLimit { waiters.append(waiter) }
    }

    /// Notes that a view of the present state has been published.
    mutating func viewWasMade() { published = applied }

    /// Removes and returns the waiters whose log entry is included in the published cluster view.
    /// Waiters that have timed out are dropped.
    mutating func takeSatisfied(at now: Instant) -> [Waiter] {
        var published = published
        if Mutant.unappliedChangeConfirmed.isPlanted { published = LogIndex(.max) }
        defer { waiters.removeAll { $0.index <= published || $0.deadline <= now } }
        return waiters.filter { $0.index <= published }
    }

    /// Whether a peer waits for an entry that is already applied, so that only the publication of a
    /// new cluster view is missing.
    var needsView: Bool { waiters.contains { $0.index <= applied } }
}

extension LogPosition {
    /// Before the first entry.
    static let start = LogPosition(index: .zero, term: .zero)
}
