// The rules of a connection that subscribes or publishes (see "Messages" in DataPath/DESIGN.md).

import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import RESPCodec

extension RESPConnection {
    /// In RESP2 a client could not distinguish the replies of most commands from messages.
    ///
    /// - Returns: Whether the error is written.
    func refusesAsSubscriber(_ id: CommandID, into reply: inout ReplyWriter) -> Bool {
        guard options.version == .two, !CommandID.ofSubscribers.contains(id) else { return false }
        reply.error(
            text: """
                ERR Can't execute '\(ServerCommand.table[id].fullName)': only (P|S)SUBSCRIBE / \
                (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context
                """)
        return true
    }

    /// Whether the written replies must wait. ``endAnnouncement(since:)`` follows then.
    @inline(never)
    func awaitsAnnouncement() -> Bool {
        let step = outbound.nextAnnouncementStep(isClosing: inbound.isClosing)
        guard step == .announce else { return step == .wait }
        let queue = thread.pushes
        let id = info.id
        let now = NodeClock.now()
        let isPending = server.broker(of: info).relay?.awaitAnnouncement(at: now) {
            queue.withConnection(id) { $0.endAnnouncement(since: now) }
        }
        let waits = isPending ?? false
        let yields = waits && inbound.isServing
        if yields { inbound.yield() }
        outbound.awaitAnnouncement(since: waits ? now : nil, hasYielded: yields)
        return waits
    }

    private func endAnnouncement(since start: Instant) {
        guard let hasYielded = outbound.endAnnouncement(since: start) else { return }
        endTurn()
        if hasYielded { takeTurn() }
    }
}

extension Client {
    /// A request that may publish begins. The commands of a transaction are one request.
    func renewPublishBudgets() {
        guard !isInExec else { return }
        connection.publishBudgets = PublishBudgets(steps: server.settings.patternStepLimit)
    }

    /// Publishes a message of the present request.
    func publish(_ message: Message) -> Broker.Receipt {
        let hadSkipped = connection.publishBudgets.hasSkippedPatterns
        let receipt = server.broker.publish(message, within: &connection.publishBudgets)
        if connection.publishBudgets.hasSkippedPatterns, !hadSkipped {
            server.logger.warning(
                """
                pub/sub messages dropped: pattern matching takes too long; use fewer or simpler \
                PSUBSCRIBE patterns
                """,
                metadata: ["client": "\(connection.info.address)"])
        }
        return receipt
    }

    /// The present command is answered, and the next one waits a moment: its messages pile up.
    func slowDown() {
        guard connection.inbound.isServing, !isInExec else { return }
        connection.inbound.yield()
        connection.takeTurn(after: .milliseconds(1))
    }
}
