package import EmberCluster
import Synchronization

/// Tracks, as offsets in the replication stream, how far this node's writes are executed, and how
/// far they are safe to acknowledge.
///
/// A reply is sent once the writes that it depends on are safe (see "Replicas and failover" in
/// ShardReplication/DESIGN.md). That means that the replicas have them, with synchronous
/// replication, and the disk, if the node's persistence setting requires it.
///
/// Writers: the store, and whoever replicates. Readers: the I/O threads.
package final class EffectProgress: Sendable {
    /// The value of ``safeOffset`` when replies need not wait.
    package static let unlimited = UInt64.max

    /// Names a call of ``holdAll()``. A release that was computed before that call is ignored.
    package struct Hold: Hashable, Sendable {
        fileprivate var number = 0

        /// The value before the first call of ``holdAll()``.
        package init() {}
    }

    private let safe = Atomic<UInt64>(unlimited)
    private let abandoned = Atomic<UInt64>(unlimited)
    private let handedOver = Atomic<UInt64>(0)
    private let limit = Atomic<UInt64>(unlimited)
    private let waiting = Atomic<Int>(0)
    private let hold = Mutex(Hold())
    private let flushed = Atomic<UInt64>(unlimited)
    private let admission = Atomic<Int>(DiskAdmission.unlimited.rawValue)
    private let admitted = Atomic<UInt64>(unlimited)
    private let loads = Atomic<Bool>(false)
    private let loaded = Atomic<UInt64>(0)
    private let currentLoad = Mutex(Load())
    private let isLinkStalled = Atomic<Bool>(false)
    private let isLinkRefused = Atomic<Bool>(false)
    private let listeners = Mutex<[@Sendable () -> Void]>([])
    private let sent = Atomic<UInt64>(unlimited)
    private let sender = Mutex(Sender())
    private let acknowledged = Mutex<ReplicaOffsets?>(nil)
    let groupCommit = Mutex(GroupCommit())
    /// The written offset. Every write changes it, so it is padded to a cache line of its own, to
    /// avoid false sharing with the fields that each reply reads.
    private let written = Counter()

    private struct Load {
        var start = Instant.zero
        /// What earlier loads of this process have read.
        var earlierByteCount: UInt64 = 0
        var totalByteCount = 0
    }

    /// Wraps the closure, because a `Mutex` of a bare closure adds a thunk at each access.
    private struct Sender {
        var send: @Sendable () -> Void = {}
    }

    private final class Counter: Sendable {
        private let before: (UInt64, UInt64, UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0, 0, 0)
        let value = Atomic<UInt64>(0)
        private let after: (UInt64, UInt64, UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0, 0, 0)
    }

    package init() {}

    /// The offset in the replication stream after the last executed write.
    package var writtenOffset: UInt64 { written.value.load(ordering: .acquiring) }

    /// Replies that depend on writes up to this offset may be sent.
    ///
    /// Sequentially consistent: an I/O thread first says that replies wait, then reads this; a
    /// writer first moves this, then checks whether replies wait. So at least one of them sees the
    /// other.
    package var safeOffset: UInt64 {
        min(
            safe.load(ordering: .sequentiallyConsistent),
            flushed.load(ordering: .sequentiallyConsistent))
    }

    /// The offset that a reply has to wait for; nil if it may leave now.
    ///
    /// - Parameter dependency: `ReplyWriter.dependency` of the reply.
    @inline(__always)
    package func unsafeOffset(for dependency: UInt64) -> UInt64? {
        let safe = safeOffset
        guard dependency > safe else { return nil }
        let offset = min(dependency, writtenOffset)
        return offset > safe ? offset : nil
    }

    /// The offset up to which this node's disk has the writes. It is one limit of ``safeOffset``.
    package var flushedOffset: UInt64 { flushed.load(ordering: .relaxed) }

    /// Whether this node's disk is known to have the writes up to `offset`. It is always false if
    /// no reply waits for the disk.
    @inline(__always)
    func isFlushed(through offset: UInt64) -> Bool {
        let flushed = flushedOffset
        return flushed != Self.unlimited && offset <= flushed
    }

    /// Whether replies wait for more than the disk.
    var awaitsReplicas: Bool { safe.load(ordering: .relaxed) != Self.unlimited }

    /// The writes that the disk has room for.
    package var diskAdmission: DiskAdmission {
        DiskAdmission(rawValue: admission.load(ordering: .relaxed))
    }

    /// Whether the disk is too full for writes. Reads go on, and deletions may.
    package var refusesWrites: Bool { diskAdmission.refusesWrites }

    /// Whether so much was written since the last disk write that ``diskAdmission`` may be
    /// outdated.
    package var isCommitDue: Bool { writtenOffset > admitted.load(ordering: .relaxed) }

    /// A snapshot of the offsets that release replies. ``safeOffset`` is read first, because the
    /// other offsets are published before it.
    package var marks: ReleaseMarks {
        let safe = safeOffset
        let diskLimit =
            diskAdmission.isStalled ? flushed.load(ordering: .sequentiallyConsistent) : .max
        return ReleaseMarks(
            safe: safe, abandonedAfter: min(abandoned.load(ordering: .acquiring), diskLimit),
            handedOver: handedOver.load(ordering: .acquiring))
    }

    /// Records that writes are executed up to `offset`. Call this before other clients can see
    /// them.
    package func write(through offset: UInt64) {
        written.value.store(offset, ordering: .releasing)
    }

    // MARK: Sending

    /// Sends the writes up to `offset` to the socket of each replica that keeps up (see
    /// "Effects leave before replies" in ShardReplication/DESIGN.md). The caller must not hold the
    /// lock of a partition.
    @inline(__always)
    package func send(through offset: UInt64) {
        if offset > sent.load(ordering: .acquiring) { sendUnsent() }
    }

    /// Sends all writes so far to the replicas that keep up.
    package func sendAll() { send(through: writtenOffset) }

    @inline(never)
    func sendUnsent() { sender.withLock { $0.send }() }

    /// Installs the function that ``send(through:)`` uses. It must hand all effects so far to the
    /// kernel, and call ``noteSent(through:)``.
    package func onUnsent(_ send: @escaping @Sendable () -> Void) {
        sender.withLock { $0.send = send }
    }

    /// Records the offset sent to all replicas that keep up; ``unlimited`` if there is no such
    /// replica.
    package func noteSent(through offset: UInt64) { sent.store(offset, ordering: .releasing) }

    /// As of the last step of the data thread; nil before the first.
    package var replicaOffsets: ReplicaOffsets? { acknowledged.withLock { $0 } }

    /// Call it before the replies that these offsets allow are released.
    package func noteAcknowledged(_ offsets: ReplicaOffsets) {
        acknowledged.withLock { $0 = offsets }
    }

    // MARK: Following

    /// Whether this node is a replica whose link to its primary makes no progress.
    package var isReplicationStalled: Bool { isLinkStalled.load(ordering: .relaxed) }

    /// Records whether this replica's link to its primary makes no progress.
    package func replication(isStalled: Bool) { isLinkStalled.store(isStalled, ordering: .relaxed) }

    /// Whether this node is a replica with keys that its primary has lost.
    package var hasPrimaryLostKeys: Bool { isLinkRefused.load(ordering: .relaxed) }

    /// Records whether this replica has keys that its primary has lost.
    package func primary(hasLostKeys: Bool) { isLinkRefused.store(hasLostKeys, ordering: .relaxed) }

    // MARK: Back pressure

    /// Whether writes have to wait, because links have too much to send.
    package var isThrottled: Bool {
        let limit = limit.load(ordering: .relaxed)
        return limit != Self.unlimited && writtenOffset >= limit
    }

    /// Makes writers wait once ``writtenOffset`` reaches `offset`.
    package func limitWrites(to offset: UInt64) { limit.store(offset, ordering: .relaxed) }

    // MARK: Releasing

    /// Holds back all replies from now on, until a release passes the returned token.
    package func holdAll() -> Hold {
        hold.withLock { hold in
            hold.number += 1
            safe.store(0, ordering: .sequentiallyConsistent)
            handedOver.store(0, ordering: .releasing)
            return hold
        }
    }

    /// Releases the replies that depend on effects up to `offset`. Any thread may call this.
    ///
    /// - Parameter known: The last token from ``holdAll()`` that the caller has seen; nil if none.
    package func release(through offset: UInt64, after known: Hold? = nil) {
        release(through: offset, abandoningAfter: Self.unlimited, known)
    }

    /// Releases the replies that depend on effects up to `offset`. All others are never sent. The
    /// store accepts no further write.
    package func releaseReads(abandoningAfter offset: UInt64, after known: Hold? = nil) {
        release(through: offset, abandoningAfter: offset, known)
    }

    private func release(through offset: UInt64, abandoningAfter last: UInt64, _ known: Hold?) {
        let mayRelease = hold.withLock { hold in
            guard known == nil || known == hold else { return false }
            abandoned.store(last, ordering: .releasing)
            let old = safe.exchange(offset, ordering: .sequentiallyConsistent)
            // While the disk is behind, its flush notifies the listeners.
            let flushed = flushed.load(ordering: .sequentiallyConsistent)
            return flushed == Self.unlimited || flushed > min(old, offset) || last != Self.unlimited
        }
        if mayRelease { notifyListeners() }
    }

    /// Releases the replies up to `offset` in a handover, although this node has stopped serving.
    /// An I/O thread may miss the notification, so repeat the call while ``hasWaiting`` is true.
    package func handOver(through offset: UInt64) {
        handedOver.store(offset, ordering: .releasing)
        notifyListeners()
    }

    /// The disk has the effects up to `offset`. Until the first call nobody waits for it.
    package func flush(through offset: UInt64) {
        let old = flushed.exchange(offset, ordering: .sequentiallyConsistent)
        // While the replicas are behind, their acknowledgement notifies the listeners.
        if safe.load(ordering: .sequentiallyConsistent) > min(old, offset) { notifyListeners() }
    }

    /// Whether the keys are being read from the disk, so that none can be served.
    package var isLoading: Bool { loads.load(ordering: .relaxed) }

    /// Records whether the keys are being read from the disk.
    package func load(_ isLoading: Bool) { loads.store(isLoading, ordering: .relaxed) }

    /// Records that the keys are being read from the disk, and counts the progress from zero.
    package func beginLoad(at now: Instant) {
        currentLoad.withLock { $0 = Load(start: now, earlierByteCount: loadedByteCount) }
        load(true)
    }

    /// Adds to the bytes that the current load has to read.
    package func expectLoad(_ byteCount: Int) {
        currentLoad.withLock { $0.totalByteCount += byteCount }
    }

    /// Nil unless the keys are being read from the disk.
    package func loadProgress(at now: Instant) -> LoadProgress? {
        guard isLoading else { return nil }
        return currentLoad.withLock { load in
            LoadProgress(
                loadedByteCount: Int(loadedByteCount - load.earlierByteCount),
                totalByteCount: load.totalByteCount,
                elapsedMilliseconds: max(0, Int(load.start.duration(to: now).wholeMilliseconds)))
        }
    }

    /// How many bytes of its key files this process has read.
    package var loadedByteCount: UInt64 { loaded.load(ordering: .relaxed) }

    package func noteLoaded(_ byteCount: Int) { loaded.add(UInt64(byteCount), ordering: .relaxed) }

    /// Publishes which writes the disk has room for, valid until the stream passes `offset`.
    package func admit(_ next: DiskAdmission, through offset: UInt64 = unlimited) {
        admitted.store(offset, ordering: .relaxed)
        guard next != diskAdmission else { return }
        admission.store(next.rawValue, ordering: .sequentiallyConsistent)
        if next.isStalled { notifyListeners() }
    }

    private func notifyListeners() {
        for listener in listeners.withLock({ $0 }) { listener() }
    }

    /// Calls `listener` after each release that may let a reply leave, on the writer's thread.
    package func onRelease(_ listener: @escaping @Sendable () -> Void) {
        listeners.withLock { $0.append(listener) }
    }

    // MARK: Waiting replies

    /// Whether replies wait in some I/O thread.
    package var hasWaiting: Bool { waiting.load(ordering: .acquiring) > 0 }

    /// Updates the count of held replies: `change` is 1 when one is held, and -1 when it is sent or
    /// dropped.
    package func noteWaiting(_ change: Int) {
        waiting.wrappingAdd(change, ordering: .acquiringAndReleasing)
    }
}
