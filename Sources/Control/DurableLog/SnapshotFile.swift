import EmberCluster
import RaftConsensus
import WireCodec

/// A Raft snapshot on disk. It is an ``AtomicFile`` that holds the snapshot's index, term and
/// configuration, followed by the length-prefixed state.
///
/// The file name contains the index and term, so that recovery can choose a snapshot without
/// reading it. A snapshot under its final name is always part of the log's history. One that was
/// received but is not installed yet has the temporary name.
struct SnapshotFile<Storage: Disk> {
    let index: LogIndex
    let term: Term
    private let file: AtomicFile<Storage>

    /// The largest payload: the state, plus 1 MiB for the snapshot point, which is enough for the
    /// largest configuration.
    private static var byteLimit: Int { WireLimit.snapshotByteCount + 1 << 20 }

    init(_ point: SnapshotPoint, on disk: Storage) {
        self.init(index: point.index, term: point.term, on: disk)
    }

    init(index: LogIndex, term: Term, on disk: Storage) {
        self.index = index
        self.term = term
        file = AtomicFile(
            "snapshot-\(index.rawValue.hexadecimal)-\(term.rawValue.hexadecimal)", on: disk,
            payloadByteLimit: Self.byteLimit)
    }

    /// Parses the name of a snapshot file; nil for the names of other files.
    init?(name: String, on disk: Storage) {
        let parts = name.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == "snapshot",
            let index = number(inName: parts[1]), let term = number(inName: parts[2])
        else { return nil }
        self.init(index: LogIndex(index), term: Term(term), on: disk)
    }

    var name: String { file.name }
    var temporaryName: String { file.temporaryName }

    /// Makes the snapshot durable under the temporary name.
    func prepare(_ snapshot: SnapshotToInstall) throws(LogError) {
        let count = snapshot.bytes.count
        precondition(count <= WireLimit.snapshotByteCount, "a snapshot of \(count) bytes")
        try file.prepare { writer in
            writer.value(snapshot.point)
            writer.counted(snapshot.bytes)
        }
    }

    func commit() throws(LogError) { try file.commit() }

    func read() throws(LogError) -> SnapshotToInstall {
        let snapshot = try file.read { (reader) throws(WireError) in
            SnapshotToInstall(
                point: try reader.value(),
                bytes: try reader.counted("state", limit: WireLimit.snapshotByteCount))
        }
        guard let snapshot else {
            throw .missing(file: name, why: "the file disappeared while it was being read")
        }
        guard snapshot.point.index == index, snapshot.point.term == term else {
            throw .damaged(
                file: name, offset: 0,
                why: "the snapshot's index or term does not match its file name")
        }
        return snapshot
    }
}
