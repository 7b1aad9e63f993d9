extension CommandDocs {
    /// The commands on hashes, lists, sets and sorted sets.
    static let collectionsText = """
        # hash
        hdel @key field... : 2.0 : Removes fields.
        hexists @key field : 2.0 : Tells whether a field is there.
        hexpire @key #seconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Lets fields expire in so many \
        seconds.
        hexpireat @key ^unix-seconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Lets fields expire at a \
        time in seconds.
        hexpiretime @key FIELDLIST : 7.4 : Tells the times at which fields expire, in seconds.
        hget @key field : 2.0 : Reads one field.
        hgetall @key : 2.0 : Reads all fields with their values.
        hgetdel @key FIELDLIST : 8.0 : Reads fields, and removes them.
        hgetex @key [EXPIRY | PERSIST] FIELDLIST : 8.0 : Reads fields, and changes when they \
        expire.
        hincrby @key field #increment : 2.0 : Adds an amount to the integer in a field.
        hincrbyfloat @key field %increment : 2.6 : Adds an amount to the decimal number in a \
        field.
        hkeys @key : 2.0 : Lists the names of the fields.
        hlen @key : 2.0 : Counts the fields.
        hmget @key field... : 2.0 : Reads several fields.
        hmset @key (field value)... : 2.0 : Writes fields, as HSET does, and answers OK.
        hpersist @key FIELDLIST : 7.4 : Keeps fields from expiring.
        hpexpire @key #milliseconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Lets fields expire in so \
        many milliseconds.
        hpexpireat @key ^unix-milliseconds [NX | XX | GT | LT] FIELDLIST : 7.4 : Lets fields \
        expire at a time in milliseconds.
        hpexpiretime @key FIELDLIST : 7.4 : Tells the times at which fields expire, in \
        milliseconds.
        hpttl @key FIELDLIST : 7.4 : Tells the milliseconds that fields have left.
        hrandfield @key [#count [WITHVALUES]] : 6.2 : Draws fields.
        hscan @key #cursor [MATCH ~pattern] [COUNT #count] [NOVALUES] : 2.8 : Lists fields, some \
        in each step.
        hset @key (field value)... : 2.0 : Writes fields, and counts the new ones.
        hsetex @key [FNX | FXX] [EXPIRY | KEEPTTL] FIELDS #numfields (field value)... : 8.0 : \
        Writes fields, with one expiry.
        hsetnx @key field value : 2.0 : Writes a field, unless it exists.
        hstrlen @key field : 3.2 : Counts the bytes in a field.
        httl @key FIELDLIST : 7.4 : Tells the seconds that fields have left.
        hvals @key : 2.0 : Lists the values of the fields.
        # list
        blmove @source @destination (LEFT | RIGHT) (LEFT | RIGHT) %timeout : 6.2 : LMOVE that \
        waits for an element.
        blmpop %timeout #numkeys @key... (LEFT | RIGHT) [COUNT #count] : 7.0 : LMPOP that waits \
        for an element.
        blpop @key... %timeout : 2.0 : Takes the head of the first list that has one, or waits.
        brpop @key... %timeout : 2.0 : Takes the tail of the first list that has one, or waits.
        brpoplpush @source @destination %timeout : 2.2 : RPOPLPUSH that waits for an element.
        lindex @key #index : 1.0 : Reads the element at a position.
        linsert @key (BEFORE | AFTER) pivot element : 2.2 : Puts an element next to another one.
        llen @key : 1.0 : Counts the elements.
        lmove @source @destination (LEFT | RIGHT) (LEFT | RIGHT) : 6.2 : Carries an element from \
        an end of one list to an end of another.
        lmpop #numkeys @key... (LEFT | RIGHT) [COUNT #count] : 7.0 : Takes elements from the first \
        list that has some.
        lpop @key [#count] : 1.0 : Takes elements from the head.
        lpos @key element [RANK #rank] [COUNT #count] [MAXLEN #length] : 6.0.6 : Finds the \
        positions of an element.
        lpush @key element... : 1.0 : Adds elements at the head.
        lpushx @key element... : 2.2 : Adds elements at the head, if the list exists.
        lrange @key #start #stop : 1.0 : Reads the elements between two positions.
        lrem @key #count element : 1.0 : Removes the elements that are equal to one.
        lset @key #index element : 1.0 : Overwrites the element at a position.
        ltrim @key #start #stop : 1.0 : Keeps only the elements between two positions.
        rpop @key [#count] : 1.0 : Takes elements from the tail.
        rpoplpush @source @destination : 1.2 : Carries the tail of one list to the head of \
        another.
        rpush @key element... : 1.0 : Adds elements at the tail.
        rpushx @key element... : 2.2 : Adds elements at the tail, if the list exists.
        # set
        sadd @key member... : 1.0 : Adds members, and counts the new ones.
        scard @key : 1.0 : Counts the members.
        sdiff @key... : 1.0 : Lists the members of the first set that no other has.
        sdiffstore @destination @key... : 1.0 : Stores the result of SDIFF.
        sinter @key... : 1.0 : Lists the members that all sets have.
        sintercard #numkeys @key... [LIMIT #limit] : 7.0 : Counts the members that all sets have.
        sinterstore @destination @key... : 1.0 : Stores the result of SINTER.
        sismember @key member : 1.0 : Tells whether a set has a member.
        smembers @key : 1.0 : Lists all members.
        smismember @key member... : 6.2 : Tells for each member whether a set has it.
        smove @source @destination member : 1.0 : Carries a member from one set to another.
        spop @key [#count] : 1.0 : Draws members, and removes them.
        srandmember @key [#count] : 1.0 : Draws members.
        srem @key member... : 1.0 : Removes members.
        sscan @key #cursor [MATCH ~pattern] [COUNT #count] : 2.8 : Lists members, some in each \
        step.
        sunion @key... : 1.0 : Lists the members that any of the sets has.
        sunionstore @destination @key... : 1.0 : Stores the result of SUNION.
        # sorted-set
        bzmpop %timeout #numkeys @key... (MIN | MAX) [COUNT #count] : 7.0 : ZMPOP that waits for a \
        member.
        bzpopmax @key... %timeout : 5.0 : Takes the highest member of the first set that has one, \
        or waits.
        bzpopmin @key... %timeout : 5.0 : Takes the lowest member of the first set that has one, \
        or waits.
        zadd @key [NX | XX] [GT | LT] [CH] [INCR] (%score member)... : 1.2 : Adds members, or \
        changes their scores.
        zcard @key : 1.2 : Counts the members.
        zcount @key %min %max : 2.0 : Counts the members between two scores.
        zdiff #numkeys @key... [WITHSCORES] : 6.2 : Lists the members of the first set that no \
        other has.
        zdiffstore @destination #numkeys @key... : 6.2 : Stores the result of ZDIFF.
        zincrby @key %increment member : 1.2 : Adds an amount to a score.
        zinter COMBINED [WITHSCORES] : 6.2 : Lists the members that all sets have.
        zintercard #numkeys @key... [LIMIT #limit] : 7.0 : Counts the members that all sets have.
        zinterstore @destination COMBINED : 2.0 : Stores the result of ZINTER.
        zlexcount @key min max : 2.8.9 : Counts the members between two names.
        zmpop #numkeys @key... (MIN | MAX) [COUNT #count] : 7.0 : Takes members from the first set \
        that has some.
        zmscore @key member... : 6.2 : Reads several scores.
        zpopmax @key [#count] : 5.0 : Takes the members with the highest scores.
        zpopmin @key [#count] : 5.0 : Takes the members with the lowest scores.
        zrandmember @key [#count [WITHSCORES]] : 6.2 : Draws members.
        zrange @key start stop [BYSCORE | BYLEX] [REV] [LIMIT #offset #count] [WITHSCORES] : 1.2 : \
        Reads the members between two ranks, scores or names.
        zrangebylex @key min max [LIMIT #offset #count] : 2.8.9 : Reads the members between two \
        names.
        zrangebyscore @key %min %max [WITHSCORES] [LIMIT #offset #count] : 1.0.5 : Reads the \
        members between two scores.
        zrangestore @destination @source start stop [BYSCORE | BYLEX] [REV] [LIMIT #offset #count] \
        : 6.2 : Stores the result of ZRANGE.
        zrank @key member [WITHSCORE] : 2.0 : Tells the position of a member, from the lowest \
        score.
        zrem @key member... : 1.2 : Removes members.
        zremrangebylex @key min max : 2.8.9 : Removes the members between two names.
        zremrangebyrank @key #start #stop : 2.0 : Removes the members between two ranks.
        zremrangebyscore @key %min %max : 1.2 : Removes the members between two scores.
        zrevrange @key #start #stop [WITHSCORES] : 1.2 : Reads the members between two ranks, \
        highest first.
        zrevrangebylex @key max min [LIMIT #offset #count] : 2.8.9 : Reads the members between two \
        names, last first.
        zrevrangebyscore @key %max %min [WITHSCORES] [LIMIT #offset #count] : 2.2 : Reads the \
        members between two scores, highest first.
        zrevrank @key member [WITHSCORE] : 2.0 : Tells the position of a member, from the highest \
        score.
        zscan @key #cursor [MATCH ~pattern] [COUNT #count] : 2.8 : Lists members with their \
        scores, some in each step.
        zscore @key member : 1.2 : Reads one score.
        zunion COMBINED [WITHSCORES] : 6.2 : Lists the members that any of the sets has.
        zunionstore @destination COMBINED : 2.0 : Stores the result of ZUNION.
        # geo
        geoadd @key [NX | XX] [CH] (%longitude %latitude member)... : 3.2 : Adds places, or moves \
        them.
        geodist @key member1 member2 [M | KM | FT | MI] : 3.2 : Measures the distance between two \
        places.
        geohash @key [member...] : 3.2 : Reads places as geohashes.
        geopos @key [member...] : 3.2 : Reads the coordinates of places.
        georadius @key %longitude %latitude %radius UNIT FOUND [STORE @key | STOREDIST @key] : 3.2 \
        : Finds the places around a point, and can store them.
        georadius_ro @key %longitude %latitude %radius UNIT FOUND : 3.2.10 : Finds the places \
        around a point.
        georadiusbymember @key member %radius UNIT FOUND [STORE @key | STOREDIST @key] : 3.2 : \
        Finds the places around another one, and can store them.
        georadiusbymember_ro @key member %radius UNIT FOUND : 3.2.10 : Finds the places around \
        another one.
        geosearch @key AREA FOUND : 6.2 : Finds the places in a circle or a box.
        geosearchstore @destination @source AREA [ASC | DESC] [COUNT #count [ANY]] [STOREDIST] : \
        6.2 : Stores the result of GEOSEARCH.
        """
}
