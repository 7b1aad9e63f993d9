import EmberCluster
import Keyspace
import NIOCore
import Synchronization

/// The public facts about one connection, for `CLIENT LIST`, and the way to close it.
final class ClientInfo: Sendable {
    struct Details: Sendable {
        var name = ""
        /// `default` also before authentication, as in Redis.
        var user = User.defaultName
        var rights = ClientRights()
        var libraryName = ""
        var libraryVersion = ""
        var version = 2
        var subscriptions = SubscriptionCounts()
        /// The user that the client's verified certificate names.
        var certificateName: String?
        /// Nil while `CLIENT TRACKING` is off.
        var tracking: TrackingOptions?
        var isMonitor = false

        /// The reply to `CLIENT GETREDIR`.
        var redirect: Int64 { tracking.map { Int64($0.redirect) } ?? -1 }
    }

    let id: UInt64
    let address: String
    let localAddress: String
    let since: Instant
    let channel: any Channel
    let isTLS: Bool
    /// Nil unless the client has come to a Sentinel port.
    let sentinel: SentinelPort?
    let details = Mutex(Details())
    let pushes: PushBuffer
    /// Nanoseconds on the lease clock; written once per batch.
    private let activeAt: Atomic<Int64>
    /// The number of the selected database.
    let database = Atomic<Int>(0)
    /// Number of queued commands; -1 outside of a transaction.
    let transactionLength = Atomic<Int>(-1)
    /// Whether a command waits for keys, or `WAIT` for replicas.
    let isBlocked = Atomic<Bool>(false)
    /// ``AccessGate/generation`` when the last blocking command was permitted.
    let blockingGeneration = Atomic<UInt64>(0)
    /// Whether a command waits for the end of `CLIENT PAUSE`.
    let isPaused = Atomic<Bool>(false)
    private let commandCode = Atomic<UInt16>(CommandID.hello.rawValue)

    var isWaiting: Bool { isBlocked.load(ordering: .relaxed) || isPaused.load(ordering: .relaxed) }

    init(id: UInt64, channel: any Channel, kind: PortKind, at now: Instant) {
        self.id = id
        self.channel = channel
        isTLS = kind.tls != nil
        sentinel = kind.sentinel
        pushes = PushBuffer(id: id)
        since = now
        address = Self.text(channel.remoteAddress)
        localAddress = Self.text(channel.localAddress)
        activeAt = Atomic(now.nanoseconds)
    }

    /// Notes the last command of a batch, and its time.
    @inline(__always)
    func touch(_ command: CommandID, at now: Instant) {
        activeAt.store(now.nanoseconds, ordering: .relaxed)
        commandCode.store(command.rawValue, ordering: .relaxed)
    }

    var isSubscriber: Bool { details.withLock { $0.subscriptions != SubscriptionCounts() } }

    /// Since the last batch of commands.
    func idleTime(at now: Instant) -> Duration {
        Instant(nanoseconds: activeAt.load(ordering: .relaxed)).duration(to: now)
    }

    /// One line of `CLIENT LIST`, without its line end. What does not exist here (buffers) reads as
    /// in Redis when it is unused.
    func line(at now: Instant) -> String {
        let details = details.withLock { $0 }
        let age = since.duration(to: now).components.seconds
        let idle = max(0, now.nanoseconds - activeAt.load(ordering: .relaxed)) / 1_000_000_000
        let queued = transactionLength.load(ordering: .relaxed)
        let counts = details.subscriptions
        var flags = details.isMonitor ? "O" : ""
        if counts != SubscriptionCounts() { flags += "P" }
        if queued >= 0 { flags += "x" }
        if isWaiting { flags += "b" }
        if details.tracking != nil { flags += "t" }
        if details.tracking?.isRedirectBroken == true { flags += "R" }
        if details.tracking?.isBroadcast == true { flags += "B" }
        if pushes.isProtected { flags += "e" }
        if flags.isEmpty { flags = "N" }
        let command = ServerCommand.table[CommandID(rawValue: commandCode.load(ordering: .relaxed))]
        return """
            id=\(id) addr=\(address) laddr=\(localAddress) fd=-1 name=\(details.name) age=\(age) \
            idle=\(idle) flags=\(flags) db=\(database.load(ordering: .relaxed)) \
            sub=\(counts.channels) psub=\(counts.patterns) ssub=\(counts.shardChannels) \
            multi=\(queued) qbuf=0 qbuf-free=0 argv-mem=0 \
            multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r \
            cmd=\(command.fullName) user=\(details.user) redir=\(details.redirect) \
            resp=\(details.version) lib-name=\(details.libraryName) \
            lib-ver=\(details.libraryVersion)
            """
    }

    private static func text(_ address: SocketAddress?) -> String {
        guard let address, let port = address.port else { return "?:0" }
        return "\(address.ipAddress ?? "?"):\(port)"
    }
}

/// The open connections of one server. Owner: the mutex.
final class ConnectionRegistry: Sendable {
    private struct State {
        var clients: [UInt64: ClientInfo] = [:]
        var lastID: UInt64 = 0
        var isStopping = false
        var whenEmpty: [CheckedContinuation<Void, Never>] = []
    }

    private let limit: Int
    private let state = Mutex(State())

    init(limit: Int) { self.limit = limit }

    var count: Int { state.withLock { $0.clients.count } }

    func client(id: UInt64) -> ClientInfo? { state.withLock { $0.clients[id] } }

    /// In order of their ids.
    var clients: [ClientInfo] {
        state.withLock { Array($0.clients.values) }.sorted { $0.id < $1.id }
    }

    /// Nil when the server is full or stopping.
    ///
    /// - Parameter isReplacing: The caller closes another connection, so the limit does not count.
    func admit(
        _ channel: any Channel, of kind: PortKind, at now: Instant, isReplacing: Bool = false
    ) -> ClientInfo? {
        state.withLock { state in
            guard isReplacing || state.clients.count < limit, !state.isStopping else { return nil }
            state.lastID += 1
            let info = ClientInfo(id: state.lastID, channel: channel, kind: kind, at: now)
            state.clients[info.id] = info
            return info
        }
    }

    /// The connection is closed.
    func remove(_ info: ClientInfo) {
        let waiting = state.withLock { state in
            let known = state.clients.removeValue(forKey: info.id)
            precondition(known === info, "connection \(info.id) is removed, but was not admitted")
            guard state.clients.isEmpty else { return [CheckedContinuation<Void, Never>]() }
            defer { state.whenEmpty = [] }
            return state.whenEmpty
        }
        for continuation in waiting { continuation.resume() }
    }

    /// Admits nobody from now on; the connections that are left.
    func stopAdmitting() -> [ClientInfo] {
        state.withLock { $0.isStopping = true }
        return clients
    }

    /// Returns when no connection is left.
    func waitUntilEmpty() async {
        await withCheckedContinuation { continuation in
            let isEmpty = state.withLock { state in
                if !state.clients.isEmpty { state.whenEmpty.append(continuation) }
                return state.clients.isEmpty
            }
            if isEmpty { continuation.resume() }
        }
    }
}
