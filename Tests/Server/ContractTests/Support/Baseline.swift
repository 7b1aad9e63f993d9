import Foundation

/// A baseline lists the promises of the stable operations, without prose and examples.
///
/// A *location* is an operation, a parameter, a body, a reply or a field. An object with a name in
/// the contract stands once for requests (`in Name`) and once for replies (`out Name`), because
/// their rules differ.
///
/// Beta operations and inputs promise nothing. A beta field of a stable reply may disappear, but
/// while it is there, the reply must still be decodable by an old client.
struct Baseline {
    typealias Facts = [String: JSONValue]

    private(set) var locations: [String: Facts] = [:]

    private static let lowerLimits = ["minimum", "minLength", "minItems"]
    private static let upperLimits = ["maximum", "maxLength", "maxItems"]
    private static let roles = ["anybody", "none", "viewer", "operator", "admin"]

    // MARK: Reading a contract

    init(_ contract: Contract) {
        for operation in contract.operations where !operation.definition.isBeta {
            add(operation, of: contract)
        }
    }

    private mutating func add(_ operation: Contract.Operation, of contract: Contract) {
        let location = "\(operation.method) \(operation.path)"
        let definition = operation.definition
        let statuses = contract.statuses(of: operation).sorted()
        locations[location] = [
            "id": .string(operation.id), "role": definition["x-ember-role"] ?? .string("anybody"),
            // Generators name a class or a module after the tag.
            "tag": definition["tags"]?[0] ?? .null,
            "statuses": .array(statuses.map { .integer(Int64($0)) }),
        ]
        let shared = contract.document["paths"]?[operation.path]?["parameters"]?.array ?? []
        for parameter in (shared + (definition["parameters"]?.array ?? [])).map(contract.resolved) {
            if parameter.isBeta, parameter["required"]?.bool != true { continue }
            let name = ["in", "name"].compactMap { parameter[$0]?.string }.joined(separator: ":")
            add(
                parameter["schema"], at: "in \(location) > \(name)",
                isRequired: parameter["required"]?.bool == true, of: contract)
        }
        let body = definition["requestBody"].map(contract.resolved)
        for (type, media) in body?["content"]?.object ?? [:] {
            add(
                media["schema"], at: "in \(location) > \(type)",
                isRequired: body?["required"]?.bool == true, of: contract)
        }
        for status in statuses {
            // The replies that many operations share stand once, unless they are a success.
            let reference = definition["responses"]?["\(status)"]?["$ref"]?.string
            let name = reference != nil && status >= 300 ? "any \(status)" : "\(location) \(status)"
            let response = contract.response(operation, status: status)
            let headers = (response?["headers"]?.object ?? [:]).keys
            let all = Set(headers).union(locations["out \(name)"]?["headers"]?.strings ?? [])
            locations["out \(name)"] = ["headers": .array(all.sorted().map(JSONValue.string))]
            for (type, media) in response?["content"]?.object ?? [:] {
                add(media["schema"], at: "out \(name) > \(type)", of: contract)
            }
        }
    }

    private mutating func add(
        _ schema: JSONValue?, at location: String, isRequired: Bool = false, inBeta: Bool = false,
        of contract: Contract
    ) {
        let isInput = location.hasPrefix("in ")
        let isBeta = inBeta || schema?.isBeta == true
        if isInput, isBeta, !isRequired { return }
        var (facts, name) = Self.flattened(schema, in: contract)
        if let name, facts["properties"] != nil {
            let own = (isInput ? "in " : "out ") + name + (isBeta ? " (beta)" : "")
            if locations[own] == nil {
                locations[own] = [:]
                var object = facts
                object["nullable"] = nil
                add(.object(object), at: own, inBeta: isBeta, of: contract)
            }
            facts = ["type": .string(name), "nullable": facts["nullable"] ?? .bool(false)]
        }
        let kept =
            ["type", "format", "enum", "nullable"]
            + (isInput
                ? Self.lowerLimits + Self.upperLimits + ["default"] : [])
        var own = facts.filter { kept.contains($0.key) }
        if let known = facts["x-extensible-enum"], !isBeta { own["enum"] = known }
        if isInput { own["pattern"] = JSONValue.object(facts).pattern }
        if isBeta { own["beta"] = .bool(true) }
        if own["nullable"] == .bool(false) { own["nullable"] = nil }
        if isRequired { own["required"] = .bool(true) }
        if isInput, facts["additionalProperties"] == .bool(false) { own["closed"] = .bool(true) }
        if let choices = facts["oneOf"]?.array {
            own["type"] = name.map(JSONValue.string)
            // An old client cannot decode a reply with a new alternative.
            if !isInput { own["alternatives"] = .integer(Int64(choices.count)) }
        }
        for choice in facts["oneOf"]?.array ?? [] {
            let (inner, name) = Self.flattened(choice, in: contract)
            let label = name ?? inner["type"]?.string ?? "any"
            add(choice, at: "\(location) > |\(label)", inBeta: isBeta, of: contract)
        }
        locations[location] = own
        let required = facts["required"]?.strings ?? []
        for (field, schema) in facts["properties"]?.object ?? [:] {
            add(
                schema, at: "\(location) > \(field)", isRequired: required.contains(field),
                inBeta: isBeta, of: contract)
        }
        if let items = facts["items"] {
            add(items, at: "\(location) > []", inBeta: isBeta, of: contract)
        }
        if let values = facts["additionalProperties"], values.object != nil {
            add(values, at: "\(location) > *", inBeta: isBeta, of: contract)
        }
    }

