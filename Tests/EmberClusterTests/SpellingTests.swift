import EmberCluster
import Testing

@Suite struct SpellingTests {
    private let names = ["status", "slots", "maxmemory", "maxmemory-policy", "node"]

    @Test(arguments: [
        ("stauts", "status"), ("slot", "slots"), ("max-memory", "maxmemory"), ("ndoe", "node"),
        ("MAX_MEMORY_POLICY", "maxmemory-policy"), ("apply", nil), ("", nil),
    ])
    func `a mistyped name has a guess only if one is close`(typed: String, meant: String?) {
        #expect(names.closest(to: typed) == meant)
    }
}
