package import EmberCluster
import Synchronization

/// The audit records of this node that the log does not have yet.
///
/// These are refusals, and changes that are no entry of the log. Like refusals are counted in one
/// record, so a flood of them takes no more room than a few.
package final class AuditBuffer: Sendable {
    /// Lets ``reportLimit`` records through in each period.
    private struct ReportQuota {
        /// In milliseconds.
        private let length: Int64
        /// The period of the latest record.
        private var period: Int64 = 0
        /// How many records came in that period.
        private var count = 0

        init(per length: Duration = .seconds(1)) { self.length = length.wholeMilliseconds }

        mutating func admits(_ record: AuditRecord) -> Bool {
            if record.time / length != period {
                period = record.time / length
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
                reason: "", subject: "", detail: "other denied requests")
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
        var eventQuota = ReportQuota(per: .seconds(60))
        var observer: (@Sendable (AuditRecord) -> Void)?

        /// - Returns: Whether the observer gets the change.
        mutating func add(change: AuditRecord) -> Bool {
            var record = change
            if change.flush != nil { record.flush?.isAnnounced = eventQuota.admits(change) }
            changes.append(record)
            if let position = changes.surplus(over: AuditRecord.batchLimit).first {
                changes.remove(
                    at: changes[position].flush == nil ? position : leastFlush ?? position)
            }
            return change.flush == nil || flushQuota.admits(change)
        }

        /// The position of the smallest flush that is no event. It goes in place of the oldest one,
        /// because the first flush of a loop has removed the keys that matter.
        private var leastFlush: Int? {
            changes.indices.filter { changes[$0].flush?.isAnnounced == false }
                .min { changes[$0].flush?.keyCount ?? 0 < changes[$1].flush?.keyCount ?? 0 }
        }
    }

    /// Different refusals of users in one batch, and as many of anonymous clients. For each of the
    /// two, one more record counts all others.
    package static let refusalLimit = 32
    /// Refusals of users that the observer gets in a second, as many of anonymous clients, and as
    /// many flushes of keys. As many flushes in a minute are events.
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

    func add(_ record: AuditRecord) {
        let observer = state.withLock { state -> (@Sendable (AuditRecord) -> Void)? in
            switch record.kind {
            case .change: return state.add(change: record) ? state.observer : nil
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
