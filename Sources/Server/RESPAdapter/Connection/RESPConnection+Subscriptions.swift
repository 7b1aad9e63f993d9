// The rules of a connection that subscribes or publishes (DESIGN D22).

import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import RESPCodec

/// Whether the other nodes know the subscriptions that the written replies confirm. No reply leaves
/// before that, so a `PUBLISH` that follows a confirmation arrives from any node.
///
///     done → due       a command has subscribed
///     due → awaited    the replies are about to leave; later requests wait too
///     awaited → done   the nodes know, or the time is over
enum Announcement: Equatable {
    case done
    case due
    /// - since: Distinguishes this wait from an earlier one.
    /// - hasYielded: Whether the connection has stopped its requests for this wait.
    case awaited(since: Instant, hasYielded: Bool)
}

extension RESPConnection {
    /// The pause of a publisher whose messages pile up.
    private static let congestionPause = TimeAmount.milliseconds(1)

    /// In RESP2 a client could not distinguish the replies of most commands from messages.
    ///
    /// - Returns: Whether the error is written.
    func refusesAsSubscriber(_ id: CommandID) -> Bool {
        guard state.pointee.options.version == .two, !CommandID.ofSubscribers.contains(id) else {
            return false
        }
        thread.state.pointee.reply.error(
            text: """
                ERR Can't execute '\(ServerCommand.table[id].fullName)': only (P|S)SUBSCRIBE / \
                (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context
                """)
        return true
    }

    /// Whether the written replies must wait. ``endAnnouncement(since:)`` follows then.
    @inline(never)
    func awaitsAnnouncement() -> Bool {
        if state.pointee.phase == .closing { state.pointee.announcement = .done }
        guard state.pointee.announcement == .due else { return state.pointee.announcement != .done }
        let (queue, id, now) = (thread.pushes, info.id, NodeClock.now())
        let waits = server.broker.relay.awaitAnnouncement(at: now) {
            queue.withConnection(id) { $0.endAnnouncement(since: now) }
        }
        let yields = waits && state.pointee.phase == .serving
        if yields { state.pointee.phase = .yielding }
        state.pointee.announcement = waits ? .awaited(since: now, hasYielded: yields) : .done
        return waits
    }

    private func endAnnouncement(since start: Instant) {
        guard case .awaited(let since, let hasYielded) = state.pointee.announcement, since == start
        else { return }
        state.pointee.announcement = .done
        endTurn()
        if hasYielded { takeTurn() }
    }

    /// A request that may publish begins. The commands of a transaction are one request.
    func renewPublishBudgets() {
        guard !state.pointee.isInExec else { return }
        state.pointee.publishBudgets = PublishBudgets(steps: server.settings.patternStepLimit)
    }

    /// Publishes a message of the present request.
    func publish(_ message: Message) -> Broker.Receipt {
        let hadSkipped = state.pointee.publishBudgets.hasSkippedPatterns
        let receipt = server.broker.publish(message, within: &state.pointee.publishBudgets)
        if state.pointee.publishBudgets.hasSkippedPatterns, !hadSkipped {
            server.logger.warning(
                "messages dropped: the patterns take too long",
                metadata: ["client": "\(info.address)"])
        }
        return receipt
    }

    /// The present command is answered, and the next one waits a moment.
    func slowDown() {
        guard state.pointee.phase == .serving, !state.pointee.isInExec else { return }
        state.pointee.phase = .yielding
        thread.eventLoop.assumeIsolated().scheduleTask(in: Self.congestionPause) { self.takeTurn() }
    }
}
