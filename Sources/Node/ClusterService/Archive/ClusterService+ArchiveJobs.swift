// The start of backups, verifications and restores, with their plans (DESIGN D28).

import ClusterEngine
package import EmberCluster
import KeyArchive
import RDBFormat

/// A restore as a client asks for it. Its moment is not resolved yet.
package struct KeyRestoreRequest: Sendable {
    let moment: RestoreMoment
    let cluster: ClusterID?
    /// A glob, as in `SCAN MATCH`; nil for all keys.
    package var pattern: [UInt8]?
    /// As ``KeyMapping`` takes it.
    package var database: Database?
    package var onConflict = RestoreOrder.Conflict.refuse
    package var takesUsers = false
    package var takesFunctions = false
    package var takesSettings = false

    /// - Parameter cluster: The one that wrote the archive; nil for this one.
    package init(of moment: RestoreMoment, in cluster: ClusterID? = nil) {
        self.moment = moment
        self.cluster = cluster
    }

    fileprivate func order(_ reading: ArchiveReading) -> RestoreOrder {
        var order = RestoreOrder(reading)
        order.pattern = pattern
        order.onConflict = onConflict
        order.takesUsers = takesUsers
        order.takesFunctions = takesFunctions
        order.takesSettings = takesSettings
        return order
    }
}

extension ChangePlan {
    /// The keys that a restore would write.
    package struct RestorePreview: Hashable, Sendable {
        package let reading: ArchiveReading
        /// All keys of these slots are counted.
        package var slots = SlotSet()
        package var counts = ArchiveCounts()

        /// A clause with advice; nil if the restore writes keys, or not all slots were counted.
        fileprivate var causeOfNoWrites: String? {
            guard slots == .all, counts.createdCount + counts.replacedCount == 0 else { return nil }
            if counts.keptCount > 0 {
                return "the cluster has them all; if keys are missing, choose an earlier moment"
            }
            if counts.expiredCount > 0 { return "all of them have expired" }
            return "it finds none; check the moment, the source cluster and any filter"
        }
    }
}

extension ClusterService {
    private typealias ShardCounts = (shard: ShardID, slots: SlotSet, counts: ArchiveCounts)

    /// Resolves the moment of a restore. A job that has the same key keeps its moment.
    func order(
        for request: KeyRestoreRequest, idempotencyKey key: String?
    ) async throws(ClusterError) -> ArchiveOrder {
        let state = try await archiveView().state
        if let earlier = state.archiveOrder(withKey: key)?.restore {
            var order = request.order(earlier.reading)
            order.database = try await mapping(of: request, order.reading, in: state).database
            order.keptToken = earlier.keptToken
            return ArchiveOrder(.restore(order))
        }
        var order = request.order(try await reading(of: request.moment, in: request.cluster))
        order.database = try await mapping(of: request, order.reading, in: state).database
        if order.takesUsers {
            let saved = try await savedState(of: order.reading).state
            order.keptToken = tokenOfCaller(replacedBy: saved, in: state)
        }
        return ArchiveOrder(.restore(order))
    }

    private func mapping(
        of request: KeyRestoreRequest, _ reading: ArchiveReading, in state: ClusterState
    ) async throws(ClusterError) -> KeyMapping {
        let target = state.settings.keyspace
        var source = target
        if reading.cluster != state.id {
            source = try await catalog(of: reading.cluster)?.keyspace ?? target
        }
        let mapping = KeyMapping(from: source, to: target, database: request.database)
        guard !mapping.lacks(request.database) else {
            throw .invalidArgument(
                pointer: "/database",
                message: "must be 0, because the backup and the cluster have the keyspace slots")
        }
        return mapping
    }

    /// The order to verify a backup; nil if the archive has none with this id.
    ///
    /// - Parameter cluster: The one that wrote it; nil for this one.
    package func verification(
        of id: JobID, in cluster: ClusterID?
    ) async throws(ClusterError) -> ArchiveOrder? {
        let state = try await archiveView().state
        if let earlier = state.archiveOrder(withKey: context?.key?.text),
            case .verify(let reading) = earlier.action, reading.backup == id
        {
            return earlier
        }
        guard let catalog = try await catalog(of: cluster), let backup = catalog.backup(id) else {
            return nil
        }
        return ArchiveOrder(.verify(ArchiveReading(id, of: catalog.cluster, at: backup.startedAt)))
    }

