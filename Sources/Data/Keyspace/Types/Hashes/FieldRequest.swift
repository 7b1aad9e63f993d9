import RESPCodec

/// The arguments of a command with `FIELDS numfields field …`. The errors are those of Redis 8.
struct FieldRequest {
    /// A command changes the expiry times of its fields in one of these ways.
    enum ExpiryChange: Equatable {
        case keep
        case remove
        /// In Unix milliseconds.
        case set(Int64)
    }

    /// On what a field's present expiry time must be, for `HEXPIRE`.
    enum Condition {
        case absent, present, greater, less

        /// A field that does not expire counts as one that expires at the end of time.
        func allows(_ when: Int64, current: Int64?) -> Bool {
            switch self {
            case .absent: current == nil
            case .present: current != nil
            case .greater: when > current ?? .max
            case .less: when < current ?? .max
            }
        }
    }

    /// The positions of the fields' names.
    private(set) var names = stride(from: 0, to: 0, by: 1)
    private(set) var count = 0
    /// Nil if the request has no option for it.
    private(set) var expiry: ExpiryChange?
    private(set) var condition: Condition?
    /// `FXX` or `FNX` of `HSETEX`: whether all fields must exist, or none.
    private(set) var fieldsMustExist: Bool?
    /// `XX` or `NX` of Valkey's `HSETEX`.
    private(set) var keyMustExist: Bool?

    private let call: KeyspaceCall
    /// Of the next argument.
    private var position = 2

    /// The form of the arguments behind the key.
    enum Syntax {
        /// `FIELDS …`
        case plain
        /// `time [NX | XX | GT | LT] FIELDS …`
        case expire(TimeUnit, isAbsolute: Bool)
        /// `[EX … | PERSIST] FIELDS …`
        case get
        /// `[FNX | FXX] [EX … | KEEPTTL] FIELDS …`, with a value behind each name.
        case set
    }

    init(_ call: KeyspaceCall, _ syntax: Syntax) throws(ArgumentError) {
        self.call = call
        switch syntax {
        case .plain: try readPlain()
        case .expire(let unit, let isAbsolute): try readExpire(unit, isAbsolute: isAbsolute)
        case .get: try readOptions(isOfSet: false)
        case .set: try readOptions(isOfSet: true)
        }
    }

    private var rest: Int { call.arguments.count - position }

    private var unknownArgument: ArgumentError {
        ArgumentError("ERR unknown argument: ", quoting: Array(call.arguments[position]))
    }

    /// Passes the next argument if it is this word.
    private mutating func take(_ word: StaticString) -> Bool {
        guard equalsIgnoringCase(call.arguments[position], word) else { return false }
        position += 1
        return true
    }

    private mutating func takeInteger() -> Int64? {
        guard rest > 0 else { return nil }
        position += 1
        return parseDecimal(call.arguments[position - 1])
    }

    private mutating func readPlain() throws(ArgumentError) {
        guard take("fields") else {
            throw ArgumentError(
                "ERR Mandatory argument FIELDS is missing or not at the right position")
        }
        guard let number = takeInteger(), number > 0 else {
            throw ArgumentError("ERR Number of fields must be a positive integer")
        }
        guard number == rest else {
            throw ArgumentError("ERR The `numfields` parameter must match the number of arguments")
        }
        names = stride(from: position, to: position + rest, by: 1)
        count = rest
    }

    private mutating func readExpire(_ unit: TimeUnit, isAbsolute: Bool) throws(ArgumentError) {
        expiry = .set(try readTime(unit, isAbsolute: isAbsolute))
        while rest > 0 {
            if take("fields") {
                guard rest >= 2 || count > 0 else {
                    throw ArgumentError(
                        "ERR FIELDS requires at least numfields and one field argument")
                }
                try readFields(step: 1, invalid: "Parameter `numFields` should be greater than 0")
                continue
            }
            let named: Condition? =
                take("nx") ? .absent : take("xx") ? .present : take("gt") ? .greater : nil
            guard let named = named ?? (take("lt") ? .less : nil) else { throw unknownArgument }
            guard condition ?? named == named else {
                throw ArgumentError("ERR Multiple condition flags specified")
            }
            condition = named
        }
        guard count > 0 else { throw ArgumentError("ERR missing FIELDS argument") }
    }

    private mutating func readOptions(isOfSet: Bool) throws(ArgumentError) {
        while rest > 0 {
            if take("fields") {
                try readFields(step: isOfSet ? 2 : 1, invalid: "invalid number of fields")
            } else if isOfSet, let mustExist = take("fxx") ? true : take("fnx") ? false : nil {
                guard fieldsMustExist == nil else {
                    throw ArgumentError("ERR Only one of FXX or FNX arguments can be specified")
                }
                fieldsMustExist = mustExist
            } else if isOfSet, let mustExist = take("xx") ? true : take("nx") ? false : nil {
                guard keyMustExist == nil else { throw .syntax }
                keyMustExist = mustExist
            } else {
                try readExpiryOption(isOfSet: isOfSet)
            }
        }
        guard count > 0 else { throw ArgumentError("ERR missing FIELDS argument") }
    }

    private mutating func readExpiryOption(isOfSet: Bool) throws(ArgumentError) {
        let relative: TimeUnit? = take("ex") ? .seconds : take("px") ? .milliseconds : nil
        let unit = relative ?? (take("exat") ? .seconds : take("pxat") ? .milliseconds : nil)
        guard unit != nil || take(isOfSet ? "keepttl" : "persist") else { throw unknownArgument }
        guard expiry == nil else {
            let last = isOfSet ? "KEEPTTL" : "PERSIST"
            throw ArgumentError(
                "ERR Only one of EX, PX, EXAT, PXAT or \(last) arguments can be specified")
        }
        guard let unit else {
            expiry = isOfSet ? .keep : .remove
            return
        }
        guard rest > 0 else { throw ArgumentError("ERR missing expire time") }
        expiry = .set(try readTime(unit, isAbsolute: relative == nil))
    }

    private mutating func readFields(step: Int, invalid: StaticString) throws(ArgumentError) {
        guard count == 0 else { throw ArgumentError("ERR FIELDS keyword specified multiple times") }
        guard let number = takeInteger(), number > 0, number <= Int32.max else {
            throw ArgumentError("ERR \(invalid)")
        }
        count = Int(number)
        guard count * step <= rest else { throw ArgumentError("ERR wrong number of arguments") }
        names = stride(from: position, to: position + count * step, by: step)
        position += count * step
    }

    private mutating func readTime(
        _ unit: TimeUnit, isAbsolute: Bool
    ) throws(ArgumentError) -> Int64 {
        guard let value = takeInteger() else { throw .notInteger }
        guard value >= 0 else { throw ArgumentError("ERR invalid expire time, must be >= 0") }
        // An import gets later times from Valkey.
        guard let when = unixMilliseconds(value, unit: unit, since: isAbsolute ? 0 : call.time),
            when <= ExpiryIndex.timeLimit || call.isEffect
        else {
            let name = CommandTable.standard[call.command].fullName
            throw ArgumentError("ERR invalid expire time in '\(name)' command")
        }
        return min(max(when, 0), ExpiryIndex.timeLimit)
    }
}
