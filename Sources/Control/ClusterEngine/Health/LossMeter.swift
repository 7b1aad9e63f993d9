import EmberCluster

/// Measures packet loss on the links to a few peers (see "Impaired members" in
/// ClusterEngine/DESIGN.md).
///
/// Gossip sends too few pings for that, so they are only the trigger: one without an answer earns a
/// round of extra pings. Each of those that is lost earns two more rounds. So the rounds die out on
/// a good network, and go on while more than about 4 % of their pings are lost.
///
/// A ping counts as lost only if the peer has answered a later one. A peer that is dead or cut off
/// answers none, and a slow one answers all of them in their order.
struct LossMeter: Sendable {
    struct Ping: Sendable {
        let peer: NodeID
        let sequence: UInt64
        fileprivate let sentAt: Instant
    }

    private struct Link: Identifiable, Sendable {
        let id: NodeID
        var lastAnswered: UInt64 = 0
        var answeredCount = 0
        var lostCount = 0
        /// Whether the peer has answered no ping for an interval.
        var isSilent = false
        var recent: RecentValues
    }

    /// The first sequence number of the extra pings. Gossip's own numbers stay far below it.
    private static let firstSequence: UInt64 = 1 << 63
    /// The pings that one round sends on each link.
    private static let pingsPerRound = 5
    private static let roundsPerInterval = 5
    /// The most rounds of extra pings that are sent after the last lost ping.
    private static let earnedRoundLimit = 8

    private var links = OrderedTable<Link>()
    private var unanswered: [Ping] = []
    private var sequence = Self.firstSequence
    private var earnedRounds = 0
    private var nextRound = Instant.zero

    /// Whether this sequence number belongs to one of the meter's extra pings, and not to a gossip
    /// probe.
    static func isExtra(_ sequence: UInt64) -> Bool { sequence >= firstSequence }

    mutating func gossipPinged(_ peer: NodeID, sequence: UInt64, at now: Instant) {
        unanswered.append(Ping(peer: peer, sequence: sequence, sentAt: now))
    }

    /// Records the answer to a ping. An answer that is late, repeated, or relayed by another node
    /// is ignored.
    mutating func answered(_ sequence: UInt64, by peer: NodeID) {
        guard let index = unanswered.firstIndex(where: { $0.sequence == sequence }),
            unanswered[index].peer == peer
        else { return }
        unanswered.remove(at: index)
        guard Self.isExtra(sequence) else { return }
        links.update(peer) { link in
            link.answeredCount += 1
            link.isSilent = false
            link.lastAnswered = max(link.lastAnswered, sequence)
        }
    }

    /// Counts the pings whose time is over.
    ///
    /// - Returns: Whether a round is due.
    mutating func expirePings(_ limits: HealthLimits, at now: Instant) -> Bool {
        for ping in exchange(&unanswered, with: []) {
            let age = ping.sentAt.duration(to: now)
            if age < limits.pingTimeout {
                unanswered.append(ping)
            } else if !Self.isExtra(ping.sequence) {
                earnedRounds = max(earnedRounds, 1)
            } else if ping.sequence < links[ping.peer]?.lastAnswered ?? 0 {
                links.update(ping.peer) { $0.lostCount += 1 }
                earnedRounds = min(earnedRounds + 2, Self.earnedRoundLimit)
            } else if age < limits.interval {
                unanswered.append(ping)
            } else {
                links.update(ping.peer) { $0.isSilent = true }
            }
        }
        return earnedRounds > 0 && nextRound <= now
    }

    /// - Parameters:
    ///   - peers: The other ends of the links to measure. Other links are forgotten.
    ///   - skipped: Those of them that get no pings in this round.
    /// - Returns: The pings to send.
    mutating func beginRound(
        to peers: [NodeID], skipping skipped: [NodeID], _ limits: HealthLimits, at now: Instant
    ) -> [Ping] {
        earnedRounds -= 1
        nextRound = now.advanced(by: limits.interval / Self.roundsPerInterval)
        // A new link inherits the history of the best link. With an empty history it would show no
        // loss, and make a lossy node seem healthy.
        let best = links.map(\.recent).min { $0.median < $1.median } ?? RecentValues()
        links = OrderedTable(peers.map { links[$0] ?? Link(id: $0, recent: best) })
        var pings: [Ping] = []
        for peer in peers where !skipped.contains(peer) {
            for _ in 0..<Self.pingsPerRound {
                sequence += 1
                pings.append(Ping(peer: peer, sequence: sequence, sentAt: now))
            }
        }
        unanswered += pings
        return pings
    }

    /// - Returns: The median loss of each link. A cut link shows no loss, and would make a lossy
    ///   node seem healthy. So it is left out, if two other links remain to show which end loses
    ///   the packets.
    mutating func endInterval() -> [HealthReport.Link] {
        links.updateAll { link in
            // Ignore a single lost ping: among so few it would be a large percentage, and it may be
            // chance.
            let count = link.lostCount + link.answeredCount
            link.recent.add(link.lostCount > 1 ? link.lostCount * 100 / count : 0)
            link.lostCount = 0
            link.answeredCount = 0
        }
        let answering = links.filter { !$0.isSilent }
        let reported = answering.count >= 2 ? answering : links.elements
        return reported.map { HealthReport.Link(to: $0.id, loss: $0.recent.median) }
    }
}
