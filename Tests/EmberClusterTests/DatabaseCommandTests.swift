import EmberCluster
import Testing

/// The log keeps all slots of the keyspace `databases` in one shard (see "Databases" in
/// Keyspace/DESIGN.md).
@Suite struct DatabaseCommandTests {
    private let layOut = ClusterCommand.formation(.layOutDatabases([node(1), node(2)]))

    /// Node 2 replicates node 1, and node 3 is a spare.
    private var formed: Journal {
        var journal = Journal(members: 3)
        journal.expectChange(layOut)
        return journal
    }

    private func home(_ number: Int, _ journal: Journal) throws -> ShardID {
        try #require(journal.state.nodes[node(number)]).shard
    }

    private func job(_ kind: Job.Kind) -> Job {
        Job(id: JobID(high: 1, low: 1), kind: kind, createdAt: 0, createdBy: "test")
    }

    private func expectRefusal(
        of command: ClusterCommand, in journal: Journal, saying text: String,
        at location: SourceLocation = #_sourceLocation
    ) {
        var next = journal
        let outcome = next.apply(command)
        #expect("\(outcome)".contains(text), "\(outcome)", sourceLocation: location)
        #expect(next.state == journal.state, sourceLocation: location)
    }

    @Test func `one entry chooses the keyspace and assigns the slots`() throws {
        var journal = formed
        #expect(journal.state.settings.keyspace == .databases)
        #expect(journal.state.slots(servedBy: node(1)) == .all)
        #expect(journal.state.role(of: node(2)) == .replica && journal.state.isSpare(node(3)))
        journal.expect(.unchanged, of: .formation(.layOutDatabases([node(3)])))
    }

    @Test func `only a cluster that has never had slots can choose it`() throws {
        var journal = Journal(members: 2)
        let first = SlotAssignment(shard: try home(1, journal), slots: SlotSet(slot(0)))
        journal.expectChange(.assignSlots([first]))
        expectRefusal(of: layOut, in: journal, saying: "uses keyspace 'slots'")
        journal.expectChange(.unassignSlots(first.slots, from: nil))
        expectRefusal(of: layOut, in: journal, saying: "empty data directories")
        journal = Journal(members: 2)
        journal.expectChange(.automate(.specify(ClusterSpec(shardCount: 2, replicasPerShard: 0))))
        journal.expectRefusal(.oneShard, of: layOut)
    }

    @Test func `no entry moves a slot`() throws {
        var journal = formed
        let one = SlotSet(slot(1))
        let source = try home(1, journal)
        let spare = try home(3, journal)
        let move = job(.migration(MigrationPlan([SlotMove(one, from: source, to: spare)])))
        let entries: [ClusterCommand] = [
            .createJob(move), .openSlot(move), .unassignSlots(one, from: nil),
            .unassignSlots(.all, from: source),
            .assignSlots([SlotAssignment(shard: spare, slots: one)]),
            .automate(.specify(ClusterSpec(shardCount: 2, replicasPerShard: 0))),
        ]
        let now = Precondition(
            cluster: journal.state.id, subject: .topology, revisions: [journal.state.revision])
        for entry in entries {
            journal.expectRefusal(.oneShard, of: entry)
            journal.expectRefusal(.oneShard, of: .guarded(now, entry))
        }
        var spec = ClusterSpec(shardCount: 1, replicasPerShard: 2)
        journal.expectChange(.automate(.specify(spec)))
        spec.loadMode = .auto
        expectRefusal(of: .automate(.specify(spec)), in: journal, saying: "load balancing")
    }

    @Test func `it takes in only nodes without slots, and joins no other cluster`() {
        var journal = formed
        journal.expectRefusal(
            .joinsDatabases, of: .admitNode(admission(4, slots: SlotSet(slot(1)), nonce: 4)))
        journal.expectChange(.admitNode(admission(4, nonce: 4)))
        journal.expectChange(.cancelJoin(node(4), nonce: 4))
        journal = Journal(members: 1)
        journal.expectChange(.formation(.layOutDatabases([node(1)])))
        journal.expectRefusal(.joinsDatabases, of: .seal(seal))
    }

    @Test func `the keyspace never changes, and the databases only rise`() throws {
        func count(_ count: Int) -> ClusterCommand {
            .configure(SettingsChange(\.databaseCount, count))
        }
        let same = ClusterCommand.configure(SettingsChange(\.keyspace, .databases))
        var journal = Journal(members: 2)
        expectRefusal(of: same, in: journal, saying: "POST /v1/cluster/bootstrap")
        journal.expectChange(count(4))
        var sharded = journal
        journal.expectChange(layOut)
        journal.expect(.unchanged, of: same)
        expectRefusal(
            of: .configure(SettingsChange(\.keyspace, .slots)), in: journal,
            saying: "cannot be changed")
        journal.expectChange(count(5))
        expectRefusal(of: count(4), in: journal, saying: "cannot be lowered from 5")
        sharded.expectChange(
            .assignSlots([SlotAssignment(shard: try home(1, sharded), slots: .all)]))
        expectRefusal(of: count(5), in: sharded, saying: "only database 0")
    }

    @Test func `the replicas of a bootstrap come from other zones, and the rest are spares`() {
        let nodes = (1...5).map { JoinTarget(host: "h", respPort: $0, busPort: 10 + $0) }
        let manifest = BootstrapManifest(nodes: nodes, replicasPerShard: 2, keyspace: .databases)
        #expect(manifest.placement(zones: ["a", "a", "b", "b", "c"]) == [[0, 2, 4]])
        #expect(manifest.slots == [.all])
    }
}
