// An import follows the failovers and the resharding of its source. Three rules keep it right:
//
// 1) Every node that has slots is followed, from a snapshot or a scan on.
// 2) A value counts only if its node has owned the slot from before the value was read until it is
//    written. Any other value is only a name, which is read from the present owner.
// 3) When a slot changes hands, all its keys are rechecked. Redis 8 drops a moved slot without
//    naming its keys.

package import EmberCluster

/// A slot in the source. Nodes are positions among the sources of the session.
struct SourceSlot: Sendable {
    var owner: Int?
    /// Gets the keys of an open slot one by one.
    var importer: Int?
    /// When the import learned of the last change.
    var changedAt = Instant.zero
}

extension ImportSession {
    /// Takes a round of reports from the foreign side. To be called about once a second, with the
    /// nodes of ``SourceTopology/addresses`` that have answered.
    ///
    /// - Parameters:
    ///   - sentinels: Those that have answered before these nodes were asked.
    ///   - start: When the round began.
    package func observe(
        _ reports: [SourceReport], sentinels: [SentinelReport] = [], since start: Instant,
        at now: ImportTime
    ) -> [ImportAction] {
        step(at: now) { () throws(ImportError) in
            // A later round has overtaken this one.
            guard start >= polledAt, var topology else { return }
            let wasFollowed = followsEveryNode
            topology.update(sentinels: sentinels)
            topology.update(reports)
            self.topology = topology
            defer { polledAt = start }
            guard export == nil else {
                guard try mayFollowTarget(topology) else { return endDrain() }
                let changed = followTarget(topology)
                if !changed.isEmpty { endDrain() }
                return recheck(changed, mayMissDeletions: false)
            }
            defer { noteRoles(in: topology) }
            for primary in topology.primaries where feedKind == .replication {
                if let refusal = topology.report(of: primary.address)?.refusalOfReplication {
                    throw refusal
                }
            }
            guard followPrimaries(of: topology) else { return }
            let (moved, opened) = assignSlots(to: topology.primaries)
            let isSeen = !topology.hasAtomicMoves || wasFollowed && followsEveryNode
            recheck(moved, mayMissDeletions: !isSeen)
            recheck(opened, mayMissDeletions: false)
            for number in sources.indices where !sources[number].isRetired {
                check(number, by: topology, since: start)
            }
        }
    }

    /// The nodes whose streams are read.
    package var sourceAddresses: [ImportAddress] {
        sources.filter { !$0.isRetired }.compactMap(\.address)
    }

    /// Why a shard of the source has no primary that takes writes; nil unless that is known.
    var missingPrimary: String? { sources.first { $0.roleTrouble != nil }?.roleTrouble }

    private func noteRoles(in topology: SourceTopology) {
        for number in sources.indices {
            let address = sources[number].isRetired ? nil : sources[number].address
            sources[number].roleTrouble = address.flatMap { topology.report(of: $0) }?.roleTrouble
        }
    }

    private func position(of address: ImportAddress) -> Int? {
        sources.firstIndex { !$0.isRetired && $0.address == address }
    }

    /// - Parameter shard: Nil for a foreign server.
    func addSource(_ address: ImportAddress, of shard: ShardID? = nil) {
        let feed: any ChangeFeed =
            if let shard {
                BacklogFeed(of: shard)
            } else if feedKind == .replication {
                SourceStream()
            } else {
                TrackingFeed(of: address, isTracking: feedKind == .tracking)
            }
        feed.databaseCount = copiedDatabaseCount
        var source = Source(sources.count, address, feed, at: time.instant)
        source.shard = shard
        sources.append(source)
        endDrain()
    }

    /// Continues a stream at each promoted replica, and begins one at each new primary.
    ///
    /// - Returns: False if a new primary has not reported yet. Nothing has changed then.
    private func followPrimaries(of topology: SourceTopology) -> Bool {
        let new = topology.primaries.map(\.address).filter { position(of: $0) == nil }
        let reports = new.compactMap { topology.report(of: $0) }.filter(\.isPrimary)
        guard reports.count == new.count else { return false }
        for report in reports {
            let number = sources.firstIndex { source in
                !source.isRetired && source.address.map(topology.isPrimary) == false
                    && (!report.isCluster || report.continues(source.stream?.position?.history))
            }
            guard let number else {
                addSource(report.address)
                continue
            }
            interrupt(number, "the source primary was replaced by \(report.address)")
            sources[number].address = report.address
            sources[number].lostAt = nil
            sources[number].heardAt = time.instant
        }
        return true
    }

