import ArchiveKit
import EmberCluster
import KeyArchive
import Testing
import WireCodec

@Suite struct RestorePolicyTests {
    @Test(arguments: [false, true], [false, true])
    func `only a new and empty cluster gets the users by default`(isForeign: Bool, isEmpty: Bool) {
        let parts = RestorePolicy().parts(by: .slots, isForeign: isForeign, isEmpty: isEmpty)
        #expect(parts == (isForeign && isEmpty ? RestoredPart.allCases : []))
    }

    @Test(arguments: [false, true])
    func `a cluster with a restricted default user has protected its keys`(isRestricted: Bool)
        throws
    {
        var anybody = User.unrestricted(User.defaultName, isEnabled: true)
        if isRestricted { anybody.role = nil }
        var state = TopologyLog.formed.state
        state.access.revision = 1
        state.access.users = OrderedTable([anybody])
        let saved = SavedState(bytes: state.wireBytes, wasClosed: false)
        #expect(try saved.wasProtected() == isRestricted)
    }

    @Test func `a sharded cluster takes one of the numbered databases only if it is named`() throws
    {
        var policy = RestorePolicy()
        #expect(throws: ClusterError.self) { try policy.mapping(from: .databases, to: .slots) }
        #expect(try policy.mapping(from: .databases, to: .databases).database == nil)
        #expect(try policy.mapping(from: .slots, to: .databases).database == .zero)
        policy.database = .zero
        #expect(try policy.mapping(from: .databases, to: .slots).database == .zero)
    }

    @Test func `a filter turns the default off, and an option overrides it`() {
        func parts(_ change: (inout RestorePolicy) -> Void) -> [RestoredPart] {
            var policy = RestorePolicy()
            change(&policy)
            let mapping = KeyMapping(from: .slots, to: .databases, database: policy.database)
            return policy.parts(by: mapping, isForeign: true, isEmpty: true)
        }
        #expect(parts { $0.pattern = [1] } == [])
        #expect(parts { $0.slots = SlotSet(keySlot("a")) } == [])
        #expect(parts { $0.onConflict = .keep } == [])
        #expect(parts { $0.database = .zero } == [])
        #expect(parts { $0.skipped = [.users] } == [.functions, .settings])
        let added = parts {
            $0.pattern = [1]
            $0.added = [.users]
        }
        #expect(added == [.users])
    }
}
