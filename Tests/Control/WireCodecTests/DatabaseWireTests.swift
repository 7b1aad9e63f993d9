import EmberCluster
import Testing
import WireCodec
import WireSpecimens

/// The formats that choose the keyspace `databases` (see "Databases" in Keyspace/DESIGN.md).
@Suite struct DatabaseWireTests {
    @Test func `the entries that form the cluster come back`() throws {
        var draw = Draw(seed: 1)
        let nodes = (1...3).map { JoinTarget(host: "h", respPort: $0, busPort: 10 + $0) }
        let jobs = [
            BootstrapManifest(nodes: nodes, replicasPerShard: 1, keyspace: .databases),
            BootstrapManifest(nodes: nodes, writesSpec: true, keyspace: .databases),
            BootstrapManifest(nodes: [nodes[0]], keyspace: .databases),
        ].map { Job(id: JobID(high: 1, low: 1), kind: .bootstrap($0), createdAt: 0, createdBy: "") }
        let layout = ClusterCommand.formation(.layOutDatabases([draw.node(), draw.node()]))
        for entry in [layout] + jobs.map(ClusterCommand.createJob) {
            #expect(try ClusterCommand(wireBytes: entry.wireBytes) == entry)
        }
    }

    @Test(arguments: KeyspaceKind.allCases)
    func `nodes that meet say their keyspace`(keyspace: KeyspaceKind) throws {
        var draw = Draw(seed: 1)
        var introduction = draw.introduction()
        var status = FormationStatus(.blank)
        introduction.functions = 0
        introduction.keyspace = keyspace
        status.keyspace = keyspace
        let messages: [BusMessage] = [
            .request(id: 1, .introduce(introduction)),
            .request(id: 1, .formation(status, joining: nil)),
            .reply(id: 1, .formation(status, .granted)),
        ]
        for message in messages { #expect(try BusMessage(wireBytes: message.wireBytes) == message) }
    }
}
