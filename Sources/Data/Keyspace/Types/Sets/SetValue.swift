// How sets are kept: a small one is a `PackedSet`, a large one a `SetObject`.

import EmberCluster
import RDBFormat
import RESPCodec

/// A large set. The values in its table are empty.
final class SetObject: ValueObject {
    var members: ElementTable

    init(_ members: ElementTable) { self.members = members }

    convenience init(_ packed: PackedSet, seed: HashSeed) {
        self.init(ElementTable(seed: seed, expectedCount: packed.count))
        packed.forEach { members.insert($0) }
    }

    override var type: ValueType { .set }
    override var count: Int { members.count }
    override var byteCount: Int { members.byteCount + 64 }
    override var encoding: StaticString { "hashtable" }

    override func copy() -> ValueObject { SetObject(members) }

    override func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        members.relocate(piece, by: &relocation)
    }

    override func snapshot(for output: ValueOutput) -> any ValueSnapshot {
        output.begin(.set, count: count)
        return Snapshot(members: members)
    }

    private struct Snapshot: ValueSnapshot {
        var members: ElementTable

        mutating func write(to output: ValueOutput) -> Bool {
            members.drain { name, _ in output.add(Element(name)) }
        }
    }
}

extension ElementTable {
    /// Adds a name without a value, unless the table has it.
    ///
    /// - Returns: Whether the name is new.
    @discardableResult
    mutating func insert(_ name: UnsafeRawBufferPointer) -> Bool {
        let found = lookup(name)
        return found.value == nil
            && set(name, to: UnsafeRawBufferPointer(start: nil, count: 0), at: found)
    }
}

struct SetBuilder: ValueBuilder {
    private let context: ValueContext
    private var packed: [UInt8] = []
    private var object: SetObject?
    private(set) var count = 0

    init(_ context: ValueContext) { self.context = context }

    init(_ context: ValueContext, expectedCount: Int) {
        self.context = context
        guard !context.limits.mayPackSet(count: expectedCount) else { return }
        object = SetObject(ElementTable(seed: context.seed, expectedCount: expectedCount))
    }

    /// - Parameter integers: In ascending order.
    init(_ context: ValueContext, integers: [Int64]) {
        self.init(context, expectedCount: integers.count)
        guard !integers.isEmpty, integers.count <= context.limits.setIntsetEntries,
            // This leaves room for the longest text of an integer.
            8 * integers.count + 32 < EncodingLimits.packedByteLimit
        else {
            for value in integers { withDecimalText(value) { _ = add(Element($0)) } }
            return
        }
        packed = PackedSet.bytes(ofIntegers: integers)
        count = integers.count
    }

    @discardableResult
    mutating func add(_ element: Element) -> Bool {
        let isNew = insert(element.name)
        if isNew { count += 1 }
        return isNew
    }

    private mutating func insert(_ name: UnsafeRawBufferPointer) -> Bool {
        if let object { return object.members.insert(name) }
        if packed.isEmpty { packed = [PackedSet.header(for: name)] }
        switch packed.withUnsafeBytes({ PackedSet($0).insertion(of: name, limits: context.limits) })
        {
        case .present: return false
        case .insert(let member, let offset):
            member.insert(into: &packed, at: offset)
            return true
        case .repack(let width):
            packed = packed.withUnsafeBytes { PackedSet($0).repacked(width: width) }
        case .overflow:
            object = packed.withUnsafeBytes { SetObject(PackedSet($0), seed: context.seed) }
        }
        return insert(name)
    }

    /// Visits the members so far.
    func forEach(_ body: (UnsafeRawBufferPointer) -> Void) {
        if let object { return object.members.forEach { name, _ in body(name) } }
        if count > 0 { packed.withUnsafeBytes { PackedSet($0).forEach(body) } }
    }

    mutating func finish() -> StoredValue? {
        count == 0 ? nil : object.map { .object($0) } ?? .packed(.set, packed)
    }
}

extension EncodingLimits {
    /// False if a set of this size is a table, whatever its members are.
    func mayPackSet(count: Int) -> Bool { count <= max(setEntries, setIntsetEntries, 1) }
}

