import APIDocuments
import ArgumentParser
import Testing

@testable import emberctl

struct SpecTests {
    private func body(_ arguments: String...) throws -> String {
        let request = try APIRequest("PATCH", "/", json: SpecOptions.parse(arguments).document)
        return String(decoding: request.body ?? [], as: UTF8.self)
    }

    @Test func `options send only the fields that they name`() throws {
        #expect(
            try body("--load", "auto", "--balance-window", "1m")
                == #"{"balance":{"window_ms":60000},"modes":{"load":"auto"}}"#)
    }

    @Test(arguments: ["", "none"])
    func `the number of shards and the zones can be taken back`(zones: String) throws {
        let sent = try body("--shards", "any", "--preferred-zones", zones)
        #expect(sent.hasPrefix(#"{"shards":null,"preferred_zones":[],"#))
    }

    @Test(arguments: [
        ("shards", "3", "null", "shards from 3 to any"),
        ("preferred_zones", "a", "", "preferred-zones from a to none"),
        ("repair_wait_ms", "3600000", "7200000", "repair-wait from 1h to 2h"),
        ("hold_ms", "86400000", "88200000", "hold from 1d to 1d30m"),
        ("balance.measure", "cpu", "memory", "balance-by from cpu to memory"),
        ("balance.threshold_percent", "10", "20", "balance-threshold from 10% to 20%"),
        ("modes.shape", "off", "auto", "shape from off to auto"),
    ])
    func `a changed field reads like its option`(
        name: String, old: String, new: String, text: String
    ) {
        let change = FieldChangeDocument(name: name, old_value: old, new_value: new)
        #expect(change.line.rendered(inColor: false) == "change \(text)")
    }

    @Test func `a count of shards is a number or the word any`() {
        #expect(SpecOptions.ShardCount(argument: "5")?.count == 5)
        #expect(SpecOptions.ShardCount(argument: "five") == nil)
    }
}
