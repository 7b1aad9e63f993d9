// The model of lists, sets, hashes, sorted sets and streams. A value is an array of texts: the
// items of a list, or `id value` of a stream, in their order; the members of a set, `field value`
// of a hash, or `member score` of a sorted set, sorted.

extension KeyStep {
    /// Commands whose replies the model does not know. They change nothing that it follows.
    private static let unmodelled: Set<String> = [
        "HSETEX", "HPERSIST", "XGROUP", "XREADGROUP", "XAUTOCLAIM", "PFADD",
        "SETBIT", "GEOADD", "ZUNIONSTORE", "SINTERSTORE", "SORT",
    ]

    /// Commands that answer with the whole value.
    static let wholeReads: Set<String> = ["LRANGE", "SMEMBERS", "HGETALL", "ZRANGE", "XRANGE"]

    /// Divides a command into steps on one key each. `PUT` says what the first step has brought to
    /// the second key, and `TAKE` gives a key the value of another one.
    ///
    /// - Returns: Nil for a command that is one step as it stands.
    static func collectionSteps(_ name: String, _ words: [[UInt8]], _ reply: [UInt8]) -> [KeyStep]?
    {
        func step(_ name: String, _ position: Int, _ arguments: [[UInt8]] = []) -> KeyStep {
            KeyStep(name: name, key: words[position], arguments: arguments, reply: reply)
        }
        func take() -> KeyStep {
            var take = step("TAKE", 1)
            take.source = words[0]
            return take
        }
        lazy var texts = Self.texts(in: reply)
        switch name {
        case _ where unmodelled.contains(name):
            return [KeyStep(name: "OTHER", key: nil, arguments: [], reply: reply)]
        case "LMOVE", "BLMOVE":
            return [step("LPOP", 0)] + texts.map { step("PUT ITEM", 1, [Array($0.utf8)]) }
        case "BLPOP", "BZPOPMIN":
            var pop = step(name == "BLPOP" ? "LPOP" : "ZPOPMIN", 0)
            pop.skippedTextCount = 1
            return [pop]
        case "SMOVE":
            let put = step("PUT MEMBER", 1, [words[2]])
            return [step("SREM", 0, [words[2]])] + (texts == ["1"] ? [put] : [])
        case "RENAME": return [step("EXISTS", 0), take(), step("GONE", 0)]
        case "COPY": return [step("EXISTS", 0)] + (texts == ["1"] ? [take()] : [])
        default: return nil
        }
    }

    private var texts: [String] { Array(Self.texts(in: reply).dropFirst(skippedTextCount)) }

    /// The value that a read of the whole key shows.
    var shownItems: [String] {
        switch name {
        case "SMEMBERS": texts.sorted()
        case "HGETALL", "ZRANGE": Self.joined(texts, by: 2).sorted()
        case "XRANGE": Self.joined(texts.filter { $0 != "value" }, by: 2)
        default: texts
        }
    }

    /// Changes the value as the step does.
    ///
    /// - Returns: Whether a correct store gives the step's reply.
    func change(_ items: inout [String]) -> Bool {
        let words = arguments.map { String(decoding: $0, as: UTF8.self) }
        switch name {
        case _ where Self.wholeReads.contains(name): return shownItems == items
        case "EXISTS": return (texts != ["0"]) == !items.isEmpty
        case "RPUSH", "LPUSH":
            items = name == "RPUSH" ? items + words : words.reversed() + items
            return texts == ["\(items.count)"]
        case "PUT ITEM": items += words
        case "LPOP": return texts == (items.isEmpty ? [] : [items.removeFirst()])
        case "RPOP": return texts == (items.isEmpty ? [] : [items.removeLast()])
        case "LSET":
            guard !items.isEmpty else { return false }
            items[0] = words[1]
        case "LTRIM": items = Array(items.dropFirst().prefix(Int(words[1]) ?? 0))
        case "XADD": items.append("\(texts[0]) \(words[2])")
        case "XTRIM":
            let count = items.count
            items = items.suffix(Int(words[1]) ?? 0)
            return texts == ["\(count - items.count)"]
        default:
            defer { items.sort() }
            return changeUnordered(&items, words)
        }
        return true
    }

    private func changeUnordered(_ items: inout [String], _ words: [String]) -> Bool {
        /// Removes the element of this name, and returns its value.
        func remove(_ name: String) -> String? {
            items.firstIndex { $0 == name || $0.hasPrefix(name + " ") }
                .map { String(items.remove(at: $0).dropFirst(name.count + 1)) }
        }
        switch name {
        case "SADD", "PUT MEMBER", "HSET", "ZADD":
            let element = name == "ZADD" ? words.reversed() : words
            let isNew = remove(element[0]) == nil
            items.append(element.joined(separator: " "))
            return name == "PUT MEMBER" || texts == [isNew ? "1" : "0"]
        case "SREM", "HDEL", "ZREM": return texts == [remove(words[0]) == nil ? "0" : "1"]
        case "SPOP": return texts.first.map { remove($0) != nil } ?? items.isEmpty
        case "HINCRBY", "ZINCRBY":
            let (element, amount) = name == "HINCRBY" ? (words[0], words[1]) : (words[1], words[0])
            let sum = (remove(element).flatMap { Int($0) } ?? 0) + (Int(amount) ?? 0)
            items.append("\(element) \(sum)")
            return texts == ["\(sum)"]
        case "ZPOPMIN":
            let pairs = items.map { $0.split(separator: " ").map(String.init) }
            let first = pairs.min { (Int($0[1]) ?? 0, $0[0]) < (Int($1[1]) ?? 0, $1[0]) }
            if let first { _ = remove(first[0]) }
            return texts == first ?? []
        default: preconditionFailure("\(name) is unknown here")
        }
    }

    private static func joined(_ texts: [String], by count: Int) -> [String] {
        stride(from: 0, to: texts.count, by: count).map {
            texts[$0...].prefix(count).joined(separator: " ")
        }
    }

    /// The strings and numbers of a reply, at any depth. None of them holds a line end.
    static func texts(in reply: [UInt8]) -> [String] {
        reply.split(separator: 10).compactMap { line in
            guard line.first != UInt8(ascii: "*"), line.first != UInt8(ascii: "$") else {
                return nil
            }
            let isMarked = line.first == UInt8(ascii: ":") || line.first == UInt8(ascii: "+")
            return String(decoding: line.dropFirst(isMarked ? 1 : 0).dropLast(), as: UTF8.self)
        }
    }
}
