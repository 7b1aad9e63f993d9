// The result of an analysis of keys. Each primary makes one for its slots, and the log merges them.
// So every part has a limit, and the whole takes less than 48 KiB on the wire.

/// The choices of an analysis.
package struct AnalysisOptions: Hashable, Sendable {
    /// The valid values of ``topCount``. They are small because each of the six types has two such
    /// lists, and the log stores all of them.
    package static let topCounts = 1...20
    package static let delimiterByteCounts = 1...8
    package static let depths = 1...8

    /// The length of each list of largest keys.
    package var topCount: Int
    /// The bytes between the parts of a key's name.
    package var delimiter: [UInt8]
    /// The number of parts that make a prefix.
    package var depth: Int

    package init(topCount: Int = 10, delimiter: [UInt8] = [UInt8(ascii: ":")], depth: Int = 1) {
        self.topCount = topCount
        self.delimiter = delimiter
        self.depth = depth
    }

    /// The error for the first option that is out of range; nil if all are valid.
    package var refusal: ClusterError? {
        let checks: [(name: String, value: Int, range: ClosedRange<Int>, unit: String)] = [
            ("top_count", topCount, Self.topCounts, ""), ("depth", depth, Self.depths, ""),
            ("delimiter", delimiter.count, Self.delimiterByteCounts, " bytes"),
        ]
        return checks.first { !$0.range.contains($0.value) }.map { name, _, range, unit in
            .invalidArgument(
                pointer: "/analysis/\(name)",
                message: "must be from \(range.lowerBound) to \(range.upperBound)\(unit)")
        }
    }

    /// The name up to and including its last delimiter within the depth. It is empty if the first
    /// ``KeyAnalysis/prefixByteLimit`` bytes have no delimiter.
    func prefix(of name: UnsafeRawBufferPointer) -> [UInt8] {
        let head = name.prefix(KeyAnalysis.prefixByteLimit)
        var end = 0
        var position = 0
        var parts = 0
        while position < head.count, parts < depth {
            if head[position] == delimiter.first, head[position...].starts(with: delimiter) {
                end = position + delimiter.count
                parts += 1
            }
            position = max(position + 1, end)
        }
        return Array(head[..<end])
    }
}

/// The number and the memory of some keys.
package struct KeyUsage: Tally {
    package var keyCount: UInt64 = 0
    package var memoryBytes: UInt64 = 0
    /// The number and the memory of those keys that have an expiry time.
    package var expiringKeyCount: UInt64 = 0
    package var expiringMemoryBytes: UInt64 = 0

    package init() {}

    /// The usage of one key.
    package init(memoryBytes: UInt64, expires: Bool) {
        keyCount = 1
        self.memoryBytes = memoryBytes
        if expires {
            expiringKeyCount = 1
            expiringMemoryBytes = memoryBytes
        }
    }

    package var weight: UInt64 { memoryBytes }

    package mutating func add(_ other: KeyUsage) { combine(other) { $0.addingClamped($1) } }

    mutating func subtract(_ other: KeyUsage) { combine(other) { $0 - min($0, $1) } }

    private mutating func combine(_ other: KeyUsage, _ operation: (UInt64, UInt64) -> UInt64) {
        keyCount = operation(keyCount, other.keyCount)
        memoryBytes = operation(memoryBytes, other.memoryBytes)
        expiringKeyCount = operation(expiringKeyCount, other.expiringKeyCount)
        expiringMemoryBytes = operation(expiringMemoryBytes, other.expiringMemoryBytes)
    }
}

/// A key in a list of the largest ones.
package struct LargeKey: Hashable, Sendable {
    /// The key's name, cut to at most ``KeyAnalysis/nameByteLimit`` bytes.
    package let name: [UInt8]
    /// Whether the key's name is longer than ``name``.
    package let isTruncated: Bool
    package let slot: HashSlot
    /// The length of the value: bytes for a string, and elements for any other type.
    package let length: UInt64
    package let memoryBytes: UInt64

    package init(
        name: [UInt8], isTruncated: Bool, slot: HashSlot, length: UInt64, memoryBytes: UInt64
    ) {
        self.name = name
        self.isTruncated = isTruncated
        self.slot = slot
        self.length = length
        self.memoryBytes = memoryBytes
    }
}

