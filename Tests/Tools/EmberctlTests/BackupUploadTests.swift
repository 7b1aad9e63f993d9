import APIDocuments
import EmberCluster
import RDBFormat
import Testing
import WireCodec

@testable import emberctl

/// Three files with one string each. Their pieces do not end where those of an upload do.
private final class MemoryBackup: SavedBackup {
    let name = "memory"
    let identity = "1"
    let manifest: BackupManifest
    var contents: [[UInt8]] = []
    private(set) var openCount = 0

    init() {
        var files: [BackupManifest.File] = []
        for (number, size) in [2_500_000, 100, 2_000_000].enumerated() {
            var file = RDBFile(now: 1)
            var record = [RDBType.string.rawValue]
            Array("k\(number)".utf8).withUnsafeBytes { RDBString.append($0, to: &record) }
            RDBString.appendLength(size, to: &record)
            var pattern = Array(UInt8(number)..<251)
            while pattern.count < size { pattern += pattern }
            file.append(record + pattern.prefix(size))
            contents.append(file.finish())
            files.append(
                BackupManifest.File(
                    name: "\(number)", shard_id: "",
                    slots: SlotSet(keySlot("k\(number)")).documents, key_count: 1, byte_count: 0,
                    crc64: ""))
        }
        let state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        manifest = BackupManifest(
            cluster_id: "", revision: 1, started_at: "", ended_at: "", key_count: 3,
            byte_count: 0, files: files, unassigned_slots: [],
            settings: ClusterConfigDocument(state.settings, at: .oldest), users: [],
            was_closed: false, snapshot: SnapshotDocument(of: state, bytes: []))
    }

    func open(_ file: BackupManifest.File) -> Input {
        openCount += 1
        var rest = contents[Int(file.name) ?? 0][...]
        return {
            defer { rest = rest.dropFirst(700_001) }
            return Array(rest.prefix(700_001))
        }
    }
}

struct BackupUploadTests {
    private let backup = MemoryBackup()

    @Test func `a filtered upload claims no complete slots`() throws {
        let whole = try BackupUpload(verifying: backup, slots: .all)
        #expect(whole.document.origin?.complete_slots.isEmpty == false)
        let some = try BackupUpload(verifying: backup, slots: .all, matching: Array("a*".utf8))
        #expect(some.document.origin?.complete_slots == [])
    }

    @Test func `an upload of exact keys has only those, under a name of its own`() throws {
        let keys = try ExactKeys([Array("k1".utf8), Array("k[02]".utf8)])
        let upload = try BackupUpload(verifying: backup, slots: .all, keys: keys)
        #expect(upload.document.key_count == 1 && upload.samples.map(\.key) == ["azE="])
        #expect(upload.document.origin?.complete_slots == [])
        #expect(upload.document.name.hasPrefix("backup-1-keys-"))
    }

    @Test(arguments: [(5_000, 1), (100, 30_000)])
    func `the sample of a large restore stays within its limits`(count: Int, length: Int) {
        var sample = KeySample()
        for _ in 0..<count { sample.add([UInt8](repeating: 1, count: length), in: nil) }
        let limit = min(SampleKey.countLimit, SampleKey.byteLimit / length)
        #expect((limit / 2...limit).contains(sample.documents.count))
    }

    @Test func `an upload goes on at any offset, forward and back`() throws {
        let upload = try BackupUpload(verifying: backup, slots: .all)
        let all = backup.contents.reduce([], +)
        let border = backup.contents[0].count
        #expect(upload.document.byte_count == all.count)
        for offset in [3_000_000, 0, 0, 17, border, border - 1, all.count - 1, 1_000, border + 5] {
            let expected = Array(all[offset...].prefix(UploadDocument.pieceByteLimit))
            let isSame = try upload.piece(at: offset) == expected
            #expect(isSame, "at \(offset)")
        }
    }

    @Test func `pieces in their order and their repeats read each file once`() throws {
        let upload = try BackupUpload(verifying: backup, slots: .all)
        for number in [0, 0, 1, 1, 2] {
            _ = try upload.piece(at: number * UploadDocument.pieceByteLimit)
        }
        #expect(backup.openCount == 2 * backup.contents.count)
    }

    @Test func `a file that has become shorter stops the upload`() throws {
        let upload = try BackupUpload(verifying: backup, slots: .all)
        backup.contents[0].removeLast(1_000_000)
        #expect(throws: CommandError.self) { try upload.piece(at: 0) }
    }
}
