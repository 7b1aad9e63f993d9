/// The keys for which Redis defines no replies after some requests. A difference on such a key ends
/// the round, and is no failure.
struct UndefinedKeys {
    private typealias Keys = Set<[UInt8]>

    /// Commands on strings have written these, so they may be damaged HyperLogLogs.
    private var edited: Keys = []
    /// Commands on sorted sets have written these, so their scores may be no points.
    private var scored: Keys = []
    private var undefined: Keys = []

    init(after requests: [Request]) {
        for request in requests { add(request) }
    }

    func concern(_ request: Request) -> Bool { !undefined.isDisjoint(with: request) }

    private mutating func add(_ request: Request) {
        let name = request.name
        let keys = Keys(request.filter { $0.first == UInt8(ascii: "{") })
        let stores = name.hasSuffix("store") || request.has("store") || request.has("storedist")
        if ["setrange", "setbit", "append", "bitfield", "bitop"].contains(name) {
            edited.formUnion(keys)
        }
        if stores || name == "zadd" || name == "zincrby" { scored.formUnion(keys) }
        if stores || ["rename", "renamenx", "copy", "pfmerge", "bitop"].contains(name) {
            if !edited.isDisjoint(with: keys) { edited.formUnion(keys) }
            if !scored.isDisjoint(with: keys) { scored.formUnion(keys) }
            if !undefined.isDisjoint(with: keys) { undefined.formUnion(keys) }
        }
        if isUndefined(request, keys) { undefined.formUnion(keys) }
    }

    private func isUndefined(_ request: Request, _ keys: Keys) -> Bool {
        let name = request.name
        // The servers notice damage in a HyperLogLog at different moments.
        if name.hasPrefix("pf") { return !edited.isDisjoint(with: keys) }
        // `COUNT` chooses any of the members at one distance, and such scores give many of them.
        if name.hasPrefix("geo") { return request.has("count") && !scored.isDisjoint(with: keys) }
        // Ranges of names need equal scores. Only damaged requests give others to a key `lex`.
        if name.contains("lex") || request.has("bylex") {
            return !request.word(name == "zrangestore" ? 2 : 1).contains("lex")
        }
        return name == "zadd" && request.word(1).contains("lex")
            && stride(from: 2, to: request.count, by: 2).contains { request.word($0) != "0" }
    }
}
