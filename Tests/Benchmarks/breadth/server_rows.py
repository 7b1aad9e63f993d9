"""The rows of the commands that are about connections and the server, and those without a row."""

from Tests.Benchmarks.breadth.row import UNORDERED, VARYING, Row, small


def status(command, **options):
    """A command that describes the server or the connection."""
    return small(command, replies=VARYING, may_be_empty=True, **options)


def operator(command):
    """Only people and monitoring send it. Client libraries also send INFO, COMMAND and the like."""
    return status(command, is_from_application=False)


def waking(timed, blocking, **options):
    return small(timed, listeners=1, beside=blocking, is_pipelined=False,
                 note=f"wakes {blocking.split()[0]}", **options)


def publishing(timed, listeners, listening):
    return Row(timed, listeners=listeners, listening=listening, note=f"{listeners} × {listening}")


TRANSACTIONS = [
    small("MULTI; INCR $counter; EXEC"),
    small("MULTI; INCR $counter; GET $string; SET $tmp $value; TYPE $set; HLEN $hash; EXEC"),
    small("MULTI; SET $tmp $value; EXPIRE $tmp $seconds; EXEC"),
    Row("WATCH $string; GET $string; MULTI; SET $string $payload; EXEC"),
    small("WATCH $string; UNWATCH"),
    small("MULTI; INCR $counter; DISCARD"),
]

SCRIPTS = [
    small("EVAL $constant 0"),
    small("EVAL $limiter 1 $tmp $milliseconds"),
    small("EVAL_RO $read 1 $string"),
    small("EVALSHA $constant_sha 0"),
    Row("EVALSHA_RO $read_sha 1 $string"),
    small("EVALSHA $unlock_sha 1 $tmp $value", "SET $tmp $value"),
    small("EVALSHA $limiter_sha 1 $tmp $milliseconds"),
    small("EVALSHA $limiter_sha 1 $tmp $milliseconds", is_pipelined=False),
    small("EVALSHA $calls_sha 1 $counter"),
    small("EVALSHA $arithmetic_sha 0 $number"),
    Row("EVALSHA $range_sha 1 $list"),
    Row("EVALSHA $json_sha 1 $hash"),
    Row("EVALSHA $msgpack_sha 1 $list"),
    small("FCALL write 1 $string $payload"),
    small("FCALL_RO read 1 $string"),
    small("SCRIPT LOAD $limiter"),
    small("SCRIPT EXISTS $limiter_sha"),
    operator("FUNCTION LOAD REPLACE $library"),
    operator("FUNCTION LIST"),
    operator("FUNCTION STATS"),
    operator("FUNCTION DUMP"),
]

SUBSCRIBED = {"listeners": 10, "listening": "SUBSCRIBE news; PSUBSCRIBE n*; SSUBSCRIBE news"}
MESSAGES = [
    small("PUBLISH news $value", note="no subscriber", may_be_empty=True),
    publishing("PUBLISH news $payload", 1, "SUBSCRIBE news"),
    publishing("PUBLISH news $payload", 20, "SUBSCRIBE news"),
    publishing("PUBLISH news:$new $payload", 5, "PSUBSCRIBE news:*"),
    publishing("SPUBLISH news $payload", 5, "SSUBSCRIBE news"),
    small("SUBSCRIBE $new; UNSUBSCRIBE $new"),
    small("PSUBSCRIBE $new; PUNSUBSCRIBE $new"),
    small("SSUBSCRIBE $new; SUNSUBSCRIBE $new"),
    small("PUBSUB CHANNELS", **SUBSCRIBED),
    small("PUBSUB NUMSUB news", **SUBSCRIBED),
    small("PUBSUB NUMPAT", **SUBSCRIBED),
    small("PUBSUB SHARDCHANNELS", **SUBSCRIBED),
    small("PUBSUB SHARDNUMSUB news", **SUBSCRIBED),
]

BLOCKING = [
    waking("RPUSH $tmp $value", "BLPOP $tmp 10"),
    waking("RPUSH $tmp $value", "BLMOVE $tmp $tmp2 LEFT RIGHT 10"),
    waking("ZADD $tmp $number $new", "BZPOPMIN $tmp 10"),
    waking("XADD $tmp 1-1 name $value", "XREAD BLOCK 10000 STREAMS $tmp 0"),
    waking("XADD $tmp 1-1 name $value", "XREADGROUP GROUP readers first BLOCK 10000 STREAMS $tmp >",
           before="XGROUP CREATE $tmp readers $ MKSTREAM"),
]

