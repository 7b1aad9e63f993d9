import APIDocuments
import ArgumentParser
import Testing

@testable import emberctl

struct ArchiveTests {
    private func time(_ clock: String) -> String { "2026-12-29T\(clock).000Z" }

    /// From 00:00 to 23:00, with a gap of one second, and two rounds of flushes.
    private var status: ArchiveStatus {
        var archive = ArchiveDocument(cluster_id: "c1", state: "ok", is_continuous: true)
        let ends = ["00:00:00", "10:10:00", "10:10:01", "23:00:00"].map(time)
        archive.windows = [0, 2].map { TimeSpanDocument(start_at: ends[$0], end_at: ends[$0 + 1]) }
        archive.gaps = [TimeSpanDocument(start_at: ends[1], end_at: ends[2])]
        archive.flushes = [("20:10:00", "a"), ("20:10:01", "a"), ("20:10:02", "b")].map {
            FlushDocument(occurred_at: time($0), shard_id: $1)
        }
        var status = ArchiveStatus(archive: archive)
        status.points = [
            RestorePointDocument(
                name: String(repeating: "p", count: 64), at: time("05:10:00"), created_by: "me")
        ]
        return status
    }

    private var lines: [String] { status.lines(width: 80).map { $0.rendered(inColor: false) } }

    @Test func `the timeline shows the shortest gap, and each event at its time`() {
        func run(_ text: String, _ count: Int) -> String { String(repeating: text, count: count) }
        // An hour has three columns.
        #expect(lines.contains("window    " + run("=", 30) + "." + run("=", 38)))
        #expect(lines.contains("points    " + run(" ", 15) + "P"))
        #expect(lines.contains("flushes   " + run(" ", 60) + "F"))
        #expect(lines.filter { $0.count > 80 } == [])
    }

    @Test func `the command for a flush goes to before its first shard`() {
        #expect(lines.last == "  emberctl restore --at \(time("20:10:01")) --on-conflict keep")
    }

    @Test func `the advice covers what one restore undoes, and ends with that restore`() {
        var status = status
        var last: String? { status.lines(width: 80).last?.rendered(inColor: false) }
        status.archive.flushes.append(FlushDocument(occurred_at: time("20:10:07"), shard_id: "c"))
        #expect(last?.contains("restore --at \(time("20:10:07"))") == true)
        status.archive.flushes[3].is_undone = true
        #expect(last?.contains("restore") == false)
    }

    @Test func `a moment is a time with its zone, a time ago, or the latest`() throws {
        func text(_ argument: String) -> String? {
            try? ArchiveRestore.Moment(argument, now: 3_600_000).text
        }
        #expect(text("10m ago") == "1970-01-01T00:50:00.000Z")
        #expect(text("2026-12-29T12:00:00+02:00") == time("10:00:00"))
        #expect(text("latest") == "latest")
        #expect(["10m", "ago", "2h ago", "2026-12-29T12:00:00", ""].compactMap(text) == [])
    }

    @Test(arguments: [
        "restore", "restore a --at latest", "restore --point a --backup b", "restore a --no-wait",
        "restore --at latest --archive-key-file a", "backup verify a --at latest",
        "backup create a --dry-run", "backup create --archive-key-file a",
    ])
    func `an option of the other kind of backup is refused, not ignored`(line: String) {
        #expect(throws: (any Error).self) {
            try Emberctl.parseAsRoot(line.split(separator: " ").map(String.init))
        }
    }
}