    /// The keywords of a schema with those of its `allOf`, and the name of what it refers to.
    private static func flattened(_ schema: JSONValue?, in contract: Contract) -> (Facts, String?) {
        var facts = schema.map(contract.resolved)?.object ?? [:]
        var name = schema?["$ref"]?.string?.split(separator: "/").last.map(String.init)
        let parts = facts.removeValue(forKey: "allOf")?.array ?? []
        let isWrapper = parts.count == 1 && facts["properties"] == nil
        for (inner, innerName) in parts.map({ flattened($0, in: contract) }) {
            facts.merge(inner) { own, other in
                if let own = own.array, let other = other.array { return .array(own + other) }
                guard let fields = own.object, let others = other.object else { return own }
                return .object(fields.merging(others) { first, _ in first })
            }
            if isWrapper { name = name ?? innerName }
        }
        return (facts, name)
    }

    // MARK: Comparing

    /// The changes in `new` that can break a client of this baseline.
    func breaks(in new: Baseline) -> [String] {
        var found: [String] = []
        for (location, old) in locations {
            guard let facts = new.locations[location] else {
                if old["beta"] != nil, old["required"] == nil { continue }
                // The removal of its parent says it all.
                if Self.parent(of: location).map({ new.locations[$0] != nil }) ?? true {
                    found.append("\(location): was removed")
                }
                continue
            }
            found += Self.breaks(old, facts, isInput: location.hasPrefix("in ")).map {
                "\(location): \($0)"
            }
        }
        for (location, facts) in new.locations
        where locations[location] == nil && location.hasPrefix("in ") && facts["required"] != nil {
            guard let parent = Self.parent(of: location), locations[parent] != nil else { continue }
            found.append("\(location): is new and required")
        }
        return found.sorted()
    }

    private static func parent(of location: String) -> String? {
        guard let separator = location.ranges(of: " > ").last else { return nil }
        let parent = location[..<separator.lowerBound]
        // Parameters and bodies belong to their operation.
        let isOperation = parent.hasPrefix("in ") && parent.contains(" /") && !parent.contains(">")
        return String(isOperation ? parent.dropFirst(3) : parent)
    }

    private static func breaks(_ old: Facts, _ new: Facts, isInput: Bool) -> [String] {
        func gained(_ key: String) -> Bool { old[key] == nil && new[key] != nil }
        func lost(_ key: String) -> Bool { old[key] != nil && new[key] == nil }
        func rank(_ facts: Facts) -> Int {
            roles.firstIndex(of: facts["role"]?.string ?? "anybody") ?? roles.count
        }
        var changed = ["id", "tag", "type", "format", "alternatives"].filter { old[$0] != new[$0] }
        if rank(new) > rank(old) { changed.append("role") }
        if isInput {
            changed += ["required", "enum", "closed"].filter(gained) + ["nullable"].filter(lost)
            // No test can decide whether one pattern takes all that another does.
            if new["pattern"] != nil, new["pattern"] != old["pattern"] { changed.append("pattern") }
            if old["default"] != nil, new["default"] != old["default"] { changed.append("default") }
            for key in lowerLimits + upperLimits {
                guard let limit = new[key]?.number else { continue }
                let isLower = lowerLimits.contains(key)
                let isTighter = old[key]?.number.map { isLower ? limit > $0 : limit < $0 }
                if isTighter ?? true { changed.append(key) }
            }
        } else {
            changed += ["required", "enum"].filter(lost) + ["nullable", "beta"].filter(gained)
        }
        let removed = ["enum", "statuses", "headers"].flatMap { key -> [String] in
            guard let values = new[key]?.array else { return [] }
            return (old[key]?.array ?? []).filter { !values.contains($0) }
                .map { "\($0.text) was removed from \(key)" }
        }
        return removed
            + changed.map {
                "\($0) was \(old[$0]?.text ?? "absent"), is \(new[$0]?.text ?? "absent")"
            }
    }
}

extension JSONValue {
    fileprivate var number: Double? {
        if case .real(let number) = self { number } else { integer.map(Double.init) }
    }

    /// Compact, with sorted members.
    fileprivate var text: String {
        switch self {
        case .null: "null"
        case .bool(let value): "\(value)"
        case .integer(let value): "\(value)"
        case .real(let value): "\(value)"
        case .string(let value):
            "\"" + value.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"") + "\""
        case .array(let items): "[" + items.map(\.text).joined(separator: ",") + "]"
        case .object(let members):
            "{"
                + members.sorted { $0.key < $1.key }.map { "\"\($0)\":\($1.text)" }
                .joined(separator: ",") + "}"
        }
    }
}
