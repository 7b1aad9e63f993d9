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
}
