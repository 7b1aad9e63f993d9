// `SORT` as Redis 7.0 has it in a cluster: without `GET` and without patterns for `BY`, whose keys
// could be in any slot. The order depends on the elements alone, so the request is its own effect.

import RDBFormat
import RESPCodec

struct SortOptions {
    var isDescending = false
    var isAlphabetic = false
    /// `BY` with a constant keeps the order of the value.
    var keepsOrder = false
    var offset: Int64 = 0
    /// Negative means all.
    var count: Int64 = -1
    /// The position of the key behind `STORE`.
    var destination: Int?

    /// The position of the key behind the last `STORE`, also in a request that has errors.
    static func destination(in frame: CommandFrame) -> Range<Int> {
        var (position, found) = (2, 0..<0)
        while position + 1 < frame.count {
            let option = frame[position]
            let isStore = equalsIgnoringCase(option, "store")
            if isStore { found = position + 1..<position + 2 }
            if isStore || equalsIgnoringCase(option, "by") || equalsIgnoringCase(option, "get") {
                position += 2
            } else {
                position += equalsIgnoringCase(option, "limit") ? 3 : 1
            }
        }
        return found
    }

    fileprivate init(_ call: KeyspaceCall) throws(ArgumentError) {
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
            return 2
        } else if names("by", count: 2) {
            keepsOrder = !words[1].contains(UInt8(ascii: "*"))
            if keepsOrder { return 2 }
            throw ArgumentError("ERR BY option of SORT denied in Cluster mode.")
        } else if names("get", count: 2) {
            throw ArgumentError("ERR GET option of SORT denied in Cluster mode.")
        }
        throw .syntax
    }
}

/// Copies of the elements of a list, a set or a sorted set.
private struct SortedElements {
    private struct Item {
        let range: Range<Int>
        var score = 0.0
    }

    private var bytes: [UInt8] = []
    private var items: [Item] = []

    /// Nil if an element must be a number and is none.
    init?(of entry: Entry?, _ options: SortOptions, isScripted: Bool) {
        guard let entry else { return }
        if entry.type == .list {
            forEachItem(ofList: entry) { append($0) }
        } else if entry.type == .set {
            forEachMember(ofSet: entry) { append($0) }
        } else {
            forEachMember(ofSortedSet: entry) { name, _ in append(name) }
        }
        // The order of a set differs between stores, so a stored result is always sorted. Redis
        // also sorts it for a script.
        if !options.keepsOrder || entry.type == .set && (options.destination != nil || isScripted) {
            guard options.isAlphabetic || options.keepsOrder || parseScores() else { return nil }
            sort()
            if options.isDescending { items.reverse() }
        } else if options.isDescending, entry.type != .set {
            items.reverse()
        }
        items.removeFirst(min(Int(max(options.offset, 0)), items.count))
        if options.count >= 0 { items.removeLast(max(items.count - Int(options.count), 0)) }
    }

    var count: Int { items.count }

    func forEach(_ body: (UnsafeRawBufferPointer) -> Void) {
        bytes.withUnsafeBytes { bytes in
            for item in items { body(UnsafeRawBufferPointer(rebasing: bytes[item.range])) }
        }
    }

    private mutating func append(_ element: UnsafeRawBufferPointer) {
        items.append(Item(range: bytes.count..<bytes.count + element.count))
        bytes += element
    }

    private mutating func parseScores() -> Bool {
        let bytes = bytes
        return bytes.withUnsafeBytes { bytes in
            for index in items.indices {
                let text = UnsafeRawBufferPointer(rebasing: bytes[items[index].range])
                guard let score = scanDouble(text), !score.isOutOfRange else { return false }
                items[index].score = score.value
            }
            return true
        }
    }

    private mutating func sort() {
        let bytes = bytes
        bytes.withUnsafeBytes { bytes in
            items.sort {
                $0.score != $1.score
                    ? $0.score < $1.score
                    : bytes[$0.range].lexicographicallyPrecedes(bytes[$1.range])
            }
        }
    }
}

extension PartitionView {
    /// `SORT key [BY constant] [LIMIT offset count] [ASC | DESC] [ALPHA] [STORE destination]`, and
    /// `SORT_RO`.
    mutating func sort(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try SortOptions(call)) else { return }
        let source = findSource(call, 1).entry
        if let type = source?.type, type != .list, type != .set, type != .sortedSet {
            return reply.refuseWrongType()
        }
        guard let elements = SortedElements(of: source, options, isScripted: call.isScripted) else {
            return reply.error("ERR One or more scores can't be converted into double")
        }
        guard let destination = options.destination else {
            reply.array(elements.count)
            return elements.forEach { reply.bulk($0) }
        }
        var builder = ListBuilder(context)
        elements.forEach { _ = builder.add(Element($0)) }
        let list = builder.finish()
        let entry = storeResult(
            list, count: elements.count, call, at: destination, event: (.list, "sortstore"),
            into: &reply)
        if entry != nil { propagate(call) }
    }
}

extension Command {
    static let sorting = [
        Command(
            "sort", -2, [.write, .denyOOM],
            keys: sortSources + [
                KeySpec(
                    .unknown, .unknown, [.overwrite, .update],
                    notes: """
                        For the optional STORE keyword. It is marked 'unknown' because the \
                        keyword can appear anywhere in the argument array
                        """
                ).found { (SortOptions.destination(in: $0), .update) }
            ], [.set, .sortedSet, .list, .dangerous]
        ) { $0.sort($1, into: &$2) },
        Command(
            "sort_ro", -2, [.readOnly], keys: sortSources, [.set, .sortedSet, .list, .dangerous]
        ) { $0.sort($1, into: &$2) },
    ]

    private static let sortSources: [KeySpec] = [
        .at(1, [.readOnly, .access]),
        KeySpec(
            .unknown, .unknown, [.readOnly, .access],
            notes: """
                For the optional BY/GET keyword. It is marked 'unknown' because the key names \
                derive from the content of the key we sort
                """),
    ]
}
