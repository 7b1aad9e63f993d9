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
    private var missing = 0

    init(_ parts: [RDBPart]) { levels = [Level(parts: parts, rounds: 1)] }

    /// Moves the position behind what is there.
    ///
    /// - Returns: Whether that was the end of the value.
    mutating func advance(_ reader: inout RDBReader) throws(ValuePayloadError) -> Bool {
        while true {
            missing -= try reader.take(min(missing, reader.remaining)).count
            guard missing == 0 else { return false }
            guard let part = nextPart() else { return true }
            let passed: Void? = try reader.ifArrived { reader throws(ValuePayloadError) in
                try pass(part, &reader)
            }
            if passed == nil { return false }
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

    /// Reads the head of a part. Nothing changes before all of that is read.
    private mutating func pass(
        _ part: RDBPart, _ reader: inout RDBReader
    ) throws(ValuePayloadError) {
        let level = levels.count - 1
        switch part {
        case .string: missing = try reader.stringSize()
        case .length: _ = try reader.length()
        case .bytes(let count): missing = count
        case .digits:
            let count = try reader.byte()
            missing = count < 253 ? Int(count) : 0
        case .moduleParts: guard try passModulePart(&reader) else { return }
        case .element:
            let start = reader.position
            switch try reader.length() {
            case 1, 2: missing = 8
            case 0, 3: missing = try reader.stringSize()
            default:
                reader.rewind(to: start)
                throw .badFormat
            }
        case .array:
            // The head has the number of elements, a flag, and if that is set the next index.
            let count = try reader.length()
            if try reader.length() != 0 { _ = try reader.length() }
            levels.append(Level(parts: [.length, .element], rounds: count))
        case .each(let parts): levels.append(Level(parts: parts, rounds: try reader.length()))
        }
        levels[level].next += 1
    }

    /// - Returns: Whether it was the last one.
    private mutating func passModulePart(
        _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> Bool {
        switch try reader.length() {
        case 0: return true
        case 1, 2: _ = try reader.length()
        case 3: missing = 4
        case 4: missing = 8
        case 5: missing = try reader.stringSize()
        default: throw .badFormat
        }
        return false
    }
}
