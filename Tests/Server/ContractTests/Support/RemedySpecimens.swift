import ClusterService
import EmberCluster

extension Remedy {
    /// Text that a shell, a URL or JSON would misread unless it is quoted.
    static let awkward = "it's \"a\" $(id) `b` {c,d} [e] \\ &?#%20 é '\u{301}"

    private static let nodes = StubCluster.nodeIDs
    private static let shards = StubCluster.shardIDs
    private static let slots = SlotSet([SlotRange("3-7"), SlotRange("9")].compactMap(\.self))

    /// Every case at least once, about the objects of a ``Provocation``.
    static let specimens: [Remedy] = [
        .addNode,
        .removeNode(nodes[3]),
        .replicate(nodes[3], primary: nodes[1]),
        .drain(nodes[1]),
        .markLeaving(nodes[3]),
        .allowPromotion(nodes[3]),
        .failOver(shards[0], .unsafe, to: nodes[3]),
        .acknowledgeFailover(Exchanges.job),
        .cancelOperation(Exchanges.job),
        .bootstrap(addresses: ["db-1.test:6379", "[::1]:6380"]),
        .assignSlots(slots, to: shards[1]),
        .moveSlot(slots.ranges[0].start, to: shards[1]),
        .rebalanceByMemory,
        .applyPlan,
        .enableFailover,
        .writeWithoutReplicas,
        .setLease(.milliseconds(1_250), isMaximum: false),
        .resumeFailover,
        .resumeAutopilot,
        .backUp,
        .testArchive,
        .resetArchive,
        .restore(at: StubCluster.created, nil),
        .recoverShard(shards[1]),
        .dismiss(finding: "write_loss:loss:\(awkward)"),
        .cancelJoin(nodes[0]),
        .deleteSetAside(id: awkward, on: nodes[0]),
        .showStatus,
        .showTopology,
        .showUsage,
        .showLatency,
        .showConfig,
        .showRaft,
        .showFeatureLevel,
        .showSpec,
        .showPlan,
        .showArchive,
        .showOperation(Exchanges.job),
        .showMaintenance(Exchanges.job),
        .showReplication(shards[0]),
        .showCandidates(shards[0]),
        .showChecks(of: nodes[1]),
        .listNodes,
        .listBackups,
        .listSchedules,
        .listFlushes,
        .listClients(of: nodes[0]),
        .listUnformed(seenBy: nodes[0]),
        .synchronizeClock,
        .replaceCertificate,
        .requireCredentials,
        .exportSetAside(id: awkward),
        .replicate(nil, primary: nodes[1]),
        .failOver(shards[0], .graceful),
        .failOver(shards[0], .forced),
        .setLease(.seconds(20), isMaximum: true),
        .restore(at: StubCluster.created, Database(3)),
        .dismiss(finding: "keys_flushed:flush:12"),
    ]
}
