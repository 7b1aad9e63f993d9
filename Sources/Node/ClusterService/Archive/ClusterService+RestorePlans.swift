// The plan of a restore from the archive: what it would change, what stands in its way, and why it
// may not bring the keys that its client expects (see "The archive checks itself" in
// KeyArchive/DESIGN.md).

import ClusterEngine
import EmberCluster
import KeyArchive
import RDBFormat

extension ClusterService {
    /// Adds the steps, blockers and warnings of a restore, and in a dry run its counts.
    func check(
        _ request: RestoreRequest, in view: ClusterView, into plan: inout ChangePlan
    ) async throws(ClusterError) {
        let state = view.state
        let shards = state.owners(of: request.slots)
        var memory = await self.memory(of: shards.map(\.primary), in: view)
        let settings = try await planTakeover(for: request, in: view, memory: memory, into: &plan)
        if request.closesSlots {
            plan.steps.append(.closeToClients(request.targetSlots(in: state).ranges, state.id))
        }
        for shard in shards {
            let slots = state.slots.slots(of: shard.id).intersection(request.slots)
            plan.addReceiver(shard, of: slots, under: settings)
            memory[shard.primary]?.follow(settings.parameters, after: state.settings.parameters)
        }
        var catalog = try await catalog(of: request.reading.cluster)
        if catalog?.cluster != state.id, request.parts.isEmpty { catalog?.ignoreDamagedStates() }
        plan.warnings += catalog?.doubts(about: request, in: state).map { .risk($0) } ?? []
        let mapping = KeyMapping(
            from: catalog?.keyspace ?? .slots, to: state.settings.keyspace,
            database: request.database
        )
        try await checkDatabases(of: request.reading, by: mapping, in: state, into: &plan)
        if request.onConflict == .refuse {
            let slots = mapping.targetSlots.intersection(request.slots)
            plan.checkKeys(try await keyCount(in: slots, state), in: slots, beside: request, state)
        }
        // Counting the keys takes seconds, so outside a dry run it is done only to check a memory
        // limit.
        let isLimited = shards.contains { memory[$0.primary]?.limit.byteCount ?? 0 > 0 }
        let isAccepted = context?.overrides.contains(.noMemory) == true
        guard isDryRun || isLimited && !isAccepted && plan.blockers.isEmpty else { return }
        let found: [ShardPreview]
        do { found = try await preview(request, in: view) } catch {
            guard case .blocked = error else { throw error }
            if request.reading.cluster != state.id, let name = error.damagedObject {
                suspect(foreignObject: name)
                let advice = "repeat the request to learn the latest time that can be restored"
                if !request.reading.cuts.isEmpty { plan.warnings.append(.risk(advice)) }
            } else if !request.reading.cuts.isEmpty, error.damagedObject != nil {
                let advice =
                    catalog?.isDamageOfBackup(error) == true
                    ? "verify backup \(request.reading.backup); if the verification fails, "
                        + "restores to this time will start from an earlier backup, if the "
                        + "archive contains one"
                    : "the damaged archive object also prevents restores to any later time "
                        + "until the next backup; create a new backup now"
                plan.warnings.append(.risk(advice))
            }
            return plan.blockers.append(error)
        }
        Self.add(found, of: request, by: mapping, memory: memory, in: state, to: &plan)
        if mayReadKeys {
            plan.replacedKeys = ArchiveResponder.examples(of: found.flatMap(\.replaced))
        }
        if request.isPerShard { plan.restore?.shards = catalog?.moments(of: request.reading) ?? [] }
    }

    /// Adds the primaries' key counts to the plan, and reports if the keys would not fit in memory
    /// or if there are none to restore.
    private static func add(
        _ found: [ShardPreview], of request: RestoreRequest, by mapping: KeyMapping,
        memory: [NodeID: NodeMemory], in state: ClusterState, to plan: inout ChangePlan
    ) {
        var whole = ChangePlan.RestorePreview(request: request)
        for shard in state.owners(of: request.slots) {
            let share = found.first { $0.shard == shard.id }
            whole.slots = whole.slots.union(share?.slots ?? SlotSet())
            whole.counts.add(share?.counts ?? ArchiveCounts())
            // Hash slots have similar sizes, so a partial count can be extrapolated. Databases do
            // not.
            let owned = state.slots.slots(of: shard.id).intersection(request.slots)
            let isKnown = mapping == .slots ? share?.slots.isEmpty == false : share?.slots == owned
            if let share, let memory = memory[shard.primary], isKnown || mapping != .slots {
                let scale = mapping == .slots ? Double(owned.count) / Double(share.slots.count) : 1
                if let shortage = Shortage(of: share.counts, times: scale, at: shard.id, memory) {
                    plan.add(request.risk(of: shortage, by: mapping, in: state))
                }
            }
            if memory[shard.primary].map({ !isKnown && $0.limit.byteCount != 0 }) ?? true {
                plan.warnings.append(.roomUnknown(shard.id))
            }
        }
        if whole.isComplete, let warning = RestorePolicy.noWritesWarning(for: whole.counts) {
            plan.warnings.append(.risk(warning))
        }
        plan.restore = whole
    }

