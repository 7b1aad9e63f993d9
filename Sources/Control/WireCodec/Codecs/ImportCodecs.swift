import EmberCluster

// An import stands in a record, so a later version can add fields at its end:
//   source  uint8 kind, its host or name, uint16 port;
//           an upload: varint bytes, varint keys, slots, keeps existing keys, optional origin;
//           sentinels: uses TLS, list of host and uint16 port
//   origin  cluster, signed varint time, slots
//   import  source, node, varint boot, merges, uint8 (1: is partial, 2: uses TLS)
//   step    uint8 kind; 0: phase; 1: status, signed varint time; 2: node, varint boot
//   access  job id, optional user, optional password, optional history, list of sources;
//           only with a password for sentinels: optional user, password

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
        writer.uint8((isPartial ? 1 : 0) | (usesTLS ? 2 : 0))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let source: Source = try reader.value()
        let node: NodeID = try reader.value()
        let boot = Boot(rawValue: try reader.counter("boot"))
        let merges = try reader.bool("merges")
        let flags = try reader.uint8("import flags")
        guard flags < 4 else { throw reader.error("import flags", .unknownKind(UInt64(flags))) }
        self.init(
            from: source, by: node, boot: boot, merges: merges, isPartial: flags & 1 != 0,
            usesTLS: flags & 2 != 0)
    }
}

extension ImportStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .advance(let phase): writer.kind(0, text: phase)
        case .end(let status, let time):
            writer.kind(1, status)
            writer.signedVarint(time)
        case .move(let node, let boot):
            writer.kind(2, node)
            writer.varint(boot.rawValue)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("import step") {
        case 0: self = .advance(try reader.text("phase", limit: nameByteLimit))
        case 1: self = .end(try reader.value(), at: try reader.signedVarint("time"))
        case 2: self = .move(to: try reader.value(), Boot(rawValue: try reader.counter("boot")))
        case let kind: throw reader.error("import step", .unknownKind(UInt64(kind)))
        }
    }
}

extension ImportAccess: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(job)
        for text in [username, password, history] { writer.optionalText(text) }
        writer.list(nodes)
        guard let sentinelPassword else { return }
        writer.optionalText(sentinelUsername)
        writer.text(sentinelPassword)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let job: JobID = try reader.value()
        let user = try reader.optionalText("user", limit: nameByteLimit)
        let password = try reader.optionalText("password", limit: nameByteLimit)
        let history = try reader.optionalText("history", limit: nameByteLimit)
        self.init(
            of: job, username: user, password: password,
            nodes: try reader.list("source nodes", limit: Self.nodeLimit), history: history)
        // The login at the sentinels is optional. If it is there, it takes two bytes or more.
        guard reader.remaining >= 2 else { return }
        sentinelUsername = try reader.optionalText("sentinel user", limit: nameByteLimit)
        sentinelPassword = try reader.text("sentinel password", limit: nameByteLimit)
    }
}
