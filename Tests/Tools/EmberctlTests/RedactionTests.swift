import Testing

@testable import emberctl

@Suite struct RedactionTests {
    @Test(arguments: [
        (#"    "pattern": "se\"cret","#, #"    "pattern": "(redacted)","#),
        (
            #"  "detail": "action=delete pattern=\"secret\"","#,
            #"  "detail": "action=delete pattern=(redacted)","#
        ),
        (
            #"T notice audit detail="action=count pattern=\"s\\\\\"" user=root"#,
            #"T notice audit detail="action=count pattern=(redacted)" user=root"#
        ),
        ("T notice script log message text=secret", "T notice script log message (redacted)"),
        (
            #"  "evidence": "slow or large commands on the key \"secret\" run","#,
            #"  "evidence": "slow or large commands on the key (redacted)","#
        ),
        ("T info node started\n", "T info node started\n"),
    ])
    func `a debug bundle has no text that may name a key`(text: String, saved: String) {
        #expect(DebugBundle.redacted(text) == saved)
    }

    @Test func `code keeps its layout, and cannot act on a terminal`() {
        let code = "a\tb\r\n-- \u{1B}]0;x\u{7}\rc\u{9B}\n"
        #expect(StyledText.escaped(code: code) == "a\tb\r\n-- \\x1b]0;x\\x07\\x0dc\\x9b\n")
    }
}
