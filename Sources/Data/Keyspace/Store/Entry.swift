// One key with its value is one block of memory:
//
//      0  hash            UInt32   low half of the key's SipHash
//      4  expiry index    UInt32   index in the partition's ExpiryQueue, or none
//      8  bits 0-23       UInt64   clock of the last access
//         bits 24-37               slot
//         bits 38-40               a ValueType
//         bit  41                  whether the value is an object
//         bits 42-46               size of the block, in units of 16 bytes; 0 for a wide entry
//         bits 47-54               key bytes
//         bits 55-63               value bytes
//     16  key, then value
//
// In a wide entry the sizes do not fit into these bits. They follow as three UInt32 at 16: key
// bytes, value bytes, value capacity. Its key begins at 28. A large block ends with the number of
// its holders; see Entry+Loans.swift.
//
// The value is a string, a small collection in packed form, or a reference to a `ValueObject` and
// the sizes that are counted for it. A value is overwritten in place while it fits; otherwise the
// entry moves to a new block. The bytes of a pinned entry are never overwritten; see `EntryPins`.

/// A reference to one block. Trivial to copy: the ``StorePartition`` that made it frees it.
struct Entry: Equatable {
    static let headerBytes = 16
    static let noExpiry = UInt32.max
    /// The value of an entry that refers to an object.
    static let objectByteCount = 24
    private static let wideHeaderBytes = 28

    let base: UnsafeMutableRawPointer

    /// Allocates a block with the key in it and room for `valueBytes` of a string; no value yet, no
    /// expiry.
    static func make(
        key: UnsafeRawBufferPointer, hash: UInt32, slot: UInt16, valueBytes: Int
    ) -> Entry {
        var byteCount = allocationSize(for: headerBytes + key.count + valueBytes)
        let isWide = byteCount >= 512 || key.count >= 256
        var trailerBytes = 0
        if isWide {
            let needed = wideHeaderBytes + key.count + valueBytes
            if needed > unsharedByteLimit { trailerBytes = holderCountBytes }
            byteCount = allocationSize(for: needed + trailerBytes)
        }
        let entry = Entry(base: allocateBlock(byteCount: byteCount))
        entry.store(hash, at: 0)
        entry.store(noExpiry, at: 4)
        var word = UInt64(slot) &<< 24
        if isWide {
            entry.store(UInt32(key.count), at: 16)
            entry.store(UInt32(0), at: 20)
            entry.store(UInt32(byteCount - wideHeaderBytes - key.count - trailerBytes), at: 24)
            if trailerBytes > 0 { entry.setFirstHolder() }
        } else {
            word |= UInt64(truncatingIfNeeded: byteCount &<< 38 | key.count &<< 47)
        }
        entry.store(word, at: 8)
        if let source = key.baseAddress {
            entry.keyBase.copyMemory(from: source, byteCount: key.count)
        }
        return entry
    }

    /// Frees the block, now or when the replies that send it have left. The caller has dealt with
    /// the object, if there is one.
    func freeBlock() { if countsHolders { removeHolder() } else { deallocateBlock(base) } }

    /// Frees the block and releases the object.
    func free() {
        if isObject { reference.release() }
        freeBlock()
    }

    /// A block with the same bytes. It takes over the object, if there is one.
    func copyBlock() -> Entry {
        let copy = Entry(base: allocateBlock(byteCount: blockByteCount))
        copy.base.copyMemory(from: base, byteCount: valueBase + valueCount - base)
        if countsHolders { copy.setFirstHolder() }
        return copy
    }

    var hash: UInt32 { load(at: 0) }
    var slot: UInt16 { UInt16(truncatingIfNeeded: bits(24, 14)) }

    var type: ValueType {
        get { unsafeBitCast(UInt8(truncatingIfNeeded: bits(38, 3)), to: ValueType.self) }
        nonmutating set { setBits(38, 3, to: Int(newValue.rawValue)) }
    }

    /// 24 bits for `OBJECT IDLETIME` and for eviction.
    var clock: UInt32 {
        get { UInt32(truncatingIfNeeded: bits(0, 24)) }
        nonmutating set { setBits(0, 24, to: Int(newValue & 0xFF_FFFF)) }
    }

    var expiryIndex: UInt32 {
        get { load(at: 4) }
        nonmutating set { store(newValue, at: 4) }
    }
    var expires: Bool { expiryIndex != Self.noExpiry }

    // MARK: Sizes

    @inline(__always) private var isWide: Bool { bits(42, 5) == 0 }

    @inline(__always) var keyCount: Int {
        isWide ? Int(load(at: 16, as: UInt32.self)) : bits(47, 8)
    }

    /// Must not exceed the capacity.
    var valueCount: Int {
        @inline(__always) get { isWide ? Int(load(at: 20, as: UInt32.self)) : bits(55, 9) }
        @inline(__always) nonmutating set {
            precondition(newValue <= valueCapacity, "\(newValue) bytes into \(valueCapacity)")
            guard isWide else { return setBits(55, 9, to: newValue) }
            store(UInt32(truncatingIfNeeded: newValue), at: 20)
        }
    }

