import RDBFormat

/// A hash as clients see it at one time: without the fields that have expired. It is valid until
/// the hash changes.
struct HashView {
    private let entry: Entry
    private let time: Int64

    /// - Parameter now: In Unix milliseconds.
    init(_ entry: Entry, now: Int64) {
        self.entry = entry
        time = now
    }

    private var object: HashObject { entry.object(as: HashObject.self) }

    @inline(__always)
    private func withObject<Result>(_ body: (HashObject) -> Result) -> Result {
        entry.withObject(as: HashObject.self, body)
    }

    private var packed: PackedHash { PackedHash(entry.value) }

    /// As with keys, a field is gone after the millisecond at which it expires.
    @inline(__always)
    private func isLive(_ expiry: Int64?) -> Bool { time <= expiry ?? .max }

    /// False if certainly no field has an expiry time.
    @inline(__always)
    var mayHaveExpiries: Bool {
        entry.isObject ? withObject { $0.expiries != nil } : packed.hasExpiries
    }

    /// The earliest time of all fields, expired or not.
    var firstExpiry: Int64? {
        entry.isObject ? withObject { $0.expiries?.earliestTime } : packed.firstExpiry
    }

    /// The time at which so many fields have expired, or all that have a time; nil if none has.
    func expiry(ofFirst count: Int) -> Int64? {
        guard !entry.isObject else {
            return object.expiries.map { $0[min(count, $0.count) - 1].when }
        }
        var times: [Int64] = []
        packed.forEach { if let expiry = $0.expiry { times.append(expiry) } }
        return times.sorted().prefix(count).last
    }

    /// Whether all fields have expired. Such a key counts as absent.
    var isExpired: Bool {
        guard mayHaveExpiries else { return false }
        guard entry.isObject else { return packed.first { isLive($0.expiry) }.field == nil }
        return !isLive(firstExpiry) && object.expiries!.count == object.count && count == 0
    }

    var count: Int {
        guard !entry.isObject else {
            let stored = withObject { $0.fields.count }
            return isLive(firstExpiry) ? stored : stored - object.expiries!.count(before: time)
        }
        var count = 0
        packed.forEach { if isLive($0.expiry) { count &+= 1 } }
        return count
    }

    @inline(__always)
    func field(_ name: UnsafeRawBufferPointer) -> Element? {
        guard let field = storedField(name), isLive(field.expiry) else { return nil }
        return field
    }

    /// A temporary table of the fields of a packed hash, for many searches.
    func makeTable(seed: HashSeed) -> HashObject {
        let table = HashObject(packed, seed: seed)
        packed.forEach { if !isLive($0.expiry) { _ = table.remove($0.name) } }
        return table
    }

    /// Whether the hash still stores this field, although it has expired.
    func hasExpiredField(_ name: UnsafeRawBufferPointer) -> Bool {
        guard entry.isObject else { return !isLive(packed.find(name).field?.expiry) }
        return !isLive(firstExpiry) && !isLive(withObject { $0.expiries?.finder }?.when(name))
    }

    /// The names of up to `limit` expired fields, as a ``Pack``.
    func expiredNames(limit: Int) -> [UInt8] {
        var names: [UInt8] = []
        var count = 0
        if !entry.isObject {
            packed.forEach { field in
                guard count < limit, !isLive(field.expiry) else { return }
                Pack.append(field.name, to: &names)
                count += 1
            }
        } else if let expiries = object.expiries {
            count = min(limit, expiries.count(before: time))
            for rank in 0..<count { Pack.append(expiries[rank].name, to: &names) }
        }
        return names
    }

    func forEach(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void) {
        guard entry.isObject else {
            return packed.forEach { if isLive($0.expiry) { body($0.name, $0.value) } }
        }
        guard !isLive(firstExpiry) else { return object.fields.forEach(body) }
        object.fields.forEach { if !hasExpiredField($0) { body($0, $1) } }
    }

    /// Visits one bucket of a large hash, or all of a packed one.
    ///
    /// - Returns: The next cursor; 0 at the end.
    func scan(
        from cursor: UInt64, _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void
    ) -> UInt64 {
        guard entry.isObject else {
            forEach(body)
            return 0
        }
        return object.fields.scan(from: cursor) { if !hasExpiredField($0) { body($0, $1) } }
    }

    @inline(__always)
    private func storedField(_ name: UnsafeRawBufferPointer) -> Element? {
        entry.isObject ? withObject { $0.field(name) } : packed.find(name).field
    }
}

extension HashView: ElementSource {
    /// Whether so many calls of ``random(using:)`` take fewer steps than listing the hash does.
    func hasQuickRandomAccess(for drawCount: Int) -> Bool {
        guard entry.isObject else { return false }
        let live = count
        return live == object.count || live >= object.count / 64 && drawCount <= live
    }

    func random(using generator: inout some RandomNumberGenerator) -> ElementPair {
        precondition(entry.isObject, "a packed hash is listed first")
        while true {
            let field = object.fields.random(using: &generator)
            if !hasExpiredField(field.name) { return field }
        }
    }
}
