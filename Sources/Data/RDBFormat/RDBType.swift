/// The first byte of a value in an RDB file.
package enum RDBType: UInt8, Sendable {
    /// What a value is, whatever its encoding. The raw value is the reply to `TYPE`.
    package enum Kind: String, Sendable {
        case string, list, set, hash, stream, module, array
        case sortedSet = "zset"

        /// Whether this cluster stores such values.
        package var isStored: Bool { self != .module && self != .array }
    }

    case string = 0
    case list, set, sortedSet, hash
    case sortedSet2, module, module2
    case hashZipmap = 9
    case listZiplist, setIntset, sortedSetZiplist, hashZiplist, listQuicklist, stream
    case hashListpack, sortedSetListpack, listQuicklist2, stream2, setListpack, stream3
    case hashExpiring, hashExpiringListpack, hashExpiring2, hashExpiringListpack2
    case stream4, stream5, array

    static let firstValkeyVersion: UInt16 = 80

    /// Nil for a number that the writer of this RDB version gives to no known type. Valkey has
    /// numbers of its own from 22 on.
    package init?(_ code: UInt8, version: UInt16) {
        guard version < Self.firstValkeyVersion || code <= Self.hashExpiring.rawValue else {
            return nil
        }
        self.init(rawValue: code)
    }

    /// The value of a module begins with this id: nine characters of 6 bits, and 10 bits of
    /// version.
    static func name(ofModuleType id: UInt64) -> String {
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_")
        return String((0..<9).map { alphabet[Int(id >> UInt64(58 - 6 * $0) & 63)] })
    }

    /// Whether it is one of the encodings for hashes whose fields may expire.
    package var hasExpiringFields: Bool {
        Self.hashExpiring.rawValue...Self.hashExpiringListpack2.rawValue ~= rawValue
    }

    /// What the value is.
    package var kind: Kind {
        switch self {
        case .string: .string
        case .list, .listZiplist, .listQuicklist, .listQuicklist2: .list
        case .set, .setIntset, .setListpack: .set
        case .sortedSet, .sortedSet2, .sortedSetZiplist, .sortedSetListpack: .sortedSet
        case .hash, .hashZipmap, .hashZiplist, .hashListpack, .hashExpiring,
            .hashExpiringListpack, .hashExpiring2, .hashExpiringListpack2:
            .hash
        case .stream, .stream2, .stream3, .stream4, .stream5: .stream
        case .array: .array
        case .module, .module2: .module
        }
    }
}

/// The first byte of each record of an RDB file that is no key.
enum RDBOpcode: UInt8 {
    /// Hints of Redis Enterprise for the next key, with one length each.
    case enterpriseIdleTime = 107
    case enterpriseSlot = 121
    /// What modules attach to the next key. Valkey has the state of a slot import here.
    case keyMetadata = 0xF3
    case slotInfo, function
    case moduleData = 0xF7
    case idleTime, frequency, auxiliaryField, keyCounts
    case expiryInMilliseconds, expiryInSeconds, database, end
}
