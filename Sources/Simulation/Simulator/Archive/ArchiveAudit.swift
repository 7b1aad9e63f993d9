// Reads an archive as after the loss of all nodes, and compares it with the recorded streams.

import ArchiveReplay
import EmberCluster
import KeyArchive
import Keyspace
import RDBFormat

/// The shards that hold a watched slot from one revision on.
struct SlotHolders: Equatable {
    let revision: Revision
    /// The owner, and then the target if the slot is open.
    let shards: [ShardID]
}

/// The rules of ``ArchiveChecker`` for one manifest.
///
/// Confined to the thread that runs the world.
struct ArchiveAudit {
    let catalog: Catalog
    let location: ArchiveLocation
    let recorder: StreamRecorder
    /// For each watched slot, oldest first.
    let holders: [[SlotHolders]]
    /// Two wall clocks differ by so many milliseconds at most.
    let skew: Int64
    let comparison: KeyComparison
    unowned let world: World

    private var watched: [HashSlot] { world.plan.keyspace.watchedSlots }

    // MARK: Moments

    /// Checks a time of the window.
    func check(at time: Int64, _ random: inout SplitMix64) async throws(ArchiveError) {
        guard let reading = try await location.reading(at: time, in: catalog) else {
            return world.fail(
                .restoredKeysWrong, "\(time) is in the window \(catalog.window), and is not found")
        }
        let sources = watched.indices.flatMap { halves(of: $0, at: reading.cuts) }
        // The manual promises that "times are accurate to about 100 ms". Once a slot has left a
        // shard, every later mark of that shard restores the same keys of the slot.
        let owners = sources.filter { $0.cut.mark.revision < $0.leaving }.map(\.cut.shard)
        // The manual: "If all clocks were ahead for a long time, a restore may return older data
        // than you requested".
        let end = catalog.recordedWindow.last?.end ?? 0
        if !TimeMark.isSetback(from: end, to: world.wallMilliseconds) {
            for cut in reading.cuts where sources.contains(where: { $0.cut.shard == cut.shard }) {
                check(cut, at: time, over: reading.backup, mustBeLast: owners.contains(cut.shard))
            }
            for index in holders.indices { checkOwner(of: index, in: reading) }
        }
        try await check(reading, &random)
    }

    /// Restores both ends of each span of the window, three random times, and the backups and
    /// points that are not listed as damaged.
    func checkRestorable(_ random: inout SplitMix64) async throws(ArchiveError) {
        let window = catalog.window
        var times = window.flatMap { [$0.start, $0.end] }
        for _ in 0..<3 where !window.isEmpty {
            let span = random.pick(window)
            times.append(Int64.random(in: span.start...span.end, using: &random))
        }
        for time in times { try await check(at: time, &random) }
        // Without damage, the other audits have read the same bytes.
        guard world.storage.archive?.damagedObjects.isEmpty == false else { return }
        for backup in catalog.backups where !backup.isDamaged { try await check(backup, &random) }
        for point in catalog.points where catalog.has(point) {
            if let reading = catalog.reading(of: point) { try await check(reading, &random) }
        }
    }

    /// Checks the reading that undoes a flush and those that follow it.
    func check(flushAt time: Int64, _ random: inout SplitMix64) async throws(ArchiveError) {
        let later = catalog.flushes(following: time)
        guard let reading = try await location.reading(at: time, in: catalog, except: later) else {
            return world.fail(
                .restoredKeysWrong, "the flush at \(time) is listed, and is not found")
        }
        try await check(reading, &random)
    }

    /// The recorded streams say who had got the slot by then. No earlier holder may count.
    private func checkOwner(of index: Int, in reading: ArchiveReading) {
        let last = holders[index].last { holder in
            holder.shards.allSatisfy { shard in
                recorder.survivingPath(of: shard).contains { step in
                    recorder.stream(of: step.history)?.marks.contains {
                        $0.cut.offset <= step.offset && $0.cut.mark.revision >= holder.revision
                            && $0.cut.mark.time < reading.time - skew
                    } == true
                }
            }
        }
        let known = halves(of: index, at: reading.cuts).map(\.cut.mark.revision).max() ?? 0
        guard let last, known < last.revision else { return }
        world.fail(
            .wrongRestoreMark, "\(describe(reading)) does not know \(last) of slot number \(index)")
    }

