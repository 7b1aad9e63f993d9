import EmberCluster
import Testing
import WireCodec
import WireSpecimens

/// Versions read each other (see "Versions" in EmberCluster/DESIGN.md).
@Suite struct VersionTests {
    private let cluster = ClusterID(high: 1, middle: 2, low: 3)

    private var peer: PeerIdentity {
        PeerIdentity(
            node: NodeID(high: 9, middle: 9, low: 9), cluster: cluster, boot: 1,
            address: NodeAddress(host: "h", respPort: 1, httpPort: 2, busPort: 3), level: 7)
    }

    private func frame(_ payload: [UInt8]) -> [UInt8] {
        BusFrame.bytes(kind: .message, cluster: cluster) { $0.raw(payload) } ?? []
    }

    private func messages(
        in bytes: [UInt8], readAt level: Int
    ) throws(WireError) -> (messages: [BusMessage], peer: PeerIdentity?, skipped: Int) {
        var reader = BusStreamReader(level: level)
        var messages: [BusMessage] = []
        var skipped = 0
        reader.receive(bytes)
        while let event = try reader.next(in: cluster) {
            switch event {
            case .greeting: break
            case .message(let message, _): messages.append(message)
            case .skipped, .data: skipped += 1
            }
        }
        return (messages, reader.peer, skipped)
    }

    @Test func `a stream says which level its sender knows`() throws {
        let found = try messages(in: peer.greeting + frame([7, 1]), readAt: 6)
        #expect(found.peer == peer)
        #expect(found.messages == [.streamPong(1)])
    }

    @Test func `unknown messages are skipped, and unknown fields too`() throws {
        var unknownFrame = frame([])
        unknownFrame[5] = 0x11
        var crc = CRC32C()
        unknownFrame.withUnsafeBytes { crc.add(UnsafeRawBufferPointer(rebasing: $0[..<32])) }
        var writer = WireWriter(appendingTo: unknownFrame)
        writer.overwrite(crc.value, at: 32)
        let bytes =
            peer.greeting + writer.bytes + frame([99]) + frame([4, 1, 99]) + frame([7, 1, 0, 0])
        let found = try messages(in: bytes, readAt: 6)
        #expect(found.messages == [.streamPong(1)])
        #expect(found.skipped == 3)
    }

    @Test func `the purpose of a job is in snapshots`() throws {
        let node = NodeID(high: 1, middle: 0, low: 7)
        var job = Job(
            id: JobID(high: 1, low: 1), kind: .migration(MigrationPlan([])), createdAt: 0,
            createdBy: "test")
        job.purpose = .drain(node)
        var state = ClusterState(id: cluster)
        _ = state.apply(.found(founder: node, address: peer.address, at: .oldest), at: 1)
        #expect(state.apply(.createJob(job), at: 2) == .job(job.id))
        #expect(try ClusterState(wireBytes: state.wireBytes).jobs[job.id]?.purpose == .drain(node))
    }

    @Test func `an entry keeps its time`() throws {
        let stamp = ProposalStamp(
            client: ProposalClient(member: 1, process: 1), sequence: 1, answeredBelow: 1, since: 0)
        let entry = ClusterCommand.once(stamp, .unseal(nonce: 1)).dated(1_700_000_000_000)
        #expect(try ClusterCommand(wireBytes: entry.wireBytes) == entry)
    }

    @Test(arguments: [
        ClusterCommand.expireLeases(before: 1),
        .rejoinNode(NodeID(high: 1, middle: 2, low: 3), .none, nonce: 4),
        .configure(SettingsChange(\.leaseLength, .seconds(1))),
        .configure(SettingsChange(\.archivesContinuously, false)), .archive(.reset),
        .steerArchiveJob(JobID(high: 1, low: 2), .beginWriting),
    ])
    func `a reader skips an entry above its level`(entry: ClusterCommand) throws {
        let bytes = peer.greeting + frame(BusMessage.request(id: 1, .propose(entry)).wireBytes)
        #expect(try messages(in: bytes, readAt: 6).skipped == 1)
        #expect(try messages(in: bytes, readAt: 7).skipped == 0)
    }

