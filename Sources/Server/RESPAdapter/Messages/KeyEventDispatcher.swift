// Turns the events of the store into keyspace notifications and invalidations.
//
// 1) A partition appends events to one queue, under its lock. So the queue has the reads and the
//    writes of each key in their order, and no invalidation is lost between two threads.
// 2) An I/O thread empties the queue after each batch, before its replies leave. So a client that
//    has the reply to a write knows that the invalidations wait in their connections. Events of
//    other threads wake an I/O thread for this.
// 3) A connection writes pushes between its batches, behind held replies. So no invalidation
//    overtakes the reply that it invalidates.
// 4) Notifications of writes that are not safe yet wait in `HeldMessages`. Invalidations do not: an
//    early one only makes its client read again, and that reply waits.

import ClusterEngine
import DataPath
import EmberCluster
import Keyspace
import Logging
import RESPCodec
import Synchronization

/// Owner of each part: its mutex. The order of locks is `reporting`, a partition, `delivery`,
/// the held messages, `queue`, the details of a client, its pushes.
final class KeyEventDispatcher: KeyEventSink {
    private struct Queue {
        var events = KeyEvents()
        /// Set if a write before these events was not safe when they came.
        var wait: Wait?
        /// Makes an I/O thread deliver. Nil before the server starts.
        var wake: (@Sendable () -> Void)?
        var isWakeDue = false
    }

    /// The offset that notifications wait for, and the routing under which they began to wait.
    private struct Wait {
        let offset: UInt64
        let routing: RoutingSnapshot
    }

    private struct Delivery {
        /// Empty between two deliveries. It trades places with the queue, to reuse memory.
        var events = KeyEvents()
        var table = TrackingTable()
        var classes: NotificationClasses = []
    }

    private let serving: ServingState
    private let queue = Mutex(Queue())
    private let delivery = Mutex(Delivery())
    /// Set until the events of the queue have been delivered.
    private let isPending = Atomic<Bool>(false)
    /// The events that the store has been asked for.
    private let reporting = Mutex<(classes: NotificationClasses, tracksKeys: Bool)>(([], false))
    /// Whether this node had its lease at the last check.
    private let hadLease = Atomic<Bool>(false)

    init(_ serving: ServingState) { self.serving = serving }

    /// - Parameter executor: That of an I/O thread.
    func start(waking executor: EventLoopExecutor) {
        let deliver: @Sendable () -> Void = {
            guard let server = IOThread.current?.server else { return }
            server.keyEvents.queue.withLock { $0.isWakeDue = false }
            server.keyEvents.deliver(in: server)
        }
        queue.withLock { $0.wake = { executor.execute(deliver) } }
    }

    // MARK: Settings

    /// `notify-keyspace-events`
    var classes: NotificationClasses { delivery.withLock { $0.classes } }

    func setClasses(_ classes: NotificationClasses, in server: ServerContext) {
        deliver(in: server)
        delivery.withLock { $0.classes = classes }
        updateStore(of: server)
    }

    func readTable(_ read: (TrackingTable) -> Int) -> Int { delivery.withLock { read($0.table) } }

    /// Changes the clients or the limit of the table. No partition may be held.
    func changeTable(in server: ServerContext, _ change: (inout TrackingTable) -> Void) {
        // Earlier events belong to the former state.
        deliver(in: server)
        delivery.withLock { delivery in
            change(&delivery.table)
            for invalidation in delivery.table.apply(KeyEvents()) { send(invalidation, in: server) }
        }
        if readTable({ $0.clientCount }) > 0 { updateStore(of: server) }
    }

    /// Asks the store for the events that are needed now. A change locks all partitions, so it is
    /// left to ``IOThread/watchLease()`` when the last client stops tracking: the next may follow.
    func updateStore(of server: ServerContext) {
        reporting.withLock { reporting in
            let wanted = delivery.withLock { ($0.classes, $0.table.clientCount > 0) }
            guard wanted != reporting else { return }
            reporting = wanted
            server.keyspace.reportEvents(to: self, notifying: wanted.0, tracksKeys: wanted.1)
        }
    }

    // MARK: Events

    func append(_ events: KeyEvents) {
        queue.withLock { queue in
            queue.events.append(contentsOf: events)
            // No role can end under the lock of a partition, so all this is of the writer's role.
            if let offset = serving.effects.unsafeOffset(for: .max) {
                queue.wait = Wait(offset: offset, routing: queue.wait?.routing ?? serving.routing)
            }
            isPending.store(true, ordering: .releasing)
            guard !queue.isWakeDue else { return }
            queue.isWakeDue = true
            queue.wake?()
        }
    }

    /// Invalidates all keys once after the lease has ended: another node may be taking writes.
    func noteLease(isHeld: Bool, in server: ServerContext) {
        guard hadLease.exchange(isHeld, ordering: .relaxed), !isHeld else { return }
        var events = KeyEvents()
        events.append(.allLost)
        append(events)
        deliver(in: server)
    }

    /// Returns when all events and messages that may leave have reached their connections.
    @inline(__always)
    func deliver(in server: ServerContext) {
        server.heldMessages.sendReleased()
        if isPending.load(ordering: .acquiring) { deliverPending(in: server) }
    }

