import Testing

/// The rules for tasks that a page shows both with `emberctl` and with curl.
@Suite struct ManualPairTests {
    private let emberctl = "```sh\n# With emberctl\na\n```"
    private let curl = "```sh\n# With curl\nb\n```"
    private let common = "```sh\nc\n```"
    private let output = "```text\n5\n```"

    @Test func `a run has the common steps, and the alternatives and output of one tool`() {
        let page = parse(common, emberctl, output, "", curl, "<!-- test: d -->")
        let first = page.variant(for: .emberctl)
        let second = page.variant(for: .curl)
        #expect(page.faults == [])
        #expect(first.steps.map(\.script) == ["c", "# With emberctl\na", "eval 'd'"])
        #expect(second.steps.map(\.script) == ["c", "# With curl\nb", "eval 'd'"])
        let printed = "\n@line 1\n\n@line 4\n6\n\n@line 16\n"
        #expect(first.differences(from: printed, base: 12_000).count == 1)
        #expect(second.differences(from: printed, base: 12_000) == [])
    }

    @Test func `a page runs twice with pairs, once without, and never without commands`() {
        #expect(parse(emberctl, curl).runs(limitedTo: nil) == ManualPage.Tool.allCases)
        #expect(parse(common).runs(limitedTo: nil).count == 1)
        #expect(parse("Prose.").runs(limitedTo: nil).isEmpty)
    }

    @Test func `one tool can be chosen`() {
        #expect(parse(emberctl, curl).runs(limitedTo: .curl) == [ManualPage.Tool.curl])
        #expect(parse(common).runs(limitedTo: .curl).count == 1)
    }

    @Test func `an alternative without its partner is a fault`() {
        #expect(parse(emberctl).faults.count == 1)
        #expect(parse(common, curl).faults.count == 1)
        #expect(parse(emberctl, curl, curl).faults.count == 1)
        #expect(parse(curl, emberctl).faults.count == 2)
    }

    @Test(arguments: ["Or:", "<!-- test: d -->", "```sh\nc\n```", "```yaml\na: 1\n```"])
    func `nothing but output stands between two alternatives`(text: String) {
        #expect(parse(emberctl, text, curl).faults.count == 2)
    }

    @Test func `the output of an alternative follows it directly`() {
        #expect(parse(emberctl, "<!-- varies: 5 -->", output, curl, "", output).faults == [])
        #expect(parse(emberctl, curl, "Both print:", output).faults.count == 1)
    }

    private func parse(_ parts: String...) -> ManualPage {
        ManualPage(parts.joined(separator: "\n"))
    }
}
