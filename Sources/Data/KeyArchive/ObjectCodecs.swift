// The values in the objects of an archive. Their fields follow each other as they are written here.
// A change needs the next version in `FormatVersions.archive`. Readers get the version of their
// object from `WireReader.version`.

import EmberCluster
package import WireCodec

/// The most elements in any list of a manifest. The reader also rejects a count that the remaining
/// bytes cannot hold.
private let listLimit = 1 << 20

// An object is untrusted input. Its numbers are limited, so that arithmetic on them cannot overflow
// and they fit into log entries.
extension WireReader {
    fileprivate mutating func quantity(_ field: StaticString) throws(WireError) -> UInt64 {
        UInt64(try number(field, limit: ArchiveCounts.limit))
    }

    /// Reads a time in Unix milliseconds.
    fileprivate mutating func time(_ field: StaticString) throws(WireError) -> Int64 {
        let time = try signedVarint(field)
        guard time.magnitude < 1 << 48 else { throw error(field, .malformed("invalid timestamp")) }
        return time
    }
}

extension SavedState: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.counted(bytes)
        writer.bool(wasClosed)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            bytes: try reader.counted("bytes", limit: 1 << 30),
            wasClosed: try reader.bool("was closed"))
    }
}

extension BackupIndex: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(cluster)
        writer.value(state)
        writer.signedVarint(startedAt)
        writer.signedVarint(finishedAt)
        writer.list(parts)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(), of: try reader.value(), state: try reader.value())
        startedAt = try reader.time("started at")
        finishedAt = try reader.time("finished at")
        parts = try reader.list("parts", limit: ArchiveJobRecord.partLimit)
    }
}

extension ObjectPosition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(frame))
        writer.varint(UInt64(skipped))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            frame: try reader.number("frame", limit: ArchiveCounts.limit),
            skipped: try reader.number("skipped", limit: ArchiveCounts.limit))
    }
}

extension PartIndex.Entry: WireCodable {
    func encode(into writer: inout WireWriter) {
        writer.value(slot)
        writer.value(position)
        writer.varint(UInt64(byteCount))
        writer.varint(UInt64(keyCount))
        writer.varint(offset)
    }

    init(from reader: inout WireReader) throws(WireError) {
        self.init(slot: try reader.value())
        position = try reader.value()
        byteCount = try reader.number("byte count", limit: ArchiveCounts.limit)
        keyCount = try reader.number("key count", limit: ArchiveCounts.limit)
        offset = try reader.quantity("offset")
    }
}

extension PartIndex: WireCodable {
    func encode(into writer: inout WireWriter) {
        writer.list(entries)
    }

    init(from reader: inout WireReader) throws(WireError) {
        self.init(entries: try reader.list("entries", limit: HashSlot.count))
    }
}

extension StreamRun: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint64(id)
        writer.value(history)
        writer.varint(manifest)
        writer.uint64(basis)
        writer.uint8(origin.rawValue)
        writer.uint64(fork)
        writer.varint(start)
        writer.varint(end)
        writer.varint(UInt64(segmentCount))
        writer.varint(UInt64(byteCount))
        writer.signedVarint(startTime)
        writer.value(last)
        writer.varint(knownEnd)
        writer.signedVarint(knownTime)
        writer.list(flushes) { $0.signedVarint($1) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.uint64("id"), in: try reader.value(), after: try reader.quantity("manifest"),
            basis: try reader.uint64("basis"))
        origin = try reader.choice("origin")
        fork = try reader.uint64("fork")
        start = try reader.quantity("start")
        end = try reader.quantity("end")
        segmentCount = try reader.number("segment count", limit: ArchiveCounts.limit)
        byteCount = try reader.number("byte count", limit: ArchiveCounts.limit)
        startTime = try reader.time("start time")
        last = try reader.value()
        knownEnd = try reader.quantity("known end")
        knownTime = try reader.time("known time")
        for _ in 0..<(try reader.count("flushes", limit: Self.flushLimit)) {
            flushes.append(try reader.time("flush"))
        }
    }
}

extension ArchiveDamage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(object)
        writer.text(message)
        writer.varint(manifest)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.text("object", limit: 512),
            try reader.text("message", limit: ArchiveSummary.textByteLimit))
        manifest = try reader.quantity("manifest")
    }
}

extension SegmentDamage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(cause)
        writer.varint(UInt64(segment))
        writer.signedVarint(startTime)
        writer.varint(UInt64(intactByteCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.value(), at: try reader.number("segment", limit: ArchiveCounts.limit),
            startTime: try reader.time("start time"),
            intactByteCount: try reader.number("intact byte count", limit: ArchiveCounts.limit))
    }
}

extension ListedRun: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(run)
        writer.uint8(origin.rawValue)
        writer.varint(UInt64(firstSegment))
        writer.varint(start)
        writer.signedVarint(startTime)
        writer.varint(UInt64(formerByteCount))
        writer.varint(epoch)
        writer.varint(manifest)
        writer.optional(damage)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: StreamRun.self))
        origin = try reader.choice("origin")
        firstSegment = try reader.number("first segment", limit: ArchiveCounts.limit)
        start = try reader.quantity("start")
        startTime = try reader.time("start time")
        formerByteCount = try reader.number("former byte count", limit: ArchiveCounts.limit)
        epoch = try reader.quantity("epoch")
        manifest = try reader.quantity("manifest")
        damage = try reader.optional("damage")
    }
}

