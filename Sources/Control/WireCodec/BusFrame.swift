package import EmberCluster

// The byte layout of a frame, which holds one message on a TCP connection of the cluster bus.
// Numbers are little-endian.
//
//   offset  bytes
//        0      4  "EMBR"
//        4      1  version, 3. No release may change it, because that would cut a cluster in two
//                  during an upgrade: what is new has a kind of its own, or stands at the end.
//        5      1  kind: FrameKind
//        6      2  zero
//        8     20  cluster id
//       28      4  length of the payload
//       32      4  CRC32C of bytes 0..<32 and the payload
//       36      n  payload
//
// Every field but the checksum is checked as soon as the header is complete. So a length sent by an
// outsider can never make this node wait for, or allocate, more than the limit of the frame's kind.

/// The kind of a frame's payload. The numbers never change, and ranges are reserved so that related
/// kinds stay together.
package enum FrameKind: UInt8, CaseIterable, Sendable {
    // 0x10...0x1F within a cluster
    /// A `BusMessage` between two nodes of one cluster.
    case message = 0x10

    // 0x30...0x3F between clusters: the only kinds whose cluster id may be another than ours
    /// A `BusMessage` of the dialogue by which a node joins.
    case join = 0x30

    // 0x80...0x8F
    /// Data between a primary and its replicas.
    case replication = 0x80

    // 0x90...0x9F
    /// Data between the two ends of a slot migration.
    case migration = 0x90
    /// Keys that `MIGRATE` moves one by one from one shard to another.
    case keys = 0x91

    // 0xA0...0xAF
    /// Topics and messages of Pub/Sub.
    case pubSub = 0xA0

    /// Whether a frame of this kind switches the connection from bus messages to bulk data, such as
    /// replication.
    package var carriesData: Bool { self != .message && self != .join }

    /// Whether the other side may belong to another cluster.
    package var crossesClusters: Bool { Self.crossesClusters(rawValue) }

    /// Whether frames with this kind number may come from another cluster, even if this version
    /// does not know the kind.
    fileprivate static func crossesClusters(_ number: UInt8) -> Bool {
        (0x30...0x3F).contains(number)
    }

    /// The largest payload that a frame of this kind may have. The limit for a join leaves room for
    /// one node and its slots.
    package var payloadByteLimit: Int {
        switch self {
        case .join: 1 << 20
        case .message, .replication, .migration, .keys, .pubSub: WireLimit.frameByteCount
        }
    }
}

/// A message between two nodes, undecoded.
package struct BusFrame: Hashable, Sendable {
    package static let headerByteCount = 36
    package static let version: UInt8 = 3

    /// The number of the frame's kind as received, even if this version does not know it.
    package let kindNumber: UInt8
    /// The sender's cluster. It differs from ours only for kinds of frames that may pass between
    /// clusters, such as a join.
    package let cluster: ClusterID
    package let payload: [UInt8]

    /// The frame's kind; nil if only a later version knows it. Such a frame is skipped.
    package var kind: FrameKind? { FrameKind(rawValue: kindNumber) }

    fileprivate init(kindNumber: UInt8, cluster: ClusterID, payload: [UInt8]) {
        self.kindNumber = kindNumber
        self.cluster = cluster
        self.payload = payload
    }

    /// Encodes a frame. The payload is written straight into the frame's buffer.
    ///
    /// - Returns: Nil when the payload exceeds the kind's limit: the receiver would refuse it.
    package static func bytes(
        kind: FrameKind, cluster: ClusterID, payload: (inout WireWriter) -> Void
    ) -> [UInt8]? {
        var writer = WireWriter(reservingCapacity: 256)
        writer.raw(magic)
        writer.uint8(version)
        writer.uint8(kind.rawValue)
        writer.uint16(0)
        writer.value(cluster)
        writer.uint32(0)
        writer.uint32(0)
        payload(&writer)
        let count = writer.count - headerByteCount
        guard count <= kind.payloadByteLimit else { return nil }
        writer.overwrite(UInt32(count), at: 28)
        writer.overwrite(writer.bytes.withUnsafeBytes { checksum(frame: $0) }, at: 32)
        return writer.bytes
    }

    package static func bytes(
        kind: FrameKind, cluster: ClusterID, _ value: some WireCodable
    ) -> [UInt8]? {
        bytes(kind: kind, cluster: cluster) { $0.value(value) }
    }

    /// Decodes the payload. Bytes after the value are ignored, because they are fields of a later
    /// version.
    ///
    /// - Parameter level: Number of the highest ``FeatureLevel`` that the reader knows.
    package func decode<Value: WireCodable>(
        _ type: Value.Type = Value.self, level: Int = .max
    ) throws(WireError) -> Value {
        try WireReader.read(payload) { (reader) throws(WireError) in
            reader.level = level
            let value: Value = try reader.value()
            reader.skipRest()
            return value
        }
    }

    fileprivate static let magic: [UInt8] = Array("EMBR".utf8)

    fileprivate static func checksum(frame: UnsafeRawBufferPointer) -> UInt32 {
        var crc = CRC32C()
        crc.add(UnsafeRawBufferPointer(rebasing: frame[..<32]))
        crc.add(UnsafeRawBufferPointer(rebasing: frame[headerByteCount...]))
        return crc.value
    }
}

