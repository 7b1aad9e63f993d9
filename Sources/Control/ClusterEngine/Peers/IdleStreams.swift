import EmberCluster
import RaftConsensus

/// Finds the bus streams that this node no longer needs (see "A quiet node does a fixed amount of
/// work" in ClusterEngine/DESIGN.md).
///
///     used ──sweep──▶ unused ──sweep──▶ closed, or kept if it leads to a partner
///       ▲               │                           │
///       └─── message ───┴───────────────────────────┘
///
/// Only the sender closes a stream, long after its last message. So a new message never meets a
/// closed end, and the receiver closes its own when it has read everything. Only what a frozen peer
/// has not taken by then is dropped, as on a broken stream.
struct IdleStreams: Sendable {
    /// The part of an address that selects its streams.
    struct Endpoint: Hashable, Sendable {
        let host: String
        let port: UInt16

        init(_ address: NodeAddress) {
            host = address.host
            port = address.busPort
        }
    }

    /// What the partners of a node depend on.
    struct Version: Equatable, Sendable {
        let applied: LogIndex
        let leader: RaftID?
    }

    /// A stream is closed after one to two of these without a message.
    static let sweepInterval = Duration.seconds(5)

    private var recent: [Endpoint: NodeAddress] = [:]
    private var unused: [Endpoint: NodeAddress] = [:]
    private var kept: [Endpoint: NodeAddress] = [:]
    private var partners: Set<Endpoint> = []
    private var version: Version?
    private var nextSweep = Instant.zero

    mutating func used(_ address: NodeAddress) { recent[Endpoint(address)] = address }

    func isSweepDue(at now: Instant) -> Bool { nextSweep <= now }

    func knowsPartners(of version: Version) -> Bool { version == self.version }

    /// The streams to former partners are closed by the next sweep, unless they are in use.
    mutating func setPartners(_ addresses: [NodeAddress], of version: Version) {
        self.version = version
        partners = Set(addresses.lazy.map(Endpoint.init))
        unused.merge(exchange(&kept, with: [:])) { address, _ in address }
    }

    /// - Returns: The addresses whose streams must be closed, in a fixed order.
    mutating func sweep(at now: Instant) -> [NodeAddress] {
        nextSweep = now.advanced(by: Self.sweepInterval)
        var idle: [NodeAddress] = []
        for (endpoint, address) in unused where recent[endpoint] == nil {
            if partners.contains(endpoint) {
                kept[endpoint] = address
            } else {
                idle.append(address)
            }
        }
        unused = exchange(&recent, with: [:])
        return idle.sorted { ($0.host, $0.busPort) < ($1.host, $1.busPort) }
    }
}

extension ClusterEngine {
    mutating func closeIdleStreams(at now: Instant) {
        guard outbox.streams.isSweepDue(at: now) else { return }
        let version = IdleStreams.Version(applied: applied, leader: leader)
        if !outbox.streams.knowsPartners(of: version) {
            let partners = partners
            outbox.streams.setPartners(partners, of: version)
        }
        for address in outbox.streams.sweep(at: now) { outbox.add(.renewStreams(to: address)) }
    }

    /// The nodes that this one works with. An election, a failover or an entry should not wait for
    /// a connection to them. If one node is a partner of another, the reverse holds too.
    private var partners: [NodeAddress] {
        if raft.isLeader { return state.nodes.map(\.address) }
        let shard = state.nodes[local.id].flatMap { state.shards[$0.shard] }
        let members = shard.map { [$0.primary] + $0.replicas } ?? []
        let group = raft.configuration
        let others =
            isObserver
            ? [leader, feeder(of: local.raftID)].compactMap(\.self)
            : group.members
                + state.nodes.map { RaftID($0.raftID) }.filter { feeder(of: $0) == local.raftID }
        return members.compactMap { state.nodes[$0]?.address } + others.compactMap(address(of:))
    }
}
