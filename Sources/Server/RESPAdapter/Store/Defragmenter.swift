import CAllocator
import EmberCluster
import Glibc
import HostSystem
import Keyspace
import Synchronization

/// The thread that keeps resident memory close to the memory in use (see "Copies under load" in
/// Keyspace/DESIGN.md).
///
/// It moves keys out of slabs that are mostly free, and returns free pages to the kernel. It has a
/// thread of its own, because it needs the allocator's thread cache off, and may wait for a script.
final class Defragmenter: Sendable {
    /// Blocks of one step. Clients of the partition wait meanwhile, for about 50 microseconds.
    private static let stepWorkLimit = 128
    /// A freed block of this size goes back to the kernel at once, and not with the next check. The
    /// usual limit keeps the peak of a single large value low. The other one saves page faults
    /// while large values follow each other.
    private static let freeBlockByteLimit = (usual: 8 << 20, repeated: 512 << 20)
    /// The buffers of a smaller request or reply stay below the usual limit of a freed block.
    private static let transferByteMin = 1 << 20

    /// Redis' `activedefrag`. Free pages are returned without it too.
    let isEnabled = Atomic(true)
    /// Whether a pass is under way.
    let isRunning = Atomic(false)
    /// Blocks since the start: those that have moved, and those that were checked and left.
    let movedCount = Atomic(0)
    let keptCount = Atomic(0)
    let isPurgeRequested = Atomic(false)
    /// The size of the largest request or reply since the last check.
    private let transferByteCount = Atomic(0)
    /// Large requests and replies since the last pause between them. It stops at about 2.
    private let transferCount = Atomic(0)
    private let isStopped = Atomic(false)
    private let partitions: LockedPartitions

    init(_ partitions: LockedPartitions) { self.partitions = partitions }

    func start() { pthread_detach(startThread { self.run() }) }

    /// The thread ends within a second. Nobody waits for that.
    func stop() { isStopped.store(true, ordering: .relaxed) }

    /// A request or reply of this size has needed buffers, and the next one may need them again.
    func noteTransfer(of byteCount: Int) {
        guard byteCount >= Self.transferByteMin else { return }
        if transferCount.load(ordering: .acquiring) < 2,
            transferCount.add(1, ordering: .acquiring).newValue == 2
        {
            ember_allocator_keep_free_blocks(Self.freeBlockByteLimit.repeated)
        }
        guard byteCount > transferByteCount.load(ordering: .relaxed) else { return }
        transferByteCount.max(byteCount, ordering: .relaxed)
    }

    var mayMove: Bool {
        isEnabled.load(ordering: .relaxed) && !isStopped.load(ordering: .relaxed)
    }

    private func run() {
        ember_allocator_disable_thread_cache()
        var policy = DefragmentationPolicy()
        while !isStopped.load(ordering: .relaxed) {
            let usage = releaseFreePages(&policy)
            if mayMove, policy.startsPass(usage) {
                let movedByteCount = runPass(&policy, usage)
                policy.finishPass(movedByteCount: movedByteCount, .current)
            } else {
                Self.sleep(for: policy.pause(afterCheckOf: usage))
            }
        }
    }

    /// - Returns: The usage before that.
    private func releaseFreePages(_ policy: inout DefragmentationPolicy) -> AllocatorUsage {
        policy.noteTransfer(
            of: transferByteCount.exchange(0, ordering: .relaxed), at: NodeClock.now())
        if !policy.hasRecentTransfer, transferCount.load(ordering: .relaxed) > 0 {
            ember_allocator_keep_free_blocks(Self.freeBlockByteLimit.usual)
            transferCount.store(0, ordering: .releasing)
        }
        let usage = AllocatorUsage.current
        let isRequested = isPurgeRequested.exchange(false, ordering: .relaxed)
        if isRequested || policy.purges(usage) {
            ember_allocator_purge()
        } else {
            ember_allocator_decay()
        }
        return usage
    }

    /// Walks all keys once. Each round takes one step in each partition, and then pauses.
    ///
    /// - Returns: The bytes that have moved.
    private func runPass(_ policy: inout DefragmentationPolicy, _ initial: AllocatorUsage) -> Int {
        isRunning.store(true, ordering: .relaxed)
        defer { isRunning.store(false, ordering: .relaxed) }
        var cursors = Array(
            repeating: DefragmentationCursor(), count: partitions.layout.partitionCount)
        var usage = initial
        var checkedAt = NodeClock.now()
        var movedByteCount = 0
        var processor = ProcessorYield()
        while mayMove, !cursors.allSatisfy(\.isAtEnd) {
            // Processor time, so that a wait for a script does not lengthen the pause.
            let start = NodeClock.threadNanoseconds()
            for index in cursors.indices where !cursors[index].isAtEnd {
                movedByteCount += step(in: index, from: &cursors[index])
                processor.giveWay()
            }
            let work = Duration.nanoseconds(NodeClock.threadNanoseconds() - start)
            Self.sleep(for: policy.pause(after: work, usage))
            if checkedAt.duration(to: NodeClock.now()) >= DefragmentationPolicy.checkInterval(usage)
            {
                usage = releaseFreePages(&policy)
                checkedAt = NodeClock.now()
            }
        }
        return movedByteCount
    }

    /// - Returns: The bytes that have moved.
    private func step(in index: Int, from cursor: inout DefragmentationCursor) -> Int {
        var relocation = Relocation(
            workLimit: Self.stepWorkLimit, shouldMove: ember_allocator_should_move)
        partitions.withPartition(index) { $0.defragment(from: &cursor, by: &relocation) }
        movedCount.wrappingAdd(relocation.movedCount, ordering: .relaxed)
        keptCount.wrappingAdd(relocation.keptCount, ordering: .relaxed)
        return relocation.movedByteCount
    }

    private static func sleep(for duration: Duration) {
        let (seconds, rest) = Int(duration.wholeNanoseconds)
            .quotientAndRemainder(dividingBy: 1_000_000_000)
        var time = timespec(tv_sec: seconds, tv_nsec: rest)
        nanosleep(&time, nil)
    }
}