    /// Blocks the restore if the backup has a database number that this cluster lacks, and warns of
    /// databases that would be left out. The scan has a time limit, so a database that it misses is
    /// refused later, when the restore verifies its data.
    private func checkDatabases(
        of reading: ArchiveReading, by mapping: KeyMapping, in state: ClusterState,
        into plan: inout ChangePlan
    ) async throws(ClusterError) {
        var used = SlotSet()
        let isForeign = mapping.database == nil && reading.cluster != state.id
        if mapping.source == .databases, isForeign || isDryRun && mapping.database != nil {
            do throws(ClusterError) {
                let found = try await usedDatabases(of: reading)
                used = found.slots
                if let database = mapping.database, !found.isComplete {
                    used.insert(database.slot)
                }
                plan.warnings += mapping.warnings(about: used).map { .risk($0) }
                if !found.isComplete, mapping.target == .slots {
                    plan.warnings.append(
                        .risk(
                            """
                            the preview timed out before it read the whole backup, so the backup \
                            may contain more databases that will not be restored
                            """))
                }
            } catch {
                // Ignore a damaged object here. It is reported when the keys are counted, or when
                // the restore verifies its data.
                guard case .blocked = error else { throw error }
            }
        }
        if let message = mapping.refusal(of: used, byDatabaseCount: state.settings.databaseCount) {
            plan.blockers.append(
                .blocked(by: .limitReached, of: "cluster:\(state.id)", message: message))
        }
    }

    /// Adds to the plan what restoring the users, functions and settings would do, as if the caller
    /// changed them now. ``takeOver(for:of:)`` does the actual work.
    ///
    /// - Returns: The settings under which the keys are written.
    private func planTakeover(
        for request: RestoreRequest, in view: ClusterView, memory: [NodeID: NodeMemory],
        into plan: inout ChangePlan
    ) async throws(ClusterError) -> ClusterSettings {
        var settings = view.state.settings
        if isDryRun, !request.takesUsers {
            plan.warnings += await warningsAboutAccess(to: request.reading, in: view.state)
        }
        guard request.takesUsers || request.takesFunctions || request.takesSettings else {
            return settings
        }
        let (saved, wasClosed) = try await savedState(of: request.reading)
        if request.takesSettings {
            let change = SettingsChange(restoring: saved.settings)
            plan.add(
                try ChangePlan(
                    applying: .configure(change), as: .configure(view.state.id), in: view))
            plan.addRisk(of: .apply(.configure(change)), in: view, memory: memory)
            settings = change.changed(settings)
        }
        if request.takesFunctions,
            let show = try await unconditional.restoreFunctions(of: saved).plan
        {
            plan.add(try await show(view))
        }
        if request.takesUsers {
            let trusted = try await trustedAccess(for: request, saved: saved)
            let change = try await unconditional.restoreUsers(
                of: saved, wasClosed: wasClosed, trusting: trusted)
            if let show = change.plan { plan.add(try await show(view)) }
        }
        return settings
    }

    /// Whether keys that another cluster has protected would be open to anybody in this one.
    func exposesKeys(
        of reading: ArchiveReading, in state: ClusterState
    ) async throws(ClusterError) -> Bool {
        guard reading.cluster != state.id, user(named: User.defaultName, in: state)?.isOpen == true
        else { return false }
        return try await withSavedState(of: reading) { saved throws(ArchiveError) in
            try saved.wasProtected()
        }
    }

    private func warningsAboutAccess(
        to reading: ArchiveReading, in state: ClusterState
    ) async -> [ChangePlan.Warning] {
        do throws(ClusterError) {
            guard try await exposesKeys(of: reading, in: state) else { return [] }
            return [.risk(RestorePolicy.leftOpenWarning)]
        } catch {
            // The keys can be restored without the saved users, so this is no blocker.
            let message = """
                this cluster will not require authentication, and the restore cannot determine \
                whether the original cluster did: \(error.clause)
                """
            return [.risk(message)]
        }
    }

