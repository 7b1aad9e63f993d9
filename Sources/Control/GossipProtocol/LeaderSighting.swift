/// Says that the leader of the cluster's log was at work a moment ago. The owner of a
/// ``GossipCore`` adds it to pings and their answers, and the failure detector does not use it.
package struct LeaderSighting: Hashable, Sendable {
    /// The Raft id of the leader.
    package var leader: UInt64
    package var term: UInt64
    /// The entries up to this index were committed at the time of the sighting.
    package var committed: UInt64
    /// The lower half of the id of the timeline to which the three numbers belong.
    package var timeline: UInt32
    /// How long before the packet was sent a node has heard the leader, in milliseconds.
    package var ageMilliseconds: UInt16
    /// How many packets have carried the sighting, this one included.
    package var hopCount: UInt8

    package init(
        leader: UInt64, term: UInt64, committed: UInt64, timeline: UInt32, ageMilliseconds: UInt16,
        hopCount: UInt8
    ) {
        self.leader = leader
        self.term = term
        self.committed = committed
        self.timeline = timeline
        self.ageMilliseconds = ageMilliseconds
        self.hopCount = hopCount
    }
}
