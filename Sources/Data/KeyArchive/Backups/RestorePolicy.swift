// The defaults and warnings of a restore (see "The archive checks itself" in KeyArchive/DESIGN.md).
// A node applies them to a restore from the archive, and emberctl to one from a directory.

package import EmberCluster

/// Something that a backup has beside its keys.
package enum RestoredPart: String, Sendable, CaseIterable {
    case users, functions, settings
}

/// The options of a restore, wherever its data comes from.
package struct RestorePolicy: Sendable {
    /// A glob, as in `SCAN MATCH`; nil for all keys.
    package var pattern: [UInt8]?
    /// The only keys to restore; nil unless they are selected by name.
    package var keys: ExactKeys?
    package var slots = SlotSet.all
    /// The database that the operator has named, if any; see ``KeyMapping``.
    package var database: Database?
    package var onConflict = RestoreRequest.Conflict.refuse
    /// Whether an empty cache is restored even though the keys are known not to fit, so that some
    /// are evicted.
    package var allowsEviction = false
    /// Whether clients are refused access to the slots until the restore has succeeded. Nil for
    /// the default, which closes the slots if ``onConflict`` requires them to be empty.
    package var closesSlots: Bool?
    /// Which of the users, functions and settings are restored, whatever the default is.
    package var added: [RestoredPart] = []
    /// Which of the users, functions and settings are left out, whatever the default is.
    package var skipped: [RestoredPart] = []
    /// Whether restored users and tokens work as they did, although they may have been revoked.
    package var revivesCredentials = false

    package static let leftOpenWarning =
        """
        the source cluster required authentication, but this cluster does not; to protect the \
        keys, restore the users too (emberctl: --with users)
        """

    /// The error for a request that neither restores nor skips the users explicitly, so that its
    /// sender may not know that the keys would be unprotected.
    package static let leftOpenRefusal =
        """
        the source cluster required authentication, but this cluster does not, so anyone could \
        read the keys; restore the users too, or skip them explicitly (emberctl: --with users, or \
        --skip users)
        """

    /// Like ``leftOpenRefusal``, if the users of the old cluster cannot be read.
    package static func unknownAccessRefusal(because cause: String) -> String {
        """
        this cluster does not require authentication, and the users of the source cluster cannot \
        be read: \(cause); enable authentication first, or restore without it (emberctl: --skip \
        users)
        """
    }

    package init() {}

    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for an option that contradicts
    ///   the keyspaces or another option.
    package func mapping(
        from source: KeyspaceKind, to target: KeyspaceKind
    ) throws(ClusterError) -> KeyMapping {
        let mapping = KeyMapping(from: source, to: target, database: database)
        guard !mapping.lacks(database) else {
            throw .invalidArgument(
                pointer: "/database",
                message: """
                    must be 0, because both the backup and the cluster are sharded (keyspace slots)
                    """)
        }
        // The operator must name a database even if only one has keys, because finding that out
        // could mean replaying all archived writes.
        guard database != nil || source != .databases || target != .slots else {
            throw .invalidArgument(
                pointer: "/database",
                message: """
                    is required, because the backup has numbered databases, and a sharded cluster \
                    can take only one of them; to restore all databases, form the new cluster with \
                    --keyspace databases
                    """)
        }
        guard slots == .all || mapping == .slots else {
            throw .invalidArgument(
                pointer: "/slots",
                message: """
                    slots can be selected only if both the backup and the cluster are sharded; \
                    select a database instead
                    """)
        }
        if keys != nil, pattern != nil || slots != .all {
            throw .invalidArgument(
                pointer: "/keys", message: "cannot be combined with a pattern or with slots")
        }
        if let part = added.first(where: skipped.contains) {
            throw .invalidArgument(
                pointer: "/with",
                message: """
                    the \(part) cannot be both restored and skipped; remove them from either \
                    'with' or 'skip'
                    """)
        }
        return mapping
    }

    /// The slots that the restore reads and writes. Exact keys need only their own slots, unless
    /// one of the clusters has numbered databases.
    package func slots(by mapping: KeyMapping) -> SlotSet {
        mapping == .slots ? keys?.slots ?? slots : slots
    }

    /// Which of the users, functions and settings the restore includes. By default it includes all
    /// of them if a whole backup of another cluster fills an empty one, and none otherwise.
    ///
    /// It is not enough that the cluster is empty. A live cluster is empty right after a
    /// `FLUSHALL`, but it still has its users, and restoring its own backup must not bring back a
    /// user or a password that was revoked since. The same holds for a restore with a rule for
    /// conflicts, which is meant for a cluster in use. Otherwise its result would depend on whether
    /// a client has written since the flush.
    ///
    /// - Parameters:
    ///   - isForeign: Whether another cluster has made the backup.
    ///   - isEmpty: Whether the cluster has no keys, in any slot or database.
    package func parts(by mapping: KeyMapping, isForeign: Bool, isEmpty: Bool) -> [RestoredPart] {
        let isOneOfManyDatabases = database != nil && mapping.target == .databases
        let isWhole = pattern == nil && keys == nil && slots == .all && !isOneOfManyDatabases
        let takesAll = isWhole && isForeign && isEmpty && onConflict == .refuse
        return RestoredPart.allCases.filter {
            added.contains($0) || takesAll && !skipped.contains($0)
        }
    }

    /// Returns a warning if the restore's final key counts show that it writes no keys; nil
    /// otherwise.
    package static func noWritesWarning(for counts: ArchiveCounts) -> String? {
        guard counts.createdCount + counts.replacedCount == 0 else { return nil }
        return if counts.keptCount > 0 {
            """
            this restore writes no keys, because they all exist in the cluster already; if \
            keys are missing, choose an earlier time
            """
        } else if counts.expiredCount > 0 {
            "this restore writes no keys, because all of them have expired"
        } else {
            """
            this restore writes no keys, because none were found; check the time, the filters, \
            and the source cluster (emberctl: --from-cluster)
            """
        }
    }
}

extension RestoreRequest {
    /// Whether a cache may evict keys to make room. That needs a cluster that was empty, so that
    /// only keys of the restore are lost.
    ///
    /// A cache is always at its limit, and its keys never take exactly the same memory again. If
    /// nothing could be evicted, the restore of a full cache would stall before its last keys.
    package func mayEvict(by mapping: KeyMapping) -> Bool {
        onConflict == .refuse && slots == .all && mapping.targetSlots == .all
    }

    /// The parts that the restore brings beside the keys.
    package var parts: [RestoredPart] {
        get {
            RestoredPart.allCases.filter {
                switch $0 {
                case .users: takesUsers
                case .functions: takesFunctions
                case .settings: takesSettings
                }
            }
        }
        set {
            takesUsers = newValue.contains(.users)
            takesFunctions = newValue.contains(.functions)
            takesSettings = newValue.contains(.settings)
        }
    }
}
