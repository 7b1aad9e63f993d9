// The state of the model. The first MEMBERS nodes are the replicated shard. If the slot moves, one
// more node is the other shard. A set of nodes is a bit mask.

#define REPLICATED 0
#define LONE 1
#define TARGET (1 - SOURCE)
#define NODES (MEMBERS + MOVES)
#define LONE_NODE MEMBERS
#define EVERYBODY ((1 << MEMBERS) - 1)

#if NODES > 3 || REQUESTS > 2 || MOVES && ENTRIES > 4
#error "cluster.pml lists the steps for three nodes, two requests, and moves within four entries"
#endif

#define only(n) (1 << (n))
#define contains(set, n) (((set) & only(n)) != 0)
#define shardOf(n) ((n) < MEMBERS -> REPLICATED : LONE)

// The values of `CopyFloor`. Its case `rising` behaves like ONE.
#define ONE 0
#define TWO 1
#define UNMET 2

// The cluster's state after an entry of the log.
typedef Topology {
    byte primary;   // of the replicated shard
    byte inSync;    // of the replicated shard, with its primary
    byte floor;     // of the replicated shard
    byte since[2];  // the entry that gave each shard its primary
    byte named[2];  // the boot that may act as that primary
    byte owner;     // the shard that has the slot
    byte pause      // the entry that has paused the slot, or 0
}

Topology entry[ENTRIES + 1];
Topology blank;  // never changes
byte committed;
byte appended;

#define decided entry[committed]
#define newest entry[appended]
#define primaryOf(topology, shard) (shard == LONE -> LONE_NODE : topology.primary)
#define hasReplica(topology) (topology.inSync != only(topology.primary))

// The members that writes wait for. With an unmet floor, the others are listed but absent.
// Code: Shard.activeInSync
#define activeSet(topology) (topology.floor == UNMET -> only(topology.primary) : topology.inSync)

// A lease request and its grant. Both stay in the network, and can arrive any number of times.
typedef LeaseRequest {
    byte ticksLeft;  // of a lease that began when the request was sent; 0 without a request
    bool isGranted
}

typedef NodeState {
    // On the disk.
    byte boot;
    byte history;   // `since` of the primary that its keys are from
    bool hasWrite;
    bool isDamaged; // whether its append-only log is missing or damaged

    // In memory.
    byte applied;
    byte lease;     // ticks that are left
    LeaseRequest request[REQUESTS];
    bool isPaused;
    byte behind;    // the replicas that have not acknowledged the end of this primary's stream
    byte asked;     // the in-sync set that this primary has proposed, or 0
    byte takeover   // the pause whose keys this target has received, or 0
}

NodeState node[NODES];
byte restartCount;

// What a node believes, by the entries that it has applied.
#define view(n) entry[node[n].applied]
#define sinceAt(n) view(n).since[shardOf(n)]
#define leads(n) (primaryOf(view(n), shardOf(n)) == n && view(n).named[shardOf(n)] == node[n].boot)

// A primary refuses writes, and gives its held replies up, while the floor is not met.
// Code: ShardMember.nextRule
#define lacksReplicas(n) \
    (n != LONE_NODE && view(n).floor != ONE && activeSet(view(n)) == only(n) \
        && !BUG_ABSENT_REPLICA_NOT_NEEDED)

// No other node can replace the lone one, so the model lets it have a lease at all times.
// Code: ClusterEngine.leaseDeadline, ServingGate.holdsLease, RoutingSnapshot.isHeld
#define holdsLease(n) (leads(n) && !node[n].isPaused && (n == LONE_NODE || node[n].lease > 0))
#define serves(n) \
    (holdsLease(n) && view(n).owner == shardOf(n) && (!view(n).pause || BUG_PAUSED_SLOT_SERVED))

typedef LeaderState {
    bool isSecond;
    byte leaseEnd;            // ticks until no lease of the replicated shard can be left
    bool isDeciding;          // whether an attempt at a failover is under way
    byte answers;             // the members that have reported in this attempt
    byte damaged;             // those of them that have reported a damaged log
    byte answerBoot[MEMBERS]
}

LeaderState leader;

// The model follows one write, which a client can send to any node at any time.
#define UNSENT 0
#define HELD 1
#define ACKNOWLEDGED 2
#define CLOSED 3

typedef ClientState {
    byte phase;
    byte server
}

ClientState client;

#define holdsReply(n) (client.phase == HELD && client.server == n)

// A run ends when the client's connection is closed. Its write can never be acknowledged then, and
// the same steps are also tried without a write.
#define isRunning (client.phase != CLOSED)

// Messages in the network. They outlive their senders.
typedef InSyncProposal {
    byte members;  // 0 without a proposal
    byte since
}

InSyncProposal proposal;
byte copies;           // the pauses for which the source has sent all keys
byte copiesWithWrite;  // those of them that contain the write
byte claims;           // the pauses for which the target has asked for the slot

#define isOfPrimary(topology) (proposal.since == topology.since[REPLICATED])

// Scratch variables are cleared after each step, so that they do not multiply the states.
byte i, j;

#define step(action) d_step { action; i = 0; j = 0 }
