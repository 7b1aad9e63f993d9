import EmberCluster
import Testing
import WireCodec

/// The layouts of build 5dd1be41 that have changed since. `Tests/System/Compatibility` has whole
/// files of that build.
@Suite struct EarlierLayoutTests {
    private let cluster = ClusterID(high: 1, middle: 2, low: 3)
    private let node = NodeID(high: 4, middle: 5, low: 6)
    private let job = JobID(high: 1, low: 2)

    private func bytes(_ write: (inout WireWriter) -> Void) -> [UInt8] {
        var writer = WireWriter()
        write(&writer)
        return writer.bytes
    }

    /// Every combination of flags, because the missing field is in front of them.
    @Test(arguments: [nil, "a", "ab", String(repeating: "t", count: 128)], 0..<16)
    func `a restore is read with and without its flag for closed slots`(
        token: String?, flags: Int
    ) throws {
        var request = RestoreRequest(ArchiveReading(job, of: cluster, at: 5))
        let start = request.wireBytes.count - 5
        request.takesUsers = flags & 1 != 0
        request.takesFunctions = flags & 2 != 0
        request.takesSettings = flags & 4 != 0
        request.keptToken = token
        var earlier = request.wireBytes
        earlier.remove(at: start)
        #expect(try RestoreRequest(wireBytes: earlier) == request)
        request.closesSlots = flags & 8 != 0
        #expect(try RestoreRequest(wireBytes: request.wireBytes) == request)
    }

    @Test func `a maintenance window may lack its processes`() throws {
        var request = MaintenanceRequest(.nodes([node]))
        request.owner = "script"
        #expect(try MaintenanceRequest(wireBytes: Array(request.wireBytes.dropLast())) == request)
    }

    @Test func `a diagnosis may lack its client problems`() throws {
        let change = AutomationChange.diagnose([], clocks: [], links: [], clients: [])
        #expect(try AutomationChange(wireBytes: [6, 0, 0, 0]) == change)
    }

    @Test(arguments: [0, 1, -1, 1_700_000_000_000] as [Int64])
    func `failures are read with and without stopped nodes`(time: Int64) throws {
        let earlier = bytes {
            $0.uint8(7)
            $0.list([node])
            $0.signedVarint(time)
        }
        let change = AutomationChange.noteFailures([node], stopped: [], at: time)
        #expect(try AutomationChange(wireBytes: earlier) == change)
        #expect(try AutomationChange(wireBytes: change.wireBytes) == change)
    }

    @Test(arguments: [0, 1, 257, 26_379] as [UInt16], [0, 1, 26_380] as [UInt16])
    func `sentinel ports are read with and without their flag`(plain: UInt16, tls: UInt16) throws {
        var description = NodeDescription()
        description.sentinelPorts = SentinelPorts(plain: plain, tls: tls)
        let earlier = bytes {
            $0.raw([0, 0, 0, 0])
            $0.uint16(plain)
            $0.uint16(tls)
        }
        #expect(try NodeDescription(wireBytes: earlier) == description)
        #expect(try NodeDescription(wireBytes: description.wireBytes) == description)
    }

    // MARK: Imports

    private func importing() -> ClusterState {
        var state = ClusterState(id: cluster)
        _ = state.apply(.found(founder: node, address: .none, at: .oldest), at: 1)
        let request = ImportRequest(from: .server(host: "old", port: 6_379), by: node, boot: 1)
        let created = Job(id: job, kind: .keyImport(request), createdAt: 0, createdBy: "test")
        #expect(state.apply(.createJob(created), at: 2) == .job(job))
        return state
    }

    private func entry(_ kind: UInt8, _ body: (inout WireWriter) -> Void) throws -> ClusterCommand {
        try ClusterCommand(
            wireBytes: bytes {
                $0.uint8(kind)
                $0.record { writer in
                    writer.value(job)
                    body(&writer)
                }
            })
    }

    private func step(by boot: Boot, _ body: (inout WireWriter) -> Void) throws -> ClusterCommand {
        try entry(50) { writer in
            writer.value(node)
            writer.varint(boot.rawValue)
            body(&writer)
        }
    }

    @Test func `the key count of an import is the same from a log and from a snapshot`() throws {
        var replayed = importing()
        #expect(replayed.apply(try entry(45) { $0.varint(70) }, at: 3) == .changed)
        #expect(replayed.copyRecord(of: job).keyCount == 70)
        var saved = importing()
        saved.jobRecords.migrations[job] = MigrationRecord(
            of: job, MigrationOptions(), movedKeyCount: 70)
        #expect(try ClusterState(wireBytes: saved.wireBytes) == replayed)
    }

    @Test func `only the process that runs an import can advance or end it`() throws {
        func advance(_ writer: inout WireWriter) {
            writer.uint8(0)
            writer.text("copying")
        }
        func cancel(_ writer: inout WireWriter) { writer.raw([1, 3, 0]) }
        func succeed(_ writer: inout WireWriter) { writer.raw([1, 1, 0]) }
        var state = importing()
        #expect(state.apply(try step(by: 1, advance), at: 3) == .changed)
        let move = try step(by: 1) { writer in
            writer.uint8(2)
            writer.value(node)
            writer.varint(Boot(integerLiteral: 2).rawValue)
        }
        #expect(state.apply(move, at: 4) == .changed)
        #expect(state.jobs[job]?.phase.rawValue == "resuming")
        #expect(state.apply(try step(by: 1, advance), at: 5) == .unchanged)
        #expect(state.apply(try step(by: 1, cancel), at: 6) == .unchanged)
        #expect(state.apply(try step(by: 2, succeed), at: 7) == .changed)
        #expect(state.jobs[job]?.status == .succeeded)
    }
}
