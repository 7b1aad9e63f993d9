package import RESPCodec

/// Where some of a command's keys are among its arguments (Redis documentation, "Key
/// specifications"). A command may have several.
package struct KeySpec: Sendable {
    package enum Start: Sendable {
        /// An argument's position.
        case index(Int)
        /// Behind this word in either case. It is searched from a position on; from a negative
        /// one, which counts from the end, backwards.
        case keyword(StaticString, from: Int)
        /// Only the ``KeySpec/finder`` knows the keys. Without one there are none.
        case unknown
    }

    package enum Extent: Equatable, Sendable {
        /// Through the argument `last`, counted from the first key, or from the end when negative.
        /// With a limit of 2, only the first half of the arguments behind the first key are keys; 0
        /// and 1 mean no limit.
        case range(last: Int, step: Int, limit: Int)
        /// As many as the argument `count` says; `first` is the first of them. Both are counted
        /// from the start.
        case counted(count: Int, first: Int, step: Int)
        case unknown
    }

    /// The keys of one request, and what it does with them.
    package typealias Finder =
        @Sendable (CommandFrame) -> (positions: Range<Int>, access: KeyAccess)

    package let start: Start
    package let extent: Extent
    package let access: KeyAccess
    /// Redis' remark about the flags.
    package let notes: StaticString?
    /// For access control, where options decide about keys or flags. Without it a user needs every
    /// flag of `variable_flags`, and all keys for an `incomplete` specification. Routing uses it
    /// too if the command has no other specification.
    package private(set) var finder: Finder?
    /// For access control: the position of an argument with which a request may read any key.
    package private(set) var patternFinder: (@Sendable (CommandFrame) -> Int?)?

    package init(_ start: Start, _ extent: Extent, _ access: KeyAccess, notes: StaticString? = nil)
    {
        self.start = start
        self.extent = extent
        self.access = access
        self.notes = notes
    }

    /// Keys at fixed positions.
    ///
    /// - Parameter last: Position of the last key; nil for one key. Negative counts from the end,
    ///   so that -1 is the last argument.
    package static func at(
        _ first: Int, through last: Int? = nil, step: Int = 1, _ access: KeyAccess,
        notes: StaticString? = nil
    ) -> KeySpec {
        let last = last ?? first
        return KeySpec(
            .index(first), .range(last: last < 0 ? last : last - first, step: step, limit: 0),
            access, notes: notes)
    }

    /// Keys behind the argument at this position, which says how many they are.
    package static func counted(
        at position: Int, _ access: KeyAccess, notes: StaticString? = nil
    ) -> KeySpec {
        KeySpec(.index(position), .counted(count: 0, first: 1, step: 1), access, notes: notes)
    }

    /// The same specification with a ``finder``.
    package func found(by finder: @escaping Finder) -> KeySpec {
        var spec = self
        spec.finder = finder
        return spec
    }

    /// The same specification with a ``patternFinder``.
    func reading(keysOf finder: @escaping @Sendable (CommandFrame) -> Int?) -> KeySpec {
        var spec = self
        spec.patternFinder = finder
        return spec
    }

    /// The positions of the keys; nil if the request names their number wrongly.
    package func positions(in frame: CommandFrame) -> StrideThrough<Int>? {
        guard let start = start.position(in: frame) else {
            let found = extent == .unknown ? finder?(frame).positions : nil
            return stride(from: found?.first ?? 1, through: found?.last ?? 0, by: 1)
        }
        let first: Int
        let last: Int
        let step: Int
        switch extent {
        case .range(let end, let rangeStep, let limit):
            first = start
            step = rangeStep
            if end >= 0 {
                last = start + end
            } else {
                last = limit > 1 ? start + (frame.count - start) / limit + end : frame.count + end
            }
        case .counted(let count, let firstKey, let countedStep):
            guard start + count < frame.count, let number = parseDecimal(frame[start + count]),
                number >= 0, number <= frame.count
            else { return nil }
            first = start + firstKey
            step = countedStep
            last = first + (Int(number) - 1) * step
        case .unknown: return nil
        }
        return last < frame.count ? stride(from: first, through: last, by: step) : nil
    }
}

extension KeySpec.Start {
    /// Nil when the keyword is missing, or the start is unknown.
    fileprivate func position(in frame: CommandFrame) -> Int? {
        switch self {
        case .index(let index): return index
        case .unknown: return nil
        case .keyword(let word, let from):
            // The last argument is no keyword, since no key follows it. It may be a key.
            let positions =
                from > 0
                ? stride(from: from, to: frame.count - 1, by: 1)
                : stride(from: frame.count + from, to: 1, by: -1)
            return positions.first { word.equalsIgnoringCase(frame[$0]) }.map { $0 + 1 }
        }
    }
}

extension StaticString {
    /// Words of key specifications are written as Redis shows them: in upper case.
    fileprivate func equalsIgnoringCase(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let word = UnsafeRawBufferPointer(start: utf8Start, count: utf8CodeUnitCount)
        return bytes.count == word.count && zip(bytes, word).allSatisfy { $0 | 0x20 == $1 | 0x20 }
    }
}

/// The key specs of commands whose only key is their first argument.
extension [KeySpec] {
    /// Returns none of the data of the key.
    static let inspects: Self = [.at(1, .readOnly)]
    static let reads: Self = [.at(1, [.readOnly, .access])]
    static let inserts: Self = [.at(1, [.readWrite, .insert])]
    static let updates: Self = [.at(1, [.readWrite, .update])]
    static let readsAndUpdates: Self = [.at(1, [.readWrite, .access, .update])]
    static let deletes: Self = [.at(1, [.readWrite, .delete])]
    /// Returns what it deletes.
    static let pops: Self = [.at(1, [.readWrite, .access, .delete])]
    static let overwrites: Self = [.at(1, [.overwrite, .update])]
}
