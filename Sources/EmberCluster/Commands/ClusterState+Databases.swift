// The log's rules for the keyspace `databases` (see "Databases" in Keyspace/DESIGN.md). One entry
// chooses it and gives all slots to one shard. No later entry takes a slot from that shard, or
// changes the keyspace.

extension ClusterState {
    /// Whether the cluster is in ``KeyspaceKind/databases``. One shard has all slots then.
    package var hasDatabases: Bool { settings.keyspace == .databases }

    /// Whether a slot has or had an owner. Until then no node has keys of this cluster.
    package var hasHadSlots: Bool { slots.assignedCount > 0 || !generations.runs.isEmpty }

    /// Returns advice that mentions a `CLUSTER` command, for an error message. It is empty in the
    /// keyspace `databases`, where that advice does not apply.
    package func clusterAdvice(_ text: String) -> String { hasDatabases ? "" : text }

    /// Returns an error if the cluster cannot be formed with this kind of keyspace (hash slots or
    /// numbered databases). Nil if it can, or already was.
    package func refusal(ofChoosing keyspace: KeyspaceKind) -> ClusterError? {
        guard keyspace != settings.keyspace else { return nil }
        guard !hasHadSlots else { return .fixedKeyspace(settings.keyspace) }
        return automation.spec?.refusalInDatabases
    }

    /// Forms a cluster with numbered databases: puts the members into one shard, gives it all
    /// slots, and sets the keyspace.
    mutating func layOutDatabases(_ members: [NodeID], _ index: Revision) -> ApplyOutcome {
        guard !hasDatabases else { return .unchanged }
        if let refusal = refusal(ofChoosing: .databases) { return .refused(refusal) }
        let outcome = layOut([members], index)
        guard outcome == .changed, slots.isComplete else { return outcome }
        settings.keyspace = .databases
        settings.revision = index
        return .changed
    }

    /// Why a cluster with databases does not take the entry; nil if it does.
    func refusal(inDatabases command: ClusterCommand) -> ClusterError? {
        switch command {
        case .assignSlots, .unassignSlots, .openSlot: return .oneShard
        case .createJob(let job):
            // Allow a migration that moves no slots, which is how a replica or a spare is drained.
            guard case .migration(let plan) = job.kind else { return nil }
            return plan.moves.isEmpty ? nil : .oneShard
        case .automate(.specify(let spec)): return spec?.refusalInDatabases
        case .admitNode(let admission):
            return admission.slots.isEmpty ? nil : .joinsDatabases
        // A join would bring the slots into the other cluster, but not the keyspace setting.
        case .seal: return .joinsDatabases
        default: return nil
        }
    }

    /// Returns an error if the changed settings have a keyspace or a number of databases that this
    /// cluster cannot switch to.
    func refusal(ofKeyspaceIn changed: ClusterSettings) -> ClusterError? {
        guard changed.keyspace == settings.keyspace else {
            return hasHadSlots
                ? .fixedKeyspace(settings.keyspace)
                : .unsupported(
                    """
                    the keyspace can only be chosen with 'emberctl cluster create' (POST \
                    /v1/cluster/bootstrap)
                    """
                )
        }
        guard hasHadSlots, changed.databaseCount != settings.databaseCount else { return nil }
        guard hasDatabases else {
            return .invalidArgument(
                pointer: "/databases",
                message: """
                    the number of databases cannot be changed in a sharded cluster, which has only \
                    database 0
                    """)
        }
        guard changed.databaseCount < settings.databaseCount else { return nil }
        return .invalidArgument(
            pointer: "/databases",
            message: """
                the number of databases cannot be lowered from \(settings.databaseCount), because \
                the removed databases might contain keys
                """)
    }
}

extension ClusterSpec {
    /// Why a cluster with databases cannot have this spec; nil if it can.
    fileprivate var refusalInDatabases: ClusterError? {
        if let shardCount, shardCount > 1 { return .oneShard }
        guard loadMode == .auto else { return nil }
        return .unsupported(
            """
            load balancing is not available with keyspace 'databases', which has only one shard; \
            set modes.load in the spec to off
            """)
    }
}

extension ClusterError {
    /// The error for any request to move slots in a cluster with numbered databases, which has only
    /// one shard.
    package static let oneShard = ClusterError.unsupported(
        """
        a cluster with keyspace 'databases' keeps all keys on one shard; to scale out, restore a \
        backup of database 0 into a cluster with keyspace 'slots'
        """)

    /// The error for a join that involves a cluster with numbered databases. Only a new, empty node
    /// may join such a cluster.
    package static let joinsDatabases = ClusterError.unsupported(
        """
        a cluster with keyspace 'databases' cannot join another cluster, and accepts only single \
        nodes that never had slots or keys; start the new node with an empty data directory, and \
        add it through a member of that cluster
        """)

    fileprivate static func fixedKeyspace(_ keyspace: KeyspaceKind) -> ClusterError {
        .unsupported(
            """
            the cluster uses keyspace '\(keyspace)', which cannot be changed; create a new cluster \
            from nodes with empty data directories, and restore a backup into it
            """)
    }
}
