// Packed sets of integers are sorted, so they are combined as numbers, without text or hashing.

extension SetOperation {
    private static let subtractedSetLimit = 8

    /// The result in ascending order; nil if the sets must be combined by their names.
    ///
    /// - Parameter sets: In the order of the request, with nil for a missing key.
    func combineIntegers(_ sets: [Entry?]) -> [Int64]? {
        guard sets.allSatisfy({ $0.map(Self.holdsIntegers) ?? true }) else { return nil }
        var inputs = distinct(self == .difference ? sets.dropFirst() : sets[...]).map {
            PackedSet($0.value)
        }
        switch self {
        case .union: return Self.union(of: inputs)
        case .intersection:
            guard !sets.contains(nil) else { return [] }
            inputs.sort { $0.count < $1.count }
            var result = inputs[0].integers
            for other in inputs.dropFirst() { other.filter(&result, keepingMembers: true) }
            return result
        case .difference:
            // One pass for each of many small inputs would be quadratic.
            guard inputs.count <= Self.subtractedSetLimit else { return nil }
            var result = sets[0].map { PackedSet($0.value).integers } ?? []
            for other in inputs { other.filter(&result, keepingMembers: false) }
            return result
        }
    }

    private static func holdsIntegers(_ set: Entry) -> Bool {
        !set.isObject && PackedSet(set.value).holdsIntegers
    }

    private static func union(of inputs: [PackedSet]) -> [Int64] {
        // The sort of the standard library merges the ascending runs that it finds.
        var all = inputs.flatMap(\.integers)
        all.sort()
        var count = 0
        for index in all.indices where count == 0 || all[index] != all[count - 1] {
            all[count] = all[index]
            count += 1
        }
        all.removeLast(all.count - count)
        return all
    }
}
