import EmberCluster
import RDBFormat
import TestKit
import Testing

@testable import KeyImport

@Suite struct SourceReportTests {
    private func address(_ port: UInt16) -> ImportAddress { ImportAddress(host: "h", port: port) }

    private func report(_ port: UInt16, _ fields: String, nodes: String? = nil) throws
        -> SourceReport
    {
        let info =
            "redis_version:7.0.1 run_id:\(port) cluster_enabled:\(nodes == nil ? 0 : 1) \(fields)"
        var report = try SourceReport(of: address(port), info: info.replacing(" ", with: "\r\n"))
        if let nodes { try report.add(nodes: nodes) }
        return report
    }

    @Test func `the nodes that own or import slots are the sources`() throws {
        let nodes = """
            aa h:1@17001,host-1 master - 0 1 2 connected 0-5460
            bb :2@17002 myself,master - 0 1 3 connected 5460-16383 [93-<-aa] [6000->-aa]
            cc h:3@17003 slave aa 0 1 2 connected
            dd h:4@17004 master - 0 1 4 connected
            ee :0@0 master,fail,noaddr - 0 1 1 disconnected
            """
        var topology = SourceTopology(seeds: [address(2)])
        topology.update([try report(2, "role:master", nodes: nodes)])
        #expect(topology.primaries.map(\.address) == [address(2), address(1)])
        #expect(
            topology.primaries.map { "\($0.slots)/\($0.importing)" } == [
                "5460-16383/93", "0-5459/",
            ])
        #expect(topology.addresses.map(\.port) == [2, 1, 3, 4])
        #expect(topology.primaryReports == nil && topology.missingAddress == address(1))

