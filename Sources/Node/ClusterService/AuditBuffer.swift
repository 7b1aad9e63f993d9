package import EmberCluster
import Synchronization

/// The audit records of this node that the log does not have yet.
///
/// These are refusals, and changes that are no entry of the log or were made below feature level
/// 4. Like refusals are counted in one record, so a flood of them takes no more room than a few.
package final class AuditBuffer: Sendable {
    private struct State {
        var changes: [AuditRecord] = []
        var refusals: [AuditRecord] = []
        var observer: (@Sendable (AuditRecord) -> Void)?
        /// The second of the latest refusal, and how many of that second the observer has got.
        var reported: (second: Int64, count: Int) = (0, 0)
    }

    /// Different refusals in one batch. One more record counts all others.
    package static let refusalLimit = 32
    /// Refusals a second that the observer gets.
    package static let reportLimit = 10

    private let state = Mutex(State())
    /// Has an element after a record was added. One task may read it.
    let additions = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    /// Gives records to `observer` as they come, on the thread that adds them.
    package func observe(_ observer: @escaping @Sendable (AuditRecord) -> Void) {
        state.withLock { $0.observer = observer }
    }

    var isEmpty: Bool { state.withLock { $0.changes.isEmpty && $0.refusals.isEmpty } }

    func add(_ record: AuditRecord) {
        let observer = state.withLock { state -> (@Sendable (AuditRecord) -> Void)? in
            switch record.kind {
            case .change:
                if state.changes.count == AuditRecord.batchLimit { state.changes.removeFirst() }
                state.changes.append(record)
                return state.observer
            case .refusal:
                Self.count(record, in: &state.refusals)
                let second = record.time / 1_000
                let earlier = state.reported.second == second ? state.reported.count : 0
                state.reported = (second, earlier + 1)
                return earlier < Self.reportLimit ? state.observer : nil
            }
        }
        observer?(record)
        additions.continuation.yield()
    }

    /// Removes and returns the records of one kind, oldest first.
    func take(_ kind: AuditRecord.Kind) -> [AuditRecord] {
        state.withLock { state in
            var batch: [AuditRecord] = []
            switch kind {
            case .change: swap(&batch, &state.changes)
            case .refusal: swap(&batch, &state.refusals)
            }
            return batch
        }
    }

    private static func count(_ refusal: AuditRecord, in refusals: inout [AuditRecord]) {
        if let position = refusals.firstIndex(where: refusal.isLike) {
            refusals[position].count += 1
        } else if refusals.count < refusalLimit {
            refusals.append(refusal)
        } else if refusals.count == refusalLimit {
            refusals.append(
                AuditRecord(
                    .refusal, at: refusal.time, on: refusal.node, user: "", address: "",
                    action: "", reason: "", subject: "", detail: "other refusals"))
        } else {
            refusals[refusalLimit].count += 1
        }
    }
}

extension AuditRecord {
    /// The port does not count, because each connection has another one.
    fileprivate func isLike(_ other: AuditRecord) -> Bool {
        action == other.action && user == other.user && detail == other.detail
            && host == other.host
    }

    private var host: Substring { address[..<(address.lastIndex(of: ":") ?? address.endIndex)] }
}
