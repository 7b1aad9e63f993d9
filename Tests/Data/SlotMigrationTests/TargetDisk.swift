import EmberCluster
import Keyspace
import ShardReplication
import Testing

/// The disk of a target, with the room that a test gives it.
struct TargetDisk: StoreDisk {
    static let full = TargetDisk(
        admission: DiskAdmission(requestByteLimit: 0, admitsDeletions: true))
    static let rewriting = TargetDisk(
        admission: DiskAdmission(requestByteLimit: 0, admitsDeletions: true, isRewriting: true))

    let admission: DiskAdmission
    var freeByteCount = Int.max
    var kept: UInt64 { .max }
    var mayRewrite: Bool { false }
    var spillDisk: (any SpillDisk)? { nil }

    func hasRoom(for byteCount: Int) -> Bool { byteCount <= freeByteCount }
    func setAside(writes: [UInt8], commands: [UInt8], as number: UInt64) -> Bool { true }
    func reload() { Issue.record("no copy has broken off") }
    func fail(_ message: String) { Issue.record("\(message)") }
}
