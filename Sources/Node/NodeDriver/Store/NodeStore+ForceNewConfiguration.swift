package import ClusterEngine
package import DurableLog
package import EmberCluster
package import RaftConsensus
package import WireCodec

/// The result of the attempt to make a stopped node the only voter of its cluster.
package enum ForcedMembership: Sendable {
    /// No node has ever started in this directory.
    case noNode
    /// The node was removed, knows no member yet, or has lost its log.
    case notAMember(NodeIdentity)
    case onlyVoterAlready(NodeIdentity)
    /// The node is now the only voter, and that is on disk. Before the change, its log named
    /// `nodes` as members, and `last` was its last entry.
    case forced(
        NodeIdentity, ForcedConfiguration<ClusterCommand>, nodes: OrderedTable<ClusterNode>,
        last: LogPosition)
}

extension NodeStore {
    /// Makes this node the only voter, for disaster recovery; see
    /// ``RecoveredState/forcingConfiguration(of:withState:)``. The node must be stopped.
    package static func forceNewConfiguration(
        on files: Files
    ) throws(LogError) -> ForcedMembership {
        guard var stored = try storedIdentity(on: files) else { return .noNode }
        let identity = stored.identity
        var (log, recovered) = try openLog(on: files, generation: identity.generation)
        let state = recovered.state(of: identity)
        guard !recovered.isLost, state.configuration.contains(identity.raftID) else {
            return .notAMember(identity)
        }
        var last = try recovered.lastState(of: identity.cluster)
        let forced = state.forcingConfiguration(of: identity.raftID) { index in
            last.assumeLostEntries(before: index.rawValue)
            return last.wireBytes
        }
        guard let forced else { return .onlyVoterAlready(identity) }
        // Forcing a configuration is the last resort, so it also discards any promise that this
        // node has made to an unfinished quorum recovery.
        if stored.promise.take() != nil { try write(stored, on: files) }
        try Mark.forced.set(identity.generation, on: files)
        log.append(forced.write)
        try log.flush()
        return .forced(identity, forced, nodes: last.nodes, last: state.lastPosition)
    }
}

extension RecoveredLog<ClusterCommand> {
    fileprivate func lastState(of cluster: ClusterID) throws(LogError) -> ClusterState {
        do {
            return try ClusterState(after: entries, from: snapshot, of: cluster)
        } catch {
            throw .unknownFormat(file: "the Raft snapshot", why: "\(error)")
        }
    }
}

extension ClusterState {
    /// Rebuilds the cluster state by applying all entries of a Raft log, including those that may
    /// never have been committed.
    ///
    /// - Parameters:
    ///   - entries: The first ones may be older than the snapshot.
    ///   - snapshot: Nil if the log has its first entry.
    package init(
        after entries: [RaftEntry<ClusterCommand>], from snapshot: SnapshotToInstall?,
        of cluster: ClusterID
    ) throws(WireError) {
        self.init(id: cluster)
        if let snapshot { self = try ClusterState(wireBytes: snapshot.bytes) }
        apply(entries.drop { $0.index <= snapshot?.point.index ?? .zero })
    }
}
