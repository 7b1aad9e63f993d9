import Foundation
import TestKit
import Testing

/// Runs the files of `Tests/Tools/Transcripts` against real nodes; ``Transcript`` has their format.
///
/// `EMBER_TRANSCRIPTS=a,b` runs only these. `EMBER_REWRITE=1` writes the outputs into the files.
@Suite struct TranscriptTests {
    private static let variables = ProcessInfo.processInfo.environment
    private static let folder = Repository.root + "/Tests/Tools/Transcripts"

    private static func transcript(_ name: String) throws -> Transcript {
        Transcript(try String(contentsOfFile: "\(folder)/\(name).txt", encoding: .utf8))
    }

    private static func names(withOwnNodes: Bool) -> [String] {
        let chosen = variables["EMBER_TRANSCRIPTS"]?.components(separatedBy: ",")
        return ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [])
            .filter { $0.hasSuffix(".txt") }.map { String($0.dropLast(4)) }.sorted()
            .filter { chosen?.contains($0) ?? true }
            .filter { ((try? transcript($0).header("nodes")) != nil) == withOwnNodes }
    }

    /// They share three shards of two. Each leaves nodes, slots, keys and settings as they were.
    @Test func `transcripts hold on the shared cluster`() async throws {
        let names = Self.names(withOwnNodes: false)
        guard !names.isEmpty else { return }
        try await withFolder { folder in
            // A busy machine must not cause elections or suspicions: the output would show them.
            let timing = [
                "--election-timeout-ms", "1000", "--lease-ms", "5000", "--probe-interval-ms",
                "1000", "--probe-timeout-ms", "900",
            ]
            let cluster = try TranscriptCluster(count: 6, options: timing, in: folder)
            defer { cluster.destroy() }
            try await cluster.start()
            try await cluster.form()
            for name in names { try await check(name, on: cluster) }
        }
    }

    @Test(arguments: TranscriptTests.names(withOwnNodes: true))
    func `a transcript holds on nodes of its own`(name: String) async throws {
        let transcript = try Self.transcript(name)
        let count = try #require(transcript.header("nodes").flatMap { Int($0) })
        try await withFolder { folder in
            let cluster = try TranscriptCluster(
                count: count,
                options: transcript.header("options")?.components(separatedBy: " ") ?? [],
                isSecured: transcript.header("secured") != nil, in: folder)
            defer { cluster.destroy() }
            try await cluster.start()
            try await check(name, on: cluster)
        }
    }

    @Test func `a wildcard hides neither other text nor a failure`() {
        #expect(Transcript.matches(["a  1 b", "c", "d"], ["a … b", "…"]))
        #expect(!Transcript.matches(["a 1 c"], ["a … b"]))
        #expect(!Transcript.matches(["a", "[exit 1]"], ["…"]))
        #expect(!Transcript.matches(["a", "b"], ["a"]))
    }

    private func check(_ name: String, on cluster: TranscriptCluster) async throws {
        let transcript = try Self.transcript(name)
        let outputs = try await cluster.outputs(of: transcript)
        try #require(outputs.count == transcript.steps.count, "\(name) ended early: \(outputs)")
        guard !Repository.isRewriting else {
            return try transcript.rewritten(with: outputs)
                .write(toFile: "\(Self.folder)/\(name).txt", atomically: true, encoding: .utf8)
        }
        for (step, output) in zip(transcript.steps, outputs)
        where !Transcript.matches(output[...], step.output[...]) {
            let lines =
                ["\(name).txt: $ \(step.command)"] + output + ["--- expected:"] + step.output
            Issue.record("\(lines.joined(separator: "\n"))")
        }
    }
}
