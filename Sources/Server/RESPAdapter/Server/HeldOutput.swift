import DataPath
import EmberCluster
import NIOCore
import Synchronization

/// The replies of one I/O thread that wait until their effects are safe. `HeldReplies` decides
/// which may leave; this type hands them to their connections.
///
/// Owner: the event loop (hence unchecked). Only ``wake()`` runs on other threads. The state of the
/// thread is used only while a reply is held, whose connection keeps it alive.
final class HeldOutput: @unchecked Sendable {
    /// Replies of one connection.
    private struct Output {
        let connection: RESPConnection
        let bytes: ByteBuffer
        let isOfWrite: Bool
    }

    /// How often the replies are checked when nothing is released, to notice a lost lease.
    private static let checkInterval = TimeAmount.milliseconds(100)

    private let server: ServerContext
    private let eventLoop: any EventLoop
    private let executor: EventLoopExecutor
    private let state: UnsafeMutablePointer<IOThread.State>
    private var replies = HeldReplies<Output>()
    private var isCheckDue = false
    /// Whether the next release of effects has to wake the loop.
    private let awaitsRelease = Atomic<Bool>(false)

    init(
        _ server: ServerContext, on eventLoop: any EventLoop, executor: EventLoopExecutor,
        state: UnsafeMutablePointer<IOThread.State>
    ) {
        (self.server, self.eventLoop) = (server, eventLoop)
        (self.executor, self.state) = (executor, state)
    }

    private var effects: EffectProgress { server.serving.effects }

    /// Keeps the replies until the effects that they depend on are safe.
    func hold(_ bytes: ByteBuffer, of connection: RESPConnection) {
        eventLoop.preconditionInEventLoop()
        // Other threads may have written since. Their effects are a little later than needed, but a
        // reply never waits for too few.
        let offset = state.pointee.dependsOnKeys ? effects.writtenOffset : 0
        let isOfWrite = state.pointee.dependsOnKeys && state.pointee.acknowledgesWrite
        replies.hold(
            Output(connection: connection, bytes: bytes, isOfWrite: isOfWrite), until: offset,
            isOfWrite: isOfWrite, primarySince: state.pointee.primarySince,
            at: state.pointee.gate.refreshedAt)
    }

    /// Writes the held replies that may leave now, and closes the connections of those that never
    /// may. Everything else stays, and the next release calls again.
    func writeReleased() {
        guard !replies.isEmpty else { return }
        var safeOffset: UInt64
        repeat {
            safeOffset = effects.safeOffset
            state.pointee.refresh(server, at: 0)
            takeReleased(through: safeOffset)
            guard !replies.isEmpty else { return }
            awaitsRelease.store(true, ordering: .sequentiallyConsistent)
        } while effects.safeOffset != safeOffset
        guard !isCheckDue else { return }
        isCheckDue = true
        eventLoop.assumeIsolated().scheduleTask(in: Self.checkInterval) {
            self.isCheckDue = false
            self.writeReleased()
        }
    }

    private func takeReleased(through safeOffset: UInt64) {
        while true {
            let step = replies.next(
                safeOffset: safeOffset, abandonedAfter: effects.abandonedAfter,
                handedOverOffset: effects.handedOverOffset,
                stalledReadOffset: effects.stalledReadOffset, state.pointee.gate)
            switch step {
            case .write(let output):
                output.connection.writeHeld(output.bytes, isOfWrite: output.isOfWrite)
            case .close(let output): output.connection.closeWithoutReply(output.bytes)
            case .wait: return
            }
        }
    }

    /// Called on any thread, after effects were released.
    func wake() {
        guard awaitsRelease.exchange(false, ordering: .sequentiallyConsistent) else { return }
        executor.execute { self.writeReleased() }
    }
}
