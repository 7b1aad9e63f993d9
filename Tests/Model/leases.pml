// Leases (see "Leases" in ClusterEngine/DESIGN.md). All clocks count down, so time needs no bound.

#define countDown(ticks) ticks = (ticks > 0 -> ticks - 1 : 0)

inline forgetRequests(n) {
    for (j : 0 .. REQUESTS - 1) {
        node[n].request[j].ticksLeft = 0;
        node[n].request[j].isGranted = false
    }
}

// A request ages from the moment at which it was sent. When it is as old as a lease, its grant is
// worthless, and the model drops it.
inline age(sent) {
    if
    :: !BUG_LEASE_FROM_RECEIPT -> countDown(sent.ticksLeft)
    :: else
    fi;
    sent.isGranted = sent.isGranted && sent.ticksLeft > 0
}

// All clocks advance together. The code's margins for drift make real clocks at least as safe.
// Code: ClockDrift.shortened, ClockDrift.lengthened
inline tick() {
    TIME_PASSES ->
    countDown(leader.leaseEnd);
    for (i : 0 .. MEMBERS - 1) {
        if
        :: BUG_CLOCK_STOPS && i == 0
        :: else -> countDown(node[i].lease)
        fi;
        for (j : 0 .. REQUESTS - 1) { age(node[i].request[j]) }
    }
    printf("a tick passes\n")
}

// The request takes the position `r` in the network. An earlier request in that position is lost.
// Code: ClusterEngine.renewLease, LeaseHolder.requested
inline requestLease(n, r) {
    leads(n) && !node[n].isPaused ->
    node[n].request[r].ticksLeft = LEASE;
    node[n].request[r].isGranted = false;
    printf("node %d sends lease request %d\n", n, r)
}

// Code: ClusterEngine.isCurrent, FailoverController.isDeciding, LeaseGranter.isEnding
#define isEnding (newest.since[REPLICATED] != decided.since[REPLICATED])
#define isCurrent(n) \
    (sinceAt(n) == decided.since[REPLICATED] \
        && (!leader.isDeciding || BUG_GRANT_WHILE_DECIDING) \
        && (!isEnding || BUG_GRANT_WHILE_ENDING))

// The round of heartbeats succeeds only if the request has arrived before the next election. The
// grant may leave after that election, which the holder cannot distinguish from a slow network.
// Without the round, the deposed leader would go on granting leases to the first primary.
// Code: ClusterEngine.leaseAsked, LeaseGranter.add, ClusterEngine.leaseRoundEnded
inline grantLease(n, r) {
    node[n].request[r].ticksLeft > 0 &&
        (isCurrent(n) || BUG_DEPOSED_LEADER_GRANTS && leader.isSecond && sinceAt(n) == 0) ->
    leader.leaseEnd = (isCurrent(n) -> LEASE : leader.leaseEnd);
    node[n].request[r].isGranted = true;
    printf("request %d of node %d is granted\n", r, n)
}

// Code: ClusterEngine.leaseGranted, LeaseHolder.granted
inline receiveGrant(n, r) {
    node[n].request[r].isGranted && node[n].request[r].ticksLeft > node[n].lease ->
    node[n].lease = node[n].request[r].ticksLeft;
    printf("node %d receives grant %d, with %d ticks left\n", n, r, node[n].lease)
}
