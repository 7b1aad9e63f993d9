import EmberCluster

// The byte layouts of backups, verifications and restores. Fields are stored in the order in which
// the code below writes them. An enum begins with one byte for its case.

extension BackupOrigin: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .request: writer.uint8(0)
        case .schedule(let name):
            writer.uint8(1)
            writer.text(name)
        case .archive: writer.uint8(2)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("origin") {
        case 0: self = .request
        case 1: self = .schedule(try reader.text("name", limit: ArchiveState.nameByteLimit))
        case 2: self = .archive
        case let kind: throw reader.error("origin", .unknownKind(UInt64(kind)))
        }
    }
}

extension BackupRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(origin)
        writer.bool(allowsUnassigned)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: BackupOrigin.self))
        allowsUnassigned = try reader.bool("allows unassigned")
    }
}

extension ArchiveReading: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(backup)
        writer.value(cluster)
        writer.list(cuts)
        writer.signedVarint(time)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.value(), of: try reader.value(),
            cuts: try reader.list("cuts", limit: ClusterState.nodeLimit),
            at: try reader.signedVarint("time"))
    }
}

extension ExactKeys: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.list(names) { $0.counted($1) } }

    package init(from reader: inout WireReader) throws(WireError) {
        var found: [[UInt8]] = []
        for _ in 0..<(try reader.count("keys", limit: Self.countLimit)) {
            found.append(try reader.counted("key", limit: Self.byteLimit))
        }
        guard let keys = try? ExactKeys(found), keys.names == found else {
            throw reader.error("keys", .malformed("the keys are unsorted, or exceed their limits"))
        }
        self = keys
    }
}

extension SampleKey: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.counted(name)
        writer.optional(database?.slot)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let name = try reader.counted("key", limit: Self.byteLimit)
        let slot: HashSlot? = try reader.optional("database")
        self.init(name, in: slot.map { Database($0) })
    }
}

private struct UserNames: WireCodable {
    private(set) var names: [String] = []

    init(_ names: [String]) { self.names = names }

    func encode(into writer: inout WireWriter) { writer.list(names) { $0.text($1) } }

    init(from reader: inout WireReader) throws(WireError) {
        for _ in 0..<(try reader.count("users", limit: User.countLimit)) {
            names.append(try reader.text("user", limit: User.nameByteLimit))
        }
        try reader.refuseDefaults("users", names.isEmpty)
    }
}

extension RestoreRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        encodeWithoutTail(into: &writer)
        writer.tagged(1, keys)
        writer.tagged(2, flag: revivesCredentials)
        writer.tagged(3, disabledUsers.isEmpty ? nil : UserNames(disabledUsers))
        writer.tagged(4, flag: startsOver)
        writer.tagged(5, flag: isOfLatestTime)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        try self.init(withoutTailFrom: &reader)
        keys = try reader.tagged(1, "keys")
        revivesCredentials = try reader.taggedFlag(2, "revives credentials")
        disabledUsers = try reader.tagged(3, "disabled users", as: UserNames.self)?.names ?? []
        startsOver = try reader.taggedFlag(4, "starts over")
        isOfLatestTime = try reader.taggedFlag(5, "is of the latest time")
    }

    /// For a step of a shard's recovery. Other fields follow the request there, and a reader would
    /// take them for tagged fields.
    func encodeWithoutTail(into writer: inout WireWriter) {
        writer.value(reading)
        var filters: UInt8 = (pattern == nil ? 0 : 1) | (database == nil ? 0 : 2)
        if slots != .all { filters |= 4 }
        if isPerShard { filters |= 8 }
        if allowsEviction { filters |= 16 }
        if isOfPartialBackup { filters |= 32 }
        if isClusterRecovery { filters |= 64 }
        writer.uint8(filters)
        if let pattern { writer.counted(pattern) }
        if let database { writer.value(database.slot) }
        if slots != .all { writer.value(slots) }
        writer.uint8(onConflict.rawValue)
        writer.bool(closesSlots)
        writer.bool(takesUsers)
        writer.bool(takesFunctions)
        writer.bool(takesSettings)
        writer.optionalText(keptToken)
    }

    init(withoutTailFrom reader: inout WireReader) throws(WireError) {
        self.init(try reader.value(as: ArchiveReading.self))
        let filters = try reader.uint8("filters")
        guard filters <= 127 else { throw reader.error("filters", .unknownKind(UInt64(filters))) }
        if filters & 1 != 0 {
            pattern = try reader.counted("pattern", limit: KeyJobRequest.patternByteLimit)
        }
        if filters & 2 != 0 { database = Database(try reader.value(as: HashSlot.self)) }
        if filters & 4 != 0 {
            slots = try reader.value()
            guard slots != .all else { throw reader.error("filters", .unknownKind(4)) }
        }
        isPerShard = filters & 8 != 0
        isClusterRecovery = filters & 64 != 0
        allowsEviction = filters & 16 != 0
        isOfPartialBackup = filters & 32 != 0
        onConflict = try reader.choice("on conflict")
        // Build 5dd1be41 has one Boolean fewer here. Its bytes never fit the present layout: they
        // end too soon, or the length of the token's name stands where a Boolean is expected, or a
        // letter of that name where its length is.
        var ahead = self
        let hasClosesSlots = reader.canRead { (reader) throws(WireError) in
            _ = try reader.bool("closes slots")
            try ahead.readExtras(from: &reader)
        }
        if !reader.isEarlierLayout(if: !hasClosesSlots) {
            closesSlots = try reader.bool("closes slots")
        }
        try readExtras(from: &reader)
    }

    /// Reads what the restore brings back besides keys.
    private mutating func readExtras(from reader: inout WireReader) throws(WireError) {
        takesUsers = try reader.bool("takes users")
        takesFunctions = try reader.bool("takes functions")
        takesSettings = try reader.bool("takes settings")
        keptToken = try reader.optionalText("kept token", limit: User.nameByteLimit)
    }
}

