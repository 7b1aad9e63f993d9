// Failovers and graceful handovers of the replicated shard (see "Leases" in ClusterEngine/DESIGN.md
// and "Replicas and failover" in ShardReplication/DESIGN.md).

// An operator can ask for a failover at any time, so an attempt needs no cause.
// Code: FailoverController.begin
inline beginAttempt() {
    FAILOVERS && hasRoom && !leader.isDeciding && !isEnding ->
    leader.isDeciding = true;
    printf("the leader begins an attempt\n")
}

// The reports of this attempt do not count in the next one, however late they arrive.
// Code: FailoverController.isAnswer
inline endAttempt() {
    for (i : 0 .. MEMBERS - 1) { leader.answerBoot[i] = 0 }
    leader.answers = (BUG_OLD_REPORT_COUNTS -> leader.answers : 0);
    leader.damaged = 0;
    leader.isDeciding = false
}

// Code: FailoverController.end
inline giveUpAttempt() {
    leader.isDeciding ->
    endAttempt();
    printf("the leader gives the attempt up\n")
}

// A primary can pause and resume at any time. That covers the timeout of a pause, and all requests
// of either leader, however late, repeated or reordered they are. The pause of a replica only keeps
// it from taking steps, so it needs no state.
// Code: ClusterEngine.quiesceRequested, FailoverParticipant.beginPause
inline quiesce(n) {
    FAILOVERS && leads(n) && !node[n].isPaused ->
    node[n].isPaused = true;
    printf("node %d pauses\n", n)
}

// Code: ClusterEngine.resumeAsked, ClusterEngine.resumeData, FailoverParticipant.pauseTimeout
inline resume(n) {
    node[n].isPaused ->
    node[n].isPaused = false;
    printf("node %d resumes\n", n)
}

// A primary reports when its last replies have left, and gives its lease back. The leader can use
// a report at any later time of the attempt, even if the member has resumed or crashed since.
// Code: ShardMember.quiescedReport, DataDriver.reportPause, LeaseHolder.release
// Code: ClusterEngine.memberQuiesced
inline reportQuiesced(n) {
    leader.isDeciding && sinceAt(n) == decided.since[REPLICATED] &&
        (!leads(n) || node[n].isPaused && isReplicated(n) && !holdsReply(n)) ->
    node[n].lease = 0;
    if
    :: !BUG_RELEASE_KEEPS_REQUESTS -> forgetRequests(n)
    :: else
    fi;
    leader.answers = leader.answers | only(n);
    leader.damaged = (leader.damaged & ~only(n)) | (node[n].isDamaged -> only(n) : 0);
    leader.answerBoot[n] = node[n].boot;
    printf("node %d reports to the leader\n", n)
}

// The three proofs that the primary serves nothing any more. A graceful handover has the first one.
// Code: FailoverController.release, FailoverController.fence, LeaseGranter.latestEnd
// Code: ClusterEngine.hasEnded, BootPlace.provesEnd
#define hasReleased contains(leader.answers, decided.primary)
#define hasExpired (TIME_PASSES && leader.leaseEnd == 0)
#define hasEnded \
    (node[decided.primary].boot > (BUG_OLD_DEATH_NOTICE_COUNTS -> 0 : decided.named[REPLICATED]))

// The code prefers the member with the most data. In `sync` every member of the set must be safe,
// so the model tries them all. The primary is a candidate only as a new process.
// If all listed members have lost their keys, the shard waits for an operator.
// Code: Judged.verdict, FailoverPlan.successor, FailoverPlan.damaged
#define intact (leader.answers & ~leader.damaged)
#define takesAnybody \
    (BUG_ANY_REPLICA_PROMOTED \
        || BUG_STALE_REPLICA_PROMOTED && (decided.inSync & ~leader.damaged) == 0)
#define isFit(n) \
    (contains(intact, n) && (contains(decided.inSync, n) || takesAnybody) \
        && (n != decided.primary || leader.answerBoot[n] != decided.named[REPLICATED]))

// An entry from before the attempt may still remove the successor from the in-sync set. The paused
// primary would then acknowledge a write that the successor lacks.
// Code: FailoverController.isInSyncSetPending
#define isSetDecided (newest.inSync == decided.inSync || BUG_PENDING_IN_SYNC_IGNORED)

// The members in `kept` stay in sync if they have reported. The attempt ends here, because its
// proposal can time out before the entry is committed.
// Code: FailoverController.decide, FailoverPlan.inSync, ClusterState.failOver
inline appendFailover(n, kept) {
    hasRoom && leader.isDeciding && (hasReleased || hasExpired || hasEnded) && isFit(n) &&
        isSetDecided ->
    appendPrimary(REPLICATED, leader.answerBoot[n]);
    newest.primary = n;
    j = (decided.inSync & intact & kept) | only(n);
    replaceInSync(j, BUG_FAILOVER_BELOW_FLOOR);
    leader.answers = 0;
    endAttempt();
    printf("entry %d makes node %d the primary\n", appended, n)
}
