import DurableLog
import EmberCluster
import ShardReplication

// A segment is a file of the log: "EMBRKEYS" (8 bytes), format version (4), zeros (4), and records.
// Zeros may follow the records (PreparedSpace.swift). No record begins with a head of zeros.
// Its name has the number of its first record in hexadecimal, so names sort as segments follow.
// Its version follows the cluster's feature level when it begins (`FormatVersions.keyLog`).
// The version has no checksum. So records of a later version must fail the checksum of this one.

enum KeySegment {
    static let preambleByteCount = 16
    static let namePrefix = "keys-"
    /// No log has other record numbers. Recovery would overflow when it counts from one of them.
    private static let recordNumbers: ClosedRange<UInt64> = 1...UInt64(Int64.max)

    static let magic = Array("EMBRKEYS".utf8)

    static func preamble(version: Int) -> [UInt8] {
        var bytes = magic
        bytes.append(littleEndian: UInt32(version))
        return bytes + [0, 0, 0, 0]
    }

    static func name(_ firstNumber: UInt64) -> String { namePrefix + firstNumber.hexadecimal }

    /// Nil for other files.
    static func firstNumber(ofName name: String) -> UInt64? {
        guard name.hasPrefix(namePrefix) else { return nil }
        let digits = name.dropFirst(namePrefix.count)
        guard let number = UInt64(hexadecimal: digits), recordNumbers ~= number else { return nil }
        return number.hexadecimal == digits ? number : nil
    }
}

/// Reads the records of a segment, one after the other.
struct KeySegmentReader<Storage: Disk> {
    /// Small enough for a processor's cache.
    private static var windowByteCount: Int { 1 << 20 }
    /// Of a longer record, up to one window is read twice.
    private static var joinedByteLimit: Int { 32 << 20 }
    /// The checksum of such a record takes less than a microsecond.
    private static var shortByteCount: Int { 4_096 }

    let name: String
    let byteCount: Int
    /// Offset of the next record.
    private(set) var position = KeySegment.preambleByteCount
    private let disk: Storage
    private var window: [UInt8] = []
    private var windowStart = 0

    init(_ name: String, on disk: Storage) throws(AppendOnlyLogError) {
        self.name = name
        self.disk = disk
        byteCount = try onDisk { () throws(DiskError) in try disk.byteCount(of: name) ?? 0 }
    }

    var isAtEnd: Bool { position >= byteCount }

    mutating func go(to offset: Int) { position = max(offset, KeySegment.preambleByteCount) }

    /// Whether the file begins as a segment.
    ///
    /// - Throws: ``AppendOnlyLogError/unknownFormat(file:offset:)`` for one of a later version. A
    ///   version that is not followed by zeros is damage, and so is one before a record of this
    ///   version.
    mutating func hasPreamble(knowing versions: FormatVersions) throws(AppendOnlyLogError) -> Bool {
        let bytes = try onDisk { () throws(DiskError) in
            try disk.read(name, from: 0, count: KeySegment.preambleByteCount)
        }
        // A torn write leaves zeros.
        guard bytes.count == KeySegment.preambleByteCount, bytes.starts(with: KeySegment.magic),
            bytes[8] != 0, bytes[9...].allSatisfy({ $0 == 0 })
        else { return false }
        if versions.canRead(Int(bytes[8])) { return true }
        var reader = self
        if try reader.next({ _, _ in }) { return false }
        throw .unknownFormat(file: name, offset: 8)
    }

