/// Something of the source that an import does not bring.
package struct LeftOut: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case type(RDBType.Kind)
        /// A type of a module or of a later server, as the source names it.
        case otherType(String)
        /// The effect of a command that this release does not know.
        case command(String)
        /// Clusters have database 0 only.
        case database(Int)
        /// The cluster refuses a function library for this reason.
        case functions(String)
        /// Data of a module that belongs to no key.
        case moduleData
        /// So many bytes follow the end of an RDB file, as the commands of an append-only file do.
        case appendedBytes(Int)
    }

    package let kind: Kind
    /// One of the keys. The description lacks it, because viewers read that.
    package let example: [UInt8]?

    package init(_ kind: Kind, example: [UInt8]? = nil) {
        self.kind = kind
        self.example = example.map { Array($0.prefix(Self.exampleByteLimit)) }
    }
}

extension LeftOut: CustomStringConvertible {
    private static let exampleByteLimit = 64

    package var description: String {
        switch kind {
        case .type(let type): "keys of type \(type.rawValue)"
        case .otherType(let name): "keys of type \(name)"
        case .command(let name): "writes made by the unknown command \(name)"
        case .database(let number): "keys in database \(number)"
        case .functions(let reason): "unsupported functions (\(reason))"
        case .moduleData: "module data"
        case .appendedBytes(let count):
            "\(count) bytes after its RDB data, such as the commands of an append-only file"
        }
    }

    /// A sentence with the example, for admins. Empty without one.
    package var exampleNote: String {
        example.map { "; one such key is '\(String(decoding: $0, as: UTF8.self))'" } ?? ""
    }
}

extension [LeftOut] {
    /// A source may name any number of databases.
    private static let kindLimit = 32

    /// Keeps one example of each kind.
    package mutating func note(_ thing: LeftOut) {
        if count < Self.kindLimit, !contains(where: { $0.kind == thing.kind }) { append(thing) }
    }
}
