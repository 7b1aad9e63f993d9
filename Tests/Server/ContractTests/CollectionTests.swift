import EmberCluster
import TestKit
import Testing

/// Lists, pages, filters and references. The rules hold for every operation of the contract.
@Suite(.serialized) struct CollectionTests {
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    private var lists: [Contract.Operation] {
        contract.operations.filter { $0.id.hasPrefix("list") }
    }

    private func properties(ofReplyTo operation: Contract.Operation) -> [String: JSONValue] {
        let schema = contract.response(operation, status: 200)?["content"]?["application/json"]
        return schema?["schema"].map(contract.resolved)?["properties"]?.object ?? [:]
    }

    /// A list that is merged from several nodes may also name those that it lacks.
    private func itemFields(of list: Contract.Operation) -> [String] {
        properties(ofReplyTo: list).filter { $0.value["type"] == .string("array") }.keys
            .filter { $0 != "unreported_node_ids" }
    }

    @Test func `what has items has a list`() {
        let listed = Set(lists.map(\.path))
        for operation in contract.operations where operation.path.hasPrefix("/v1/") {
            if let brace = operation.path.firstIndex(of: "{") {
                let parent = String(operation.path[..<brace].dropLast())
                #expect(listed.contains(parent), "\(operation.path)")
            }
        }
    }

    @Test func `every list has pages`() {
        for list in lists {
            #expect(contract.takes("page_size", list), "\(list.id)")
            #expect(contract.takes("page_token", list), "\(list.id)")
            let fields = properties(ofReplyTo: list)
            #expect(fields["next_page_token"]?["nullable"] == .bool(true), "\(list.id)")
            #expect(itemFields(of: list).count == 1, "\(list.id)")
        }
    }

    @Test func `small pages add up to a large one, and a token fits only its list`() async throws {
        var tokens: [String: String] = [:]
        var turned = Set<String>()
        for list in lists {
            let exchange = try #require(
                Exchanges.all.first { $0.operation == list.id && $0.status == 200 })
            let path = String(exchange.request.target.prefix { $0 != "?" })
            let name = try #require(itemFields(of: list).first)
            try await RunningAPI.run { api in
                exchange.setUp(api.cluster)
                func get(_ query: String) async throws -> Reply {
                    try await api.send(.get("\(path)?\(query)", exchange.request.fields))
                }
                let whole = try #require(try await get("page_size=5").json()[name]?.array)
                var seen: [JSONValue] = []
                var token = ""
                for _ in 0..<5 {
                    let page = try await get("page_size=1&page_token=\(token)").json()
                    #expect(page[name]?.array?.count == min(1, whole.count), "\(list.id)")
                    seen += page[name]?.array ?? []
                    guard let next = page["next_page_token"]?.string else { break }
                    token = next
                    tokens[list.id] = next
                    turned.insert(list.id)
                }
                #expect(seen.map(Self.identity) == whole.map(Self.identity), "\(list.id)")
                let foreign = tokens.first { $0.key != list.id }?.value ?? "00"
                #expect(try await get("page_token=\(foreign)").status == 400, "\(list.id)")
            }
        }
        #expect(turned.isSuperset(of: ["listNodes", "listSlotKeys", "listSlotStatistics"]))
    }

    /// An item without the fields that change with time.
    private static func identity(_ item: JSONValue) -> [String: JSONValue]? {
        item.object?.filter { !$0.key.hasSuffix("_ms") }
    }

    @Test func `a page goes on after an item that was removed meanwhile`() async throws {
        try await RunningAPI.run { api in
            // Shards are in the reverse order of their nodes.
            let first = try await api.send(.get("/v1/shards?include_spares&page_size=1")).json()
            #expect(first["shards"]?[0]?["primary_id"]?.string == Exchanges.emptyNode)
            #expect(try await api.send(.delete("/v1/nodes/\(Exchanges.emptyNode)")).status == 200)
            let token = try #require(first["next_page_token"]?.string)
            let rest = try await api.send(.get("/v1/shards?include_spares&page_token=\(token)"))
                .json()
            #expect(rest["shards"]?.array?.count == 3)
        }
    }

    @Test(arguments: [
        ("nodes?role=primary", "nodes", 3), ("nodes?role=replica", "nodes", 1),
        ("nodes?health=suspect", "nodes", 1), ("nodes?zone=a", "nodes", 0),
        ("nodes?shard_id=efff", "nodes", 2), ("nodes?shard_id=efff&role=replica", "nodes", 1),
        ("shards?node_id=127.0.0.1:7004", "shards", 1), ("shards?health=suspect", "shards", 1),
        ("slots?shard_id=efff", "ranges", 1),
        ("raft/members?role=learner", "members", 1),
        ("gossip/members?health=suspect", "members", 1),
        ("failovers?shard_id=efff", "operations", 1), ("failovers?shard_id=dfff", "operations", 0),
        ("failovers?state=failed", "operations", 0), ("operations?kind=failover", "operations", 1),
        ("migrations", "operations", 0),
    ])
    func `a filter leaves the others out`(target: String, name: String, count: Int) async throws {
        try await RunningAPI.run { api in
            Exchanges.failOver(api.cluster)
            let reply = try await api.send(.get("/v1/" + target))
            #expect(try reply.json()[name]?.array?.count == count, "\(reply.text)")
        }
    }

    @Test(arguments: ["prefix", "address", "self"])
    func `a reference does what the whole id does`(form: String) async throws {
        var names: [(id: String, short: String)] = []
        for (position, node) in StubCluster.nodeIDs.enumerated() {
            let shard = StubCluster.shardIDs[position]
            switch form {
            case "prefix":
                names += [("\(node)", node.short), ("\(shard)", shard.short.uppercased())]
            case "address": names.append(("\(node)", StubCluster.address(position).respAuthority))
            default: names = [(Exchanges.node, "self")]
            }
        }
        var count = 0
        for exchange in Exchanges.all where exchange.status < 300 {
            var request = exchange.request
            for (id, short) in names {
                request.target.replace(id, with: short)
                request.body?.replace(id, with: short)
            }
            guard
                (request.target, request.body ?? "") != (
                    exchange.request.target, exchange.request.body ?? ""
                )
            else { continue }
            count += 1
            try await RunningAPI.run { api in
                exchange.setUp(api.cluster)
                let reply = try await api.send(request)
                #expect(reply.status == exchange.status, "\(request.target): \(reply.text)")
            }
        }
        #expect(count > 5)
    }

    @Test func `a reference fits one node, or is refused`() async throws {
        try await RunningAPI.run { api in
            for name in ["2000", "127.0.0.1:7002"] {
                let found = try await api.send(.get("/v1/nodes/\(name)")).json()
                #expect(found["id"]?.string == Exchanges.servingNode)
            }
            let similar = NodeID(high: 2 << 60 | 1, middle: 0, low: 0)
            api.cluster.apply(
                .addNode(
                    NodeAdmission(
                        id: similar, address: StubCluster.address(5), slots: SlotSet(), nonce: 5)))
            for (name, status) in [
                ("2000", 400), ("2000000000000001", 200), ("100", 400), ("9999", 404),
                ("127.0.0.1:1", 404), ("me", 400),
            ] {
                #expect(try await api.send(.get("/v1/nodes/\(name)")).status == status, "\(name)")
            }
        }
    }
}
