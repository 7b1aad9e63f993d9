import Testing

@Suite struct FixtureRuleTests {
    private func line(_ digit: Character, _ name: String) -> String {
        String(repeating: digit, count: 64) + "  \(name)\n"
    }

    @Test func `a fixture that changes, goes or is not listed is found`() {
        let listed = line("a", "0.8.0/same") + line("b", "0.8.0/changed") + line("c", "0.8.0/gone")
        let found = line("a", "0.8.0/same") + line("d", "0.8.0/changed") + line("e", "0.9.0/new")
        #expect(FixtureRules.changes(found: listed, listed: listed).isEmpty)
        #expect(
            FixtureRules.changes(found: found, listed: listed).map(\.reason) == [
                "a recorded fixture has changed", "a recorded fixture is missing", "a new fixture",
            ])
    }

    @Test(arguments: [
        ("0.8.0/slots.tar.xz", true), ("5dd1be41/slots.tar.xz", true), ("fe12ab34/a", true),
        ("scenarios/history.py", false), ("SHA256SUMS", false),
    ])
    func `the directories of releases are recorded`(path: String, isRecorded: Bool) {
        #expect(FixtureRules.isRecorded(FixtureRules.folder + path) == isRecorded)
    }
}
