import EmberCluster
import Keyspace
import RESPAdapter
import RESPCodec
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

/// Ten strings in slot 866. All tests share them, so the store follows no topology.
struct StubInspection: InspectedKeyspace, Sendable {
    private static let keyspace = {
        let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        var reply = ReplyWriter(capacity: 64)
        for number in 0..<10 {
            withCommandFrame(["SET", "{hello}\(number)", "v"].map { Array($0.utf8) }) {
                guard let set = CommandTable.standard.command(named: $0[0]) else { return }
                keyspace.execute(KeyspaceCall(set, $0, slot: keySlot($0[1]), now: 0), into: &reply)
            }
        }
        return keyspace
    }()

    func follow(_ owned: OwnedSlots, at now: Instant) {}

    func advance(
        _ scan: inout KeyScan, opening: Revision?, _ body: (ScannedKey) -> Void
    ) -> ScanStop? {
        Self.keyspace.advance(&scan, opening: opening, body)
    }

    /// A client reads `{hello}0` during each measurement.
    func beginSampling(_ id: UInt64, in database: Database?, by order: HotKeyOrder) -> Bool {
        guard Self.keyspace.beginSampling(id, in: database, by: order) else { return false }
        var reply = ReplyWriter(capacity: 64)
        withCommandFrame(["GET", "{hello}0"].map { Array($0.utf8) }) { frame in
            guard let get = CommandTable.standard.command(named: frame[0]) else { return }
            for _ in 0..<100 {
                let call = KeyspaceCall(get, frame, slot: keySlot(frame[1]), now: 0)
                Self.keyspace.execute(call, into: &reply)
            }
        }
        return true
    }

    func endSampling(_ id: UInt64, limit: Int) -> HotKeys {
        Self.keyspace.endSampling(id, limit: limit)
    }
}
