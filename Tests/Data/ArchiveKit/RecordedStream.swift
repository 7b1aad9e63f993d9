package import ArchiveReplay
package import EmberCluster
package import Keyspace
import Synchronization

/// The stream of one primary in memory. It stands for the backlog and the append-only log.
package final class RecordedStream: EffectSink, StreamSource {
    private struct State {
        var bytes: [UInt8]
        var keptFrom: UInt64 = 0
        var marks: [StreamCut] = []
    }

    package let history: History
    /// The predecessor's history, and the offset at which this stream leaves it.
    private let fork: HistoryPosition?
    private let state: Mutex<State>

    /// - Parameter predecessor: This stream begins with its bytes up to that offset.
    package init(_ history: History, after predecessor: (RecordedStream, UInt64)? = nil) {
        self.history = history
        fork = predecessor.map { HistoryPosition(history: $0.history, offset: $1) }
        state = Mutex(State(bytes: predecessor.map { Array($0.bytes.prefix(Int($1))) } ?? []))
    }

    package var bytes: [UInt8] { state.withLock { $0.bytes } }
    package var offset: UInt64 { state.withLock { UInt64($0.bytes.count) } }

    package func append(_ unit: EffectUnit) -> UInt64 {
        var bytes: [UInt8] = []
        unit.forEachPart { bytes += $0 }
        state.withLock { [bytes] in $0.bytes += bytes }
        return offset
    }

    @discardableResult
    package func write(_ mark: TimeMark) -> StreamCut {
        state.withLock { state in
            state.bytes += mark.unit
            let cut = StreamCut(at: mark, offset: UInt64(state.bytes.count), in: history)
            state.marks.append(cut)
            return cut
        }
    }

    /// The append-only log gives up all that it has, as when the disk is full.
    package func discard() { state.withLock { $0.keptFrom = UInt64($0.bytes.count) } }

    package func status(comparedWith other: History?) -> StreamStatus? {
        let marks = state.withLock { $0.marks }
        guard let first = marks.first, let last = marks.last else { return nil }
        let commonEnd = other == history ? offset : other == fork?.history ? fork?.offset : nil
        return StreamStatus(first: first, last: last, commonEnd: commonEnd)
    }

    /// It returns few bytes, so that units and marks are cut anywhere.
    package func read(_ history: History, from offset: UInt64, byteLimit: Int) -> [UInt8]? {
        state.withLock { state in
            guard history == self.history, state.keptFrom <= offset, offset < state.bytes.count
            else { return nil }
            return Array(state.bytes[Int(offset)...].prefix(min(byteLimit, 61)))
        }
    }
}
