// What a ``KeyWriter`` asks a primary, and what it reports to its owner.

import EmberCluster
import RDBFormat

extension KeyWriter {
    enum Answer {
        case taken(KeyName)
        /// The primary has taken more of a large value than ever before.
        case advanced
        /// A forwarded command is answered, or never will be.
        case forwarded(ForwardedCommand, isConfirmed: Bool)
        /// The primary did not take the key now. It may do so later, or another one may.
        case returned(ImportedKey, reason: String)
        /// The keys of a slot; nil if the primary does not serve it now.
        case listed(HashSlot, [[UInt8]]?)
        /// The reply to a step of a scan; nil if none comes.
        case scanned(Reply?)
        /// The primary refuses a database. Nothing is sent until the connection has ended.
        case unselected(reason: String)
        /// The primary serves so many keys, and its replicas have all that it was sent.
        case confirmed(keyCount: Int)
        case unconfirmed(reason: String)
        /// What the primary has under the name of a key that was to be compared.
        case found(ImportedKey, expected: ImportedKey)
        /// The primary has taken the function libraries, unless there is a reason.
        case libraries(refusal: String?)
    }

    enum Request: Sendable {
        case write(ImportedKey)
        /// Asks whether the key of a large value exists.
        case lookup(ImportedKey)
        /// One command of a large value.
        case piece(byteCount: Int)
        /// The commands that end a large value; see ``LargeWrites/end(_:keepsExisting:)``.
        case end(ImportedKey, replyCount: Int, failure: String?)
        /// A transaction that writes a whole value; see ``HashTransaction``.
        case transaction(ImportedKey, replyCount: Int)
        case forward(ForwardedCommand)
        /// Removes a key that may have a part of its value. The key is written again later.
        case discard(KeyName)
        case listing(HashSlot)
        case scan(KeyScans.Step)
        case selection(Database)
        case confirmation(replicaCount: Int, hasDatabases: Bool)
        /// Asks for the type of the key that a write would replace.
        case type(ImportedKey)
        case comparison(ImportedKey)
        /// Replaces all function libraries with those of this code.
        case libraries([[UInt8]])

        var replyCount: Int {
            switch self {
            case .write, .lookup, .piece, .discard, .scan, .selection, .type, .libraries: 1
            case .comparison: 2
            case .end(_, let count, _), .transaction(_, let count): count
            case .forward(let command): command.replyCount
            case .listing: 3
            case .confirmation(_, let hasDatabases): hasDatabases ? 3 : 2
            }
        }

        /// The database that must be selected; nil if any will do.
        var database: Database? {
            switch self {
            case .write(let key), .comparison(let key): key.database
            case .forward(let command): command.keys[0].name.database
            case .discard(let name): name.database
            case .scan(let step): step.database
            case .lookup, .piece, .end, .transaction, .listing, .selection, .confirmation, .type,
                .libraries:
                nil
            }
        }

        /// The value that the request has yet to write or to compare.
        var key: ImportedKey? {
            switch self {
            case .write(let key), .lookup(let key), .end(let key, _, _), .transaction(let key, _),
                .type(let key), .comparison(let key):
                key
            case .piece, .forward, .discard, .listing, .scan, .selection, .confirmation, .libraries:
                nil
            }
        }
    }
}
