// Problems that a node detects in itself and reports to its operator: a hanging disk, an expired
// lease, a missing leader.

package import EmberCluster
import RaftConsensus

/// The writes that the disk has not finished.
struct DiskWatch: Sendable {
    private var underWay: [(token: WriteToken, since: Instant)] = []
    var isFull = false
    /// Start time of the write that made the disk hang; nil while the disk does not hang.
    var hangsSince: Instant?

    /// Start time of the write of keys that is under way. Clients wait for it.
    var keysSince: Instant?
    /// Whether the disk has no room for keys, so that writes are refused.
    var isFullForKeys = false

    /// Start time of the oldest of these writes.
    var writingSince: Instant? { [underWay.first?.since, keysSince].compactMap(\.self).min() }

    /// Whether clients get no answers because a write of keys hangs.
    private(set) var holdsClients = false

    mutating func began(_ token: WriteToken, at now: Instant) { underWay.append((token, now)) }

    mutating func finished(through token: WriteToken) {
        underWay.removeAll { $0.token <= token }
    }

    /// The node begins a new log. Writes to the old log do not count any more.
    mutating func restart() { underWay = [] }

    /// How long the oldest write has taken since it began, or since this process last resumed from
    /// a pause. A paused process does not know yet which writes have ended.
    mutating func age(at now: Instant) -> Duration {
        if checkedAt.duration(to: now) > Self.stall { ranSince = now }
        checkedAt = now
        return age(of: writingSince, at: now)
    }

    private func age(of start: Instant?, at now: Instant) -> Duration {
        start.map { max($0, ranSince).duration(to: now) } ?? .zero
    }

    /// Whether a write has taken too long.
    mutating func hangs(at now: Instant, timeout: Duration) -> Bool {
        let hangs = age(at: now) >= timeout
        holdsClients = age(of: keysSince, at: now) >= timeout
        return hangs
    }

    private var checkedAt = Instant.zero
    private var ranSince = Instant.zero
    /// A longer gap between two checks means that the process was paused. It is more than twice the
    /// interval of the checks.
    private static let stall = Duration.milliseconds(650)
}

extension ClusterEngine {
    // MARK: Disk

    /// How this node keeps its keys.
    ///
    /// - Parameters:
    ///   - start: When the write began that is under way; nil if none is.
    ///   - isFull: Whether the disk has no room for them.
    package mutating func keysAreWritten(since start: Instant?, isFull: Bool = false) {
        disk.keysSince = start
        disk.isFullForKeys = isFull
    }

    /// Call this when time has passed or a write has ended.
    mutating func watchDisk(at now: Instant) {
        let hangs = disk.hangs(at: now, timeout: settings.diskTimeout)
        if hangs, disk.hangsSince == nil, let since = disk.writingSince {
            disk.hangsSince = since
            // A full disk has an event of its own.
            if !disk.isFull { note(.diskHangs(for: since.duration(to: now))) }
        } else if !hangs, let began = disk.hangsSince {
            disk.hangsSince = nil
            if !disk.isFull { note(.diskWritesAgain(after: began.duration(to: now))) }
        }
        raft.storage(isHanging: hangs, at: now)
    }

    // MARK: Lease

    /// Emits an event when this node has stopped to serve. A lease expires when nobody renews it.
    ///
    /// - Parameter deadline: Until when the data path may serve.
    mutating func watchLease(until deadline: Instant, at now: Instant) {
        guard let duration = holder.stoppedServing(with: deadline, at: now) else { return }
        note(.leaseEnded(after: duration, why: reasonOfLeaseEnd(at: now)))
    }

    private func reasonOfLeaseEnd(at now: Instant) -> String {
        if state.seal != nil { return "the node is joining another cluster" }
        if readmission != nil { return "the node waits to be readmitted" }
        if follower.dispute != nil { return "the node's topology was wrong" }
        if disk.holdsClients { return "the disk hangs" }
        if let thread = watchdog.stuck { return "\(thread.rawValue) is stuck" }
        if leaseKey == nil { return "the node is not a primary any more" }
        if holder.hasBeenSilent(for: settings.leaseLength, at: now), leader != nil {
            return "the process did not run"
        }
        return leader == nil ? "no leader is known" : "the leader has not renewed it"
    }

    // MARK: Leader

    /// Emits one event when the leader is missing for a lease length.
    mutating func watchLeader(at now: Instant) {
        isWithoutLeader = isLost(at: now)
        if guide.watch(isMissing: isWithoutLeader, for: settings.leaseLength, at: now) {
            note(.leaderMissing(asked: guide.asked))
        }
    }

    var condition: OwnCondition {
        var condition = OwnCondition()
        condition.isStorageFull = disk.isFull
        condition.writingSince = disk.writingSince
        condition.isDiskHanging = disk.hangsSince != nil
        condition.stuckThread = watchdog.stuck
        if isWithoutLeader { condition.askedForLeader = guide.asked }
        condition.hasLeft = identity.isFounder && identity.generation > 1 && state.nodes.count < 2
        condition.knowsPast = past == .known
        condition.secondLeader = secondLeader
        return condition
    }
}
