import ClusterService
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
        /// The password with which the client has logged in; nil for any other login.
        var password: SecretHash?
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
    /// ``address`` without the port.
    let host: String
    let localAddress: String
    let since: Instant
    let channel: any Channel
    let isTLS: Bool
    /// Nil unless the client has come to a Sentinel port.
    let sentinel: SentinelPort?
    let details = Mutex(Details())
    let pushes: PushBuffer
    let meter = ClientMeter()
    /// Bytes of requests that are not executed yet, as of the connection's last turn.
    let inputByteCount = Atomic<Int>(0)
    /// Bytes of replies that wait in memory, as of that turn; 0 while the client keeps up.
    let outputByteCount = Atomic<Int>(0)
    /// Bytes of queued commands and watches.
    let sessionByteCount = Atomic<Int>(0)
    /// Whether the registry has let go of the connection.
    let isClosed = Atomic<Bool>(false)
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
    /// Whether the rest of a pipeline waits while other connections have their turn.
    let awaitsTurn = Atomic<Bool>(false)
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
        host = Self.host(of: channel.remoteAddress)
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

    /// Subscribers, monitors and blocked clients are meant to be silent, so they are never idle.
    func isIdle(for time: Duration, at now: Instant) -> Bool {
        idleTime(at: now) > time && !isWaiting && !isSubscriber
            && !details.withLock { $0.isMonitor }
    }

    var groupKey: ClientGroup.Key {
        details.withLock { ClientGroup.Key(host: host, name: $0.name, user: $0.user) }
    }

    /// The last one of the last batch.
    var lastCommand: String {
        ServerCommand.table[CommandID(rawValue: commandCode.load(ordering: .relaxed))].fullName
    }

    /// As in `CLIENT LIST`.
    var flags: String {
        let details = details.withLock { $0 }
        var flags = details.isMonitor ? "O" : ""
        if details.subscriptions != SubscriptionCounts() { flags += "P" }
        if transactionLength.load(ordering: .relaxed) >= 0 { flags += "x" }
        if isWaiting { flags += "b" }
        if details.tracking != nil { flags += "t" }
        if details.tracking?.isRedirectBroken == true { flags += "R" }
        if details.tracking?.isBroadcast == true { flags += "B" }
        if pushes.isProtected { flags += "e" }
        return flags.isEmpty ? "N" : flags
    }

    /// One line of `CLIENT LIST`, without its line end. The buffers that only Redis has read as
    /// they do there when they are unused.
    func line(at now: Instant) -> String {
        let details = details.withLock { $0 }
        let age = since.duration(to: now).components.seconds
        let idle = max(0, idleTime(at: now).components.seconds)
        let counts = details.subscriptions
        let input = inputByteCount.load(ordering: .relaxed)
        let output = outputByteCount.load(ordering: .relaxed)
        let session = sessionByteCount.load(ordering: .relaxed)
        let totals = meter.totals
        return """
            id=\(id) addr=\(address) laddr=\(localAddress) fd=-1 name=\(details.name) age=\(age) \
            idle=\(idle) flags=\(flags) db=\(database.load(ordering: .relaxed)) \
            sub=\(counts.channels) psub=\(counts.patterns) ssub=\(counts.shardChannels) \
            multi=\(transactionLength.load(ordering: .relaxed)) qbuf=\(input) qbuf-free=0 \
            argv-mem=0 multi-mem=\(session) rbs=0 rbp=0 obl=0 oll=0 omem=\(output) \
            tot-mem=\(input + output + session) events=\(output > 0 ? "rw" : "r") \
            cmd=\(lastCommand) user=\(details.user) redir=\(details.redirect) \
            resp=\(details.version) lib-name=\(details.libraryName) \
            lib-ver=\(details.libraryVersion) tot-net-in=\(totals.inputBytes) \
            tot-net-out=\(totals.outputBytes) tot-cmds=\(totals.commands)
            """
    }

    private static func text(_ address: SocketAddress?) -> String {
        guard let address, let port = address.port else { return "?:0" }
        return host(of: address) + ":" + String(port)
    }

    /// NIO has already formatted the addresses of a socket, and `ipAddress` would do it again.
    private static func host(of address: SocketAddress?) -> String {
        switch address {
        case .v4(let known) where !known.host.isEmpty: known.host
        case .v6(let known) where !known.host.isEmpty: known.host
        default: address?.ipAddress ?? "?"
        }
    }
}
