package import EmberCluster

// The byte layouts of the basic values of the topology, such as ids, addresses, slots, nodes and
// shards:
//
// HexIdentifier  20 bytes, most significant first (the order of its digits)
// NodeAddress    text host, u16 resp, u16 http, u16 bus
// TLSPorts       u16 resp, u16 http
// SentinelPorts  u16 plain, u16 TLS; 0 for none
// ClientAddress  text host, u16 port, u16 TLS port; empty and 0 for none
// HashSlot       u16
// SlotRange      u16 start, u16 end
// SlotSet        list of SlotRange, canonical
// ClusterNode    id, address, shard, varint raft id, u64 join nonce, text zone, u8 voting,
//                varint revision; up to the last group that says something: u8 promotion rule, bool
//                has fixed zone; optional TLS ports; text host label, bool is leaving; sentinel
//                ports; client address
// Shard          id, varint epoch, primary, list of replicas, varint config epoch, varint revision
//                (its in-sync set stands elsewhere in a state)
// FeatureLevel   varint number, text release
// InSyncMember   node, boot

extension HexIdentifier: WireCodable {
    package func encode(into writer: inout WireWriter) {
        withUnsafeBytes(of: (high.bigEndian, middle.bigEndian, low.bigEndian)) {
            writer.raw($0.prefix(Self.byteCount))
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            high: UInt64(bigEndian: try reader.uint64("identifier")),
            middle: UInt64(bigEndian: try reader.uint64("identifier")),
            low: UInt32(bigEndian: try reader.uint32("identifier")))
    }
}

extension NodeAddress: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(host)
        writer.uint16(respPort)
        writer.uint16(httpPort)
        writer.uint16(busPort)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            host: try reader.host(), respPort: try reader.uint16("resp port"),
            httpPort: try reader.uint16("http port"), busPort: try reader.uint16("bus port"))
    }
}

extension ClientAddress: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(host ?? "")
        writer.uint16(port ?? 0)
        writer.uint16(tlsPort ?? 0)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            host: try reader.host(), port: try reader.uint16("client port"),
            tlsPort: try reader.uint16("TLS client port"))
    }
}

extension WireReader {
    fileprivate mutating func host() throws(WireError) -> String {
        let start = offset
        let host = try text("host", limit: NodeAddress.hostByteLimit)
        // Restrict the characters of a host, because it is printed in replies such as
        // `CLUSTER NODES`, whose fields are separated by spaces, commas, `@` and line ends.
        for byte in host.utf8 where !Self.isHostByte(byte) {
            throw error("host", .malformed("invalid byte \(byte) in a host name"), at: start)
        }
        return host
    }

    private static func isHostByte(_ byte: UInt8) -> Bool {
        (0x21...0x7E).contains(byte) && byte != UInt8(ascii: "@") && byte != UInt8(ascii: ",")
    }
}

extension TLSPorts: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint16(resp)
        writer.uint16(http)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            resp: try reader.uint16("TLS resp port"), http: try reader.uint16("TLS http port"))
    }
}

extension SentinelPorts: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint16(plain ?? 0)
        writer.uint16(tls ?? 0)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            plain: try reader.uint16("sentinel port"), tls: try reader.uint16("TLS sentinel port"))
    }
}

extension HashSlot: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint16(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        let number = try reader.uint16("slot")
        guard let slot = HashSlot(rawValue: number) else {
            throw reader.error("slot", .malformed("invalid slot \(number)"), at: reader.offset - 2)
        }
        self = slot
    }
}

extension SlotRange: WireCodable {
    package static let wireByteCount = 4

    package func encode(into writer: inout WireWriter) {
        writer.uint16(start.rawValue)
        writer.uint16(end.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let offset = reader.offset
        let start = Int(try reader.uint16("slot range start"))
        let end = Int(try reader.uint16("slot range end"))
        guard let range = SlotRange(start: start, end: end) else {
            throw reader.error(
                "slot range", .malformed("invalid slot range \(start)-\(end)"), at: offset)
        }
        self = range
    }
}

extension SlotSet: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(ranges)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let offset = reader.offset
        let ranges = try reader.list(
            "slot ranges", limit: WireLimit.slotRangeCount,
            elementByteCountMin: SlotRange.wireByteCount, of: SlotRange.self)
        for (left, right) in zip(ranges, ranges.dropFirst())
        where left.end.index + 1 >= right.start.index {
            throw reader.error(
                "slot ranges", .malformed("\(left) before \(right) is not canonical"), at: offset)
        }
        self.init(ranges)
    }
}