    @Test func `an import through sentinels comes back`() throws {
        let sentinels = ImportSentinels(
            name: "main", addresses: [.init(host: "h", port: 26_379)], usesTLS: true)
        let request = ImportRequest(from: .sentinels(sentinels), by: peer.node, boot: 1)
        #expect(try ImportRequest(wireBytes: request.wireBytes) == request)
    }

    @Test func `fields at the end of a record are skipped`() throws {
        let raise = ClusterCommand.raiseLevel(.seventh, seen: 1)
        var bytes = raise.wireBytes + [99, 1, 0, 0, 0, 7]
        bytes[1] += 6
        #expect(try ClusterCommand(wireBytes: bytes) == raise)
    }

    @Test func `a section that nobody knows is kept`() throws {
        var draw = Draw(seed: 1)
        var state = draw.state()
        state.unknownSections = []
        state.settings = ClusterSettings()
        state.automation = ClusterState(id: cluster).automation
        state.skippedFailovers = OrderedTable()
        state.pausedSlots = OrderedTable()
        state.openSlots = OrderedTable()
        state.jobRecords = ClusterState(id: cluster).jobRecords
        state.outages = OrderedTable()
        state.impairments = OrderedTable()
        state.clockSkews = OrderedTable()
        state.cutLinks = OrderedTable()
        state.clientProblems = OrderedTable()
        state.failoverEstimates = OrderedTable()
        state.access = AccessState()
        state.audit = AuditLog()
        state.receipts = OrderedTable()
        state.formation = Formation()
        state.functions = FunctionTable()
        var writer = WireWriter(appendingTo: state.wireBytes.dropLast())
        writer.varint(2)
        for tag in [99, 200] as [UInt8] {
            writer.uint8(tag)
            writer.record { $0.raw([tag, 1]) }
        }
        let read = try ClusterState(wireBytes: writer.bytes)
        #expect(read.unknownSections.map(\.bytes) == [[99, 1], [200, 1]])
        #expect(read.wireBytes == writer.bytes)
        #expect(read.hash64 == state.hash64)
    }

    @Test func `a log that was raised leads to one state, wherever its snapshot was taken`() throws
    {
        let nodes = (1...3).map { NodeID(high: $0, middle: 0, low: 7) }
        func address(_ port: UInt16) -> NodeAddress {
            NodeAddress(host: "h", respPort: port, httpPort: port, busPort: port)
        }
        func admission(_ position: Int, nonce: UInt64) -> NodeAdmission {
            NodeAdmission(
                id: nodes[position], address: address(UInt16(position)), slots: SlotSet(),
                nonce: nonce)
        }
        let shard = ShardID(madeAt: 1, in: cluster)
        let next = FeatureLevel(number: FeatureLevel.highest.number + 1, release: "next")
        var late = admission(2, nonce: 5)
        late.level = next.number
        let entries: [ClusterCommand] = [
            .found(founder: nodes[0], address: address(9), at: .oldest),
            .admitNode(admission(1, nonce: 1)),
            .admitProcess(NodeProcess(id: nodes[0], boot: 3, place: .unknown), after: .none),
            .arriveNode(nodes[1], nonce: 1), .bumpEpoch(shard),
            .assignSlots([SlotAssignment(shard: shard, slots: .all)]),
            .admitNode(admission(2, nonce: 2)), .cancelJoin(nodes[2], nonce: 2),
            .raiseLevel(next, seen: 8), .admitNode(late),
            .admitProcess(NodeProcess(id: nodes[0], boot: 4, place: .unknown), after: 3),
            .cancelJoin(nodes[2], nonce: 5),
        ]
        func state(withSnapshotAfter count: Int) throws -> ClusterState {
            var state = ClusterState(id: cluster)
            for (position, entry) in entries.enumerated() {
                if position == count { state = try ClusterState(wireBytes: state.wireBytes) }
                #expect(state.apply(entry, at: Revision(position + 1)) == .changed, "\(entry)")
            }
            return state
        }
        let expected = try state(withSnapshotAfter: 0)
        for count in entries.indices {
            #expect(try state(withSnapshotAfter: count) == expected, "after \(count)")
        }
    }
}
