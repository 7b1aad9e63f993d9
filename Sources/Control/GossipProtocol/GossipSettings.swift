/// The settings of the failure detector, and the price of each.
///
/// The defaults are the profile ``lan``: a killed process is dead to all others within 2.5 s among
/// up to five nodes (tested) and within 4 s among 1,000, for less than 3 kB/s sent by each idle
/// node (`Tests/Benchmarks/run simulated detection` prints both).
public struct GossipSettings: Hashable, Sendable {
    /// Time between two probes by one node at local health 0. Default 200 ms. Lower: faster
    /// detection, more packets (each probe costs two). Higher: all suspicion times grow with it.
    public var probeInterval: Duration = .milliseconds(200)

    /// How long to wait for the answer to a direct ping before asking other members to ping the
    /// target. Default 80 ms; should exceed four times the 99th percentile of the round trip.
    /// Lower: they are asked needlessly. Higher: less of the probe interval is left to them.
    public var probeTimeout: Duration = .milliseconds(80)

    /// How many other members are asked to ping a target that has not answered a direct ping.
    /// Default 3. Lower: lost datagrams become suspicions. Higher: more packets when a node is
    /// really gone.
    public var indirectProbeCount = 3

    /// Whether a member that misses a direct ping is also pinged over TCP, which distinguishes a
    /// node whose UDP is blocked from a dead one. Default true; costs one short connection per
    /// missed ping.
    public var usesStreamPing = true

    /// A suspicion lasts at least this many probe intervals times `max(1, log10 n)`. Default 4,
    /// with which two confirmations shorten it to that minimum. Lower: less time to refute. Higher:
    /// slower detection.
    public var suspicionMultiplier = 4

    /// An unconfirmed suspicion lasts this many times as long as a confirmed one. Default 4. At 1
    /// the dynamic suspicion of Lifeguard is off. Higher: a slow accuser alone does less harm, a
    /// lone survivor takes longer to see a death.
    public var suspicionMaxMultiplier = 4

    /// The shortest suspicion in a cluster of a hundred members or more. It covers a pause of a
    /// process plus the time that its refutation needs to reach everybody. Default 2.4 s. It fades
    /// out between a hundred members and ten, where fast detection matters more. Lower: a pause of
    /// two seconds gets a node declared dead. Higher: deaths are detected later.
    public var stallTolerance: Duration = .milliseconds(2_400)

    /// Whether the Lifeguard extensions of SWIM are on, which keep a slow node from falsely
    /// accusing others or being declared dead. They comprise the local health score, nacks,
    /// suspicions that shorten with confirmations, notifying the suspect first, and our own
    /// handling of stalls. Default true. False gives plain SWIM, for comparison.
    public var usesLifeguard = true

    /// The exclusive upper bound of the local health score, which slows the probes of a node that
    /// seems unhealthy itself. Default 8, so such a node probes up to eight times more slowly. 1
    /// turns this off.
    public var healthScoreLimit = 8

    /// Time between two rounds of gossip, while there is news. Default 100 ms. Lower: faster
    /// spread. Higher: fewer packets; piggybacking on probes goes on regardless.
    public var gossipInterval: Duration = .milliseconds(100)

    /// Peers that get a packet in one round. Default 3. Lower: slower spread. Higher: each rumor's
    /// transmissions are used up in fewer rounds.
    public var gossipFanout = 3

    /// How long dead members still get gossip, so that they can refute. Default 30 s. Lower: a
    /// short partition heals only by reconnects. Higher: more packets to nodes that are gone.
    public var gossipToDeadDuration: Duration = .seconds(30)

    /// Each node sends a rumor `retransmitMultiplier * ceil(log10(n + 1))` times, for n members.
    /// Default 4. Lower: rumors miss nodes when packets are lost. Higher: more bytes per change.
    public var retransmitMultiplier = 4

    /// Time between two push/pull exchanges up to 32 members; grows with log2 n above. Default 30
    /// s. Lower: missed rumors are repaired sooner. Higher: fewer bytes (110 per member and
    /// exchange).
    public var syncInterval: Duration = .seconds(30)

    /// How long a new node waits for the reply to its first full state exchange before it asks
    /// another member. Default 2 s. Lower: more load on slow peers. Higher: a node that has asked a
    /// dead member learns the cluster's state later.
    public var syncTimeout: Duration = .seconds(2)

