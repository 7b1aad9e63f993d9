import Testing

@Suite struct CountRuleTests {
    private func file(_ text: String) -> SourceFile {
        SourceFile(path: "Sources/Server/HTTPAdapter/Sample.swift", text: text)
    }

    private func type(_ head: String, properties count: Int, more: String = "") -> SourceFile {
        file("\(head) {\n" + (0..<count).map { "    var p\($0) = 0\n" }.joined() + more + "}\n")
    }

    @Test(arguments: [
        ("    private let a: Int\n", true),
        ("    var a: Int {\n        didSet { step() }\n    }\n", true),
        ("    var a = make { 1 }\n", true),
        ("    var a: Int { 1 }\n", false),
        ("    static let a = 1\n", false),
        ("    func step() {\n        let a = 1\n    }\n", false),
        ("    struct Inner {\n        var a = 1\n    }\n", false),
    ])
    func `a class may have 30 stored properties`(member: String, isStored: Bool) {
        let files = [type("final class Machine", properties: 30, more: member)]
        #expect(CountRules.storedProperties(in: files).count == (isStored ? 1 : 0))
    }

    @Test func `a struct has that limit when it has a mutating function anywhere`() {
        let large = type("struct Machine", properties: 31)
        let behaviour = file("extension Machine {\n    mutating func step() {}\n}\n")
        #expect(CountRules.storedProperties(in: [large]).isEmpty)
        #expect(CountRules.storedProperties(in: [large, behaviour]).map(\.line) == [1])
    }

    @Test func `ten conditions on levels pass, and eleven do not`() {
        let ten = Array(repeating: file("if level >= .seventh {}\nlevel = .seventh\n"), count: 10)
        #expect(CountRules.levelConditions(in: ten).isEmpty)
        #expect(CountRules.levelConditions(in: ten + [file("a < FeatureLevel.eighth")]).count == 11)
    }

    @Test func `three files may name a setting`() {
        let three = Array(repeating: file("settings.lag + settings.lag"), count: 3)
        #expect(CountRules.filesOfSetting("lag", in: three + [file("// lag")]).isEmpty)
        #expect(CountRules.filesOfSetting("lag", in: three + [file("lag")]).count == 4)
        let simulated = SourceFile(path: "Sources/Simulation/Simulator/Sample.swift", text: "lag")
        #expect(CountRules.filesOfSetting("lag", in: three + [simulated]).isEmpty)
    }

    @Test func `a branch on an operation is found, and another use of its name is not`() {
        let text = """
            switch route.operationID {
            if route.operationID.hasPrefix("list") {
            return admins.contains(route.operationID)
            log(route.operationID)
            """
        #expect(CountRules.branchesOnOperations(file(text)).map(\.line) == [1, 2, 3])
    }
}
