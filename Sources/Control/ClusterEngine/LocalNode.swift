import EmberCluster
import RaftConsensus

/// The node and the process that this engine speaks for. It numbers their requests.
///
///     member ──beginAdoption──▶ adopting ──adopted──▶ member, under the new identity
struct LocalNode: Sendable {
    private(set) var identity: NodeIdentity
    private(set) var boot: Boot
    let place: BootPlace
    let address: NodeAddress
    /// Set from the decision to take another identity until the disk has recorded it.
    private(set) var isAdopting = false
    /// This process is about to end, and serves nothing any more.
    private(set) var hasLeft = false
    /// Drawn by each process, so that it differs from all others of this node.
    private let processNumber: UInt64
    /// Requests to other nodes and calls share their numbers. They begin somewhere else in each
    /// process: a late answer to an earlier process must not be taken for one to this one.
    private var lastRequestID: UInt64
    private var lastReadToken: UInt64 = 0

    init(
        _ stored: StoredIdentity, at place: BootPlace, address: NodeAddress,
        using random: inout SplitMix64
    ) {
        (identity, boot) = (stored.identity, stored.boot)
        self.place = place
        self.address = address
        // Short enough to be sent in seven bytes, and counted up from for ever.
        processNumber = random.next() >> 16
        lastRequestID = processNumber
    }

    var id: NodeID { identity.node }
    var cluster: ClusterID { identity.cluster }
    var raftID: RaftID { identity.raftID }

    var proposalClient: ProposalClient {
        ProposalClient(member: raftID.rawValue, process: processNumber)
    }

    /// The content of the identity file, with this process recorded in it.
    func stored(at level: FeatureLevel?) -> StoredIdentity {
        StoredIdentity(identity: identity, boot: boot, place: place, level: level)
    }

    /// - Parameter boot: The new boot of this process; nil keeps the present one.
    /// - Returns: The record that must be durable before ``adopted(_:)``.
    mutating func beginAdoption(of identity: NodeIdentity, as boot: Boot?) -> StoredIdentity {
        isAdopting = true
        return StoredIdentity(identity: identity, boot: boot ?? self.boot, place: place)
    }

    mutating func adopted(_ stored: StoredIdentity) {
        (identity, boot, isAdopting) = (stored.identity, stored.boot, false)
    }

    mutating func leave() { hasLeft = true }

    mutating func nextRequestID() -> UInt64 {
        lastRequestID += 1
        return lastRequestID
    }

    mutating func nextReadToken() -> ReadToken {
        lastReadToken += 1
        return ReadToken(lastReadToken)
    }
}