    /// Time between two attempts to reach a dead member. Default 2 s. In each round a node tries
    /// with probability dead/present, so the cluster makes about one attempt per dead member and
    /// round. Lower: halves of a partition merge sooner. Higher: fewer packets to nodes that are
    /// gone.
    public var reconnectInterval: Duration = .seconds(2)

    /// How long a leaver stays to answer probes once its leave is announced. Default 1 s. Lower: it
    /// may be accused while the news travels. Higher: a slower shutdown.
    public var leavePropagationDelay: Duration = .seconds(1)

    /// A leaver goes after this time even if it could not announce its leave. Default 5 s.
    public var leaveTimeout: Duration = .seconds(5)

    /// Largest datagram, header included, in bytes. Default 1,400, which is below every usual path
    /// MTU. Lower: fewer rumors per packet. Higher: IP fragmentation, where one lost fragment loses
    /// the whole packet.
    public var packetByteLimit = 1_400

    /// The most rumors that wait to be sent. Default 1,024. Beyond that, those sent most often are
    /// dropped, and push/pull repairs what is missed.
    public var rumorQueueLimit = 1_024

    /// The most indirect probes that this node makes for others at a time. Default 256. Further
    /// requests are dropped.
    public var relayLimit = 256

    /// The most nodes that are remembered from rumors although they are not listed yet. Default
    /// 256.
    public var candidateLimit = 256

    /// The defaults, which are those of ``GossipProfile/lan``.
    public init() {}

    /// The settings of `init()`, for one data centre.
    public static let lan = GossipSettings()

    /// Every problem with the values, each one sentence; empty if they can be used.
    public var problems: [String] {
        var problems: [String] = []
        func check(_ isFine: Bool, _ problem: String) {
            if !isFine { problems.append(problem) }
        }
        func checkRange<Value: Comparable>(
            _ name: String, _ value: Value, _ range: ClosedRange<Value>
        ) {
            check(
                range.contains(value),
                "\(name) \(value) must be from \(range.lowerBound) to \(range.upperBound)")
        }
        checkRange("probe interval", probeInterval, .milliseconds(20)...(.seconds(60)))
        checkRange("probe timeout", probeTimeout, .milliseconds(5)...(.seconds(30)))
        check(
            probeTimeout < probeInterval,
            """
            probe timeout \(probeTimeout) must be shorter than the probe interval \(probeInterval)
            """)
        checkRange("indirect probe count", indirectProbeCount, 0...16)
        checkRange("suspicion multiplier", suspicionMultiplier, 1...32)
        checkRange("suspicion max multiplier", suspicionMaxMultiplier, 1...32)
        checkRange("stall tolerance", stallTolerance, .zero...(.seconds(60)))
        checkRange("health score limit", healthScoreLimit, 1...64)
        checkRange("gossip interval", gossipInterval, .milliseconds(10)...(.seconds(10)))
        checkRange("gossip fan-out", gossipFanout, 1...16)
        checkRange(
            "duration of gossip to dead nodes", gossipToDeadDuration, .zero...(.seconds(3_600)))
        checkRange("retransmit multiplier", retransmitMultiplier, 1...16)
        checkRange("sync interval", syncInterval, .seconds(1)...(.seconds(3_600)))
        checkRange("sync timeout", syncTimeout, .milliseconds(10)...(.seconds(60)))
        checkRange("reconnect interval", reconnectInterval, .milliseconds(100)...(.seconds(3_600)))
        checkRange("leave propagation delay", leavePropagationDelay, .zero...(.seconds(60)))
        checkRange("leave timeout", leaveTimeout, .zero...(.seconds(300)))
        // A packet must hold its header, an accusation of the receiver, and one rumor of any size.
        let packetByteCountLeast = GossipPacket.headerByteCountMax + 2 * GossipRumor.byteCountLimit
        checkRange("packet byte limit", packetByteLimit, packetByteCountLeast...65_507)
        checkRange("rumor queue limit", rumorQueueLimit, 1...(1 << 20))
        checkRange("relay limit", relayLimit, 0...(1 << 16))
        checkRange("candidate limit", candidateLimit, 0...(1 << 16))
        return problems
    }

    func checkInvariants() {
        let problems = problems
        precondition(problems.isEmpty, "\(problems)")
    }
}
