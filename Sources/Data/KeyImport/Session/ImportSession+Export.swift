// An export reads from the shards of this cluster, as the log names them. It polls its target, and
// rechecks the slots of every primary there that may have lost keys.

import EmberCluster

struct ExportState {
    /// A primary of the target. While none of this changes, it has all keys that it has taken.
    struct Holder {
        let address: ImportAddress
        let runID: String
        /// The replication ID. It shows that the server was a replica between two reports.
        let history: String
        let evictedKeyCount: Int
        let slots: SlotSet
    }

    let target: ExportTarget
    /// For the login at the target.
    let credentials: SourceCredentials?
    var holders: [Holder] = []
    /// The databases of this cluster. The target may have fewer.
    var ownDatabaseCount = 1
    /// The code of this cluster's function libraries.
    var libraries: [[UInt8]] = []
    /// Positions in the targets of the session.
    var targetsWithoutLibraries: Set<Int> = []
    /// When the target last failed to take a key.
    var refusedAt: Instant?
    /// The feeds from before the export was halted, until their shards are followed again.
    var formerFeeds: [ShardID: BacklogFeed] = [:]
}

extension ImportSession {
    /// Continues each shard's feed at its present primary, and rechecks the slots that have moved.
    func followShards(_ routes: ImportRoutes) {
        credentials = routes.credentials
        export?.ownDatabaseCount = routes.databaseCount ?? 1
        let isFirst = sources.isEmpty
        for (shard, primary) in routes.shards {
            guard let number = sources.firstIndex(where: { !$0.isRetired && $0.shard == shard })
            else {
                addSource(primary.address, of: shard)
                if let former = export?.formerFeeds.removeValue(forKey: shard) {
                    (sources.last?.feed as? BacklogFeed)?.succeed(former)
                }
                continue
            }
            guard sources[number].address != primary.address else { continue }
            interrupt(number, "shard \(shard.short) has another primary")
            sources[number].address = primary.address
        }
        let (moved, opened) = assignSlots(to: routes.shards.map(\.primary))
        if !isFirst { recheck(moved.union(opened), mayMissDeletions: false) }
        for number in sources.indices where !sources[number].isRetired {
            let isListed = routes.shards.contains { $0.id == sources[number].shard }
            if !isListed, slots(of: number).isEmpty { retire(number) }
        }
    }

    /// The feeds of the shards that are exported.
    var backlogFeeds: [(shard: ShardID, feed: BacklogFeed)] {
        sources.compactMap { source in
            guard !source.isRetired, let shard = source.shard,
                let feed = source.feed as? BacklogFeed
            else { return nil }
            return (shard, feed)
        }
    }

    /// The feeds have named all changes up to this time; nil until each has answered.
    var changesNamedAt: Instant? {
        let times = backlogFeeds.map(\.feed.namedAt)
        return times.contains(nil) ? nil : times.compactMap(\.self).min()
    }

    /// Makes this session fail if a shard has lost keys since the former one was halted.
    func continueFeeds(of former: ImportSession) {
        for (shard, feed) in former.backlogFeeds { export?.formerFeeds[shard] = feed }
    }

    /// The databases of this cluster that the target lacks. They must stay empty, so they are
    /// scanned whenever a feed may have missed their keys.
    var missingDatabases: [Database] {
        (0..<(export?.ownDatabaseCount ?? 0)).dropFirst(databaseCount ?? 1)
            .compactMap { Database($0) }
    }

    /// - Throws: If a scan of this cluster has found a key in one of the ``missingDatabases``.
    func requireDatabase(of name: KeyName?) throws(ImportError) {
        guard export != nil, let number = name?.database?.slot.index, number >= databaseCount ?? 1
        else { return }
        throw .cannotHold(.database(number))
    }

    /// Whether the primary of a standalone target is the known one, or its promoted replica.
    ///
    /// An operator can make the target a replica of any server, for example to reuse its machine.
    /// The export would delete all keys of that server, which nobody has agreed to.
    ///
    /// - Returns: False until another primary has reported.
    /// - Throws: If that primary has data of its own.
    func mayFollowTarget(_ topology: SourceTopology) throws(ImportError) -> Bool {
        guard !topology.isCluster, let holder = export?.holders.first,
            let address = topology.primaries.first?.address, address != holder.address
        else { return true }
        guard let report = topology.report(of: address), report.isPrimary else { return false }
        guard report.continues(holder.history) else {
            throw .interrupted(
                """
                the target \(holder.address) has become a replica of \(address), which may have \
                other data, so the export has stopped; to overwrite that server, export to its \
                address
                """)
        }
        return true
    }

