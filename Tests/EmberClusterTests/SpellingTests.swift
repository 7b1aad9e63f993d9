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

    @Test(arguments: [
        ("4gb", 4 << 30), ("4GB", 4 << 30), ("2k", 2_000), ("17", 17), ("gb", nil), ("-1", nil),
        ("9223372036854775807kb", nil),
    ])
    func `a number of bytes may have a unit of Redis`(text: String, count: Int?) {
        #expect(Int(byteCount: text) == count)
        #expect(Int(sizeOption: text) == count)
    }

    @Test func `only options accept units that Redis lacks`() {
        #expect(Int(sizeOption: "2MiB") == 2_097_152)
        #expect(Int(byteCount: "2MiB") == nil)
    }
}
