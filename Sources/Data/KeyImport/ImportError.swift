package import Keyspace
import RESPCodec

/// Why keys cannot be imported. The description is written for the operator.
package enum ImportError: Error, Hashable, Sendable {
    /// The bytes are no RDB file.
    case notRDB
    /// A later server has written the file.
    case unknownVersion(UInt16)
    /// The file is damaged at this offset.
    case damaged(offset: Int)
    /// The file has a kind of record that this release cannot read or skip.
    case unknownRecord(UInt8, offset: Int)
    /// The string at this offset is longer than this cluster stores.
    case tooLarge(offset: Int)
    case wrongChecksum
    /// A value cannot be decoded, although the bytes around it can.
    case malformedValue
    /// The files of an upload have another number of keys than its client has announced.
    case wrongKeyCount(Int, announced: Int)
    /// The source does not speak the protocol of Redis.
    case protocolBroken
    case notReached(ImportAddress, String)
    /// The data directory has no file of this name.
    case noFile(String)
    /// The source refuses a request, with this error.
    case refused(String)
    /// The copy has ended early, for this reason.
    case interrupted(String)
    /// The source cannot answer now: it loads its keys, for example.
    case busy(String)
    /// The source has lost most of its keys, or somebody has removed them. The cluster has copies.
    case emptied
    /// The source does not remember all commands since the connection broke.
    case historyLost
    /// The source has something that this cluster does not store.
    case leavesOut(LeftOut)
    /// The cluster has so many keys, and the import would mix others with them.
    case notEmpty(Int)
    /// The cluster refuses a key, with this error.
    case notTaken(String)
    /// A primary of this cluster has too little memory for its part of the keys.
    case noMemory(MemoryShortage)
}

extension ImportError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notRDB: "the source is no RDB file"
        case .unknownVersion(let version):
            "the source writes RDB version \(version), and this release reads 1 to 14 and 80"
        case .damaged(let offset): "the RDB file is damaged at byte \(offset)"
        case .unknownRecord(let code, let offset):
            "the RDB file has a record of the unknown type \(code) at byte \(offset); load it into "
                + "the server that wrote it, remove the data of modules, and import that server"
        case .tooLarge(let offset):
            "the RDB file has a string of more than 512 MiB at byte \(offset)"
        case .wrongChecksum: "the checksum of the RDB file is wrong"
        case .malformedValue: "the source has a value that is damaged; use another copy of it"
        case .wrongKeyCount(let count, let announced):
            "the upload has \(count) keys, and \(announced) were announced"
        case .protocolBroken: "the source does not answer like a Redis server"
        case .notReached(let address, let reason): "\(address) cannot be reached: \(reason)"
        case .noFile(let name): "the data directory of the node has no file '\(name)'"
        case .refused(let reason): "the source refuses: \(reason)"
        case .interrupted(let reason): reason
        case .busy(let reason): "the source is busy: \(reason)"
        case .emptied:
            "the source has lost most of its keys, so the cluster keeps its copy; cancel the "
                + "import to keep it for good, or send FLUSHALL to each primary of this cluster "
                + "to follow the source again"
        case .historyLost: "the source has forgotten what it did while the connection was broken"
        case .leavesOut(let thing):
            "the source has \(thing), which this cluster does not store; "
                + "with \"partial\": true the import leaves it out, unless it is an upload"
        case .notEmpty(let count):
            "the cluster has \(count) keys already; remove them, or add others to them with "
                + "\"merge\": true"
        case .notTaken(let reason): "the cluster does not take the keys: \(reason)"
        case .noMemory(let shortage): shortage.description
        }
    }
}

extension ImportError {
    private static let passingErrors = [
        "LOADING", "BUSY", "CLUSTERDOWN", "MASTERDOWN", "NOMASTERLINK", "TRYAGAIN",
    ]
    private static let textLimit = 200

    /// An error of the source. Its text goes into logs and replies, so it must be short, and
    /// name no key.
    ///
    /// - Parameter isOfLogin: Some servers repeat the request in their error. Then only the first
    ///   word is kept, because the others may have the password.
    package init(_ text: String, isOfLogin: Bool = false) {
        let word = String(text.prefix { $0 != " " }.prefix(Self.textLimit))
        let answer = word == "ERR" ? "the password with ERR; it may have none" : word
        let short = isOfLogin ? answer : redactingKeys(inError: String(text.prefix(Self.textLimit)))
        if text.hasPrefix("ERR max number of clients") {
            self = .busy("it takes no more clients")
        } else {
            self = Self.passingErrors.contains(word) ? .busy(short) : .refused(short)
        }
    }

    /// Whether the same request may succeed a little later.
    package var mayPass: Bool {
        switch self {
        case .notReached, .busy, .emptied: true
        default: false
        }
    }
}

/// Something of the source that an import does not bring.
package struct LeftOut: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case type(ValueType)
        /// A type of a module or of a later server, as the source names it.
        case otherType(String)
        /// What a command does that this release does not know.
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
        case .type(let type): "keys of type \(type.name)"
        case .otherType(let name): "keys of type \(name)"
        case .command(let name): "changes by the unknown command \(name)"
        case .database(let number): "keys in database \(number)"
        case .functions(let reason): "functions that this cluster refuses (\(reason))"
        case .moduleData: "data of modules"
        case .appendedBytes(let count):
            "\(count) bytes behind its RDB data, such as the commands of an append-only file"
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