    /// The number of keys in the slots. It returns 0 only if all their primaries have answered, and
    /// throws if a silent primary may have keys.
    func keyCount(
        in slots: SlotSet, _ state: ClusterState
    ) async throws(ClusterError) -> UInt64 {
        let keys = try await weighSlots(.keys)
        let count = keys.sum(of: slots)
        guard count == 0, let silent = state.owners(of: slots.subtracting(keys.slots)).first else {
            return count
        }
        throw .notReady("the primary of shard \(silent.id.short) is not responding")
    }
}

extension ArchiveCounts {
    /// The bytes of a serialized value that take no memory in a store: its type, length, version
    /// and checksum.
    private static let framingByteCount = 12

    /// The memory that so many of these keys take in a store, in bytes.
    func memoryByteCount(of count: Int) -> Int {
        let size = byteCount / max(1, keyCount) + ImportedKey.storeOverhead - Self.framingByteCount
        return Int(min(Double(count) * Double(size), 1e18))
    }
}

/// Describes a primary on which the restored keys are estimated to exceed `maxmemory`.
private struct Shortage {
    let shard: ShardID
    let memory: NodeMemory
    private let neededByteCount: Int

    /// Estimates the memory that the restored keys need, and returns nil if they fit. A key that
    /// replaces another one counts as needing no more memory.
    ///
    /// - Parameter scale: All keys of the shard, divided by those that were counted.
    init?(of counts: ArchiveCounts, times scale: Double, at shard: ShardID, _ memory: NodeMemory) {
        let size = Double(counts.memoryByteCount(of: counts.createdCount))
        neededByteCount = Int(min(size * scale, 1e18))
        self.shard = shard
        self.memory = memory
        guard memory.limit.byteCount > 0, neededByteCount > max(room, 0) else { return nil }
    }

    private var room: Int { memory.limit.byteCount - memory.byteCount }

    /// Whether the keys would not fit even if the estimate is a quarter too high, as it can be.
    /// Without that margin, a backup of a full node would be refused by a node of the same size.
    var isCertain: Bool { neededByteCount / 5 * 4 > room }

    var clause: String {
        """
        shard \(shard.short) uses \(memory.byteCount) bytes and would receive about \
        \(neededByteCount) more, but its maxmemory is \(memory.limit.byteCount)
        """
    }
}

extension RestoreRequest {
    /// Whether the restore may write more keys than fit on this primary, and let it evict the
    /// excess.
    func acceptsEviction(in memory: NodeMemory, by mapping: KeyMapping) -> Bool {
        allowsEviction && mayEvict(by: mapping) && memory.isCache
    }

    /// Reports a shortage of memory: as a blocker with its remedies, or as a warning if the restore
    /// may well succeed.
    fileprivate func risk(
        of shortage: Shortage, by mapping: KeyMapping, in state: ClusterState
    ) -> Risk {
        let subject = "shard:\(shortage.shard)"
        let evicts = shortage.memory.isCache && mayEvict(by: mapping)
        guard shortage.isCertain, !acceptsEviction(in: shortage.memory, by: mapping) else {
            let risk = evicts ? "some keys may be evicted" : "some keys may not fit"
            return Risk(code: nil, subject: subject, message: "\(shortage.clause), so \(risk)")
        }
        var advice = [
            state.hasDatabases
                ? "raise maxmemory, or restore fewer keys by using a pattern"
                : "raise maxmemory, add shards, or restore fewer keys by using a pattern"
        ]
        if takesSettings {
            advice.append(
                """
                if the maxmemory limit comes from the backup, restore without the backup's \
                settings (emberctl: --skip settings)
                """)
        }
        if evicts {
            advice.append(
                "to evict the keys that do not fit, set allow_eviction (--allow-eviction)")
        } else if allowsEviction {
            advice.append(
                """
                allow_eviction (--allow-eviction) applies only to an empty cluster that has an \
                eviction policy
                """)
        }
        let message = ([shortage.clause] + advice).joined(separator: "; ")
        return Risk(code: .noMemory, subject: subject, message: message)
    }
}

extension ChangePlan {
    fileprivate mutating func add(_ other: ChangePlan) {
        steps += other.steps
        blockers += other.blockers
        warnings += other.warnings
    }
}

extension Catalog {
    /// How far one shard's archive may be ahead of the restore time without a warning, in
    /// milliseconds. Healthy shards reach the archive within a few seconds of each other.
    private static let shardLeadLimit: Int64 = 10_000

