package import EmberCluster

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
        /// The times at which members of sets, hashes and sorted sets expire in KeyDB.
        case memberExpiry
        /// The definitions of search indexes, in a file of Dragonfly or on a running server.
        case searchIndexes
        /// The file is the base of an append-only log, and the later writes are not in it.
        case laterWrites
        /// Valkey has saved the file while slots were arriving, so it has only some of their keys.
        case slotImport
        /// The files have no key in these slots, which another shard seems to own.
        case otherShards(SlotRange)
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
        case .memberExpiry: "expiry times of members (KeyDB's EXPIREMEMBER)"
        case .searchIndexes: "search indexes"
        case .laterWrites: "the writes after the base of an append-only log"
        case .slotImport: "the rest of an unfinished slot migration"
        case .otherShards(let slots): "the keys of other shards, such as those in slots \(slots)"
        }
    }

    /// Why a file is only part of the data, and how to import all of it. The text follows the
    /// file's name. Nil if the source has the thing, and this cluster cannot store it.
    package var incompleteness: String? {
        switch kind {
        case .laterWrites:
            """
            is the base of an append-only log, so its RDB data lacks every write since the log \
            was last rewritten; start Redis on the whole log, and import from that server or from \
            the file that its SAVE writes
            """
        case .slotImport:
            """
            was saved while slots were migrating to its Valkey node, so it has only some keys of \
            those slots; finish or cancel the migration, and save the files of all shards again
            """
        case .otherShards(let slots):
            """
            has no key in slots \(slots), so it seems to be only part of a cluster; import the \
            files of all shards together with 'emberctl import --file A --file B', or import from \
            the running cluster
            """
        case .type, .otherType, .command, .database, .functions, .moduleData, .appendedBytes,
            .memberExpiry, .searchIndexes:
            nil
        }
    }

    /// A clause with what skipping it would mean and what to do, or nothing if that is obvious.
    package var advice: String {
        switch kind {
        case .memberExpiry:
            "; these members would never expire, so remove them on the source first"
        case .searchIndexes: "; drop them on the source with FT.DROPINDEX, which keeps the keys"
        default: ""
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
