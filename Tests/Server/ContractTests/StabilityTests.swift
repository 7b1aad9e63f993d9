import TestKit
import Testing

/// Only a core of the API is promised to stay stable (see "A small stable API" in
/// HTTPAdapter/DESIGN.md), and it is uniform.
struct StabilityTests {
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    private var core: [Contract.Operation] { contract.operations.filter { !$0.definition.isBeta } }

    /// The summary and the description are what the users of a generated client see.
    @Test func `every operation is stable or beta, and says so to people`() {
        for operation in contract.operations {
            let definition = operation.definition
            let isStable = definition["x-stability"] == .string("stable")
            #expect(isStable || definition.isBeta, "\(operation.id): a new operation is beta")
            #expect(definition["summary"]?.string?.hasSuffix(" (beta)") == !isStable)
        }
        for part in contract.parts(of: core.map(\.definition)) where part["operationId"] == nil {
            guard let description = part["description"]?.string else { continue }
            #expect(description.hasPrefix("Beta. ") == part.isBeta, "\(description)")
        }
    }

    @Test func `the guide lists exactly the stable operations`() throws {
        let guide = try Repository.text(of: "openapi/README.md")
        let section = try #require(guide.split(separator: "\n## Compatibility\n").last)
        var listed: [String] = []
        for row in section.matches(of: /\n\| `(\S+)` \| ([A-Z, ]+) \|/) {
            listed += row.2.split(separator: ", ").map { "\($0) \(row.1)" }
        }
        #expect(listed.sorted() == core.map { "\($0.method) \($0.path)" }.sorted())
    }

    /// A generated client refuses a reply that lacks a required field.
    @Test func `a beta field is never required`() {
        for schema in contract.parts(of: contract.operations.map(\.definition)) {
            let required = schema["required"]?.strings ?? []
            #expect(required.filter { schema["properties"]?[$0]?.isBeta == true } == [])
        }
    }

    @Test func `whatever is created in a collection can be read there`() {
        let reads = contract.operations.filter { $0.method == "GET" }
        for operation in contract.operations where operation.method == "POST" {
            guard operation.path.split(separator: "/").count == 2 else { continue }
            let item = reads.first {
                [operation.path + "/{id}", operation.path + "/{name}"].contains($0.path)
            }
            #expect(item?.definition.isBeta == operation.definition.isBeta, "\(operation.path)")
        }
        for operation in contract.operations where operation.method != "GET" {
            for status in contract.statuses(of: operation).intersection([201, 202]) {
                let headers = contract.response(operation, status: status)?["headers"]
                #expect(headers?["Location"] != nil, "\(operation.id) \(status)")
            }
        }
    }

    @Test func `a stable resource names its type, and has the same shape after a change`() {
        func result(of operation: Contract.Operation) -> JSONValue? {
            guard let schema = contract.successSchemas(of: operation).first ?? nil else {
                return nil
            }
            return contract.resolved(schema)["oneOf"]?[1] ?? schema
        }
        for operation in core where operation.path.hasPrefix("/v1/") {
            let schema = result(of: operation)
            let fields = schema.map(contract.resolved)?["properties"]
            #expect((fields?["object"] == nil) == operation.id.hasPrefix("list"), "\(operation.id)")
            if operation.method == "DELETE" {
                #expect(schema == contract.schema("ChangeResult"), "\(operation.id)")
            }
            guard ["PUT", "PATCH"].contains(operation.method),
                let read = core.first(where: { $0.method == "GET" && $0.path == operation.path })
            else { continue }
            #expect(schema == result(of: read), "\(operation.id)")
        }
    }
}
