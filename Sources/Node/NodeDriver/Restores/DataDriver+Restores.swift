// Writes the keys of restores, and lets restores and backups wait until their keys are on disk and
// on the replicas. This work runs in batches between the other tasks of the data thread, so no
// write overlaps the pause of a failover or the end of a migration.

import ClusterService
import EmberCluster
import KeyArchive
import ShardReplication

/// The unanswered requests of restores and backups: to write keys
/// (``ArchiveTask/write(_:_:_:_:)``), or to wait for the disk and the replicas
/// (``ArchiveTask/secure(_:_:)``).
struct RestoreWork {
    /// A caller that waits for the disk and the replicas in sync.
    struct Waiter {
        let history: History
        let offset: UInt64
        let deadline: Instant
        let reply: ArchiveTask.Reply<Bool>
    }

    var writer = RestoreWriter()
    /// The waiting callers, in ascending order of both offset and deadline.
    var waiters: [Waiter] = []

    /// How long a caller waits at most. With default settings, a silent replica leaves the in-sync
    /// set sooner.
    static let waitLimit = Duration.seconds(15)
}

extension DataDriver {
    func write(_ call: RestoreWriter.Call) {
        dismissRestores(unlessOf: ledHistory)
        guard call.history == ledHistory else { return call.reply(Self.leftHistory) }
        restores.writer.add(call)
    }

    func secure(_ history: History, at now: Instant, reply: @escaping ArchiveTask.Reply<Bool>) {
        guard history == ledHistory else { return reply(false) }
        let deadline = now.advanced(by: RestoreWork.waitLimit)
        restores.waiters.append(
            .init(history: history, offset: store.offset, deadline: deadline, reply: reply))
        replicator.askReplicas()
    }

    /// Writes the next batch of keys of the oldest restore request, if one is due.
    func runRestores(at now: Instant) {
        guard !restores.writer.isIdle || !restores.waiters.isEmpty else { return }
        dismissRestores(unlessOf: ledHistory)
        guard !store.areKeysBusy else { return }
        let ended = restores.writer.run(in: store.keyspace, ports: ports, at: now)
        if let ended { ended.call.reply(ended.outcome) }
        if let deadline = restores.writer.deadline { timers.set(.restores, to: deadline) }
    }

    /// Answers the callers whose offset is now on disk and on the in-sync replicas, or who have
    /// timed out.
    func answerSecured(at now: Instant) {
        guard let last = restores.waiters.last else { return }
        if let disk = ports.disk { advanceFlush(to: last.offset, on: disk) }
        let safe = min(member.offsetOfSuccessors, ports.disk == nil ? .max : flush.offset)
        while let first = restores.waiters.first, first.offset <= safe || first.deadline <= now {
            restores.waiters.removeFirst()
            first.reply(first.history == ledHistory && first.offset <= safe)
        }
        if let first = restores.waiters.first { timers.set(.restores, to: first.deadline) }
    }

    /// Fails the pending requests of restores and backups after a change of primary. Only those
    /// made for `history`, the replication stream that this node now writes, are kept.
    func dismissRestores(unlessOf history: History?) {
        let waiters = restores.waiters.filter { $0.history != history }
        restores.waiters.removeAll { $0.history != history }
        for call in restores.writer.takeCalls(unlessOf: history) { call.reply(Self.leftHistory) }
        for waiter in waiters { waiter.reply(false) }
    }

    private static var leftHistory: RestoreWriter.Outcome {
        .failure(.interrupted("this node is no longer the primary"))
    }
}
