internal import CJansson
internal import EmberCluster

/// Reads JSON into Swift values: `Decodable` over a jansson tree, strict about what it does not
/// know.
///
/// **Unknown fields are refused**, unless the caller ignores them, as a client does with replies of
/// a later version. Each value that is decoded has a node. When a type opens a keyed
/// container on it, every key of the object is put to the container's `CodingKey` type; a key that
/// no container of that value could name is unknown once the value's `init(from:)` returns. Types
/// with synthesised conformances therefore refuse what they do not declare, dictionaries accept
/// every key, and a hand-written type may open several containers on one object (a discriminated
/// union): the declared keys add up.
///
/// Integers must be written as integers and fit their type; a real accepts both. Enums with raw
/// values that are `CaseIterable` name the values they accept. A type explains a refusal of its own
/// by throwing `DecodingError.dataCorrupted` with a sentence for the client.
///
/// **No error repeats a value of the document**, because any value may be a password, and errors
/// end up in the logs of clients. The pointer or the location says where the value is.
package enum JSONReader {
    /// Deepest nesting of a document; our deepest request has 5 levels.
    package static let depthLimit = 16

    /// The treatment of fields that the type does not declare.
    package enum UnknownFields: Sendable {
        /// For requests: a misspelt field must not go unnoticed.
        case refused
        /// For replies: a later version may say more.
        case ignored
    }

    /// - Parameter sizeLimit: longest document in bytes.
    package static func read<T: Decodable>(
        _ type: T.Type, from bytes: some Collection<UInt8>, sizeLimit: Int = 1 << 20,
        unknownFields: UnknownFields = .refused
    ) throws(JSONReadError) -> T {
        guard bytes.count <= sizeLimit else {
            throw JSONReadError(.tooLarge(count: bytes.count, limit: sizeLimit))
        }
        let result = bytes.withContiguousStorageIfAvailable { storage in
            Result { () throws(JSONReadError) in
                try read(type, text: UnsafeRawBufferPointer(storage), unknownFields)
            }
        }
        if let result { return try result.get() }
        return try read(
            type, from: Array(bytes), sizeLimit: sizeLimit, unknownFields: unknownFields)
    }

    private static func read<T: Decodable>(
        _ type: T.Type, text: UnsafeRawBufferPointer, _ unknownFields: UnknownFields
    ) throws(JSONReadError) -> T {
        let tree = try JSONTree.parse(text, depthLimit: depthLimit)
        do {
            return try JSONReaderNode.read(
                type, json: tree.root, parent: nil, step: .root, unknownFields)
        } catch {
            throw JSONReadError(describing: error)
        }
    }
}

/// The decoder of one value that is not a scalar. Holds a reference to its JSON, so that a decoder
/// that is kept too long reads stale data and nothing worse.
final class JSONReaderNode: Decoder {
    let json: JSONPointer
    private let parent: JSONReaderNode?
    private let step: JSONStep
    private let policy: JSONReader.UnknownFields
    /// Keys that no container has declared so far; nil until the value has a container.
    private var unclaimed: [String]?
    /// Nested containers have no end of their own: they are checked with the value they are in.
    private var nested: [JSONReaderNode] = []

    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private init(
        json: JSONPointer, parent: JSONReaderNode?, step: JSONStep,
        _ policy: JSONReader.UnknownFields
    ) {
        self.policy = policy
        self.json = json_incref(json)
        self.parent = parent
        self.step = step
    }

    deinit { json_decref(json) }

    var codingPath: [any CodingKey] {
        (parent?.codingPath ?? []) + (step.codingKey.map { [$0] } ?? [])
    }

