import Foundation
import Testing

@testable import ember_node

@Suite struct BuildCommitTests {
    @Test func `the commit is that of the file that was written after the program`() throws {
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("ember-commit-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let program = folder.appendingPathComponent("program")
        let file = folder.appendingPathComponent("program.commit")
        try Data().write(to: program)
        #expect(BuildCommit.beside(program.path) == nil)
        try Data("0123abc-dirty\n".utf8).write(to: file)
        #expect(BuildCommit.beside(program.path) == "0123abc-dirty")
        // Built again by somebody who does not say from what.
        let later = Date.now.addingTimeInterval(5)
        try FileManager.default.setAttributes(
            [.modificationDate: later], ofItemAtPath: program.path)
        #expect(BuildCommit.beside(program.path) == nil)
    }
}
