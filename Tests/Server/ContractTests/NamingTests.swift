import TestKit
import Testing

/// One word for one thing. The rules hold for the whole contract, so also for new operations.
struct NamingTests {
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    private typealias Field = (name: String, schema: JSONValue)

    /// The fields of the objects in the value, and in all that it refers to.
    private func fields(in values: [JSONValue]) -> [Field] {
        contract.parts(of: values).flatMap {
            ($0["properties"]?.object ?? [:]).map { ($0.key, $0.value) }
        }
    }

    private var requestFields: [Field] {
        fields(in: contract.operations.compactMap { $0.definition["requestBody"] })
    }

    private var replyFields: [Field] {
        fields(in: contract.operations.compactMap { $0.definition["responses"] })
    }

    private var queryParameters: [Field] {
        contract.operations.flatMap(contract.parameters).filter { $0["in"] == .string("query") }
            .map { ($0["name"]?.string ?? "", $0["schema"] ?? .null) }
    }

    @Test func `names are in snake case, and none is a second word for the same thing`() {
        let synonyms: Set = [
            "limit", "cursor", "trouble", "last_error", "params", "target_id", "successor_id",
            "self_id", "paused", "holds", "ok",
            "began_at", "finished_at", "time", "size_bytes",
        ]
        let names = Set((requestFields + replyFields + queryParameters).map { $0.name })
        #expect(names.contains("page_size") && names.contains("lost_bytes"))
        #expect(names.intersection(synonyms) == [])
        #expect(names.filter { $0.wholeMatch(of: /[a-z][a-z0-9]*(_[a-z0-9]+)*/) == nil } == [])
        let codes = ["ProblemCode", "BlockerCode", "EventType"].flatMap(contract.enumeration)
        #expect(names.union(codes).filter { $0.split(separator: "_").contains("job") } == [])
    }

    @Test func `what is wrong is called a finding, a blocker or a check`() throws {
        // The keys of the contract include all paths, schemas, fields and headers.
        let text = try Repository.text(of: "openapi/openapi.json")
        var names = Set(contract.operations.compactMap { $0.definition["operationId"]?.string })
        let pieces = text.utf8.split(separator: UInt8(ascii: "\""))
        for (key, next) in zip(pieces, pieces.dropFirst()) where next.first == UInt8(ascii: ":") {
            names.insert(String(decoding: key, as: UTF8.self))
        }
        names.formUnion(queryParameters.map { $0.name })
        names.formUnion(["ProblemCode", "BlockerCode"].flatMap(contract.enumeration))
        for (schema, field) in [("SpecBlocker", "code"), ("DryRunStep", "action")] {
            let property = contract.resolved(contract.schema(schema))["properties"]?[field]
            let values = try #require(property?["x-extensible-enum"]?.array)
            names.formUnion(values.compactMap { $0.string })
        }
        #expect(names.contains("/v1/cluster/findings") && names.contains("SpecBlocker"))

        // RFC 9457 calls the body of an error a problem. An expiry has a condition, as in Redis.
        let allowed: Set = [
            "Problem", "ProblemCode", "application/problem+json", "x-ember-problems", "condition",
        ]
        let retired = try Regex("problem|obstacle|condition|fault|guard|harm|in.?shape")
        let found = names.subtracting(allowed).filter { name in
            name.lowercased().replacing(/default|precondition/, with: "").contains(retired)
        }
        #expect(found == [])
    }

    @Test func `an operationId starts with the verb of its method, or names a special action`() {
        let verbs: [String: Set<String>] = [
            "GET": ["get", "list"], "PUT": ["set"], "PATCH": ["update"], "DELETE": ["delete"],
            "POST": ["create", "start"],
        ]
        let actions: Set<String> = [
            "acknowledgeFailover", "addNode", "applySpecPlan", "assignSlots", "bootstrapCluster",
            "cancelJoin", "cancelOperation", "closeClients", "cutOverOperation", "dismissFinding",
            "endMaintenanceWindow", "pauseOperation", "removeNode", "renewMaintenanceWindow",
            "reopenSlots", "resetArchive", "restoreFunctions", "restoreUsers", "resumeOperation",
            "transferLeadership", "unassignSlots", "uploadImportData", "verifyArchive",
            "verifyBackup", "verifyShard", "watchEvents",
        ]
        #expect(actions.subtracting(contract.operations.map(\.id)) == [])
        for operation in contract.operations where !actions.contains(operation.id) {
            let verb = String(operation.id.prefix { $0.isLowercase })
            #expect(verbs[operation.method, default: []].contains(verb), "\(operation.id)")
            guard operation.method == "POST" else { continue }
            let expected = contract.statuses(of: operation).contains(202) ? "start" : "create"
            #expect(verb == expected, "\(operation.id)")
        }
    }

    @Test func `a boolean of a reply reads as a claim, unless it is a setting`() {
        let settings = Set(requestFields.map { $0.name } + ["retryable"])
        let others = replyFields.filter { $0.schema["type"] == .string("boolean") }.map { $0.name }
            .filter { !$0.hasPrefix("is_") && !$0.hasPrefix("has_") && !settings.contains($0) }
        #expect(others == [])
    }

    @Test func `the end of a name says its type`() {
        for (name, schema) in requestFields + replyFields {
            let schema = contract.resolved(schema)
            if name.hasSuffix("_at") {
                #expect(schema["format"] == .string("date-time"), "\(name)")
            }
            if name.hasSuffix("_ms") || name.hasSuffix("_bytes") || name.hasSuffix("_count") {
                #expect(schema["type"] == .string("integer"), "\(name)")
            }
        }
    }

    @Test func `a word has one shape in the stable core`() {
        let stable = contract.parts(of: contract.operations.map(\.definition), skipsBeta: true)
        func shapes(of name: String) -> Set<String> {
            let fields = stable.compactMap { $0["properties"]?[name] }.filter { !$0.isBeta }
            let targets = fields.map { $0["items"]?["$ref"]?.string?.split(separator: "/").last }
            return Set(targets.map { String($0 ?? "no list of objects") })
        }
        #expect(shapes(of: "nodes") == ["Node", "TopologyNode"])
        #expect(shapes(of: "slots") == ["SlotRange", "SlotRangeInput"])
        #expect(shapes(of: "plan") == [], "only the spec has a plan; a dry run has steps")
    }

    /// Generated clients send a default along, even where it does not go with the other fields.
    @Test func `no field of a request has a default`() {
        let names = requestFields.filter { contract.resolved($0.schema)["default"] != nil }
        #expect(names.map { $0.name } == [])
    }

    @Test func `a request names nodes and shards by references`() {
        let named = (requestFields + queryParameters).filter {
            $0.name.contains(/(node|primary|shard)_ids?$/)
        }
        #expect(named.count > 5)
        for (name, schema) in named {
            let target = (schema["items"] ?? schema["allOf"]?[0] ?? schema)["$ref"]
            let wanted = name.contains("shard") ? "ShardReference" : "NodeReference"
            #expect(target == contract.schema(wanted)["$ref"], "\(name)")
        }
    }
}
