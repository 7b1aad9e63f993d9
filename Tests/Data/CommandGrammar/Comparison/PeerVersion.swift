/// The version of Redis that a node is compared with. A node follows Redis 8.8 and Valkey 9.1 where
/// they agree against Redis 7.0, and keeps the older reply where only Redis 8 has changed it,
/// unless that reply is wrong. This is the whole list of both, and each row says what has changed.
package enum PeerVersion: Sendable {
    case redis7
    case redis8

    /// Nil for a store of ours.
    package init?(of server: any ComparedServer) throws {
        let reply = try server.replies(to: [Request(words: "INFO", "server")])[0]
        guard !reply.isError else { return nil }
        self = reply.text.split(separator: "redis_version:7.0").count > 1 ? .redis7 : .redis8
    }

    /// Whether a request goes to neither server, because they would do different things.
    ///
    /// - Parameter isCluster: Whether the keyspace is `slots`.
    package func lacks(_ request: Request, isCluster: Bool = true) -> Bool {
        switch (self, request.name) {
        // Only Valkey has it.
        case (_, "delifeq"): true
        // These options are newer.
        case (.redis7, "set"): request.has("ifeq")
        case (.redis7, "msetex"), (.redis7, "delex"), (.redis7, "digest"): true
        case (.redis7, "zrank"), (.redis7, "zrevrank"): request.count > 3
        case (.redis7, "xread"): request.has("+")
        // In a cluster, it refuses every pattern.
        case (.redis7, "sort"), (.redis7, "sort_ro"):
            isCluster && (request.has("get") || request.sortsByKeys)
        // It reads more than 32 bits of the index.
        case (.redis7, "lset"): Int64(request.word(2)).map { Int32(exactly: $0) == nil } ?? false
        // It takes `IFEQ` twice, and before `NX` or `XX`. Valkey refuses both.
        case (.redis8, "set"):
            request.has("ifeq")
                && request.indices.count { ["ifeq", "nx", "xx"].contains(request.word($0)) } > 1
        // It takes a name `streams` for the keyword.
        case (.redis8, "xreadgroup"): request.indices.count { request.word($0) == "streams" } > 1
        default: false
        }
    }

    /// The errors that Redis 7.0 lacks: it has other words, or executes the request.
    private static let newErrors = [
        "ERR The ID specified in XSETID is smaller than current", "ERR timeout is out of range",
        "ERR Unbalanced '", "ERR The + ID is meaningless", "ERR NOVALUES option",
        "ERR value is out of range, value must between -9223372036854775807 and",
        "ERR DB index is out of range", "ERR One or more scores can't be converted",
    ]

    /// Whether the other server does not get a request that ours has refused in this way.
    package func lacks(_ reply: Reply, to request: Request) -> Bool {
        guard self == .redis7, reply.isError else { return false }
        // It looks at the key before the arguments.
        if request.name == "bitcount" || request.name == "bitpos" {
            return !reply.text.hasPrefix("WRONGTYPE")
        }
        // It calls an entry too large when `ms-*` has no sequence number left.
        if request.name == "xadd", reply.text.hasPrefix("ERR The ID specified in XADD is equal") {
            return request.contains { $0.last == UInt8(ascii: "*") }
        }
        return Self.newErrors.contains(where: reply.text.hasPrefix)
    }

    /// What gives the other server our data after a request. Redis 7.0 creates no consumer that
    /// has got nothing.
    package func followUps(of request: Request, answered reply: Reply) -> [Request] {
        guard self == .redis7, !reply.isError else { return [] }
        let create = Request(words: "XGROUP", "CREATECONSUMER")
        if request.name == "xclaim" || request.name == "xautoclaim" {
            return [create + request[1...3]]
        }
        guard request.name == "xreadgroup" else { return [] }
        var position = 1
        var names = Request()
        while request.word(position) != "streams" {
            let word = request.word(position)
            if word == "group" { names = Array(request[position + 1...position + 2]) }
            position += word == "group" ? 3 : word == "noack" ? 1 : 2
        }
        let keys = request[(position + 1)...].prefix((request.count - position) / 2)
        return keys.map { create + [$0] + names }
    }

    /// Takes out of both replies what the versions show differently.
    package func aligned(_ ours: Reply, _ theirs: Reply, to request: Request) -> (Reply, Reply) {
        // Redis 7.0 writes 17 digits of a score. Redis 8 sometimes misses the shortest form.
        if request.name.hasPrefix("z") || request.name.hasPrefix("bz") {
            return (ours, theirs.withNumbers(of: ours, within: 0))
        }
        // Redis 8 writes the shortest form of a coordinate, and Valkey 17 decimal places.
        if self == .redis8, request.name.hasPrefix("geo") {
            return (ours, theirs.withNumbers(of: ours, within: 1e-16))
        }
        guard request.name == "xinfo" else { return (ours, theirs) }
        let fields = self == .redis7 ? Self.changedStreamFields : Self.newStreamFields
        return (ours.dropping(fields), theirs.dropping(fields).withoutNegativeLags)
    }

    /// Whether the replies differ only in fields that expire in this very millisecond. If the hash
    /// is a listpack, `HTTL` of Redis 8 calls such a field missing, although `HGET` still finds it.
    func hidesDueFields(_ ours: Reply, _ theirs: Reply, to request: Request, at now: Int64) -> Bool
    {
        let dueAnswers = [
            "httl": 0, "hpttl": 0, "hexpiretime": (now + 999) / 1_000, "hpexpiretime": now,
        ]
        guard self == .redis8, let due = dueAnswers[request.name], !ours.elements.isEmpty else {
            return false
        }
        return ours.elements.elementsEqual(theirs.elements) { our, their in
            our == their || our.text == "\(due)" && their.text == "-2"
        }
    }

    /// An attempt to read counts as being seen, and a read as being active. The count of entries
    /// that a group has read stays right when the stream is trimmed.
    private static let changedStreamFields: Set = [
        "seen-time", "idle", "active-time", "inactive", "entries-read", "lag",
    ]
    /// Of `XADD … IDMP` and `XNACK`.
    private static let newStreamFields: Set = [
        "idmp-duration", "idmp-maxsize", "pids-tracked", "iids-tracked", "iids-added",
        "iids-duplicates", "nacked-count",
    ]
}