/// Cuts a connection's bytes into frames.
///
/// An error is final, and the connection must be closed, because the next frame boundary cannot be
/// found. The decoder buffers at most one frame and the bytes that arrived after it.
package struct BusFrameDecoder: Sendable {
    private var buffer: [UInt8] = []
    /// Consumed bytes at the front of `buffer`, cut off now and then rather than frame by frame.
    private var consumed = 0
    private var failure: WireError?

    package init() {}

    /// Takes the next bytes of the connection, which need not end at a frame boundary. After an
    /// error it drops them.
    package mutating func receive(_ bytes: [UInt8]) {
        guard failure == nil else { return }
        if consumed == buffer.count {
            buffer = bytes
            consumed = 0
            return
        }
        if consumed > 0, consumed * 2 >= buffer.count {
            buffer.removeFirst(consumed)
            consumed = 0
        }
        buffer.append(contentsOf: bytes)
    }

    /// The bytes received after the last decoded frame, for a stream that switches to another
    /// protocol there.
    package var rest: [UInt8] { Array(buffer[consumed...]) }

    /// - Parameter cluster: This node's cluster. Frames from another cluster are refused, unless
    ///   their kind allows it.
    /// - Returns: Nil when the next frame is not complete yet.
    package mutating func next(in cluster: ClusterID) throws(WireError) -> BusFrame? {
        if let failure { throw failure }
        do throws(WireError) {
            return try decode(in: cluster)
        } catch {
            failure = error
            buffer = []
            throw error
        }
    }

    private mutating func decode(in cluster: ClusterID) throws(WireError) -> BusFrame? {
        guard buffer.count - consumed >= BusFrame.headerByteCount else { return nil }
        let start = consumed
        let frame = try buffer.withUnsafeBufferPointer { (bytes) throws(WireError) in
            let bytes = UnsafeRawBufferPointer(bytes)
            return try Self.frame(
                at: UnsafeRawBufferPointer(rebasing: bytes[start...]), in: cluster)
        }
        if let frame { consumed += BusFrame.headerByteCount + frame.payload.count }
        return frame
    }

    private static func frame(
        at bytes: UnsafeRawBufferPointer, in cluster: ClusterID
    ) throws(WireError) -> BusFrame? {
        var reader = WireReader(bytes)
        guard try reader.raw("magic", count: 4) == BusFrame.magic else {
            throw reader.error("magic", .wrongMagic, at: 0)
        }
        let version = try reader.uint8("version")
        guard version == BusFrame.version else {
            throw reader.error("version", .unknownVersion(UInt64(version)), at: 4)
        }
        let number = try reader.uint8("frame kind")
        guard try reader.uint16("reserved") == 0 else {
            throw reader.error("reserved", .malformed("not zero"), at: 6)
        }
        let sender = try reader.value(as: ClusterID.self)
        guard sender == cluster || FrameKind.crossesClusters(number) else {
            throw reader.error("cluster", .foreignCluster, at: 8)
        }
        let length = Int(try reader.uint32("payload length"))
        let limit = FrameKind(rawValue: number)?.payloadByteLimit ?? WireLimit.frameByteCount
        guard length <= limit else {
            throw reader.error("payload length", .tooLarge(UInt64(length), limit: limit), at: 28)
        }
        let found = try reader.uint32("checksum")
        guard reader.remaining >= length else { return nil }
        let end = BusFrame.headerByteCount + length
        let expected = BusFrame.checksum(frame: UnsafeRawBufferPointer(rebasing: bytes[..<end]))
        guard found == expected else {
            throw reader.error(
                "checksum", .wrongChecksum(expected: expected, found: found), at: 32)
        }
        return BusFrame(
            kindNumber: number, cluster: sender, payload: try reader.raw("payload", count: length))
    }
}
