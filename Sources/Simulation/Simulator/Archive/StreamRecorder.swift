// Records the contents of the primaries' stores along their streams. The archive's code has no part
// in it, so checkers can compare what the archive restores with it.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import ShardReplication

/// One primary's part of a shard's stream.
final class RecordedStream {
    /// The store at one offset.
    struct Snapshot {
        let offset: UInt64
        /// Of the topology that the node had published.
        let revision: Revision
        /// For each watched slot. Nil if it has changed before and after the offset within one
        /// event.
        let slots: [[DumpedKey]?]
    }

    struct Mark {
        let cut: StreamCut
        /// The offset behind the last unit before it that is no mark; 0 if this history has none.
        let effectEnd: UInt64
    }

    let history: EmberCluster.History
    /// The histories before it, each with the offset up to which the store had it. Oldest first.
    let former: [HistoryPosition]
    /// Ascending.
    fileprivate(set) var snapshots: [Snapshot] = []
    fileprivate(set) var marks: [Mark] = []
    fileprivate(set) var effectEnd: UInt64 = 0

    fileprivate init(_ histories: HistoryChain) {
        history = histories.current
        former = histories.former.map { HistoryPosition(history: $0.history, offset: $0.end) }
    }
}

/// Records the streams of all primaries of a run.
final class StreamRecorder {
    private struct Unit {
        let end: UInt64
        /// Nil for several slots, or all.
        let slot: HashSlot?
        let mark: TimeMark?
        let isFlush: Bool
    }

    /// The units that a primary has appended in the present event.
    private struct Batch {
        let node: SimNode
        let process: SimProcess
        let stream: RecordedStream
        var units: [Unit] = []
    }

    /// In the order of their first units.
    private(set) var streams: [RecordedStream] = []
    private var batches: [Batch] = []

    func stream(of history: EmberCluster.History) -> RecordedStream? {
        streams.last { $0.history == history }
    }

    /// Whether the node has appended a unit in the present event.
    func hasAppended(_ node: SimNode) -> Bool { batches.contains { $0.node === node } }

    // MARK: Recording

    func observe(_ process: SimProcess, of node: SimNode) {
        let store = process.driver.store
        let add = { [unowned self, unowned node, unowned process, unowned store] (unit: Unit) in
            // A replica appends the marks of its primary, and may read its own files again.
            guard let histories = store.histories, histories.current.boot == store.boot,
                stream(of: histories.current)?.snapshots.last?.offset ?? 0 < unit.end
            else { return }
            if batches.last?.stream.history != histories.current {
                batches.append(Batch(node: node, process: process, stream: stream(of: histories)))
            }
            batches[batches.count - 1].units.append(unit)
        }
        store.log.onMark = { add(Unit(end: $1, slot: nil, mark: $0, isFlush: false)) }
        store.log.onAppend = { add(Self.read($0, endingAt: $1)) }
    }

    private func stream(of histories: HistoryChain) -> RecordedStream {
        if let known = stream(of: histories.current) { return known }
        streams.append(RecordedStream(histories))
        return streams[streams.count - 1]
    }

    private static func read(_ unit: EffectUnit, endingAt end: UInt64) -> Unit {
        var bytes: [UInt8] = []
        unit.forEachPart { bytes += $0 }
        let head = bytes.withUnsafeBytes { EffectHead($0) }
        // A flush is in a unit for several slots, or for one database.
        let isFlush =
            (head?.slot == nil || head?.database != nil)
            && bytes.firstRange(of: "\nFLUSH".utf8) != nil
        return Unit(end: end, slot: head?.slot, mark: nil, isFlush: isFlush)
    }

    /// Reads the stores that have changed. Call it after each event.
    func capture(in world: World) {
        guard !batches.isEmpty else { return }
        for batch in exchange(&batches, with: []) { capture(batch, in: world) }
    }

    private func capture(_ batch: Batch, in world: World) {
        let stream = batch.stream
        let units = batch.units
        // For each slot, the units that may have changed it.
        let changes = world.plan.keyspace.watchedSlots.map { slot in
            units.indices.filter { units[$0].mark == nil && units[$0].slot ?? slot == slot }
        }
        let before = stream.snapshots.last?.slots
        let after = world.plan.keyspace.watchedSlots.enumerated().map { index, slot in
            // A mark reads all slots again, so a change without a unit shows.
            let isKnown = units.last?.mark == nil && changes[index].isEmpty
            return (isKnown ? before?[index] : nil) ?? batch.process.keyspace.dump(slot)
        }
        let revision = batch.process.published.routing.owned.revision
        let checker = world.checker(ArchiveChecker.self)
        for (position, unit) in units.enumerated() {
            if unit.isFlush {
                world.storage.archive?.removalTimes.append(world.wallMilliseconds)
                checker?.flushed(stream, at: batch.node, in: world)
            }
            if let mark = unit.mark {
                let cut = StreamCut(at: mark, offset: unit.end, in: stream.history)
                stream.marks.append(RecordedStream.Mark(cut: cut, effectEnd: stream.effectEnd))
                checker?.marked(cut, by: batch.node, in: world)
                world.checker(WindowChecker.self)?.marked(cut, by: batch.node, in: world)
            } else {
                stream.effectEnd = unit.end
            }
            guard unit.mark != nil || position == units.count - 1 else { continue }
            let slots = after.indices.map { index -> [DumpedKey]? in
                if changes[index].allSatisfy({ $0 <= position }) { return after[index] }
                return changes[index].allSatisfy { $0 > position } ? before?[index] : nil
            }
            stream.snapshots.append(.init(offset: unit.end, revision: revision, slots: slots))
        }
    }

    // MARK: Reading

    /// The streams that have led to a position, each with its last offset there. Newest first.
    func path(to position: HistoryPosition) -> [HistoryPosition] {
        var end = position.offset
        let former = stream(of: position.history)?.former ?? []
        return ([position] + former.reversed()).map { step in
            end = min(end, step.offset)
            return HistoryPosition(history: step.history, offset: end)
        }
    }

    /// The path to the end of the shard's latest stream. Failovers have lost everything else.
    ///
    /// - Parameter foreign: Streams that have begun at these revisions do not count.
    func survivingPath(
        of shard: ShardID, ignoring foreign: Range<Revision> = 0..<0
    ) -> [HistoryPosition] {
        let latest = streams.map(\.history)
            .filter { $0.shard == shard && !foreign.contains($0.since) }
            .max { $0.since < $1.since }
        return latest.map { path(to: HistoryPosition(history: $0, offset: .max)) } ?? []
    }

    /// The keys of a watched slot at a position; nil if they are not known.
    ///
    /// - Parameter leaving: From this revision on the shard does not have the slot. Its keys are
    ///   then those from just before.
    func keys(
        of index: Int, at position: HistoryPosition, leaving: Revision = .max
    ) -> [DumpedKey]? {
        for step in path(to: position) {
            let snapshot = stream(of: step.history)?.snapshots.last {
                $0.offset <= step.offset && $0.revision < leaving
            }
            if let snapshot { return snapshot.slots[index] }
        }
        return nil
    }
}

extension EmbeddedKeyspace {
    /// All keys of the slot, also those that have expired.
    func dump(_ slot: HashSlot) -> [DumpedKey] {
        dump(keys(in: slot, limit: .max), in: slot, byteLimit: .max, now: 0).keys
    }
}
