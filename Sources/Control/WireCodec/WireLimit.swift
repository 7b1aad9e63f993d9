/// The most that a peer can make this node allocate, field by field.
///
/// A limit stands well above what the cluster's own limits produce: a message beyond it is damaged,
/// hostile, or from a version with other limits, and is refused in every case.
package enum WireLimit {
    /// The largest term, index, epoch or incarnation. At a million a second, 2^62 lasts 146,000
    /// years. The two spare bits let the machines add and subtract without checking for overflow.
    package static let counter = 1 << 62

    /// The largest counter accepted from a peer. It is below ``counter`` because this node may
    /// increment the value, and must still be able to read what it then stores.
    package static let peerCounter = 1 << 61

    /// The largest payload of a frame: the 16 MiB of entries that a Raft leader may hold
    /// uncommitted, plus room for overhead.
    package static let frameByteCount = 20 << 20

    /// The largest size that a Raft entry may declare. It equals the limit of a frame, because an
    /// entry must fit into one.
    package static let entryByteCount = frameByteCount

    /// The most Raft entries in one append message or disk write. A leader sends at most 1,024.
    package static let entryCount = 1 << 16

    /// The most members in each list of a Raft configuration. A group has at most 7 voters and some
    /// learners.
    package static let raftMemberCount = 1_024

    /// The largest snapshot in bytes. For comparison, the records of 100,000 nodes take about 20
    /// MiB.
    package static let snapshotByteCount = 256 << 20

    /// The largest gossip datagram, including its header. It fits into Ethernet's 1,500 bytes
    /// together with the IPv6 and UDP headers.
    package static let datagramByteCount = 1_432

    /// The most members in a gossip message that carries the whole member list. The protocol is
    /// designed for 10,000.
    package static let memberCount = 1 << 14

    /// The most ranges in a slot set, which is reached if the set has every second slot.
    package static let slotRangeCount = 8_192
}