    /// The blockers of the plan also refuse the real request.
    func startArchiveJob(
        _ order: ArchiveOrder, createdBy author: String, idempotencyKey key: String?
    ) async throws(ClusterError) -> PlannedChange<Job> {
        let view = try await archiveView()
        // The first request has passed the checks, and its job may have written keys since.
        let isRepeat = view.state.archiveOrder(withKey: key) != nil
        return PlannedChange { _ throws(ClusterError) in
            let plan = try Self.plan(.archive(order), key, in: view)
            return isRepeat ? plan : try await check(order, in: view, adding: plan)
        } commit: { () throws(ClusterError) in
            if !isRepeat {
                let first = try Self.plan(.archive(order), key, in: view)
                if let refusal = first.blockers.first { throw refusal }
                let plan = try await check(order, in: view, adding: first)
                if let refusal = plan.overriding(context?.overrides ?? []).blockers.first {
                    throw refusal
                }
            }
            return try await start(.archive(order), createdBy: author, idempotencyKey: key)
        }
    }

    private func check(
        _ order: ArchiveOrder, in view: ClusterView, adding first: ChangePlan
    ) async throws(ClusterError) -> ChangePlan {
        var plan = first
        let state = view.state
        if order.backup != nil, let refusal = state.archive.refusalOfWrites {
            plan.blockers.append(refusal)
        }
        plan.warnings += view.obstacles(in: .all, waitsForOpenSlots: order.restore != nil)
            .map { .waits("\($0.reason)") }
        switch order.action {
        case .backup:
            plan.steps = [.change(ChangeSummary("back_up", of: "cluster:\(state.id)"))]
            if isDryRun { await checkLocation(in: view, into: &plan) }
        case .verify(let reading):
            plan.steps = [.change(ChangeSummary("verify_backup", of: "backup:\(reading.backup)"))]
        case .restore(let restore): try await check(restore, in: view, into: &plan)
        }
        return plan
    }

    private func checkLocation(in view: ClusterView, into plan: inout ChangePlan) async {
        let obstacles: [JobObstacle]
        do throws(ClusterError) {
            let probe = try await probeLocation(in: view)
            obstacles = probe.obstacles
            if let error = probe.removalError {
                plan.warnings.append(
                    .harm("objects cannot be deleted, so the archive keeps growing: \(error)"))
            }
        } catch {
            obstacles = [JobObstacle(address: view.selfAddress.resp, reason: error)]
        }
        plan.blockers += obstacles.map {
            let message =
                "node \($0.address) cannot use the location: \($0.reason.clause); all nodes need "
                + "the same directory or bucket, and the same key"
            return .archiveUnavailable(message, at: "address:\($0.address)")
        }
    }

    // MARK: Restores

    private func check(
        _ order: RestoreOrder, in view: ClusterView, into plan: inout ChangePlan
    ) async throws(ClusterError) {
        let state = view.state
        let shards = state.shards.filter { !state.slots.slots(of: $0.id).isEmpty }
        var memory = await self.memory(of: shards.map(\.primary), in: view)
        let settings = try await planTakeover(for: order, in: view, memory: memory, into: &plan)
        for shard in shards {
            plan.addReceiver(shard, of: state.slots.slots(of: shard.id), under: settings)
            memory[shard.primary]?.follow(settings.parameters, after: state.settings.parameters)
        }
        let catalog = try await catalog(of: order.reading.cluster)
        plan.warnings += catalog?.doubts(about: order.reading).map { .harm($0) } ?? []
        let mapping = KeyMapping(
            from: catalog?.keyspace ?? .slots, to: state.settings.keyspace, database: order.database
        )
        try await checkDatabases(of: order.reading, by: mapping, in: state, into: &plan)
        if order.onConflict == .refuse,
            let refusal = try await refusalOfKeys(in: mapping.targetSlots, state)
        {
            plan.blockers.append(refusal)
        }
        // Counting takes seconds, so a real request does it only for a limit of memory.
        let isLimited = shards.contains { memory[$0.primary]?.limit.byteCount ?? 0 > 0 }
        let isAccepted = context?.overrides.contains(.noMemory) == true
        guard isDryRun || isLimited && !isAccepted && plan.blockers.isEmpty else { return }
        let found: [ShardCounts]
        do { found = try await preview(order, in: view) } catch {
            guard case .blocked = error else { throw error }
            if !order.reading.cuts.isEmpty, error.damagedObject != nil {
                let advice =
                    catalog?.isDamageOfBackup(error) == true
                    ? "verify backup \(order.reading.backup); if that fails, this moment is "
                        + "replayed over an earlier one, as far as the archive has one"
                    : "later moments need that object too, up to the next backup; make one now"
                plan.warnings.append(.harm(advice))
            }
            return plan.blockers.append(error)
        }
        var whole = ChangePlan.RestorePreview(reading: order.reading)
        for shard in shards {
            let share = found.first { $0.shard == shard.id }
            whole.slots = whole.slots.union(share?.slots ?? SlotSet())
            whole.counts.add(share?.counts ?? ArchiveCounts())
            // Only hashed slots are samples of each other.
            let owned = state.slots.slots(of: shard.id)
            let isKnown = mapping == .slots ? share?.slots.isEmpty == false : share?.slots == owned
            if let share, let memory = memory[shard.primary], isKnown || mapping != .slots {
                let scale = mapping == .slots ? Double(owned.count) / Double(share.slots.count) : 1
                if let harm = Self.shortage(of: memory, for: share, times: scale, in: state) {
                    plan.add(harm)
                }
            }
            if memory[shard.primary].map({ !isKnown && $0.limit.byteCount != 0 }) ?? true {
                plan.warnings.append(.roomUnknown(shard.id))
            }
        }
        if let cause = whole.causeOfNoWrites {
            plan.warnings.append(.harm("this restore writes no keys, because \(cause)"))
        }
        plan.restore = whole
    }