extension ShardStream: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.list(runs)
        writer.bool(isLive)
        writer.bool(isOpen)
        writer.varint(floor)
        writer.varint(slotsChangedIn)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: ShardID.self))
        runs = try reader.list("runs", limit: listLimit)
        isLive = try reader.bool("is live")
        isOpen = try reader.bool("is open")
        floor = try reader.quantity("floor")
        slotsChangedIn = try reader.quantity("awaited")
    }
}

extension ListedBackup.Base: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(anchor)
        writer.varint(epoch)
        writer.list(ends)
        writer.optionalTime(startTime)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            anchor: try reader.quantity("anchor"), epoch: try reader.quantity("epoch"),
            ends: try reader.list("ends", limit: listLimit),
            startTime: try reader.bool("start time") ? reader.time("start time") : nil)
    }
}

extension ListedBackup: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(manifest)
        writer.value(origin)
        writer.signedVarint(startedAt)
        writer.signedVarint(finishedAt)
        writer.uint8((verifiedAt == nil ? 0 : 1) | (isPartial ? 2 : 0) | (hasFailedJob ? 4 : 0))
        if let verifiedAt { writer.signedVarint(verifiedAt) }
        writer.varint(UInt64(keyCount))
        writer.varint(UInt64(byteCount))
        writer.optional(base)
        writer.optional(damage)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: JobID.self))
        manifest = try reader.quantity("manifest")
        origin = try reader.value()
        startedAt = try reader.time("started at")
        finishedAt = try reader.time("finished at")
        let flags = try reader.number("flags", limit: 7)
        verifiedAt = flags & 1 == 0 ? nil : try reader.time("verified at")
        isPartial = flags & 2 != 0
        hasFailedJob = flags & 4 != 0
        keyCount = try reader.number("key count", limit: ArchiveCounts.limit)
        byteCount = try reader.number("byte count", limit: ArchiveCounts.limit)
        base = try reader.optional("base")
        damage = try reader.optional("damage")
    }
}

extension RestorableSpan: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.signedVarint(start)
        writer.signedVarint(end)
        writer.varint(epoch)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            start: try reader.time("start"), end: try reader.time("end"),
            epoch: try reader.quantity("epoch"))
    }
}

extension ListedState: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint64(id)
        writer.varint(manifest)
        writer.varint(revision)
        writer.signedVarint(time)
        writer.optional(damage)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.uint64("id"), after: try reader.quantity("manifest"),
            revision: try reader.quantity("revision"), at: try reader.time("time"))
        damage = try reader.optional("damage")
    }
}

extension ListedTenure: WireCodable {
    func encode(into writer: inout WireWriter) {
        writer.value(tenure)
        writer.varint(manifest)
        writer.varint(epoch)
        writer.bool(awaitsKeys)
    }

    init(from reader: inout WireReader) throws(WireError) {
        self.init(
            tenure: try reader.value(), manifest: try reader.quantity("manifest"),
            epoch: try reader.quantity("epoch"),
            awaitsKeys: reader.isEarlierLayout(if: reader.version < 3)
                ? false : try reader.bool("awaits keys"))
    }
}

extension RunningBackup: WireCodable {
    func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(anchor)
    }

    init(from reader: inout WireReader) throws(WireError) {
        self.init(id: try reader.value(), anchor: try reader.quantity("anchor"))
    }
}

extension Catalog: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(cluster)
        writer.varint(number)
        writer.uint64(self.writer)
        writer.signedVarint(time)
        writer.varint(appliedIndex)
        writer.varint(epoch)
        writer.varint(closingManifest)
        writer.varint(quietManifest)
        writer.list(streams)
        writer.list(tenures)
        writer.list(backups)
        writer.list(running)
        writer.list(points)
        writer.list(states)
        writer.list(spans)
        writer.bool(isSpanOpen)
        writer.signedVarint(retentionTime)
        writer.uint8(keyspace.rawValue)
        writer.varint(prunedManifest)
        writer.optionalText(maintenanceError)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value())
        number = try reader.quantity("number")
        writer = try reader.uint64("writer")
        time = try reader.time("time")
        appliedIndex = try reader.quantity("applied index")
        epoch = try reader.quantity("epoch")
        closingManifest = try reader.quantity("closing manifest")
        quietManifest = try reader.quantity("quiet manifest")
        streams = OrderedTable(try reader.list("streams", limit: listLimit))
        tenures = try reader.list("tenures", limit: listLimit)
        backups = try reader.list("backups", limit: listLimit)
        running = try reader.list("running", limit: listLimit)
        points = try reader.list("points", limit: Self.pointLimit)
        states = try reader.list("states", limit: listLimit)
        spans = try reader.list("spans", limit: listLimit)
        isSpanOpen = try reader.bool("is span open") && !spans.isEmpty
        retentionTime = try reader.time("retention time")
        keyspace = try reader.choice("keyspace")
        prunedManifest = try reader.quantity("pruned manifest")
        maintenanceError = try reader.optionalText(
            "maintenance error", limit: ArchiveSummary.textByteLimit)
    }
}
