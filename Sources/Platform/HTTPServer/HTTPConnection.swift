import EmberCluster
internal import Glibc
internal import HostSystem
internal import Synchronization
internal import TransportSecurity

/// One open connection, with the data that decides whether it may stay open.
///
///     waiting --header--> receiving --body--> answering --reply--> sending --read--> waiting
///
/// Written by the libmicrohttpd thread that serves the connection; read by the listener's thread.
final class HTTPConnection: Sendable {
    private enum Phase: UInt8 {
        /// Waits for the header of a request. The client is idle or slow.
        case waiting
        case receiving
        case answering
        case sending
        /// Sends a stream. Quiet streams are not idle clients.
        case streaming
    }

    let descriptor: Int32
    let client: PeerAddress
    /// It was accepted while all other connections were busy, so it may only request vital paths.
    let isSurplus: Bool
    /// Whether libmicrohttpd has taken it over. Then the descriptor belongs to this connection
    /// until it ends.
    let isServed = Atomic<Bool>(false)
    /// The listener has shut it down, but libmicrohttpd has not closed it yet.
    let isCut = Atomic<Bool>(false)
    /// It has sent a request, but none with a login, and may stay open.
    let isAnonymous = Atomic<Bool>(false)
    /// It has no login and no place among the anonymous connections, so it ends with its reply.
    let isLeaving = Atomic<Bool>(false)
    /// One of its requests had a login. Only the thread that serves the connection uses it.
    nonisolated(unsafe) var hasLoggedIn = false
    /// Nil for a plain connection. Only the thread that serves the connection uses it.
    nonisolated(unsafe) var tls: TLSSession?
    private let phase = Atomic<UInt8>(Phase.waiting.rawValue)
    /// When the connection was opened, or when its last reply began or ended.
    private let idleSince: Atomic<Int64>
    /// When the current incomplete request began; 0 when there is none. A client connects in order
    /// to send a request, so the first one begins at once.
    private let begunAt: Atomic<Int64>

    init(_ descriptor: Int32, client: PeerAddress, isSurplus: Bool, at now: Instant) {
        self.descriptor = descriptor
        self.client = client
        self.isSurplus = isSurplus
        idleSince = Atomic(now.nanoseconds)
        begunAt = Atomic(now.nanoseconds)
    }

    // MARK: Events of its requests

    func headerArrived() {
        if begunAt.load(ordering: .relaxed) == 0 {
            begunAt.store(NodeClock.now().nanoseconds, ordering: .relaxed)
        }
        phase.store(Phase.receiving.rawValue, ordering: .relaxed)
    }

    func requestArrived() { phase.store(Phase.answering.rawValue, ordering: .relaxed) }

    func replyBegins(isStream: Bool) {
        idleSince.store(NodeClock.now().nanoseconds, ordering: .relaxed)
        phase.store((isStream ? Phase.streaming : .sending).rawValue, ordering: .relaxed)
    }

    func replied() {
        idleSince.store(NodeClock.now().nanoseconds, ordering: .relaxed)
        begunAt.store(0, ordering: .relaxed)
        isLeaving.store(false, ordering: .relaxed)
        phase.store(Phase.waiting.rawValue, ordering: .relaxed)
    }

    // MARK: State for the listener

    /// Time since when the client should act. Nil while it waits for a reply, or has been reading
    /// one for less than `limit`.
    func idleSince(at now: Instant, limit: Duration) -> Instant? {
        let since = Instant(nanoseconds: idleSince.load(ordering: .relaxed))
        return switch Phase(rawValue: phase.load(ordering: .relaxed)) {
        case .waiting, .receiving: since
        case .sending: since.advanced(by: limit) <= now ? since : nil
        case .answering, .streaming, nil: nil
        }
    }

    /// Whether a request has been incomplete for longer than `limit`.
    func isOverdue(at now: Instant, limit: Duration) -> Bool {
        let current = phase.load(ordering: .relaxed)
        guard current == Phase.waiting.rawValue || current == Phase.receiving.rawValue else {
            return false
        }
        let idle = Instant(nanoseconds: idleSince.load(ordering: .relaxed))
        var begun = begunAt.load(ordering: .relaxed)
        if begun == 0, let heard = lastDataAt(now: now),
            heard > idle.advanced(by: Self.clockTolerance)
        {
            // These are the first bytes of the next header. libmicrohttpd reports a header only
            // when it is complete.
            begun = heard.nanoseconds
            begunAt.store(begun, ordering: .relaxed)
        }
        return begun != 0 && Instant(nanoseconds: begun).advanced(by: limit) <= now
    }

    /// When the last bytes from the client arrived; nil when the kernel does not say.
    private func lastDataAt(now: Instant) -> Instant? {
        var info = tcp_info()
        var size = socklen_t(MemoryLayout<tcp_info>.size)
        guard getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size) == 0 else {
            return nil
        }
        return now.advanced(by: .milliseconds(-Int64(info.tcpi_last_data_recv)))
    }

    /// Tolerance for the kernel's clock, which counts in ticks of one or more milliseconds.
    private static let clockTolerance = Duration.milliseconds(20)
}
