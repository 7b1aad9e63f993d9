import EmberCluster
import HostSystem
import Keyspace
import Synchronization

/// The store as backups read it. Clients get the processor after each piece (see
/// "Effects leave before replies" in ShardReplication/DESIGN.md).
final class YieldingSource: RDBSource, Sendable {
    private let source: any RDBSource & Sendable
    private let processor = Mutex(ProcessorYield())

    init(_ source: any RDBSource & Sendable) { self.source = source }

    var loadCount: Int { source.loadCount }

    func follow(_ owned: OwnedSlots, at now: Instant) { source.follow(owned, at: now) }

    func read(_ reader: inout RDBSlotReader, into bytes: inout [UInt8]) -> RDBSlotReader.Piece {
        defer { processor.withLock { $0.giveWay() } }
        return source.read(&reader, into: &bytes)
    }

    func cancel(_ reader: inout RDBSlotReader) { source.cancel(&reader) }
}