extension ClusterNode: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(address)
        writer.value(shard)
        writer.varint(raftID)
        writer.uint64(joinNonce)
        writer.text(zone)
        writer.value(voting)
        writer.varint(revision)
        guard promotion != .neutral || hasFixedZone || tls != nil || hasExtraFields else {
            return
        }
        writer.uint8(promotion.rawValue)
        writer.bool(hasFixedZone)
        if tls != nil || hasExtraFields { writer.optional(tls) }
        guard hasExtraFields else { return }
        writer.text(hostLabel)
        writer.bool(isLeaving)
        guard sentinelPorts != .closed || clientAddress != .same else { return }
        writer.value(sentinelPorts)
        if clientAddress != .same { writer.value(clientAddress) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), address: try reader.value(), shard: try reader.value(),
            raftID: try reader.counter("raft id"), joinNonce: try reader.uint64("join nonce"),
            zone: try reader.zone(), voting: try reader.value(),
            revision: try reader.counter("node revision"))
        guard reader.remaining > 0 else { return }
        promotion = try reader.choice("promotion rule")
        hasFixedZone = try reader.bool("has fixed zone")
        try reader.refuseDefaults("promotion rule", promotion == .neutral && !hasFixedZone)
        guard reader.remaining > 0 else { return }
        tls = try reader.optional("TLS ports")
        try reader.refuseDefaults("TLS ports", tls == nil)
        guard reader.remaining > 0 else { return }
        hostLabel = try reader.hostLabel()
        isLeaving = try reader.bool("is leaving")
        try reader.refuseDefaults("host label", !hasExtraFields)
        guard reader.remaining > 0 else { return }
        sentinelPorts = try reader.value()
        try reader.refuseDefaults("sentinel ports", sentinelPorts == .closed)
        guard reader.remaining > 0 else { return }
        clientAddress = try reader.value()
        try reader.refuseDefaults("client address", clientAddress == .same)
    }
}

extension VotingPreference: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint8(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self = try reader.choice("voting preference")
    }
}

extension Shard: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.varint(epoch.rawValue)
        writer.value(primary)
        writer.list(replicas)
        writer.varint(configEpoch)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let id = try reader.value(as: ShardID.self)
        let epoch = ShardEpoch(rawValue: try reader.counter("shard epoch"))
        let primary = try reader.value(as: NodeID.self)
        let offset = reader.offset
        let replicas = try reader.list(
            "replicas", limit: Shard.replicaLimit, elementByteCountMin: NodeID.byteCount,
            of: NodeID.self)
        guard replicas.isStrictlyAscending else {
            throw reader.error("replicas", .malformed("not ascending"), at: offset)
        }
        self.init(
            id: id, epoch: epoch, primary: primary, replicas: replicas,
            configEpoch: try reader.counter("config epoch"),
            revision: try reader.counter("shard revision"))
    }
}

extension FeatureLevel: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(number))
        writer.text(release)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            number: try reader.levelNumber(),
            release: try reader.text("release", limit: Self.releaseByteLimit))
    }
}

extension InSyncMember: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(node)
        writer.value(boot)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(node: try reader.value(), boot: try reader.value())
    }
}

extension WireReader {
    mutating func levelNumber() throws(WireError) -> Int {
        let number = try number("feature level", limit: FeatureLevel.numberLimit)
        guard number > 0 else {
            throw error("feature level", .malformed("invalid feature level 0"))
        }
        return number
    }

    mutating func zone() throws(WireError) -> String {
        try text("zone", limit: ClusterNode.zoneByteLimit)
    }

    mutating func hostLabel() throws(WireError) -> String {
        try text("host label", limit: ClusterNode.zoneByteLimit)
    }

    /// Reads a counter, such as a Raft term or log index. It must be below ``WireLimit/counter``,
    /// so that adding to it cannot overflow.
    package mutating func counter(_ field: StaticString) throws(WireError) -> UInt64 {
        UInt64(try number(field, limit: counterLimit))
    }
}

extension Collection where Element: Comparable {
    package var isStrictlyAscending: Bool {
        zip(self, dropFirst()).allSatisfy { $0 < $1 }
    }
}
