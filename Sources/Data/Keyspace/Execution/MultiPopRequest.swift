import RESPCodec

/// The arguments of `LMPOP`, `ZMPOP` and their blocking forms:
/// `numkeys key [key ...] end [COUNT count]`.
struct MultiPopRequest {
    /// The positions of the keys.
    let keys: Range<Int>
    let isFirstEnd: Bool
    private(set) var count = 1

    /// - Parameters:
    ///   - start: The position of `numkeys`.
    ///   - ends: The two words for an end, in lower case.
    init(
        _ arguments: CommandFrame, at start: Int, ends: (StaticString, StaticString)
    ) throws(ArgumentError) {
        guard let keyCount = parseDecimal(arguments[start]), keyCount > 0 else {
            throw ArgumentError("ERR numkeys should be greater than 0")
        }
        guard keyCount < arguments.count - start - 1 else { throw .syntax }
        keys = start + 1..<start + 1 + Int(keyCount)
        isFirstEnd = equalsIgnoringCase(arguments[keys.upperBound], ends.0)
        let hasEnd = isFirstEnd || equalsIgnoringCase(arguments[keys.upperBound], ends.1)
        var next = keys.upperBound + 1
        if hasEnd, next + 1 < arguments.count, equalsIgnoringCase(arguments[next], "count") {
            guard let number = parseDecimal(arguments[next + 1]), number > 0 else {
                throw ArgumentError("ERR count should be greater than 0")
            }
            count = Int(number)
            next += 2
        }
        guard hasEnd, next == arguments.count else { throw .syntax }
    }
}
