internal import CMicrohttpd
import EmberCluster
internal import Glibc
internal import HostSystem
internal import Synchronization

/// Accepts connections on its own thread, and decides which may stay open.
///
/// libmicrohttpd could accept connections itself, but at its limit it stops until one is closed.
/// Idle connections would then lock out all others, including probes. This listener closes the
/// connection that has been idle for longest. If none is idle, it accepts a few more, for vital
/// paths only.
final class HTTPListener: Sendable {
    /// A listening socket, and the daemon that serves its connections.
    struct Port: Sendable {
        let socket: Int32
        let number: UInt16
        let daemon: MHDDaemon
    }

    private struct State {
        /// The open connections by descriptor.
        var connections: [Int32: HTTPConnection] = [:]
        var cuts = HTTPCuts()
        var reportedCuts = HTTPCuts()
        var nextReportAt = Instant.zero
    }

    /// Interval of the search for requests that take too long.
    private static let inspectionInterval = Duration.seconds(1)
    /// Pause after an accept that failed because descriptors or memory ran out, in milliseconds.
    private static let pause: Int32 = 100
    /// Maximum wait for libmicrohttpd's threads when many connections arrive, in milliseconds.
    private static let timeout = 100

    private let configuration: HTTPServerConfiguration
    private let streams: HTTPStreams
    private let onCuts: (@Sendable (HTTPCuts) -> Void)?
    private let state = Mutex(State())
    private let isStopping = Atomic<Bool>(false)
    private let thread = Mutex<pthread_t?>(nil)

    init(
        _ configuration: HTTPServerConfiguration, _ streams: HTTPStreams,
        onCuts: (@Sendable (HTTPCuts) -> Void)?
    ) {
        self.configuration = configuration
        self.streams = streams
        self.onCuts = onCuts
    }

    var connectionCount: Int { state.withLock { $0.connections.count } }
    var cuts: HTTPCuts { state.withLock { $0.cuts } }

    // MARK: The thread

    func start(on ports: [Port]) {
        let thread = startThread { self.run(on: ports) }
        self.thread.withLock { $0 = thread }
    }

    /// Refuses new connections from now on.
    func stop(_ ports: [Port]) {
        isStopping.store(true, ordering: .relaxed)
        // Wakes the listener's thread, which waits for these sockets.
        for port in ports { shutdown(port.socket, Int32(SHUT_RDWR)) }
        if let thread = thread.withLock({ $0.take() }) { pthread_join(thread, nil) }
        for port in ports { close(port.socket) }
    }

    private func run(on ports: [Port]) {
        var inspectsAt = Instant.zero
        var spare = SpareDescriptor()
        while !isStopping.load(ordering: .relaxed) {
            let isIdle = connectionCount == 0
            var polled = ports.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
            let timeout = isIdle ? -1 : Int32(Self.inspectionInterval.wholeMilliseconds)
            poll(&polled, nfds_t(ports.count), timeout)
            for (port, result) in zip(ports, polled) where result.revents != 0 {
                awaitHandovers()
                if !accept(on: port.socket, for: port.daemon, &spare) {
                    makeRoom()
                    poll(nil, 0, Self.pause)
                }
            }
            spare.fill()
            let now = NodeClock.now()
            if inspectsAt <= now {
                inspectsAt = now.advanced(by: Self.inspectionInterval)
                cutOverdue(at: now)
                streams.beat(at: now)
            }
            reportCuts(at: now)
        }
    }

    /// Waits for libmicrohttpd's threads when many connections arrive. Otherwise this thread would
    /// find no idle connection and would refuse clients although there is room a moment later.
    private func awaitHandovers() {
        var left = Self.timeout
        while left > 0, isRushed {
            poll(nil, 0, 1)
            left -= 1
        }
    }

