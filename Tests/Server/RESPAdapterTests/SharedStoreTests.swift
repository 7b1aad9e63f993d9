import EmberCluster
import Keyspace
import RESPAdapter
import RESPCodec
import Synchronization
import Testing

/// The store as the node runs it: several threads, a lock for each partition.
@Suite struct SharedStoreTests {
    private final class Tape: EffectSink {
        private let bytes = Mutex<[UInt8]>([])
        var offset: UInt64 { bytes.withLock { UInt64($0.count) } }
        var all: [UInt8] { bytes.withLock { $0 } }

        func append(_ unit: EffectUnit) -> UInt64 {
            bytes.withLock { bytes in unit.forEachPart { bytes += $0 } }
            return offset
        }
    }

    private static func keyspace(_ seed: UInt64) -> NodeKeyspace {
        NodeKeyspace(LockedPartitions(seed: HashSeed(low: seed, high: seed)))
    }

    private static func run(_ line: String, in keyspace: NodeKeyspace, _ reply: inout ReplyWriter) {
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
            let id = CommandTable.standard.resolve(frame, into: &reply)!
            var slot = HashSlot(0)!
            if case .slot(let found) = CommandTable.standard.routing(of: frame, for: id, in: nil) {
                slot = found
            }
            let call = KeyspaceCall(id, frame, slot: slot, now: 1_000)
            // Transactions now and then.
            guard id.isKeyed, line.hasSuffix("7") else {
                keyspace.execute(call, into: &reply)
                return
            }
            let key = keyspace.watch(frame[1], in: slot, now: 1_000)
            keyspace.withUnit(.slot(slot), watching: [key]) { unit in
                if unit.isUnchanged(key, now: 1_000) { unit.execute(call, into: &reply) }
            }
            keyspace.release([key])
        }
    }

    @Test func `what several threads write, another store gets in the same order`() async throws {
        let primary = Self.keyspace(1)
        let replica = Self.keyspace(2)
        let tape = Tape()
        primary.setSink(tape)
        await withTaskGroup(of: Void.self) { group in
            for writer in 0..<4 {
                group.addTask {
                    var reply = ReplyWriter()
                    for step in 0..<5_000 {
                        let key = "k\(step * (writer + 3) % 61)"
                        Self.run("APPEND \(key) \(writer)\(step)", in: primary, &reply)
                        if step % 7 == 0 { Self.run("DEL \(key)", in: primary, &reply) }
                        if step % 1_999 == 0 { Self.run("FLUSHALL", in: primary, &reply) }
                        reply.removeAll()
                    }
                }
            }
        }
        var reader = EffectReader()
        let stream = tape.all
        let applied = try stream.withUnsafeBytes { try reader.apply($0, to: replica) }
        #expect(applied == stream.count)
        #expect(primary.totalKeyCount() > 0)
        for slot in (0..<61).map({ keySlot("k\($0)") }) {
            #expect(primary.digest(of: slot).digest == replica.digest(of: slot).digest)
        }
    }
}