    /// A slot that nobody claims keeps its owner: two nodes report at different moments.
    ///
    /// - Returns: The slots with another owner, and those with another importer.
    func assignSlots(to primaries: [SourceTopology.Primary]) -> (moved: SlotSet, opened: SlotSet) {
        var moved = SlotSet()
        var opened = SlotSet()
        var importers: [Int: Int] = [:]
        for primary in primaries {
            let number = position(of: primary.address)
            for slot in primary.slots.slots where sourceSlots[slot.index].owner != number {
                sourceSlots[slot.index].owner = number
                moved.insert(slot)
            }
            for slot in primary.importing.slots { importers[slot.index] = number }
        }
        for index in sourceSlots.indices where sourceSlots[index].importer != importers[index] {
            sourceSlots[index].importer = importers[index]
            if let slot = HashSlot(index) { opened.insert(slot) }
        }
        return (moved, opened)
    }

    private func check(_ number: Int, by topology: SourceTopology, since start: Instant) {
        let source = sources[number]
        guard let address = source.address else { return }
        let report = topology.report(of: address)
        if !topology.isPrimary(address), report?.isPrimary != true || source.lostAt != nil,
            !sourceSlots.contains(where: { $0.owner == number })
        {
            retire(number)
        } else if let lostAt = source.lostAt, lostAt < start, topology.isPrimary(address) {
            end(.anew("\(ImportError.historyLost)"))
        } else if let report, source.mark == nil, source.stream?.follows(report) == true {
            sources[number].mark = (start, report.offset)
        }
    }

    /// Stops following a node that has given its slots away.
    func retire(_ number: Int) {
        // The end of its stream is lost, and it may have removed keys there.
        guard !merges else { return end(.anew("a primary has left the source cluster")) }
        let names = disconnect(number)
        sources[number].values = ValueReader()
        sources[number].isRetired = true
        forgetLibraries(of: number)
        for name in names { reread(name) }
    }

    // MARK: Slots that change hands

    /// Whether every node that takes writes has been followed since before the latest round. Then
    /// the streams name every change of a key, wherever its slot has gone.
    var followsEveryNode: Bool {
        sources.allSatisfy { $0.isRetired || $0.syncedAt ?? .distantFuture < polledAt }
            && topology?.writableAddresses.allSatisfy { position(of: $0) != nil } == true
    }

    /// Rule 2 for a key of a snapshot.
    func isCurrent(inSnapshot name: [UInt8], of number: Int) -> Bool {
        guard !isOfFiles else { return true }
        let index = keySlot(name).index
        if sourceSlots[index].owner == nil { sourceSlots[index].owner = number }
        return sourceSlots[index].owner == number
            && sourceSlots[index].changedAt <= sources[number].addedAt
    }

    // MARK: Cutting over

    /// Why a drain could miss writes now; nil if nothing is in the way.
    ///
    /// - Parameter isPaused: Whether the source was paused. Its sentinels then keep attempting a
    ///   failover, which finds no replica to promote.
    package func cutOverBlocker(isPaused: Bool = false) -> String? {
        guard export == nil else { return targetBlocker }
        guard let topology else { return nil }
        let blocker = isPaused ? topology.slotWithoutAddress : topology.blocker
        if let blocker = blocker ?? topology.doubtAboutPrimary { return blocker }
        if let second = topology.secondPrimary {
            return """
                both \(second) and \(topology.addresses[0]) accept writes as primaries; stop one \
                of them, or make it a replica
                """
        }
        if let missingPrimary { return missingPrimary }
        if let new = topology.primaries.first(where: { position(of: $0.address) == nil }) {
            return "the new primary \(new.address) is not responding"
        }
        for source in sources where !source.isRetired {
            guard let address = source.address else { continue }
            guard source.feed.hasCopied else { return "\(address) is still being copied" }
            guard source.feed.isLive, let report = topology.report(of: address), report.isPrimary,
                source.feed.follows(report)
            else {
                return "\(address) is not responding, or its role or replication ID has changed"
            }
        }
        return nil
    }
}
