import ClusterEngine
import DataPath
import EmberCluster
import HostSystem
import NIOCore
import Synchronization
import TransportSecurity

/// The connections of one I/O thread whose requests wait, and the timers that resume them.
///
/// Owner: the event loop. A timer runs only while its queue has a connection.
final class WaitQueues {
    /// The longest turn of pipelines, and of TLS handshakes. Below it they get a share of the time
    /// that all other work has just taken, so that nobody starves on a busy thread.
    static let turnTimeLimit = Duration.milliseconds(10)
    /// How often the gate is refreshed while requests wait. A handover takes milliseconds.
    private static let waitInterval = Duration.milliseconds(1)
    /// The same during `CLIENT PAUSE` or after a lease has lapsed, which can last for seconds.
    private static let pauseInterval = Duration.milliseconds(10)

    private let server: ServerContext
    private let eventLoop: any EventLoop
    /// Connections with more requests than fit one turn, in the order in which they resume.
    private var yielding: [(connection: RESPConnection, since: Instant)] = []
    /// TLS handshakes whose hello waits for its answer, in the order of their arrival.
    private var handshakes: [(handler: TLSHandler, since: Instant)] = []
    /// Set from the request for a turn of ``yielding`` and ``handshakes`` until its end.
    private var isTurnDue = false
    /// Connections that wait for a lease, for slots that change hands, or for room.
    private var waiting: [RESPConnection] = []
    /// Connections whose writes wait for the links, in the order in which they resume.
    private var throttled: [RESPConnection] = []
    /// Connections that `CLIENT PAUSE` holds back.
    private var paused: [RESPConnection] = []
    /// Connections that wait for keys.
    private var blocked = BlockedClients<RESPConnection>()
    private var isBlockedCheckDue = false
    /// The routing when the first of ``waiting`` began to wait for slots. Nil if one waits for a
    /// lease, for room on the disk, or for eviction.
    private var routingOfWait: RoutingSnapshot?
    /// The recent wait of a correct login, and the time until which the probes report it.
    private var loginDelay = (time: Duration.zero, until: Instant.zero)

    init(_ server: ServerContext, on eventLoop: any EventLoop) {
        self.server = server
        self.eventLoop = eventLoop
    }

    /// Whether nothing has changed for ``waiting``. The keys of an open slot come and go under the
    /// same routing.
    private func waitGoesOn(at gate: ServingGate) -> Bool {
        gate.mustWait
            || gate.holdsLease && gate.routing === routingOfWait && !gate.routing.hasOpenSlots
    }

    /// The longest wait of a request that its client has not asked for; nil if none waits.
    func longestWait(at now: Instant) -> (wait: LatencySamples.Wait, time: Duration)? {
        var waits: [(wait: LatencySamples.Wait, time: Duration)] = []
        if let first = waiting.first(where: { $0.context != nil }) {
            let wait: LatencySamples.Wait = first.thread.gate.disk.isRewriting ? .disk : .lease
            waits.append((wait, first.calls.awaitsServiceSince.duration(to: now)))
        }
        for (wait, queue) in [(LatencySamples.Wait.replica, throttled), (.pause, paused)] {
            guard let first = queue.first(where: { $0.context != nil }) else { continue }
            let isForDisk = wait == .replica && first.thread.gate.disk.delaysWrites
            waits.append((isForDisk ? .disk : wait, first.info.idleTime(at: now)))
        }
        if let oldest = handshakes.first(where: \.handler.awaitsTurn) {
            waits.append((.handshake, oldest.since.duration(to: now)))
        }
        if now < loginDelay.until { waits.append((.login, loginDelay.time)) }
        return waits.max { $0.time < $1.time }
    }

    /// The longest wait of a pipeline for its next turn. It does not depend on its own length.
    func turnWait(at now: Instant) -> Duration { yielding.first?.since.duration(to: now) ?? .zero }

