// How the threads of a node use its `GroupCommit`.

@_spi(Mutants) package import EmberCluster
import Synchronization

extension EffectProgress {
    /// A group with so many bytes that are not flushed gains nothing by waiting for more.
    private static var deferredByteLimit: UInt64 { 512 << 10 }

    /// Call it before the writes of a turn are sent to the replicas and committed.
    ///
    /// - Parameter count: The clients that have begun to wait for a write in this turn.
    /// - Returns: Whether to leave both to the thread of the append-only log, for its next flush.
    package func defersCommit(addingWriters count: Int = 0) -> Bool {
        let flushed = flushedOffset
        guard flushed != Self.unlimited else { return false }
        let written = writtenOffset
        let writerCount = written > flushed ? count : 0
        guard groupCommit.withLock({ $0.defersCommit(addingWriters: writerCount) }),
            written - min(written, flushed) < Self.deferredByteLimit
        else { return false }
        // Replicas that no reply waits for would get the writes late, and gain nothing.
        if !awaitsReplicas { sendAll() }
        return true
    }

    /// See ``GroupCommit/turnLimit``. Nil if no reply waits for the disk.
    package var turnLimit: Duration? {
        flushedOffset == Self.unlimited ? nil : groupCommit.withLock { $0.turnLimit }
    }

    /// When the thread of the append-only log has to begin a flush even if nobody commits.
    package var flushDeadline: Instant? { groupCommit.withLock { $0.deadline } }

    /// Closes the group of the next flush. The replicas get its writes in one piece, so that they
    /// also need only one flush for it. The caller must not hold the lock of a partition.
    ///
    /// - Parameter commit: Hands all writes to the kernel.
    package func beginFlush(at now: Instant, commit: () -> Void) {
        // A thread may have committed in the middle of its turn. It would then leave the sending to
        // the next flush, and the replicas would flush after this node instead of beside it.
        guard groupCommit.withLock({ $0.beginFlush(at: now) }) else { return sendAll() }
        if Mutant.groupFlushedUnsent.isPlanted { return commit() }
        sendUnsent()
        commit()
    }

    /// Call it before ``flush(through:)``, and again when the flush is over in any case.
    package func endFlush(at now: Instant) { groupCommit.withLock { $0.endFlush(at: now) } }
}
