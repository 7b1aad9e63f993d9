import EmberCluster

// The byte layouts of imports from another Redis or from an uploaded file, and of exports to
// another Redis.
//
// An import stands in a record, so a later version can add fields at its end:
//   source  uint8 kind, its host or name, uint16 port;
//           an upload: varint bytes, varint keys, slots, keeps existing keys, optional origin;
//           sentinels: uses TLS, list of host and uint16 port
//   origin  cluster, signed varint time, slots
//   import  source, node, varint boot, merges, uint8 (1: is partial, 2: uses TLS)
//   export  host, uint16 port, node, varint boot, overwrites, uses TLS
//   update  uint8 kind; 0: varint keys; 1: abilities; 2: phase, optional blocker; 3: cutover;
//           4: comparison; 5: signed varint time
//   step    runner, varint boot, uint8 kind; 0: phase; 1: status, signed varint time;
//           2: node, varint boot

private let nameByteLimit = 4_096

extension ImportRequest.Source: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .server(let host, let port):
            writer.uint8(0)
            writer.text(host)
            writer.uint16(port)
        case .file(let name):
            writer.uint8(1)
            writer.text(name)
            writer.uint16(0)
        case .upload(let upload):
            writer.uint8(5)
            writer.text(upload.name)
            writer.uint16(0)
            writer.varint(UInt64(upload.byteCount))
            writer.varint(UInt64(upload.keyCount))
            writer.value(upload.slots)
            writer.bool(upload.keepsExisting)
            writer.optional(upload.origin)
        case .sentinels(let sentinels):
            writer.uint8(3)
            writer.text(sentinels.name)
            writer.uint16(0)
            writer.bool(sentinels.usesTLS)
            writer.list(sentinels.addresses)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let kind = try reader.uint8("import source")
        let name = try reader.text("source name", limit: nameByteLimit)
        let port = try reader.uint16("source port")
        switch (kind, port) {
        case (0, _): self = .server(host: name, port: port)
        case (1, 0): self = .file(name)
        case (5, 0):
            let limit = ImportUpload.countLimit
            self = .upload(
                ImportUpload(
                    name: name, byteCount: try reader.number("upload bytes", limit: limit),
                    keyCount: try reader.number("upload keys", limit: limit),
                    slots: try reader.value(), keepsExisting: try reader.bool("keeps existing"),
                    origin: try reader.optional("upload origin")))
        case (3, 0):
            let usesTLS = try reader.bool("sentinel TLS")
            let addresses: [ImportSentinels.Address] = try reader.list(
                "sentinels", limit: ImportSentinels.addressLimit)
            self = .sentinels(ImportSentinels(name: name, addresses: addresses, usesTLS: usesTLS))
        default: throw reader.error("import source", .unknownKind(UInt64(kind)))
        }
    }
}

extension ImportUpload.Origin: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(cluster)
        writer.signedVarint(time)
        writer.value(completeSlots)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            cluster: try reader.value(), time: try reader.signedVarint("backup time"),
            completeSlots: try reader.value())
    }
}

extension ImportSentinels.Address: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(host)
        writer.uint16(port)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            host: try reader.text("sentinel host", limit: nameByteLimit),
            port: try reader.uint16("sentinel port"))
    }
}

extension ImportRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(source)
        writer.value(node)
        writer.varint(boot.rawValue)
        writer.bool(merges)
        writer.uint8((isPartial ? 1 : 0) | (usesTLS ? 2 : 0) | (closesSlots ? 4 : 0))
        writer.tagged(1, flag: startsOver)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let source: Source = try reader.value()
        let node: NodeID = try reader.value()
        let boot = Boot(rawValue: try reader.counter("boot"))
        let merges = try reader.bool("merges")
        let flags = try reader.uint8("import flags")
        guard flags < 8 else { throw reader.error("import flags", .unknownKind(UInt64(flags))) }
        self.init(
            from: source, by: node, boot: boot, merges: merges, isPartial: flags & 1 != 0,
            usesTLS: flags & 2 != 0)
        closesSlots = flags & 4 != 0
        startsOver = try reader.taggedFlag(1, "starts over")
    }
}

