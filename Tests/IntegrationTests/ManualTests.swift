import Foundation
import TestKit
import Testing

/// What can be checked of the manual without a node, and the rules by which its pages are run.
@Suite struct ManualTests {
    @Test func `no page has a fault, and few blocks are exempt`() throws {
        for path in try Manual.pages() {
            let page = try Manual.read(path)
            #expect(page.faults == [], "\(path)")
        }
        let skipped = try Manual.pages().flatMap { try Manual.read($0).skipped }
        #expect(skipped.count <= 3, "\(skipped)")
    }

    @Test func `a script that runs a page runs all of its blocks`() throws {
        for path in try Manual.pages() {
            let page = try Manual.read(path)
            guard let runner = page.runner else { continue }
            let script = try runner.split(separator: " ")
                .map { try Repository.text(of: String($0)) }.joined(separator: "\n")
            let namesPage = script.contains(path)
            let omitted = page.headings(notFollowedBy: script)
            let linesWithOutput = page.steps.filter { $0.shown != nil }.map(\.line)
            #expect(namesPage, "\(runner) does not read \(path)")
            #expect(omitted == [], "\(runner) leaves out commands of \(path)")
            #expect(linesWithOutput == [], "\(path) shows output that \(runner) does not compare")
        }
    }

    @Test func `a heading that a script only mentions is not followed`() {
        let page = ManualPage("## 1. Back up\n```sh\nls\n```\n## Grow\n```sh\nls\n```")
        let script = "    follow $page '1. Back up' 1 2\n    # follow Grow\n"
        #expect(page.headings(notFollowedBy: script) == ["Grow"])
    }

    @Test func `every link leads to a file, and to its heading`() throws {
        let root = URL(fileURLWithPath: Repository.root)
        for path in try Manual.pages() + Manual.markdown(in: ".github") {
            let source = root.appendingPathComponent(path)
            for link in try Manual.read(path).links {
                let parts = link.components(separatedBy: "#")
                let target =
                    parts[0].isEmpty
                    ? source
                    : source.deletingLastPathComponent().appendingPathComponent(parts[0])
                let exists = FileManager.default.fileExists(atPath: target.path)
                #expect(exists, "\(path): \(link)")
                guard exists, parts.count > 1 else { continue }
                let page = try ManualPage(String(contentsOf: target, encoding: .utf8))
                #expect(page.anchors.contains(parts[1]), "\(path): \(link)")
            }
        }
    }

    @Test func `the index names every page of the manual`() throws {
        let named = try Manual.read("deploy/docs/README.md").links.map { "deploy/docs/" + $0 }
        let pages = try Manual.pages().filter { $0.hasPrefix("deploy/docs/") }
        let unnamed = Set(pages).subtracting(named)
        #expect(unnamed == ["deploy/docs/README.md"])
    }

    @Test func `a block is run, or has a reason, or is a fault`() {
        let page = ManualPage(
            """
            ## The `--port`: a [link](a.md#b)
            <!-- test: grep 'a' b -->
            ```sh
            curl 10.0.0.2:8002 # 7001, 17001, 70010, 8000
            ```
            <!-- not run: it needs root -->
            ```sh
            reboot
            ```
            ```bash
            ls
            ```

                ls
            """)
        #expect(
            page.script(base: 12_000) == #"""
                printf '\n@line 2\n'
                eval 'grep '\''a'\'' b'
                printf '\n@line 3\n'
                curl 127.0.0.2:13001 # 12000, 17001, 70010, 8000

                """#)
        #expect(page.skipped == ["it needs root"])
        #expect(page.faults.map { String($0.prefix(7)) } == ["line 10", "line 14"])
        #expect(page.links == ["a.md#b"])
        #expect(page.anchors.map { String($0.prefix(14)) } == ["the---port-a-l"])
    }

    @Test func `only a condition is repeated`() {
        let page = ManualPage("<!-- test: a -->\n<!-- until: b -->")
        #expect(page.steps.map(\.script) == ["eval 'a'", "eventually 'b'"])
    }

    @Test func `a number must be the one that the page shows`() {
        #expect(accepts(#"{"lost_bytes":0}"#, shown: #"{"lost_bytes":0}"#))
        #expect(!accepts(#"{"lost_bytes":4096}"#, shown: #"{"lost_bytes":0}"#))
        #expect(!accepts("1", shown: "1000"))
        #expect(!accepts("1000", shown: "1"))
        #expect(!accepts("16777216", shown: "33554432"))
    }

    @Test func `a port must be that of the same node`() {
        #expect(accepts("127.0.0.1:12002", shown: "127.0.0.1:7003"))
        #expect(!accepts("127.0.0.1:12001", shown: "127.0.0.1:7003"))
    }

    @Test func `only the marked number may vary`() {
        let shown = "1,000 keys, p99=24.9"
        #expect(accepts("1,000 keys, p99=7", shown: shown, varies: "p99=24.9"))
        #expect(!accepts("964 keys, p99=7", shown: shown, varies: "p99=24.9"))
        #expect(!accepts("1,000 keys, p50=7", shown: shown, varies: "p99=24.9"))
        #expect(!accepts("1,000 keys, p99=none", shown: shown, varies: "p99=24.9"))
    }

    @Test(arguments: ["7", "5", "keys"])
    func `a mark that is outdated, ambiguous or without a number is a fault`(fragment: String) {
        #expect(Self.page(showing: "5 of 5 keys", varies: fragment).faults.count == 1)
    }

    @Test func `other ids and times pass, and other words or a refusal do not`() {
        let shown = "01a2b03c…  succeeded 2026-12-26T12:06:36.005Z\n…"
        let printed = "12345678 succeeded 2027-01-02T03:04:05.678Z"
        #expect(accepts("more\n\(printed)", shown: shown))
        #expect(!accepts(printed.replacing("succeeded", with: "failed"), shown: shown))
        #expect(!accepts("\(printed)\n@refused 404", shown: shown))
    }

    @Test func `lines must come in order, and as often as they are shown`() {
        #expect(!accepts("2\n1", shown: "1\n2"))
        #expect(!accepts("401\n200", shown: "401\n401"))
    }

    @Test func `all blocks that differ are reported, and so is an early end`() {
        let page = ManualPage(String(repeating: "```sh\nls\n```\n```text\n5\n```\n", count: 3))
        let reports = page.differences(from: "\n@line 1\n6\n\n@line 7\n8\n", base: 12_000)
        #expect(reports.map { String($0.prefix(7)) } == ["line 1:", "line 7:", "line 13"])
    }

    private func accepts(_ printed: String, shown: String, varies: String? = nil) -> Bool {
        Self.page(showing: shown, varies: varies)
            .differences(from: "\n@line 1\n\(printed)\n", base: 12_000).isEmpty
    }

    private static func page(showing output: String, varies: String?) -> ManualPage {
        let mark = varies.map { "<!-- varies: \($0) -->\n" } ?? ""
        return ManualPage("```sh\nls\n```\n\(mark)```text\n\(output)\n```")
    }
}
