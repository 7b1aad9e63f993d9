import Testing

@Suite struct StatementRuleTests {
    private func lines(_ rule: (SourceFile) -> [Finding], _ text: String) -> [Int] {
        rule(SourceFile(path: "A.swift", text: text)).map(\.line)
    }

    @Test func `an assignment in a return is found`() {
        let hidden = "guard a else { return b = 1 }\nreturn c[0] += 1\nreturn _ = f()"
        #expect(lines(StatementRules.assignmentsInReturns, hidden) == [1, 2, 3])
        let plain = """
            return a == b || c >= d
            return text.matches(of: #/a = b/#)
            return change { $0.zone = zone }
            if a { return } else { b = 1 }
            return if case .form = action { true } else { false }
            """
        #expect(lines(StatementRules.assignmentsInReturns, plain) == [])
    }

    @Test(arguments: [
        "(a, b) = (b, a)", "let (a, b) = (f(1), \"x\")  // Why.", "var (a, b) =\n    (1, 2)",
        "let (a, b): (Int, Int?) = (1, nil)", "let (a, b) = try await (\n    f(), g()\n)",
        "defer { (a, b) = ([], 0) }", "case .none: (self.a, b[0]) = (1, 2)",
    ])
    func `a tuple that joins assignments is found`(text: String) {
        #expect(lines(StatementRules.tupleAssignments, text) == [1])
    }

    @Test(arguments: [
        "let (a, b) = try f(1, 2)", "let (a, b) = isLeft ? (x, y) : (y, x)", "pair = (1, 2)",
        "var pair: (a: Int, b: Int) = (0, 0)", "return (a, b) == (x, y)", "// (a, b) = (1, 2)",
        "let (a, b) = (x + f(1, 2))\n    .halves()", "if case (1, _) = (a, b) { f() }",
    ])
    func `other uses of tuples are allowed`(text: String) {
        #expect(lines(StatementRules.tupleAssignments, text).isEmpty)
    }
}
