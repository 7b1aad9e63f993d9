// Problems that a node detects in itself and reports to its operator: a hanging disk, a stuck
// thread, an expired lease, a missing leader.

package import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterEngine {
    // MARK: Disk

    /// Reports the state of the disk writes that persist this node's keys.
    ///
    /// - Parameters:
    ///   - start: When the write in progress began; nil if there is none.
    ///   - isFull: Whether the disk has no room for the keys.
    package mutating func keysAreWritten(since start: Instant?, isFull: Bool = false) {
        disk.keys(writingSince: start, isFull: isFull)
    }

    /// Says whether the store refuses writes for lack of memory.
    package mutating func memory(isFull: Bool) { dataPath.memory(isFull: isFull) }

    /// Checks whether the disk hangs, and passes the result to Raft. Call this when time has passed
    /// or a write has ended.
    mutating func watchDisk(at now: Instant) {
        if let event = disk.check(timeout: settings.diskTimeout, at: now) { outbox.log(event) }
        raft.storage(isHanging: disk.isHanging, at: now)
    }

    // MARK: Threads

    /// Returns the threads that are due for a liveness probe. Each thread answers with
    /// ``threadAnswered(_:)`` once it has finished the work that was queued before the probe.
    package mutating func takeThreadProbes(at now: Instant) -> [WatchedThread] {
        dataPath.takeProbes(at: now)
    }

    /// Records that a thread has answered its liveness probe. The caller need not call
    /// ``takeActions()`` afterwards, because the next tick evaluates the answer.
    package mutating func threadAnswered(_ thread: WatchedThread) { dataPath.answered(by: thread) }

    /// Samples the progress of the watched threads. Call this before each tick. It calls `read`
    /// only while a probe has no answer.
    package mutating func sampleThreads(at now: Instant, _ read: () -> [ThreadSample]) {
        dataPath.sampleThreads(timeout: settings.threadTimeout, at: now, read)
    }

    mutating func watchThreads(at now: Instant) {
        if let event = dataPath.check(timeout: settings.threadTimeout, at: now) {
            outbox.log(event)
        }
    }

    // MARK: Lease

    /// Emits an event when this node has stopped serving. A lease expires when nobody renews it.
    ///
    /// - Parameter deadline: Until when the data path may serve.
    mutating func watchLease(until deadline: Instant, at now: Instant) {
        guard let duration = holder.stoppedServing(with: deadline, at: now) else { return }
        outbox.log(.leaseEnded(after: duration, why: reasonOfLeaseEnd(at: now)))
    }

    private func reasonOfLeaseEnd(at now: Instant) -> String {
        if state.seal != nil { return "the node is joining another cluster" }
        if let recoveryBlocker { return recoveryBlocker }
        if local.awaitsReadmission { return "the node is waiting to be readmitted to the cluster" }
        if follower.dispute != nil {
            return "this node's copy of the cluster state differs from the leader's"
        }
        if disk.holdsClients { return "the disk is not responding" }
        if let thread = dataPath.stuck { return "\(thread.rawValue) is stuck" }
        if leaseKey == nil { return "the node is no longer a primary" }
        if participant.isPaused { return "the node is handing its shard over to a replica" }
        if holder.hasBeenSilent(for: leaseLength, at: now), leader != nil {
            return "the process was paused or starved of CPU"
        }
        if leader == nil { return "no leader is known" }
        return "the cluster leader did not renew this primary's lease"
    }

    // MARK: Leader

    /// Emits one event when the leader is missing for a lease length.
    mutating func watchLeader(at now: Instant) {
        if guide.watch(isMissing: isLost(at: now), for: leaderTimeout, at: now) {
            outbox.log(.leaderMissing(asked: guide.asked))
        }
        // An observer names its leader for longer than others, but must be isolated as soon.
        let isUnsure =
            knownLeader == nil || isObserver && hasMissedLeader(for: leaderTimeout, at: now)
        guide.isolation.check(
            mayMissLeader: isUnsure && mayHaveQuorumElsewhere, applied: applied,
            timeout: leaderTimeout, at: now)
    }

    /// Whether the voters that this node does not hear could form a majority without it. They
    /// cannot if all of them are known to have exited. If only some have exited, this node may be
    /// cut off, and then it would not hear of their restarts.
    private var mayHaveQuorumElsewhere: Bool {
        let voters = raft.configuration.voters
        let silent = voters.filter { $0 != local.raftID && !guide.isolation.isLeaderless($0) }
        return silent.count * 2 > voters.count
            && silent.contains { addresses.node(of: $0).flatMap(gossip.report)?.hasEnded != true }
    }

    var condition: OwnCondition {
        var condition = OwnCondition()
        condition.isStorageFull = disk.isFull
        condition.writingSince = disk.isFlushLate ? disk.pendingSince : disk.writingSince
        condition.overdueFsync = overdueFsync
        if raft.isLeader {
            condition.pendingImpairments = controllers.pendingImpairments
        } else if let announcement = guide.announcement {
            condition.pendingImpairments = announcement.impairments
        }
        condition.isDiskHanging = disk.isHanging
        condition.stuckThread = dataPath.stuck
        if guide.isLeaderMissing { condition.askedForLeader = guide.asked }
        condition.isIsolated = guide.isolation.isIsolated
        let identity = local.identity
        condition.hasLeft = identity.isFounder && identity.generation > 1 && state.nodes.count < 2
        condition.notFormed = recoveryBlocker ?? rejoiningBlocker ?? formingBlocker
        condition.isFenced = isFenced
        condition.isAdopting = local.isAdopting
        condition.awaitsCluster = awaitsCluster
        condition.knowsPast = recovery.isComplete
        condition.secondLeader = splitBrain.secondLeader
        condition.timingConflict = timingConflict
        condition.leaseRisk = holder.delays.risk(to: leaseLength)
        condition.needsLongerLease = meter.report.neededLease > 0
        return condition
    }
}
