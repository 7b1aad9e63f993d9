// How hashes are kept: a small one is a `PackedHash`, a large one a `HashObject`.

import RDBFormat
import RESPCodec

/// A large hash.
final class HashObject: ValueObject {
    var fields: ElementTable
    /// Of the fields that expire. Nil while none does.
    private(set) var expiries: ExpiryIndex?

    fileprivate init(_ fields: ElementTable, expiries: ExpiryIndex?) {
        self.fields = fields
        self.expiries = expiries
    }

    convenience init(_ packed: PackedHash, seed: HashSeed) {
        self.init(ElementTable(seed: seed, expectedCount: packed.count), expiries: nil)
        packed.forEach { set($0) }
    }

    /// Sets the value and the expiry time of a field.
    ///
    /// - Returns: Whether the field is new.
    @discardableResult
    func set(_ field: Element) -> Bool {
        setExpiry(of: field.name, to: field.expiry)
        return fields.set(field.name, to: field.value)
    }

    func setExpiry(of name: UnsafeRawBufferPointer, to when: Int64?) {
        if expiries == nil {
            guard when != nil else { return }
            expiries = ExpiryIndex(seed: fields.seed)
        }
        expiries!.set(name, to: when)
        if expiries!.count == 0 { expiries = nil }
    }

    @inline(__always)
    func field(_ name: UnsafeRawBufferPointer) -> Element? {
        fields.finder.value(of: name).map {
            Element(name, value: $0, expiry: expiries?.finder.when(name))
        }
    }

    func remove(_ name: UnsafeRawBufferPointer) -> Bool {
        setExpiry(of: name, to: nil)
        return fields.remove(name)
    }

    override var type: ValueType { .hash }
    override var count: Int { fields.count }
    override var byteCount: Int { fields.byteCount + (expiries?.byteCount ?? 0) + 160 }
    override var encoding: StaticString { "hashtable" }

    /// Each field that expires has an `HSET` and an `HPEXPIREAT` of its own.
    override func copyOverhead(keyByteCount: Int) -> Int {
        16 * count + (expiries?.count ?? 0) * (96 + 2 * keyByteCount)
    }

    override func copy() -> ValueObject { HashObject(fields, expiries: expiries) }

    override func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        let hasMoreExpiries = expiries?.relocate(piece, by: &relocation) ?? false
        return fields.relocate(piece, by: &relocation) || hasMoreExpiries
    }

    override func snapshot(for output: ValueOutput) -> any ValueSnapshot {
        output.begin(.hash, count: count, firstExpiry: expiries?.earliestTime)
        return Snapshot(fields: fields, expiries: expiries)
    }

    private struct Snapshot: ValueSnapshot {
        var fields: ElementTable
        let expiries: ExpiryIndex?

        mutating func write(to output: ValueOutput) -> Bool {
            // A field that expires takes two commands, and each repeats the key.
            let overhead = expiries == nil ? 0 : 2 * output.keyByteCount
            return fields.drain(overhead: overhead) { [expiries] in
                output.add(Element($0, value: $1, expiry: expiries?.when($0)))
            }
        }
    }
}

struct HashBuilder: ValueBuilder {
    private let context: ValueContext
    private var packed = [PackedHash.header(hasExpiries: false)]
    private var object: HashObject?

    init(_ context: ValueContext) { self.context = context }

    init(_ context: ValueContext, expectedCount: Int) {
        self.context = context
        guard expectedCount > max(context.limits.hashEntries, 1) else { return }
        let fields = ElementTable(seed: context.seed, expectedCount: expectedCount)
        object = HashObject(fields, expiries: nil)
    }

    mutating func add(_ element: Element) -> Bool {
        var field = element
        // Valkey allows later times than Redis does.
        field.expiry = field.expiry.map { min(max($0, 0), ExpiryIndex.timeLimit) }
        if let object { return object.set(field) }
        switch packed.withUnsafeBytes({ PackedHash($0).update(for: field, limits: context.limits) })
        {
        case .replace(let range):
            if range.isEmpty { PackedHash.append(field, to: &packed) }
            return range.isEmpty
        case .repack: packed = packed.withUnsafeBytes { PackedHash($0).withRoomForExpiries() }
        case .overflow:
            object = packed.withUnsafeBytes { HashObject(PackedHash($0), seed: context.seed) }
        }
        return add(field)
    }