    /// Describes the damage that makes a part of the recorded window unrestorable, for use in a
    /// message.
    var causeOfHiddenTimes: String {
        guard let backup = backups.last(where: \.isDamaged) else {
            return damage.last?.message ?? "an object in the archive is damaged"
        }
        return """
            backup \(backup.id) is marked as damaged; if you have repaired its objects, verify \
            the backup again
            """
    }

    /// Clauses that say why the restore may not bring the keys that its client wants.
    fileprivate func doubts(about request: RestoreRequest, in state: ClusterState) -> [String] {
        let reading = request.reading
        var doubts: [String] = []
        if backup(reading.backup)?.isPartial == true {
            doubts.append(
                "the backup does not contain the slots that were unassigned when it was created")
        }
        if backup(reading.backup)?.isDamaged == true {
            doubts.append("backup \(reading.backup) is marked as damaged")
        }
        if !reading.cuts.isEmpty, !request.isPerShard, !damage.isEmpty, !isRestorable(reading.time)
        {
            doubts.append(
                """
                the requested time is no longer in the restorable window, because an object in \
                the archive is damaged
                """)
        }
        if let end = window.last?.end, let recorded = recordedWindow.last?.end, end < recorded,
            cluster == state.id, !reading.cuts.isEmpty, request.isPerShard || reading.time == end
        {
            doubts.append(
                """
                the last \((recorded - end) / 1_000) s of archived writes cannot be restored, \
                because \(causeOfHiddenTimes)
                """)
        }
        if !reading.cuts.isEmpty, isAmbiguous(reading.time) {
            doubts.append(
                """
                the requested time occurred twice, because the clocks were set back; the restore \
                may return older data than you expect, in which case restore a later backup \
                instead
                """)
        }
        if let flush = recentFlush(ofKeysIn: request, state) {
            doubts.append(
                """
                shard \(flush.shard.short) was flushed \(reading.time - flush.time) ms before \
                the requested time; to recover the flushed keys, restore to the timestamp of the \
                flush instead
                """)
        }
        if !request.isPerShard, request.slots == .all, !reading.cuts.isEmpty,
            reading.time == window.last?.end,
            case let lead = latestPerShard(after: reading).time - reading.time,
            lead > Self.shardLeadLimit
        {
            doubts.append(
                """
                the archive contains writes of some shards that are up to \(lead / 1_000) s \
                newer than the restore time; to include them, restore to latest-per-shard
                """)
        }
        return doubts + doubtsAboutLostShards(in: request)
    }

    /// Finds a `FLUSHALL` or `FLUSHDB` just before the restore time, which suggests that the client
    /// has chosen too late a time. A flush of keys that the restore leaves out is ignored.
    private func recentFlush(
        ofKeysIn request: RestoreRequest, _ state: ClusterState
    ) -> (shard: ShardID, time: Int64)? {
        guard !request.reading.cuts.isEmpty else { return nil }
        let before = (request.reading.time - Self.flushSpread)..<request.reading.time
        let otherShards = moments(of: request.reading)
            .filter { $0.slots.intersection(request.slots).isEmpty }.map(\.shard)
        // A manifest does not say which database was flushed, but the log does for recent flushes.
        // The flushes of one transaction have the same time.
        let logged = state.archive.flushes.flatMap(\.flushes)
        let flush = flushes.first { flush in
            guard before.contains(flush.time), !otherShards.contains(flush.shard) else {
                return false
            }
            let databases = logged.filter { $0.shard == flush.shard && $0.time == flush.time }.map(
                \.database)
            return request.database == nil || databases.isEmpty
                || databases.contains { $0 == nil || $0 == request.database }
        }
        return flush.map { ($0.shard, $0.time) }
    }

    /// Warnings about lost shards that accepted writes after the restore time. That happens when
    /// shards are lost one after another, because the window ends with the first loss.
    private func doubtsAboutLostShards(in request: RestoreRequest) -> [String] {
        let reading = request.reading
        guard !request.isPerShard, window.contains(where: { $0.end == reading.time }) else {
            return []
        }
        return moments(of: reading).compactMap { moment in
            guard !moment.slots.intersection(request.slots).isEmpty,
                let stream = streams[moment.shard], stream.head == nil,
                let lastWrite = stream.runs.last?.run.last.time,
                lastWrite - reading.time > Self.shardLeadLimit
            else { return nil }
            let seconds = (lastWrite - reading.time) / 1_000
            return """
                shard \(moment.shard.short) accepted writes for \(seconds) s after the requested \
                time; those writes will not be restored
                """
        }
    }
}
