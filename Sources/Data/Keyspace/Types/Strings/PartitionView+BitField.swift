import RESPCodec

extension PartitionView {
    /// `BITFIELD key [GET type offset | SET type offset value | INCRBY type offset increment |
    /// OVERFLOW (WRAP | SAT | FAIL)] ...`, and `BITFIELD_RO`.
    mutating func bitfield(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let operations = reply.parse(try FieldOperation.all(in: call.arguments)) else {
            return
        }
        let end = operations.reduce(0) { $1.kind == .get ? $0 : max($0, $1.offset + $1.width) }
        guard end == 0 || call.command.isKeyspaceWrite else {
            return reply.error("ERR BITFIELD_RO only supports the GET subcommand")
        }
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        guard end > 0 else {
            notifyMiss(ofSource: lookup, call, 1)
            reply.array(operations.count)
            for operation in operations { reply.integer(operation.value(in: Bitmap(lookup.entry))) }
            return
        }
        var isChanged = end > Bitmap(lookup.entry).count
        guard var entry = pad(lookup, to: (end + 7) / 8, call, into: &reply) else { return }
        reply.array(operations.count)
        for operation in operations {
            if execute(operation, on: &entry, into: &reply) { isChanged = true }
        }
        guard isChanged else { return }
        didChange(entry)
        notify(.string, "setbit", entry.key)
        propagate(call)
    }

    /// Returns whether a bit has changed.
    private mutating func execute(
        _ operation: FieldOperation, on entry: inout Entry, into reply: inout ReplyWriter
    ) -> Bool {
        let old = operation.value(in: Bitmap(entry))
        guard let new = operation.result(for: old) else {
            reply.null()
            return false
        }
        reply.integer(operation.kind == .set ? old : new)
        return new != old
            && setBits(
                of: &entry, at: operation.offset, width: operation.width,
                to: UInt64(bitPattern: new))
    }
}

/// One `GET`, `SET` or `INCRBY` of a `BITFIELD` request.
struct FieldOperation {
    enum Kind { case get, set, increment }
    enum Overflow { case wrap, saturate, fail }

    let kind: Kind
    let overflow: Overflow
    let isSigned: Bool
    /// In bits, as is the offset.
    let width: Int
    let offset: Int
    let operand: Int64

    func value(in bitmap: Bitmap) -> Int64 { wrapped(bitmap.field(at: offset, width: width)) }

    /// The new value of the field; nil if it overflows and must not.
    func result(for old: Int64) -> Int64? {
        let highest = Int128(1) << (isSigned ? width - 1 : width) - 1
        let lowest = isSigned ? -highest - 1 : 0
        var exact = Int128(operand)
        switch kind {
        case .get: return old
        case .increment: exact += Int128(old)
        case .set:
            // Redis computes in 64 bits, where these values count as too large.
            let isTooLarge = isSigned ? width < 64 && highest - exact > Int64.max : exact < 0
            if isTooLarge { exact += Int128(1) << 64 }
        }
        if (lowest...highest).contains(exact) { return Int64(exact) }
        switch overflow {
        case .wrap: return wrapped(UInt64(truncatingIfNeeded: exact))
        case .saturate: return Int64(exact < lowest ? lowest : highest)
        case .fail: return nil
        }
    }

    private func wrapped(_ bits: UInt64) -> Int64 {
        let unused = 64 - width
        return isSigned
            ? Int64(bitPattern: bits << unused) >> unused : Int64((bits << unused) >> unused)
    }

    /// Whether the request has nothing but `GET` and `OVERFLOW`.
    static func onlyReads(_ frame: CommandFrame) -> Bool {
        var position = 2
        while position < frame.count {
            let isGet = equalsIgnoringCase(frame[position], "get")
            guard isGet || equalsIgnoringCase(frame[position], "overflow") else { return false }
            position += isGet ? 3 : 2
        }
        return position == frame.count
    }

    static func all(in frame: CommandFrame) throws(ArgumentError) -> [FieldOperation] {
        var operations: [FieldOperation] = []
        operations.reserveCapacity(frame.count / 3)
        var position = 2
        var overflow = Overflow.wrap
        while position < frame.count {
            let rest = frame.dropFirst(position)
            if equalsIgnoringCase(rest[0], "overflow"), rest.count > 1 {
                guard let named = Overflow(rest[1]) else {
                    throw ArgumentError("ERR Invalid OVERFLOW type specified")
                }
                position += 2
                overflow = named
            } else {
                let operation = try FieldOperation(rest, overflow)
                operations.append(operation)
                position += operation.kind == .get ? 3 : 4
            }
        }
        return operations
    }

    private init(_ words: CommandFrame, _ overflow: Overflow) throws(ArgumentError) {
        guard let kind = Kind(words[0]), words.count > (kind == .get ? 2 : 3) else { throw .syntax }
        let isSigned = words[1].first == UInt8(ascii: "i")
        guard isSigned || words[1].first == UInt8(ascii: "u"),
            let width = parseDecimal(UnsafeRawBufferPointer(rebasing: words[1].dropFirst())),
            width >= 1, width <= (isSigned ? 64 : 63)
        else {
            throw ArgumentError(
                """
                ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not \
                supported but i64 is.
                """)
        }
        offset = try bitOffsetArgument(words[2], width: Int(width))
        operand = try kind == .get ? 0 : integerArgument(words[3])
        self.kind = kind
        self.overflow = overflow
        self.isSigned = isSigned
        self.width = Int(width)
    }
}

extension FieldOperation.Kind {
    fileprivate init?(_ name: UnsafeRawBufferPointer) {
        if equalsIgnoringCase(name, "get") {
            self = .get
        } else if equalsIgnoringCase(name, "set") {
            self = .set
        } else if equalsIgnoringCase(name, "incrby") {
            self = .increment
        } else {
            return nil
        }
    }
}

extension FieldOperation.Overflow {
    fileprivate init?(_ name: UnsafeRawBufferPointer) {
        if equalsIgnoringCase(name, "wrap") {
            self = .wrap
        } else if equalsIgnoringCase(name, "sat") {
            self = .saturate
        } else if equalsIgnoringCase(name, "fail") {
            self = .fail
        } else {
            return nil
        }
    }
}
