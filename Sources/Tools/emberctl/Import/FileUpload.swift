import APIDocuments
import EmberCluster
import HostSystem
import RDBFormat
import WireCodec

/// Verified RDB files of other servers, as the one run of bytes that an import takes.
struct FileUpload: Upload {
    /// One file, and what it contains.
    struct Part {
        let file: LocalRDBFile
        /// Of the RDB data. The bytes behind it are not sent.
        var byteCount = 0
        /// Without those that have expired or are left out.
        var keyCount = 0
        /// An estimate of the memory that these keys take in the cluster.
        var memoryByteCount: UInt64 = 0
        var leftOut: [LeftOut] = []
    }

    /// A key that two files have.
    struct Duplicate {
        let name: [UInt8]
        let paths: (String, String)
    }

    static let noun = "import"
    static let activity = "importing"

    private(set) var parts: [Part] = []
    private(set) var expiredCount = 0
    /// The sources of the function libraries, each once, in the order of their last appearance.
    private(set) var libraries: [[UInt8]] = []
    private(set) var coverage = SlotCoverage()
    private let databaseCount: Int?
    private let now = NodeClock.wallMilliseconds()
    private var memory = SlotMemory()
    /// Each RDB file ends with its CRC-64, so that of a whole file is always 0.
    private var checksum = CRC32C()
    /// For each hash slot of a name, the first part that has a key there.
    private var firstParts = [Int?](repeating: nil, count: HashSlot.count)
    /// The hash slots in which several parts have keys.
    private var sharedSlots = SlotSet()

    /// Reads all files.
    ///
    /// - Parameter databaseCount: Of the cluster; nil in the keyspace `slots`.
    init(verifying files: [LocalRDBFile], databaseCount: Int?) throws {
        self.databaseCount = databaseCount
        for file in files { try add(file) }
    }

    /// The same files give the same document, so that a later run can resume the upload.
    var document: UploadDocument {
        UploadDocument(
            name: "files-" + Format.padded(String(checksum.value, radix: 16), to: 8, with: "0"),
            byte_count: parts.reduce(0) { $0 + $1.byteCount },
            key_count: parts.reduce(expiredCount) { $0 + $1.keyCount },
            slot_byte_counts: memory.byteCounts,
            slot_persistent_byte_counts: memory.persistentByteCounts)
    }

    func piece(at start: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        var skipped = start
        for part in parts where bytes.count < UploadDocument.pieceByteLimit {
            let first = min(skipped, part.byteCount)
            skipped -= first
            let count = min(part.byteCount - first, UploadDocument.pieceByteLimit - bytes.count)
            if count > 0 { bytes += try part.file.read(first..<first + count) }
        }
        return bytes
    }

    /// The first key that is in two files.
    ///
    /// The shards of a cluster share no hash slot, so their files are not read again. Otherwise
    /// this keeps a hash of 64 bits for each key in a shared slot.
    func findDuplicate() throws -> Duplicate? {
        guard !sharedSlots.isEmpty else { return nil }
        var owners: [Int: Int] = [:]
        var duplicate: Duplicate?
        for (number, part) in parts.enumerated() where duplicate == nil {
            try part.file.scan(databaseCount: databaseCount) { item in
                guard duplicate == nil, case .key(let key) = item, !hasExpired(key),
                    sharedSlots.contains(keySlot(key.name))
                else { return }
                var hasher = Hasher()
                hasher.combine(key.database)
                key.name.withUnsafeBytes { hasher.combine(bytes: $0) }
                guard let other = owners.updateValue(number, forKey: hasher.finalize()) else {
                    return
                }
                duplicate = Duplicate(
                    name: key.name, paths: (parts[other].file.path, part.file.path))
            }
        }
        return duplicate
    }

    private mutating func add(_ file: LocalRDBFile) throws {
        var part = Part(file: file)
        var checksum = checksum
        let earlierMemory = memory.total
        let parser = try file.scan(databaseCount: databaseCount) { item in
            switch item {
            case .key(let key): try count(key, in: &part)
            case .leftOut(let thing): part.leftOut.note(thing)
            case .library(let code):
                libraries.removeAll { $0 == code }
                libraries.append(code)
            case .keyCount, .end: break
            }
        } copy: { piece in
            piece.withUnsafeBytes { checksum.add($0) }
        }
        let end = parser.offset
        coverage.endFile(isOfClusterNode: parser.isOfClusterNode)
        if let appended = try file.appendedData(behind: end) { part.leftOut.append(appended) }
        part.byteCount = end
        part.memoryByteCount = memory.total - earlierMemory
        self.checksum = checksum
        parts.append(part)
    }

    private mutating func count(_ key: ImportedKey, in part: inout Part) throws {
        coverage.add(key)
        guard !hasExpired(key) else {
            expiredCount += 1
            return
        }
        part.keyCount += 1
        memory.add(key)
        if memory.hasDamagedValue { throw part.file.damage(in: key) }
        let slot = keySlot(key.name)
        let first = firstParts[slot.index] ?? parts.count
        firstParts[slot.index] = first
        if first != parts.count, !sharedSlots.contains(slot) { sharedSlots.insert(slot) }
    }

    private func hasExpired(_ key: ImportedKey) -> Bool { key.expiry != 0 && key.expiry < now }
}