extension ArchiveRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch action {
        case .backup(let request): writer.kind(0, request)
        case .verify(let reading): writer.kind(1, reading)
        case .restore(let request): writer.kind(2, request)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("action") {
        case 0: self.init(.backup(try reader.value()))
        case 1: self.init(.verify(try reader.value()))
        case 2: self.init(.restore(try reader.value()))
        case let kind: throw reader.error("action", .unknownKind(UInt64(kind)))
        }
    }
}

extension BackupPart: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint64(id)
        writer.value(history)
        writer.value(slots)
        writer.uint8(keyspace.rawValue << 4 | half.rawValue)
        writer.varint(revision)
        writer.varint(offset)
        writer.varint(UInt64(keyCount))
        writer.varint(UInt64(byteCount))
        writer.varint(UInt64(indexPosition))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(try reader.uint64("id"), in: try reader.value())
        slots = try reader.value()
        let kinds = try reader.uint8("half")
        guard let half = Half(rawValue: kinds & 15),
            let keyspace = KeyspaceKind(rawValue: kinds >> 4)
        else { throw reader.error("half", .unknownKind(UInt64(kinds))) }
        self.half = half
        self.keyspace = keyspace
        revision = try reader.counter("revision")
        offset = try reader.counter("offset")
        keyCount = try reader.number("key count", limit: ArchiveCounts.limit)
        byteCount = try reader.number("byte count", limit: ArchiveCounts.limit)
        indexPosition = try reader.number("index position", limit: ArchiveCounts.limit)
    }
}

extension ArchiveCounts: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(keyCount))
        writer.varint(UInt64(byteCount))
        writer.varint(UInt64(createdCount))
        writer.varint(UInt64(replacedCount))
        writer.varint(UInt64(keptCount))
        writer.varint(UInt64(expiredCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        keyCount = try reader.number("key count", limit: Self.limit)
        byteCount = try reader.number("byte count", limit: Self.limit)
        createdCount = try reader.number("created count", limit: Self.limit)
        replacedCount = try reader.number("replaced count", limit: Self.limit)
        keptCount = try reader.number("kept count", limit: Self.limit)
        expiredCount = try reader.number("expired count", limit: Self.limit)
    }
}

extension ArchiveJobRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(manifest)
        writer.value(pending)
        writer.bool(isWriting)
        writer.list(parts)
        writer.value(counts)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(of: try reader.value())
        manifest = try reader.counter("manifest")
        pending = try reader.value()
        isWriting = try reader.bool("is writing")
        parts = try reader.list("parts", limit: Self.partLimit)
        counts = try reader.value()
    }
}

extension ArchiveJobStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch kind {
        case .saved(let part): writer.kind(0, part)
        case .verified(let slots, let counts):
            writer.uint8(1)
            writer.value(slots)
            writer.value(counts)
        case .beginWriting: writer.uint8(2)
        case .written(let slots, let counts, let history):
            writer.uint8(3)
            writer.value(slots)
            writer.value(counts)
            writer.value(history)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("step") {
        case 0: self.init(.saved(try reader.value()))
        case 1: self.init(.verified(try reader.value(), try reader.value()))
        case 2: self.init(.beginWriting)
        case 3: self.init(.written(try reader.value(), try reader.value(), by: try reader.value()))
        case let kind: throw reader.error("step", .unknownKind(UInt64(kind)))
        }
    }
}
