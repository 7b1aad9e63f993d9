// Objects that cannot be read, and the times that they take out of the window (see
// "The archive checks itself" in KeyArchive/DESIGN.md).
//
// Damage only hides times. The spans stay as they were recorded, and retention goes by those. So
// nothing is deleted because a key file was wrong for an hour, and the times are back in the window
// as soon as their objects are.

@_spi(Mutants) package import EmberCluster

/// An object that the scrubber, the leader's background check of the archive, could not read.
package struct ArchiveDamage: Hashable, Sendable {
    package let object: String
    /// A clause that names the object and its fault.
    package let message: String
    /// The number of the manifest just before the one that first listed this damage.
    package internal(set) var manifest: UInt64 = 0

    package init(of object: String, _ message: String) {
        self.object = object
        self.message = ArchiveSummary.shortened(message)
    }
}

/// The first segment of a run that cannot be read. No replay gets past it.
package struct SegmentDamage: Hashable, Sendable {
    package internal(set) var cause: ArchiveDamage
    package let segment: Int
    /// The first time that may need the segment, in Unix milliseconds.
    package let startTime: Int64
    /// The size of the objects with the earlier segments, for comparison with later listings.
    package let intactByteCount: Int

    package init(_ cause: ArchiveDamage, at segment: Int, startTime: Int64, intactByteCount: Int) {
        self.cause = cause
        self.segment = segment
        self.startTime = startTime
        self.intactByteCount = intactByteCount
    }
}

/// The scrubber's latest verdict on each entry of a catalog that it has checked. Nil means intact.
package struct ScrubReport: Hashable, Sendable {
    package var backups: [JobID: ArchiveDamage?] = [:]
    package var states: [UInt64: ArchiveDamage?] = [:]
    package var runs: [ListedRun.ID: SegmentDamage?] = [:]

    package init() {}

    /// Drops the verdicts on what retention has removed.
    package mutating func forget(unlistedIn catalog: Catalog) {
        let stateIDs = Set(catalog.states.map(\.id))
        let runIDs = Set(catalog.streams.flatMap(\.runs).map(\.id))
        backups = backups.filter { catalog.backup($0.key) != nil }
        states = states.filter { stateIDs.contains($0.key) }
        runs = runs.filter { runIDs.contains($0.key) }
    }
}

extension Catalog {
    /// Records in the catalog which objects the scrubber has found damaged or intact.
    package mutating func apply(_ report: ScrubReport) {
        let number = number
        func dated(_ found: ArchiveDamage, after known: ArchiveDamage?) -> ArchiveDamage {
            if let known, known.object == found.object { return known }
            var found = found
            found.manifest = number
            return found
        }
        for (index, backup) in backups.enumerated() {
            guard let verdict = report.backups[backup.id] else { continue }
            backups[index].damage = verdict.map { dated($0, after: backup.damage) }
        }
        for (index, state) in states.enumerated() {
            guard let verdict = report.states[state.id] else { continue }
            states[index].damage = verdict.map { dated($0, after: state.damage) }
        }
        streams.updateAll { stream in
            for (index, listed) in stream.runs.enumerated() {
                guard var verdict = report.runs[listed.id] else { continue }
                if let cause = verdict?.cause {
                    verdict?.cause = dated(cause, after: listed.damage?.cause)
                }
                stream.runs[index].damage = verdict
            }
        }
    }

    /// All that the scrubber has found: at most one object of each backup and of each run.
    package var damage: [ArchiveDamage] {
        backups.compactMap(\.damage) + states.compactMap(\.damage)
            + streams.flatMap(\.runs).compactMap(\.damage?.cause)
    }

    /// The latest damage to report; nil once a good requested or scheduled backup has followed it.
    /// A backup that the cluster makes by itself does not clear it, because an operator must learn
    /// of the damage.
    var unansweredDamage: ArchiveDamage? {
        guard let latest = damage.max(by: { $0.manifest < $1.manifest }) else { return nil }
        let isAnswered = backups.contains {
            $0.origin != .archive && $0.isGood && $0.manifest >= latest.manifest
        }
        return isAnswered ? nil : latest
    }

