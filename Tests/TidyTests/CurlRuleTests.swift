import Testing

@Suite struct CurlRuleTests {
    private let function = "api() {\n    curl -sS \"$host$1\"\n}\n"

    private func calls(_ text: String, in path: String = "deploy/docs/a.md") -> [Int] {
        let definition = CurlRules.definition(in: SourceFile(path: CurlRules.index, text: function))
        return CurlRules.otherCalls(SourceFile(path: path, text: text), definition: definition)
            .map(\.line)
    }

    @Test(arguments: [
        "curl -s localhost:8001/livez", "id=$(curl localhost:8001/livez)", "Run `curl $url`.",
        "curl https://a/livez", "curl 10.0.0.1:8001", "curl \\", "api() { wget $1; }",
    ])
    func `another way to call the API is found`(line: String) {
        #expect(calls(line) == [1])
        #expect(calls(line, in: "README.md") == [])
    }

    @Test func `sentences, hidden lines and the first request of the guide pass`() {
        #expect(calls("# With curl\nUse curl 7.84 or later.\n<!-- test: curl -s a -->") == [])
        #expect(calls("curl -s a\ncurl -s b", in: "openapi/README.md") == [2])
    }

    @Test func `a copy of the function must be exact`() {
        #expect(calls(function) == [])
        #expect(calls(function.replacing("-sS", with: "-s")) == [1, 2])
        #expect(calls(function.replacing("}", with: "    echo\n}")) == [1, 2])
    }

    @Test func `a page links to the function before it uses it`() {
        func lines(_ text: String) -> [Int] {
            CurlRules.missingLink(SourceFile(path: "deploy/docs/a.md", text: text)).map(\.line)
        }
        let link = "[`api`](README.md#calling-the-api-with-curl)"
        #expect(lines("\(link)\napi /livez") == [])
        #expect(lines("<!-- test: api /livez -->") == [])
        #expect(lines("id=$(api '/livez')\n\(link)") == [1])
    }
}
