package import EmberCluster
import Synchronization

/// The audit records of this node that have not been committed to the Raft log yet.
///
/// The buffer holds denied requests ("refusals"), and changes that have no log entry of their own.
/// Similar refusals are counted in one record, so that a flood of them takes no more room than a
/// few.
package final class AuditBuffer: Sendable {
    /// A rate limiter that admits at most ``reportLimit`` records per period.
    private struct ReportQuota {
        /// The length of a period, in milliseconds.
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

    /// A group of denied requests. Each group has its own limits on the records that it buffers,
    /// and on those that it passes to the observer.
    private struct Refusals {
        private var records: [AuditRecord] = []
        /// One record that counts the refusals that were dropped because `records` was full.
        private var others: AuditRecord?
        private var quota = ReportQuota()

        var isEmpty: Bool { records.isEmpty }
        var all: [AuditRecord] { others.map { [$0] + records } ?? records }

        /// Buffers a denied request. Returns whether to pass it to the observer too, which is false
        /// above the rate limit.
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
        /// The refusals of known users. They are kept apart, so that a flood of anonymous clients
        /// cannot hide attempts to guess a user's password.
        var ofUsers = Refusals()
        var ofAnonymous = Refusals()
        var flushQuota = ReportQuota()
        var eventQuota = ReportQuota(per: .seconds(60))
        var observer: (@Sendable (AuditRecord) -> Void)?

        /// Buffers a change. Returns whether to pass it to the observer too, which is false for a
        /// `FLUSHALL` or `FLUSHDB` above the rate limit.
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

        /// The index of the `FLUSHALL` or `FLUSHDB` record that removed the fewest keys, among
        /// those not announced as events. A full buffer drops this record instead of the oldest
        /// one, because when a client flushes in a loop, its first flush is the one that removed
        /// the important keys.
        private var leastFlush: Int? {
            changes.indices.filter { changes[$0].flush?.isAnnounced == false }
                .min { changes[$0].flush?.keyCount ?? 0 < changes[$1].flush?.keyCount ?? 0 }
        }
    }

    /// The maximum number of distinct refusals in one batch. It applies separately to users and to
    /// anonymous clients, and each group has one more record that counts the overflow.
    package static let refusalLimit = 32
    /// The maximum number of records that the observer gets per second. It applies separately to
    /// refusals of users, refusals of anonymous clients, and flushes of keys. It is also the
    /// maximum number of flushes per minute that are announced as events.
    package static let reportLimit = 10
    /// Recorded in place of a user name that does not exist.
    package static let unknownUser = "(unknown)"

    private let state = Mutex(State())
    /// Yields an element whenever a record is added. Only one task may read it.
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
