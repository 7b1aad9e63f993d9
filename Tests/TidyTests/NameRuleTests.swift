import Testing

@Suite struct NameRuleTests {
    private func findings(_ text: String, in name: String = "A.swift") -> [String] {
        NameRules.privateWords(SourceFile(path: "Sources/Node/DataPath/\(name)", text: text))
            .map { "\($0.line): \($0.reason), \($0.remedy)" }
    }

    @Test func `a private word is found in any part of a name`() {
        #expect(
            findings("var patience = 1\nstruct RESPLane {}\nlet isTwinOf_2 = true") == [
                "1: `patience` is a private word, use timeout or delay",
                "2: `lane` is a private word, use I/O thread",
                "3: `twin` is a private word, use clone",
            ])
    }

    @Test func `the name of a file counts`() {
        #expect(findings("", in: "World+Rivals.swift").count == 1)
    }

    @Test func `longer words, comments and strings are no finding`() {
        #expect(findings("let lookup = discard(controlPlane, \"tell\")  // Look.\n").isEmpty)
    }

    private func lines(
        _ rule: (SourceFile) -> [Finding], _ text: String, in path: String = "A.swift"
    ) -> [Int] {
        rule(SourceFile(path: path, text: text)).map(\.line).sorted()
    }

    @Test func `some words are found in comments, strings and Markdown too`() {
        let text = "// It vouches.\nlog(\"Mend it\")\nlet isStranger = true\n// We recommend it."
        #expect(lines(NameRules.privateWordsInProse, text) == [1, 2, 3])
        #expect(lines(NameRules.privateWordsInProse, "A guest.", in: "Doors.md") == [0, 1])
        #expect(lines(NameRules.privateWordsInProse, "A guest.", in: "a.txt") == [])
    }

    @Test func `a place is declared only beside BootPlace`() {
        let others =
            "let place = 1\nstruct StreamPlace {}\nfunc f(at place: Int) {}\nvar places = 1"
        #expect(lines(NameRules.overloadedTerm, others) == [1, 2, 3, 4])
        #expect(lines(NameRules.overloadedTerm, "let place: BootPlace\nuse(place)") == [])
        let allowed = "f(place: local.place)\nreplace(placement, isInPlace)  // A place."
        #expect(lines(NameRules.overloadedTerm, allowed) == [])
    }
}