extension Reply {
    /// Takes the other reply's text for each decimal number that has the same value there.
    fileprivate func withNumbers(of other: Reply, within tolerance: Double) -> Reply {
        var reply = self
        if marker == other.marker, bytes != other.bytes,
            (text + other.text).contains(where: ".e".contains),
            let one = Double(text), let two = Double(other.text), abs(one - two) <= tolerance
        {
            reply.bytes = other.bytes
        }
        for index in elements.indices.prefix(other.elements.count) {
            reply.elements[index] = elements[index].withNumbers(
                of: other.elements[index], within: tolerance)
        }
        return reply
    }

    /// Redis 8.8 has a negative lag if `XSETID` or a read puts a group ahead of its stream.
    fileprivate var withoutNegativeLags: Reply {
        var reply = self
        for (index, element) in elements.enumerated() {
            reply.elements[index] = element.withoutNegativeLags
            guard index > 0, elements[index - 1].text == "lag", element.marker == ":" else {
                continue
            }
            if element.text.hasPrefix("-") { reply.elements[index].bytes = Array("0".utf8) }
        }
        return reply
    }

    /// Removes the pairs with these names, at any depth.
    fileprivate func dropping(_ names: Set<String>) -> Reply {
        guard !elements.isEmpty else { return self }
        let kept = elements.indices.filter { !names.contains(elements[$0 & ~1].text) }
        return Reply(marker: marker, bytes: [], elements: kept.map { elements[$0].dropping(names) })
    }
}
