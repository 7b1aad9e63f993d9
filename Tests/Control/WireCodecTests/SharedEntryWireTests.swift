import EmberCluster
import Testing
import WireCodec

/// Batches, and admissions with a profile.
@Suite struct SharedEntryWireTests {
    private let node = NodeID(high: 1, middle: 2, low: 3)
    private let cluster = ClusterID(high: 4, middle: 5, low: 6)
    private let address = NodeAddress(host: "h", respPort: 1, httpPort: 2, busPort: 3)

    private func stamped(_ change: ClusterCommand, _ sequence: UInt64) -> ClusterCommand {
        let client = ProposalClient(member: 1, process: 1)
        let stamp = ProposalStamp(client: client, sequence: sequence, answeredBelow: 0, since: 0)
        return .once(stamp, change)
    }

    private var admission: NodeAdmission {
        var profile = NodeProfile(boot: Boot(epoch: 2, nonce: 9), place: BootPlace(rawValue: 7))
        profile.zone = "a"
        profile.hostLabel = "rack"
        profile.tls = TLSPorts(resp: 6_380, http: 443)
        var admission = NodeAdmission(id: node, address: address, slots: SlotSet(), nonce: 8)
        admission.profile = profile
        return admission
    }

    @Test func `both come back, and need level 8`() throws {
        let batch = ClusterCommand.batch((1...3).map { stamped(.arriveNode(node, nonce: $0), $0) })
        for entry in [batch, .admitNode(admission)] {
            #expect(try ClusterCommand(wireBytes: entry.wireBytes) == entry)
            #expect(entry.level == .eighth)
        }
    }

    @Test func `the profile stands at the end of a request, which older nodes do not read`() throws
    {
        var plain = admission
        plain.profile = nil
        let request = BusRequest.join(admission, into: cluster)
        #expect(request.wireBytes.starts(with: BusRequest.join(plain, into: cluster).wireBytes))
        #expect(try BusRequest(wireBytes: request.wireBytes) == request)
    }

    @Test func `only a log that says so shares entries, also after a snapshot`() throws {
        for shares in [false, true] {
            let founding = ClusterCommand.found(
                founder: node, address: address, at: .eighth, lease: .seconds(2),
                sharesEntries: shares)
            let old = ClusterCommand.found(founder: node, address: address, at: .seventh)
            for entries in [
                [founding], [old, .raiseLevel(.eighth, seen: 1, sharesEntries: shares)],
            ] {
                var state = ClusterState(id: cluster)
                for (entry, index) in zip(entries, Revision(1)...) {
                    _ = state.apply(try ClusterCommand(wireBytes: entry.wireBytes), at: index)
                }
                #expect(
                    try ClusterState(wireBytes: state.wireBytes).formation.sharesEntries == shares)
            }
        }
    }

    @Test func `a batch inside another command is unreadable`() {
        for entry in [stamped(.batch([]), 1), .batch([.batch([])])] {
            #expect(throws: WireError.self) { try ClusterCommand(wireBytes: entry.wireBytes) }
        }
    }

    @Test func `a batch applies each part once, and takes no admission`() {
        var state = ClusterState(id: cluster)
        let founder = NodeID(high: 7, middle: 7, low: 7)
        _ = state.apply(.found(founder: founder, address: .none, at: .eighth), at: 1)
        _ = state.apply(.batch([stamped(.admitNode(admission), 1)]), at: 2)
        #expect(state.nodes[node] == nil)
        #expect(state.apply(.admitNode(admission), at: 3) == .changed)
        #expect(state.nodes[node]?.hostLabel == "rack")
        let shard = state.nodes[founder]!.shard
        let early = stamped(.replicate(node, shard, expecting: nil), 2)
        let arrival = stamped(.arriveNode(node, nonce: 8), 3)
        #expect(state.apply(.batch([early, arrival, early]), at: 4) == .changed)
        #expect(state.role(of: node) == .primary, "the repeat has the first refusal")
        #expect(state.outcome(ofPart: arrival, at: 4) == .changed)
    }
}
