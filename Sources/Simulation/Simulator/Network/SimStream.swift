import EmberCluster
import WireCodec

/// One TCP connection: frames in order, or an end.
final class SimLink {
    let from: Int
    let to: Int
    /// The bus port at which the sender has reached the receiver.
    let port: UInt16
    /// With ``toBootCount``, it names the two processes that the link connects.
    let fromBootCount: Int
    var toBootCount = 0
    /// Sent, and not read by the receiver yet.
    var inFlight: [(arrival: Int64, frame: [UInt8])] = []
    var lastArrival: Int64 = 0
    var isWakeScheduled = false
    /// Nothing is read from it any more.
    var isBroken = false
    /// The sender has closed it. What it has sent still arrives.
    fileprivate var isClosed = false
    /// The sender knows that the link is broken.
    var isReported = false
    /// Pause before the next retransmission while the link is blocked. It doubles each time, as in
    /// Linux, until ``userTimeout`` ends the connection.
    var backoff: Int64 = 200_000_000
    /// Time since when sent data has no acknowledgement, because the link is blocked in one
    /// direction.
    var unacknowledgedSince: Int64?
    /// The sender's kernel has ended the connection. The sender knows this without a packet.
    var isGivenUp = false
    /// `TCP_USER_TIMEOUT`, as `PeerStream` sets it.
    static let userTimeout: Int64 = 2_000_000_000

    // The receiver's side, as `BusStreamHandler` keeps it.
    var reader = BusStreamReader(level: FeatureLevel.highest.number)

    init(from: Int, to: Int, at port: UInt16, fromBootCount: Int) {
        self.from = from
        self.to = to
        self.port = port
        self.fromBootCount = fromBootCount
    }

    /// A closed connection is gone when the receiver has read all of it.
    func endIfDrained() {
        if isClosed, inFlight.isEmpty { isBroken = true }
    }
}

/// The sender's side of streams to one address, with the states of the runtime's `PeerStream`:
/// opened when there is something to say, reopened after a pause when it breaks.
final class SimStream {
    enum State {
        case idle
        case connecting(SimLink)
        case open(SimLink)
        /// Not before this true time.
        case resting(until: Int64)
    }

    let address: NodeAddress
    /// The messages of a join use a separate stream.
    let kind: FrameKind
    var state = State.idle
    /// Waiting for the connection.
    var queue: [[UInt8]] = []
    var pause: Int64 = SimStream.pauseMin
    private(set) var isClosed = false
    var openedAt: Int64 = 0

    static let pauseMin: Int64 = 20_000_000
    static let pauseMax: Int64 = 500_000_000
    /// If a stream stays open this long, its receiver has accepted it.
    static let probation: Int64 = 1_000_000_000
    static let connectTimeout: Int64 = 1_000_000_000

    init(to address: NodeAddress, for kind: FrameKind) {
        self.address = address
        self.kind = kind
    }

    func close() {
        isClosed = true
        guard case .open(let link) = state else { return }
        link.isClosed = true
        link.endIfDrained()
    }

    /// The peer has sent a message to this node, so it is probably reachable.
    func wake() {
        guard case .resting = state else { return }
        state = .idle
        pause = Self.pauseMin
    }
}