    var pointer: String { Self.pointer(parent, step) }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy: Key.Type) throws -> KeyedDecodingContainer<Key> {
        try expect(JSON_OBJECT, "an object")
        claim { Key(stringValue: $0) != nil }
        return KeyedDecodingContainer(JSONKeyedReader(node: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        try expect(JSON_ARRAY, "an array")
        unclaimed = []
        return JSONUnkeyedReader(node: self)
    }

    func singleValueContainer() throws -> any SingleValueDecodingContainer {
        unclaimed = []
        return JSONSingleReader(node: self)
    }

    func nest(_ json: JSONPointer, _ step: JSONStep) -> JSONReaderNode {
        let child = JSONReaderNode(json: json, parent: self, step: step, policy)
        nested.append(child)
        return child
    }

    private func expect(_ type: json_type, _ name: String) throws(JSONReadError) {
        guard json.pointee.type != type else { return }
        throw .wrongType(json, expected: name, at: pointer)
    }

    // MARK: Unknown fields

    private func claim(_ isDeclared: (String) -> Bool) {
        unclaimed = (unclaimed ?? JSONScalar.keys(of: json)).filter { !isDeclared($0) }
    }

    /// Issues for the first unknown fields, and the number of the others.
    private struct UnknownFields {
        var issues: [JSONIssue] = []
        var omittedCount = 0
    }

    private func collect(into found: inout UnknownFields) {
        guard policy == .refused else { return }
        let isObject = json.pointee.type == JSON_OBJECT
        let names = unclaimed ?? (isObject ? JSONScalar.keys(of: json) : [])
        let listed = names.prefix(ErrorLimits.listLength - found.issues.count)
        found.issues += listed.map { JSONIssue.unknown($0, in: pointer) }
        found.omittedCount += names.count - listed.count
        for child in nested { child.collect(into: &found) }
    }

    // MARK: Values

    /// Reads `json`, which stands at `step` inside `parent`.
    /// - Parameter policy: for a root; other values are read like their parent.
    static func read<T: Decodable>(
        _ type: T.Type, json: JSONPointer, parent: JSONReaderNode?, step: JSONStep,
        _ policy: JSONReader.UnknownFields = .refused
    ) throws -> T {
        if let scalar = try JSONScalar.value(type, json, { Self.pointer(parent, step) }) {
            return scalar
        }
        let node = JSONReaderNode(
            json: json, parent: parent, step: step, parent?.policy ?? policy)
        var unknown = UnknownFields()
        let value: T
        do {
            value = try T(from: node)
        } catch {
            // A misspelt field is the likely reason for a missing one: name both. But the keys of
            // an object that stands in the place of an array are no fields, and may be values.
            if node.unclaimed != nil { node.collect(into: &unknown) }
            let cause = JSONReadError(describing: error, as: type, at: node)
            throw JSONReadError(
                unknown.issues + cause.issues,
                omittedCount: unknown.omittedCount + cause.omittedCount)
        }
        if node.unclaimed == nil, json.pointee.type != JSON_OBJECT {
            throw JSONReadError.wrongType(json, expected: "an object", at: node.pointer)
        }
        node.collect(into: &unknown)
        guard unknown.issues.isEmpty else {
            throw JSONReadError(unknown.issues, omittedCount: unknown.omittedCount)
        }
        return value
    }

    static func pointer(_ parent: JSONReaderNode?, _ step: JSONStep) -> String {
        guard let parent else { return "" }
        if case .root = step { return parent.pointer }
        return parent.pointer + "/" + step.token
    }
}

extension JSONReadError {
    /// Translates `error`, thrown by somebody's `init(from:)`, for the sender.
    init(describing error: any Error) {
        switch error {
        case let error as JSONReadError:
            self = error
        case DecodingError.dataCorrupted(let context), DecodingError.valueNotFound(_, let context):
            self.init(.invalid(context))
        case DecodingError.typeMismatch(_, let context):
            self.init(.invalid(context, code: .wrongType))
        case DecodingError.keyNotFound(let key, let context):
            let path = context.codingPath + [key]
            self.init(.missing(key.stringValue, at: JSONStep.pointer(path)))
        default:
            self.init(JSONIssue(pointer: "", code: .invalidValue, message: "\(error)"))
        }
    }

    /// As above, with the accepted values when `type` is an enum that refused its raw value.
    init<T>(describing error: any Error, as type: T.Type, at node: JSONReaderNode) {
        if case DecodingError.dataCorrupted = error,
            let accepted = (type as? any (CaseIterable & RawRepresentable).Type)?.acceptedValues
        {
            self.init(
                JSONIssue(
                    pointer: node.pointer, code: .invalidValue,
                    message: "The value must be one of \(accepted)."))
        } else {
            self.init(describing: error)
        }
    }

    static func wrongType(
        _ json: JSONPointer, expected: String, at pointer: String
    ) -> JSONReadError {
        JSONReadError(
            JSONIssue(
                pointer: pointer, code: .wrongType,
                message: "Expected \(expected), got \(JSONScalar.typeName(of: json))."))
    }
}

extension JSONIssue {
    /// A name with other characters than those of fields is not repeated. A slip such as
    /// `{"password:secret": null}` turns a value into a name.
    fileprivate static func unknown(_ name: String, in pointer: String) -> JSONIssue {
        guard name.allSatisfy({ $0.isLetter || $0.isNumber || "_-.".contains($0) }) else {
            return JSONIssue(
                pointer: pointer, code: .unknownField,
                message: "Unknown field. Its name is not shown, because it could contain a secret.")
        }
        let shown = name.excerpt()
        return JSONIssue(
            pointer: pointer + "/" + shown, code: .unknownField,
            message: "Unknown field \"\(shown)\".")
    }

    static func missing(_ name: String, at pointer: String) -> JSONIssue {
        JSONIssue(
            pointer: pointer, code: .missingField, message: "The field \"\(name)\" is required.")
    }

    fileprivate static func invalid(
        _ context: DecodingError.Context, code: Code = .invalidValue
    ) -> JSONIssue {
        JSONIssue(
            pointer: JSONStep.pointer(context.codingPath), code: code,
            message: context.debugDescription)
    }
}

extension CaseIterable where Self: RawRepresentable {
    fileprivate static var acceptedValues: String {
        allCases.map { "\"\($0.rawValue)\"" }.joined(separator: ", ")
    }
}
