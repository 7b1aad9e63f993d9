import DataPath
import EmberCluster
import HostSystem
import NIOCore
import Synchronization

/// The replies of one I/O thread that wait until their effects are safe. `HeldReplies` decides
/// which may leave; this type hands them to their connections.
///
/// A reply that waits alone is delegated to the thread that will make its effects safe: the data
/// thread, or that of the append-only log. That thread sends it, which saves waking this one.
/// Several replies share the cost of a wake-up.
///
/// Owner: the event loop (hence unchecked). Only ``wake()`` runs on other threads.
final class HeldOutput: @unchecked Sendable {
    /// Replies of one connection.
    private struct Output {
        let connection: RESPConnection
        let bytes: ByteBuffer
        let offset: UInt64
        let isOfWrite: Bool
        let heldAt: Instant
    }

    private enum Delegation {
        case unsent(ByteBuffer, ReplyCondition, socket: NIOBSDSocket.Handle)
        /// The kernel has taken so many bytes of the reply.
        case sent(count: Int)
    }

    /// How often the replies are checked when nothing is released, to notice a lost lease.
    private static let checkInterval = Duration.milliseconds(100)

    private let server: ServerContext
    private let eventLoop: any EventLoop
    private let executor: EventLoopExecutor
    private var replies = HeldReplies<Output>()
    /// Of the first reply. Until that is removed, its connection writes nothing.
    private let delegation = Mutex<Delegation?>(nil)
    /// A descriptor of the connection whose reply was delegated last. It is a duplicate, because
    /// NIO may close its own at any time. A client that writes alone uses it for each reply.
    private var duplicate: (client: UInt64, socket: NIOBSDSocket.Handle)?
    private var isCheckDue = false
    /// The clients that have begun to wait for a write in this turn.
    private var newWriterCount = 0
    /// When these writers join a group, even if the turn goes on; nil for at its end.
    private(set) var commitDeadline: Instant?
    /// Whether the last turn has left its writes to the next flush. No reply is delegated then,
    /// because that would commit them.
    private var isCommitDeferred = false
    /// Whether the next release of effects has to wake the loop.
    private let awaitsRelease = Atomic<Bool>(false)

    init(_ server: ServerContext, on eventLoop: any EventLoop, executor: EventLoopExecutor) {
        self.server = server
        self.eventLoop = eventLoop
        self.executor = executor
    }

    private var effects: EffectProgress { server.serving.effects }

    /// Keeps the replies until the effects up to `offset` are safe.
    func hold(_ bytes: ByteBuffer, until offset: UInt64, of connection: RESPConnection) {
        eventLoop.preconditionInEventLoop()
        // Only the first reply may be delegated, and these go before it.
        if let first = replies.first?.condition, offset < first.offset { endDelegation() }
        let needs = connection.thread.dependencies
        let isOfWrite = needs.hasKeys && needs.hasWrite
        let now = connection.thread.gate.refreshedAt
        if isOfWrite, connection.outbound.holdsOneReply {
            newWriterCount += 1
            // A lone writer ends its turn anyway.
            if newWriterCount == 2 { commitDeadline = effects.turnLimit.map(now.advanced) }
        }
        replies.hold(
            Output(
                connection: connection, bytes: bytes, offset: offset, isOfWrite: isOfWrite,
                heldAt: now),
            until: offset, primarySince: needs.primarySince, at: now)
    }

    /// Call it at the end of each turn, and at the ``commitDeadline``.
    ///
    /// - Returns: Whether the thread of the append-only log sends and commits the turn's writes.
    func defersCommit() -> Bool {
        isCommitDeferred = effects.defersCommit(addingWriters: newWriterCount)
        newWriterCount = 0
        commitDeadline = nil
        return isCommitDeferred
    }

    /// How long the first reply has waited, and what it still needs; nil if none waits.
    func oldestWait(at now: Instant) -> (wait: LatencySamples.Wait, time: Duration)? {
        removeSentReply()
        guard let (output, condition) = replies.first else { return nil }
        let time = output.heldAt.duration(to: now)
        if condition.offset > effects.flushedOffset { return (.disk, time) }
        if condition.offset > effects.safeOffset { return (.replica, time) }
        return (output.connection.thread.gate.holdsLease ? .thread : .lease, time)
    }

