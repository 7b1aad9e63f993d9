// The driver's part in restores, and the wait until their keys, or those of a backup, are safe. As
// key jobs do, they work between the other tasks of the data thread. So no write of theirs overlaps
// the pause of a failover or the end of a migration.

import ClusterService
import EmberCluster
import KeyArchive
import ShardReplication

/// The calls of ``ArchiveTask/write(_:_:_:_:)`` and ``ArchiveTask/secure(_:_:)`` that have
/// no answer yet.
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

    /// Gives the first call its turn, if that is due.
    func runRestores(at now: Instant) {
        guard !restores.writer.isIdle || !restores.waiters.isEmpty else { return }
        dismissRestores(unlessOf: ledHistory)
        guard !store.areKeysBusy else { return }
        let ended = restores.writer.run(in: store.keyspace, ports: ports, at: now)
        if let ended { ended.call.reply(ended.outcome) }
        if let deadline = restores.writer.deadline { timers.set(.restores, to: deadline) }
    }

    /// Answers the waiters whose offset is safe, or whose time is over.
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

    /// Fails all calls that belong to another history than this one.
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
