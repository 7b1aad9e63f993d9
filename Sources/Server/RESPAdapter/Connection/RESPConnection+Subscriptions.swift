// The rules of a connection that subscribes or publishes (see "Messages" in DataPath/DESIGN.md).

import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import RESPCodec
import Synchronization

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
        connection.heldBudgets = nil
    }

    /// Whether the replies that are being composed acknowledge a write.
    var hasWrittenInBatch: Bool { thread.dependencies.hasKeys && thread.dependencies.hasWrite }

    /// Publishes a message of the present request, as soon as the earlier replies of this
    /// connection may leave.
    ///
    /// - Parameter dependency: `ReplyWriter.dependency` of the replies that are being composed.
    func publish(_ message: Message, behind dependency: UInt64) -> Broker.Receipt {
        let needs = thread.dependencies
        let effects = server.serving.effects
        let own = needs.hasKeys ? min(dependency, effects.writtenOffset) : 0
        if let since = connection.outbound.heldSince {
            return hold(message, until: max(own, connection.outbound.heldOffset), since: since)
        }
        // The clock is read last: a node that is no primary any more calls every offset safe.
        if needs.hasKeys, let lease = needs.lease,
            own > effects.safeOffset || !server.heldMessages.isEmpty
                || NodeClock.now() >= lease.until
        {
            return hold(message, until: own, since: lease.primarySince)
        }
        return server.publish(message, from: connection.info, within: &connection.publishBudgets)
    }

    /// The receipt counts the subscribers that the message would have now.
    private func hold(_ message: Message, until offset: UInt64, since: Revision) -> Broker.Receipt {
        let count = server.broker.receiverCount(of: message, within: &connection.publishBudgets)
        let held = connection.heldBudgets ?? HeldBudgets(connection.publishBudgets)
        connection.heldBudgets = held
        let bytes = Array(message.channel) + message.payload
        let split = message.channel.count
        let isSharded = message.isSharded
        let item = HeldMessages.Item(byteCount: bytes.count) {
            [weak server, info = connection.info] in
            bytes.withUnsafeBytes { bytes in
                let message = Message(
                    .init(rebasing: bytes[split...]), on: .init(rebasing: bytes[..<split]),
                    isSharded: isSharded)
                return held.budgets.withLock {
                    server?.publish(message, from: info, within: &$0).isCongested == true
                }
            }
        }
        let isCongested = server.heldMessages.hold(item, until: offset, primarySince: since)
        return Broker.Receipt(receiverCount: count, isCongested: isCongested)
    }

    /// The present command is answered, and the next one waits a moment: its messages pile up.
    func slowDown() {
        guard connection.inbound.isServing, !isInExec else { return }
        connection.inbound.yield()
        connection.takeTurn(after: .milliseconds(1))
    }
}

extension ServerContext {
    fileprivate func publish(
        _ message: Message, from client: ClientInfo, within budgets: inout PublishBudgets
    ) -> Broker.Receipt {
        let hadSkipped = budgets.hasSkippedPatterns
        let receipt = broker.publish(message, within: &budgets)
        if budgets.hasSkippedPatterns, !hadSkipped {
            logger.warning(
                """
                pub/sub messages dropped: pattern matching takes too long; use fewer or simpler \
                PSUBSCRIBE patterns
                """,
                metadata: ["client": "\(client.address)"])
        }
        return receipt
    }
}
