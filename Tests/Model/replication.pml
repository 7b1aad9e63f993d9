// Writes with the durability `sync`, and the in-sync set (see "Replicas and failover" in
// ShardReplication/DESIGN.md and "Effects leave before replies" in ShardReplication/DESIGN.md).

// Until the log has decided about a proposal, the primary waits for the members of both sets.
// Code: InSyncWatch.listAwaited, InSyncWatch.release
#if BUG_LEAVING_MEMBER_NOT_AWAITED
#define awaited(n) (node[n].asked -> node[n].asked : activeSet(view(n)))
#elif BUG_JOINING_MEMBER_NOT_AWAITED
#define awaited(n) activeSet(view(n))
#else
#define awaited(n) (activeSet(view(n)) | node[n].asked)
#endif
#define isReplicated(n) ((awaited(n) & node[n].behind) == 0)

inline extendStream(n) {
    node[n].behind = (WRITES && n != LONE_NODE -> EVERYBODY ^ only(n) : 0)
}

// Code: ServingGate.mayServe, HeldReplies.hold
inline executeWrite(n) {
    WRITES && client.phase == UNSENT && serves(n) && !lacksReplicas(n) ->
    node[n].hasWrite = true;
    extendStream(n);
    client.phase = HELD;
    client.server = n;
    printf("node %d executes the write\n", n)
}

// A paused primary sends its last replies without a lease.
// Code: HeldReplies.next, ReplyCondition.verdict, ReplyRelease.handOver
inline acknowledgeWrite(n) {
    holdsReply(n) && isReplicated(n) && (holdsLease(n) || node[n].isPaused) ->
    client.phase = ACKNOWLEDGED;
    printf("node %d acknowledges the write\n", n)
}

// A replica gets the data of its primary, by the stream or by a copy, and acknowledges it. Both
// must know the same primary. A restarted node follows no entry that is older than its keys.
// Code: PrimaryLink.begin, ReplicaLink.receive, AssignmentDispatcher.mayFollow
inline replicate(n) {
    WRITES && view(n).primary != n &&
        leads(view(n).primary) && sinceAt(view(n).primary) == sinceAt(n) &&
        (node[n].history <= node[n].applied || BUG_OLD_PRIMARY_FOLLOWED) ->
    i = view(n).primary;
    node[n].hasWrite = node[i].hasWrite;
    node[n].isDamaged = false;
    node[n].history = sinceAt(n);
    node[i].behind = node[i].behind & ~only(n);
    printf("node %d catches up with node %d\n", n, i)
}

// The replicas in `changed` leave or join. One can leave at any time, but must catch up to join.
// Code: ShardMember.proposal, InSyncWatch.update, InSyncWatch.takeRequest
inline proposeInSync(n, changed) {
    IN_SYNC_CHANGES && hasRoom && leads(n) && !node[n].asked &&
        (changed & ~activeSet(view(n)) & node[n].behind) == 0 ->
    node[n].asked = activeSet(view(n)) ^ changed;
    proposal.members = node[n].asked;
    proposal.since = sinceAt(n);
    printf("node %d proposes the in-sync set with the mask %d\n", n, proposal.members)
}

// If the new set would be below the floor, the other members stay listed.
// Code: Shard.replaceInSync
inline replaceInSync(wanted, ignoresFloor) {
    if
    :: newest.floor != ONE && wanted == only(newest.primary) && !ignoresFloor ->
        newest.floor = UNMET
    :: else ->
        newest.inSync = wanted;
        newest.floor = (newest.floor == ONE -> ONE : TWO)
    fi
}

// The leader postpones the proposal during an attempt at a failover. It can also refuse to drop the
// last replica for a while, which is covered because no step is forced to run.
// Code: ClusterEngine.mayAppend, ClusterState.setInSync
inline appendInSync() {
    hasRoom && proposal.members && proposal.members != activeSet(newest) && isOfPrimary(newest) &&
        !leader.isDeciding ->
    append();
    replaceInSync(proposal.members, BUG_LAST_REPLICA_UNLISTED);
    printf("entry %d has the in-sync set with the mask %d, and the floor %d\n",
           appended, newest.inSync, newest.floor)
}

// Absent replicas leave the set in the same entry, so that writes go on at once.
// Code: Shard.lowerFloor
inline lowerFloor() {
    FLOOR_CHANGES && hasRoom && newest.floor != ONE ->
    append();
    newest.inSync = activeSet(newest);
    newest.floor = ONE;
    printf("entry %d lowers the floor\n", appended)
}

// Code: ClusterState.updateFloors
inline raiseFloor() {
    FLOOR_CHANGES && hasRoom && newest.floor == ONE && hasReplica(newest) ->
    append();
    newest.floor = TWO;
    printf("entry %d raises the floor\n", appended)
}
