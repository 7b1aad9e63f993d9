import ClusterEngine
import EmberCluster
import Testing

@Suite struct MigrationCommandTests {
    private static let first = ShardID(ofFirstPrimary: ClusterFixture.first)
    private static let second = ShardID(ofFirstPrimary: ClusterFixture.second)
    private static let third = ShardID(ofFirstPrimary: ClusterFixture.third)
    private static let id = JobID("0199a2c4-7d10-7c3e-9b52-1f0c6b0d5e11")!

    private static func slots(_ ranges: (Int, Int)...) -> SlotSet {
        SlotSet(ranges.map { SlotRange(start: $0.0, end: $0.1)! })
    }

    /// The first node gives slots away, and one move is done. The job of others is not shown.
    private static let moving = {
        var fixture = ClusterFixture()
        fixture.isInSync = true
        fixture.jobs = [
            job(
                id,
                [
                    SlotMove(slots((0, 9), (20, 20)), from: first, to: second),
                    SlotMove(slots((6_000, 6_001)), from: first, to: third),
                ]),
            job(
                JobID("0199a2c4-7d10-7c3e-9b52-1f0c6b0d5e12")!,
                [SlotMove(slots((11_000, 11_000)), from: third, to: second)]),
        ]
        return fixture
    }()

    private static func job(_ id: JobID, _ moves: [SlotMove]) -> Job {
        Job(
            id: id, kind: .migration(MigrationPlan(moves)), createdAt: 1_700_000_000_000,
            createdBy: "test")
    }

    /// Answers as the log does.
    private static let starting: ScriptedControlPlane.Script = {
        (call) throws(ClusterError) -> EngineAnswer in
        switch call.withoutOrigin {
        case .propose(.createJob(let job)): .applied(.job(job.id), revision: 0)
        default: try await ScriptedControlPlane.agreeing(call)
        }
    }

    /// A map in RESP2, as one flat array.
    private func reply(_ fields: [(String, String?)]) -> String {
        let texts = fields.flatMap { name, value in
            ["$\(name.utf8.count)\r\n\(name)\r\n"]
                + (value.map { ["$\($0.utf8.count)\r\n\($0)\r\n"] } ?? [])
        }
        return texts.joined()
    }

    @Test func `Valkey's commands show the moves of this node`() async throws {
        try await withNode(Self.moving) { _, client in
            let first = ClusterFixture.first
            let second = ClusterFixture.second
            try await client.expect(
                "CLUSTER", "GETSLOTMIGRATIONS",
                begins: "*2\r\n*18\r\n"
                    + reply([
                        ("name", "\(Self.id)-000"), ("operation", "EXPORT"),
                        ("slot_ranges", "0-9 20-20"), ("target_node", "\(second)"),
                        ("source_node", "\(first)"), ("create_time", nil),
                    ]) + ":1700000000\r\n"
                    + reply([("state", "snapshotting"), ("message", ""), ("cow_size", nil)])
                    + ":0\r\n*18\r\n" + reply([("name", "\(Self.id)-001")]))
        }
    }

    @Test func `Redis' commands show one job, or all`() async throws {
        try await withNode(Self.moving) { _, client in
            let begin = "*2\r\n*20\r\n" + reply([("id", "\(Self.id)"), ("slots", "0-9 20-20")])
            try await client.expect("CLUSTER", "MIGRATION", "STATUS", begins: begin)
            try await client.expect("CLUSTER", "MIGRATION", "STATUS", "ALL", begins: begin)
            try await client.expect(
                "CLUSTER", "MIGRATION", "STATUS", "ID", "\(Self.id)", begins: begin)
            try await client.expect("CLUSTER", "MIGRATION", "STATUS", "ID", "x", is: "*0\r\n")
            try await client.expect("CLUSTER", "MIGRATION", "CANCEL", "ID", "x", is: ":0\r\n")
        }
    }

    @Test func `each block of MIGRATESLOTS is a move of one job`() async throws {
        try await withNode(Self.moving, script: Self.starting) { node, client in
            try await client.expectInline(
                "CLUSTER MIGRATESLOTS SLOTSRANGE 100 109 120 120 NODE \(ClusterFixture.second) "
                    + "SLOTSRANGE 110 119 NODE \(ClusterFixture.third)",
                is: "+OK\r\n")
            let kinds = node.control.calls.compactMap { call -> Job.Kind? in
                guard case .propose(.createJob(let job)) = call else { return nil }
                return job.kind
            }
            let moves = [
                SlotMove(
                    Self.slots((100, 109), (120, 120)), from: Self.first, to: Self.second),
                SlotMove(Self.slots((110, 119)), from: Self.first, to: Self.third),
            ]
            #expect(kinds == [.migration(MigrationPlan(moves))])
        }
    }

    @Test func `IMPORT answers with the job, which CANCEL ends`() async throws {
        try await withNode(Self.moving, script: Self.starting) { node, client in
            try await client.expectInline("CLUSTER MIGRATION IMPORT 6000 6001", begins: "+")
            guard case .propose(.createJob(let job))? = node.control.calls.last else {
                Issue.record("\(node.control.calls)")
                return
            }
            let move = SlotMove(Self.slots((6_000, 6_001)), from: Self.second, to: Self.first)
            #expect(job.kind == .migration(MigrationPlan([move])))
            try await client.expectInline("CLUSTER CANCELSLOTMIGRATIONS", is: "+OK\r\n")
            guard case .propose(.endJob(Self.id, .cancelled, _))? = node.control.calls.last else {
                Issue.record("\(node.control.calls)")
                return
            }
        }
    }