    /// Compares the restored keys with the recorded ones.
    func check(_ reading: ArchiveReading, _ random: inout SplitMix64) async throws(ArchiveError) {
        _ = try await location.state(of: reading, in: catalog)
        let found = try await read(reading, &random)
        for (index, slot) in watched.enumerated() {
            let halves = halves(of: index, at: reading.cuts)
            let contents = halves.map { half -> [DumpedKey]? in
                let keys = recorder.keys(of: index, at: half.cut.position, leaving: half.leaving)
                guard half.leaving < .max else { return keys }
                // A former owner goes on removing expired keys until its next mark. The manual: a
                // key "that has expired since does not come back".
                return keys?.filter { key in
                    let hasExpired = key.expiry != 0 && key.expiry < half.cut.mark.time
                    return !hasExpired || found[index].contains { $0.key == key.key }
                }
            }
            guard let difference = comparison.difference(of: found[index], from: contents) else {
                continue
            }
            let cuts = halves.map { "\($0.cut.text)" + ($0.leaving < .max ? " (has left)" : "") }
            world.fail(
                .restoredKeysWrong, "\(describe(reading)), slot \(slot) from \(cuts): \(difference)"
            )
        }
        checkSavedKeys(found, of: reading)
    }

    /// The shards whose keys of the slot count: the last ones that had got it at their cuts.
    private func halves(
        of index: Int, at cuts: [StreamCut]
    ) -> [(cut: StreamCut, leaving: Revision)] {
        let all = holders[index]
        for position in all.indices.reversed() {
            let shards = all[position].shards
            let halves = shards.compactMap { shard -> (cut: StreamCut, leaving: Revision)? in
                // The source of an open slot had all keys from the change before the opening on.
                let since = all[shard == shards.last ? position : max(0, position - 1)].revision
                guard let cut = cuts.first(where: { $0.shard == shard }),
                    cut.mark.revision >= since
                else { return nil }
                return (
                    cut, all[position...].first { !$0.shards.contains(shard) }?.revision ?? .max
                )
            }
            if halves.count == shards.count { return halves }
        }
        return []
    }

    /// Marks that follow no effects may be left out.
    private func check(_ cut: StreamCut, at time: Int64, over base: JobID, mustBeLast: Bool) {
        // A primary also archives the marks that its predecessors have left it.
        let marks = recorder.path(to: cut.position).flatMap {
            recorder.stream(of: $0.history)?.marks.map(\.cut) ?? []
        }
        guard cut.mark.time <= time,
            let cut = marks.first(where: { $0.offset == cut.offset && $0.mark == cut.mark })
        else {
            return world.fail(
                .wrongRestoreMark, "\(time) is cut at \(cut.text), which is no earlier mark")
        }
        guard mustBeLast else { return }
        let foreign = world.checker(ArchiveTakeoverChecker.self)?.foreignRevisions(
            over: catalog.backup(base))
        let path = recorder.survivingPath(of: cut.shard, ignoring: foreign ?? 0..<0)
        let isLost = !path.contains { $0.history == cut.history && $0.offset >= cut.offset }
        // The manual, about a clock that is wrong: "its timestamps are wrong by the same amount".
        let leap = path.flatMap { recorder.stream(of: $0.history)?.marks.map(\.cut) ?? [] }
            .filter { $0.offset > cut.offset && TimeMark.isSetback(from: $0.mark.time, to: time) }
            .map(\.offset).min()
        // A former primary's marks may already have moved the window past this time.
        let wasPassed = recorder.streams.contains {
            $0.history.shard == cut.shard && $0.history.since < cut.history.since
                && $0.marks.last?.cut.mark.time ?? .min >= time
        }
        for step in path where step.history.since >= cut.history.since {
            // A successor's clock may be behind the marks of a lost tail.
            let end = step.history == cut.history && !wasPassed ? time : time - skew - 1
            let later = recorder.stream(of: step.history)?.marks.last {
                $0.cut.offset <= min(step.offset, leap ?? .max) && $0.cut.mark.time <= end
                    && ($0.effectEnd > cut.offset || isLost && step.history != cut.history)
            }
            guard let later else { continue }
            world.fail(.wrongRestoreMark, "\(time) is cut at \(cut.text), not at \(later.cut.text)")
        }
    }

