import EmberCluster
import HostSystem
import KeyImport
import NIOCore
import RDBFormat
import Synchronization

/// Carries out the actions of an ``ImportSession``, on one thread.
final class ImportLoop {
    /// The progress and the end, for other threads.
    final class Window: Sendable {
        struct State: Sendable {
            var progress = ImportProgress()
            var end: ImportEnd?
        }

        private let state = Mutex(State())

        var value: State { state.withLock { $0 } }

        func reset() { state.withLock { $0 = State() } }

        fileprivate func show(_ progress: ImportProgress) {
            state.withLock { $0.progress = progress }
        }

        fileprivate func end(_ end: ImportEnd) { state.withLock { $0.end = $0.end ?? end } }
    }

    private let session: ImportSession
    private let loop: any EventLoop
    private let security: ImportSecurity
    /// Nil if the sources are servers.
    private let openFile: ((@escaping (Result<[UInt8], ImportError>) -> Void) -> ImportFile)?
    private let window: Window
    private var connections: [ImportLink: ImportConnection] = [:]
    private var file: ImportFile?
    private var timer: RepeatedTask?
    private var deadline = Instant.zero
    private var waiting: [ImportAction] = []
    private var isCarryingOut = false
    private var isHalted = false

    /// A node that may not write for so long has missed too much of what the cluster does.
    private static let contactLimit = Duration.seconds(30)
    private static let tick = TimeAmount.milliseconds(100)

    init(
        _ session: ImportSession, _ security: ImportSecurity, on loop: any EventLoop,
        showing window: Window,
        openFile: ((@escaping (Result<[UInt8], ImportError>) -> Void) -> ImportFile)? = nil
    ) {
        self.session = session
        self.loop = loop
        self.security = security
        self.window = window
        self.openFile = openFile
    }

    func start(writingUntil deadline: Instant) {
        write(until: deadline)
        let bound = NIOLoopBound(self, eventLoop: loop)
        timer = loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.tick) { _ in
            bound.value.carryOutTick()
        }
    }

    /// No key is written after the deadline, unless a later one is set before.
    func write(until deadline: Instant) {
        self.deadline = deadline
        session.write(until: deadline)
    }

    private func carryOutTick() {
        guard NodeClock.now() < deadline.advanced(by: Self.contactLimit) else {
            window.end(.anew("the node that runs the import lost contact with the cluster"))
            return halt()
        }
        carryOut(session.tick(at: .now))
    }

    func follow(_ routes: ImportRoutes) { session.follow(routes) }

    var topology: SourceTopology? { session.topology }
    var sourceAddresses: [ImportAddress] { session.sourceAddresses }
    var cutOverBlocker: String? { session.cutOverBlocker }

    func takeLibraryCommands() -> [(command: LibraryCommand, source: Int)] {
        session.takeLibraryCommands()
    }

    /// - Returns: The error that ends the import, unless it may leave things out.
    func leaveOut(_ thing: LeftOut) -> ImportError? {
        do { try session.leaveOut(thing) } catch { return error }
        window.show(session.progress)
        return nil
    }

    func observe(_ reports: [SourceReport], sentinels: [SentinelReport], since start: Instant) {
        guard !isHalted else { return }
        carryOut(session.observe(reports, sentinels: sentinels, since: start, at: .now))
    }

    /// - Returns: Why the import cannot end now; nil if it will.
    func finish(paused: [ImportAddress], since start: Instant) -> String? {
        defer { window.show(session.progress) }
        return session.finish(paused: paused, since: start)
    }

    /// Clients write to the sources again.
    ///
    /// - Returns: False if the copy has ended before.
    func goOn() -> Bool {
        defer { window.show(session.progress) }
        return session.goOn()
    }

    /// Writes no more keys. Some may still be on their way; see ``isWriting``.
    func halt() {
        guard !isHalted else { return }
        isHalted = true
        timer?.cancel()
        file?.close()
        for (link, connection) in connections {
            if link.leadsToTarget {
                connection.finish()
            } else {
                connection.close()
                connections[link] = nil
            }
        }
    }

    /// Whether a target may still execute what it was sent.
    var isWriting: Bool { !connections.isEmpty }

    func stop() {
        halt()
        for connection in connections.values { connection.close() }
        connections = [:]
    }

    /// A connection may report something while it is being written to. The actions that follow from
    /// that wait behind those that are under way.
    private func carryOut(_ actions: [ImportAction]) {
        waiting += actions
        guard !isCarryingOut else { return }
        isCarryingOut = true
        defer {
            waiting = []
            isCarryingOut = false
        }
        var next = 0
        while next < waiting.count {
            let action = waiting[next]
            next += 1
            switch action {
            case .open(let link, let address): open(link, address)
            case .openFile(let link): read(link)
            case .send(let link, let bytes): connections[link]?.send(bytes)
            case .close(let link): connections.removeValue(forKey: link)?.close()
            case .read(let link, let isReading):
                connections[link]?.read(isReading)
                file?.read(isReading)
            case .end(let end):
                window.show(session.progress)
                window.end(end)
                return halt()
            }
        }
        window.show(session.progress)
    }

    private func open(_ link: ImportLink, _ address: ImportAddress) {
        let tls = link.leadsToTarget ? security.toTarget(address) : security.toSource(address)
        connections[link] = ImportConnection.open(address, tls: tls, on: loop) {
            [unowned self] event in
            guard !isHalted else {
                if case .received(let bytes) = event {
                    session.receivedAfterHalt(bytes, on: link)
                    return window.show(session.progress)
                }
                // One that opens only now has carried nothing.
                connections[link]?.close()
                connections[link] = nil
                return
            }
            switch event {
            case .opened: carryOut(session.opened(link, at: .now))
            case .received(let bytes): carryOut(session.received(bytes, on: link, at: .now))
            case .closed(let reason):
                connections[link] = nil
                carryOut(session.closed(link, reason, at: .now))
            }
        }
    }

    private func read(_ link: ImportLink) {
        file = openFile? { [unowned self] piece in
            switch piece {
            case .success(let bytes): carryOut(session.received(bytes, on: link, at: .now))
            case .failure(let error): carryOut(session.closed(link, "\(error)", at: .now))
            }
        }
        file?.readPiece()
    }
}

extension ImportTime {
    fileprivate static var now: ImportTime {
        ImportTime(NodeClock.now(), unixMilliseconds: NodeClock.wallMilliseconds())
    }
}
