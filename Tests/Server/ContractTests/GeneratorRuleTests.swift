import Testing

/// Rules that keep the contract usable with the default options of client generators. Each
/// prevents a failure that a generated client has had. The nightly part `api` runs such clients.
struct GeneratorRuleTests {
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    private var replyParts: [JSONValue] {
        contract.parts(of: contract.operations.compactMap { $0.definition["responses"] })
    }

    private var allParts: [JSONValue] {
        contract.parts(of: contract.document["paths"].map { [$0] } ?? [])
    }

    private var unions: [String: JSONValue] {
        (contract.document["components"]?["schemas"]?.object ?? [:]).filter {
            $0.value["oneOf"] != nil
        }
    }

    @Test func `a reply may gain fields and enum values`() {
        let parts = replyParts
        let discriminators: [JSONValue] = parts.compactMap { $0["properties"]?["object"] }
        let closedEnums = parts.filter { $0["enum"] != nil && !discriminators.contains($0) }
        #expect(closedEnums.isEmpty, "use x-extensible-enum in replies")
        let closedObjects = parts.filter { $0["additionalProperties"] == .bool(false) }
        #expect(closedObjects.isEmpty)
    }

    /// The Go client validates a reply to find its alternative. Its validator rejects a pattern on
    /// a time or on a nullable string, so a successful change was reported as an error.
    @Test func `no part of a reply has a pattern`() {
        let patterns = replyParts.compactMap { $0["pattern"]?.string }
        #expect(patterns == [], "use x-ember-pattern, which only our own tests enforce")
    }

    /// Generators decode every success with the schema of the lowest status.
    @Test func `an operation has one schema for all its success codes`() {
        for operation in contract.operations {
            let schemas = Set(contract.successSchemas(of: operation))
            #expect(schemas.count == 1, "\(operation.id)")
            guard operation.method != "GET" else { continue }
            let name = schemas.first??["$ref"]?.string ?? ""
            #expect(name.hasSuffix("OrDryRun"), "\(operation.id)")
        }
    }

    /// Without a format, Go and Java use 32 bits, and fail once a cluster has run long enough.
    @Test func `a number has 64 bits, unless it has a small maximum`() {
        let integers = allParts.filter { $0["type"] == .string("integer") }
        #expect(integers.count > 100)
        let narrow = integers.filter {
            $0["format"] != .string("int64") && $0["maximum"]?.integer ?? .max > Int32.max
        }
        #expect(narrow == [], "add format: int64")
        let reals = allParts.filter { $0["type"] == .string("number") }
        #expect(reals.filter { $0["format"] != .string("double") } == [])
    }

    /// The Go client sends `null` for an optional body that is not set, and the node rejects that.
    @Test func `a request body is never optional`() {
        for operation in contract.operations {
            guard let body = operation.definition["requestBody"] else { continue }
            #expect(body["required"] == .bool(true), "\(operation.id)")
        }
    }

    /// A generator calls a union without a name after the first operation that has it.
    @Test func `every union has a name`() {
        let named = Set(unions.values)
        let all = allParts.filter { $0["oneOf"] != nil || $0["anyOf"] != nil }
        #expect(all.filter { !named.contains($0) } == [])
    }

    /// The alternatives of `SlotRangeInput` are an object, a string and a number. OpenAPI allows a
    /// discriminator only among objects, and every generator can tell these three apart.
    @Test func `every union of objects has a discriminator`() throws {
        for (name, union) in unions where name != "SlotRangeInput" {
            let choices = try #require(union["oneOf"]?.array)
            #expect(union["discriminator"]?["propertyName"]?.string == "object", "\(name)")
            let mapping = try #require(union["discriminator"]?["mapping"]?.object)
            #expect(mapping.count == choices.count)
            for choice in choices {
                let schema = contract.resolved(choice)
                let names: [String] = schema["properties"]?["object"]?["enum"]?.strings ?? []
                #expect(schema["required"]?.strings.contains("object") == true, "\(name)")
                try #require(names.count == 1)
                #expect(mapping[names[0]] == choice["$ref"])
            }
        }
    }

    /// Some generators ignore the discriminator. They take the first alternative that has its
    /// required fields, or insist that there is only one.
    @Test func `required fields alone tell a dry run from a result`() throws {
        for (name, union) in unions where name != "SlotRangeInput" {
            let choices = try #require(union["oneOf"]?.array)
            #expect(choices.count == 2 && choices.first == contract.schema("DryRun"), "\(name)")
            let schemas = choices.map(contract.resolved)
            for (own, other) in zip(schemas, schemas.reversed()) {
                let required = own["required"]?.strings ?? []
                #expect(required.contains { other["properties"]?[$0] == nil }, "\(name)")
            }
        }
    }
}