    @inline(never)
    private func deliverPending(in server: ServerContext) {
        delivery.withLock { delivery in
            var events = delivery.events
            delivery.events = KeyEvents()
            let wait = queue.withLock { queue in
                swap(&queue.events, &events)
                return queue.wait.take()
            }
            if !server.broker.isEmpty, !delivery.classes.isEmpty {
                Self.publish(events, as: delivery.classes, after: wait, in: server)
            }
            for invalidation in delivery.table.apply(events) { send(invalidation, in: server) }
            if events.droppedCount > 0 {
                server.logger.warning(
                    """
                    keyspace notifications dropped and client caches flushed: too many keys \
                    changed at once
                    """,
                    metadata: ["events": "\(events.droppedCount)"])
            }
            events.removeAll()
            delivery.events = events
            queue.withLock { isPending.store(!$0.events.isEmpty, ordering: .releasing) }
        }
    }

    // MARK: Notifications

    private static func publish(
        _ events: KeyEvents, as classes: NotificationClasses, after wait: Wait?,
        in server: ServerContext
    ) {
        // A replica cannot know what is safe, so its notifications leave at once.
        guard let wait, !wait.routing.isReplica else {
            // Earlier notifications may have become safe a moment ago.
            server.heldMessages.sendReleased()
            return publish(events, as: classes, in: server)
        }
        // A copy of the right size, because the list keeps its memory for the next events.
        var held = KeyEvents()
        events.forEach { if case .notification = $0 { held.append($0, $1) } }
        guard !held.isEmpty else { return }
        let item = HeldMessages.Item(byteCount: held.byteCount) { [held, weak server] in
            if let server { publish(held, as: classes, in: server) }
            return false
        }
        server.heldMessages.hold(item, until: wait.offset, primarySince: wait.routing.primarySince)
    }

    /// All events share one budget for patterns, because every I/O thread waits for them.
    private static func publish(
        _ events: KeyEvents, as classes: NotificationClasses, in server: ServerContext
    ) {
        var budget = PatternBudget()
        var channel: [UInt8] = []
        func publish(
            _ payload: UnsafeRawBufferPointer, on prefix: StaticString, of database: Database?,
            _ suffix: UnsafeRawBufferPointer
        ) {
            channel.removeAll(keepingCapacity: true)
            channel += bytes(of: prefix)
            channel += String(database?.index ?? 0).utf8
            channel += bytes(of: "__:")
            channel += suffix
            channel.withUnsafeBytes { channel in
                let message = Message(payload, on: channel, isSharded: false)
                _ = server.broker.deliver(message, within: &budget)
            }
        }
        events.forEach { event, key in
            guard case .notification(let name, let database) = event else { return }
            if classes.contains(.keyspaceChannels) {
                publish(bytes(of: name), on: "__keyspace@", of: database, key)
            }
            if classes.contains(.eventChannels) {
                publish(key, on: "__keyevent@", of: database, bytes(of: name))
            }
        }
        if budget.hasSkippedPatterns {
            server.logger.warning(
                """
                keyspace notifications dropped: pattern matching takes too long; use fewer or \
                simpler PSUBSCRIBE patterns
                """)
        }
    }

    private static func bytes(of text: StaticString) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
    }

    // MARK: Invalidations

    private func send(_ invalidation: Invalidation, in server: ServerContext) {
        guard let client = server.registry.client(id: invalidation.client) else { return }
        let rights = client.details.withLock { $0.rights }
        let keys = invalidation.keys.flatMap { rights.visible($0, by: server.access.gate) }
        if keys?.isEmpty != true { client.invalidate(keys, among: server.registry) }
    }
}

extension ClientInfo {
    /// Sends an invalidation to this client, or to the one that it has named with `REDIRECT`.
    ///
    /// - Parameter keys: Nil for all keys.
    func invalidate(_ keys: [[UInt8]]?, among registry: ConnectionRegistry) {
        guard let redirect = details.withLock({ $0.tracking?.redirect }), pushes.isOpen else {
            return
        }
        guard let target = redirect == 0 ? self : registry.client(id: redirect),
            target.pushes.isOpen, target.details.withLock({ $0.rights.takesInvalidations })
        else { return reportBroken(redirect) }
        target.details.withLock { details in
            let isListening = redirect != 0 && details.subscriptions != SubscriptionCounts()
            target.pushInvalidation(of: keys, isListening: isListening)
        }
    }

    /// The caller holds ``details``. The protocol and the subscriptions change under that lock, so
    /// the push cannot follow the reply to `HELLO 2`, `UNSUBSCRIBE` or `RESET`.
    private func pushInvalidation(of keys: [[UInt8]]?, isListening: Bool) {
        var message = ReplyWriter(version: pushes.version, capacity: 128)
        if message.version == .three {
            message.push(2)
            message.bulk("invalidate")
        } else {
            // In RESP2 only a subscriber expects anything but replies.
            guard isListening else { return }
            message.array(3)
            message.bulk("message")
            message.bulk("__redis__:invalidate")
        }
        if let keys {
            message.array(keys.count)
            for key in keys { key.withUnsafeBytes { message.bulk($0) } }
        } else {
            message.null()
        }
        pushes.append(message.bytes)
    }

    private func reportBroken(_ redirect: UInt64) {
        details.withLock { details in
            details.tracking?.isRedirectBroken = true
            guard pushes.version == .three else { return }
            var message = ReplyWriter(version: .three, capacity: 64)
            message.push(2)
            message.bulk("tracking-redir-broken")
            message.integer(Int64(redirect))
            pushes.append(message.bytes)
        }
    }
}
