extension CommandDocs {
    /// The commands on keys of any type, strings and streams.
    static let keysText = """
        # string
        append @key value : 2.0 : Adds bytes to the end of a string, and returns its length.
        decr @key : 1.0 : Subtracts 1 from an integer.
        decrby @key #decrement : 1.0 : Subtracts an amount from an integer.
        delex @key [IFEQ value | IFNE other-value | IFDEQ digest | IFDNE other-digest] : 8.4 : \
        Removes a key, if its value meets the condition.
        delifeq @key value : 9.0 : Removes a key if its value equals the given string.
        digest @key : 8.4 : Computes the XXH3 hash of a string.
        get @key : 1.0 : Reads a string.
        getdel @key : 6.2 : Reads a string, and removes its key.
        getex @key [EXPIRY | PERSIST] : 6.2 : Reads a string, and changes when it expires.
        getrange @key #start #end : 2.4 : Reads a part of a string.
        getset @key value : 1.0 : Writes a string, and returns the old value.
        incr @key : 1.0 : Adds 1 to an integer.
        incrby @key #increment : 1.0 : Adds an amount to an integer.
        incrbyfloat @key %increment : 2.6 : Adds an amount to a decimal number.
        lcs @key1 @key2 [LEN] [IDX] [MINMATCHLEN #length] [WITHMATCHLEN] : 7.0 : Finds the longest \
        subsequence that two strings share.
        mget @key... : 1.0 : Reads several strings.
        mset (@key value)... : 1.0.1 : Writes several strings at once.
        msetex #numkeys (@key value)... [NX | XX] [EXPIRY | KEEPTTL] : 8.4 : Writes several \
        strings at once, with an optional shared TTL.
        msetnx (@key value)... : 1.0.1 : Writes several strings, unless one of the keys exists.
        psetex @key #milliseconds value : 2.6 : Writes a string with a TTL in milliseconds.
        set @key value [NX | XX | IFEQ old-value] [GET] [EXPIRY | KEEPTTL] : 1.0 : Writes a \
        string, replacing any existing value.
        setex @key #seconds value : 2.0 : Writes a string with a TTL in seconds.
        setnx @key value : 1.0 : Writes a string, unless the key exists.
        setrange @key #offset value : 2.2 : Overwrites a part of a string.
        strlen @key : 2.2 : Counts the bytes of a string.
        substr @key #start #end : 1.0 : An older alias of GETRANGE.
        # bitmap
        bitcount @key [#start #end [BYTE | BIT]] : 2.6 : Counts the bits that are 1.
        bitfield @key [GET encoding #offset | SET encoding #offset #value | INCRBY encoding \
        #offset #increment | OVERFLOW (WRAP | SAT | FAIL)]... : 3.2 : Reads and changes integers \
        of any width in a string.
        bitfield_ro @key [GET encoding #offset]... : 6.0 : Reads integers of any width from a \
        string.
        bitop (AND | OR | XOR | NOT) @destination @key... : 2.6 : Combines strings bit by bit, and \
        stores the result.
        bitpos @key #bit [#start [#end [BYTE | BIT]]] : 2.8.7 : Finds the first bit that has the \
        given value.
        getbit @key #offset : 2.2 : Reads one bit.
        setbit @key #offset #value : 2.2 : Writes one bit, and returns the old value.
        # generic
        copy @source @destination [DB #database] [REPLACE] : 6.2 : Copies a value to another key.
        del @key... : 1.0 : Removes keys.
        dump @key : 2.6 : Serializes a value into a payload for RESTORE.
        exists @key... : 1.0 : Counts how many of the keys exist.
        expire @key #seconds [NX | XX | GT | LT] : 1.0 : Sets the TTL of a key, in seconds.
        expireat @key ^unix-seconds [NX | XX | GT | LT] : 1.2 : Makes a key expire at a Unix time \
        in seconds.
        expiretime @key : 7.0 : Returns the Unix time at which a key expires, in seconds.
        keys ~pattern : 1.0 : Lists all keys that match a pattern, in a single reply.
        migrate host #port (@key | '""') #database #timeout [COPY] [REPLACE] [AUTH password | \
        AUTH2 username password] [KEYS @key...] : 2.6 : Transfers keys to another node, as in a \
        manual slot migration.
        move @key #database : 1.0 : Not supported: a key cannot change its database.
        object : 2.2.3 : Shows how keys are stored and used.
        object|encoding @key : 2.2.3 : Returns the encoding of a value.
        object|freq @key : 4.0 : Reports how often a key is used, under an LFU policy.
        object|idletime @key : 2.2.3 : Returns the seconds since a key was used.
        object|refcount @key : 2.2.3 : Always returns 1, because keys never share values.
        persist @key : 2.2 : Clears the TTL of a key.
        pexpire @key #milliseconds [NX | XX | GT | LT] : 2.6 : Sets the TTL of a key, in \
        milliseconds.
        pexpireat @key ^unix-milliseconds [NX | XX | GT | LT] : 2.6 : Makes a key expire at a Unix \
        time in milliseconds.
        pexpiretime @key : 7.0 : Returns the Unix time at which a key expires, in milliseconds.
        pttl @key : 2.6 : Returns the remaining TTL of a key, in milliseconds.
        randomkey : 1.0 : Picks a random key.
        rename @key @newkey : 1.0 : Renames a key, replacing any key that has the new name.
        renamenx @key @newkey : 1.0 : Renames a key, unless the new name is in use.
        restore RESTORED : 2.6 : Creates a key from a DUMP payload.
        scan #cursor [MATCH ~pattern] [COUNT #count] [TYPE type] : 2.8 : Lists keys in batches, \
        using a cursor.
        sort @key SORTED [STORE @2destination] : 1.0 : Sorts the elements of a list or a set, and \
        optionally stores the result.
        sort_ro @key SORTED : 7.0 : Sorts the elements of a list or a set.
        touch @key... : 3.2.1 : Marks keys as recently accessed.
        ttl @key : 1.0 : Returns the remaining TTL of a key, in seconds.
        type @key : 1.0 : Returns the type of a value.
        unlink @key... : 4.0 : Removes keys, as DEL does.
        wait #numreplicas #timeout : 3.0 : Waits until replicas have acknowledged this client's \
        writes.
        waitaof #numlocal #numreplicas #timeout : 7.2 : Waits until this client's writes are \
        fsynced to disk.
        # hyperloglog
        pfadd @key [element...] : 2.8.9 : Adds elements to a HyperLogLog.
        pfcount @key... : 2.8.9 : Estimates how many different elements were added.
        pfdebug subcommand @key : 2.8.9 : Shows or converts the registers of a HyperLogLog.
        pfmerge @destination [@source...] : 2.8.9 : Merges HyperLogLogs into the destination key.
        pfselftest : 2.8.9 : Runs the HyperLogLog self-test.
        # stream
        xack @key group id... : 5.0 : Acknowledges pending entries of a consumer group.
        xadd @key [NOMKSTREAM] [TRIMMING] ('*' | id) (field value)... : 5.0 : Adds a stream entry \
        at the end, and returns its ID.
        xautoclaim @key group consumer #min-idle-time start [COUNT #count] [JUSTID] : 6.2 : Finds \
        idle pending entries, and reassigns them to a consumer.
        xclaim @key group consumer #min-idle-time id... [IDLE #milliseconds] [TIME \
        ^unix-milliseconds] [RETRYCOUNT #count] [FORCE] [JUSTID] [LASTID id] : 5.0 : Reassigns \
        pending entries to a consumer.
        xdel @key id... : 5.0 : Removes stream entries.
        xgroup : 5.0 : Manages consumer groups.
        xgroup|create @key group (id | '$') [MKSTREAM] [ENTRIESREAD #count] : 5.0 : Creates a \
        consumer group that starts reading after an ID.
        xgroup|createconsumer @key group consumer : 6.2 : Adds a consumer to a group.
        xgroup|delconsumer @key group consumer : 5.0 : Removes a consumer with its pending entries.
        xgroup|destroy @key group : 5.0 : Removes a group.
        xgroup|setid @key group (id | '$') [ENTRIESREAD #count] : 5.0 : Makes a consumer group \
        continue reading after the given ID.
        xinfo : 5.0 : Describes streams and their readers.
        xinfo|consumers @key group : 5.0 : Lists the consumers of a group.
        xinfo|groups @key : 5.0 : Lists the groups of a stream.
        xinfo|stream @key [FULL [COUNT #count]] : 5.0 : Describes a stream.
        xlen @key : 5.0 : Counts the stream entries.
        xpending @key group [[IDLE #min-idle-time] start end #count [consumer]] : 5.0 : Shows the \
        entries that were delivered to a group but not yet acknowledged.
        xrange @key start end [COUNT #count] : 5.0 : Reads the stream entries between two IDs.
        xread [COUNT #count] [BLOCK #milliseconds] STREAMS @key... id... : 5.0 : Reads the stream \
        entries after the given IDs, and optionally blocks until entries arrive.
        xreadgroup GROUP group consumer [COUNT #count] [BLOCK #milliseconds] [NOACK] STREAMS \
        @key... id... : 5.0 : Reads stream entries for a consumer, and optionally blocks until \
        entries arrive.
        xrevrange @key end start [COUNT #count] : 5.0 : Reads the stream entries between two IDs, \
        in reverse order.
        xsetid @key last-id [ENTRIESADDED #count] [MAXDELETEDID id] : 5.0 : Sets the last ID and \
        the counters of a stream.
        xtrim @key TRIMMING : 5.0 : Removes the oldest stream entries.
        """
}
