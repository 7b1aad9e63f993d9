import Testing

@Suite struct ReaderRuleTests {
    @Test func `a second reader of files is found`() {
        let text = """
            let text = try TextFile.read(path)
            let file = fopen(path, "r")
            let descriptor = open(path, O_RDONLY)
            """
        let file = SourceFile(path: "Sources/Tools/emberctl/A.swift", text: text)
        #expect(ReaderRules.ownReaders(file).map(\.line) == [2, 3])
    }
}
