import Testing

@Suite struct MutantRuleTests {
    private func findings(_ path: String, _ text: String) -> Int {
        MutantRules.condition(SourceFile(path: path, text: text)).count
    }

    @Test func `a manifest, a script or a source that plants bugs is found`() {
        #expect(findings("Package.swift", ".define(\"EMBER_MUTANTS\")\n") == 1)
        #expect(findings("deploy/local-cluster", "swift build -Xswiftc -DEMBER_MUTANTS\n") == 1)
        #expect(
            findings("Sources/Control/RaftConsensus/A.swift", "#if EMBER_MUTANTS\n#endif\n") == 1)
    }

    @Test func `asking whether a bug is planted is fine`() {
        #expect(
            findings("Sources/Control/RaftConsensus/A.swift", "if Mutant.a.isPlanted {}\n") == 0)
        #expect(findings("Tests/Mutants/run", "swift build -D EMBER_MUTANTS\n") == 0)
    }

    @Test(arguments: [
        ("    if Mutant.a.isPlanted { return }", 0), ("if Mutant.a.isPlanted, isLate { go() }", 0),
        ("if isLate || Mutant.a.isPlanted { go() }", 1), ("if !Mutant.a.isPlanted { go() }", 1),
        ("if Mutant.a.isPlanted || isLate { go() }", 1), ("go(Mutant.a.isPlanted ? 1 : 2)", 1),
    ])
    func `a bug stands on a line of its own`(text: String, count: Int) {
        let file = SourceFile(path: "Sources/Data/Keyspace/A.swift", text: text)
        #expect(MutantRules.ownLine(file).count == count)
    }

    @Test func `a bug that is planted nowhere is found`() {
        let list = SourceFile(
            path: "Sources/EmberCluster/Support/Mutant.swift",
            text: "case a = \"1\"\ncase b = \"2\"\n")
        let code = SourceFile(
            path: "Sources/Control/RaftConsensus/A.swift", text: "if Mutant.a.isPlanted {}\n")
        let findings = MutantRules.unplanted(of: list.path, in: [list, code])
        #expect(findings.map(\.reason) == ["b is planted nowhere"])
    }
}
