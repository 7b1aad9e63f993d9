// `SORT`. The keys that its patterns name must be in the slot of the sorted key, as they always are
// in a database. Without such patterns the order depends on the elements alone, so the request is
// its own effect. With them the effect is the stored list.

import RDBFormat
import RESPCodec

/// Copies of the elements of a list, a set or a sorted set.
private struct SortedElements {
    private struct Item {
        let range: Range<Int>
        var score = 0.0
    }

    private var bytes: [UInt8] = []
    private var items: [Item] = []

    init(of entry: Entry?) {
        guard let entry else { return }
        bytes.reserveCapacity(512)
        items.reserveCapacity(32)
        if entry.type == .list {
            forEachItem(ofList: entry) { append($0) }
        } else if entry.type == .set {
            forEachMember(ofSet: entry) { append($0) }
        } else {
            forEachMember(ofSortedSet: entry) { name, _ in append(name) }
        }
    }

    var count: Int { items.count }

    /// Visits the elements until `body` returns false.
    func forEach(_ body: (UnsafeRawBufferPointer) -> Bool) {
        bytes.withUnsafeBytes { bytes in
            _ = items.allSatisfy { body(UnsafeRawBufferPointer(rebasing: bytes[$0.range])) }
        }
    }

    /// Sorts by the weights as numbers. A missing weight is 0, and equal ones leave the order to
    /// the elements.
    ///
    /// - Returns: False if a weight is no number.
    mutating func sortByNumbers(
        _ weight: (UnsafeRawBufferPointer) -> UnsafeRawBufferPointer?
    ) -> Bool {
        let bytes = bytes
        let areNumbers = bytes.withUnsafeBytes { bytes in
            for index in items.indices {
                let element = UnsafeRawBufferPointer(rebasing: bytes[items[index].range])
                guard let text = weight(element) else { continue }
                guard let score = parseDouble(text) else { return false }
                items[index].score = score
            }
            return true
        }
        if areNumbers { sort() }
        return areNumbers
    }

    /// Sorts by the bytes of the weights, which must stay valid meanwhile. Missing ones come first.
    mutating func sortByBytes(_ weight: (UnsafeRawBufferPointer) -> UnsafeRawBufferPointer?) {
        var weights: [(text: UnsafeRawBufferPointer, index: Int)] = []
        var index = 0
        forEach { element in
            if let text = weight(element) { weights.append((text, index)) }
            index += 1
            return true
        }
        // Repeated elements share one weight, which may be long.
        func compare(_ one: UnsafeRawBufferPointer, _ other: UnsafeRawBufferPointer) -> Int {
            one.baseAddress == other.baseAddress && one.count == other.count
                ? 0 : compareBytes(one, other)
        }
        weights.sort { compare($0.text, $1.text) < 0 }
        var rank = 0.0
        for (position, weight) in weights.enumerated() {
            if position == 0 || compare(weights[position - 1].text, weight.text) != 0 { rank += 1 }
            items[weight.index].score = rank
        }
        sort()
    }

    mutating func sort() {
        let bytes = bytes
        bytes.withUnsafeBytes { bytes in
            items.sort {
                $0.score != $1.score
                    ? $0.score < $1.score
                    : compareBytes(
                        .init(rebasing: bytes[$0.range]), .init(rebasing: bytes[$1.range])) < 0
            }
        }
    }

    mutating func reverse() { items.reverse() }

    /// - Parameter count: Negative keeps all.
    mutating func keep(from offset: Int64, count: Int64) {
        items.removeFirst(min(Int(max(offset, 0)), items.count))
        if count >= 0 { items.removeLast(max(items.count - Int(count), 0)) }
    }

    private mutating func append(_ element: UnsafeRawBufferPointer) {
        items.append(Item(range: bytes.count..<bytes.count + element.count))
        bytes += element
    }
}

/// The state of the lookups that the patterns of one `SORT` make.
private struct PatternLookups {
    static let refusal = ArgumentError(
        "ERR the BY and GET patterns of SORT would read too much data; sort fewer elements")

    /// Memory for the name of a key.
    var name: [UInt8] = []
    /// The work that is left, in bytes. Names, weights and packed hashes count, because a short
    /// request can ask for any amount of them.
    var room = UnitBudget.workLimit
}

