import EmberCluster

// The byte layouts of the archive's Raft entries and state. Fields are stored in the order in which
// the code below writes them. An enum begins with one byte for its case.

extension History: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(since)
        writer.value(boot)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            shard: try reader.value(), since: try reader.counter("since"), boot: try reader.value())
    }
}

extension HistoryPosition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(history)
        writer.varint(offset)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(history: try reader.value(), offset: try reader.counter("offset"))
    }
}

extension TimeMark: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(kind.rawValue)
        writer.signedVarint(time)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("kind"), at: try reader.signedVarint("time"),
            revision: try reader.counter("revision"))
    }
}

extension StreamCut: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(mark)
        writer.varint(offset)
        writer.value(history)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            at: try reader.value(), offset: try reader.counter("offset"), in: try reader.value())
    }
}

extension RestorePoint: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(id)
        writer.text(createdBy)
        writer.list(cuts)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.text("id", limit: ArchiveState.nameByteLimit),
            createdBy: try reader.text("created by", limit: commandTextLimit),
            cuts: try reader.list("cuts", limit: ClusterState.nodeLimit))
    }
}

extension Tenure.Import: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(opening)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(by: try reader.value(), opening: try reader.counter("opening"))
    }
}

extension Tenure: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(slots)
        writer.value(shard)
        writer.varint(generation)
        writer.optional(importer)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.value(), by: try reader.value(),
            generation: try reader.counter("generation"), importer: try reader.optional("importer"),
            since: try reader.counter("revision"))
    }
}

extension ArchiveSummary.Position: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(history)
        writer.varint(offset)
        writer.uint64(run)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            in: try reader.value(), offset: try reader.counter("offset"),
            run: try reader.uint64("run"))
    }
}

extension ArchiveSummary: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(manifest)
        writer.uint64(self.writer)
        writer.varint(closingManifest)
        writer.records(positions)
        writer.optionalTime(window?.lowerBound)
        if let window { writer.signedVarint(window.upperBound) }
        writer.optionalTime(lastBackupAt)
        writer.varint(UInt64(backupCount))
        writer.varint(UInt64(byteCount))
        writer.optionalText(damage)
        writer.optionalText(maintenanceError)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        manifest = try reader.counter("manifest")
        writer = try reader.uint64("writer")
        closingManifest = try reader.counter("closing manifest")
        positions = OrderedTable(try reader.table("positions", limit: ClusterState.nodeLimit))
        if let start = try reader.optionalTime("window") {
            let end = try reader.signedVarint("window")
            guard start <= end else { throw reader.error("window", .malformed("it ends first")) }
            window = start...end
        }
        lastBackupAt = try reader.optionalTime("last backup")
        backupCount = try reader.number("backups", limit: ArchiveCounts.limit)
        byteCount = try reader.number("bytes", limit: ArchiveCounts.limit)
        damage = try reader.optionalText("damage", limit: Self.textByteLimit)
        maintenanceError = try reader.optionalText("maintenance error", limit: Self.textByteLimit)
    }
}

extension ArchiveTrouble: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(kind.rawValue)
        writer.text(message)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.choice("kind"), try reader.text("message", limit: AuditRecord.textByteLimit))
    }
}

extension BackupSchedule: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(id)
        writer.text(cron)
        writer.signedVarint(coveredUntil)
        writer.varint(UInt64(keepCount))
        writer.varint(UInt64(clamping: keepTime.wholeMilliseconds))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.text("id", limit: ArchiveState.nameByteLimit),
            cron: try reader.text("cron", limit: CronLine.byteLimit),
            createdAt: try reader.signedVarint("covered until"))
        keepCount = try reader.number("keep count", limit: Self.keepCountLimit)
        keepTime = .milliseconds(
            try reader.number("keep time", limit: Int(Self.keepTimeLimit.wholeMilliseconds)))
    }
}

extension CatalogRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .tenures(let tenures):
            writer.uint8(0)
            writer.list(tenures)
        case .restart(let tenures):
            writer.uint8(1)
            writer.list(tenures)
        case .createPoint(let point): writer.kind(2, point)
        case .deletePoint(let name):
            writer.uint8(3)
            writer.text(name)
        case .deleteBackup(let id): writer.kind(4, id)
        case .expire(let id, let keepsBackup):
            writer.kind(5, id)
            writer.bool(keepsBackup)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("request") {
        case 0: self = .tenures(try reader.list("tenures", limit: HashSlot.count))
        case 1: self = .restart(try reader.list("tenures", limit: HashSlot.count))
        case 2: self = .createPoint(try reader.value())
        case 3: self = .deletePoint(try reader.text("name", limit: ArchiveState.nameByteLimit))
        case 4: self = .deleteBackup(try reader.value())
        case 5: self = .expire(try reader.value(), keepsBackup: try reader.bool("keeps backup"))
        case let kind: throw reader.error("request", .unknownKind(UInt64(kind)))
        }
    }
}

extension PendingRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(request)
        writer.varint(index)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(), at: try reader.counter("index"))
    }
}

