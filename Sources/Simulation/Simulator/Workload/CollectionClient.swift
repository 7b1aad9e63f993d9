// Requests on lists, sets, hashes, sorted sets and streams. Many have two keys, or fail on an
// absent key: a copy that executes such an effect at the wrong moment ends with other keys.

extension DataClient {
    /// `@name` is a key, `#` a value that no other request has, `?` one of a few names, and `%` a
    /// small number.
    private static let collectionWrites = [
        "RPUSH @queue # # #", "RPUSH @queue #", "LPUSH @queue # #", "LPOP @queue", "RPOP @done",
        "LSET @queue 0 #", "LTRIM @queue 1 20", "LTRIM @done 1 20", "LMOVE @queue @done LEFT RIGHT",
        "LMOVE @done @queue LEFT RIGHT", "RENAME @done @queue", "COPY @queue @done REPLACE",
        "SADD @tags ?", "SADD @tags ?", "SADD @seen ?", "SREM @seen ?", "SPOP @tags",
        "SMOVE @tags @seen ?", "RENAME @seen @tags", "HSET @fields ? #", "HSET @fields ? #",
        "HINCRBY @fields ? %", "HDEL @fields ?", "HSET @fields:fleeting ? #",
        "HSET @fields:fleeting ? #", "PEXPIRE @fields:fleeting %00", "ZADD @ranks % ?",
        "ZADD @ranks % ?", "ZINCRBY @ranks % ?", "ZREM @ranks ?", "ZPOPMIN @ranks",
        "XADD @log * value #", "XADD @log * value #", "XTRIM @log MAXLEN %",
        // Only digests show what these have written.
        "HSETEX @leases PX %00 FIELDS 1 ? #", "HPERSIST @leases FIELDS 1 ?",
        "XGROUP CREATE @log workers 0 MKSTREAM",
        "XREADGROUP GROUP workers ? COUNT 2 STREAMS @log >",
        "XAUTOCLAIM @log workers ? %0 0 COUNT 3", "PFADD @visitors #", "SETBIT @bits %%% 1",
        "GEOADD @places % % ?", "ZUNIONSTORE @best 3 @ranks @tags @places",
        "SINTERSTORE @both @tags @seen", "SORT @tags ALPHA STORE @sorted",
    ]

    private static let collectionReads = [
        "LRANGE @queue 0 -1", "LRANGE @done 0 -1", "SMEMBERS @tags", "SMEMBERS @seen",
        "HGETALL @fields", "HGETALL @fields:fleeting", "ZRANGE @ranks 0 -1 WITHSCORES",
        "XRANGE @log - +",
    ]

    /// Pops that wait, and the writes that serve them. A timeout is in seconds.
    private static let queueCommands = [
        "BLPOP @jobs 0.2%", "BLMOVE @jobs @queue LEFT RIGHT 0.2%", "BZPOPMIN @due 0.0%",
        "RPUSH @jobs #", "ZADD @due % ?", "LRANGE @jobs 0 -1",
    ]

    func drawCollectionRead(_ keyIndex: Int) -> [[UInt8]] { fill(Self.collectionReads, keyIndex) }

    func drawOnCollection(_ keyIndex: Int) -> [[UInt8]] {
        fill(random.chance(250) ? Self.collectionReads : Self.collectionWrites, keyIndex)
    }

    func drawOnQueue(_ keyIndex: Int) -> [[UInt8]] { fill(Self.queueCommands, keyIndex) }

    private func fill(_ templates: [String], _ keyIndex: Int) -> [[UInt8]] {
        random.pick(templates).split(separator: " ").map { word in
            if word.first == "@" { return key(String(word.dropFirst()), at: keyIndex) }
            return word.flatMap { character -> [UInt8] in
                switch character {
                case "#": Array("\(nextValue())".utf8)
                case "?": Array("n\(random.below(12))".utf8)
                case "%": Array("\(1 + random.below(9))".utf8)
                default: Array(character.utf8)
                }
            }
        }
    }
}
