// The handover of the slot from the shard SOURCE to the other one (see "Migration" in
// SlotMigration/DESIGN.md).

// The source's proposals can arrive at any time, so the model does not wait for them.
// Code: SlotSender.askForPause, ClusterState.pauseSlots
inline pauseSlot() {
    hasRoom && newest.owner == SOURCE && !newest.pause ->
    append();
    newest.pause = appended;
    printf("entry %d pauses the slot\n", appended)
}

// Code: SlotMover.endLatePause, ClusterState.resumeSlots
inline resumeSlot() {
    hasRoom && newest.pause ->
    append();
    newest.pause = 0;
    printf("entry %d resumes the slot\n", appended)
}

// One message stands for the copy and all effects up to the pause. The source needs no lease.
// Code: SlotMover.barrierPassed, SlotSender.finish, SlotSender.writeNext
inline sendKeys(n) {
    shardOf(n) == SOURCE && leads(n) && view(n).pause && !contains(copies, view(n).pause) ->
    copies = copies | only(view(n).pause);
    copiesWithWrite = copiesWithWrite | (node[n].hasWrite -> only(view(n).pause) : 0);
    printf("node %d sends the keys for pause %d\n", n, view(n).pause)
}

// The keys of an earlier pause may arrive late. They must not replace keys that the shard owns, or
// that the log may still give to it.
// Code: SlotMover.begin, SlotMover.finish, Takeovers.overlap, Takeovers.add
inline receiveKeys(n, id) {
    shardOf(n) == TARGET && leads(n) && contains(copies, id) &&
        entry[id].since[TARGET] == sinceAt(n) && view(n).owner != TARGET &&
        (!node[n].takeover || BUG_LATE_COPY_ACCEPTED) ->
    node[n].hasWrite = contains(copiesWithWrite, id);
    node[n].takeover = id;
    extendStream(n);
    printf("node %d receives the keys for pause %d\n", n, id)
}

// Code: SlotMover.secured, Takeovers.secured
inline claimSlot(n) {
    node[n].takeover && (isReplicated(n) || BUG_CLAIM_BEFORE_REPLICAS) ->
    claims = claims | only(node[n].takeover);
    printf("node %d claims the slot for pause %d\n", n, node[n].takeover)
}

// A claim counts only while its own pause lasts.
// Code: ClusterState.moveSlots
inline moveSlot() {
    hasRoom && newest.pause && (contains(claims, newest.pause) || BUG_OLD_CLAIM_COUNTS && claims) ->
    append();
    newest.owner = TARGET;
    newest.pause = 0;
    printf("entry %d gives the slot to the target\n", appended)
}

// Code: Takeovers.proposalEnded
inline endTakeover(n) {
    node[n].takeover && node[n].applied > node[n].takeover && view(n).pause != node[n].takeover ->
    printf("node %d learns that pause %d is over\n", n, node[n].takeover);
    node[n].takeover = 0
}
