import EmberCluster
import TestKit
import Testing

/// Which keys of a slot count (see "Shards, epochs, slots" in EmberCluster/DESIGN.md).
@Suite struct SlotGenerationTests {
    private func free(_ slots: SlotSet, from number: Int, in journal: inout Journal) {
        journal.expectChange(.unassignSlots(slots, from: nil))
        journal.expectChange(.releaseSlots(shard(number), upTo: journal.index))
    }

    @Test func `a slot that comes back to its shard keeps its generation`() {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 9), to: 1)
        let first = journal.index
        #expect(journal.state.generations[slot(5)] == first)
        free(slots(5, 5), from: 1, in: &journal)
        #expect(journal.state.generations[slot(5)] == first)
        #expect(journal.state.generations.holder(of: slot(5)) == shard(1))
        _ = journal.assign(slots(5, 5), to: 1)
        #expect(journal.state.generations[slot(5)] == first)
    }

    @Test func `a slot that another shard had in between has a new one`() {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 9), to: 1)
        let first = journal.index
        free(slots(5, 5), from: 1, in: &journal)
        _ = journal.assign(slots(5, 5), to: 2)
        let second = journal.index
        #expect(journal.state.generations[slot(5)] == second)
        free(slots(5, 5), from: 2, in: &journal)
        _ = journal.assign(slots(5, 5), to: 1)
        #expect(journal.state.generations[slot(5)] == journal.index)
        #expect(journal.state.generations[slot(4)] == first)
    }

    @Test func `slots that a node brings along have the generation of its admission`() {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 9), to: 2)
        free(slots(0, 9), from: 2, in: &journal)
        journal.expectChange(.removeNode(node(2)))
        #expect(journal.state.generations.holder(of: slot(0)) == nil)
        journal.expectChange(
            .addNode(
                NodeAdmission(id: node(2), address: address(2), slots: slots(0, 4), nonce: 9)))
        #expect(journal.state.generations[slot(0)] == journal.index)
        // The others were of a shard that is gone: its successor of the same name begins anew.
        _ = journal.assign(slots(5, 9), to: 2)
        #expect(journal.state.generations[slot(5)] == journal.index)
    }
}
