import ClusterEngine
import EmberCluster
import RaftConsensus

/// The id of an event in a stream: `CLUSTER-TERM-INDEX-REMAINING`.
///
/// An event of the log has the same id on every node. Other events add `-PROCESS-NUMBER`, which
/// only the process that has sent them understands. Clients treat ids as opaque.
struct EventID: CustomStringConvertible {
    let position: EventPosition
    /// The nonce of a process, and a number in its journal.
    let local: (process: UInt32, number: UInt64)?

    var description: String {
        let entry = position.entry
        return "\(position.cluster)-\(entry.term.rawValue)-\(entry.index.rawValue)-"
            + "\(position.remaining)" + (local.map { "-\($0.process)-\($0.number)" } ?? "")
    }
}

extension EventID {
    /// Nil if the text is no id.
    init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        let numbers = parts.dropFirst().compactMap { UInt64(decimal: $0) }
        guard [4, 6].contains(parts.count), numbers.count == parts.count - 1,
            let cluster = ClusterID(String(parts[0])), let remaining = Int(exactly: numbers[2])
        else { return nil }
        let entry = LogPosition(index: LogIndex(numbers[1]), term: Term(numbers[0]))
        position = EventPosition(in: cluster, entry, remaining: remaining)
        local = parts.count == 6 ? UInt32(exactly: numbers[3]).map { ($0, numbers[4]) } : nil
    }
}