    /// Refuses a database that the cluster lacks, and names those that are left out. What the plan
    /// does not find in time, the job's verification refuses.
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
                plan.warnings += mapping.warnings(about: used).map { .harm($0) }
                if !found.isComplete, mapping.target == .slots {
                    plan.warnings.append(.harm("further databases may be left out, too"))
                }
            } catch {
                // The count of the keys, or the verification, names a damaged object.
                guard case .blocked = error else { throw error }
            }
        }
        if let message = mapping.refusal(of: used, byDatabaseCount: state.settings.databaseCount) {
            plan.blockers.append(
                .blocked(by: .limitReached, of: "cluster:\(state.id)", message: message))
        }
    }

    /// Adds what ``takeOver(for:of:)`` will do, as if the caller did it now.
    ///
    /// - Returns: The settings under which the keys are written.
    private func planTakeover(
        for order: RestoreOrder, in view: ClusterView, memory: [NodeID: NodeMemory],
        into plan: inout ChangePlan
    ) async throws(ClusterError) -> ClusterSettings {
        var settings = view.state.settings
        if isDryRun, !order.takesUsers {
            plan.warnings += await warningsAboutAccess(to: order.reading, in: view.state)
        }
        guard order.takesUsers || order.takesFunctions || order.takesSettings else {
            return settings
        }
        let (saved, wasClosed) = try await savedState(of: order.reading)
        if order.takesSettings {
            let change = SettingsChange(restoring: saved.settings)
            plan.add(try Self.plan(.configure(change), as: .configure(view.state.id), in: view))
            plan.addHarm(of: .apply(.configure(change)), in: view, memory: memory)
            settings = change.changed(settings)
        }
        if order.takesFunctions,
            let show = try await unconditional.restoreFunctions(of: saved).plan
        {
            plan.add(try await show(view))
        }
        if order.takesUsers,
            let show = try await unconditional.restoreUsers(of: saved, wasClosed: wasClosed).plan
        {
            plan.add(try await show(view))
        }
        return settings
    }

    /// Warns if keys that another cluster has protected would be open to anybody in this one.
    private func warningsAboutAccess(
        to reading: ArchiveReading, in state: ClusterState
    ) async -> [ChangePlan.Warning] {
        guard reading.cluster != state.id, user(named: User.defaultName, in: state)?.isOpen == true
        else { return [] }
        do throws(ClusterError) {
            guard try await savedState(of: reading).wasClosed else { return [] }
            let message =
                "the old cluster required credentials, and this one stays open to anybody; to "
                + "protect the keys, restore the users too (emberctl: --with users)"
            return [.harm(message)]
        } catch {
            // The keys can be restored without the saved users, so this is no blocker.
            let message =
                "this cluster stays open to anybody, and it is not known whether the old one "
                + "required credentials: \(error.clause)"
            return [.harm(message)]
        }
    }

    private func refusalOfKeys(
        in slots: SlotSet, _ state: ClusterState
    ) async throws(ClusterError) -> ClusterError? {
        let keys = try await weighSlots(.keys)
        let count = keys.sum(of: slots)
        guard count == 0 else {
            let holder = slots == .all ? "the cluster" : "database \(slots)"
            let message =
                "\(holder) has \(count) keys already; set on_conflict to keep or replace, which "
                + "says what becomes of keys of the same name"
            return .blocked(by: .holdsKeys, of: "cluster:\(state.id)", message: message)
        }
        let silent = state.shards.first {
            !state.slots.slots(of: $0.id).subtracting(keys.slots).isEmpty
        }
        guard let silent else { return nil }
        throw .notReady("the primary of shard \(silent.id.short) does not answer")
    }

    /// A restore evicts no key. A key that replaces another one counts as needing no more memory.
    private static func shortage(
        of memory: NodeMemory, for share: ShardCounts, times scale: Double, in state: ClusterState
    ) -> Harm? {
        let counts = share.counts
        let limit = memory.limit.byteCount
        guard limit > 0, counts.createdCount > 0 else { return nil }
        let size = Double(counts.byteCount / max(1, counts.keyCount) + ImportedKey.storeOverhead)
        let need = Int(min(Double(counts.createdCount) * size * scale, 1e18))
        guard need > limit - memory.byteCount else { return nil }
        let message =
            "shard \(share.shard.short) uses \(memory.byteCount) bytes and would get about \(need) "
            + "more, but its maxmemory is \(limit); raise that limit, "
            + (state.hasDatabases ? "" : "add shards, ") + "or use a pattern"
        return Harm(code: .noMemory, subject: "shard:\(share.shard)", message: message)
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
    /// Clauses that say why the restore may not bring the keys that its client wants.
    fileprivate func doubts(about reading: ArchiveReading) -> [String] {
        var doubts: [String] = []
        if backup(reading.backup)?.isPartial == true {
            doubts.append("the backup lacks the slots that had no owner when it was made")
        }
        if backup(reading.backup)?.isDamaged == true {
            doubts.append("backup \(reading.backup) was found damaged")
        }
        if !reading.cuts.isEmpty, isAmbiguous(reading.time) {
            doubts.append(
                "clocks were set back across this moment; if they had been ahead, its keys are "
                    + "older, and only a backup has the later ones")
        }
        let before = (reading.time - Self.flushSpread)..<reading.time
        if !reading.cuts.isEmpty, let flush = flushes.first(where: { before.contains($0.time) }) {
            doubts.append(
                "shard \(flush.shard.short) was flushed \(reading.time - flush.time) ms before "
                    + "this moment; to get its keys too, restore the time of that flush")
        }
        return doubts
    }
}

