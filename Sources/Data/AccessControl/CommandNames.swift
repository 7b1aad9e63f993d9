package import Keyspace

/// The names that a rule may use: the commands of all servers that an import takes, up to Redis 8.8
/// and Valkey 9.1, and those that only this server has.
///
/// A rule may name a command that this version lacks, so existing ACL files work. Any other name is
/// refused, because `-flushal` would otherwise forbid nothing. The verdict on a command follows
/// from its row in the command table alone.
package enum CommandNames {
    /// Client libraries send these commands to connect and to find nodes. Redis lacks the category.
    package static let handshakeCategory = "handshake"

    /// The members of that category. A container stands for its subcommands.
    static let handshake = words(
        """
        asking client|getname client|id client|setinfo client|setname cluster|info cluster|myid
        cluster|nodes cluster|shards cluster|slots command echo info ping readonly readwrite select
        sentinel|get-master-addr-by-name sentinel|get-primary-addr-by-name sentinel|master
        sentinel|masters sentinel|primaries sentinel|primary sentinel|replicas sentinel|sentinels
        sentinel|slaves
        """)

    /// In the order of `ACL CAT`, without their `@`.
    package static let categories = CommandCategories.allNames + [handshakeCategory]

    /// Later servers have these. None of their commands exists here.
    private static let emptyCategories = ["array"]

    /// Whether the category, in lower case and without its `@`, has the command.
    package static func category(_ name: String, contains spec: CommandSpec) -> Bool {
        guard name == handshakeCategory else {
            return CommandCategories(name: name).map(spec.categories.contains) ?? false
        }
        return handshake.contains(spec.fullName) || handshake.contains("\(spec.container ?? "")")
    }

    static func check(_ rule: Selector.CommandRule) throws(RuleError.Reason) {
        let subject = rule.subject
        if subject.first == UInt8(ascii: "@") {
            let name = Array(subject[1...]).text
            guard (categories + emptyCategories).contains(name) else { throw .unknownName }
            return
        }
        if isCommand(subject.text) { return }
        // The rule must name a first argument. Such a rule can allow, but not deny.
        guard rule.allows, let bar = subject.lastIndex(of: UInt8(ascii: "|")) else {
            throw .unknownName
        }
        let command = Array(subject[..<bar])
        guard isCommand(command.text) else { throw .unknownName }
        guard !command.contains(UInt8(ascii: "|")) else { throw .firstArgumentOfSubcommand }
        guard bar < subject.count - 1, !subject.hasSpace else { throw .syntax }
        guard subcommands[command.text] == nil else { throw .unknownName }
    }

    private static func isCommand(_ name: String) -> Bool { all.contains(name) }

    private static let all = words(commands).union(
        subcommands.flatMap { name, list in [name] + words(list).map { "\(name)|\($0)" } }
    ).union(CommandTable.standard.all.map(\.fullName))

    private static func words(_ text: String) -> Set<String> {
        Set(text.split(whereSeparator: \.isWhitespace).map(String.init))
    }

    private static let commands = """
        append asking auth bgrewriteaof bgsave bitcount bitfield bitfield_ro bitop bitpos blmove
        blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy dbsize debug decr decrby del
        discard dump echo eval eval_ro evalsha evalsha_ro exec exists expire expireat expiretime
        failover fcall fcall_ro flushall flushdb geoadd geodist geohash geopos georadius
        georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore get getbit
        getdel getex getrange getset hdel hello hexists hexpire hexpireat hexpiretime hget hgetall
        hincrby hincrbyfloat hkeys hlen hmget hmset hpersist hpexpire hpexpireat hpexpiretime hpttl
        hrandfield hscan hset hsetnx hstrlen httl hvals incr incrby incrbyfloat info keys lastsave
        lcs lindex linsert llen lmove lmpop lolwut lpop lpos lpush lpushx lrange lrem lset ltrim
        mget migrate monitor move mset msetnx multi persist pexpire pexpireat pexpiretime pfadd
        pfcount pfdebug pfmerge pfselftest ping psetex psubscribe psync pttl publish punsubscribe
        quit randomkey readonly readwrite rename renamenx replconf replicaof reset restore
        restore-asking role rpop rpoplpush rpush rpushx sadd save scan scard sdiff sdiffstore select
        set setbit setex setnx setrange shutdown sinter sintercard sinterstore sismember slaveof
        smembers smismember smove sort sort_ro spop spublish srandmember srem sscan ssubscribe
        strlen subscribe substr sunion sunionstore sunsubscribe swapdb sync time touch ttl type
        unlink unsubscribe unwatch wait waitaof watch xack xadd xautoclaim xclaim xdel xlen xpending
        xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore zincrby
        zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange
        zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank
        zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion
        zunionstore clusterscan changedkeys
        arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget
        armset arnext arop arring arscan arseek arset delex delifeq digest increx msetex trimslots
        vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
        xackdel xcfgset xdelex xidmprecord xnack
        """

    private static let subcommands = [
        "acl": "cat deluser dryrun genpass getuser help list load log save setuser users whoami",
        "client": """
        caching getname getredir help id info kill list no-evict no-touch pause reply setinfo
        setname tracking trackinginfo unblock unpause capa import-source
        """,
        "cluster": """
        addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports countkeysinslot
        delslots delslotsrange failover flushslots forget getkeysinslot getslotmigrations help info
        keyslot links meet migrateslots migration myid myshardid nodes replicas replicate reset
        saveconfig set-config-epoch setslot shards slaves slot-stats slots flushslot syncslots
        """,
        "command": "count docs getkeys getkeysandflags help info list",
        "commandlog": "get help len reset",
        "config": "get help resetstat rewrite set",
        "function": "delete dump flush help kill list load restore stats",
        "hotkeys": "get help reset start stop",
        "latency": "doctor graph help histogram history latest reset",
        "memory": "doctor help malloc-stats purge stats usage",
        "module": "help list load loadex unload",
        "object": "encoding freq help idletime refcount",
        "pubsub": "channels help numpat numsub shardchannels shardnumsub",
        "script": "debug exists flush help kill load show",
        "sentinel": """
        ckquorum config debug failover flushconfig get-master-addr-by-name get-primary-addr-by-name
        help info-cache is-master-down-by-addr is-primary-down-by-addr master masters monitor myid
        pending-scripts primaries primary remove replicas reset sentinels set simulate-failure
        slaves
        """,
        "slowlog": "get help len reset",
        "xgroup": "create createconsumer delconsumer destroy help setid",
        "xinfo": "consumers groups help stream",
    ]
}
