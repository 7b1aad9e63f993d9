import KeyImport
import RDBFormat
import Testing

/// Viewers read the errors and the progress of an import.
@Suite struct RedactionTests {
    @Test func `what is left out names its key only on request`() {
        let thing = LeftOut(.database(1), example: Array("secret:token".utf8))
        #expect(thing.description == "keys in database 1")
        #expect(!ImportError.leavesOut(thing).description.contains("secret"))
        #expect(thing.exampleNote.contains("'secret:token'"))
    }

    @Test(arguments: [
        (
            "NOPERM User u has no permissions to access the 'secret k' key",
            "NOPERM User u has no permissions to access the (redacted)"
        ),
        (
            "ERR unknown command `DUMP`, with args beginning with: `secret`",
            "ERR unknown command `DUMP`, with args beginning with: (redacted)"
        ),
        ("NOPERM can't run the 'psync' command", "NOPERM can't run the 'psync' command"),
    ])
    func `an error of the source keeps a command's name, and no key`(line: String, kept: String) {
        #expect(ImportError(line) == .refused(kept))
    }
}
