/// Matches the patterns of one request, as Redis does for `KEYS` and `SCAN MATCH`: `*`, `?`,
/// `[abc]`, `[a-z]`, `[^a]`, and `\` before a character that stands for itself. It compares bytes,
/// not characters.
///
/// On a mismatch only the last `*` is tried again, so a match costs at most pattern times text.
/// That is still hours for a long pattern and long keys. So the matcher counts its steps, and gives
/// up when they are out of proportion to the texts.
package struct GlobMatcher {
    /// The budget grows by `stepsPerText` for each text, and by `stepsPerByte` for each of its
    /// bytes. A usual pattern takes one or two steps per byte.
    private static let stepsPerText = 256
    private static let stepsPerByte = 8

    /// `steps` is what is left of the budget, and `budget` is the total granted so far.
    private var steps: Int
    private var budget: Int

    /// Creates a matcher with a budget of steps.
    ///
    /// - Parameter steps: The initial budget. Using up the default takes some hundredths of a
    ///   second.
    package init(steps: Int = 1 << 24) {
        self.steps = steps
        budget = steps
    }

    package var stepsTaken: Int { budget - steps }

    /// Whether the matcher has given up. Its answers mean nothing then.
    package var isExhausted: Bool { steps < 0 }

    /// Whether the whole text matches. False also when the matcher gives up; see ``isExhausted``.
    package mutating func matches(
        _ pattern: UnsafeRawBufferPointer, _ text: UnsafeRawBufferPointer
    ) -> Bool {
        guard !isExhausted else { return false }
        let added = Self.stepsPerText + Self.stepsPerByte * text.count
        steps += added
        budget += added
        var position = 0
        var textPosition = 0
        var star: (pattern: Int, text: Int)?
        while true {
            steps &-= 1
            if isExhausted { return false }
            if position < pattern.count, pattern[position] == UInt8(ascii: "*") {
                star = (position + 1, textPosition)
                position += 1
                continue
            }
            if textPosition < text.count {
                if let next = matchOne(pattern, at: position, text[textPosition]) {
                    position = next
                    textPosition += 1
                    continue
                }
            } else if position == pattern.count {
                return true
            }
            guard let last = star, last.text < text.count else { return false }
            position = last.pattern
            textPosition = Self.nextTry(of: pattern, at: position, in: text, from: last.text + 1)
            steps &-= textPosition - (last.text + 1)
            star = (position, textPosition)
        }
    }

    /// Skips the bytes of the text at which the pattern behind a `*` fails in its first step.
    @inline(__always)
    private static func nextTry(
        of pattern: UnsafeRawBufferPointer, at position: Int, in text: UnsafeRawBufferPointer,
        from start: Int
    ) -> Int {
        guard position < pattern.count else { return text.count }
        switch pattern[position] {
        case UInt8(ascii: "*"), UInt8(ascii: "?"), UInt8(ascii: "["), UInt8(ascii: "\\"):
            return start
        case let literal:
            var next = start
            while next < text.count, text[next] != literal { next &+= 1 }
            return next
        }
    }

    /// Matches one pattern element against the byte. Returns the position after the element, or nil
    /// on a mismatch.
    private mutating func matchOne(
        _ pattern: UnsafeRawBufferPointer, at position: Int, _ byte: UInt8
    ) -> Int? {
        guard position < pattern.count else { return nil }
        switch pattern[position] {
        case UInt8(ascii: "?"): return position + 1
        case UInt8(ascii: "["): return matchClass(pattern, from: position + 1, byte)
        case UInt8(ascii: "\\") where position + 1 < pattern.count:
            return pattern[position + 1] == byte ? position + 2 : nil
        case let literal: return literal == byte ? position + 1 : nil
        }
    }

    /// Matches what follows a `[`. A class that is not closed ends with the pattern.
    private mutating func matchClass(
        _ pattern: UnsafeRawBufferPointer, from start: Int, _ byte: UInt8
    ) -> Int? {
        var position = start
        var found = false
        let isNegated = position < pattern.count && pattern[position] == UInt8(ascii: "^")
        if isNegated { position += 1 }
        while position < pattern.count, pattern[position] != UInt8(ascii: "]") {
            if pattern[position] == UInt8(ascii: "\\"), position + 1 < pattern.count {
                found = found || pattern[position + 1] == byte
                position += 2
            } else if position + 2 < pattern.count, pattern[position + 1] == UInt8(ascii: "-") {
                let low = min(pattern[position], pattern[position + 2])
                let high = max(pattern[position], pattern[position + 2])
                found = found || (low...high).contains(byte)
                position += 3
            } else {
                found = found || pattern[position] == byte
                position += 1
            }
        }
        steps &-= position - start
        return found != isNegated ? min(position + 1, pattern.count) : nil
    }
}
