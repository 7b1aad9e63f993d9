import EmberCluster

/// The settings' durations in nanoseconds, for the code that runs for every packet. A `Duration`
/// has 128 bits, and adding one to an ``Instant`` takes a division.
struct GossipTiming: Sendable {
    /// The factor by which the times of probes, rumors and suspicions exceed the settings.
    let slowdown: Int
    let probeInterval: Int64
    let probeTimeout: Int64
    /// The time between two probes while they follow rounds.
    let round: Int64
    let gossipInterval: Int64
    let gossipToDead: Int64
    /// When a helper without an answer from the target sends its nack: at 80 % of the probe
    /// timeout, so that the nack arrives while the prober still waits (Lifeguard, section IV-A).
    let nackDelay: Int64
    /// How long a node remembers a ping that it has sent on behalf of another node, in order to
    /// forward the ack. A healthy requester has ended its probe long before that.
    let relayDuration: Int64

    init(_ settings: GossipSettings, slowdown: Int = 1) {
        self.slowdown = slowdown
        probeInterval = (settings.probeInterval * slowdown).wholeNanoseconds
        probeTimeout = (settings.probeTimeout * slowdown).wholeNanoseconds
        round = probeInterval * 3 / 2
        gossipInterval = (settings.gossipInterval * slowdown).wholeNanoseconds
        gossipToDead = settings.gossipToDeadDuration.wholeNanoseconds
        nackDelay = probeTimeout * 4 / 5
        relayDuration = probeInterval * 2
    }
}

extension Instant {
    func after(_ nanoseconds: Int64) -> Instant {
        Instant(nanoseconds: self.nanoseconds &+ nanoseconds)
    }
}
