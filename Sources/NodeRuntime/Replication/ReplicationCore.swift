import ClusterService
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import NodeDriver
import ShardReplication
import SlotMigration
import WireCodec

/// The data side's event loop around a ``Replicator``: gives it connections, time and the log's
/// decisions.
///
/// Confined to its event loop.
final class ReplicationCore<Partitions: PartitionAccess & Sendable>: DataConnectionOwner {
    private let loop: any EventLoop
    /// Nil when the keys are in memory only, and after the end.
    private var keeper: (any StoreKeeper)?
    private let log: Logger
    private let member: ShardMember<Partitions, GuardedBacklog>
    private let plan: DataStreamPlanner
    private let publish: (ReplicationStatus?) -> Void
    private let connections = LinkConnections()
    private var waiters: [Waiter] = []
    private var comparisonWaiters: [(ReplicaComparison?) -> Void] = []
    private var settling: [(StreamReport) -> Void] = []
    private let propose: (ClusterCommand) -> Void
    let replies: ReplyRelease
    let migration: MigrationCore<Partitions>
    private var toldEnd: EndedLink?
    private var timer: RepeatedTask?
    private var wokenAt = Instant.zero
    private var isGathering = false
    private var hasStopped = false

    /// A client that waits until replicas have its writes.
    private struct Waiter {
        let number: UInt64
        let offset: UInt64
        let count: Int
        let deadline: Instant
        let answer: (Int) -> Void
    }

    init(
        _ replicator: Replicator<Partitions, GuardedBacklog>, on loop: any EventLoop,
        keeper: (any StoreKeeper)?, log: Logger, replies: ReplyRelease,
        plan: @escaping DataStreamPlanner,
        propose: @escaping (ClusterCommand) -> Void, claim: @escaping (SlotSet) -> Void,
        publish: @escaping (ReplicationStatus?) -> Void,
        publishMigrations: @escaping (MigrationFigures) -> Void
    ) {
        self.propose = propose
        self.replies = replies
        member = ShardMember(replicator) { replies.follow($0) }
        migration = MigrationCore(
            member, on: loop, keeper: keeper, log: log, plan: plan, propose: propose,
            claim: claim, publish: publishMigrations)
        self.loop = loop
        self.keeper = keeper
        self.log = log
        self.plan = plan
        self.publish = publish
    }