        // A server of another cluster has got the address.
        let foreignNodes = "ff h:1@1 myself,master - 0 1 9 connected 0-16383"
        topology.update([try report(1, "role:master", nodes: foreignNodes)])
        #expect(topology.primaries.count == 2 && topology.report(of: address(1)) == nil)
    }

    @Test func `nodes have the endpoints that their clients get`() throws {
        func addresses(_ endpoint: String?, others: String) throws -> [ImportAddress] {
            func text(_ text: String?) -> Reply { .bulk(text.map { Array($0.utf8) }) }
            let node = Reply.list([
                text(endpoint), .integer(1), text("aa"), .list([text(others), text("x")]),
            ])
            let slots = Reply.list([.list([.integer(0), .integer(16_383), node])])
            let type = try #require(EndpointType(slots: slots))
            var found = try report(1, "role:master")
            try found.add(
                nodes: """
                    aa 10.0.0.1:1@11,one myself,master - 0 1 2 connected 0-16383
                    bb 10.0.0.2:2@12,two,shard-id=7 master - 0 1 3 connected
                    cc 10.0.0.3:3@13,,shard-id=8 slave aa 0 1 2 connected
                    """, type: type)
            return found.nodes.compactMap(\.address)
        }
        #expect(try addresses("one", others: "ip").map(\.host) == ["one", "two", "10.0.0.3"])
        #expect(try addresses(nil, others: "ip").map(\.host) == ["h", "h", "h"])
        let plain = try addresses("10.0.0.1", others: "hostname")
        #expect(plain.map(\.announcedName) == ["one", "two", nil])
        #expect(plain.first == ImportAddress(host: "10.0.0.1", port: 1))
    }

    @Test func `nodes that share their endpoint are reached at their IP addresses`() throws {
        var found = try report(1, "role:master")
        try found.add(
            nodes: """
                aa 10.0.0.1:1@11 myself,master - 0 1 2 connected 0-100
                bb 10.0.0.2:1@11 master - 0 1 3 connected 101-16383
                """, type: .askedHost)
        #expect(found.nodes.map(\.address?.host) == ["10.0.0.1", "10.0.0.2"])
    }

    @Test func `the error of a job says why a server was not reached`() {
        let error = ImportError.notReached(address(1), "connection refused")
        #expect("\(error.clusterError(isOfUpload: false))".hasSuffix("h:1: connection refused"))
    }

    @Test func `a source is not complete while an owner of slots has no address`() throws {
        let own = "aa h:1@17001 myself,master - 0 1 2 connected 0-99"
        let lost = "\nbb :0@0 master,fail,noaddr - 0 1 1 disconnected 100-16383"
        var topology = SourceTopology(seeds: [address(1)])
        topology.update([try report(1, "role:master", nodes: own + lost)])
        #expect(topology.primaryReports == nil)
        #expect(topology.blocker?.contains("slot 100 in the Redis Cluster has no address") == true)
        topology.update([try report(1, "role:master", nodes: own + " 100-16383" + lost)])
        #expect(topology.primaryReports?.count == 1)
    }

    @Test func `a dry run expects the keys that a cluster has not listed in its later slots`()
        throws
    {
        var state = try oneNode()
        let second = NodeID(high: 2, middle: 0, low: 0)
        let high = SlotSet([SlotRange(start: 8_192, end: 16_383)!])
        let other = NodeAddress(host: "h", respPort: 4, httpPort: 5, busPort: 6)
        let first = try #require(state.shards.first).id
        let admission = NodeAdmission(id: second, address: other, slots: SlotSet(), nonce: 1)
        #expect(state.apply(.addNode(admission), at: 3) == .changed)
        let commands: [ClusterCommand] = [
            .unassignSlots(high, from: nil), .releaseSlots(first, upTo: 4),
            .assignSlots([SlotAssignment(shard: ShardID(ofFirstPrimary: second), slots: high)]),
        ]
        for (number, command) in commands.enumerated() {
            #expect(state.apply(command, at: Revision(4 + number)) == .changed)
        }
        let names = (0..<2_000).map { Array("\($0)".utf8) }.sorted { keySlot($0) < keySlot($1) }
        var survey = ImportSurvey(sources: [])
        for name in names.prefix(200) { survey.count(name, valueByteCount: 950) }
        survey.extrapolate(from: 200, to: 2_000)
        let request = ImportRequest(from: .file("f"), by: second, boot: 1)
        func fits(_ room: Int) -> Int {
            var survey = survey
            survey.targets = [1, 4].map {
                ImportTarget(address($0), keyCount: 0, info: "maxmemory:\(room)")
            }
            survey.check(request, ImportRoutes(state), ImportTerms())
            return 2 - survey.blockers.count
        }
        #expect(fits(1_200_000) == 2 && fits(800_000) == 0)
    }

    @Test func `a stand-alone source is followed to the replica that takes its place`() throws {
        let first = try report(
            1, "role:master master_replid:a slave0:ip=h,port=2 slave1:ip=h,port=0")
        let promoted = try report(2, "role:master master_replid:b master_replid2:a")
        var topology = SourceTopology(seeds: [address(1)])
        topology.update([first])
        #expect(topology.addresses.map(\.port) == [1, 2])
        var detached = topology
        detached.update([first, promoted])
        #expect(detached.isPrimary(address(1)))

        topology.update([promoted])
        #expect(topology.isPrimary(address(2)) && topology.secondPrimary == nil)
        topology.update([promoted, try report(1, "role:master master_replid:c")])
        #expect(topology.isPrimary(address(2)) && topology.secondPrimary == address(1))
        topology.update([try report(2, "role:slave master_host:h master_port:5")])
        #expect(topology.isPrimary(address(5)))
    }

    @Test func `fields and databases are found in INFO`() throws {
        let found = try report(1, "db0:keys=3,expires=0 db7:keys=2,expires=0 role:master")
        #expect(found.databases.map(\.number) == [0, 7] && found.isPrimary)
        #expect([nil, 7, 8].map(found.keyCount(for:)) == [3, 3, 5])
        #expect(try report(1, "db0:keys=\(Int.max)").keyCount(for: nil) == RDBStream.keyCountLimit)
        #expect(throws: ImportError.busy("h:1 is loading its dataset")) {
            try report(1, "loading:1")
        }
        #expect(throws: ImportError.self) { try report(1, "redis_mode:sentinel") }
        #expect(found.refusalAsSource == nil)
        let ember = "ember_version:0.7.0 run_id:\(NodeID(high: 1, middle: 0, low: 0))"
        for kind in ["redis_version:6.0.9", ember] {
            #expect(try report(1, kind).refusalAsSource != nil)
        }
    }

    @Test func `a copy is kept when the source is emptied, or restarts with fewer keys`() throws {
        func isKept(keys: Int, uptime: Int) throws -> Bool {
            let source = try report(1, "db0:keys=\(keys) uptime_in_seconds:\(uptime)")
            return [source].haveLostKeys(of: 100, age: 60)
        }
        #expect(try isKept(keys: 70, uptime: 5))
        #expect(try isKept(keys: 3, uptime: 900))
        #expect(try !isKept(keys: 95, uptime: 5))
        #expect(try !isKept(keys: 40, uptime: 900))
    }

    @Test func `a dry run compares the keys with the request and with the room`() throws {
        let state = try oneNode()
        let routes = ImportRoutes(state)
        let node = try #require(state.nodes.first?.id)
        func blockers(_ survey: ImportSurvey, lenient: Bool) -> [ImportError] {
            var survey = survey
            let request = ImportRequest(
                from: .file("f"), by: node, boot: 1, merges: lenient,
                isPartial: lenient)
            let info = "maxmemory:5000\r\nused_memory:1000\r\n"
            survey.targets = [ImportTarget(address(1), keyCount: 7, info: info)]
            survey.check(request, routes, ImportTerms())
            return survey.blockers
        }
        var survey = ImportSurvey(sources: [])
        survey.count([1, 2], valueByteCount: 950)
        survey.note([3], ofType: "vectorset", usage: .integer(100))
        let vectors = LeftOut(.otherType("vectorset"), example: [3])
        #expect(blockers(survey, lenient: false) == [.leavesOut(vectors), .notEmpty(7)])
        #expect(blockers(survey, lenient: true).isEmpty)
        survey.extrapolate(from: 2, to: 10)
        survey.checkVersion(of: [99, 0, 0, 0, 0, 0, 0, 0, 0, 0])
        let found = blockers(survey, lenient: true)
        #expect(found.count == 2 && found.first == .rdb(.unknownVersion(99)))
        #expect("\(found)".contains("uses 1000 bytes and would need about 5000 more"))
    }

    @Test func `a node writes to itself at its own listener, and names what it announces`() throws {
        let state = try oneNode()
        let listener = LocalListener(boundTo: "0.0.0.0", port: 9, tlsPort: nil)
        let id = try #require(state.nodes.first?.id)
        let own = ImportRoutes(state, own: (id, listener)).addresses[0]
        #expect(own.socket == ("127.0.0.1", 9) && own.description == "h:1")
        let other = NodeID(high: 99, middle: 0, low: 0)
        #expect(ImportRoutes(state, own: (other, listener)).addresses[0].socket == ("h", 1))
    }
}