extension ValueCodec {
    static let set = ValueCodec(
        write: { bytes, output in
            let set = PackedSet(bytes)
            output.begin(.set, count: set.count)
            set.forEach { output.add(Element($0)) }
        },
        encoding: { PackedSet($0).holdsIntegers ? "intset" : "listpack" },
        decode: SetBuilder.decode)
}

// MARK: Reading

func setCount(_ set: Entry) -> Int {
    set.isObject ? set.object(as: SetObject.self).count : PackedSet(set.value).count
}

func setContains(_ set: Entry, _ name: UnsafeRawBufferPointer) -> Bool {
    guard set.isObject else { return PackedSet(set.value).range(of: name) != nil }
    return set.withObject(as: SetObject.self) { $0.members.finder }.value(of: name) != nil
}

/// A name is valid only during the call.
func forEachMember(ofSet set: Entry, _ body: (UnsafeRawBufferPointer) -> Void) {
    guard set.isObject else { return PackedSet(set.value).forEach(body) }
    set.object(as: SetObject.self).members.forEach { name, _ in body(name) }
}

/// Visits members for as long as `body` returns true.
func visitMembers(ofSet set: Entry, while body: (UnsafeRawBufferPointer) -> Bool) {
    var goesOn = true
    guard set.isObject else { return PackedSet(set.value).forEach { goesOn = goesOn && body($0) } }
    let members = set.object(as: SetObject.self).members
    var cursor: UInt64 = 0
    repeat {
        cursor = members.scan(from: cursor) { name, _ in goesOn = goesOn && body(name) }
    } while cursor != 0 && goesOn
}

/// Visits one bucket of a large set, or all of a packed one.
///
/// - Returns: The next cursor; 0 at the end.
func scanMembers(
    ofSet set: Entry, from cursor: UInt64, _ body: (UnsafeRawBufferPointer) -> Void
) -> UInt64 {
    guard set.isObject else {
        PackedSet(set.value).forEach(body)
        return 0
    }
    return set.object(as: SetObject.self).members.scan(from: cursor) { name, _ in body(name) }
}

// MARK: Changing

extension PartitionView {
    /// Makes an empty set. The caller adds this member next.
    mutating func createSet(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, for name: UnsafeRawBufferPointer
    ) -> Entry {
        var set = create(
            .set, key, in: slot, room: 2 + min(name.count, context.limits.setValueBytes))
        splice(&set, 0..<0, count: 1).storeBytes(of: PackedSet.header(for: name), as: UInt8.self)
        return set
    }

    /// - Returns: Whether the member is new.
    mutating func addMember(_ name: UnsafeRawBufferPointer, toSet set: inout Entry) -> Bool {
        guard !set.isObject else { return set.object(as: SetObject.self).members.insert(name) }
        let packed = PackedSet(set.value)
        switch packed.insertion(of: name, limits: context.limits) {
        case .present: return false
        case .insert(let member, let offset):
            member.write(to: splice(&set, offset..<offset, count: member.byteCount))
            return true
        case .repack(let width): replacePacked(&set, by: packed.repacked(width: width))
        case .overflow: convert(&set, to: SetObject(packed, seed: context.seed))
        }
        return addMember(name, toSet: &set)
    }

    /// The name may point into the set.
    ///
    /// - Returns: Whether the set had the member.
    @discardableResult
    mutating func removeMember(_ name: UnsafeRawBufferPointer, fromSet set: inout Entry) -> Bool {
        guard !set.isObject else { return set.object(as: SetObject.self).members.remove(name) }
        guard let range = PackedSet(set.value).range(of: name) else { return false }
        splice(&set, range, count: 0)
        return true
    }

    /// Counts the change, and discards the set if it is empty.
    mutating func didRemoveMembers(fromSet set: Entry, by event: StaticString) {
        notify(.set, event, set.key)
        let isEmpty = set.isObject ? setCount(set) == 0 : PackedSet(set.value).isEmpty
        didShrink(set, isEmpty: isEmpty)
    }
}
