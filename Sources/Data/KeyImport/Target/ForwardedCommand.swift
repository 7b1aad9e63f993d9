import EmberCluster
import RESPCodec

/// A command of a source's stream that this cluster executes on its copy of a large key.
///
/// The cluster executes it later than the source did, and the key or a field may have expired in
/// between. So the expiry of each key is read behind the command, and the replies are checked. A
/// cache may have evicted a key, so `EXISTS` stands before the command. All are one transaction,
/// because nothing is evicted within one.
struct ForwardedCommand: Sendable {
    enum Outcome {
        /// The command has done here what it did at the source.
        case confirmed
        /// A key was absent, so the command may have made a part of its value.
        case lackedKey
        case unconfirmed
    }

    private(set) var words: [[UInt8]]
    /// The keys that it changes, with their copies as they are after it.
    private(set) var keys: [(name: KeyName, copy: LargeKeys.Copy)]
    private let name: String

    /// These do the same to the same value, at any time and in any server.
    private static let deterministic = Set(
        """
        append bitfield setbit setrange linsert lpop lpush lpushx lrem lset ltrim rpop rpush rpushx
        sadd srem hdel hmset hpersist hset hsetnx zadd zincrby zpopmax zpopmin zrem
        zremrangebyrank zremrangebyscore xack xclaim xdel xgroup xsetid
        """.split(whereSeparator: \.isWhitespace).map(String.init))

    /// Returns what does the same here as a command of the source. Keys that no result has must be
    /// read again.
    ///
    /// - Parameter copy: Nil for a key on which the command cannot be executed.
    static func all(
        for words: [[UInt8]], in database: Database? = nil, copy: (KeyName) -> LargeKeys.Copy?
    ) -> [ForwardedCommand] {
        func key(_ position: Int) -> KeyName { KeyName(words[position], in: database) }
        func on(_ position: Int, _ command: [[UInt8]]) -> [ForwardedCommand] {
            guard position < words.count, let copy = copy(key(position)) else { return [] }
            var forwarded = ForwardedCommand(command, keys: [(key(position), copy)])
            return forwarded.adapt() ? [forwarded] : []
        }
        switch (word(words[0]), words.count) {
        case ("smove", 4):
            return on(1, [Array("SREM".utf8), words[1], words[3]])
                + on(2, [Array("SADD".utf8), words[2], words[3]])
        case ("lmove", 5), ("rpoplpush", 3):
            if let from = copy(key(1)), let to = copy(key(2)), key(1).slot == key(2).slot {
                return [ForwardedCommand(words, keys: [(key(1), from), (key(2), to)])]
            }
            let isLeft = words.count == 5 && word(words[3]) == "left"
            return on(1, [Array((isLeft ? "LPOP" : "RPOP").utf8), words[1]])
        case ("xgroup", _): return on(2, words)
        default: return on(1, words)
        }
    }

    private init(_ words: [[UInt8]], keys: [(name: KeyName, copy: LargeKeys.Copy)]) {
        self.words = words
        self.keys = keys
        name = Self.word(words[0])
    }

    private static func word(_ bytes: [UInt8]) -> String {
        String(decoding: bytes.prefix(32), as: UTF8.self).lowercased()
    }

    /// Notes what a command on one key does to expiry times.
    ///
    /// - Returns: False if its result here could differ without a sign of that.
    private mutating func adapt() -> Bool {
        switch name {
        case "persist": keys[0].copy.expiry = 0
        case "pexpireat":
            guard words.count > 2, let time = words[2].withUnsafeBytes(parseDecimal), time > 0
            else { return false }
            keys[0].copy.expiry = time
        case "hpexpireat": keys[0].copy.hasExpiringFields = true
        // It would count from 0 in a field that has just expired.
        case "hincrby": return !keys[0].copy.hasExpiringFields
        case "hsetex":
            let options = words.dropFirst(2).lazy.map(Self.word).prefix { $0 != "fields" }
            if options.contains("keepttl") { return !keys[0].copy.hasExpiringFields }
            if options.contains("ex") || options.contains("px") { return false }
            keys[0].copy.hasExpiringFields = true
        case "xadd", "xtrim": return makeTrimmingExact()
        default: return Self.deterministic.contains(name)
        }
        return true
    }

    /// A source states the exact result of trimming, and keeps options that clients may not add.
    private mutating func makeTrimmingExact() -> Bool {
        var position = 2
        while position < words.count {
            switch Self.word(words[position]) {
            case "~": return false
            case "nomkstream": position += 1
            case "maxlen", "minid":
                let sign = position + 1 < words.count ? Self.word(words[position + 1]) : ""
                position += sign == "=" ? 3 : sign == "~" ? 1 : 2
            case "keepref": words.remove(at: position)
            case "limit": words.removeSubrange(position..<min(words.count, position + 2))
            default: return true
            }
        }
        return true
    }

    // MARK: Requests and replies

    var replyCount: Int { 4 + keys.count }

    /// About what it takes until it is answered.
    var byteCount: Int { words.reduce(200) { $0 + $1.count + 48 } }

    func write(to bytes: inout [UInt8]) {
        bytes += request("MULTI")
        appendRequest([Array("EXISTS".utf8)] + keys.map(\.name.bytes), to: &bytes)
        appendRequest(words, to: &bytes)
        for key in keys { appendRequest([Array("PEXPIRETIME".utf8), key.name.bytes], to: &bytes) }
        bytes += request("EXEC")
    }

    /// - Parameter reply: To `EXEC`.
    func outcome(of reply: Reply) -> Outcome {
        guard case .list(let replies) = reply, replies.count == 2 + keys.count else {
            return .unconfirmed
        }
        guard replies[0] == .integer(Int64(keys.count)) else { return .lackedKey }
        return isConfirmed(by: replies) ? .confirmed : .unconfirmed
    }

    private func isConfirmed(by replies: [Reply]) -> Bool {
        switch (name, replies[1]) {
        case (_, .error), ("hsetex", .integer(0)), ("hsetnx", .integer(0)): return false
        case ("hpexpireat", .list(let results)), ("hpersist", .list(let results)):
            // The field is missing.
            if results.contains(.integer(-2)) { return false }
        default: break
        }
        return zip(keys, replies.dropFirst(2)).allSatisfy { key, reply in
            reply == .integer(key.copy.expiry == 0 ? -1 : key.copy.expiry)
        }
    }
}