/// The keys of one type of value.
package struct TypeAnalysis: Hashable, Sendable {
    /// The name of the type, as the `TYPE` command returns it.
    package let type: String
    package var usage = KeyUsage()
    /// The keys that use the most memory, the largest first.
    package var largest: [LargeKey] = []
    /// The keys with the longest values, the longest first.
    package var longest: [LargeKey] = []

    package init(type: String) { self.type = type }
}

/// The largest keys, and memory by type and by prefix.
package struct KeyAnalysis: Hashable, Sendable {
    package static let nameByteLimit = 128
    package static let prefixByteLimit = 64
    /// The maximum number of types. An entry in the store has three bits for its type.
    package static let typeLimit = 8

    package let options: AnalysisOptions
    /// The types that have keys, in the order of their names.
    package private(set) var types: [TypeAnalysis]
    package private(set) var prefixes: HeavyHitters<KeyUsage>

    package init(
        _ options: AnalysisOptions, types: [TypeAnalysis] = [],
        prefixes: HeavyHitters<KeyUsage> = HeavyHitters()
    ) {
        self.options = options
        self.types = types
        self.prefixes = prefixes
    }

    /// The usage of all keys together.
    package var total: KeyUsage { types.reduce(into: KeyUsage()) { $0.add($1.usage) } }

    /// The usage of the keys that no item of ``prefixes`` counts.
    package var unlisted: KeyUsage { prefixes.items.reduce(into: total) { $0.subtract($1.counts) } }

    /// Counts one key. Call ``trim()`` after the last one.
    package mutating func add(
        _ name: UnsafeRawBufferPointer, in slot: HashSlot, type: String, length: UInt64,
        _ usage: KeyUsage
    ) {
        guard let index = index(of: type) else { return }
        types[index].usage.add(usage)
        prefixes.add(usage, to: options.prefix(of: name))
        // Most keys are too small for the lists of largest keys, so check that before copying the
        // name.
        let count = options.topCount
        guard
            types[index].largest.admits(usage.memoryBytes, by: \.memoryBytes, count: count)
                || types[index].longest.admits(length, by: \.length, count: count)
        else { return }
        let key = LargeKey(
            name: Array(name.prefix(Self.nameByteLimit)),
            isTruncated: name.count > Self.nameByteLimit, slot: slot, length: length,
            memoryBytes: usage.memoryBytes)
        types[index].largest.rank([key], by: \.memoryBytes, count: count)
        types[index].longest.rank([key], by: \.length, count: count)
    }

    /// Drops the least used prefixes, so that the analysis fits the size limit of its encoding.
    package mutating func trim() { prefixes.trim() }

    /// Adds the analysis of other keys.
    package mutating func merge(_ other: KeyAnalysis) {
        for more in other.types {
            guard let index = index(of: more.type) else { continue }
            types[index].usage.add(more.usage)
            types[index].largest.rank(more.largest, by: \.memoryBytes, count: options.topCount)
            types[index].longest.rank(more.longest, by: \.length, count: options.topCount)
        }
        prefixes.merge(other.prefixes)
    }

    /// Adds the type if it is new; nil if there is no room for it.
    private mutating func index(of type: String) -> Int? {
        if let index = types.firstIndex(where: { $0.type == type }) { return index }
        guard types.count < Self.typeLimit else { return nil }
        let index = types.firstIndex { $0.type > type } ?? types.count
        types.insert(TypeAnalysis(type: type), at: index)
        return index
    }
}

extension [LargeKey] {
    fileprivate func admits(_ size: UInt64, by measure: (LargeKey) -> UInt64, count: Int) -> Bool {
        guard self.count >= count, let last else { return true }
        return size > measure(last)
    }

    /// Keeps the `count` largest. A key that has moved between shards may be reported twice, but is
    /// listed only once.
    fileprivate mutating func rank(
        _ keys: [LargeKey], by measure: (LargeKey) -> UInt64, count: Int
    ) {
        for key in keys {
            if !key.isTruncated { removeAll { $0.name == key.name && !$0.isTruncated } }
            insert(key, at: firstIndex { measure($0) < measure(key) } ?? endIndex)
            if self.count > count { removeLast() }
        }
    }
}