    /// A key that was there all the time must be restored.
    private func checkSavedKeys(_ found: [[DumpedKey]], of reading: ArchiveReading) {
        guard let run = world.storage.archive, let savedAt = run.savedAt,
            reading.time >= savedAt + skew
        else { return }
        // The manual: a restore "returns each shard to its last timestamp before the requested
        // time". So only a flush or a loss before that timestamp (a mark) excuses a key. A backup
        // has no marks.
        let lastMark = reading.cuts.map(\.mark.time).max() ?? world.wallMilliseconds
        if let removal = run.removalTimes.first, removal <= lastMark + skew { return }
        for (index, name) in SavedKeys.other.names(in: world.plan.keyspace).enumerated()
        where !found[index].contains(where: { $0.key == name }) && !run.refusedKeys.contains(name) {
            // The manual, about a cache: "the slots open at once, without their keys".
            if let lost = run.lostShard, lost.emptiedSlots.contains(watched[index]),
                lost.emptiedAt <= lastMark + skew
            {
                continue
            }
            let cuts = reading.cuts.map(\.text)
            world.fail(
                .permanentKeyMissing,
                "\(describe(reading)) lacks \(KeyComparison.text(name)); \(cuts)")
        }
    }

    // MARK: Backups

    /// A backup has each slot once, as it was at its offset.
    func check(_ backup: ListedBackup, _ random: inout SplitMix64) async throws(ArchiveError) {
        let parts = try await location.index(of: backup, in: catalog).parts
        func slots(_ halves: BackupPart.Half...) -> (count: Int, union: SlotSet) {
            let sets = parts.filter { halves.contains($0.half) }.map(\.slots)
            return (sets.reduce(0) { $0 + $1.count }, sets.reduce(SlotSet()) { $0.union($1) })
        }
        guard slots(.whole, .source) == (HashSlot.count, .all), slots(.source) == slots(.target)
        else {
            return world.fail(.backupWrong, "backup \(backup.id) has not each slot once: \(parts)")
        }

        let reading = ArchiveReading(backup.id, of: catalog.cluster, at: backup.startedAt)
        let found = try await read(reading, &random)
        for (index, slot) in watched.enumerated() {
            var contents: [[DumpedKey]?] = []
            for part in parts.sorted(by: { $0.half.rawValue < $1.half.rawValue })
            where part.slots.contains(slot) {
                let reader = try await PartReader(
                    part, of: catalog.folder(of: backup), in: location)
                let at = HistoryPosition(history: part.history, offset: reader.offset(of: slot))
                contents.append(recorder.keys(of: index, at: at))
            }
            if let difference = comparison.difference(of: found[index], from: contents) {
                world.fail(.backupWrong, "backup \(backup.id), slot \(slot): \(difference)")
            }
        }
        checkSavedKeys(found, of: reading)
    }

    // MARK: Reading

    /// The keys of each watched slot. Now and then all slots are read, or the room is too small.
    private func read(
        _ reading: ArchiveReading, _ random: inout SplitMix64
    ) async throws(ArchiveError) -> [[DumpedKey]] {
        world.counters.restoredMoments += 1
        var settings = ArchiveReader.Settings()
        let slots = random.chance(30) ? SlotSet.all : SlotSet(watched.map { SlotRange($0) })
        if slots != .all, random.chance(300) {
            settings.scratchByteLimit = 5_000 + random.below(40_000)
            settings.disk = MemoryScratchDisk()
        }
        do {
            return try await read(slots, of: reading, settings, seed: random.next())
        } catch {
            guard error.description.contains("--restore-memory") else { throw error }
            return try await read(slots, of: reading, .init(), seed: random.next())
        }
    }

    private func read(
        _ slots: SlotSet, of reading: ArchiveReading, _ settings: ArchiveReader.Settings,
        seed: UInt64
    ) async throws(ArchiveError) -> [[DumpedKey]] {
        let reader = try await ArchiveReader(
            reading, in: catalog, at: location, settings, seed: seed)
        reader.spoolByteLimit = .max
        var found = watched.map { _ in [DumpedKey]() }
        var finished = SlotSet()
        try await reader.read(slots, matching: nil) { batch in
            for key in batch.keys {
                let slot = key.slot
                guard let index = watched.firstIndex(of: slot),
                    !finished.contains(slot)
                else {
                    world.fail(
                        .restoredKeysWrong, "\(KeyComparison.text(key.name)) comes out of turn")
                    continue
                }
                found[index].append(
                    DumpedKey(key.name, payload: key.payload ?? [], expiry: key.expiry))
            }
            finished = finished.union(batch.finished)
            return true
        }
        if finished != slots {
            world.fail(.restoredKeysWrong, "\(describe(reading)) ends with \(finished)")
        }
        return found
    }

    private func describe(_ reading: ArchiveReading) -> String {
        "\(reading.time) over backup \(reading.backup) in manifest \(catalog.number)"
    }
}

extension StreamCut {
    var position: HistoryPosition { HistoryPosition(history: history, offset: offset) }

    /// For messages.
    var text: String {
        "\(mark.kind) mark \(mark.time) of \(shard.short) since \(history.since) at \(offset), "
            + "revision \(mark.revision)"
    }
}
