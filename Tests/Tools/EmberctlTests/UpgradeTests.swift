import APIDocuments
import Testing

@testable import emberctl

struct UpgradeTests {
    @Test func `the operator is told when the level can be raised`() {
        let status = FeatureLevelDocument(
            level: 3, release: "0.3.0", next_level: 4, next_release: "0.4.0", held_back_by: [])
        let lines = status.lines { $0 }
        let text = lines.map { $0.rendered(inColor: false) }.joined(separator: " ")
        #expect(text.contains("emberctl upgrade finalize"))
    }

    @Test func `the nodes that hold a level back are listed with the reason`() {
        let status = FeatureLevelDocument(
            level: 3, release: "0.3.0", next_level: 4, next_release: "0.4.0",
            held_back_by: [
                MemberLevelDocument(node_id: "aaaaaaaa11", level: 3),
                MemberLevelDocument(node_id: "bbbbbbbb22", level: nil),
            ])
        let lines = status.lines { "host-\($0.prefix(1)):6379" }
        #expect(
            lines.map { $0.rendered(inColor: false) } == [
                "The feature level is 3 (release 0.3.0).",
                "These nodes block the upgrade to level 4 (release 0.4.0):", "",
                "NODE      ADDRESS      SUPPORTS",
                "aaaaaaaa  host-a:6379  level 3",
                "bbbbbbbb  host-b:6379  no response",
            ])
    }
}
