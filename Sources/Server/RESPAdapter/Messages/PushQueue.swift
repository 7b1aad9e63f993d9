import ClusterEngine
import DataPath
import EmberCluster
import HostSystem
import NIOCore
import Synchronization

/// The connections of one I/O thread whose ``PushBuffer`` has bytes. The thread is woken once for
/// all of them, and writes once to each.
///
/// Owner: the event loop (hence unchecked). ``schedule(_:)`` and ``withConnection(_:_:)`` run on
/// any thread.
final class PushQueue: @unchecked Sendable {
    /// A round of writes to so many connections takes much longer than a `PUBLISH`. The next round
    /// then waits as long as this one took, so that each write carries more messages.
    private static let wideRoundCount = 16
    /// The longest such wait. Lower: more writes under load. Higher: messages wait longer.
    private static let pauseMax = Duration.milliseconds(1)

    let limits: PushLimits
    private let eventLoop: any EventLoop
    private let executor: EventLoopExecutor
    private let due = Mutex<[UInt64]>([])
    private(set) var connections: [UInt64: RESPConnection] = [:]
    private var nextRound = Instant.zero
    /// The number of the topology at the last check of the sharded channels.
    private var checkedTopology: UInt64 = 0
    /// Subscriptions whose slots have left, and that have not ended yet.
    private var moved: [(client: UInt64, channels: ArraySlice<Topic>)] = []

    init(_ limits: PushLimits, on eventLoop: any EventLoop, executor: EventLoopExecutor) {
        self.limits = limits
        self.eventLoop = eventLoop
        self.executor = executor
    }

    func add(_ connection: RESPConnection) {
        connections[connection.info.id] = connection
        connection.info.pushes.open(on: self)
    }

    func remove(_ connection: RESPConnection) {
        connection.info.pushes.close()
        connections[connection.info.id] = nil
    }

    /// The buffer of this connection has got its first bytes.
    func schedule(_ id: UInt64) {
        let isFirst = due.withLock { due in
            due.append(id)
            return due.count == 1
        }
        if isFirst { executor.execute { self.writeWhenDue() } }
    }

    /// Calls `body` on the event loop, unless the connection is gone by then.
    func withConnection(_ id: UInt64, _ body: @escaping @Sendable (RESPConnection) -> Void) {
        executor.execute { if let connection = self.connections[id] { body(connection) } }
    }

    /// Call it only between two batches, with a gate that is up to date.
    func dropMovedChannels(_ gate: ServingGate) {
        guard gate.routing.owned.number != checkedTopology else { return }
        checkedTopology = gate.routing.owned.number
        let isDropping = !moved.isEmpty
        // What is left from an earlier topology is found again, unless its slot is back.
        moved = connections.compactMap { id, connection in
            guard connection.subscriptions.isActive else { return nil }
            let channels = Subscriber(connection).movedChannels(gate)
            return channels.isEmpty ? nil : (id, channels[...])
        }
        if !isDropping { dropSomeChannels() }
    }

    private func dropSomeChannels() {
        var room = Subscriber.removalsPerTurn
        while room > 0, let (id, channels) = moved.popLast() {
            if let connection = connections[id] {
                Subscriber(connection).drop(channels.prefix(room))
            }
            if channels.count > room { moved.append((id, channels.dropFirst(room))) }
            room -= channels.count
        }
        guard !moved.isEmpty else { return }
        // A task that is due at once would run before the sockets are read.
        eventLoop.run(after: .milliseconds(1)) { self.dropSomeChannels() }
    }

    private func writeWhenDue() {
        let delay = NodeClock.now().duration(to: nextRound)
        guard delay > .zero else { return writeAll() }
        eventLoop.run(after: delay) { self.writeAll() }
    }

    private func writeAll() {
        var ids: [UInt64] = []
        due.withLock { swap(&$0, &ids) }
        let start = NodeClock.now()
        for id in ids { connections[id]?.flushPushes() }
        guard ids.count >= Self.wideRoundCount else { return }
        let end = NodeClock.now()
        nextRound = end.advanced(by: min(start.duration(to: end), Self.pauseMax))
    }
}
