extension CommandDocs {
    /// The commands on the server, the cluster, connections, messages and scripts.
    static let serverText = """
        # pubsub
        psubscribe ~pattern... : 2.0 : Subscribes to all channels that match a pattern.
        publish channel message : 2.0 : Sends a message to subscribers on all nodes.
        pubsub : 2.8 : Shows the subscriptions on this node.
        pubsub|channels [~pattern] : 2.8 : Lists the channels that have subscribers.
        pubsub|numpat : 2.8 : Counts the patterns that have subscribers.
        pubsub|numsub [channel...] : 2.8 : Counts the subscribers of channels.
        pubsub|shardchannels [~pattern] : 7.0 : Lists the shard channels that have subscribers.
        pubsub|shardnumsub [channel...] : 7.0 : Counts the subscribers of shard channels.
        punsubscribe [~pattern...] : 2.0 : Ends subscriptions to patterns.
        spublish channel message : 7.0 : Sends a message to subscribers within one shard.
        ssubscribe channel... : 7.0 : Subscribes to shard channels.
        subscribe channel... : 2.0 : Subscribes to channels.
        sunsubscribe [channel...] : 7.0 : Ends subscriptions to shard channels.
        unsubscribe [channel...] : 2.0 : Ends subscriptions to channels.
        # transactions
        discard : 2.0 : Drops the queued commands.
        exec : 1.2 : Runs the queued commands atomically.
        multi : 1.2 : Opens a transaction, which queues commands until EXEC.
        unwatch : 2.2 : Stops watching all keys.
        watch @key... : 2.2 : Makes the next EXEC fail if one of the keys changes.
        # scripting
        eval script CALLED : 2.6 : Runs a Lua script.
        eval_ro script CALLED : 7.0 : Runs a Lua script that only reads.
        evalsha sha1 CALLED : 2.6 : Runs a cached script, identified by its SHA-1 digest.
        evalsha_ro sha1 CALLED : 7.0 : Runs a cached script that only reads.
        fcall function CALLED : 7.0 : Runs a function from a loaded library.
        fcall_ro function CALLED : 7.0 : Runs a function that only reads.
        function : 7.0 : Manages the function libraries of the cluster.
        function|delete library : 7.0 : Removes a function library from all nodes.
        function|dump : 7.0 : Serializes all function libraries into a payload.
        function|flush [ASYNC | SYNC] : 7.0 : Removes all function libraries from all nodes.
        function|kill : 7.0 : Stops a function, unless it has already written data.
        function|list [LIBRARYNAME ~pattern] [WITHCODE] : 7.0 : Describes the function libraries.
        function|load [REPLACE] code : 7.0 : Adds a function library on all nodes.
        function|restore payload [FLUSH | APPEND | REPLACE] : 7.0 : Adds the function libraries of \
        a payload.
        function|stats : 7.0 : Shows the running function, and counts the function libraries.
        script : 2.6 : Manages this node's script cache.
        script|debug (YES | SYNC | NO) : 3.2 : Accepts only NO, because script debugging is not \
        supported.
        script|exists sha1... : 2.6 : Checks which scripts are cached.
        script|flush [ASYNC | SYNC] : 2.6 : Clears this node's script cache.
        script|kill : 2.6 : Stops a script, unless it has already written data.
        script|load script : 2.6 : Caches a script, and returns its digest.
        # connection
        auth [username] password : 1.0 : Authenticates as a user.
        client : 2.4 : Shows and changes connections.
        client|caching (YES | NO) : 6.0 : Controls whether the keys of the next command are \
        tracked.
        client|getname : 2.6.9 : Reads the name of this connection.
        client|getredir : 6.0 : Returns the ID of the client that receives this client's \
        invalidations.
        client|id : 5.0 : Returns the ID of this connection.
        client|info : 6.2 : Describes this connection.
        client|kill (address | (ID #id | TYPE type | USER username | ADDR address | LADDR address \
        | SKIPME (YES | NO) | MAXAGE #seconds)...) : 2.4 : Closes connections.
        client|list [TYPE type] [ID #id...] : 2.4 : Describes the connections of this node.
        client|no-evict (ON | OFF) : 7.0 : Keeps this connection open when clients exceed their \
        total memory limit.
        client|no-touch (ON | OFF) : 7.2 : Keeps this client's commands from updating the LRU and \
        LFU data of keys.
        client|pause #milliseconds [WRITE | ALL] : 3.0 : Delays client commands for the given time.
        client|reply (ON | OFF | SKIP) : 3.2 : Controls whether this connection receives replies.
        client|setinfo (LIB-NAME name | LIB-VER version) : 7.2 : Records which library this client \
        uses.
        client|setname name : 2.6.9 : Sets the name of this connection.
        client|tracking (ON | OFF) [REDIRECT #id] [PREFIX prefix]... [BCAST] [OPTIN] [OPTOUT] \
        [NOLOOP] : 6.0 : Turns invalidation messages for client-side caching on or off.
        client|trackinginfo : 6.2 : Shows the tracking options of this connection.
        client|unblock #id [TIMEOUT | ERROR] : 5.0 : Interrupts the blocking command of another \
        client.
        client|unpause : 6.2 : Ends CLIENT PAUSE early.
        echo message : 1.0 : Returns the message.
        hello [#protocol [AUTH username password] [SETNAME name]] : 6.0 : Chooses the protocol, \
        and describes the server.
        ping [message] : 1.0 : Checks that the node responds.
        quit : 1.0 : Closes this connection.
        reset : 6.2 : Restores this connection to its initial state.
        select #index : 1.0 : Chooses the database of this connection.
        # cluster
        asking : 3.0 : Lets the next command use a slot that this node is importing.
        cluster : 3.0 : Shows and changes nodes and slots.
        cluster|addslots #slot... : 3.0 : Assigns unassigned slots to this node's shard.
        cluster|addslotsrange (#first #last)... : 7.0 : Assigns ranges of unassigned slots to this \
        node's shard.
        cluster|bumpepoch : 3.0 : Gives this node's shard the highest epoch.
        cluster|cancelslotmigrations : 9.0 : Cancels the slot migrations from this shard.
        cluster|count-failure-reports node-id : 3.0 : Counts the reports that a node has failed.
        cluster|countkeysinslot #slot : 3.0 : Counts this node's keys in a slot.
        cluster|delslots #slot... : 3.0 : Unassigns slots.
        cluster|delslotsrange (#first #last)... : 7.0 : Unassigns ranges of slots.
        cluster|failover [FORCE | TAKEOVER] : 3.0 : Makes this replica the primary of its shard.
        cluster|flushslots : 3.0 : Unassigns all slots of this shard.
        cluster|forget node-id : 3.0 : Removes a node from the cluster.
        cluster|getkeysinslot #slot #count : 3.0 : Lists this node's keys in a slot.
        cluster|getslotmigrations : 9.0 : Lists the slot migrations from and to this shard.
        cluster|info : 3.0 : Summarizes the state of the cluster.
        cluster|keyslot key : 3.0 : Computes the slot of a key.
        cluster|links : 7.0 : Lists the connections to other nodes.
        cluster|meet host #port [#bus-port] : 3.0 : Joins this node and another in one cluster.
        cluster|migrateslots (SLOTSRANGE (#first #last)... NODE node-id)... : 9.0 : Moves slots \
        from this shard to others.
        cluster|migration (IMPORT (#first #last)... | CANCEL (ID id | ALL) | STATUS [ID id | ALL]) \
        : 8.4 : Moves slots to this shard, or shows or cancels such migrations.
        cluster|myid : 3.0 : Returns the ID of this node.
        cluster|myshardid : 7.2 : Returns the ID of this node's shard.
        cluster|nodes : 3.0 : Describes each node in one line.
        cluster|replicas node-id : 5.0 : Describes the replicas of a primary.
        cluster|replicate node-id : 3.0 : Makes this node a replica of a primary.
        cluster|reset [HARD | SOFT] : 3.0 : Removes this node from its cluster.
        cluster|saveconfig : 3.0 : Returns OK, since the topology is always on disk.
        cluster|set-config-epoch #epoch : 3.0 : Accepted for compatibility with tools that create \
        a cluster.
        cluster|setslot #slot (IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE) : \
        3.0 : Starts, completes or rolls back a key-by-key migration of a slot.
        cluster|shards : 7.0 : Describes each shard with its slots and nodes.
        cluster|slaves node-id : 3.0 : An older alias of CLUSTER REPLICAS.
        cluster|slot-stats (SLOTSRANGE #first #last | ORDERBY metric [LIMIT #limit] [ASC | DESC]) \
        : 8.2 : Shows the keys and the load of slots.
        cluster|slots : 3.0 : Lists the ranges of slots with their nodes.
        clusterscan cursor [MATCH ~pattern] [COUNT #count] [TYPE type] [SLOT #slot] : 9.1 : Lists \
        the keys of the whole cluster in batches, using a cursor.
        readonly : 3.0 : Lets this connection read from a replica.
        readwrite : 3.0 : Sends this connection's reads to primaries again.
        # server
        acl : 6.0 : Manages the users of the cluster.
        acl|cat [category] : 6.0 : Lists the categories, or the commands in a category.
        acl|deluser username... : 6.0 : Removes users from all nodes.
        acl|dryrun username command [arg...] : 7.0 : Checks whether a user's rules allow a command.
        acl|genpass [#bits] : 6.0 : Generates a random password.
        acl|getuser username : 6.0 : Describes a user.
        acl|list : 6.0 : Lists the users with their rules.
        acl|load : 6.0 : Not supported: users are stored in the cluster, not in a file.
        acl|log [#count | RESET] : 6.0 : Lists or clears the denied commands and logins.
        acl|save : 6.0 : Returns OK, since users are always on disk.
        acl|setuser username [rule...] : 6.0 : Creates or changes a user on all nodes.
        acl|users : 6.0 : Lists the names of the users.
        acl|whoami : 6.0 : Returns the user of this connection.
        bgrewriteaof : 1.0 : Starts a background rewrite of the append-only log.
        bgsave [SCHEDULE] : 1.0 : Starts writing this node's keys to an RDB file.
        changedkeys position : 7.4 : Lists the keys that have changed on this primary, for an \
        export.
        command : 2.8.13 : Describes all commands.
        command|count : 2.8.13 : Counts the commands.
        command|docs [command...] : 7.0 : Explains commands and their arguments.
        command|getkeys command arg... : 2.8.13 : Finds the keys in a request.
        command|getkeysandflags command arg... : 7.0 : Finds the keys in a request, and how each \
        key is accessed.
        command|info [command...] : 2.8.13 : Describes the flags and keys of commands.
        command|list [FILTERBY (MODULE name | ACLCAT category | PATTERN ~pattern)] : 7.0 : Lists \
        the names of commands.
        config : 2.0 : Shows and changes parameters of this node.
        config|get ~parameter... : 2.0 : Reads parameters.
        config|resetstat : 2.0 : Resets the counters that INFO shows.
        config|rewrite : 2.8 : Not supported: a node never writes its configuration.
        config|set (parameter value)... : 2.0 : Changes parameters until the node restarts.
        dbsize : 1.0 : Counts the keys.
        debug subcommand [arg...] : 1.0 : Not supported: the command depends on Redis internals.
        failover [arg...] : 6.2 : Not supported: the cluster chooses its primaries.
        flushall [ASYNC | SYNC] : 1.0 : Removes all keys of this shard.
        flushdb [ASYNC | SYNC] : 1.0 : Removes all keys of the selected database.
        info [section...] : 1.0 : Reports the state and statistics of this node.
        lastsave : 1.0 : Reports when an RDB file was last written.
        latency : 2.8.13 : Shows latency spikes.
        latency|doctor : 2.8.13 : Summarizes the slow events, and gives advice.
        latency|graph event : 2.8.13 : Draws the durations of an event.
        latency|histogram [command...] : 7.0 : Shows how long commands have taken.
        latency|history event : 2.8.13 : Lists the durations of an event.
        latency|latest : 2.8.13 : Lists the last and the longest duration of each event.
        latency|reset [event...] : 2.8.13 : Clears the durations of events.
        lolwut [VERSION #version] : 5.0 : Returns the version.
        memory : 4.0 : Shows memory usage.
        memory|doctor : 4.0 : Summarizes memory usage, and gives advice.
        memory|malloc-stats : 4.0 : Shows the statistics of the memory allocator.
        memory|purge : 4.0 : Returns free pages to the kernel.
        memory|stats : 4.0 : Lists what the memory is used for.
        memory|usage @key [SAMPLES #count] : 4.0 : Returns the memory used by a key, in bytes.
        module : 4.0 : Exists for compatibility only, because modules cannot be loaded.
        module|list : 4.0 : Returns an empty list.
        module|load path [arg...] : 4.0 : Not supported: modules cannot be loaded.
        module|loadex path [arg...] : 7.0 : Not supported: modules cannot be loaded.
        module|unload name : 4.0 : Not supported: modules cannot be loaded.
        monitor : 1.0 : Shows each command that this node executes.
        psync replication-id #offset : 2.8 : Not supported: a Redis server cannot be a replica.
        replconf [option value]... : 3.0 : Sets options for SYNC.
        replicaof host port : 5.0 : Not supported: the cluster chooses its replicas.
        restore-asking RESTORED : 3.0 : RESTORE for a slot that this node is importing.
        role : 2.8.12 : Reports whether this node is a primary or a replica.
        save : 1.0 : Writes this node's keys to an RDB file.
        shutdown [NOSAVE | SAVE] [NOW] [FORCE] [ABORT] : 1.0 : Stops this node.
        slaveof host port : 1.0 : An older alias of REPLICAOF.
        commandlog : 8.1 : Manages the logs of slow and of very large commands.
        commandlog|get #count (SLOW | LARGE-REQUEST | LARGE-REPLY) : 8.1 : Lists a log's entries.
        commandlog|len (SLOW | LARGE-REQUEST | LARGE-REPLY) : 8.1 : Counts the entries in a log.
        commandlog|reset (SLOW | LARGE-REQUEST | LARGE-REPLY) : 8.1 : Clears a log.
        slowlog : 2.2.12 : Manages the log of slow commands.
        slowlog|get [#count] : 2.2.12 : Lists the latest slow commands.
        slowlog|len : 2.2.12 : Counts the entries in the slow log.
        slowlog|reset : 2.2.12 : Clears the slow commands.
        swapdb #index1 #index2 : 4.0 : Not supported: a key cannot change its database.
        sync : 1.0 : Sends a snapshot of this node's keys as an RDB file.
        time : 2.6 : Reads the clock of this node.
        """
}