    /// A correct login has waited for the limit on wrong passwords.
    ///
    /// Only the end of the wait shows that the password was right, so the probes report the wait
    /// afterwards, for as long as it has taken. If every delayed login counted, anybody could make
    /// the cluster `degraded` by guessing.
    func noteDelayedLogin(since start: Instant, on thread: IOThread) {
        let now = NodeClock.now()
        let time = start.duration(to: now)
        let until = now.advanced(by: time)
        if until > loginDelay.until { loginDelay = (time, until) }
        thread.probe.noteRequest(on: thread)
    }

    /// Clients that have left must not pile up during a long wait.
    private func dropClosed(from connections: inout [RESPConnection]) {
        guard connections.count > server.registry.count else { return }
        connections.removeAll { $0.context == nil }
    }

    /// Resumes the connection after the loop has polled its sockets.
    func resumeLater(_ connection: RESPConnection) {
        yielding.append((connection, NodeClock.now()))
        scheduleTurn()
    }

    /// Lets the handshake go on after the loop has polled its sockets.
    func resumeLater(_ handshake: TLSHandler) {
        // Clients that have left must not pile up below newer ones.
        if handshakes.count > 2 * server.registry.count {
            handshakes.removeAll { !$0.handler.awaitsTurn }
        }
        handshakes.append((handshake, NodeClock.now()))
        if let thread = IOThread.current { thread.probe.noteRequest(on: thread) }
        scheduleTurn()
    }

    /// The next timer is set only when the work of this one is done.
    private func scheduleTurn() {
        guard !exchange(&isTurnDue, with: true) else { return }
        let start = NodeClock.now()
        eventLoop.runAfterPoll { self.takeTurn(waitingSince: start) }
    }

    private func takeTurn(waitingSince start: Instant) {
        if !yielding.isEmpty {
            let othersTime = start.duration(to: NodeClock.now())
            continuePipelines(for: min(othersTime, Self.turnTimeLimit))
        }
        if !handshakes.isEmpty {
            let othersTime = start.duration(to: NodeClock.now())
            continueHandshakes(for: min(othersTime / 4, Self.turnTimeLimit))
        }
        isTurnDue = false
        if !yielding.isEmpty || !handshakes.isEmpty { scheduleTurn() }
    }

    /// Resumes one connection, and further ones until the time is over. None gets a second turn.
    private func continuePipelines(for time: Duration) {
        let end = NodeClock.now().advanced(by: time)
        for _ in 0..<yielding.count {
            yielding.removeFirst().connection.takeTurn()
            if NodeClock.now() >= end { return }
        }
    }

    /// Continues one handshake, and further ones until the time is over.
    ///
    /// The newest comes first. When more clients arrive than the thread can sign for, the oldest is
    /// always about to reach its timeout. In the order of arrival, each signature would come just
    /// too late, and hardly anybody would get in.
    func continueHandshakes(for time: Duration) {
        let end = NodeClock.now().advanced(by: time)
        while let handshake = handshakes.popLast()?.handler {
            guard handshake.awaitsTurn else { continue }
            handshake.takeTurn()
            if NodeClock.now() >= end { return }
        }
    }

    /// Resumes the connection when this node has a lease, or knows who has it.
    func resumeWhenServing(_ connection: RESPConnection) {
        let gate = connection.thread.gate
        let isFirst = waiting.isEmpty && !connection.isInServiceQueue
        if !connection.isInServiceQueue {
            waiting.append(connection)
            connection.calls.awaitsServiceSince = gate.refreshedAt
        }
        if gate.mustWait || gate.disk.isRewriting || !gate.hasPausedSlots {
            routingOfWait = nil
        } else if isFirst {
            routingOfWait = gate.routing
        }
        if isFirst { pollForService(on: connection.thread) }
    }

