// A model of leases, failover, restarts and the handover of a slot (see "Leases" in
// ClusterEngine/DESIGN.md and "Replicas and failover" in ShardReplication/DESIGN.md and "Migration"
// in SlotMigration/DESIGN.md). README.md explains what it leaves out. The script `run` sets the
// bounds, and plants the bugs.
//
// Each step is an `inline` that begins with its guard, and runs atomically. No step is ever forced
// to run. So any node can stall or stay down, and any message can be late or lost.

#include "state.pml"
#include "log.pml"
#include "leases.pml"
#include "replication.pml"
#include "failover.pml"
#include "migration.pml"

// The three properties.
#define forAll(claim) (claim(0) && claim(1) && (NODES < 3 || claim(NODES - 1)))
#define serverCount (serves(0) + serves(1) + (NODES > 2 && serves(NODES - 1)))
#define mustHaveWrite(n) \
    (serves(n) || primaryOf(decided, decided.owner) == n && !node[n].isDamaged)
#define keepsWrite(n) (node[n].hasWrite || !mustHaveWrite(n))
#define copyCount (node[0].hasWrite + node[1].hasWrite + (NODES > 2 && node[NODES - 1].hasWrite))
#define needsTwoCopies (HAS_FLOOR && !FLOOR_CHANGES && !LOSES_KEYS && client.phase == ACKNOWLEDGED)

#define ONE_SERVER (serverCount <= 1)
#define NO_LOST_WRITE (client.phase != ACKNOWLEDGED || forAll(keepsWrite))
#define FLOOR_KEPT \
    ((decided.floor == ONE || hasReplica(decided)) && (!needsTwoCopies || copyCount >= 2))

// A model in which nothing happens has these properties too. So the search reports these goals.
#define owningPrimary primaryOf(decided, decided.owner)
#define isServed serves(owningPrimary)
#define isInherited (isServed && client.phase == ACKNOWLEDGED && client.server != owningPrimary)
#define isMoved (isInherited && decided.owner == TARGET)
#define goal(name, condition) \
    d_step { condition -> c_code { static int seen; if (!seen) puts("goal: " name); seen = 1; } }

proctype Observer() {
    do
    :: d_step { CHECKS_ONE_SERVER && !ONE_SERVER -> printf("violated: ONE_SERVER\n"); assert(0) }
    :: d_step {
            CHECKS_NO_LOST_WRITE && !NO_LOST_WRITE -> printf("violated: NO_LOST_WRITE\n"); assert(0)
       }
    :: d_step { CHECKS_FLOOR_KEPT && !FLOOR_KEPT -> printf("violated: FLOOR_KEPT\n"); assert(0) }
    :: goal("failover", isServed && decided.primary != 0)
    :: goal("failback", isServed && decided.primary == 0 && entry[1].primary != 0 && committed > 1)
    :: goal("second-leader", isServed && decided.primary != 0 && leader.isSecond)
    :: goal("restart", isServed && node[owningPrimary].boot > 0)
    :: goal("inherited-write", isInherited && decided.owner == SOURCE)
    :: goal("smaller-set", client.phase == ACKNOWLEDGED && !node[1].hasWrite && serves(0))
    :: goal("rejoined-successor", isInherited && !contains(entry[1].inSync, decided.primary))
    :: goal("absent-successor", isInherited && entry[1].floor == UNMET && entry[1].primary == 0)
    :: goal("floor-met-again", isServed && entry[1].floor == UNMET && decided.floor == TWO)
    :: goal("raised-floor", isServed && entry[1].floor == ONE && decided.floor != ONE)
    :: goal("outlived-keys", isInherited && node[client.server].isDamaged)
    :: goal("moved-write", isMoved)
    :: goal("move-and-failover", isMoved && decided.primary != 0)
    :: goal("move-and-restart", isMoved && decided.named[TARGET] > 0)
    :: goal("second-pause", isMoved && entry[1].pause && entry[committed - 1].pause > 1)
    od
}

// The steps of every node.
proctype Node(byte n) provided (isRunning) {
    do
    :: step(applyEntry(n))
    :: step(restart(n, 0))
    :: step(restart(n, node[n].applied))
    :: step(loseKeys(n))
    :: step(executeWrite(n))
    :: step(acknowledgeWrite(n))
#if MOVES
    :: step(sendKeys(n))
    :: step(receiveKeys(n, 1))
    :: step(receiveKeys(n, 2))
    :: step(receiveKeys(n, 3))
    :: step(claimSlot(n))
    :: step(endTakeover(n))
#endif
    od
}

// The steps of a member of the replicated shard, and those of the leader that concern this member.
proctype Member(byte n) provided (isRunning) {
    do
    :: step(requestLease(n, 0))
    :: step(grantLease(n, 0))
    :: step(receiveGrant(n, 0))
#if REQUESTS > 1
    :: step(requestLease(n, 1))
    :: step(grantLease(n, 1))
    :: step(receiveGrant(n, 1))
#endif
    :: step(replicate(n))
    :: step(proposeInSync(n, only((n + 1) % MEMBERS)))
#if MEMBERS > 2
    :: step(proposeInSync(n, only((n + 2) % MEMBERS)))
    :: step(proposeInSync(n, (EVERYBODY ^ only(n))))
#endif
    :: step(quiesce(n))
    :: step(reportQuiesced(n))
    :: step(resume(n))
    :: step(appendFailover(n, EVERYBODY))
    :: step(appendFailover(n, (EVERYBODY ^ only(decided.primary))))
    od
}

proctype Cluster() provided (isRunning) {
    do
    :: step(tick())
    :: step(commitEntry())
    :: step(electLeader())
    :: step(appendInSync())
    :: step(lowerFloor())
    :: step(raiseFloor())
    :: step(beginAttempt())
    :: step(giveUpAttempt())
#if MOVES
    :: step(admitProcess())
    :: step(pauseSlot())
    :: step(resumeSlot())
    :: step(moveSlot())
#endif
    od
}

// Node 0 is the primary of the replicated shard, and all members are in sync.
init {
    byte n;
    atomic {
        entry[0].inSync = EVERYBODY;
        entry[0].floor = (HAS_FLOOR -> TWO : ONE);
        entry[0].owner = SOURCE;
        for (n : 0 .. NODES - 1) { run Node(n) }
        for (n : 0 .. MEMBERS - 1) { run Member(n) }
        run Cluster();
        run Observer()
    }
}
