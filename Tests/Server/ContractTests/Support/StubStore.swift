import EmberCluster
import Keyspace
import RESPAdapter
import Synchronization

/// A store without keys. It is made when a backup first needs it, because few tests do.
final class StubStore: RDBSource, Sendable {
    private let made = Mutex<NodeKeyspace?>(nil)

    private var keyspace: NodeKeyspace {
        made.withLock { made in
            let keyspace = made ?? NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
            made = keyspace
            return keyspace
        }
    }

    var loadCount: Int { keyspace.loadCount }

    func follow(_ owned: OwnedSlots, at now: Instant) { keyspace.follow(owned, at: now) }

    func read(_ reader: inout RDBSlotReader, into bytes: inout [UInt8]) -> RDBSlotReader.Piece {
        keyspace.read(&reader, into: &bytes)
    }

    func cancel(_ reader: inout RDBSlotReader) { keyspace.cancel(&reader) }
}