    private func pollForService(on thread: IOThread) {
        eventLoop.run(after: thread.gate.awaitsRenewal ? Self.pauseInterval : Self.waitInterval) {
            thread.refresh()
            self.dropClosed(from: &self.waiting)
            guard self.waiting.isEmpty || !self.waitGoesOn(at: thread.gate) else {
                return self.pollForService(on: thread)
            }
            let connections = self.waiting
            self.waiting = []
            for connection in connections { Self.retry(connection) }
        }
    }

    /// A request that must wait again keeps the time of its first attempt.
    private static func retry(_ connection: RESPConnection) {
        let since = connection.calls.awaitsServiceSince
        let commandCount = connection.info.meter.totals.commands
        connection.resumeService()
        guard connection.info.meter.totals.commands == commandCount else { return }
        connection.calls.awaitsServiceSince = since
    }

    /// Resumes the connection when the pause or the routing has changed.
    func resumeWhenUnpaused(_ connection: RESPConnection) {
        paused.append(connection)
        connection.info.isPaused.store(true, ordering: .relaxed)
        server.statistics.pausedClients.wrappingAdd(1, ordering: .relaxed)
        if paused.count == 1 { pollPause(on: connection.thread) }
    }

    private func pollPause(on thread: IOThread) {
        let scope = thread.pause
        let routing = thread.gate.routing
        eventLoop.run(after: Self.pauseInterval) {
            thread.refresh()
            let isSame = thread.pause == scope && thread.gate.routing === routing
            // Clients that have left must not pile up during a long pause.
            let connections = self.paused
            self.paused = isSame ? connections.filter { $0.context != nil } : []
            self.server.statistics.pausedClients.wrappingSubtract(
                connections.count - self.paused.count, ordering: .relaxed)
            guard self.paused.isEmpty else { return self.pollPause(on: thread) }
            for connection in connections {
                connection.info.isPaused.store(false, ordering: .relaxed)
                connection.takeTurn()
            }
        }
    }

    /// Resumes a blocked connection when its slot is not served here as before.
    func watchRouting(of connection: RESPConnection, in slot: HashSlot, readsCopy: Bool) {
        let thread = connection.thread
        blocked.add(connection, id: connection.info.id, in: slot, readsCopy: readsCopy, thread.gate)
        pollBlocked(on: thread)
    }

    func endWatch(of connection: RESPConnection) { blocked.remove(id: connection.info.id) }

    /// See ``BlockedClients/replyLease(id:_:)``.
    func replyLease(of connection: RESPConnection) -> ReplyLease? {
        blocked.replyLease(id: connection.info.id, connection.thread.gate)
    }

    /// Call it only between two batches.
    func checkBlocked(on thread: IOThread) {
        guard !blocked.isEmpty else { return }
        thread.refresh()
        for connection in blocked.displaced(by: thread.gate) { connection.resumeWait() }
    }

    private func pollBlocked(on thread: IOThread) {
        guard !isBlockedCheckDue, !blocked.isEmpty else { return }
        isBlockedCheckDue = true
        eventLoop.run(after: BlockedClients<RESPConnection>.checkInterval) {
            self.isBlockedCheckDue = false
            self.checkBlocked(on: thread)
            self.pollBlocked(on: thread)
        }
    }

    /// Resumes the connection when the links have sent more.
    func resumeWhenUnthrottled(_ connection: RESPConnection) {
        throttled.append(connection)
        if throttled.count == 1 { pollThrottle(on: connection.thread) }
    }

    /// A connection that uses the room up goes to the end of the list, so that all get their turn.
    private func pollThrottle(on thread: IOThread) {
        eventLoop.run(after: Self.waitInterval) {
            // They stay in the list meanwhile, so that no second timer is set.
            var count = 0
            for connection in self.throttled {
                thread.refresh()
                guard !thread.gate.isThrottled else { break }
                connection.takeTurn()
                count += 1
            }
            self.throttled.removeFirst(count)
            self.dropClosed(from: &self.throttled)
            if !self.throttled.isEmpty { self.pollThrottle(on: thread) }
        }
    }
}
