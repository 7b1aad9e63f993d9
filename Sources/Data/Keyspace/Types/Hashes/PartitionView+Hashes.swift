// The commands on hashes that Redis 7.0 has.

import RDBFormat
import RESPCodec

extension PartitionView {
    /// The position of the field in a request that names one.
    private static var oneField: StrideTo<Int> { stride(from: 2, to: 3, by: 1) }

    // MARK: Writing

    /// `HSET`, and `HMSET`, which answers `OK`.
    mutating func hset(_ call: KeyspaceCall, answersOK: Bool, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard frame.count % 2 == 0 else {
            let name = CommandTable.standard[call.command].fullName
            return reply.error(text: "ERR wrong number of arguments for '\(name)' command")
        }
        let names = stride(from: 2, to: frame.count, by: 2)
        guard let found = findHash(call, writing: names, into: &reply) else { return }
        var hash = found ?? createHash(call, for: Element(frame[2], value: frame[3]))
        prepare(&hash, forFields: frame.count / 2 - 1)
        var added = 0
        for position in names
        where setField(Element(frame[position], value: frame[position + 1]), of: &hash) {
            added &+= 1
        }
        didChange(hash)
        notify(.hash, "hset", hash.key)
        propagate(call)
        if answersOK { reply.ok() } else { reply.integer(added) }
    }

    mutating func hsetnx(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let hash = findHash(call, writing: Self.oneField, into: &reply) else { return }
        guard namedField(of: hash, call) == nil else { return reply.integer(0) }
        setNamedField(of: hash, call, to: call.arguments[3], expiry: nil)
        notify(.hash, "hset", call.arguments[1])
        propagate(call)
        reply.integer(1)
    }

    mutating func hincrby(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let amount = integerArgument(call.arguments[3], into: &reply),
            let hash = findHash(call, writing: Self.oneField, into: &reply)
        else { return }
        let old = namedField(of: hash, call)
        guard let current = old == nil ? 0 : parseDecimal(old!.value) else {
            return reply.error("ERR hash value is not an integer")
        }
        let (sum, overflow) = current.addingReportingOverflow(amount)
        guard !overflow else { return reply.error("ERR increment or decrement would overflow") }
        withDecimalText(sum) { setNamedField(of: hash, call, to: $0, expiry: old?.expiry) }
        notify(.hash, "hincrby", call.arguments[1])
        propagate(call)
        reply.integer(sum)
    }

    mutating func hincrbyfloat(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let key = call.arguments[1]
        let name = call.arguments[2]
        let amount = call.arguments[3]
        // Redis checks the increment before the key. A short finite double needs no trial sum.
        let isUsual = amount.count <= 32 && parseDouble(amount)?.isFinite == true
        let alone = isUsual ? nil : addFloats(nil, amount)
        guard alone != .invalidIncrement else {
            return reply.error("ERR value is not a valid float")
        }
        guard alone != .notFinite else { return reply.error("ERR value is NaN or Infinity") }
        guard let hash = findHash(call, writing: Self.oneField, into: &reply) else { return }
        let old = namedField(of: hash, call)
        switch addFloats(old?.value, amount) {
        case .invalidIncrement, .invalidCurrent: reply.error("ERR hash value is not a float")
        case .notFinite: reply.error("ERR increment would produce NaN or Infinity")
        case .text(let text):
            text.withUnsafeBytes { sum in
                setNamedField(of: hash, call, to: sum, expiry: old?.expiry)
                notify(.hash, "hincrbyfloat", key)
                propagate("HSETEX", key) {
                    $0.add("KEEPTTL")
                    $0.add("FIELDS")
                    $0.add(1)
                    $0.add(name)
                    $0.add(sum)
                }
                reply.bulk(sum)
            }
        }
    }

