package import EmberCluster

/// A key of the source as it was at some moment.
package struct ImportedKey: Hashable, Sendable {
    /// The position of a payload that has only some elements of a large collection.
    package struct Chunk: Hashable, Sendable {
        package let index: Int
        package let isLast: Bool

        package init(index: Int, isLast: Bool) {
            self.index = index
            self.isLast = isLast
        }
    }

    package let name: [UInt8]
    /// The value as `RESTORE` takes it; nil for a key that is not there any more.
    package let payload: [UInt8]?
    /// Unix milliseconds; 0 for a key that does not expire.
    package let expiry: Int64
    /// The database that it goes to; nil in the keyspace `slots`.
    package var database: Database?
    /// Nil for a whole value. The chunks of a value follow each other; only a reader that has set
    /// ``RDBStream/wholeByteLimit`` gets any.
    package var chunk: Chunk?

    /// Whether this adds elements to the key before it.
    package var isContinuation: Bool { chunk?.index ?? 0 > 0 }
    /// Of the name and the payload.
    package var byteCount: Int { name.count + (payload?.count ?? 0) }

    /// The slot that it goes to.
    package var slot: HashSlot { keySlot(name, in: database) }

    package init(
        _ name: [UInt8], in database: Database? = nil, payload: [UInt8]?, expiry: Int64 = 0
    ) {
        self.name = name
        self.database = database
        self.payload = payload
        self.expiry = expiry
    }
}

extension ImportedKey {
    /// About the bytes that the store needs for a key beside its name and value.
    package static let storeOverhead = 48
    /// The error text for a payload that cannot be decoded.
    package static let damagedValue =
        "the source contains a damaged value; import from another copy of the data"

    /// About the size of the value without compression; nil unless that is above `limit` bytes.
    package func valueByteCount(ifAbove limit: Int) -> Int? {
        guard let payload, payload.count * LZF.ratioLimit > limit else { return nil }
        let count = payload.count + payload.withUnsafeBytes(ValuePayload.uncompressedByteCount)
        return count > limit ? count : nil
    }

    /// Such a hash ends with its last field.
    package var hasExpiringFields: Bool {
        payload?.first.flatMap(RDBType.init)?.hasExpiringFields == true
    }

    /// Nil for a key that is not there, or that is of a type which this cluster stores.
    package var leftOut: LeftOut? {
        guard let payload, let code = payload.first else { return nil }
        let version = ValuePayload.version(of: payload) ?? 0
        guard let type = RDBType(code, version: version) else {
            let known = UnreadableType(code, version: version)
            return LeftOut(.otherType(known?.name ?? "number \(code)"), example: name)
        }
        if let module = payload.withUnsafeBytes(ValuePayload.moduleTypeName) {
            return LeftOut(.otherType(module), example: name)
        }
        return type.kind.isStored ? nil : LeftOut(.type(type.kind), example: name)
    }

    /// The same key without what modules have attached to it; nil if they have attached nothing.
    package var withoutMetadata: ImportedKey? {
        payload.flatMap(ValuePayload.removingMetadata).map {
            ImportedKey(name, in: database, payload: $0, expiry: expiry)
        }
    }
}
