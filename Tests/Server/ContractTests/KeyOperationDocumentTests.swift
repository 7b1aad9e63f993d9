import APIDocuments
import EmberCluster
import TestKit
import Testing

@Suite struct KeyOperationDocumentTests {
    @Test func `a cancelled operation does not become complete when slots are unassigned`() throws {
        let node = NodeID(high: 1, middle: 0, low: 0)
        var state = ClusterState(id: ClusterID(high: 1, middle: 0, low: 0))
        _ = state.apply(.form(founder: node, address: .none), at: 1)
        let shard = try #require(state.nodes[node]?.shard)
        let id = JobID(high: 1, low: 1)
        let request = KeyJobRequest(.count, matching: Array("*".utf8))
        let commands: [ClusterCommand] = [
            .assignSlots([SlotAssignment(shard: shard, slots: .all)]),
            .createJob(Job(id: id, kind: .keyJob(request), createdAt: 0, createdBy: "test")),
            .endJob(id, .cancelled, at: 1),
            .unassignSlots(.all, from: nil),
        ]
        for (index, command) in zip(Revision(2)..., commands) {
            _ = state.apply(command, at: index)
        }
        #expect(state.slots.assignedCount == 0)

        let record = try #require(state.jobRecords.keyJobs[id])
        let document = KeyOperationDocument(record, of: try #require(state.jobs[id]), in: state)
        #expect(document.slots_total == HashSlot.count)
        #expect(document.percent == 0)
    }
}
