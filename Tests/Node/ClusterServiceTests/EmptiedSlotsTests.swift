import ClusterEngine
import ClusterService
import EmberCluster
import Testing
import WireCodec

/// The finding `slots_emptied`, and the state behind it.
@Suite struct EmptiedSlotsTests {
    private static let day: Int64 = 86_400_000
    /// As text, these slots are twice as long as an audit record.
    private static let scattered = SlotSet(
        stride(from: 1_000, to: 2_000, by: 10).compactMap { SlotRange("\($0)"[...]) })

    private var draft = ViewDraft.one

    init() {
        draft.apply(.raiseLevel(.eighth, seen: draft.applied))
        draft.apply(.archive(.claim(writer: 1)))
    }

    private func messages(at time: Int64) -> [String] {
        let view = draft.view
        return FindingRules(view, ClusterSummary(view), wallTime: time).findings(.slotsEmptied)
            .map(\.evidence)
    }

    private mutating func record(_ slots: SlotSet, as id: UInt64) {
        draft.apply(.archive(.recordEmptied(EmptiedSlots(id: id, slots: slots, at: Int64(id)))))
    }

    @Test mutating func `the finding names all slots, also after a snapshot and a month`() throws {
        record(Self.scattered, as: 7)
        draft.state = try ClusterState(wireBytes: draft.state.wireBytes)
        let found = messages(at: 30 * Self.day)
        #expect(found.count == 1 && found[0].hasPrefix("slots \(Self.scattered) were"))
        record(SlotSet(), as: 7)
        #expect(draft.state.emptiedSlots.isEmpty && messages(at: 7).isEmpty)
    }

    @Test mutating func `losses beyond the limit join the oldest`() {
        for id in 1...UInt64(EmptiedSlots.countLimit) { record(Self.scattered, as: id) }
        record(.all, as: 1_000)
        #expect(draft.state.emptiedSlots.count == EmptiedSlots.countLimit)
        #expect(draft.state.emptiedSlots[UInt64(1)]?.slots == .all)
    }

    @Test func `the entry needs level 8, and survives its encoding`() throws {
        let loss = EmptiedSlots(id: 7, slots: Self.scattered, at: 9)
        let command = ClusterCommand.archive(.recordEmptied(loss))
        #expect(command.level == .eighth)
        #expect(try ClusterCommand(wireBytes: command.wireBytes) == command)
    }

    @Test mutating func `an audit record that was cut counts for all later slots`() {
        let record = AuditRecord(
            .change, at: 9, on: draft.view.selfID, user: "admin", address: "10.0.0.9:4000",
            action: "assignSlots", reason: "", subject: "", detail: "empty_slots \(Self.scattered)")
        draft.apply(.audit([record]))
        let found = messages(at: 9)
        #expect(found.count == 1 && found[0].split(separator: " ").contains("1470-16383"))
    }
}
