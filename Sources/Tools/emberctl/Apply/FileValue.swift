import HostSystem
import JSONCoding

/// A value of the file or of the API, with the types of JSON.
enum FileValue: Codable, Equatable {
    /// The keys that lead to a value. The position in a list is a key too.
    typealias Path = [String]

    case null
    case flag(Bool)
    case number(Int64)
    case text(String)
    case list([FileValue])
    case object([String: FileValue])

    /// The JSON of a document, without the field `object`, which a file does not have.
    init(encoding document: some Encodable) throws {
        self = try JSONReader.read(Self.self, from: try JSONWriter.write(document).array)
        self[["object"]] = nil
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let flag = try? container.decode(Bool.self) {
            self = .flag(flag)
        } else if let number = try? container.decode(Int64.self) {
            self = .number(number)
        } else if let text = try? container.decode(String.self) {
            self = .text(text)
        } else if let items = try? container.decode([FileValue].self) {
            self = .list(items)
        } else {
            self = .object(try container.decode([String: FileValue].self))
        }
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .null: try container.encodeNil()
        case .flag(let flag): try container.encode(flag)
        case .number(let number): try container.encode(number)
        case .text(let text): try container.encode(text)
        case .list(let items): try container.encode(items)
        case .object(let members): try container.encode(members)
        }
    }

    /// Rules and code are bytes, so texts differ also where Unicode calls them equivalent.
    static func == (left: FileValue, right: FileValue) -> Bool {
        switch (left, right) {
        case (.null, .null): true
        case (.flag(let left), .flag(let right)): left == right
        case (.number(let left), .number(let right)): left == right
        case (.text(let left), .text(let right)): left.utf8.elementsEqual(right.utf8)
        case (.list(let left), .list(let right)): left == right
        case (.object(let left), .object(let right)): left == right
        default: false
        }
    }

    /// Nil for another type.
    var text: String? { if case .text(let text) = self { text } else { nil } }

    /// Empty for another type.
    var items: [FileValue] { if case .list(let items) = self { items } else { [] } }

    /// Empty for another type.
    var members: [String: FileValue] { if case .object(let all) = self { all } else { [:] } }

    /// Setting a value makes the objects that lead to it.
    subscript(path: Path) -> FileValue? {
        get { path.reduce(self as FileValue?) { $0?.members[$1] } }
        set {
            guard let key = path.first else { preconditionFailure("a path without a key") }
            var members = members
            if path.count == 1 {
                members[key] = newValue
            } else {
                members[key, default: .object([:])][Array(path.dropFirst())] = newValue
            }
            self = .object(members)
        }
    }

    /// All values inside that are no objects, in the order of their paths.
    var leaves: [(path: Path, value: FileValue)] {
        guard case .object(let members) = self else { return [([], self)] }
        return members.sorted { $0.key < $1.key }.flatMap { key, member in
            member.leaves.map { (path: [key] + $0.path, value: $0.value) }
        }
    }

    /// This object, with the ``leaves`` of the other one in place of its own.
    func merging(_ other: FileValue) -> FileValue {
        other.leaves.reduce(into: self) { $0[$1.path] = $1.value }
    }
}
