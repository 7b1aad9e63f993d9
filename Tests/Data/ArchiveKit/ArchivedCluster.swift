package import ArchiveReplay
import BackupExport
package import EmberCluster
package import KeyArchive
import Keyspace

/// The shards of a ``TopologyLog`` with real stores, and their archive. A test takes each step.
package final class ArchivedCluster {
    package let objects = MemoryStore()
    package let location: ArchiveLocation
    package var log: TopologyLog
    package private(set) var catalog: Catalog
    package private(set) var primaries: [ArchivedPrimary] = []
    /// In Unix milliseconds.
    package private(set) var time: Int64 = 1_000_000
    private var lastID: UInt64 = 0

    /// The stores are empty, and their streams begin with a mark that says so.
    package init(_ formed: TopologyLog = .formed) {
        log = formed
        var sizes = ObjectSizes()
        sizes.frameByteCount = 2_048
        sizes.partByteCount = 8_192
        sizes.readByteCount = 3_000
        location = objects.location(sizes: sizes)
        catalog = Catalog(of: formed.state.id)
        primaries = (0..<3).map { makePrimary(RecordedStream(log.history(of: $0))) }
    }

    private func makePrimary(_ stream: RecordedStream) -> ArchivedPrimary {
        let primary = ArchivedPrimary(stream, at: location)
        primary.follow(log.state)
        primary.store.setSink(stream)
        if stream.offset == 0 { primary.mark(.empty, at: time) }
        return primary
    }

    private func nextID() -> UInt64 {
        lastID += 2
        return lastID
    }

    // MARK: Clients and failures

    /// Executes each command at the owner of its first key.
    package func run(_ commands: String...) {
        for command in commands {
            let owner = log.state.slots.owner(of: keySlot(String(command.split(separator: " ")[1])))
            primaries[log.shards.firstIndex(of: owner!)!].store.execute([command], at: time)
        }
    }

    /// Executes the commands as one transaction in a database.
    package func run(in database: Int, _ commands: String...) {
        primaries[0].store.execute(commands, in: Database(database), at: time)
    }

    /// Time passes. All primaries follow the log, unless they lag, and write a mark.
    ///
    /// - Returns: The time of the marks.
    @discardableResult
    package func tick(by step: Int64 = 100, lagging: [Int] = []) -> Int64 {
        time += step
        for (number, primary) in primaries.enumerated() {
            if !lagging.contains(number) { primary.follow(log.state) }
            primary.mark(at: time)
        }
        return time
    }

    /// - Parameter offset: The successor has the stream up to here; nil if it has no keys.
    package func failOver(_ shard: Int, keeping offset: UInt64?) {
        time += 1
        log.replacePrimary(of: shard)
        let predecessor = offset.map { (primaries[shard].stream, $0) }
        primaries[shard] = makePrimary(RecordedStream(log.history(of: shard), after: predecessor))
    }

    /// All primaries start again with their keys, and write a mark.
    package func restart(after duration: Int64) {
        time += duration - Int64(primaries.count)
        for shard in primaries.indices { failOver(shard, keeping: primaries[shard].stream.offset) }
        tick(by: 0)
    }

    // MARK: The archive

    /// The primary writes all segments that it can.
    ///
    /// - Parameter state: Its view of the log, if that is not the present one.
    package func writeSegments(of shard: Int, in state: ClusterState? = nil) async throws {
        let archiver = primaries[shard].archiver
        while try await archiver.step(
            of: log.shards[shard], in: state ?? log.state, drawing: nextID())
        {}
    }

    /// All primaries write their segments, and the leader writes the next manifest.
    package func archive(with report: ScrubReport = ScrubReport()) async throws {
        for shard in primaries.indices { try await writeSegments(of: shard) }
        catalog.apply(report)
        catalog.advance(to: log.state, with: primaries.compactMap(\.archiver.run))
        catalog.writer = TopologyLog.writer
        catalog.time = time
        catalog.prune(for: log.state, at: time)
        if let violation = catalog.violation { throw ArchiveError.refused(violation) }
        try await location.write(catalog)
        log.apply(
            .archive(.record(catalog.summary, through: catalog.appliedIndex, by: catalog.writer)))
    }

    /// An operator resets the archive.
    package func reset() {
        log.apply(.archive(.reset))
        log.apply(.archive(.claim(writer: TopologyLog.writer)))
        catalog.adopt(after: catalog.number, at: time)
    }

    /// Removes the objects that the catalog calls garbage, and returns their names.
    @discardableResult
    package func sweep() throws -> [String] {
        let garbage = objects.names.filter(catalog.isGarbage)
        try objects.remove(garbage)
        return garbage
    }

    /// Makes a backup, and archives the streams until it is a base.
    ///
    /// - Parameter meanwhile: Runs when the job has begun, and no slot is read yet.
    @discardableResult
    package func backUp(meanwhile: () -> Void = {}) async throws -> JobID {
        try await archive()
        let id = log.start(.archive(ArchiveRequest(.backup(BackupRequest(.archive)))), at: time)
        let job = log.state.archiveJob(id)!
        try await archive()
        meanwhile()
        let folder = catalog.names.backup(id, after: job.record.manifest)
        var index = BackupIndex(
            id, of: log.state.id, state: SavedState(bytes: [], wasClosed: false))
        let open = SlotSet(log.state.openSlots.map { SlotRange($0.slot) })
        for shard in log.shards where !log.state.slots.slots(of: shard).isEmpty {
            let slots = log.state.slots.slots(of: shard).subtracting(open)
            index.parts.append(try await save(slots, .whole, of: shard, to: folder))
        }
        for open in log.state.openSlots {
            index.parts.append(
                try await save(SlotSet(open.slot), .source, of: open.source, to: folder))
            index.parts.append(
                try await save(SlotSet(open.slot), .target, of: open.target, to: folder))
        }
        for part in index.parts { log.apply(.steerArchiveJob(id, .saved(part))) }
        index.startedAt = time
        index.finishedAt = time
        catalog.add(try await location.write(index, to: folder), of: job)
        log.apply(.endJob(id, .succeeded, at: time))
        tick()
        try await archive()
        return id
    }

    private func save(
        _ slots: SlotSet, _ half: BackupPart.Half, of shard: ShardID, to folder: BackupFolder
    ) async throws -> BackupPart {
        let primary = primaries[log.shards.firstIndex(of: shard)!]
        let state = log.state
        let openRevision = half == .whole ? nil : state.revision(ofOpen: slots.ranges[0].start)
        var part = BackupPart(nextID(), in: primary.stream.history)
        part.half = half
        part.revision = openRevision ?? state.revision
        part.keyspace = state.settings.keyspace
        primary.follow(state)
        var export = RDBExport(
            try SlotClaim(slots, of: shard, openRevision: openRevision, in: state, at: log.index),
            loadCount: primary.store.loadCount, hasOffsets: true)
        let writer = PartWriter(part, of: slots, to: folder, in: location)
        while true {
            switch export.next(from: primary.store) {
            case .send(let bytes): try bytes.withUnsafeBytes { try writer.receive($0) }
            case .confirm: export.confirm(with: state)
            case .end: return try await writer.finish()!
            }
        }
    }

    /// A reader that knows only the location.
    ///
    /// - Returns: Nil outside the window.
    package static func reader(
        at time: Int64, in location: ArchiveLocation, _ settings: ArchiveReader.Settings = .init()
    ) async throws(ArchiveError) -> ArchiveReader? {
        guard let catalog = try await location.catalog(of: TopologyLog.formed.state.id),
            let reading = try await location.reading(at: time, in: catalog)
        else { return nil }
        return try await ArchiveReader(reading, in: catalog, at: location, settings, seed: 5)
    }
}
