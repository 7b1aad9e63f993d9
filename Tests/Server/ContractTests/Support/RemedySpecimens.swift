import ClusterService
import EmberCluster

extension Remedy {
    /// Text that a shell, a URL or JSON would misread unless it is quoted.
    static let awkward = "it's \"a\" $(id) `b` {c,d} [e] \\ &?#%20 é '\u{301}"

    /// Every case at least once, about the objects of a ``Provocation``.
    static let specimens = Array(sequence(first: Remedy.addNode, next: \.next)) + variants

    private static let nodes = StubCluster.nodeIDs
    private static let shards = StubCluster.shardIDs
    private static let slots = SlotSet([SlotRange("3-7"), SlotRange("9")].compactMap(\.self))

    private static let variants: [Remedy] = [
        .replicate(nil, primary: nodes[1]), .failOver(shards[0], .graceful),
        .failOver(shards[0], .forced), .setLease(.seconds(20), isMaximum: true),
        .restore(at: StubCluster.created, Database(3)),
        .dismiss(finding: "keys_flushed:flush:12"),
    ]

    /// The specimens form a chain, so that a new case does not compile until it has a link.
    private var next: Remedy? {
        let nodes = Self.nodes
        let shards = Self.shards
        return switch self {
        case .addNode: .removeNode(nodes[3])
        case .removeNode: .replicate(nodes[3], primary: nodes[1])
        case .replicate: .drain(nodes[1])
        case .drain: .markLeaving(nodes[3])
        case .markLeaving: .allowPromotion(nodes[3])
        case .allowPromotion: .failOver(shards[0], .unsafe, to: nodes[3])
        case .failOver: .acknowledgeFailover(Exchanges.job)
        case .acknowledgeFailover: .cancelOperation(Exchanges.job)
        case .cancelOperation: .bootstrap(addresses: ["db-1.test:6379", "[::1]:6380"])
        case .bootstrap: .assignSlots(Self.slots, to: shards[1])
        case .assignSlots: .moveSlot(Self.slots.ranges[0].start, to: shards[1])
        case .moveSlot: .rebalanceByMemory
        case .rebalanceByMemory: .applyPlan
        case .applyPlan: .enableFailover
        case .enableFailover: .writeWithoutReplicas
        case .writeWithoutReplicas: .setLease(.milliseconds(1_250), isMaximum: false)
        case .setLease: .resumeFailover
        case .resumeFailover: .resumeAutopilot
        case .resumeAutopilot: .backUp
        case .backUp: .testArchive
        case .testArchive: .resetArchive
        case .resetArchive: .restore(at: StubCluster.created, nil)
        case .restore: .recoverShard(shards[1])
        case .recoverShard: .dismiss(finding: "write_loss:loss:\(Self.awkward)")
        case .dismiss: .cancelJoin(nodes[0])
        case .cancelJoin: .deleteSetAside(id: Self.awkward, on: nodes[0])
        case .deleteSetAside: .showStatus
        case .showStatus: .showTopology
        case .showTopology: .showUsage
        case .showUsage: .showLatency
        case .showLatency: .showConfig
        case .showConfig: .showRaft
        case .showRaft: .showFeatureLevel
        case .showFeatureLevel: .showSpec
        case .showSpec: .showPlan
        case .showPlan: .showArchive
        case .showArchive: .showOperation(Exchanges.job)
        case .showOperation: .showMaintenance(Exchanges.job)
        case .showMaintenance: .showReplication(shards[0])
        case .showReplication: .showCandidates(shards[0])
        case .showCandidates: .showChecks(of: nodes[1])
        case .showChecks: .listNodes
        case .listNodes: .listBackups
        case .listBackups: .listSchedules
        case .listSchedules: .listFlushes
        case .listFlushes: .listClients(of: nodes[0])
        case .listClients: .listUnformed(seenBy: nodes[0])
        case .listUnformed: .lengthenLease
        case .lengthenLease: .synchronizeClock
        case .synchronizeClock: .replaceCertificate
        case .replaceCertificate: .requireCredentials
        case .requireCredentials: .exportSetAside(id: Self.awkward)
        case .exportSetAside: nil
        }
    }
}