    /// Takes the target as a round of reports has shown it.
    ///
    /// - Returns: The slots whose primary has restarted, has evicted keys, or is another one.
    func followTarget(_ topology: SourceTopology) -> SlotSet {
        guard let export else { return SlotSet() }
        var changed = SlotSet()
        var holders: [ExportState.Holder] = []
        for primary in topology.primaries {
            let former = export.holders.first { $0.address == primary.address }
            let report = topology.report(of: primary.address)
            let holder = ExportState.Holder(
                address: primary.address, runID: report?.runID ?? former?.runID ?? "",
                history: report?.history ?? former?.history ?? "",
                evictedKeyCount: report?.evictedKeyCount ?? former?.evictedKeyCount ?? 0,
                slots: primary.slots)
            let isSame = former?.runID == holder.runID && former?.history == holder.history
            let hasKept = isSame && former?.evictedKeyCount == holder.evictedKeyCount
            if isSame, !hasKept {
                progress.trouble = """
                    the target \(primary.address) has evicted keys, so they are copied again; \
                    raise its maxmemory
                    """
            }
            let kept = hasKept ? former?.slots ?? SlotSet() : SlotSet()
            changed = changed.union(primary.slots.subtracting(kept))
            holders.append(holder)
        }
        self.export?.holders = holders
        guard !changed.isEmpty else { return changed }
        let count = export.target.databaseCount
        route(to: ImportRoutes(to: topology, databaseCount: count, export.credentials))
        return changed
    }

    /// Names a primary of an export's target that has missed the last poll; nil if there is none.
    var targetSilence: String? {
        guard export != nil, let topology, topology.primaryReports == nil else { return nil }
        return "the target \(topology.missingAddress) is not responding as a primary"
    }

    /// Whether a primary of an export's target has no connection, or has missed the last poll.
    var isTargetDown: Bool {
        guard let export else { return false }
        return targetSilence != nil
            || targets.contains { target in
                !target.link.isOpen
                    && export.holders.contains {
                        $0.address == target.node.address && !$0.slots.isEmpty
                    }
            }
    }

    /// Whether the target of an export has just refused a key, for example because it is full.
    var isTargetRefusing: Bool {
        export?.refusedAt.map { $0.duration(to: time.instant) < .seconds(3) } ?? false
    }

    /// Whether an export would read values in vain. A target that refuses all keys is tried again
    /// once a second.
    var awaitsTarget: Bool {
        guard !isTargetDown else { return true }
        guard let refusedAt = export?.refusedAt else { return false }
        return refusedAt.duration(to: time.instant) < .seconds(1)
            && writes.lastTaken.duration(to: time.instant) > .seconds(1)
    }

    /// Why the target is in no state for a cutover; nil if it is.
    var targetBlocker: String? {
        guard let topology else { return nil }
        if let silent = sources.first(where: { !$0.isRetired && !$0.feed.isLive })?.shard {
            return "the primary of shard \(silent.short) is not serving"
        }
        if let targetSilence { return targetSilence }
        // The target is full, for example. Closed slots would only keep the writers waiting.
        if isTargetRefusing, progress.waitingKeyCount > 0, let trouble = progress.trouble {
            return trouble
        }
        let isResharding = topology.primaries.contains { !$0.importing.isEmpty }
        return isResharding ? "the target is moving slots" : nil
    }

    /// Gives each primary of the target these function libraries, and no others.
    package func replaceLibraries(with codes: [[UInt8]]) {
        export?.libraries = codes
        export?.targetsWithoutLibraries = Set(owners.lazy.compactMap { $0 })
        repeatDrain()
    }

    func sendLibraries() {
        guard let export, newRoutes == nil else { return }
        for number in export.targetsWithoutLibraries.sorted() {
            targets[number].writer.replaceLibraries(with: export.libraries)
        }
        self.export?.targetsWithoutLibraries = []
    }
}
