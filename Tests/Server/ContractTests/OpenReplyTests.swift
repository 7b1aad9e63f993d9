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
        let closedEnums: [[String]] = parts.compactMap { $0["enum"]?.strings }
        #expect(closedEnums == [["plan"]], "use x-extensible-enum in replies")
        let closedObjects = parts.filter { $0["additionalProperties"] == .bool(false) }
        #expect(closedObjects.isEmpty)
    }

    /// A generated client takes the first alternative that fits, and only a plan fits `Plan`.
    @Test func `a plan is the first alternative of a reply`() {
        let plan = contract.schema("Plan")
        let unions = replyParts.compactMap { $0["oneOf"]?.array }.filter { $0.contains(plan) }
        #expect(!unions.isEmpty)
        for choices in unions { #expect(choices.first == plan) }
    }
}
