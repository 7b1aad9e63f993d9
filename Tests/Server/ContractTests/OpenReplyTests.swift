import Testing

/// A generated client must be able to read the replies of a later release.
struct OpenReplyTests {
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    /// Every part of the contract that describes a reply, without the examples.
    private var replyParts: [JSONValue] {
        var found: [JSONValue] = []
        var seen = Set<String>()
        var pending = contract.operations.compactMap { $0.definition["responses"] }
        while let value = pending.popLast() {
            if let name = value["$ref"]?.string {
                if seen.insert(name).inserted { pending.append(contract.resolved(value)) }
                continue
            }
            found.append(value)
            pending += value.array ?? []
            pending += (value.object ?? [:]).filter { !$0.key.hasPrefix("example") }.values
        }
        return found
    }

    @Test func `a reply may gain fields and enum values`() {
        let parts = replyParts
        let discriminators: [JSONValue] = parts.compactMap { $0["properties"]?["object"] }
        let closedEnums = parts.filter { $0["enum"] != nil && !discriminators.contains($0) }
        #expect(closedEnums.isEmpty, "use x-extensible-enum in replies")
        let closedObjects = parts.filter { $0["additionalProperties"] == .bool(false) }
        #expect(closedObjects.isEmpty)
    }

    @Test func `a reply that may be a plan has a discriminator`() throws {
        let plan = contract.schema("Plan")
        for union in replyParts {
            guard let choices = union["oneOf"]?.array, choices.contains(plan) else { continue }
            #expect(union["discriminator"]?["propertyName"]?.string == "object")
            let mapping = try #require(union["discriminator"]?["mapping"]?.object)
            #expect(mapping.count == choices.count)
            for choice in choices {
                let schema = contract.resolved(choice)
                let required: [String] = schema["required"]?.strings ?? []
                let names: [String] = schema["properties"]?["object"]?["enum"]?.strings ?? []
                #expect(required.contains("object"))
                try #require(names.count == 1)
                #expect(mapping[names[0]] == choice["$ref"])
            }
        }
    }

    /// Some generators ignore the discriminator, and take the first alternative that fits.
    @Test func `a plan is the first alternative of a reply`() {
        let plan = contract.schema("Plan")
        let unions = replyParts.compactMap { $0["oneOf"]?.array }.filter { $0.contains(plan) }
        #expect(!unions.isEmpty)
        for choices in unions { #expect(choices.first == plan) }
    }
}
