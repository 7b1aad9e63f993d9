import Foundation
import TestKit

/// `openapi/openapi.json`, read from the repository.
struct Contract: Sendable {
    struct Operation: Sendable {
        let id: String
        let method: String
        let path: String
        let definition: JSONValue

        /// Whether `node_id` names the node that answers.
        var isAboutOneNode: Bool {
            definition["parameters"]?.array?.contains {
                $0["$ref"]?.string == "#/components/parameters/AskedNode"
            } == true
        }
    }

    /// Read once: it is long, and the tests are many.
    private static let shared = Result { try Contract(reading: "openapi/openapi.json") }

    static func load() throws -> Contract { try shared.get() }

    let bytes: [UInt8]
    let document: JSONValue
    /// By path and method.
    let operations: [Operation]

    init(reading path: String) throws {
        try self.init(bytes: [UInt8](Data(contentsOf: Repository.url(path))))
    }

    init(bytes: [UInt8]) throws {
        self.bytes = bytes
        document = try JSONValue(parsing: bytes)
        operations = (document["paths"]?.object ?? [:]).flatMap { path, item in
            (item.object ?? [:]).compactMap { method, definition in
                definition["operationId"]?.string.map {
                    Operation(
                        id: $0, method: method.uppercased(), path: path, definition: definition)
                }
            }
        }.sorted { ($0.path, $0.method) < ($1.path, $1.method) }
    }

    func operation(_ id: String) -> Operation? { operations.first { $0.id == id } }

    /// The target of a `$ref`; any other value unchanged.
    func resolved(_ value: JSONValue) -> JSONValue {
        guard let reference = value["$ref"]?.string else { return value }
        let steps = reference.dropFirst(2).split(separator: "/")
        let target = steps.reduce(JSONValue?.some(document)) { $0?[String($1)] }
        return target.map(resolved) ?? .object(["unresolved": .string(reference)])
    }

    /// The values and everything in them, with each reference followed once, and without examples.
    ///
    /// - Parameter skipsBeta: Leaves out what is marked as beta, and all that only it refers to.
    func parts(of values: [JSONValue], skipsBeta: Bool = false) -> [JSONValue] {
        var found: [JSONValue] = []
        var seen = Set<String>()
        var pending = values
        while let value = pending.popLast() {
            if let name = value["$ref"]?.string {
                if seen.insert(name).inserted { pending.append(resolved(value)) }
                continue
            }
            if skipsBeta, value.isBeta { continue }
            found.append(value)
            pending += value.array ?? []
            pending += (value.object ?? [:]).filter { !$0.key.hasPrefix("example") }.values
        }
        return found
    }

    /// The schemas of the JSON replies with a status of 2xx.
    func successSchemas(of operation: Operation) -> [JSONValue?] {
        statuses(of: operation).filter { $0 < 300 }.map {
            response(operation, status: $0)?["content"]?["application/json"]?["schema"]
        }
    }

    func schema(_ name: String) -> JSONValue {
        .object(["$ref": .string("#/components/schemas/\(name)")])
    }

    func enumeration(_ name: String) -> Set<String> {
        Set(resolved(schema(name)).knownValues?.strings ?? [])
    }

    /// The parameters of the query and the header, with references resolved.
    func parameters(of operation: Operation) -> [JSONValue] {
        (operation.definition["parameters"]?.array ?? []).map(resolved)
    }

    func takes(_ name: String, _ operation: Operation) -> Bool {
        parameters(of: operation).contains { $0["name"] == .string(name) }
    }

    /// The documented reply of an operation; nil if the status is not documented.
    func response(_ operation: Operation, status: Int) -> JSONValue? {
        operation.definition["responses"]?[String(status)].map(resolved)
    }

    func statuses(of operation: Operation) -> Set<Int> {
        Set((operation.definition["responses"]?.object ?? [:]).keys.compactMap { Int($0) })
    }

    /// The differences between the reply and the contract of `operation`.
    func issues(_ reply: Reply, to operation: Operation) -> [String] {
        guard let response = response(operation, status: reply.status) else {
            return ["\(operation.id): status \(reply.status) is not documented: \(reply.text)"]
        }
        var found = headerIssues(reply, response)
        guard let content = response["content"]?.object else {
            if !reply.body.isEmpty { found.append("a body that is not documented") }
            return found.map { "\(operation.id) \(reply.status): \($0)" }
        }
        let type = reply.contentType
        if let schema = content[type]?["schema"] {
            let value =
                type.hasSuffix("json") ? try? JSONValue(parsing: reply.body) : .string(reply.text)
            found += value.map { SchemaValidator(contract: self).issues($0, schema) } ?? ["no JSON"]
        } else {
            found.append("content type \(type) is not documented")
        }
        return found.map { "\(operation.id) \(reply.status): \($0)" }
    }

    /// Header fields that are sent and not documented, and the other way round.
    private func headerIssues(_ reply: Reply, _ response: JSONValue) -> [String] {
        let documented = Set((response["headers"]?.object ?? [:]).keys.map { $0.lowercased() })
        let ours: Set<String> = [
            "x-revision", "x-leader", "x-consistency", "etag", "location", "retry-after",
            "x-version",
        ]
        let sent = Set(reply.fields.keys).intersection(ours)
        // A 304 has the header fields of its 200, and these differ between operations.
        let promised =
            reply.status == 304
            ? ["etag"] : documented.intersection(["x-revision", "x-consistency"])
        return sent.subtracting(documented).sorted().map { "header \($0) is not documented" }
            + promised.subtracting(sent).sorted().map { "header \($0) is missing" }
    }
}

extension JSONValue {
    /// The values that a schema lists, whether its enum is closed or open.
    var knownValues: JSONValue? { self["enum"] ?? self["x-extensible-enum"] }

    /// The pattern of a schema, whether or not generators see it.
    var pattern: JSONValue? { self["pattern"] ?? self["x-ember-pattern"] }

    /// Whether this operation, parameter or field is marked as beta.
    var isBeta: Bool { self["x-stability"] == .string("beta") }
}
