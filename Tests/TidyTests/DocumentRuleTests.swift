import Testing

@Suite struct DocumentRuleTests {
    @Test func `a long page and a long glossary are found`() {
        func reasons(_ text: String) -> [String] {
            DocumentRules.sizes(SourceFile(path: ".github/ARCHITECTURE.md", text: text))
                .map(\.reason)
        }
        let terms = String(repeating: "- **Slot**: a part.\n", count: 61)
        #expect(reasons(terms) == [])
        #expect(reasons("## Glossary\n" + terms) == ["61 terms, limit 60"])
        #expect(reasons(String(repeating: "a\n", count: 351)) == ["351 lines, limit 350"])
    }

    @Test func `the README may have 1,200 words, on any number of lines`() {
        func reasons(_ text: String, in path: String = "README.md") -> [String] {
            DocumentRules.readmeLength(SourceFile(path: path, text: text)).map(\.reason)
        }
        let full = String(repeating: "two  words\n\n", count: 600)
        #expect(reasons(full) == [])
        #expect(reasons(full + "more") == ["1201 words, limit 1200"])
        #expect(reasons(full + "more", in: "Tests/README.md") == [])
    }

    @Test func `a decision needs its reason and its alternatives`() {
        let text = """
            ## Decisions
            ### Whole
            **Why.** a
            **Alternatives.** b
            ### Half
            **Why.** a
            ## Guides
            ### Add one
            """
        let findings = DocumentRules.decisions(SourceFile(path: "A/DESIGN.md", text: text))
        #expect(findings.map(\.line) == [5])
    }

    @Test func `a link or a path that leads nowhere is found`() {
        let text = """
            # The `top`
            [a](../B/Table.swift) [b](#the-top) [c](https://example.com) `B/Table.swift` `B/`
            `GET /v1/nodes` `Transcripts/NAME.txt` `Table.swift`
            [d](../B/Gone.swift) [e](#bottom)
            `run Sources/C` `Gone.swift`
            [`f`]: Table.swift
            """
        let files = [
            SourceFile(path: "Sources/A/DESIGN.md", text: text),
            SourceFile(path: "Sources/B/Table.swift", text: ""),
        ]
        #expect(DocumentRules.references(in: files).map(\.line).sorted() == [4, 4, 5, 5, 6])
    }
}
