import APIDocuments
import ArgumentParser
import Testing

@testable import emberctl

struct SpecTests {
    private static var present: SpecDocument {
        var spec = SpecDocument(shards: 3, replicas_per_shard: 1)
        spec.preferred_zones = ["a"]
        spec.repair_wait_ms = 5_000
        spec.balance = SpecBalanceDocument(measure: "memory", threshold_percent: 20)
        spec.modes = SpecModesDocument(shape: "advise", primaries: "off", load: "advise")
        return spec
    }

    @Test func `options change only the fields that they name`() throws {
        let options = try SpecOptions.parse(["--load", "auto", "--balance-window", "1m"])
        var expected = Self.present
        expected.modes?.load = "auto"
        expected.balance?.window_ms = 60_000
        #expect(try options.applied(to: Self.present) == expected)
    }

    @Test(arguments: ["", "none"])
    func `the number of shards and the zones can be taken back`(zones: String) throws {
        let options = try SpecOptions.parse(["--shards", "any", "--preferred-zones", zones])
        let spec = try options.applied(to: Self.present)
        #expect(spec.shards == nil)
        #expect(spec.preferred_zones == [])
        #expect(
            spec.changes(from: Self.present).map { $0.rendered(inColor: false) } == [
                "change shards from 3 to any", "change preferred-zones from a to none",
            ])
    }

    @Test func `a count of shards is a number or the word any`() {
        #expect(SpecOptions.ShardCount(argument: "5")?.count == 5)
        #expect(SpecOptions.ShardCount(argument: "five") == nil)
    }

    @Test func `the first spec needs the number of replicas`() throws {
        let options = try SpecOptions.parse(["--shards", "2"])
        #expect(throws: CommandError.self) { try options.applied(to: nil) }
    }
}