    mutating func hdel(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let names = stride(from: 2, to: call.arguments.count, by: 1)
        guard let found = findHash(call, writing: names, into: &reply) else { return }
        guard var hash = found else { return reply.integer(0) }
        var removed = 0
        for position in names where removeField(call.arguments[position], of: &hash) {
            removed += 1
        }
        if removed > 0 {
            didChangeFields(of: hash, by: "hdel")
            propagate(call)
        }
        reply.integer(removed)
    }

    /// The field that the request names at this position, unless it has expired.
    @inline(__always)
    func namedField(of hash: Entry?, _ call: KeyspaceCall, at position: Int = 2) -> Element? {
        guard let hash else { return nil }
        return HashView(hash, now: call.time).field(call.arguments[position])
    }

    /// The same for several positions. A field is valid only during the call of `body`.
    @inline(__always)
    func forEachField(
        of hash: Entry?, _ call: KeyspaceCall, at positions: some Sequence<Int>,
        _ body: (Element?) -> Void
    ) {
        guard call.arguments.count > PackedHash.searchLimit, let hash, !hash.isObject else {
            for position in positions { body(namedField(of: hash, call, at: position)) }
            return
        }
        withExtendedLifetime(HashView(hash, now: call.time).makeTable(seed: context.seed)) {
            for position in positions { body($0.field(call.arguments[position])) }
        }
    }

    private mutating func setNamedField(
        of found: Entry?, _ call: KeyspaceCall, to value: UnsafeRawBufferPointer, expiry: Int64?
    ) {
        let field = Element(call.arguments[2], value: value, expiry: expiry)
        var hash = found ?? createHash(call, for: field)
        setField(field, of: &hash)
        didChange(hash)
    }

    // MARK: Reading

    /// `HGET`, and `HMGET` with an array around the values.
    mutating func hget(_ call: KeyspaceCall, asArray: Bool, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .hash, into: &reply) else { return }
        if asArray { reply.array(call.arguments.count - 2) }
        forEachField(of: lookup.entry, call, at: 2..<call.arguments.count) { field in
            if let field {
                reply.bulk(field.value)
            } else {
                reply.null()
            }
        }
    }

    mutating func hexists(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .hash, into: &reply) else { return }
        reply.integer(namedField(of: lookup.entry, call) == nil ? 0 : 1)
    }

    mutating func hstrlen(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .hash, into: &reply) else { return }
        reply.integer(namedField(of: lookup.entry, call)?.value.count ?? 0)
    }

    mutating func hlen(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .hash, into: &reply) else { return }
        reply.integer(lookup.entry.map { HashView($0, now: call.time).count } ?? 0)
    }

    /// `HGETALL`, `HKEYS` and `HVALS`.
    mutating func hgetall(
        _ call: KeyspaceCall, names: Bool, values: Bool, into reply: inout ReplyWriter
    ) {
        guard let lookup = find(call, 1, as: .hash, into: &reply) else { return }
        let hash = lookup.entry.map { HashView($0, now: call.time) }
        let count = hash?.count ?? 0
        if names, values { reply.map(count) } else { reply.array(count) }
        hash?.forEach { name, value in
            if names { reply.bulk(name) }
            if values { reply.bulk(value) }
        }
    }

    mutating func hscan(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        scanElements(call, of: .hash, into: &reply) { hash, cursor, scan, reply in
            HashView(hash, now: call.time).scan(from: cursor) { name, value in
                guard scan.admits(name) else { return }
                reply.bulk(name)
                if scan.includesValues { reply.bulk(value) }
            }
        }
    }

    mutating func hrandfield(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let request = reply.parse(try RandomRequest(call.arguments, option: "withvalues")),
            let lookup = find(call, 1, as: .hash, into: &reply)
        else { return }
        guard let entry = lookup.entry else { return request.writeNothing(into: &reply) }
        let hash = HashView(entry, now: call.time)
        guard !hash.hasQuickRandomAccess(for: request.drawCount) else {
            return request.write(from: hash, using: &generator, into: &reply)
        }
        var listed = ListedElements()
        hash.forEach { listed.pairs.append(($0, $1)) }
        request.write(from: listed, using: &generator, into: &reply)
    }
}
