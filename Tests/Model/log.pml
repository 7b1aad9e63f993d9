// Raft as an abstract log, and the processes that apply it. An entry that the log would refuse
// changes nothing, so the model does not append it.

#define hasRoom (appended < ENTRIES)

inline copyTopology(to, from) {
    to.primary = from.primary;
    to.inSync = from.inSync;
    to.floor = from.floor;
    to.since[REPLICATED] = from.since[REPLICATED];
    to.since[LONE] = from.since[LONE];
    to.named[REPLICATED] = from.named[REPLICATED];
    to.named[LONE] = from.named[LONE];
    to.owner = from.owner;
    to.pause = from.pause
}

// The caller then changes `newest`.
inline append() {
    appended++;
    copyTopology(newest, entry[appended - 1])
}

// A new primary of either shard ends the pause of the slot.
// Code: ClusterState.endPauses
inline appendPrimary(shard, process) {
    append();
    newest.since[shard] = appended;
    newest.named[shard] = process;
    newest.pause = 0
}

// The leader applies an entry at once, because it decides nothing while it is behind. A proposal
// takes effect at most once, and only under the primary that made it.
// Code: RaftCore.leadsWithFullKnowledge, ProposalStamp.sequence
inline commitEntry() {
    committed < appended ->
    committed++;
    if
    :: proposal.members == activeSet(decided) || !isOfPrimary(decided) ->
        proposal.members = 0;
        proposal.since = 0
    :: else
    fi;
    printf("entry %d is committed\n", committed)
}

// Entries that survive the election count as committed before it, and the others are lost. The
// deposed leader can commit nothing more, but see `grantLease`, `quiesce` and `resume`.
// Code: ClusterEngine.beganToGrant, LeaseGranter.inherit, CallBook.endsWithLeadership
inline electLeader() {
    !leader.isSecond ->
    do
    :: appended > committed ->
        copyTopology(newest, blank);
        appended--
    :: else -> break
    od;
    endAttempt();
    leader.isSecond = true;
    leader.leaseEnd = (BUG_NEW_LEADER_FORGETS_LEASES -> 0 : LEASE);
    printf("the second leader is elected, with the entries up to %d\n", committed)
}

// A lease, a pause and a held reply all belong to one primary of the shard, and to one process.
// Code: LeaseKey.primarySince, ClusterEngine.endDecidedPause, SlotMover.endAll
inline endRole(n) {
    node[n].lease = 0;
    forgetRequests(n);
    node[n].isPaused = false;
    node[n].behind = 0;
    node[n].asked = 0;
    node[n].takeover = 0;
    client.phase = (holdsReply(n) -> CLOSED : client.phase)
}

// Code: AssignmentDispatcher.publish, ShardMember.follow, InSyncWatch.answered
inline applyEntry(n) {
    node[n].applied < committed ->
    node[n].applied++;
    if
    :: sinceAt(n) == node[n].applied ->
        endRole(n);
        if
        :: leads(n) ->
            node[n].history = sinceAt(n);
            extendStream(n)
        :: else
        fi
    :: else -> node[n].asked = (node[n].asked == activeSet(view(n)) -> 0 : node[n].asked)
    fi;
    client.phase = (holdsReply(n) && lacksReplicas(n) -> CLOSED : client.phase);
    printf("node %d applies entry %d\n", n, node[n].applied)
}

// The process ends, and the next one replays the log from `index`. With `--persistence always`, the
// disk has everything that the node has acknowledged. The bug strikes only the last copy in sync,
// because the code would otherwise choose the member with more data.
// Code: ReplicatedStore.keptBoot, KeptProgress.keep, EffectProgress.flush
inline restart(n, index) {
    restartCount < RESTARTS ->
    restartCount++;
    endRole(n);
    node[n].boot++;
    node[n].applied = index;
    node[n].hasWrite = node[n].hasWrite && !(BUG_DISK_IGNORES_FSYNC && decided.inSync == only(n));
    printf("node %d crashes, and restarts at entry %d\n", n, node[n].applied)
}

// The process ends, and the next one finds its append-only log missing or damaged.
// Code: ReplicatedStore.isDamaged
inline loseKeys(n) {
    LOSES_KEYS && restartCount < RESTARTS ->
    restartCount++;
    endRole(n);
    node[n].boot++;
    node[n].hasWrite = false;
    node[n].isDamaged = true;
    printf("node %d crashes, and restarts without its keys\n", n)
}

// A primary without replicas needs no failover after a restart.
// Code: ClusterEngine.admitHolder, ClusterState.admit
inline admitProcess() {
    hasRoom && newest.named[LONE] != node[LONE_NODE].boot ->
    appendPrimary(LONE, node[LONE_NODE].boot);
    printf("entry %d names the new process of node %d\n", appended, LONE_NODE)
}
