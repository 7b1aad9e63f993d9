import EmberCluster
import TestKit
import Testing

@testable import emberctl

@Suite struct SavedFileTests {
    private static let yaml = [
        "# Our cluster", "users:", "  app:", "    role: none", "functions:", "  a:",
        "    file: a.lua",
    ]
    private static let json = [
        "{", #"  "users": {"app": {"role": "none"}},"#, #"  "functions": {"a": {"file": "a.lua"}}"#,
        "}",
    ]

    @Test(arguments: [yaml, json])
    func `every way to save a cluster file gives its content or the cause`(lines: [String]) throws {
        let folder = try TemporaryDirectory()
        let code = "#!lua name=a\n"
        try folder.write(Array("\u{FEFF}\(code)".utf8), to: "a.lua")
        var random = SplitMix64(seed: 1)
        for _ in 0..<30 {
            try folder.write(SavedText.utf8(lines, using: &random), to: "cluster")
            let file = try ClusterFile(reading: folder("cluster"))
            #expect(file.root[["users", "app", "role"]]?.text == "none")
            #expect(file.root[["functions", "a", "code"]]?.text == code)

            try folder.write(SavedText.notUTF8(lines, using: &random), to: "cluster")
            let error = #expect(throws: CommandError.self) {
                try ClusterFile(reading: folder("cluster"))
            }
            #expect(error?.status == .usage)
            #expect(error?.message.hasSuffix("save it as UTF-8") == true)
        }
    }

    @Test(arguments: ["users:\n\u{A0}\u{A0}app: {}", "settings:\n  max_lag_ms:\u{A0}5\n  a: 1"])
    func `a no-break space is named`(text: String) {
        let error = #expect(throws: CommandError.self) { try ClusterFile(text, at: "c.yaml") }
        #expect(error?.hint?.hasPrefix("line 2 contains a no-break space") == true)
    }

    @Test(arguments: [("\n", "\n"), ("\r\n", "\r\n"), ("\r", "\n")])
    func `the first line of a library ends with LF`(saved: String, sent: String) throws {
        let folder = try TemporaryDirectory()
        try folder.write(Array("#!lua name=a\(saved)return".utf8), to: "a.lua")
        #expect(try LocalFile.luaCode(in: folder("a.lua")) == "#!lua name=a\(sent)return")
    }

    @Test func `no directory is named after a tilde`() throws {
        let error = #expect(throws: CommandError.self) { try Directory.requireLocal("~/backup") }
        #expect(error?.message.hasSuffix("write the full path") == true)
        try Directory.requireLocal("./~")
    }
}