extension PartitionView {
    /// `SORT key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] [STORE
    /// destination]`, and `SORT_RO`.
    mutating func sort(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try SortOptions(call)) else { return }
        guard !options.readsOtherKeys || !isOpen(call.slot) else {
            return reply.error("TRYAGAIN Multiple keys request during rehashing of slot")
        }
        let source = findSource(call, 1).entry
        if let type = source?.type, type != .list, type != .set, type != .sortedSet {
            return reply.refuseWrongType()
        }
        guard let elements = reply.parse(try ordered(source, options, call)) else { return }
        guard let destination = options.destination else {
            let mark = reply.count
            reply.array(elements.count * max(1, options.gets.count))
            let isWithinLimit = forEachResult(of: elements, options, call) { value in
                if let value { reply.bulk(value) } else { reply.null() }
                return !reply.hasOverflowed
            }
            guard !isWithinLimit else { return }
            reply.truncate(to: mark)
            return reply.reject(PatternLookups.refusal)
        }
        store(elements, options, call, at: destination, into: &reply)
    }

    /// The elements that `LIMIT` leaves, in their order.
    private mutating func ordered(
        _ source: Entry?, _ options: SortOptions, _ call: KeyspaceCall
    ) throws(ArgumentError) -> SortedElements {
        let isSet = source?.type == .set
        var elements = SortedElements(of: source)
        var lookups = PatternLookups()
        func weight(of element: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
            guard let pattern = options.weights else { return element }
            guard lookups.room >= 0 else { return nil }
            let weight = value(of: pattern, for: element, call, &lookups)
            lookups.room -= pattern.cost(for: element) + (weight?.count ?? 0)
            return weight
        }
        // The order of a set differs between stores, so a stored result is always sorted. Redis
        // also sorts it for a script.
        let sorts = !options.keepsOrder || isSet && (options.destination != nil || call.isScripted)
        if options.keepsOrder || options.isAlphabetic && options.weights == nil {
            if sorts { elements.sort() }
        } else if options.isAlphabetic {
            elements.sortByBytes(weight)
        } else if !elements.sortByNumbers(weight) {
            throw ArgumentError("ERR One or more scores can't be converted into double")
        }
        if options.isDescending, sorts || !isSet { elements.reverse() }
        elements.keep(from: options.offset, count: options.count)
        elements.forEach { element in
            for pattern in options.gets { lookups.room -= pattern.cost(for: element) }
            return lookups.room >= 0
        }
        guard lookups.room >= 0 else { throw PatternLookups.refusal }
        return elements
    }

    /// Visits what each `GET` finds for each element, or else the elements, while `body` is true.
    ///
    /// - Returns: False if the lookups have read too much, and were stopped.
    @discardableResult
    private mutating func forEachResult(
        of elements: SortedElements, _ options: SortOptions, _ call: KeyspaceCall,
        _ body: (UnsafeRawBufferPointer?) -> Bool
    ) -> Bool {
        var lookups = PatternLookups()
        elements.forEach { element in
            guard !options.gets.isEmpty else { return body(element) }
            return options.gets.allSatisfy { pattern in
                let found = value(of: pattern, for: element, call, &lookups)
                return lookups.room >= 0 && body(found)
            }
        }
        return lookups.room >= 0
    }

    /// The string or the field that a pattern names for an element. Valid until a key changes.
    private mutating func value(
        of pattern: SortPattern, for element: UnsafeRawBufferPointer, _ call: KeyspaceCall,
        _ lookups: inout PatternLookups
    ) -> UnsafeRawBufferPointer? {
        if pattern.isElement { return element }
        guard pattern.makeKey(for: element, in: &lookups.name),
            let entry = lookups.name.withUnsafeBytes({ read($0, call) })
        else { return nil }
        if entry.type == .hash, !entry.isObject { lookups.room -= entry.valueCount }
        guard let field = pattern.field else { return entry.type == .string ? entry.value : nil }
        return entry.type == .hash ? HashView(entry, now: call.time).field(field)?.value : nil
    }

    private mutating func store(
        _ elements: SortedElements, _ options: SortOptions, _ call: KeyspaceCall, at position: Int,
        into reply: inout ReplyWriter
    ) {
        let key = call.arguments[position]
        let isOwnEffect = options.weights == nil && options.gets.isEmpty
        var builder = ListBuilder(context)
        var items: [UInt8] = []
        var count = 0
        var byteCount = 0
        if !isOwnEffect {
            // Patterns can repeat a large value, so the list is measured before it is built.
            let isWithinLimit = forEachResult(of: elements, options, call) { value in
                byteCount += (value?.count ?? 0) + 16
                return true
            }
            guard isWithinLimit else { return reply.reject(PatternLookups.refusal) }
            // An effect has at least as many bytes of items as of the key.
            let effectByteCount =
                byteCount + min(byteCount, key.count * (byteCount >> 18)) + 2 * key.count
            guard admitGrowth(byteCount, call, into: &reply),
                admitEffects(effectByteCount + 64, call, into: &reply)
            else { return }
        }
        forEachResult(of: elements, options, call) { value in
            let item = value ?? UnsafeRawBufferPointer(start: nil, count: 0)
            _ = builder.add(Element(item))
            if !isOwnEffect { Pack.append(item, to: &items) }
            count += 1
            return true
        }
        let list = builder.finish()
        guard
            let entry = storeResult(
                list, count: count, call, at: position, event: (.list, "sortstore"), into: &reply)
        else { return }
        guard !isOwnEffect else { return propagate(call) }
        propagateRemoval(of: entry)
        propagate("RPUSH", key, names: items)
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
                """
        ).reading(keysOf: SortOptions.firstKeyPattern),
    ]
}