    mutating func finish() -> StoredValue? {
        if let object { return .object(object) }
        return packed.count == 1 ? nil : .packed(.hash, packed)
    }
}

extension ValueCodec {
    static let hash = ValueCodec(
        write: { bytes, output in
            let hash = PackedHash(bytes)
            output.begin(.hash, count: hash.count, firstExpiry: hash.firstExpiry)
            hash.forEach { output.add($0) }
        },
        encoding: { PackedHash($0).hasExpiries ? "listpackex" : "listpack" },
        decode: HashBuilder.decode)
}

// These functions take no notice of the time. No argument may point into the hash.
extension PartitionView {
    /// Makes an empty hash. The caller sets this field next.
    mutating func createHash(_ call: KeyspaceCall, for field: Element) -> Entry {
        let expires = field.expiry != nil
        let room = min(1 + PackedHash.byteCount(of: field, withExpiry: expires), 256)
        var hash = create(.hash, call.arguments[1], in: call.slot, room: room)
        splice(&hash, 0..<0, count: 1)
            .storeBytes(of: PackedHash.header(hasExpiries: expires), as: UInt8.self)
        return hash
    }

    /// Sets the value and the expiry time of a field.
    ///
    /// - Returns: Whether the field is new.
    @discardableResult
    mutating func setField(_ field: Element, of hash: inout Entry) -> Bool {
        guard !hash.isObject else { return hash.object(as: HashObject.self).set(field) }
        let packed = PackedHash(hash.value)
        switch packed.update(for: field, limits: context.limits) {
        case .replace(let range):
            let withExpiry = packed.hasExpiries
            let count = PackedHash.byteCount(of: field, withExpiry: withExpiry)
            PackedHash.write(field, withExpiry: withExpiry, to: splice(&hash, range, count: count))
            return range.isEmpty
        case .repack: replacePacked(&hash, by: packed.withRoomForExpiries())
        case .overflow: convert(&hash, to: HashObject(packed, seed: context.seed))
        }
        return setField(field, of: &hash)
    }

    /// Turns a packed hash into a table before a write that names very many fields.
    @inline(__always)
    mutating func prepare(_ hash: inout Entry, forFields count: Int) {
        guard count > PackedHash.searchLimit, count > context.limits.hashEntries, !hash.isObject
        else { return }
        convert(&hash, to: HashObject(PackedHash(hash.value), seed: context.seed))
        // The write may change nothing else.
        countMemory(of: hash)
    }

    /// The hash must have the field.
    mutating func setExpiry(
        ofField name: UnsafeRawBufferPointer, of hash: inout Entry, to when: Int64?
    ) {
        guard !hash.isObject else {
            return hash.object(as: HashObject.self).setExpiry(of: name, to: when)
        }
        if !PackedHash(hash.value).hasExpiries {
            replacePacked(&hash, by: PackedHash(hash.value).withRoomForExpiries())
        }
        let (field, range, _) = PackedHash(hash.value).find(name)
        let start = range.lowerBound + PackedHash.byteCount(of: field!, withExpiry: false)
        let target = splice(&hash, start..<range.upperBound, count: when == nil ? 1 : 9)
        PackedHash.write(expiry: when, to: target)
    }

    /// - Returns: Whether the hash had the field.
    @discardableResult
    mutating func removeField(_ name: UnsafeRawBufferPointer, of hash: inout Entry) -> Bool {
        guard !hash.isObject else { return hash.object(as: HashObject.self).remove(name) }
        let range = PackedHash(hash.value).find(name).range
        if !range.isEmpty { splice(&hash, range, count: 0) }
        return !range.isEmpty
    }

    /// Counts the change, and discards the hash if it is empty.
    mutating func didChangeFields(of hash: Entry, by event: StaticString) {
        notify(.hash, event, hash.key)
        let isEmpty = hash.isObject ? hash.object().count == 0 : PackedHash(hash.value).isEmpty
        didShrink(hash, isEmpty: isEmpty)
    }
}
