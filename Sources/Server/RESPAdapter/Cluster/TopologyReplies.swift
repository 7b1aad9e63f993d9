import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RESPCodec
import Synchronization

/// The replies about the cluster that are rendered once for many requests: those that contain the
/// whole topology once per topology and health.
///
/// Owner of the cache: the mutex. A reply is rendered outside of it; when two loops render the same
/// one at the same time, either may stay.
final class TopologyReplies: Sendable {
    enum Kind: Int, CaseIterable {
        case nodes
        case slots
        case shards
    }

    /// The state that the replies depend on.
    fileprivate struct Basis: Equatable {
        let topology: TopologyVersion
        /// Of the nodes, in the order of the state.
        let health: [MemberHealth]

        init(_ view: ClusterView) {
            topology = view.topologyVersion
            health = view.state.nodes.map { view.health(of: $0.id) }
        }
    }

    fileprivate struct Cache {
        var basis: Basis?
        /// `basis` is that of the view of this generation, or of a later one.
        var generation: UInt64 = 0
        /// The reports that `basis` was last compared with.
        var reports: MemberReports?
        /// By kind, version and kind of port.
        var replies = [[UInt8]?](repeating: nil, count: 4 * Kind.allCases.count)
    }

    let clusterInfo = ViewCache<[UInt8]> { view, published in
        let view = view.lastKnown
        return Array(clusterInfoText(view, isOK: published.isOK(view)).utf8)
    }
    let identityInfo = ViewCache { view, _ in RESPAdapter.identityInfo(view.lastKnown) }
    let ownFacts = ViewCache { view, _ in OwnFacts(view) }
    let ownShard = ViewCache { view, _ in OwnShard(view) }
    let lastKnownShard = ViewCache { view, _ in OwnShard(view.lastKnown) }
    private let cache = Mutex(Cache())

    /// Writes the reply of this kind to the latest view, in the protocol version of `reply`.
    func write(
        _ kind: Kind, of published: PublishedState, isTLS: Bool, into reply: inout ReplyWriter
    ) {
        let index = 4 * kind.rawValue + (isTLS ? 2 : 0) + (reply.version == .three ? 1 : 0)
        let generation = published.viewGeneration
        if let known = cache.withLock({ $0.generation == generation ? $0.replies[index] : nil }) {
            return known.withUnsafeBytes { reply.raw($0) }
        }
        let view = published.view.lastKnown
        let known = cache.withLock { cache in
            cache.follow(view)
            cache.generation = generation
            return cache.replies[index]
        }
        if let known { return known.withUnsafeBytes { reply.raw($0) } }
        let rendered = Self.render(kind, of: view, isTLS: isTLS, version: reply.version)
        rendered.withUnsafeBytes { reply.raw($0) }
        let basis = Basis(view)
        cache.withLock { cache in
            if cache.basis == basis { cache.replies[index] = rendered }
        }
    }

    private static func render(
        _ kind: Kind, of view: ClusterView, isTLS: Bool, version: RESPVersion
    ) -> [UInt8] {
        var reply = ReplyWriter(version: version)
        let text = TopologyText(view, isTLS: isTLS)
        switch kind {
        case .nodes: reply.verbatim(text.nodes())
        case .slots: text.slots(into: &reply)
        case .shards: text.shards(into: &reply)
        }
        return Array(reply.bytes)
    }
}

/// The facts about this node that frequent commands need from the view.
final class OwnFacts: Sendable {
    let id: String
    /// Nil while the node starts or joins.
    let shardID: String?
    let zone: String
    let isReplica: Bool
    let refusesKeys: Bool

    init(_ view: ClusterView) {
        id = "\(view.selfID)"
        shardID = view.lastKnown.selfNode.map { "\($0.shard)" }
        refusesKeys = view.refusalOfKeys != nil
        zone = view.selfZone
        isReplica = view.state.role(of: view.selfID) == .replica
    }
}

extension Request {
    var ownFacts: OwnFacts { server.topology.ownFacts.value(server.published) }
}

extension TopologyReplies.Cache {
    /// Forgets the replies when they no longer show the view.
    fileprivate mutating func follow(_ view: ClusterView) {
        let former = exchange(&reports, with: view.members)
        // A member without a report counts as suspect only while the view is stale.
        if !view.isStale, basis?.topology == view.topologyVersion,
            former?.hasSameHealth(as: view.members) == true
        {
            return
        }
        let basis = TopologyReplies.Basis(view)
        guard basis != self.basis else { return }
        self.basis = basis
        for index in replies.indices { replies[index] = nil }
    }
}