    /// Calls `body` with the next record and its payload, and goes on behind it.
    ///
    /// - Parameter isChecked: Whether the checksum was compared before.
    /// - Returns: False when there is no intact record.
    mutating func next(
        isChecked: Bool = false,
        _ body: (KeyRecord, UnsafeRawBufferPointer) throws(AppendOnlyLogError) -> Void
    ) throws(AppendOnlyLogError) -> Bool {
        try load(KeyRecord.headByteCount)
        let rest = byteCount - position
        guard let record = head(byteLimit: rest) else { return false }
        try load(record.byteCount)
        let range = (position - windowStart)..<(position - windowStart + record.byteCount)
        guard range.upperBound <= window.count else { return false }
        let isIntact = try window.withUnsafeBufferPointer { buffer throws(AppendOnlyLogError) in
            let bytes = UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: buffer[range]))
            guard isChecked || record.isIntact(bytes) else { return false }
            try body(record, UnsafeRawBufferPointer(rebasing: bytes[KeyRecord.headByteCount...]))
            return true
        }
        if isIntact { position += record.byteCount }
        return isIntact
    }

    private func head(byteLimit: Int) -> KeyRecord? {
        window.withUnsafeBytes {
            KeyRecord(
                UnsafeRawBufferPointer(rebasing: $0[(position - windowStart)...]),
                byteLimit: byteLimit)
        }
    }

    /// Has `count` bytes from the position on in the window, if the file has them.
    private mutating func load(_ count: Int) throws(AppendOnlyLogError) {
        guard position + count > windowStart + window.count else { return }
        // The part of the record that the window has is not read again, unless the record is so
        // long that a second copy of it in memory would cost more.
        let known =
            count > Self.joinedByteLimit ? [] : Array(window.dropFirst(position - windowStart))
        // The old window need not stay in memory while the next one is read.
        window = []
        windowStart = position
        let more = try onDisk { () throws(DiskError) in
            try disk.read(
                name, from: position + known.count,
                count: max(count - known.count, Self.windowByteCount))
        }
        window = known.isEmpty ? more : known + more
    }

    /// Whether the file has nothing but zeros from this offset on.
    func hasOnlyZeros(from start: Int) throws(AppendOnlyLogError) -> Bool {
        for offset in stride(from: start, to: byteCount, by: Self.windowByteCount) {
            let bytes = try onDisk { () throws(DiskError) in
                try disk.read(name, from: offset, count: Self.windowByteCount)
            }
            guard bytes.allSatisfy({ $0 == 0 }) else { return false }
        }
        return true
    }

    /// Whether the end of the file follows, or zeros or another record seem to.
    private func isFollowed(_ record: KeyRecord, _ bytes: UnsafeRawBufferPointer) -> Bool {
        let rest = UnsafeRawBufferPointer(rebasing: bytes[record.byteCount...])
        guard rest.count >= KeyRecord.headByteCount else { return true }
        return KeyRecord(rest, byteLimit: .max)?.number == record.number + 1
            || rest.prefix(KeyRecord.headByteCount).allSatisfy { $0 == 0 }
    }

    /// Whether an intact record behind the position says that record `number` was flushed. Tries
    /// every offset: the length of a damaged record is not to be trusted.
    func proves(flushOf number: UInt64) throws(AppendOnlyLogError) -> Bool {
        // A crash can leave a new file that is shorter than the preamble.
        guard !isAtEnd else { return false }
        let bytes = try onDisk { () throws(DiskError) in
            try disk.read(name, from: position, count: byteCount - position)
        }
        let first = KeySegment.firstNumber(ofName: name) ?? 0
        let numbers = first...(first + UInt64(byteCount / KeyRecord.headByteCount))
        return bytes.withUnsafeBytes { bytes in
            var offset = 0
            while offset + KeyRecord.headByteCount <= bytes.count {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[offset...])
                offset += 1
                // The kind is small, which rules nearly all other offsets out. Values may be full
                // of small numbers, too, and each checksum may cover the whole file. So a long
                // record must also have a successor.
                guard rest[5] == 0, rest[6] == 0, rest[7] == 0,
                    let record = KeyRecord(rest, byteLimit: rest.count), numbers ~= record.number,
                    StoreJournal.Kind(rawValue: rest[4]) != nil, record.number > number,
                    record.flushed >= number, record.flushed < record.number,
                    record.byteCount <= Self.shortByteCount || isFollowed(record, rest)
                else { continue }
                if record.isIntact(rest) { return true }
            }
            return false
        }
    }
}
