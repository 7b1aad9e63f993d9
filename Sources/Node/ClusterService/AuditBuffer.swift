package import EmberCluster
import Synchronization

/// The audit records of this node that the log does not have yet.
///
/// These are refusals, and changes that are no entry of the log. Like refusals are counted in one
/// record, so a flood of them takes no more room than a few.
package final class AuditBuffer: Sendable {
    /// Lets ``reportLimit`` records a second through to the observer.
    private struct ReportQuota {
        /// The second of the latest record.
        private var second: Int64 = 0
        /// How many records came in that second.
        private var count = 0

        mutating func admits(_ record: AuditRecord) -> Bool {
            if record.time / 1_000 != second {
                second = record.time / 1_000
                count = 0
            }
            count += 1
            return count <= AuditBuffer.reportLimit
        }
    }

    /// Refusals that share their limits.
    private struct Refusals {
        private var records: [AuditRecord] = []
        /// Counts those that have found no room.
        private var others: AuditRecord?
        private var quota = ReportQuota()

        var isEmpty: Bool { records.isEmpty }
        var all: [AuditRecord] { others.map { [$0] + records } ?? records }

        /// - Returns: Whether the observer gets the refusal.
        mutating func add(_ refusal: AuditRecord) -> Bool {
            count(refusal)
            return quota.admits(refusal)
        }

        mutating func removeAll() {
            records = []
            others = nil
        }

        private mutating func count(_ refusal: AuditRecord) {
            if let position = records.firstIndex(where: refusal.isLike) {
                records[position].count += 1
                return
            }
            records.append(refusal)
            guard let position = records.surplus(over: AuditBuffer.refusalLimit).first else {
                return
            }
            let count = (others?.count ?? 0) + records.remove(at: position).count
            others = AuditRecord(
                .refusal, at: refusal.time, on: refusal.node, user: "", address: "", action: "",
                reason: "", subject: "", detail: "other refusals")
            others?.count = count
        }
    }

    private struct State {
        var changes: [AuditRecord] = []
        /// Apart from the others, so that a flood of anonymous clients cannot hide guessed
        /// passwords.
        var ofUsers = Refusals()
        var ofAnonymous = Refusals()
        var flushQuota = ReportQuota()
        var observer: (@Sendable (AuditRecord) -> Void)?
    }

    /// Different refusals of users in one batch, and as many of anonymous clients. For each of the
    /// two, one more record counts all others.
    package static let refusalLimit = 32
    /// Refusals of users that the observer gets in a second, as many of anonymous clients, and as
    /// many flushes of keys.
    package static let reportLimit = 10
    /// Stands for a name that no user has.
    package static let unknownUser = "(unknown)"

    private let state = Mutex(State())
    /// Has an element after a record was added. One task may read it.
    let additions = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    /// Gives records to `observer` as they come, on the thread that adds them.
    package func observe(_ observer: @escaping @Sendable (AuditRecord) -> Void) {
        state.withLock { $0.observer = observer }
    }

    var isEmpty: Bool {
        state.withLock {
            $0.changes.isEmpty && $0.ofUsers.isEmpty && $0.ofAnonymous.isEmpty
        }
    }

    func add(_ record: AuditRecord, isFlush: Bool = false) {
        let observer = state.withLock { state -> (@Sendable (AuditRecord) -> Void)? in
            switch record.kind {
            case .change:
                state.changes.append(record)
                if let position = state.changes.surplus(over: AuditRecord.batchLimit).first {
                    state.changes.remove(at: position)
                }
                return !isFlush || state.flushQuota.admits(record) ? state.observer : nil
            case .refusal:
                let isAnonymous = record.user.isEmpty || record.user == Self.unknownUser
                let isReported =
                    isAnonymous ? state.ofAnonymous.add(record) : state.ofUsers.add(record)
                return isReported ? state.observer : nil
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
            case .refusal:
                batch = state.ofAnonymous.all + state.ofUsers.all
                batch.sort { $0.time < $1.time }
                state.ofAnonymous.removeAll()
                state.ofUsers.removeAll()
            }
            return batch
        }
    }
}

extension AuditRecord {
    fileprivate func isLike(_ other: AuditRecord) -> Bool {
        action == other.action && user == other.user && detail == other.detail
            && host == other.host
    }

}