    /// Room behind the key.
    @inline(__always) var valueCapacity: Int {
        guard isWide else { return bits(42, 5) &<< 4 &- Self.headerBytes &- bits(47, 8) }
        return Int(load(at: 24, as: UInt32.self))
    }

    @inline(__always) var blockByteCount: Int { isWide ? wideBlockByteCount : bits(42, 5) &<< 4 }

    /// Reads only fields that never change, so it needs no lock. The rounding adds the number of
    /// holders, if the block has one.
    @inline(__always) var wideBlockByteCount: Int {
        let sizes = Int(load(at: 16, as: UInt32.self)) &+ Int(load(at: 24, as: UInt32.self))
        return (Self.wideHeaderBytes &+ sizes &+ 15) & ~15
    }

    /// Memory of the block and of its object.
    var byteCount: Int { isObject ? blockByteCount &+ countedByteCount : blockByteCount }

    // MARK: Bytes

    @inline(__always) private var keyBase: UnsafeMutableRawPointer {
        base + (isWide ? Self.wideHeaderBytes : Self.headerBytes)
    }

    @inline(__always) var valueBase: UnsafeMutableRawPointer { keyBase + keyCount }

    @inline(__always) var key: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: keyBase, count: keyCount)
    }

    /// The string, or the packed collection.
    @inline(__always) var value: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: valueBase, count: valueCount)
    }

    @inline(__always)
    func hasKey(_ other: UnsafeRawBufferPointer, hash otherHash: UInt32) -> Bool {
        hash == otherHash && keyCount == other.count
            && equalBytes(keyBase, other.baseAddress, count: other.count)
    }

    /// The value must fit the capacity.
    @inline(__always)
    func setValue(_ bytes: UnsafeRawBufferPointer) {
        valueCount = bytes.count
        if let source = bytes.baseAddress {
            valueBase.copyMemory(from: source, byteCount: bytes.count)
        }
    }

    // MARK: Objects

    @inline(__always) var isObject: Bool { bits(41, 1) != 0 }

    /// The entry must refer to an object of this class.
    @inline(__always)
    func object<Object: ValueObject>(as _: Object.Type = ValueObject.self) -> Object {
        unsafeDowncast(reference.takeUnretainedValue(), to: Object.self)
    }

    /// Retains the object. The entry must be new, with room for ``objectByteCount``.
    func setObject(_ object: ValueObject) {
        valueCount = Self.objectByteCount
        retain(object)
        setBits(41, 1, to: 1)
        type = object.type
        countedByteCount = object.byteCount
        countedCopyOverhead = 0
    }

    /// Replaces the object by a copy, which takes over its chunks.
    func relocateObject() { retain(reference.takeRetainedValue().copy()) }

    private func retain(_ object: ValueObject) {
        let address = UInt(bitPattern: Unmanaged.passRetained(object).toOpaque())
        valueBase.storeBytes(of: address, as: UInt.self)
    }

    @inline(__always) var reference: Unmanaged<ValueObject> {
        .fromOpaque(UnsafeRawPointer(bitPattern: valueBase.loadUnaligned(as: UInt.self))!)
    }

    /// The object's memory, as the partition has counted it.
    var countedByteCount: Int {
        get { valueBase.loadUnaligned(fromByteOffset: 8, as: Int.self) }
        nonmutating set { valueBase.storeBytes(of: newValue, toByteOffset: 8, as: Int.self) }
    }

    /// ``ValueObject/copyOverhead(keyByteCount:)``, as the partition has counted it.
    var countedCopyOverhead: Int {
        get { valueBase.loadUnaligned(fromByteOffset: 16, as: Int.self) }
        nonmutating set { valueBase.storeBytes(of: newValue, toByteOffset: 16, as: Int.self) }
    }

    // MARK: The header

    @inline(__always)
    private func bits(_ first: Int, _ count: Int) -> Int {
        Int(truncatingIfNeeded: load(at: 8, as: UInt64.self) &>> UInt64(first)) & (1 &<< count &- 1)
    }

    @inline(__always)
    private func setBits(_ first: Int, _ count: Int, to value: Int) {
        store(load(at: 8, as: Int.self) & ~((1 &<< count &- 1) &<< first) | value &<< first, at: 8)
    }

    @inline(__always)
    private func load<Value: FixedWidthInteger & BitwiseCopyable>(
        at offset: Int, as: Value.Type = Value.self
    ) -> Value {
        base.load(fromByteOffset: offset, as: Value.self)
    }

    @inline(__always)
    private func store(_ value: some FixedWidthInteger & BitwiseCopyable, at offset: Int) {
        base.storeBytes(of: value, toByteOffset: offset, as: Swift.type(of: value))
    }
}

/// Compares eight bytes a step. `right` may be nil when `count` is 0.
@inline(__always)
func equalBytes(_ left: UnsafeRawPointer, _ right: UnsafeRawPointer?, count: Int) -> Bool {
    guard let right else { return count == 0 }
    var offset = 0
    while offset &+ 8 <= count {
        guard
            left.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                == right.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        else { return false }
        offset &+= 8
    }
    while offset < count {
        guard
            left.load(fromByteOffset: offset, as: UInt8.self)
                == right.load(fromByteOffset: offset, as: UInt8.self)
        else { return false }
        offset &+= 1
    }
    return true
}
