// The callers that wait for the data plane: the leader during a failover, clients after `WAIT`, and
// operators who compare the stores of a shard.

import ClusterEngine
import DataPath
@_spi(Mutants) package import EmberCluster
import Keyspace
package import ShardReplication
import WireCodec

extension DataDriver {
    func answerCallers(at now: Instant) {
        reportPause(at: now)
        if !waiters.isEmpty {
            answerWaiters { $0.deadline <= now || isSatisfied($0) }
            timers.set(.wait, to: waiters.nextDeadline)
        }
        if !comparisons.isEmpty, let verification = replicator.verification, verification.isDone {
            answerComparisons(with: verification)
        }
    }

    // MARK: The leader

    func pause(_ pause: PauseRequest, at now: Instant) {
        guard pause.resumeCount == resumeCount else { return }
        guard member.quiesce(pause.request, at: now) else {
            return ports.report(.paused(pause.id, .empty))
        }
        pauses.append(pause)
    }

    /// Ends the pause of a failover, and drops the leader's pause requests that are still
    /// unanswered.
    func resume(at now: Instant) {
        resumeCount += 1
        pauses = []
        timers.cancel(.drain)
        replies.endHandover()
        replicator.resume(at: now)
    }

    /// Reports the replication offset of this node to the leader, once the node has paused for a
    /// failover. The leader repeats a request that takes long, so all pending requests get the same
    /// report.
    ///
    /// The report waits until all held replies have been sent, whether they wait for replicas or
    /// for the disk. Otherwise their connections would be closed when this node stops being the
    /// primary. Replies do not wait for a disk that has stalled.
    private func reportPause(at now: Instant) {
        guard let last = pauses.last, !store.areKeysBusy, var report = member.quiescedReport else {
            return
        }
        var awaitsReplies = replies.areWaiting
        if Mutant.handoverDropsReplies.isPlanted { awaitsReplies = false }
        guard !awaitsReplies else {
            replies.handOver(through: store.offset)
            return timers.set(.step, to: now.advanced(by: .milliseconds(1)))
        }
        report.freshness = last.slots.flatMap { freshness(of: $0, at: now) }
        for pause in pauses { ports.report(.paused(pause.id, report)) }
        pauses = []
    }

    private func freshness(of slots: SlotSet, at now: Instant) -> Freshness? {
        // The report describes the files on disk. During a full sync, memory and files disagree
        // about which version (generation) of each slot the keys belong to.
        guard replicator.assignment?.isPrimary == false, store.histories != nil,
            let caughtUpAt = replicator.caughtUpAt
        else { return nil }
        return Freshness(
            ageMilliseconds: UInt64(max(0, caughtUpAt.duration(to: now).wholeMilliseconds)),
            generationDigest: Freshness.digest(of: slots, generation: store.keyspace.generation))
    }

    // MARK: WAIT

    /// `WAIT`: waits until `count` replicas have the stream up to `offset`.
    ///
    /// - Parameters:
    ///   - id: Names the wait for ``cancelWait(_:)``.
    ///   - answer: Receives the number of replicas that have the offset. It can be less than
    ///     `count` if the deadline passes, or this node stops being the primary.
    package func wait(
        _ id: UInt64, for count: Int, through offset: UInt64, until deadline: Instant,
        at now: Instant, answer: @escaping (Int) -> Void
    ) {
        let offset = offsetOfWrites(before: offset)
        let known = replicaCount(at: offset)
        guard known < count, deadline > now, mayWait else { return answer(known) }
        waiters.add(
            .init(id: id, offset: offset, replicaCount: count, deadline: deadline, answer: answer))
        replicator.askReplicas()
        step(at: now)
    }

    /// `WAITAOF`: waits until `count` replicas, and this node if `here` is set, have flushed the
    /// stream to disk up to `offset`. They are all asked to flush at once.
    ///
    /// - Parameter answer: Receives whether this node has flushed the offset, and how many replicas
    ///   have.
    package func waitForFlush(
        _ id: UInt64, here: Bool, on count: Int, through offset: UInt64, until deadline: Instant,
        at now: Instant, answer: @escaping (Bool, Int) -> Void
    ) {
        guard mayWait else { return answer(false, 0) }
        let offset = offsetOfWrites(before: offset)
        waiters.add(
            .init(
                id: id, offset: offset, replicaCount: count, deadline: deadline,
                countsFlushes: true, needsOwnFlush: here
            ) { [unowned self] in answer(hasFlushed(through: offset), $0) })
        step(at: now)
    }

    /// Ends the wait of a client that has disconnected. Its `answer` is still called.
    package func cancelWait(_ id: UInt64) { answerWaiters { $0.id == id } }

    func publishReplicaOffsets() {
        var offsets = ReplicaOffsets()
        for link in replicator.replicas where link.isComplete { offsets.add(link.acknowledged) }
        replies.effects.noteAcknowledged(offsets)
    }

    /// An I/O thread must not count more replicas for `WAIT` than this thread would.
    func checkReplicaOffsets() {
        guard let offsets = replies.effects.replicaOffsets else { return }
        let count = replicator.replicas.count { $0.isComplete && $0.acknowledged >= offsets.lowest }
        precondition(count >= offsets.count, "\(offsets) are published, but \(count) are true")
    }

    private var mayWait: Bool {
        if case .replica? = replicator.assignment?.role { false } else { !isStopped }
    }

    /// The number of replicas that have a complete copy and have acknowledged this offset.
    private func replicaCount(at offset: UInt64) -> Int {
        if Mutant.waitCountsSent.isPlanted {
            return replicator.replicas.count { $0.sent >= offset }
        }
        return replicator.replicas.count { $0.isComplete && $0.acknowledged >= offset }
    }

    private func replicaCount(for waiter: ReplicaWaiters.Waiter) -> Int {
        guard waiter.countsFlushes else { return replicaCount(at: waiter.offset) }
        return replicator.replicas.count { link in
            link.flushed.map { $0 >= waiter.offset } ?? false
        }
    }

    private func hasFlushed(through offset: UInt64) -> Bool {
        ports.disk != nil && flush.offset >= offset
    }

    private func isSatisfied(_ waiter: ReplicaWaiters.Waiter) -> Bool {
        waiter.replicaCount <= replicaCount(for: waiter)
            && (!waiter.needsOwnFlush || hasFlushed(through: waiter.offset))
    }

    func answerWaiters(where isDone: (ReplicaWaiters.Waiter) -> Bool) {
        for waiter in waiters.take(where: isDone) { waiter.answer(replicaCount(for: waiter)) }
    }

    // MARK: Comparing

    /// Checks whether the replicas have the same keys as this primary. If such a comparison is
    /// already under way, the caller gets its result.
    ///
    /// - Parameter answer: Gets nil if this node is no primary, or stops.
    package func compare(at now: Instant, answer: @escaping (Verification?) -> Void) {
        takeInputOnKeys(at: now) { [unowned self] now in
            guard case .primary? = replicator.assignment?.role, !isStopped else {
                return answer(nil)
            }
            comparisons.append(answer)
            if comparisons.count == 1 { replicator.verify(at: now) }
            step(at: now)
        }
    }

    func answerComparisons(with verification: Verification?) {
        for answer in exchange(&comparisons, with: []) { answer(verification) }
    }
}
