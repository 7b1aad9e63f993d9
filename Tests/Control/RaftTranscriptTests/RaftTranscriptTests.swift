import Foundation
import TestKit
import Testing

/// Every transcript is played and compared with itself. `EMBER_REWRITE=1` writes down what happens
/// instead: commit only a difference that you can explain.
@Suite struct RaftTranscriptTests {
    private static let directory = "Tests/Control/RaftTranscriptTests/Transcripts"

    static let names: [String] = {
        let names = try? FileManager.default.contentsOfDirectory(
            atPath: Repository.url(directory).path)
        return (names ?? []).filter { $0.hasSuffix(".txt") }.sorted()
    }()

    @Test func `there are transcripts`() {
        #expect(Self.names.count >= 20)
    }

    @Test(arguments: names)
    func `a transcript matches what happens`(name: String) throws {
        let path = "\(Self.directory)/\(name)"
        let transcript = Transcript(try Repository.text(of: path))
        #expect(transcript.hasTitle, "\(name) does not begin with the fact that it states")
        let played = transcript.played(on: Stage())
        #expect(!played.contains("\nerror: "), "\(name) asks for what cannot be done")
        try Repository.requireCurrent(path, is: played)
    }
}
