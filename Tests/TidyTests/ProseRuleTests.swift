import Testing

@Suite struct ProseRuleTests {
    @Test func `emberctl may print a node's message, but not read it`() {
        let text = """
            if blocker.message.contains("AUTH") { }
            let short = problem.detail.replacing("a", with: "b")
            let isOld = error?.detail?.hasPrefix("The") == true
            print(blocker.message, code.hasPrefix("skip_"))
            """
        let tool = SourceFile(path: "Sources/Tools/emberctl/A.swift", text: text)
        #expect(ProseRules.parsedMessages(tool).map(\.line) == [1, 2, 3])
        let node = SourceFile(path: "Sources/Node/ClusterService/A.swift", text: text)
        #expect(ProseRules.parsedMessages(node).isEmpty)
    }
}