    @Test func `they stand in no transaction`() async throws {
        let lines = [
            "CLUSTER MIGRATION CANCEL ALL", "CLUSTER MIGRATION STATUS",
            "CLUSTER CANCELSLOTMIGRATIONS", "CLUSTER SLOT-STATS ORDERBY KEY-COUNT",
            "CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE \(ClusterFixture.second)",
        ]
        try await withNode(Self.moving) { _, client in
            for line in lines {
                try await client.expectInline("MULTI", is: "+OK\r\n")
                try await client.expectInline(line, begins: "-ERR CLUSTER ")
                try await client.expectInline("EXEC", begins: "-EXECABORT")
            }
            try await client.expectInline("CLUSTER GETSLOTMIGRATIONS", begins: "*2")
        }
    }

    @Test func `a replica moves no slots`() async throws {
        var fixture = Self.moving
        fixture.selfID = ClusterFixture.replica
        try await withNode(fixture) { _, client in
            for line in [
                "MIGRATESLOTS SLOTSRANGE 1 2 NODE \(ClusterFixture.second)",
                "MIGRATION IMPORT 6000 6001",
            ] {
                try await client.expectInline(
                    "CLUSTER \(line)", is: "-ERR This node is not a master\r\n")
            }
        }
    }

    @Test func `what cannot be meant is refused`() async throws {
        let second = ClusterFixture.second
        let cases = [
            ("MIGRATESLOTS SLOTSRANGE 1 2 3 NODE \(second)", "wrong number of arguments"),
            ("MIGRATESLOTS SLOTSRANGE 1 2 TO \(second)", "syntax error"),
            ("MIGRATESLOTS SLOTSRANGE 1 2 NODE abc", "Unknown node abc"),
            ("MIGRATESLOTS SLOTSRANGE 1 2 NODE \(ClusterFixture.replica)", "Target node is not"),
            ("MIGRATESLOTS SLOTSRANGE 6000 6001 NODE \(second)", "Slot 6000 is not served by this"),
            ("MIGRATION IMPORT 5460 5461", "This node already owns slot 5460"),
            ("MIGRATION IMPORT 6000", "wrong number of arguments"),
            ("MIGRATION CANCEL", "syntax error"),
            ("MIGRATION HALT ALL", "syntax error"),
            ("SLOT-STATS ORDERBY CPU-USEC", "Unrecognized sort metric for ORDERBY."),
            ("SLOT-STATS ORDERBY KEY-COUNT LIMIT 0", "LIMIT must be from 1 to 16384"),
            ("SLOT-STATS SLOTSRANGE 2 1", "start slot number 2 is greater than end slot number 1"),
        ]
        try await withNode(Self.moving) { node, client in
            for (line, text) in cases {
                try await client.expectInline("CLUSTER \(line)", begins: "-ERR \(text)")
            }
            #expect(node.control.calls.isEmpty)
        }
        try await withNode { _, client in
            try await client.expect(
                "CLUSTER", "CANCELSLOTMIGRATIONS", is: "-ERR No migrations ongoing\r\n")
        }
    }

    @Test func `slots without an owner are not imported but added`() async throws {
        var fixture = ClusterFixture()
        fixture.slots = [(ClusterFixture.first, 0, 5_460), (ClusterFixture.second, 5_461, 5_999)]
        try await withNode(fixture) { _, client in
            try await client.expectInline(
                "CLUSTER MIGRATION IMPORT 5999 6001",
                is: "-ERR Slot 6000 has no owner; assign it with CLUSTER ADDSLOTS\r\n")
        }
    }

    @Test func `slots are listed by their number of keys`() async throws {
        func entry(_ slot: Int, _ metrics: Int...) -> String {
            "*2\r\n:\(slot)\r\n*8\r\n$9\r\nkey-count\r\n:\(metrics[0])\r\n"
                + "$12\r\nmemory-bytes\r\n:\(metrics[1])\r\n"
                + "$16\r\nnetwork-bytes-in\r\n:\(metrics[2])\r\n"
                + "$17\r\nnetwork-bytes-out\r\n:\(metrics[3])\r\n"
        }
        let bar = entry(5_061, 2, 128, 61, 10)
        let foo = entry(12_182, 1, 96, 29, 5)
        try await withNode { _, client in
            try await client.expect("SET", "bar", "1", is: "+OK\r\n")
            try await client.expect("SET", "{bar}2", "1", is: "+OK\r\n")
            try await client.expect("SET", "foo", "1", is: "+OK\r\n")
            try await client.expectInline(
                "CLUSTER SLOT-STATS ORDERBY KEY-COUNT LIMIT 3",
                is: "*3\r\n" + bar + foo + entry(0, 0, 0, 0, 0))
            try await client.expectInline(
                "CLUSTER SLOT-STATS ORDERBY KEY-COUNT ASC LIMIT 1",
                is: "*1\r\n" + entry(0, 0, 0, 0, 0))
            try await client.expectInline(
                "CLUSTER SLOT-STATS SLOTSRANGE 5061 5062",
                is: "*2\r\n" + bar + entry(5_062, 0, 0, 0, 0))
            try await client.expectInline(
                "CLUSTER SLOT-STATS ORDERBY MEMORY-BYTES LIMIT 1", is: "*1\r\n" + bar)
        }
    }
}
