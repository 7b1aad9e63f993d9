/// A 64-bit FNV-1a checksum of a prefix of a snapshot. It detects accidental damage, not tampering.
public struct SnapshotChecksum: RawRepresentable, Hashable, Sendable {
    /// The checksum as a number, for encoding in a message.
    public private(set) var rawValue: UInt64

    /// Creates the checksum of zero bytes.
    public init() { rawValue = 0xCBF2_9CE4_8422_2325 }

    /// Creates a checksum from the number in a decoded message.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Continues the checksum. The result does not depend on how the bytes are divided.
    public mutating func add(_ bytes: ArraySlice<UInt8>) {
        for byte in bytes { rawValue = (rawValue ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
    }
}

/// A snapshot that is being sent in pieces. Each piece carries the checksum of all bytes up to its
/// end.
public struct SnapshotSource: Sendable {
    /// The whole snapshot, held in memory.
    public let snapshot: SnapshotToInstall
    private let stride: Int
    /// The checksums of the bytes before each multiple of `stride`.
    private let checkpoints: [SnapshotChecksum]

    /// Reads the snapshot once, to prepare its checksums. Pass
    /// ``RaftSettings/snapshotChunkByteLimit``; pieces of other sizes can be cut too, at some cost.
    public init(_ snapshot: SnapshotToInstall, chunkByteLimit: Int) {
        self.snapshot = snapshot
        stride = max(1, chunkByteLimit)
        var checksum = SnapshotChecksum()
        var checkpoints = [checksum]
        var offset = 0
        while offset < snapshot.bytes.count {
            let end = min(offset + stride, snapshot.bytes.count)
            checksum.add(snapshot.bytes[offset..<end])
            checkpoints.append(checksum)
            offset = end
        }
        self.checkpoints = checkpoints
    }

    /// The index, term and configuration of the snapshot. Compare its index with
    /// ``SnapshotRequest/index`` to see whether a newer snapshot is needed.
    public var point: SnapshotPoint { snapshot.point }

    /// Returns the requested piece, or the first piece if the request names another snapshot.
    public func chunk(for request: SnapshotRequest) -> SnapshotChunk {
        let isMeant = request.index == point.index
        let start = isMeant ? min(Int(request.offset), snapshot.bytes.count) : 0
        let end = min(start + request.byteLimit, snapshot.bytes.count)
        return SnapshotChunk(
            point: point, totalByteCount: UInt64(snapshot.bytes.count), offset: UInt64(start),
            bytes: Array(snapshot.bytes[start..<end]), checksum: checksum(ofFirst: end))
    }

    private func checksum(ofFirst count: Int) -> SnapshotChecksum {
        if count == snapshot.bytes.count { return checkpoints[checkpoints.count - 1] }
        let checkpoint = count / stride
        var checksum = checkpoints[checkpoint]
        checksum.add(snapshot.bytes[checkpoint * stride..<count])
        return checksum
    }
}