    /// Writes the held replies that may leave now, and closes the connections of those that never
    /// may. Everything else stays, and the next release calls again.
    func writeReleased(on thread: IOThread) {
        guard !replies.isEmpty else { return }
        var marks: ReleaseMarks
        repeat {
            endDelegation()
            marks = effects.marks
            thread.refresh()
            takeReleased(by: marks, on: thread)
            guard !replies.isEmpty else { return awaitsRelease.store(false, ordering: .relaxed) }
            delegateOnlyReply()
            awaitsRelease.store(true, ordering: .sequentiallyConsistent)
        } while effects.safeOffset != marks.safe
        guard !isCheckDue else { return }
        isCheckDue = true
        eventLoop.run(after: Self.checkInterval) {
            self.isCheckDue = false
            self.writeReleased(on: thread)
        }
    }

    private func takeReleased(by marks: ReleaseMarks, on thread: IOThread) {
        while true {
            switch replies.next(marks, thread.gate) {
            case .write(let output):
                output.connection.writeHeld(
                    output.bytes, through: output.offset, isOfWrite: output.isOfWrite)
            case .close(let output): output.connection.closeWithoutReply(output.bytes)
            case .wait: return
            }
        }
    }

    private func delegateOnlyReply() {
        guard !isCommitDeferred, let (output, condition) = replies.only,
            output.connection.delegateSend(after: condition.offset)
        else { return }
        let client = output.connection.info.id
        if duplicate?.client != client {
            closeDuplicate()
            duplicate = output.connection.socket.duplicateDescriptor().map { (client, $0) }
        }
        guard let socket = duplicate?.socket else { return }
        delegation.withLock { $0 = .unsent(output.bytes, condition, socket: socket) }
    }

    /// The connection is closed. Its client would not notice that while a duplicate is open.
    func forget(_ connection: RESPConnection) {
        guard duplicate?.client == connection.info.id else { return }
        endDelegation()
        closeDuplicate()
    }

    /// No reply may be delegated.
    private func closeDuplicate() {
        if let socket = duplicate.take()?.socket { closeSocket(socket) }
    }

    /// Removes the delegated reply if it has left. The loop is not woken for that, so a connection
    /// calls this before it asks whether it still has held replies.
    func removeSentReply() {
        if delegation.withLock({ if case .sent? = $0 { true } else { false } }) {
            endDelegation()
        }
    }

    /// Takes the delegated reply back, or removes it if it has left.
    func endDelegation() {
        guard case .sent(let count)? = delegation.withLock({ $0.take() }) else { return }
        let output = replies.removeFirst()
        output.connection.writeHeld(
            output.bytes, from: count, through: output.offset, isOfWrite: output.isOfWrite)
    }

    // MARK: Other threads

    /// Called on any thread, after effects were released.
    func wake() {
        guard awaitsRelease.load(ordering: .sequentiallyConsistent), !sendDelegated(),
            awaitsRelease.exchange(false, ordering: .sequentiallyConsistent)
        else { return }
        executor.execute { IOThread.current.map(self.writeReleased) }
    }

    /// Sends the delegated reply if it may leave.
    ///
    /// - Returns: Whether the loop may sleep on. It removes a sent reply with its next turn.
    private func sendDelegated() -> Bool {
        delegation.withLock { delegation in
            guard case .unsent(let bytes, let condition, let socket)? = delegation else {
                return false
            }
            let marks = effects.marks
            switch condition.verdict(marks, ServingGate(server.serving, at: NodeClock.now())) {
            case .awaitEffects: return true
            case .awaitLease, .close: return false
            case .write:
                let count = bytes.withUnsafeReadableBytes { sendWithoutBlocking($0, on: socket) }
                delegation = .sent(count: count)
                return count == bytes.readableBytes
            }
        }
    }
}
