/// How two replies may differ although both servers are right.
package struct AllowedDifference: Sendable {
    /// Names of commands; a subcommand is `object|encoding`.
    let commands: String
    let agree: @Sendable (Request, Reply, Reply) -> Bool

    /// With the two functions below, ``PeerVersion`` and ``UndefinedKeys``, this is the whole list.
    /// Each row says why.
    private static let all: [AllowedDifference] = [
        // The order is that of a hash table.
        .init("keys smembers sinter sunion sdiff hkeys hvals") { $0.sorted() },
        .init("hgetall") { $0.sorted(stride: 2) },
        // Redis keeps the sign of a zero score in large sorted sets, and drops it in small ones.
        .init(
            """
            zadd zincrby zscore zmscore zrange zrevrange zrangebyscore zrevrangebyscore zpopmin \
            zpopmax zmpop bzpopmin bzpopmax bzmpop zunion zinter zdiff zrank zrevrank
            """
        ) { $0.withoutNegativeZeros },
        // The server chooses at random. `Comparison` removes the same members on both sides.
        .init("randomkey spop srandmember hrandfield zrandmember") { $0.shape },
        // A cursor means something only to its server. Scans that end in one step are compared.
        .init(commands: "scan sscan hscan zscan") { request, one, other in
            let cursor = request.word(request.name == "scan" ? 1 : 2)
            guard one.elements.count == 2, other.elements.count == 2 else { return false }
            guard cursor == "0", one.elements[0].text == "0", other.elements[0].text == "0" else {
                return true
            }
            let hasPairs = ["hscan", "zscan"].contains(request.name) && !request.has("novalues")
            let stride = hasPairs ? 2 : 1
            let found = [one, other].map { $0.elements[1].sorted(stride: stride) }
            return request.name == "zscan"
                ? found[0].withPlainScores == found[1].withPlainScores
                : found[0] == found[1]
        },
        // They count expired keys until the server removes them in the background.
        .init("dbsize cluster|countkeysinslot") { $0.shape },
        .init(commands: "cluster|getkeysinslot") { _, one, other in one.marker == other.marker },
        // They show how a value is stored. Each server restores the payloads of the other.
        .init("dump object|encoding object|refcount") { $0.shape },
        .init("xinfo|stream") { $0.without(["radix-tree-keys", "radix-tree-nodes"]) },
        // Redis 7.0 also measures a key that has expired.
        .init(commands: "memory|usage") { _, ours, theirs in
            ours.marker != ":" || theirs.marker == ":"
        },
        // Redis reads the clock for it ten times a second, and shares it among small integers.
        .init("object|idletime") { $0.shape },
        // `BY` with a constant leaves a set in the order of its hash table.
        .init(commands: "sort sort_ro") { request, one, other in
            request.sortsByConstant && one.elements.count == other.elements.count
        },
    ]

    /// Requests that are not compared, most of them because Redis answers by accident.
    package static func isLeftOut(_ request: Request, isCluster: Bool = true) -> Bool {
        switch request.name {
        // Redis lets the expiry time overflow, and answers OK without a key.
        case "restore", "restore-asking": Int64(request.word(2)) ?? 0 > .max - 1 << 44
        // Redis takes a cursor that is empty, or begins with a sign or a space.
        // With `TYPE none` it finds keys that have expired.
        case "scan": "+- ".contains(request.word(1).first ?? "+") || request.has("none")
        case "sscan", "hscan", "zscan": "+- ".contains(request.word(2).first ?? "+")
        // Redis leaves elements with equal weights in any order.
        case "sort", "sort_ro": request.sortsByKeys && request.has("alpha")
        // Nothing crosses databases, and they are no cluster.
        case "move", "cluster": !isCluster
        case "copy": !isCluster && request.has("db")
        // `Comparison` needs a second key in the same slot.
        case "spop": request.word(1).isEmpty
        default: false
        }
    }

    private static let byCommand = Dictionary(
        uniqueKeysWithValues: all.flatMap { row in
            row.commands.split(separator: " ").map { (String($0), row) }
        })

    /// Whether the replies are equal, or differ only as the list allows.
    static func permits(_ one: Reply, _ other: Reply, to request: Request) -> Bool {
        if one == other { return true }
        if one.isError, other.isError {
            // Both refuse `FIELDS` without a number, in other words.
            if request.word(request.count - 1) == "fields" { return true }
            // Redis 8 drops the line end of a quoted argument, and a node writes spaces for it.
            if one.text == other.text + "  " { return true }
            // In a damaged request, the servers may take different words for keys.
            return [one, other].contains { $0.text.hasPrefix("CROSSSLOT") }
                && request.namesKeysByOptions
        }
        let row = byCommand[request.name] ?? byCommand["\(request.name)|\(request.word(1))"]
        guard let row, !one.isError, !other.isError else { return false }
        return row.agree(request, one, other)
    }
}

extension AllowedDifference {
    /// The replies must be equal in their normal form.
    fileprivate init(_ commands: String, normalForm: @escaping @Sendable (Reply) -> Reply) {
        self.init(commands: commands) { _, one, other in normalForm(one) == normalForm(other) }
    }
}

extension [[UInt8]] {
    func has(_ option: String) -> Bool { indices.contains { word($0) == option } }

    /// Whether `SORT` has `BY` with a pattern, and whether it has one without.
    var sortsByKeys: Bool { weights.contains { $0.contains("*") } }
    fileprivate var sortsByConstant: Bool { weights.contains { !$0.contains("*") } }
    private var weights: [String] { indices.filter { word($0) == "by" }.map { word($0 + 1) } }

    /// Whether an option or a count says which words are keys.
    fileprivate var namesKeysByOptions: Bool {
        ["sort", "georadius", "zunion", "zinter", "zdiff", "sintercard", "xread", "msetex"]
            .contains { name.hasPrefix($0) } || name.hasSuffix("mpop")
    }
}

extension Reply {
    /// Sorts the elements, in groups of `stride`.
    package func sorted(stride: Int = 1) -> Reply {
        let groups = Swift.stride(from: 0, to: elements.count, by: stride)
            .map { elements[$0...].prefix(stride) }
            .sorted { ($0.first?.bytes ?? []).lexicographicallyPrecedes($1.first?.bytes ?? []) }
        return Reply(marker: marker, bytes: bytes, elements: Array(groups.joined()))
    }

    fileprivate var withoutNegativeZeros: Reply {
        Reply(
            marker: marker, bytes: text == "-0" ? [0x30] : bytes,
            elements: elements.map(\.withoutNegativeZeros))
    }

    /// Redis writes all digits of a whole score that a small sorted set holds, and no exponent.
    fileprivate var withPlainScores: [String] {
        elements.enumerated().map { index, element in
            index % 2 == 0 ? element.description : "\((Double(element.text) ?? .nan) + 0)"
        }
    }

    /// Keeps types, nulls and the numbers of elements.
    fileprivate var shape: Reply {
        guard "$:,".unicodeScalars.contains(marker) else {
            return Reply(marker: marker, bytes: bytes, elements: elements.map(\.shape))
        }
        return Reply(marker: marker, bytes: bytes.map { _ in [] })
    }

    /// Blanks the numbers that follow these names, at any depth.
    package func without(_ names: Set<String>) -> Reply {
        var reply = self
        for (index, element) in elements.enumerated() {
            let isNamed =
                element.marker == ":" && index > 0
                && names.contains(elements[index - 1].text)
            reply.elements[index] = isNamed ? element.shape : element.without(names)
        }
        return reply
    }
}