    /// Whether the archive has damage that this backup does not make up for, so that a new backup
    /// is needed.
    func hasDamage(unrepairedBy backup: ListedBackup) -> Bool {
        guard let base = backup.base, !backup.isDamaged,
            damage.allSatisfy({ $0.manifest <= backup.manifest })
        else { return true }
        // A backup taken during a migration needs the segments since the migration began, which may
        // include the damaged one. A new backup helps only once no slot is moving.
        return quietManifest == number && streams.contains { $0.meetsDamage(at: .max, over: base) }
    }

    /// The least time between two backups that are made because of damage, in milliseconds. It
    /// doubles with each discovery. If all new objects are unreadable too, as with a wrong key
    /// file, backups without a pause would only fill the location.
    var repairDelay: Int64 {
        let repeatCount = max(Set(damage.map(\.manifest)).count - 1, 0)
        return (1_000 << Int64(min(repeatCount, 20))) - 1_000
    }

    // MARK: The window

    /// The times that can be restored, oldest first. Between two spans there is a gap.
    package var window: [RestorableSpan] {
        guard !damage.isEmpty || backups.contains(where: \.isDamaged) else { return recordedWindow }
        return recordedWindow.flatMap(intactParts)
    }

    /// Whether the time, in Unix milliseconds, is in the ``window``.
    package func isRestorable(_ time: Int64) -> Bool {
        span(at: time).map { isIntact(at: time, in: $0.epoch) } ?? false
    }

    /// Whether the window grows, so that it will have the present moment soon.
    package var isWindowGrowing: Bool { isSpanOpen && isIntact(at: .max - 1, in: epoch) }

    private func intactParts(of span: RestorableSpan) -> [RestorableSpan] {
        // Split the range at each time where the objects that a restore needs may change. Each
        // piece is then either wholly restorable or not at all.
        var changes = backups.compactMap(\.base?.startTime) + states.map(\.time)
        for listed in streams.flatMap(\.runs) {
            if let damage = listed.damage { changes += [damage.startTime, listed.run.last.time] }
        }
        let inner = Set(changes).filter { span.start < $0 && $0 <= span.end }.sorted()
        var parts: [RestorableSpan] = []
        for (start, next) in zip([span.start] + inner, inner + [span.end + 1])
        where isIntact(at: start, in: span.epoch) {
            if parts.last?.end == start - 1 {
                parts[parts.count - 1].end = next - 1
            } else {
                parts.append(RestorableSpan(start: start, end: next - 1, epoch: span.epoch))
            }
        }
        return parts
    }

    private func isIntact(at time: Int64, in epoch: UInt64) -> Bool {
        guard let backup = base(at: time, in: epoch), !backup.isDamaged, let base = backup.base,
            state(at: time)?.damage == nil
        else { return false }
        if Mutant.damagedTimesStay.isPlanted { return true }
        return !streams.contains { $0.meetsDamage(at: time, over: base) }
    }
}

extension ShardStream {
    /// Whether a restore of this time would have to read a damaged segment.
    ///
    /// The replay reads all segments since the base backup. Earlier segments are read only to find
    /// the shard's stream position for the time, which happens if the shard's clock was ahead of
    /// the others.
    func meetsDamage(at time: Int64, over base: ListedBackup.Base) -> Bool {
        var isBeforeGap = false
        for listed in runs.reversed() where listed.epoch <= base.epoch {
            if let damage = listed.damage, damage.startTime <= time {
                let isReplayed = listed.manifest > base.anchor
                let isSearched = !isBeforeGap && time < listed.run.last.time
                if isReplayed || isSearched { return true }
            }
            if listed.origin == .gap, listed.startTime <= time { isBeforeGap = true }
        }
        return false
    }
}
