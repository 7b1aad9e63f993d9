import EmberCluster
import RESPCodec

/// The argument of `BY` or `GET`. Its first `*` stands for an element, and `->` behind that begins
/// the name of a field.
struct SortPattern {
    private let text: UnsafeRawBufferPointer
    private let star: Int?
    /// Where the name of the key ends.
    private let end: Int

    fileprivate init(_ text: UnsafeRawBufferPointer) {
        self.text = text
        star = text.firstIndex(of: UInt8(ascii: "*"))
        let arrow = stride(from: star ?? text.count, to: text.count - 2, by: 1).first {
            text[$0] == UInt8(ascii: "-") && text[$0 + 1] == UInt8(ascii: ">")
        }
        end = arrow ?? text.count
    }

    /// `#` is the element itself.
    var isElement: Bool { equalsIgnoringCase(text, "#") }
    /// Without a `*`, a pattern finds nothing.
    var namesKeys: Bool { star != nil }
    var field: UnsafeRawBufferPointer? {
        end < text.count ? UnsafeRawBufferPointer(rebasing: text[(end + 2)...]) : nil
    }

    /// The work of one lookup, in bytes.
    func cost(for element: UnsafeRawBufferPointer) -> Int { 64 + text.count + element.count }

    /// - Returns: False if the pattern names no key.
    func makeKey(for element: UnsafeRawBufferPointer, in name: inout [UInt8]) -> Bool {
        guard let star else { return false }
        name.removeAll(keepingCapacity: true)
        name += text[..<star]
        name += element
        name += text[star + 1..<end]
        return true
    }

    /// Whether all keys that it can name are in the slot. As in Redis, a hash tag counts only if
    /// it ends before the first character that is special in a glob.
    fileprivate func stays(in slot: HashSlot) -> Bool {
        guard let special = text.firstIndex(where: "*?[\\".utf8.contains) else {
            return keySlot(text) == slot
        }
        guard let open = text[..<special].firstIndex(of: UInt8(ascii: "{")),
            let close = text[open..<special].firstIndex(of: UInt8(ascii: "}")), close > open + 1
        else { return false }
        return keySlot(text) == slot
    }
}

/// The options of `SORT` and `SORT_RO`.
struct SortOptions {
    var isDescending = false
    var isAlphabetic = false
    /// `BY` with a constant keeps the order of the value.
    var keepsOrder = false
    /// `BY` with a pattern.
    var weights: SortPattern?
    var gets: [SortPattern] = []
    var offset: Int64 = 0
    /// Negative means all.
    var count: Int64 = -1
    /// The position of the key behind `STORE`.
    var destination: Int?

    var readsOtherKeys: Bool { weights != nil || gets.contains(where: \.namesKeys) }

    /// The position of the key behind the last `STORE`, also in a request that has errors.
    static func destination(in frame: CommandFrame) -> Range<Int> {
        var found = 0..<0
        forEachValue(in: frame) { position, isPattern in
            if !isPattern { found = position..<position + 1 }
        }
        return found
    }

    /// The position of the first pattern that names keys, also in a request that has errors.
    static func firstKeyPattern(in frame: CommandFrame) -> Int? {
        var found: Int?
        forEachValue(in: frame) { position, isPattern in
            if found == nil, isPattern, SortPattern(frame[position]).namesKeys { found = position }
        }
        return found
    }

    /// Visits the positions behind `BY`, `GET` and `STORE`.
    private static func forEachValue(
        in frame: CommandFrame, _ body: (Int, _ isPattern: Bool) -> Void
    ) {
        var position = 2
        while position + 1 < frame.count {
            let option = frame[position]
            let isPattern = equalsIgnoringCase(option, "by") || equalsIgnoringCase(option, "get")
            if isPattern || equalsIgnoringCase(option, "store") {
                body(position + 1, isPattern)
                position += 2
            } else {
                position += equalsIgnoringCase(option, "limit") ? 3 : 1
            }
        }
    }

    init(_ call: KeyspaceCall) throws(ArgumentError) {
        var position = 2
        while position < call.arguments.count {
            position += try take(at: position, of: call)
        }
    }

    /// Takes one option, and returns the number of its arguments.
    private mutating func take(
        at position: Int, of call: KeyspaceCall
    ) throws(ArgumentError) -> Int {
        let words = call.arguments.dropFirst(position)
        func names(_ option: StaticString, count: Int = 1) -> Bool {
            words.count >= count && equalsIgnoringCase(words[0], option)
        }
        if names("asc") || names("desc") {
            isDescending = names("desc")
            return 1
        } else if names("alpha") {
            isAlphabetic = true
            return 1
        } else if names("limit", count: 3) {
            offset = try integerArgument(words[1])
            count = try integerArgument(words[2])
            return 3
        } else if names("store", count: 2), call.command.isKeyspaceWrite {
            destination = position + 1
        } else if names("by", count: 2) {
            let pattern = SortPattern(words[1])
            keepsOrder = keepsOrder || !pattern.namesKeys
            if pattern.namesKeys { weights = try Self.admitted(pattern, of: "BY", call) }
        } else if names("get", count: 2) {
            gets.append(try Self.admitted(SortPattern(words[1]), of: "GET", call))
        } else {
            throw .syntax
        }
        return 2
    }

    private static func admitted(
        _ pattern: SortPattern, of option: StaticString, _ call: KeyspaceCall
    ) throws(ArgumentError) -> SortPattern {
        if call.database != nil || pattern.isElement || pattern.stays(in: call.slot) {
            return pattern
        }
        throw ArgumentError(
            """
            ERR \(option) option of SORT denied in Cluster mode when keys formed by the pattern \
            may be in different slots.
            """)
    }
}
