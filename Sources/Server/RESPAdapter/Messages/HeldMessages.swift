import DataPath
import EmberCluster
import HostSystem
import Logging
import NIOCore
import Synchronization

/// Messages and keyspace notifications that wait until the writes before them are safe (see
/// "A reply waits only for what it depends on" in DataPath/DESIGN.md).
///
/// They follow the rule of held replies. Where a reply would close its connection, a message is
/// dropped.
///
/// Owner: the mutex, which is held while messages are sent, so that none overtakes another. The
/// locks of the broker are taken after it.
final class HeldMessages: Sendable {
    /// One message, or the notifications of some commands.
    struct Item {
        let byteCount: Int
        /// Returns whether the subscribers are congested.
        let send: @Sendable () -> Bool
    }

    private struct State {
        var items = HeldReplies<Item>()
        var byteCount = 0
        var isCongested = false
        var drops = Recurrence()
    }

    /// The I/O thread that sends messages when no client does.
    private struct Sender {
        let loop: any EventLoop
        let executor: EventLoopExecutor
    }

    /// From so many held bytes on, publishers slow down.
    private static let congestionByteCount = 8 << 20
    /// Further messages are dropped. A message that waits alone may be larger.
    private static let byteLimit = 256 << 20
    /// Memory of an item beside its bytes.
    private static let itemByteCount = 256
    /// How often the messages are checked when nothing is released, to notice a lost lease.
    private static let checkInterval = Duration.milliseconds(100)

    private let serving: ServingState
    private let logger: Logger
    private let state = Mutex(State())
    private let sender = Mutex<Sender?>(nil)
    /// The offset that the first message waits for; `UInt64.max` while none is held.
    private let firstOffset = Atomic<UInt64>(.max)
    private let isWakeDue = Atomic<Bool>(false)
    private let isCheckDue = Atomic<Bool>(false)

    init(_ serving: ServingState, logger: Logger) {
        self.serving = serving
        self.logger = logger
    }

    func start(on thread: IOThread) {
        sender.withLock { $0 = Sender(loop: thread.eventLoop, executor: thread.executor) }
        serving.effects.onRelease { [weak self] in self?.wake() }
    }

    var isEmpty: Bool { firstOffset.load(ordering: .sequentiallyConsistent) == .max }

    /// Sends the item when the writes up to `offset` are safe, which may be now.
    ///
    /// - Parameter primarySince: As of the command that has made the item.
    /// - Returns: Whether the publisher should slow down.
    @discardableResult
    func hold(_ item: Item, until offset: UInt64, primarySince: Revision) -> Bool {
        state.withLock { state in
            let now = NodeClock.now()
            guard state.items.isEmpty || state.byteCount + item.byteCount <= Self.byteLimit else {
                warnOfDrop(count: state.drops.happened(at: now))
                return true
            }
            state.items.hold(item, until: offset, primarySince: primarySince, at: now)
            state.byteCount += item.byteCount + Self.itemByteCount
            // A handover waits for these as for replies.
            serving.effects.noteWaiting(1)
            sendReleased(&state)
            return state.isCongested || state.byteCount >= Self.congestionByteCount
        }
    }

    /// Returns when the messages that may leave have reached their connections.
    @inline(__always)
    func sendReleased() {
        if !isEmpty { sendIfReleased() }
    }

    @inline(never)
    private func sendIfReleased() {
        guard firstOffset.load(ordering: .relaxed) <= serving.effects.safeOffset else { return }
        state.withLock { sendReleased(&$0) }
    }

    private func sendReleased(_ state: inout State) {
        // A release that the marks lack finds this offset, and wakes the sender.
        publishFirstOffset(of: state)
        let marks = serving.effects.marks
        let gate = ServingGate(serving, at: NodeClock.now())
        while true {
            let item: Item
            switch state.items.next(marks, gate) {
            case .write(let released):
                state.isCongested = released.send()
                item = released
            case .close(let dropped): item = dropped
            case .wait:
                publishFirstOffset(of: state)
                if !state.items.isEmpty { checkLater() }
                return
            }
            state.byteCount -= item.byteCount + Self.itemByteCount
            serving.effects.noteWaiting(-1)
        }
    }

    private func publishFirstOffset(of state: State) {
        let offset = state.items.first?.condition.offset ?? .max
        firstOffset.store(offset, ordering: .sequentiallyConsistent)
    }

    private func warnOfDrop(count: Int?) {
        guard let count else { return }
        logger.warning(
            """
            pub/sub messages dropped: too many wait for writes that are not durable yet; check \
            the disks and the replicas of this shard
            """,
            metadata: ["times": "\(count)"])
    }

    // MARK: The sender

    /// Called on any thread, after effects were released.
    private func wake() {
        guard !isEmpty, !isWakeDue.exchange(true, ordering: .sequentiallyConsistent) else { return }
        sender.withLock { $0 }?.executor.execute { [self] in
            isWakeDue.store(false, ordering: .sequentiallyConsistent)
            state.withLock { sendReleased(&$0) }
        }
    }

    private func checkLater() {
        guard !isCheckDue.exchange(true, ordering: .relaxed), let sender = sender.withLock({ $0 })
        else { return }
        sender.executor.execute { [self] in
            sender.loop.run(after: Self.checkInterval) { [self] in
                isCheckDue.store(false, ordering: .relaxed)
                state.withLock { sendReleased(&$0) }
            }
        }
    }
}

/// The budgets of one request for those of its messages that are held.
final class HeldBudgets: Sendable {
    let budgets: Mutex<PublishBudgets>

    init(_ budgets: PublishBudgets) { self.budgets = Mutex(budgets) }
}
