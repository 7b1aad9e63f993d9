import APIDocuments
import Foundation
import TestKit
import Testing

@testable import emberctl

@Suite struct OutputTests {
    private func plain(_ lines: [StyledText]) -> [String] {
        lines.map { $0.rendered(inColor: false) }
    }

    @Test func `a hint names a node to drain, and never a shard`() {
        func hint(_ code: String, _ subject: String, override: String? = nil) -> String? {
            BlockerDocument(code: code, subject: subject, message: "", override: override).hint
        }
        #expect(hint("serves_slots", "node:abcd") == "run 'emberctl node drain abcd' first")
        #expect(hint("serves_slots", "shard:abcd") == nil)
        #expect(hint("has_replicas", "shard:abcd")?.contains("drain") == false)
        #expect(
            hint("loses_keys", "shard:abcd", override: "loses_keys")
                == "add '--override loses_keys' to accept the risk and proceed")
    }

    @Test func `a hint depends on the cause of a blocker, and not on its message`() {
        var blocker = BlockerDocument(
            code: "node_unreachable", subject: "address:a:1", message: "the TLS connection failed")
        #expect(blocker.hint?.hasPrefix("check that the node is running") == true)
        blocker.cause = "tls"
        #expect(blocker.hint == nil)
    }

    @Test func `a plan says when the node has not counted the connections`() {
        func warnings(steps count: Int, _ closed: ClosedConnectionsDocument?) -> [String] {
            let step = DryRunStepDocument(action: "delete_user", subject: "user:app", slots: [])
            var plan = DryRunDocument(
                steps: Array(repeating: step, count: count), blockers: [], warnings: [],
                based_on_revision: 1, closed_connections: closed)
            plan.warnIfUncounted()
            return plan.warnings
        }
        let none = ClosedConnectionsDocument(connection_count: 0, unreported_node_ids: [])
        #expect(warnings(steps: 1, nil).first?.contains("does not count the connections") == true)
        #expect(warnings(steps: 1, none).isEmpty)
        #expect(warnings(steps: 0, nil).isEmpty)
    }

    @Test func `a value cannot send escapes or forge a line`() {
        let hostile = "a\u{1B}[2J\r\n\u{9B}\u{202E}é"
        let text: StyledText = "zone \(hostile, .red)\n"
        let escaped = #"a\x1b[2J\x0d\x0a\x9b\u{202e}é"#
        #expect(text.rendered(inColor: false) == "zone \(escaped)\n")
        #expect(text.rendered(inColor: true) == "zone \u{1B}[31m\(escaped)\u{1B}[0m\n")
    }

    @Test func `columns are aligned, whatever their colour and script`() {
        var table = Table(["ZONE", "KEYS", "NOTE"], rightAligned: ["KEYS"])
        table.add([StyledText("東京都", .red), "7", ""])
        table.add(["", "12,345", "x"])
        #expect(plain(table.lines) == ["ZONE      KEYS  NOTE", "東京都       7", "        12,345  x"])
    }

    @Test func `JSON is indented, and its strings stay as they are`() {
        let compact = #"{"a":[],"b":[1,{"c":"x\",{:\\"}],"d":"\#u{9B}"}"#
        let expected = #"""
            {
              "a": [],
              "b": [
                1,
                {
                  "c": "x\",{:\\"
                }
              ],
              "d": "\u009b"
            }
            """#
        #expect(JSONText.indented(Array(compact.utf8)) == expected)
    }

    @Test func `the manual lists every exit code`() throws {
        let page = try Repository.text(of: "deploy/docs/emberctl.md")
        for status in ExitStatus.allCases {
            #expect(page.contains("| \(status.rawValue) | \(status.meaning) |"))
        }
    }

    @Test func `the advice after a cutover says how much of the pause is left`() {
        func advice(_ request: ImportRequestDocument, after seconds: Int64) -> [String] {
            let operation = OperationDocument(
                id: "1", kind: "import", state: "succeeded", phase: "", subject: "cluster",
                request: OperationRequestDocument(import: request), created_by: "",
                created_at: "", ended_at: "1970-01-01T00:01:00.000Z", revision: 1, blockers: [],
                is_cancellable: false)
            return plain(operation.adviceAfterCutOver(now: (60 + seconds) * 1_000))
        }
        let server = ImportRequestDocument(source: "old:6379")
        #expect(
            advice(server, after: 415) == [
                "The write pause on the source expires in 3m05s, at 1970-01-01T00:11:00.000Z.",
                "Before then, switch the clients to this cluster, and stop the source.",
            ])
        #expect(
            advice(server, after: 600) == [
                "The write pause on the source expired at 1970-01-01T00:11:00.000Z.",
                "Any writes that the source has accepted since then are not in this cluster.",
                "If no client has switched yet, delete the imported keys and import again.",
            ])
        let sentinel = ImportSentinelDocument(addresses: ["s1:26379"], name: "mymaster")
        #expect(
            advice(ImportRequestDocument(sentinel: sentinel), after: 1).last?
                .hasSuffix("stop the sentinels and then the source.") == true)
        #expect(advice(ImportRequestDocument(file: "dump.rdb"), after: 1).isEmpty)
    }

    @Test func `quantities are short`() {
        #expect(
            [0, 999, 1_000, -1_234_567].map { Format.count($0) } == [
                "0", "999", "1,000", "-1,234,567",
            ])
        #expect(
            [1_023, 1_536, 1_048_575].map { Format.bytes($0) } == ["1023 B", "1.5 KiB", "1.0 MiB"])
        let durations = [250, 42_000, 185_000, 3_600_000].map { Format.duration(.milliseconds($0)) }
        #expect(durations == ["250ms", "42s", "3m05s", "1h"])
        let ranges = [(0, 9), (20, 20), (30, 31)].map { SlotRangeDocument(start: $0.0, end: $0.1) }
        #expect(Format.slots(ranges, limit: 2) == "0-9,20,+1")
    }

    @Test func `the bar gives way to the details in a narrow terminal`() {
        let lines = [80, 36].map { ProgressBar.line("copying", 0.5, ["ETA 9s"], columns: $0) }
        #expect(
            plain(lines) == [
                "copying  [============>           ]  50%  ETA 9s",
                "copying  [=====>    ]  50%  ETA 9s",
            ])
    }
}
