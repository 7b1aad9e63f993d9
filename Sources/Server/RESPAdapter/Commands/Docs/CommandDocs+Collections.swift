extension CommandDocs {
    /// The commands on hashes, lists, sets and sorted sets.
    static let collectionsText = """
        # hash
        hdel @key field... : 2.0 : Removes hash fields.
        hexists @key field : 2.0 : Checks whether a hash field exists.
        hexpire @key #seconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Sets the TTL of hash fields, \
        in seconds.
        hexpireat @key ^unix-seconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Makes hash fields \
        expire at a Unix time in seconds.
        hexpiretime @key FIELDLIST : 7.4 : Returns the Unix times at which hash fields expire, in \
        seconds.
        hget @key field : 2.0 : Reads one hash field.
        hgetall @key : 2.0 : Reads all hash fields with their values.
        hgetdel @key FIELDLIST : 8.0 : Reads hash fields, and removes them.
        hgetex @key [EXPIRY | PERSIST] FIELDLIST : 8.0 : Reads hash fields, and changes when they \
        expire.
        hincrby @key field #increment : 2.0 : Adds an amount to the integer in a hash field.
        hincrbyfloat @key field %increment : 2.6 : Adds an amount to the decimal number in a hash \
        field.
        hkeys @key : 2.0 : Lists the names of the hash fields.
        hlen @key : 2.0 : Counts the hash fields.
        hmget @key field... : 2.0 : Reads several hash fields.
        hmset @key (field value)... : 2.0 : Writes hash fields, as HSET does, and returns OK.
        hpersist @key FIELDLIST : 7.4 : Clears the TTL of hash fields.
        hpexpire @key #milliseconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Sets the TTL of hash \
        fields, in milliseconds.
        hpexpireat @key ^unix-milliseconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Makes hash fields \
        expire at a Unix time in milliseconds.
        hpexpiretime @key FIELDLIST : 7.4 : Returns the Unix times at which hash fields expire, in \
        milliseconds.
        hpttl @key FIELDLIST : 7.4 : Returns the remaining TTL of hash fields, in milliseconds.
        hrandfield @key [#count [WITHVALUES]] : 6.2 : Picks random hash fields.
        hscan @key #cursor [MATCH ~pattern] [COUNT #count] [NOVALUES] : 2.8 : Lists hash fields in \
        batches, using a cursor.
        hset @key (field value)... : 2.0 : Writes hash fields, and counts the new ones.
        hsetex @key [FNX | FXX] [EXPIRY | KEEPTTL] FIELDS #numfields (field value)... : 8.0 : \
        Writes hash fields, with an optional shared TTL.
        hsetnx @key field value : 2.0 : Writes a hash field, unless it exists.
        hstrlen @key field : 3.2 : Counts the bytes in a hash field.
        httl @key FIELDLIST : 7.4 : Returns the remaining TTL of hash fields, in seconds.
        hvals @key : 2.0 : Lists the values of the hash fields.
        # list
        blmove @source @destination (LEFT | RIGHT) (LEFT | RIGHT) %timeout : 6.2 : Like LMOVE, but \
        blocks until an element is available.
        blmpop %timeout #numkeys @key... (LEFT | RIGHT) [COUNT #count] : 7.0 : Like LMPOP, but \
        blocks until an element is available.
        blpop @key... %timeout : 2.0 : Pops the head of the first non-empty list, or blocks.
        brpop @key... %timeout : 2.0 : Pops the tail of the first non-empty list, or blocks.
        brpoplpush @source @destination %timeout : 2.2 : Like RPOPLPUSH, but blocks until an \
        element is available.
        lindex @key #index : 1.0 : Reads the list element at a position.
        linsert @key (BEFORE | AFTER) pivot element : 2.2 : Inserts an element next to a pivot \
        element.
        llen @key : 1.0 : Counts the list elements.
        lmove @source @destination (LEFT | RIGHT) (LEFT | RIGHT) : 6.2 : Moves an element from an \
        end of one list to an end of another.
        lmpop #numkeys @key... (LEFT | RIGHT) [COUNT #count] : 7.0 : Pops elements from the first \
        non-empty list.
        lpop @key [#count] : 1.0 : Pops list elements from the head.
        lpos @key element [RANK #rank] [COUNT #count] [MAXLEN #length] : 6.0.6 : Finds the \
        positions of a list element.
        lpush @key element... : 1.0 : Adds list elements at the head.
        lpushx @key element... : 2.2 : Adds elements at the head, if the list exists.
        lrange @key #start #stop : 1.0 : Reads the list elements between two positions.
        lrem @key #count element : 1.0 : Removes the list elements that are equal to the given \
        value.
        lset @key #index element : 1.0 : Overwrites the list element at a position.
        ltrim @key #start #stop : 1.0 : Keeps only the list elements between two positions.
        rpop @key [#count] : 1.0 : Pops list elements from the tail.
        rpoplpush @source @destination : 1.2 : Moves the tail of one list to the head of another.
        rpush @key element... : 1.0 : Adds list elements at the tail.
        rpushx @key element... : 2.2 : Adds elements at the tail, if the list exists.
        # set
        sadd @key member... : 1.0 : Adds set members, and counts the new ones.
        scard @key : 1.0 : Counts the set members.
        sdiff @key... : 1.0 : Lists the members of the first set that are in none of the other \
        sets.
        sdiffstore @destination @key... : 1.0 : Stores the result of SDIFF.
        sinter @key... : 1.0 : Lists the members that are in all of the given sets.
        sintercard #numkeys @key... [LIMIT #limit] : 7.0 : Counts the members that are in all of \
        the given sets.
        sinterstore @destination @key... : 1.0 : Stores the result of SINTER.
        sismember @key member : 1.0 : Checks whether a set contains a member.
        smembers @key : 1.0 : Lists all set members.
        smismember @key member... : 6.2 : Checks which of the given members are in a set.
        smove @source @destination member : 1.0 : Moves a member from one set to another.
        spop @key [#count] : 1.0 : Picks random set members, and removes them.
        srandmember @key [#count] : 1.0 : Picks random set members.
        srem @key member... : 1.0 : Removes set members.
        sscan @key #cursor [MATCH ~pattern] [COUNT #count] : 2.8 : Lists set members in batches, \
        using a cursor.
        sunion @key... : 1.0 : Lists the members that are in any of the given sets.
        sunionstore @destination @key... : 1.0 : Stores the result of SUNION.
        # sorted-set
        bzmpop %timeout #numkeys @key... (MIN | MAX) [COUNT #count] : 7.0 : Like ZMPOP, but blocks \
        until a member is available.
        bzpopmax @key... %timeout : 5.0 : Pops the highest member of the first non-empty set, or \
        blocks.
        bzpopmin @key... %timeout : 5.0 : Pops the lowest member of the first non-empty set, or \
        blocks.
        zadd @key [NX | XX] [GT | LT] [CH] [INCR] (%score member)... : 1.2 : Adds sorted set \
        members, or changes their scores.
        zcard @key : 1.2 : Counts the sorted set members.
        zcount @key %min %max : 2.0 : Counts the sorted set members between two scores.
        zdiff #numkeys @key... [WITHSCORES] : 6.2 : Lists the members of the first set that are in \
        none of the other sets.
        zdiffstore @destination #numkeys @key... : 6.2 : Stores the result of ZDIFF.
        zincrby @key %increment member : 1.2 : Adds an amount to a score.
        zinter COMBINED [WITHSCORES] : 6.2 : Lists the members that are in all of the given sets.
        zintercard #numkeys @key... [LIMIT #limit] : 7.0 : Counts the members that are in all of \
        the given sets.
        zinterstore @destination COMBINED : 2.0 : Stores the result of ZINTER.
        zlexcount @key min max : 2.8.9 : Counts the sorted set members in a lexicographic range.
        zmpop #numkeys @key... (MIN | MAX) [COUNT #count] : 7.0 : Pops members from the first \
        non-empty set.
        zmscore @key member... : 6.2 : Reads several scores.
        zpopmax @key [#count] : 5.0 : Pops the sorted set members with the highest scores.
        zpopmin @key [#count] : 5.0 : Pops the sorted set members with the lowest scores.
        zrandmember @key [#count [WITHSCORES]] : 6.2 : Picks random sorted set members.
        zrange @key start stop [BYSCORE | BYLEX] [REV] [LIMIT #offset #count] [WITHSCORES] : 1.2 : \
        Reads the sorted set members in a rank, score or lexicographic range.
        zrangebylex @key min max [LIMIT #offset #count] : 2.8.9 : Reads the sorted set members in \
        a lexicographic range.
        zrangebyscore @key %min %max [WITHSCORES] [LIMIT #offset #count] : 1.0.5 : Reads the \
        sorted set members between two scores.
        zrangestore @destination @source start stop [BYSCORE | BYLEX] [REV] [LIMIT #offset #count] \
        : 6.2 : Stores the result of ZRANGE.
        zrank @key member [WITHSCORE] : 2.0 : Returns the rank of a sorted set member, counted \
        from the lowest score.
        zrem @key member... : 1.2 : Removes sorted set members.
        zremrangebylex @key min max : 2.8.9 : Removes the sorted set members in a lexicographic \
        range.
        zremrangebyrank @key #start #stop : 2.0 : Removes the sorted set members between two ranks.
        zremrangebyscore @key %min %max : 1.2 : Removes the sorted set members between two scores.
        zrevrange @key #start #stop [WITHSCORES] : 1.2 : Reads the sorted set members between two \
        ranks, highest first.
        zrevrangebylex @key max min [LIMIT #offset #count] : 2.8.9 : Reads the sorted set members \
        in a lexicographic range, in reverse order.
        zrevrangebyscore @key %max %min [WITHSCORES] [LIMIT #offset #count] : 2.2 : Reads the \
        sorted set members between two scores, highest first.
        zrevrank @key member [WITHSCORE] : 2.0 : Returns the rank of a sorted set member, counted \
        from the highest score.
        zscan @key #cursor [MATCH ~pattern] [COUNT #count] : 2.8 : Lists sorted set members with \
        their scores in batches, using a cursor.
        zscore @key member : 1.2 : Reads one score.
        zunion COMBINED [WITHSCORES] : 6.2 : Lists the members that are in any of the given sets.
        zunionstore @destination COMBINED : 2.0 : Stores the result of ZUNION.
        # geo
        geoadd @key [NX | XX] [CH] (%longitude %latitude member)... : 3.2 : Adds locations, or \
        moves them.
        geodist @key member1 member2 [M | KM | FT | MI] : 3.2 : Measures the distance between two \
        locations.
        geohash @key [member...] : 3.2 : Reads locations as geohashes.
        geopos @key [member...] : 3.2 : Reads the coordinates of locations.
        georadius @key %longitude %latitude %radius UNIT FOUND [STORE @key | STOREDIST @key] : 3.2 \
        : Finds the locations within a radius of a point, and optionally stores the result.
        georadius_ro @key %longitude %latitude %radius UNIT FOUND : 3.2.10 : Finds the locations \
        within a radius of a point.
        georadiusbymember @key member %radius UNIT FOUND [STORE @key | STOREDIST @key] : 3.2 : \
        Finds the locations within a radius of a member, and optionally stores the result.
        georadiusbymember_ro @key member %radius UNIT FOUND : 3.2.10 : Finds the locations within \
        a radius of a member.
        geosearch @key AREA FOUND : 6.2 : Finds the locations in a circle or a box.
        geosearchstore @destination @source AREA [ASC | DESC] [COUNT #count [ANY]] [STOREDIST] : \
        6.2 : Stores the result of GEOSEARCH.
        """
}