extension ClusterState {
    fileprivate func archiveOrder(withKey key: String?) -> ArchiveOrder? {
        guard let key,
            case .archive(let order)? = jobs.first(where: { $0.idempotencyKey == key })?
                .kind
        else { return nil }
        return order
    }
}

extension ClusterError {
    /// Its text, without the words that say that it may be repeated.
    package var clause: String {
        if case .notReady(let text) = self { text } else { description }
    }
}

extension ArchiveOrder: ServedJob {
    var cancellingRole: AccessRole { requiredRole }

    func obstacles(of job: Job, in view: ClusterView) -> [JobObstacle] {
        guard let running = view.state.archiveJob(job.id) else { return job.obstacles }
        let state = view.state
        let isWriting = running.record.isWriting
        var found = view.obstacles(
            in: running.remaining, writes: isWriting, waitsForOpenSlots: isWriting)
        // A backup also reads the target's half of an open slot.
        for open in state.openSlots where backup != nil && running.remaining.contains(open.slot) {
            let other = state.shards[open.target].flatMap { view.obstacle(in: $0, to: "operation") }
            if let other, !found.contains(other) { found.append(other) }
        }
        let leader = view.leader?.address.resp ?? ""
        if let slot = running.remaining.intersection(state.slots.unassigned).ranges.first?.start {
            found.append(JobObstacle(address: leader, reason: .slotUnassigned(slot)))
        }
        found += job.obstacles.map {
            JobObstacle(address: $0.address, reason: .archiveUnavailable($0.reason.clause))
        }
        // A backup and a verification end with a manifest.
        var trouble = restore == nil ? state.archive.trouble?.message : nil
        if !state.archive.isOn { trouble = "the archive is off" }
        if let trouble, job.obstacles.isEmpty {
            found.append(JobObstacle(address: leader, reason: .archiveUnavailable(trouble)))
        }
        return Array(found.prefix(JobObstacle.countLimit))
    }
}
