/// Checks documents against the part of OpenAPI 3.0 schemas that the contract uses; a keyword
/// outside of it is an issue, so that none is ignored in silence.
///
/// Objects are closed: a member that the schema does not name is an issue, although clients are
/// asked to ignore such members. What the server sends, the contract must describe. For the same
/// reason, an open enum allows only its known values.
struct SchemaValidator {
    let contract: Contract

    private static let known: Set<String> = [
        "type", "description", "enum", "pattern", "format", "minimum", "maximum", "minLength",
        "maxLength", "minItems", "maxItems", "items", "required", "properties", "nullable", "allOf",
        "oneOf", "additionalProperties", "default", "x-ember-problems", "x-extensible-enum",
        "x-swift-type", "x-swift-default", "x-ember-always-sent", "x-ember-pattern",
        "x-stability", "discriminator",
    ]

    /// What does not fit, each with its location; empty if the document fits.
    func issues(
        _ value: JSONValue, _ schema: JSONValue, at location: String = "$"
    ) -> [String] {
        let schema = contract.resolved(schema)
        let unknown = Set((schema.object ?? [:]).keys).subtracting(Self.known)
        guard unknown.isEmpty else { return ["\(location): schema keywords \(unknown.sorted())"] }
        if value == .null {
            return schema["nullable"] == .bool(true) ? [] : ["\(location): null"]
        }
        if let parts = schema["allOf"]?.array {
            return parts.flatMap { issues(value, $0, at: location) }
        }
        if let discriminator = schema["discriminator"] {
            let property = discriminator["propertyName"]?.string ?? ""
            guard let name = value[property]?.string, let target = discriminator["mapping"]?[name]
            else { return ["\(location): \(property) selects no schema"] }
            return issues(value, .object(["$ref": target]), at: location)
        }
        if let choices = schema["oneOf"]?.array {
            let results = choices.map { issues(value, $0, at: location) }
            let fitting = results.count(where: \.isEmpty)
            return fitting == 1 ? [] : ["\(location): fits \(fitting) of oneOf: \(results)"]
        }
        if let allowed = schema.knownValues?.array, !allowed.contains(value) {
            return ["\(location): \(value) is not in \(allowed.compactMap(\.string))"]
        }
        switch (schema["type"]?.string, value) {
        case ("object", .object(let members)): return object(members, schema, location)
        case ("array", .array(let items)): return array(items, schema, location)
        case ("string", .string(let text)): return string(text, schema, location)
        case ("integer", .integer(let number)):
            return checkedNumber(Double(number), schema, location)
        case ("number", .integer(let number)):
            return checkedNumber(Double(number), schema, location)
        case ("number", .real(let number)): return checkedNumber(number, schema, location)
        case ("boolean", .bool): return []
        default: return ["\(location): \(value) is no \(schema["type"]?.string ?? "typed value")"]
        }
    }

    private func object(
        _ members: [String: JSONValue], _ schema: JSONValue, _ location: String
    ) -> [String] {
        guard let properties = schema["properties"]?.object else { return [] }
        let missing = (schema["required"]?.strings ?? []).filter { members[$0] == nil }
        var found = missing.map { "\(location): \($0) is missing" }
        for (name, value) in members.sorted(by: { $0.key < $1.key }) {
            if let property = properties[name] {
                found += issues(value, property, at: "\(location).\(name)")
            } else {
                found.append("\(location): \(name) is not in the contract")
            }
        }
        return found
    }

    private func array(
        _ items: [JSONValue], _ schema: JSONValue, _ location: String
    ) -> [String] {
        var found: [String] = []
        if let least = schema["minItems"]?.integer, items.count < least {
            found.append("\(location): fewer than \(least) items")
        }
        if let most = schema["maxItems"]?.integer, items.count > most {
            found.append("\(location): more than \(most) items")
        }
        guard let element = schema["items"] else { return found + ["\(location): items unknown"] }
        return found
            + items.enumerated().flatMap { issues($1, element, at: "\(location)[\($0)]") }
    }

    private func string(_ text: String, _ schema: JSONValue, _ location: String) -> [String] {
        if let pattern = schema.pattern?.string {
            guard let expression = try? Regex(pattern) else { return ["\(location): bad pattern"] }
            if text.firstMatch(of: expression) == nil {
                return ["\(location): \(text) !~ \(pattern)"]
            }
        }
        if let least = schema["minLength"]?.integer, text.unicodeScalars.count < least {
            return ["\(location): too short"]
        }
        if let most = schema["maxLength"]?.integer, text.unicodeScalars.count > most {
            return ["\(location): too long"]
        }
        return []
    }

    private func checkedNumber(_ number: Double, _ schema: JSONValue, _ location: String)
        -> [String]
    {
        if let least = schema["minimum"]?.integer, number < Double(least) {
            return ["\(location): \(number) is below \(least)"]
        }
        if let most = schema["maximum"]?.integer, number > Double(most) {
            return ["\(location): \(number) is above \(most)"]
        }
        return []
    }
}