    /// Signs are needed only while there are links, and an idle node should sleep.
    private func runTimer() {
        timer?.cancel()
        timer = nil
        if case .primary(isFollowed: false)? = replicator.duty?.role { return }
        let interval = TimeAmount(replicator.settings.signInterval)
        let bound = NIOLoopBound(self, eventLoop: loop)
        timer = loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            bound.value.tick()
        }
    }

    func stop() {
        wake()
        hasStopped = true
        migration.stop()
        timer?.cancel()
        connections.closeAll()
        if keeper != nil { replicator.store.noteStop() }
        keeper = nil
        timer = nil
        answerWaiters { _ in true }
        comparisonWaiters.forEach { $0(nil) }
        comparisonWaiters = []
    }

    private var now: Instant { NodeClock.now() }

    private var replicator: Replicator<Partitions, GuardedBacklog> { member.replicator }

    // MARK: Inputs

    func follow(_ duty: MemberDuty) {
        guard member.follow(duty, at: now) else { return }
        if case .replica = duty.replication.role { answerWaiters { _ in true } }
        runTimer()
        settle()
        publish(replicator.status(at: now))
        watchInSync()
        lookSoon()
    }

    /// Asks for another in-sync set when the replicas have changed.
    private func watchInSync() {
        if let command = member.proposal(isMoving: migration.awaitsReplicas, at: now) {
            propose(command)
        }
    }

    func proposalEnded(_ command: ClusterCommand, isDecided: Bool) {
        migration.proposalEnded(command, isDecided: isDecided)
        member.proposalEnded(command, isDecided: isDecided)
        // More may have changed meanwhile. An attempt in vain is repeated with the next tick.
        if isDecided { watchInSync() }
    }

    /// Clients may wait for a link that is not there, so the next tick would be late to open it, or
    /// to give it up.
    private func lookSoon() {
        let bound = NIOLoopBound(self, eventLoop: loop)
        for delay in [replicator.settings.retryDelay, InSyncSettings.sync.absenceLimit] {
            loop.scheduleTask(in: TimeAmount(delay + .milliseconds(1))) {
                if bound.value.timer != nil { bound.value.tick() }
            }
        }
    }

    func accept(_ stream: InboundDataStream) {
        if stream.kind == .migration { return migration.accept(stream) }
        // A replica that has heard of its role before this node tries again.
        guard case .primary(isFollowed: true)? = replicator.duty?.role else {
            return closeSocket(stream.socket)
        }
        let link = replicator.accept(at: now)
        connections[link] = DataConnection.accept(stream, as: link, for: self, on: loop)
        if !stream.begun.isEmpty { replicator.receive(stream.begun, on: link, at: now) }
        // The connection may have been writable before it was known here.
        wake()
    }

    func received(_ bytes: [UInt8], on link: LinkID) {
        replicator.receive(bytes, on: link, at: now)
        member.noteAcknowledged()
        if !waiters.isEmpty { answerWaiters { $0.count <= self.count(at: $0.offset) } }
        // An answer to a request; or the next questions of a comparison, for all replicas.
        wake()
    }

    func isWritable(_ link: LinkID) {
        pump(link)
        settle()
    }

    func closed(_ link: LinkID, _ reason: String) {
        connections[link] = nil
        replicator.closed(link, reason, at: now)
        settle()
        watchInSync()
        lookSoon()
    }

    /// How long effects may wait for others that go with them.
    private static var gatheringTime: Duration { .milliseconds(1) }

    /// There are effects that a link waits for. Under load they go in batches: to send each one
    /// alone costs more than to execute it. They go at once if somebody waits for their arrival.
    func bytesCame() {
        let next = wokenAt.advanced(by: Self.gatheringTime)
        let now = now
        guard next > now, mayGather else { return wake() }
        guard !isGathering else { return }
        isGathering = true
        replicator.store.log.setPolled(true)
        gather(from: nil, for: now.duration(to: next))
    }

    private var mayGather: Bool { !areReplicasAwaited && !migration.isMoving && !hasStopped }

    /// - Parameter start: End of the stream at the last batch; nil before the first one.
    private func gather(from start: UInt64?, for time: Duration) {
        loop.assumeIsolated().scheduleTask(in: TimeAmount(time)) { self.sendBatch(from: start) }
    }

    /// One batch follows the other for as long as clients write. Their threads do not wake this one
    /// meanwhile, and this one leaves the disk to them.
    private func sendBatch(from start: UInt64?) {
        let offset = replicator.store.offset
        guard offset != start, mayGather, !replicator.replicas.isEmpty else {
            isGathering = false
            replicator.store.log.setPolled(false)
            return wake()
        }
        for link in replicator.replicas { pump(link.id) }
        carryOutEffects()
        gather(from: offset, for: Self.gatheringTime)
    }

    private var areReplicasAwaited: Bool {
        !waiters.isEmpty || member.awaitsReplicas || migration.awaitsReplicas
    }

    /// Sends what there is to send.
    func wake() {
        loop.assertInEventLoop()
        guard !hasStopped else { return }
        wokenAt = now
        migration.wake()
        for link in replicator.replicas { pump(link.id) }
        settle()
    }

    private func tick() {
        replicator.tick(at: now)
        for link in replicator.replicas {
            connections.writeSign(to: link.id) { replicator.writeSign(link.id, into: &$0) }
        }
        watchInSync()
        wake()
        publish(replicator.status(at: now))
    }

    // MARK: Outputs

    private func settle() {
        // The primary may count on what it hears next.
        keeper?.commit()
        followDisk()
        replicator.diskHasMore(at: now)
        if let primary = replicator.primary { pump(primary.id) }
        carryOutEffects()
        answerComparison()
        answerSettling()
    }

    private func carryOutEffects() {
        var effects = replicator.takeEffects()
        while !effects.isEmpty {
            for effect in effects { carryOut(effect) }
            effects = replicator.takeEffects()
        }
        tellEnd()
    }

    private func carryOut(_ effect: ReplicatorEffect) {
        switch effect {
        case .connect(let link, let node):
            let bound = NIOLoopBound(self, eventLoop: loop)
            plan(node, .replication) { stream in
                bound.eventLoop.execute { bound.value.connect(link, stream) }
            }
        case .close(let link, let farewell): connections.close(link, farewell: farewell)
        }
    }

    private func connect(_ link: LinkID, _ stream: OutboundDataStream?) {
        guard replicator.primary?.id == link else { return }
        guard let stream else { return closed(link, "the primary's address is not known") }
        precondition(connections[link] == nil, "link \(link) has a connection")
        connections[link] = DataConnection.open(stream, as: link, for: self, on: loop)
    }

    /// Writes as much as the connection takes.
    private func pump(_ link: LinkID) {
        replicator.hasWaitingWrites = areReplicasAwaited
        connections.write(to: link) { output, limit in
            replicator.write(link, into: &output, limit: limit, at: now)
        }
    }

    /// Operators want to know why a replica is not linked.
    private func tellEnd() {
        guard let last = replicator.ended.last, last != toldEnd else { return }
        toldEnd = last
        log.notice(
            "replication link ended",
            metadata: ["peer": "\(last.node?.short ?? "unknown")", "reason": "\(last.end)"])
    }

    // MARK: The disk

    func diskHasMore() {
        if replicator.primary != nil { settle() }
    }

    /// A replica reads nothing while its disk takes nothing.
    private func followDisk() {
        guard let primary = replicator.primary else { return }
        connections[primary.id]?.isReading = replicator.isPaused || !replicator.store.isCongested
    }

    /// How long the copying for the disk may keep this loop from its other work.
    private static var copyTime: Duration { .milliseconds(1) }
    private static var copyByteCount: Int { 64 << 10 }

    /// Copies all keys to the disk, between the effects of clients. Older files are removed then.
    func writeBase() {
        let store = replicator.store
        guard let keeper, keeper.admitsBase(of: store.keyspace.bytesUsed()), store.beginBase()
        else { return }
        copyToDisk()
    }

    private func copyToDisk() {
        guard let keeper else { return }
        let end = now.advanced(by: Self.copyTime)
        var goesOn = true
        while goesOn, now < end {
            goesOn = replicator.store.copyNext(byteLimit: Self.copyByteCount)
        }
        keeper.commit()
        guard goesOn else { return }
        let bound = NIOLoopBound(self, eventLoop: loop)
        keeper.whenReady { [loop] in loop.execute { bound.value.copyToDisk() } }
    }

    // MARK: Standing still

    func settle(_ request: SettleRequest, then answer: @escaping (StreamReport) -> Void) {
        guard member.settle(request, at: now) else { return answer(.empty) }
        settling.append(answer)
        wake()
        guard !settling.isEmpty else { return }
        let bound = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: TimeAmount(replicator.settings.drainLimit)) {
            bound.value.endTaking()
        }
    }

    private func endTaking() {
        replicator.endTaking(at: now)
        settle()
    }

    /// Drops the leader's questions. The data goes on.
    func resume() {
        settling = []
        replies.endHandover()
        replicator.goOn(at: now)
        settle()
    }

    /// The leader asks again when an answer takes long, so all get the same one. It comes when all
    /// replies have left, whether they wait for replicas or for the disk. Otherwise their
    /// connections would be closed when this node is no primary any more. A full disk lets none
    /// leave, and then another primary is the remedy.
    private func answerSettling() {
        guard !settling.isEmpty, let report = member.settledReport else { return }
        guard !replies.areWaiting || keeper?.isFull == true else {
            replies.handOver(through: replicator.store.offset)
            return answerSettlingSoon()
        }
        let answers = settling
        settling = []
        for answer in answers { answer(report) }
    }

    private func answerSettlingSoon() {
        let bound = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: .milliseconds(1)) { bound.value.answerSettling() }
    }

    // MARK: Waiting

    /// Replicas that have everything up to this offset.
    private func count(at offset: UInt64) -> Int {
        replicator.replicas.count { $0.isComplete && $0.acknowledged >= offset }
    }

    func wait(
        for count: Int, at offset: UInt64, until deadline: Instant, as number: UInt64,
        then answer: @escaping (Int) -> Void
    ) {
        assert(!waiters.contains { $0.number == number }, "wait \(number) began twice")
        waiters.append(
            Waiter(
                number: number, offset: offset, count: count, deadline: deadline, answer: answer))
        let now = now
        answerWaiters { $0.count <= self.count(at: $0.offset) || $0.deadline <= now }
        guard !waiters.isEmpty else { return }
        replicator.askReplicas()
        wake()
        guard deadline != .distantFuture else { return }
        let bound = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: TimeAmount(now.duration(to: deadline))) {
            bound.value.answerWaiters { $0.deadline <= deadline }
        }
    }

    /// The client is gone.
    func cancelWait(_ number: UInt64) { answerWaiters { $0.number == number } }

    private func answerWaiters(where isDone: (Waiter) -> Bool) {
        guard !waiters.isEmpty else { return }
        let done = waiters.filter(isDone)
        waiters.removeAll(where: isDone)
        for waiter in done { waiter.answer(count(at: waiter.offset)) }
    }

    // MARK: Comparing

    /// Those who ask while a comparison is under way share its result.
    func compare(then answer: @escaping (ReplicaComparison?) -> Void) {
        guard case .primary? = replicator.duty?.role else { return answer(nil) }
        comparisonWaiters.append(answer)
        if comparisonWaiters.count == 1 { replicator.verify(at: now) }
        wake()
    }

    private func answerComparison() {
        guard !comparisonWaiters.isEmpty, let verification = replicator.verification,
            verification.isDone
        else { return }
        let waiters = comparisonWaiters
        comparisonWaiters = []
        for answer in waiters { answer(ReplicaComparison(verification)) }
    }
}
