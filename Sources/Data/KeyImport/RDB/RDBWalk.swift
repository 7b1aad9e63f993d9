import Keyspace

/// Finds the end of a value while its bytes arrive.
struct RDBWalk: Sendable {
    private struct Level: Sendable {
        let parts: [RDBPart]
        var next = 0
        /// Number of times that the parts still come, this time included.
        var rounds: UInt64
    }

    private var levels: [Level]
    /// Bytes of the last part that have not arrived.
    private var missing: UInt64 = 0

    init(_ parts: [RDBPart]) { levels = [Level(parts: parts, rounds: 1)] }

    /// Moves the position behind what is there.
    ///
    /// - Returns: Whether that was the end of the value.
    mutating func advance(
        _ reader: inout RDBCursor
    ) throws(ImportError) -> Bool {
        while true {
            missing -= reader.skip(upTo: missing)
            guard missing == 0 else { return false }
            guard let part = nextPart() else { return true }
            guard try pass(part, &reader) else { return false }
        }
    }

    /// Nil at the end of the value.
    private mutating func nextPart() -> RDBPart? {
        while var level = levels.popLast() {
            if level.next == level.parts.count {
                level.next = 0
                level.rounds -= 1
            }
            guard level.rounds > 0 else { continue }
            levels.append(level)
            return level.parts[level.next]
        }
        return nil
    }

    /// - Returns: False if its beginning has not arrived; nothing has changed then.
    private mutating func pass(
        _ part: RDBPart, _ reader: inout RDBCursor
    ) throws(ImportError) -> Bool {
        let level = levels.count - 1
        switch part {
        case .string:
            guard let length = try reader.stringByteCount() else { return false }
            missing = length
        case .length: guard try reader.length() != nil else { return false }
        case .bytes(let count): missing = UInt64(count)
        case .digits:
            guard let count = reader.byte() else { return false }
            missing = count < 253 ? UInt64(count) : 0
        case .moduleParts:
            guard let isLast = try passModulePart(&reader) else { return false }
            if !isLast { return true }
        case .element: guard try passElement(&reader) else { return false }
        case .array:
            guard let count = try passArrayHead(&reader) else { return false }
            levels.append(Level(parts: [.length, .element], rounds: count))
        case .each(let parts):
            guard let count = try reader.length() else { return false }
            levels.append(Level(parts: parts, rounds: count))
        }
        levels[level].next += 1
        return true
    }

    /// The head has the number of elements, a flag, and if that is set the next index.
    ///
    /// - Returns: The number of elements; nil if the head has not arrived.
    private func passArrayHead(_ reader: inout RDBCursor) throws(ImportError) -> UInt64? {
        var ahead = reader
        guard let count = try ahead.length(), let flag = try ahead.length() else { return nil }
        if flag != 0, try ahead.length() == nil { return nil }
        reader = ahead
        return count
    }

    /// - Returns: False if its beginning has not arrived.
    private mutating func passElement(_ reader: inout RDBCursor) throws(ImportError) -> Bool {
        var ahead = reader
        switch try ahead.length() {
        case nil: return false
        case 1?, 2?: missing = 8
        case 0?, 3?:
            guard let length = try ahead.stringByteCount() else { return false }
            missing = length
        default: throw reader.damage
        }
        reader = ahead
        return true
    }

    /// - Returns: Whether it was the last one; nil if its beginning has not arrived.
    private mutating func passModulePart(
        _ reader: inout RDBCursor
    ) throws(ImportError) -> Bool? {
        let start = reader
        guard let kind = try reader.length() else { return nil }
        switch kind {
        case 0: return true
        case 1, 2:
            guard try reader.length() != nil else {
                reader = start
                return nil
            }
        case 3: missing = 4
        case 4: missing = 8
        case 5:
            guard let length = try reader.stringByteCount() else {
                reader = start
                return nil
            }
            missing = length
        default: throw reader.damage
        }
        return false
    }
}