    /// Whether the limit is reached and libmicrohttpd must still take over or close many
    /// connections.
    private var isRushed: Bool {
        state.withLock { state in
            guard state.connections.count >= configuration.connectionLimit else { return false }
            let changing = state.connections.values.count {
                $0.isCut.load(ordering: .relaxed) || !$0.isServed.load(ordering: .relaxed)
            }
            return changing > min(configuration.surplus, configuration.connectionLimit / 8)
        }
    }

    /// - Returns: False when the process has no descriptor or memory for a connection.
    private func accept(
        on socket: Int32, for daemon: MHDDaemon, _ spare: inout SpareDescriptor
    ) -> Bool {
        var address = sockaddr_storage()
        var size = socklen_t(MemoryLayout<sockaddr_storage>.size)
        return withUnsafeMutableBytes(of: &address) { bytes in
            let address = bytes.baseAddress!.assumingMemoryBound(to: sockaddr.self)
            var descriptor = Glibc.accept(socket, address, &size)
            let isShort = descriptor < 0 && [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(errno)
            // No descriptor is free. The spare one is used, so that a probe can still connect.
            if isShort, spare.release() { descriptor = Glibc.accept(socket, address, &size) }
            guard descriptor >= 0 else { return !isShort }
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
            _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
            guard admit(descriptor, from: PeerAddress(address), isSpare: isShort) else {
                close(descriptor)
                return true
            }
            // libmicrohttpd owns the descriptor from here on, even if the call fails.
            if MHD_add_connection(daemon.pointer, descriptor, address, size) != .YES {
                state.withLock { $0.connections[descriptor] = nil }
            }
            return true
        }
    }

    // MARK: Admission

    private func admit(_ descriptor: Int32, from client: PeerAddress, isSpare: Bool) -> Bool {
        let now = NodeClock.now()
        let perAddress = configuration.connectionsPerAddressLimit
        // Connections that were shut down count until they are closed.
        let most = configuration.connectionLimit + 2 * configuration.surplus
        return state.withLock { state in
            guard state.connections.count < most else {
                state.cuts.refused += 1
                return false
            }
            let open = state.connections.values.filter { !$0.isCut.load(ordering: .relaxed) }
            let neighbours = open.filter { $0.client.hasHost(of: client) }
            let isCrowded = perAddress > 0 && neighbours.count >= perAddress
            var isSurplus = isSpare
            var count = open.count
            if isCrowded {
                if cutOldest(of: neighbours, at: now) { count -= 1 } else { isSurplus = true }
            }
            // Surplus connections exceed the limit, so several may have to go.
            while count >= configuration.connectionLimit, cutOldest(of: open, at: now) {
                count -= 1
            }
            state.cuts.idle += open.count - count
            if count >= configuration.connectionLimit { isSurplus = true }
            if isSurplus, open.count >= configuration.connectionLimit + configuration.surplus {
                state.cuts.refused += 1
                return false
            }
            state.connections[descriptor] = HTTPConnection(
                descriptor, client: client, isSurplus: isSurplus, at: now)
            return true
        }
    }

    /// The process has no free descriptor. Closes an idle connection, so that a probe can connect.
    private func makeRoom() {
        state.withLock { state in
            let open = state.connections.values.filter { !$0.isCut.load(ordering: .relaxed) }
            if cutOldest(of: open, at: NodeClock.now()) { state.cuts.idle += 1 }
        }
    }

    private func cutOverdue(at now: Instant) {
        let limit = Duration.seconds(configuration.requestTimeout)
        state.withLock { state in
            for connection in state.connections.values
            where !connection.isCut.load(ordering: .relaxed)
                && connection.isOverdue(at: now, limit: limit)
            {
                guard connection.isServed.load(ordering: .acquiring) else {
                    // libmicrohttpd had no memory for this connection and did not report it.
                    state.connections[connection.descriptor] = nil
                    continue
                }
                Self.cut(connection)
                state.cuts.slow += 1
            }
        }
    }

    /// - Parameter sparesReaders: Whether a client gets time to read its reply.
    /// - Returns: Whether an idle connection was found and closed.
    private func cutOldest(
        of connections: [HTTPConnection], at now: Instant, sparesReaders: Bool = true
    ) -> Bool {
        let limit = Duration.seconds(sparesReaders ? configuration.requestTimeout : 0)
        let idle = connections.lazy
            .filter { $0.isServed.load(ordering: .acquiring) && !$0.isCut.load(ordering: .relaxed) }
            .compactMap { connection in
                connection.idleSince(at: now, limit: limit).map { (connection, $0) }
            }
        guard let oldest = idle.min(by: { $0.1 < $1.1 })?.0 else { return false }
        Self.cut(oldest)
        return true
    }

    /// Call this under the lock. A connection that ends takes the same lock before its descriptor
    /// is closed.
    private static func cut(_ connection: HTTPConnection) {
        connection.isCut.store(true, ordering: .relaxed)
        shutdown(connection.descriptor, Int32(SHUT_RDWR))
    }

    private func reportCuts(at now: Instant) {
        let news = state.withLock { state -> HTTPCuts? in
            guard state.cuts != state.reportedCuts, state.nextReportAt <= now else { return nil }
            defer { state.reportedCuts = state.cuts }
            state.nextReportAt = now.advanced(by: .seconds(60))
            return state.cuts - state.reportedCuts
        }
        if let news { onCuts?(news) }
    }

    // MARK: Callbacks of libmicrohttpd

    func connection(on descriptor: Int32) -> HTTPConnection? {
        state.withLock { $0.connections[descriptor] }
    }

    /// Lets a connection without a login stay open if there is room, or else marks it as leaving.
    /// If too many of those wait for their clients, the oldest is closed.
    func noteAnonymous(_ connection: HTTPConnection) {
        guard !connection.isAnonymous.load(ordering: .relaxed) else { return }
        let limit = configuration.anonymousConnectionLimit
        state.withLock { state in
            let open = state.connections.values.filter { !$0.isCut.load(ordering: .relaxed) }
            if open.count(where: { $0.isAnonymous.load(ordering: .relaxed) }) < limit {
                connection.isAnonymous.store(true, ordering: .relaxed)
                return
            }
            let now = NodeClock.now()
            let stalled = open.filter {
                $0.isLeaving.load(ordering: .relaxed) && $0.idleSince(at: now, limit: .zero) != nil
            }
            var count = stalled.count
            while count >= limit, cutOldest(of: stalled, at: now, sparesReaders: false) {
                count -= 1
            }
            state.cuts.idle += stalled.count - count
            connection.isLeaving.store(true, ordering: .relaxed)
        }
    }

    /// Closes a connection, unless it has ended. Any thread may call this.
    func disconnect(_ connection: HTTPConnection) {
        state.withLock { state in
            if state.connections[connection.descriptor] === connection { Self.cut(connection) }
        }
    }

    func ended(_ connection: HTTPConnection) {
        state.withLock { $0.connections[connection.descriptor] = nil }
    }
}

/// A spare descriptor, for the moment when the process has no other.
private struct SpareDescriptor: ~Copyable {
    private var descriptor: Int32 = -1

    init() { fill() }

    deinit { if descriptor >= 0 { close(descriptor) } }

    mutating func fill() {
        if descriptor < 0 { descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC) }
    }

    /// - Returns: Whether this has freed a descriptor.
    mutating func release() -> Bool {
        guard descriptor >= 0 else { return false }
        close(descriptor)
        descriptor = -1
        return true
    }
}

/// Numbers of connections that the server closed or refused.
package struct HTTPCuts: Hashable, Sendable {
    /// Idle connections that were closed to make room.
    package var idle = 0
    /// Connections whose request did not arrive in time.
    package var slow = 0
    /// Connections that were refused because all others were busy.
    package var refused = 0

    static func - (left: HTTPCuts, right: HTTPCuts) -> HTTPCuts {
        HTTPCuts(
            idle: left.idle - right.idle, slow: left.slow - right.slow,
            refused: left.refused - right.refused)
    }
}
