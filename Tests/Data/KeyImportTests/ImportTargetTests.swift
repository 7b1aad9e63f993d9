import EmberCluster
import Testing

@testable import KeyImport

/// Keys of 800 bytes come to a primary that has a limit of 1,000.
@Suite struct ImportTargetTests {
    private static let slot = keySlot("k")

    private func shortage(
        _ policy: String, used: Int, isUpload: Bool = false, hasDatabases: Bool = false,
        _ terms: ImportTerms = ImportTerms()
    ) -> MemoryShortage? {
        let target = ImportTarget(
            ImportAddress(host: "h", port: 1), keyCount: used == 0 ? 0 : 1,
            info: "maxmemory:1000\r\nused_memory:\(used)\r\nmaxmemory_policy:\(policy)")
        var survey = ImportSurvey(sources: [])
        survey.byteCounts[Self.slot.index] = 800
        return target.shortage(
            in: [Self.slot], of: survey, isUpload: isUpload, hasDatabases: hasDatabases, terms)
    }

    @Test func `without eviction, only keys of the same slot can make room`() {
        var terms = ImportTerms()
        #expect(shortage("noeviction", used: 200, terms) == nil)
        #expect(shortage("noeviction", used: 201, terms)?.outcome == .refuses)
        terms.memory[Self.slot] = 201
        #expect(shortage("noeviction", used: 201, terms)?.outcome == .mayRefuse)
    }

    @Test(arguments: ["allkeys-lru", "volatile-ttl"])
    func `a cache with other keys needs room for all, and a margin`(policy: String) {
        var terms = ImportTerms()
        terms.memory[Self.slot] = 101
        #expect(shortage(policy, used: 100, terms) == nil)
        #expect(shortage(policy, used: 101, terms)?.outcome == .evictsOthers)
    }

    @Test func `the margin of an upload covers an estimate that is a quarter too low`() {
        let larger = ImportTerms(planned: ["maxmemory": "1100"])
        #expect(shortage("allkeys-lru", used: 34, isUpload: true, larger) == nil)
        #expect(shortage("allkeys-lru", used: 35, isUpload: true, larger)?.outcome == .evictsOthers)
    }

    @Test(arguments: [false, true])
    func `only a cluster with slots is advised to add shards`(hasDatabases: Bool) throws {
        let found = try #require(shortage("noeviction", used: 900, hasDatabases: hasDatabases))
        #expect(found.description.hasSuffix(hasDatabases ? "raise that limit" : "or add shards"))
    }

    @Test func `the keys of an earlier run are not those of others`() {
        var terms = ImportTerms()
        terms.memory[Self.slot] = 700
        terms.otherSlots = SlotSet()
        #expect(shortage("allkeys-lru", used: 700, terms) == nil)
    }

    @Test func `the limit and the policy are those that will hold`() throws {
        let lower = ImportTerms(planned: ["maxmemory": "700", "maxmemory-policy": "allkeys-lfu"])
        let found = try #require(shortage("noeviction", used: 0, lower))
        #expect(found.outcome == .evictsImported)
        #expect(found.description.contains("the cluster's maxmemory is 700: with allkeys-lfu"))
        #expect(shortage("noeviction", used: 900, ImportTerms(planned: ["maxmemory": "0"])) == nil)
        let own = try #require(shortage("noeviction", used: 900))
        #expect(own.description.contains("its --max-memory is 1000"))
    }
}