extension ExportRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(host)
        writer.uint16(port)
        writer.value(node)
        writer.varint(boot.rawValue)
        writer.bool(overwrites)
        writer.bool(usesTLS)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            toHost: try reader.text("target host", limit: nameByteLimit),
            port: try reader.uint16("target port"), by: try reader.value(),
            boot: Boot(rawValue: try reader.counter("boot")),
            overwrites: try reader.bool("overwrites"), usesTLS: try reader.bool("target TLS"))
    }
}

extension SourceAbilities: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(feed.rawValue)
        writer.bool(allowsPause)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let code = try reader.uint8("feed")
        guard let feed = ChangeFeedKind(rawValue: code) else {
            throw reader.error("feed", .unknownKind(UInt64(code)))
        }
        self.init(feed: feed, allowsPause: try reader.bool("allows pause"))
    }
}

extension CutoverOptions: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.bool(areWritersStopped)
        writer.bool(verifies)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            areWritersStopped: try reader.bool("writers stopped"),
            verifies: try reader.bool("verifies"))
    }
}

extension ValueComparison: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(keyCount))
        writer.varint(UInt64(differenceCount))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(keyCount: try reader.keyCount(), differenceCount: try reader.keyCount())
    }
}

extension CopyUpdate: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .count(let count):
            writer.uint8(0)
            writer.varint(UInt64(count))
        case .describeSource(let abilities): writer.kind(1, abilities)
        case .advance(let phase, let blocker):
            writer.kind(2, text: phase.rawValue)
            writer.optional(blocker)
        case .cutOver(let options): writer.kind(3, options)
        case .compared(let result): writer.kind(4, result)
        case .succeed(let time):
            writer.uint8(5)
            writer.signedVarint(time)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("copy update") {
        case 0: self = .count(try reader.keyCount())
        case 1: self = .describeSource(try reader.value())
        case 2:
            guard let phase = CopyPhase(rawValue: try reader.text("phase", limit: nameByteLimit))
            else { throw reader.error("phase", .unknownKind(2)) }
            self = .advance(to: phase, blocker: try reader.optional("blocker"))
        case 3: self = .cutOver(try reader.value())
        case 4: self = .compared(try reader.value())
        case 5: self = .succeed(at: try reader.signedVarint("time"))
        case let kind: throw reader.error("copy update", .unknownKind(UInt64(kind)))
        }
    }
}

extension CopyRecord: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(UInt64(keyCount))
        writer.bool(mayHaveKeys)
        writer.bool(mayHavePaused)
        writer.value(cutover)
        writer.optional(abilities)
        writer.optional(comparison)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(id: try reader.value())
        keyCount = try reader.keyCount()
        mayHaveKeys = try reader.bool("may have keys")
        mayHavePaused = try reader.bool("may have paused")
        cutover = try reader.value()
        abilities = try reader.optional("source abilities")
        comparison = try reader.optional("comparison")
    }
}

extension RunnerStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(runner)
        writer.varint(boot.rawValue)
        switch action {
        case .advance(let phase): writer.kind(0, phase)
        case .end(let status, let time):
            writer.kind(1, status)
            writer.signedVarint(time)
        case .move(let node, let boot):
            writer.kind(2, node)
            writer.varint(boot.rawValue)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let runner: NodeID = try reader.value()
        let boot = Boot(rawValue: try reader.counter("boot"))
        let action: Action
        switch try reader.uint8("import step") {
        case 0: action = .advance(try reader.value())
        case 1: action = .end(try reader.value(), at: try reader.signedVarint("time"))
        case 2: action = .move(to: try reader.value(), Boot(rawValue: try reader.counter("boot")))
        case let kind: throw reader.error("import step", .unknownKind(UInt64(kind)))
        }
        self.init(action, by: runner, boot: boot)
    }
}

extension WireReader {
    /// Converts a snapshot of build 5dd1be41, which keeps the key count of an import in the record
    /// of a migration.
    mutating func moveImportCounts(in state: inout ClusterState) {
        for record in state.jobRecords.migrations where state.jobs[record.id]?.importRequest != nil
        {
            hasOtherLayout = true
            state.jobRecords.migrations[record.id] = nil
            state.updateCopy(record.id) { $0.keyCount = record.movedKeyCount }
        }
    }
}
