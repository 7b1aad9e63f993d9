import Testing

@Suite struct CitationRuleTests {
    @Test func `a citation of a missing title or file is found`() {
        let text = """
            // See "Leases" in Engine/DESIGN.md, and "One Raft
            // group" in
            // Engine/DESIGN.md.
            /// See "Lease" in Engine/DESIGN.md.
            /// See "Leases" in Store/DESIGN.md.
            /// See "Leases" in DESIGN.md.
            """
        let files = [
            SourceFile(path: "Sources/Engine/A.swift", text: text),
            SourceFile(path: "Sources/Engine/DESIGN.md", text: "### Leases\n### One Raft group\n"),
            SourceFile(path: "Sources/Store/DESIGN.md", text: "Leases\n"),
        ]
        #expect(CitationRules.unknownDecisions(in: files).map(\.line) == [4, 5, 6])
    }

    @Test func `a citation by number is found`() {
        let file = SourceFile(path: "Sources/A.swift", text: "// DESIGN.md\n// (DESIGN D5)\n")
        #expect(CitationRules.numbers(file).map(\.line) == [2])
    }
}
