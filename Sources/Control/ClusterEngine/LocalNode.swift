import EmberCluster
import RaftConsensus

/// The identity of the node and the process in which this engine runs. It also numbers their
/// requests.
///
///     member ───────────────beginAdoption──────────────▶ adopting ──adopted──▶ member, under
///        └─beginReadmission─▶ awaiting readmission ──────────▲                 the new identity
struct LocalNode: Sendable {
    private(set) var identity: NodeIdentity
    private(set) var boot: Boot
    let place: BootPlace
    let address: NodeAddress
    /// The feature level in the identity file.
    private(set) var level: FeatureLevel?
    /// The access settings and the status report that this node gives to its peers. Both are set
    /// from outside the engine.
    var posture = AccessPosture.open
    var report = NodeReport()
    /// Set while this node waits to be readmitted because its disk is outdated or incomplete; see
    /// `ClusterEngine+Readmission`. `nonce` identifies the log entry that readmits it. `lastBoot`
    /// is the latest process of this node that others have seen.
    private(set) var readmission: (nonce: UInt64, lastBoot: Boot)?
    /// This node's part in the recovery of a lost quorum.
    var survivor: Survivor
    /// Set from the decision to take another identity until the disk has recorded it.
    private(set) var isAdopting = false
    /// This process is about to end, and serves nothing any more.
    private(set) var hasLeft = false
    /// A random number that distinguishes this process from all others of this node.
    private let processNumber: UInt64
    /// The last number given to a call or to a request to another node. Each process starts at a
    /// random number, so that a late answer to an earlier process is not taken for an answer to
    /// this one.
    private var lastRequestID: UInt64
    private var lastReadToken: UInt64 = 0

    init(
        _ stored: StoredIdentity, at place: BootPlace, address: NodeAddress,
        using random: inout SplitMix64
    ) {
        identity = stored.identity
        boot = stored.boot
        level = stored.level
        survivor = Survivor(promise: stored.promise)
        self.place = place
        self.address = address
        // 48 bits fit into seven bytes on the wire, and leave room to count up without overflow.
        processNumber = random.next() >> 16
        lastRequestID = processNumber
    }

    var id: NodeID { identity.node }
    var cluster: ClusterID { identity.cluster }
    var raftID: RaftID { identity.raftID }
    var awaitsReadmission: Bool { readmission != nil }

    var proposalClient: ProposalClient {
        ProposalClient(member: raftID.rawValue, process: processNumber)
    }

    /// The content of the identity file, with this process recorded in it.
    var stored: StoredIdentity {
        var stored = StoredIdentity(identity: identity, boot: boot, place: place, level: level)
        stored.promise = survivor.promise
        return stored
    }

    mutating func record(_ level: FeatureLevel) { self.level = level }

    /// - Parameter boot: A process of this node that others may know.
    mutating func beginReadmission(after boot: Boot, using random: inout SplitMix64) {
        readmission =
            readmission.map { ($0.nonce, max($0.lastBoot, boot)) } ?? (random.next(), boot)
    }

    /// - Parameter boot: The new boot of this process; nil keeps the present one.
    /// - Returns: The record that must be durable before ``adopted(_:)``.
    mutating func beginAdoption(of identity: NodeIdentity, as boot: Boot?) -> StoredIdentity {
        isAdopting = true
        return StoredIdentity(identity: identity, boot: boot ?? self.boot, place: place)
    }

    mutating func adopted(_ stored: StoredIdentity) {
        identity = stored.identity
        boot = stored.boot
        level = stored.level
        readmission = nil
        survivor = Survivor(promise: nil)
        isAdopting = false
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
