/// A node's measurements of itself in the last few seconds (see "Impaired members" in
/// ClusterEngine/DESIGN.md). Shares are in percent of the time.
package struct HealthReport: Hashable, Sendable {
    /// The link to one peer.
    package struct Link: Hashable, Sendable {
        package let peer: NodeID
        /// Percent of the pings that got no answer.
        package let loss: Int

        package init(to peer: NodeID, loss: Int) {
            self.peer = peer
            self.loss = loss
        }
    }

    /// The maximum number of ``links``. Two links are enough to show which end loses the packets,
    /// and a third covers the case that two peers are at fault.
    package static let linkLimit = 3
    /// The maximum number of ``cutPeers``, enough for the leader and the other members of a shard.
    /// A node keeps probing these links.
    package static let cutPeerLimit = 16

    package var diskFullShare = 0
    /// Age of the oldest unfinished write or fsync, in milliseconds.
    package var fsyncAge = 0
    package var slowWriteShare = 0
    package var starvedShare = 0
    /// The packet loss on the measured links; at most ``linkLimit`` of them.
    package var links: [Link] = []
    /// The percentage of the time in which replication from the node's primary made no progress.
    package var stalledShare = 0
    /// Whether the replica's primary refuses it, because the replica has keys that the primary has
    /// lost.
    package var hasPrimaryLostKeys = false
    /// The revision at which the replica's primary got its role; 0 if the node is not a replica.
    package var primarySince: Revision = 0
    /// Members that the node reaches only through another one; at most ``cutPeerLimit``.
    package var cutPeers: [NodeID] = []
    /// The lease that would outlast the node's recent stalls, in milliseconds; 0 if the cluster's
    /// shortest lease does.
    package var neededLease = 0
    /// Whether the node's last stall was only seconds ago.
    package var isStalling = false
    /// Empty unless the node is slow or locks clients out.
    package var clientSymptoms: ClientProblem.Symptoms = []

    package init() {}

    /// The node's measurement for this kind of fault, in the unit of ``Impairment/measured``. For
    /// packet loss it is that of the best link, because the loss on a worse link may be the fault
    /// of the peer.
    package subscript(cause: Impairment.Cause) -> Int {
        switch cause {
        case .primaryLostKeys: hasPrimaryLostKeys ? 100 : 0
        case .diskFull: diskFullShare
        case .fsyncOverdue: fsyncAge
        case .diskSlow: slowWriteShare
        case .cpuStarved: starvedShare
        case .packetLoss: links.map(\.loss).min() ?? 0
        case .outOfSync: stalledShare
        }
    }

    /// The packet loss to the peer in percent; 0 if the link is not measured.
    package func loss(to peer: NodeID) -> Int { links.first { $0.peer == peer }?.loss ?? 0 }
}
