public import EmberCluster
public import GossipProtocol

/// The binary form of a `GossipPacket`: one UDP datagram, as `ember-node` sends it.
///
/// Numbers are little-endian. <doc:WireCodec#Layout> describes the payload.
///
///     offset  bytes
///          0      4  "EMBG"
///          4      1  version, 2
///          5      1  protection: 0 none (others are reserved for authentication)
///          6     20  cluster id
///         26      4  CRC32C of bytes 0..<26 and the payload
///         30      n  payload: one packet
///
/// The header has a checksum because UDP's own lets one damaged datagram in 65,536 through. The
/// checksum does not authenticate the sender.
public enum GossipDatagram {
    package static let headerByteCount = 30
    /// The byte offset of the checksum. The witness process writes the checksum of a death notice
    /// there.
    package static let checksumPosition = 26
    /// The format version. No release may change it, because old and new nodes could not talk to
    /// each other during a rolling upgrade.
    package static let version: UInt8 = 2

    /// Encodes a packet for the nodes of `cluster`.
    ///
    /// - Returns: Nil if the datagram would be longer than 1,432 bytes. With its default settings,
    ///   a `GossipCore` makes no such packet.
    public static func bytes(cluster: ClusterID, _ packet: GossipPacket) -> [UInt8]? {
        guard packet.rumors.count <= GossipPacket.rumorCountLimit else { return nil }
        var writer = WireWriter(reservingCapacity: packet.byteCountMax)
        writer.raw(magic)
        writer.uint8(version)
        writer.uint8(0)
        writer.value(cluster)
        writer.uint32(0)
        writer.value(packet)
        guard writer.count <= WireLimit.datagramByteCount else { return nil }
        writer.overwrite(
            writer.bytes.withUnsafeBytes { checksum(datagram: $0) }, at: checksumPosition)
        return writer.bytes
    }

    /// Decodes one whole datagram, which may come from anyone. Bytes behind the packet are the
    /// fields of a later version, and are ignored.
    ///
    /// - Throws: ``WireError`` if the datagram is damaged, is not from `cluster`, or exceeds one of
    ///   the <doc:WireCodec#Limits>.
    public static func decode(
        _ bytes: UnsafeRawBufferPointer, in cluster: ClusterID
    ) throws(WireError) -> GossipPacket {
        try WireReader.read(bytes) { (reader) throws(WireError) in
            try readHeader(bytes, &reader, in: cluster)
            let packet = try reader.value(as: GossipPacket.self)
            reader.skipRest()
            return packet
        }
    }

    /// Decodes a datagram in an array, with the same rules and errors as for a buffer.
    public static func decode(
        _ bytes: [UInt8], in cluster: ClusterID
    ) throws(WireError) -> GossipPacket {
        try bytes.withUnsafeBufferPointer { (bytes) throws(WireError) in
            try decode(UnsafeRawBufferPointer(bytes), in: cluster)
        }
    }

    private static func readHeader(
        _ bytes: UnsafeRawBufferPointer, _ reader: inout WireReader, in cluster: ClusterID
    ) throws(WireError) {
        guard bytes.count <= WireLimit.datagramByteCount else {
            throw reader.error(
                "datagram",
                .tooLarge(UInt64(bytes.count), limit: WireLimit.datagramByteCount), at: 0)
        }
        guard try reader.raw("magic", count: 4) == magic else {
            throw reader.error("magic", .wrongMagic, at: 0)
        }
        let version = try reader.uint8("version")
        guard version == Self.version else {
            throw reader.error("version", .unknownVersion(UInt64(version)), at: 4)
        }
        let protection = try reader.uint8("protection")
        guard protection == 0 else {
            throw reader.error("protection", .unknownKind(UInt64(protection)), at: 5)
        }
        guard try reader.value(as: ClusterID.self) == cluster else {
            throw reader.error("cluster", .foreignCluster, at: 6)
        }
        let found = try reader.uint32("checksum")
        let expected = checksum(datagram: bytes)
        guard found == expected else {
            throw reader.error(
                "checksum", .wrongChecksum(expected: expected, found: found), at: checksumPosition)
        }
    }

    private static let magic: [UInt8] = Array("EMBG".utf8)

    private static func checksum(datagram: UnsafeRawBufferPointer) -> UInt32 {
        var crc = CRC32C()
        crc.add(UnsafeRawBufferPointer(rebasing: datagram[..<checksumPosition]))
        crc.add(UnsafeRawBufferPointer(rebasing: datagram[headerByteCount...]))
        return crc.value
    }
}
