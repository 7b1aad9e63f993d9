// Runs the files of `Tests/Tools/Transcripts` against real nodes. `Transcript` has their format.
//
// Transcripts mostly wait, so they are split into suites that `deploy/test` runs side by side.
// `EMBER_TRANSCRIPTS=a,b deploy/test --filter Transcripts` runs only these, and `EMBER_REWRITE=1`
// writes the outputs into the files.

import Foundation
import TestKit
import Testing

@Suite struct TranscriptTests {
    @Test func `a wildcard hides neither other text nor a failure`() {
        #expect(Transcript.matches(["a  1 b", "c", "d"], ["a … b", "…"]))
        #expect(!Transcript.matches(["a 1 c"], ["a … b"]))
        #expect(!Transcript.matches(["a", "[exit 1]"], ["…"]))
        #expect(!Transcript.matches(["a", "b"], ["a"]))
    }
}

@Suite struct TranscriptsSharedTests {
    /// They share three shards of two. Each leaves nodes, slots, keys and settings as they were.
    @Test func `transcripts hold on the shared cluster`() async throws {
        let names = try chosenNames().filter { try Transcript(named: $0).header("nodes") == nil }
        guard !names.isEmpty else { return }
        try await withFolder { folder in
            let cluster = try TranscriptCluster(count: 6, in: folder)
            defer { cluster.destroy() }
            try await cluster.start()
            try await cluster.form()
            for name in names { try await expectTranscriptHolds(name, on: cluster) }
        }
    }
}

@Suite(.serialized) struct Transcripts1Tests {
    @Test(arguments: try transcripts(inPart: 1))
    func `a transcript holds on nodes of its own`(name: String) async throws {
        try await expectTranscriptHolds(name)
    }
}

@Suite(.serialized) struct Transcripts2Tests {
    @Test(arguments: try transcripts(inPart: 2))
    func `a transcript holds on nodes of its own`(name: String) async throws {
        try await expectTranscriptHolds(name)
    }
}

@Suite(.serialized) struct Transcripts3Tests {
    @Test(arguments: try transcripts(inPart: 3))
    func `a transcript holds on nodes of its own`(name: String) async throws {
        try await expectTranscriptHolds(name)
    }
}

@Suite(.serialized) struct Transcripts4Tests {
    @Test(arguments: try transcripts(inPart: 4))
    func `a transcript holds on nodes of its own`(name: String) async throws {
        try await expectTranscriptHolds(name)
    }
}

private func chosenNames() throws -> [String] {
    let chosen = ProcessInfo.processInfo.environment["EMBER_TRANSCRIPTS"]
    return try chosen?.components(separatedBy: ",") ?? Transcript.names()
}

private func transcripts(inPart number: Int) throws -> [String] {
    try chosenNames().filter { try Transcript(named: $0).header("nodes") != nil }
        .part(number, of: 4)
}

private func expectTranscriptHolds(_ name: String) async throws {
    let transcript = try Transcript(named: name)
    let count = try #require(transcript.header("nodes").flatMap { Int($0) })
    try await withFolder { folder in
        let cluster = try TranscriptCluster(
            count: count, isSecured: transcript.header("secured") != nil, in: folder)
        defer { cluster.destroy() }
        try await cluster.start()
        try await expectTranscriptHolds(name, on: cluster)
    }
}

private func expectTranscriptHolds(_ name: String, on cluster: TranscriptCluster) async throws {
    let transcript = try Transcript(named: name)
    let result = try await cluster.play(transcript)
    let outputs = Transcript.outputs(in: result.output)
    let isComplete = outputs.count == transcript.steps.count
    if Repository.isRewriting, isComplete {
        return try transcript.rewritten(with: outputs)
            .write(toFile: "\(Transcript.folder)/\(name).txt", atomically: true, encoding: .utf8)
    }
    for (step, output) in zip(transcript.steps, outputs)
    where !Transcript.matches(output[...], step.output[...]) {
        let lines = ["\(name).txt: $ \(step.command)"] + output + ["--- expected:"] + step.output
        Issue.record("\(lines.joined(separator: "\n"))")
    }
    guard isComplete else {
        throw TestFailure("\(name).txt ended early, after: \(result.output.suffix(2_000))")
    }
    let called = try APIOperations().called(by: result.requests)
    let uncalled = Set(transcript.coveredOperations).subtracting(called).sorted()
    let excused = called.intersection(CoverageTests.withoutCommand).sorted()
    #expect(uncalled == [], "\(name).txt does not make emberctl call these operations")
    #expect(excused == [], "\(name).txt covers these operations, so they need no exemption")
}
