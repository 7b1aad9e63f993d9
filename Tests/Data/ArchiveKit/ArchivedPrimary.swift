package import ArchiveReplay
package import EmberCluster
import KeyArchive
package import Keyspace
import RESPCodec

/// A primary of an ``ArchivedCluster``: a real store, its stream, and its archiver.
package final class ArchivedPrimary {
    package let store = EmbeddedKeyspace<UnguardedPartitions>.makeEmpty()
    package let stream: RecordedStream
    package let archiver: StreamArchiver
    /// Of the topology that the store follows.
    private var revision: Revision = 0

    /// The store gets the effects that the stream has already.
    init(_ stream: RecordedStream, at location: ArchiveLocation) {
        self.stream = stream
        var settings = StreamArchiver.Settings()
        settings.segmentByteLimit = 4_096
        settings.idleByteLimit = 10 * TimeMark.byteCount
        archiver = StreamArchiver(of: stream, to: location, settings)
        var reader = EffectReader()
        var rest = stream.bytes[...]
        while let head = rest.withUnsafeBytes({ EffectHead($0) }) {
            let unit = rest.prefix(head.unitByteCount)
            rest = rest.dropFirst(unit.count)
            guard head.kind != .mark else { continue }
            _ = unit.withUnsafeBytes { try? reader.apply($0, to: store) }
        }
        store.take(.primary)
    }

    /// The store serves the slots of its shard, and its halves of open slots.
    package func follow(_ state: ClusterState) {
        let shard = stream.history.shard
        let imported = state.openSlots.filter { $0.target == shard }
        let slots = state.slots.slots(of: shard).union(SlotSet(imported.map { SlotRange($0.slot) }))
        store.follow(
            OwnedSlots(
                number: state.revision, cluster: state.id, keyspace: state.settings.keyspace,
                revision: state.revision,
                memberSince: ClusterState.founderRaftID, slots: slots,
                generations: state.generations.importing(imported)), at: .zero)
        revision = state.revision
    }

    @discardableResult
    package func mark(_ kind: TimeMark.Kind = .periodic, at time: Int64) -> StreamCut {
        stream.write(TimeMark(kind, at: time, revision: revision))
    }
}

extension EmbeddedKeyspace<UnguardedPartitions> {
    package static func makeEmpty() -> Self {
        Self(UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 1, high: 2)))
    }

    /// Executes commands as one transaction. Spaces divide their words.
    ///
    /// - Returns: The last reply.
    @discardableResult
    package func execute(_ commands: [String], in database: Database? = nil, at time: Int64)
        -> String
    {
        let requests = commands.map { $0.split(separator: " ").map { Array($0.utf8) } }
        let slots = requests.map {
            $0.count > 1 ? keySlot($0[$0[0] == Self.group ? 2 : 1], in: database) : nil
        }
        let scope = slots.count == 1 ? slots[0].map(UnitScope.slot) : nil
        var reply = ReplyWriter()
        withUnit(scope ?? .allSlots) { unit in
            for (words, slot) in zip(requests, slots) {
                reply.removeAll()
                withCommandFrame(words) { frame in
                    guard let id = CommandTable.standard.resolve(frame, into: &reply) else {
                        return
                    }
                    let call = KeyspaceCall(
                        id, frame, slot: slot ?? HashSlot(0)!, in: database, now: time)
                    unit.execute(call, into: &reply)
                }
                precondition(reply.bytes.first != UInt8(ascii: "-"), "\(commands) fail")
            }
        }
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    /// The one command of the tests whose key is its third word.
    private static var group: [UInt8] { Array("XGROUP".utf8) }
}