TRACKED = "HELLO 3; CLIENT TRACKING ON"
TRACKING = [
    small("GET $tmp", "SET $tmp $value", session=f"{TRACKED} NOLOOP", note="tracked"),
    small("GET $string; SET $string $payload", session=TRACKED, note="tracked", replies=VARYING),
    small("SET $string $payload", listeners=5, listening=f"{TRACKED} BCAST", note="5 × BCAST"),
    small("CLIENT CACHING YES; GET $tmp", "SET $tmp $value", session=f"{TRACKED} OPTIN NOLOOP"),
    small("CLIENT TRACKING ON; CLIENT TRACKING OFF", session="HELLO 3"),
    status("CLIENT TRACKINGINFO"),
    status("CLIENT GETREDIR"),
]

CONNECTION = [
    small("PING"),
    small("PING", is_pipelined=False),
    Row("ECHO $payload"),
    Row("HGETALL $hash", session="HELLO 3", note="RESP3", replies=UNORDERED),
    status("HELLO 3"),
    small("AUTH default $value"),
    small("SELECT 0"),
    small("RESET"),
    small("READONLY; READWRITE"),
    small("ASKING; GET $string"),
    small("CLIENT SETNAME $new"),
    small("CLIENT GETNAME", session="CLIENT SETNAME application"),
    small("CLIENT SETINFO LIB-NAME $new"),
    small("CLIENT REPLY SKIP; INCR $counter; CLIENT REPLY ON"),
    small("CLIENT NO-EVICT ON"),
    small("CLIENT NO-TOUCH ON"),
    status("CLIENT ID"),
    status("CLIENT INFO"),
    status("CLIENT LIST", listeners=50, is_from_application=False),
    small("SET $string $payload; WAIT 0 0"),
    small("SET $string $payload; WAITAOF 0 0 0"),
]

SERVER = [
    status("TIME"),
    status("ROLE"),
    status("INFO"),
    status("INFO replication"),
    operator("INFO everything"),
    status("COMMAND"),
    status("COMMAND COUNT"),
    status("COMMAND INFO get"),
    small("COMMAND GETKEYS SET $string $value"),
    status("COMMAND GETKEYSANDFLAGS SET $string $value"),
    operator("COMMAND DOCS"),
    operator("COMMAND LIST"),
    status("CONFIG GET maxmemory-policy"),
    operator("CONFIG GET *"),
    operator("LASTSAVE"),
    operator("SLOWLOG GET 0"),
    operator("SLOWLOG LEN"),
    operator("COMMANDLOG GET 0 slow"),
    operator("COMMANDLOG LEN slow"),
    operator("LATENCY LATEST"),
    operator("LATENCY HISTORY command"),
    operator("LATENCY HISTOGRAM get"),
    operator("MEMORY STATS"),
    status("ACL WHOAMI"),
    operator("ACL USERS"),
    operator("ACL LIST"),
    operator("ACL GETUSER default"),
    operator("ACL CAT"),
    operator("ACL LOG"),
    operator("ACL GENPASS"),
    operator("ACL DRYRUN default GET $string"),
    operator("MODULE LIST"),
]

CLUSTER = [
    status("CLUSTER SLOTS"),
    status("CLUSTER SHARDS"),
    status("CLUSTER NODES"),
    status("CLUSTER INFO"),
    status("CLUSTER MYID"),
    status("CLUSTER MYSHARDID"),
    small("CLUSTER KEYSLOT $string"),
    status("CLUSTERSCAN 0"),
    operator("CLUSTER COUNTKEYSINSLOT $slot"),
    operator("CLUSTER GETKEYSINSLOT $slot 10"),
    operator("CLUSTER SLOT-STATS SLOTSRANGE 0 99"),
    operator("CLUSTER LINKS"),
]

ROWS = [*TRANSACTIONS, *SCRIPTS, *MESSAGES, *BLOCKING, *TRACKING, *CONNECTION, *SERVER, *CLUSTER]

# Patterns of the commands that need no row, by the reason.
EXEMPTIONS = {
    "It is a text for people.": "*|help lolwut *|doctor latency|graph memory|malloc-stats",
    "It is for debugging.": "debug pfdebug pfselftest script|debug monitor",
    "An operator changes the server with it, and rarely.": """
        acl|deluser acl|load acl|save acl|setuser config|set config|rewrite config|resetstat
        *|reset memory|purge module|load module|loadex module|unload client|kill client|pause
        client|unpause client|unblock script|flush script|kill function|delete function|flush
        function|kill function|restore""",
    "It changes or inspects the topology; the benchmarks `control` and `moves` time that.": """
        cluster|addslots* cluster|delslots* cluster|bumpepoch cluster|*slotmigrations
        cluster|count-failure-reports cluster|failover cluster|flushslots cluster|forget
        cluster|meet cluster|migrat* cluster|replica* cluster|slaves cluster|saveconfig
        cluster|set* failover replicaof slaveof migrate restore-asking""",
    "Only replicas and imports send it.": "sync psync replconf changedkeys",
    "Another part times it.": "save bgrewriteaof flushall quit",
    "It does the work of one of those, or ends the server.": "bgsave flushdb shutdown",
    "It needs settings that the other rows must not have.": "move swapdb object|freq",
}
