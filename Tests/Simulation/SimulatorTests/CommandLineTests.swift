import TestKit
import Testing

/// Scripts depend on these command lines and on their exit statuses.
@Suite struct CommandLineTests {
    @Test(arguments: [
        "frob", "run --seed 1", "run --scenario none --seed 1", "sweep --seeds many",
        "sweep --seeds=-1", "sweep --frob", "check --history /nonexistent",
        "run --scenario raft-1 --seed 1 --schedule /nonexistent", "replay --root /nonexistent",
        "bars --nodes 100 3",
    ])
    func `a wrong command line ends with status 2 and a message`(line: String) throws {
        let (status, output) = try simulate(line)
        #expect(status == 2)
        #expect(output.hasPrefix("Error: "), "\(output)")
    }

    @Test(arguments: ["", "--help", "help", "sweep --help", "scenarios"])
    func `a request for help is no failure`(line: String) throws {
        let (status, output) = try simulate(line)
        #expect(status == 0)
        #expect(output.contains("seed") || output.contains("raft-3"), "\(output)")
    }

    /// `deploy/sweep` puts its own options before those of its caller.
    @Test func `a sweep runs in workers, and the last of two equal options counts`() throws {
        let (status, output) = try simulate(
            "sweep --jobs 2 --seeds 9 --scenario raft-1 --no-corpus --from 3 --seeds 1")
        #expect(status == 0)
        #expect(output.hasPrefix("seeds 3..<4\n1 runs, 0 failed"), "\(output)")
    }

    private func simulate(_ line: String) throws -> (status: Int32, text: String) {
        try Tool([Tool.built("ember-sim")] + line.split(separator: " ").map(String.init)).finish()
    }
}