extension KeyFlush: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.optional(database?.slot)
        writer.value(shard)
        writer.signedVarint(time)
        writer.varint(UInt64(keyCount))
        writer.bool(isAnnounced)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let slot: HashSlot? = try reader.optional("database")
        self.init(
            of: try reader.value(), at: try reader.signedVarint("time"),
            keyCount: try reader.number("keys", limit: ArchiveCounts.limit),
            in: slot.map { Database($0) })
        isAnnounced = try reader.bool("is announced")
    }
}

extension FlushRound: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.bool(isArchived)
        writer.list(flushes)
        writer.bool(isUndone)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.counter("id"), isArchived: try reader.bool("is archived"),
            try reader.list("flushes", limit: ClusterState.nodeLimit))
        isUndone = try reader.bool("is undone")
    }
}

extension FurtherFlushes: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.varint(UInt64(keyCount))
        writer.signedVarint(times.lowerBound)
        writer.signedVarint(times.upperBound)
        writer.varint(UInt64(roundCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id = try reader.counter("id")
        let keyCount = try reader.number("keys", limit: ArchiveCounts.limit)
        let first = try reader.signedVarint("first time")
        let last = try reader.signedVarint("last time")
        guard first <= last else { throw reader.error("times", .malformed("they end first")) }
        self.init(id, keyCount: keyCount, times: first...last)
        roundCount = try reader.number("rounds", limit: ArchiveCounts.limit)
    }
}

extension EmptiedSlots: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint64(id)
        writer.value(slots)
        writer.signedVarint(time)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.uint64("id"), slots: try reader.value(),
            at: try reader.signedVarint("time"))
    }
}

extension ArchiveChange: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch step {
        case .claim(let number):
            writer.uint8(0)
            writer.uint64(number)
        case .record(let summary, let through, let number):
            writer.uint8(1)
            writer.value(summary)
            writer.varint(through)
            writer.uint64(number)
        case .report(let trouble):
            writer.uint8(2)
            writer.optional(trouble)
        case .request(let request): writer.kind(3, request)
        case .setSchedule(let schedule): writer.kind(4, schedule)
        case .deleteSchedule(let name):
            writer.uint8(5)
            writer.text(name)
        case .reset: writer.uint8(6)
        case .dismiss(let subject):
            writer.uint8(7)
            writer.text(subject)
        case .revise(let summary, let number):
            writer.kind(8, summary)
            writer.uint64(number)
        case .recordEmptied(let loss): writer.kind(9, loss)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("archive change") {
        case 0: self.init(.claim(writer: try reader.uint64("writer")))
        case 1:
            self.init(
                .record(
                    try reader.value(), through: try reader.counter("index"),
                    by: try reader.uint64("writer")))
        case 2: self.init(.report(try reader.optional("trouble")))
        case 3: self.init(.request(try reader.value()))
        case 4: self.init(.setSchedule(try reader.value()))
        case 5:
            self.init(.deleteSchedule(try reader.text("name", limit: ArchiveState.nameByteLimit)))
        case 6: self.init(.reset)
        case 7:
            self.init(
                .dismiss(subject: try reader.text("subject", limit: AuditRecord.textByteLimit)))
        case 8: self.init(.revise(try reader.value(), by: try reader.uint64("writer")))
        case 9: self.init(.recordEmptied(try reader.value()))
        case let kind: throw reader.error("archive change", .unknownKind(UInt64(kind)))
        }
    }
}

extension ArchiveState: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(writers) { $0.uint64($1) }
        writer.bool(adoptsLocation)
        writer.value(summary)
        writer.optional(trouble)
        writer.list(pending)
        writer.records(schedules)
        guard hasFindings else { return }
        writer.list(flushes)
        writer.list(dismissed) { $0.text($1) }
        if let furtherFlushes { writer.value(furtherFlushes) }
    }

    private var hasFindings: Bool {
        !flushes.isEmpty || !dismissed.isEmpty || furtherFlushes != nil
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        for _ in 0..<(try reader.count("writers", limit: Self.writerLimit)) {
            writers.append(try reader.uint64("writer"))
        }
        adoptsLocation = try reader.bool("adopts location")
        summary = try reader.value()
        trouble = try reader.optional("trouble")
        pending = try reader.list("requests", limit: Self.pendingLimit)
        schedules = OrderedTable(try reader.table("schedules", limit: BackupSchedule.countLimit))
        if reader.remaining > 0 {
            flushes = try reader.list("flushes", limit: FlushRound.countLimit)
            for _ in 0..<(try reader.count("dismissed", limit: Self.dismissedLimit)) {
                dismissed.append(try reader.text("subject", limit: AuditRecord.textByteLimit))
            }
            if reader.remaining > 0 { furtherFlushes = try FurtherFlushes(from: &reader) }
            try reader.refuseDefaults("flushes", !hasFindings)
        }
        try reader.refuseDefaults("archive", self == ArchiveState())
    }
}
