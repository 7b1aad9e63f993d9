/// What the simulator checks. Each case is named after the failure that it reports.
///
/// The output, the kill table and the corpus show the name of the case, so one search finds a rule,
/// its checker and its seeds. If you rename a case, rename it in those two files too.
package enum Rule: String, Sendable {
    // MARK: The run itself

    /// The cluster does not reach the state in which the scenario begins.
    case setupTimedOut
    /// A connected majority elects no leader, or commits nothing, in time.
    case quorumStuck
    /// The healed cluster does not converge in time.
    case notConverged
    /// A healed cluster keeps electing or committing although nobody asks for anything.
    case neverIdle
    /// A node of a healed and quiet cluster keeps searching for its leader.
    case endlessSearch
    /// The run reaches its limit of events, as a livelock does.
    case tooManyEvents
    /// A node cannot start from a disk that no fault has damaged.
    case restartFails
    /// A node answers one call twice.
    case callAnsweredTwice
    /// A client gets a reply that its command can never have.
    case unexpectedReply

    // MARK: Gossip

    /// A node that has long been healthy and reachable is declared dead.
    case healthyNodeDeclaredDead
    /// Some node does not learn in time that another node has died.
    case deathNotDetected
    /// A rumor has an incarnation that its subject has never claimed.
    case incarnationForged
    /// A packet to a suspected node lacks the suspicion.
    case suspectNotNotified
    /// A node is declared dead before it had its time to refute a suspicion.
    case deadWithoutSuspicion
    /// A process that was stopped does not notice it when it runs again.
    case stallNotNoticed

    // MARK: Raft elections

    /// Two nodes lead the same term of one log.
    case twoLeadersInTerm
    /// A node is elected without an entry that was committed.
    case leaderLacksCommittedEntry
    /// A member speaks or restarts in an earlier term than it has spoken in.
    case termGoesBack
    /// A member votes twice in one term, or forgets its vote in a restart.
    case voteNotKept
    /// A node is elected although it knows that it has no vote.
    case nonVoterElected
    /// A node begins a term before a quorum has granted its pre-vote.
    case campaignWithoutPreVote
    /// A node that has just heard a leader supports another candidate.
    case voteDespiteLiveLeader
    /// A node does not answer a sender whose term is behind.
    case staleTermUnanswered
    /// A leader stays although it has heard no quorum for two election timeouts.
    case leaderWithoutQuorum

    // MARK: The Raft log

    /// Two logs have an entry of the same index and term, but differ up to that entry.
    case logsDiffer
    /// Two nodes apply different entries at one index.
    case appliedEntriesDiffer
    /// Two nodes have different states after the same entry.
    case appliedStatesDiffer
    /// The commit index or the applied index goes back within one process.
    case logProgressGoesBack
    /// The voters change without a joint configuration in between.
    case jointConsensusSkipped
    /// A proposal is applied twice, or its caller gets another result than its own.
    case proposalNotExactlyOnce
    /// A leader commits by counting the copies of an entry of an older term.
    case olderTermCommitted
    /// A node removes entries that do not conflict with those of the leader.
    case truncationWithoutConflict
    /// A call is answered before its entry is applied, or before the leader's first commit.
    case answerTooEarly
    /// A leader changes the members before it has committed in its own term.
    case membershipChangeTooEarly
    /// A node uses another membership than the last one in its log.
    case wrongMembershipInForce

    // MARK: Durability of the Raft log

    /// A node sends a term or a vote that is not on its disk.
    case termOrVoteNotDurable
    /// A node acknowledges entries that are not on its disk.
    case ackNotDurable
    /// A node applies an entry that is not on its disk.
    case appliedNotDurable
    /// A committed entry is not on the disks of a majority.
    case commitNotDurable

    // MARK: Topology and membership

    /// A node shows an older topology than it has shown before.
    case topologyGoesBack
    /// Two nodes show different topologies for one revision.
    case topologiesDiffer
    /// A node wrongly reports that another node has a different topology.
    case falseTopologyAlarm
    /// The reads and changes of a slot's owner are not linearizable.
    case topologyNotLinearizable
    /// The topology changes because all nodes have restarted.
    case restartChangesTopology
    /// A removed node that comes back does not learn of its removal.
    case removedNodeNotNotified
    /// A node may serve although it has sealed itself for another cluster.
    case sealedNodeServes
    /// Nodes that have met do not become one stable cluster in time.
    case meetingNotConverged
    /// Forming ignores a founder or a removal, makes two clusters, or loses a shard's keys.
    case unsafeForming
    /// The first layout does not spread a shard over the zones.
    case layoutIgnoresZones
    /// The founders do not form their cluster in time.
    case formingTimedOut
    /// A node is sent something that its binary cannot read.
    case messageUnreadable
    /// The cluster has a feature level that the binary of a member does not know.
    case featureLevelTooHigh
    /// A member's disk or the archive has a file in a format above the cluster's feature level.
    case formatAboveLevel

    // MARK: Leases and threads

    /// Two nodes hold the lease of one shard, or would serve one slot, at the same time.
    case leasesOverlap
    /// A reply leaves a node after its lease has ended.
    case replyAfterLease
    /// A reply that had to wait leaves a node that is not its primary under a lease.
    case heldReplyWithoutLease
    /// A stuck primary keeps its lease, or a long command counts as a stuck thread.
    case watchdogMisjudges
    /// A thread acts on a role, lease or change before another thread is ready for it.
    case threadsOutOfOrder

    // MARK: Replication and failover

    /// Two stores have different keys at the same offset of a shard's stream.
    case replicaDiffers
    /// A primary admits writes although a replica in sync is too far behind.
    case writersOutrunReplica
    /// `WAIT` counts a replica that has not had the write.
    case waitCountsTooMany
    /// A replica that keeps up misses a write that its primary has acknowledged.
    case replicaMissesLastWrites
    /// A node lacks, discards or misreports writes in its key files, or ignores damage.
    case keyFilesUnsafe
    /// A replica takes over without the keys of one of its shard's slots.
    case successorLacksSlot
    /// A node serves an older history after another primary has begun.
    case formerPrimaryServes
    /// A member is promoted, or listed as in sync, without data that it must have.
    case successorLacksData
    /// A history has two primaries, an epoch goes back, or a former primary is heard.
    case primariesOutOfOrder
    /// A shard of the healed cluster has no primary that takes writes.
    case shardNotServed
    /// An acknowledged write is lost although the manual allows no such loss.
    case acknowledgedWriteLost
    /// A reply of a primary shows a write that could not be acknowledged yet.
    case unsafeWriteShown
    /// In `sync`, a replica that was not in sync replaces a primary with damaged files.
    case staleReplicaPromoted
    /// A restarted replica replaces a primary that is still loading its keys.
    case loadingPrimaryReplaced
    /// The record of a failover says that nothing is lost, but an acknowledged write is.
    case lossDenied
    /// A replica answers a read although it has heard nobody for longer than `max_lag_ms`.
    case staleCopyRead
    /// Key files claim to have all writes that their process has acknowledged, and lack some.
    case filesOverstate
    /// A shard reports `durable`, and an in-sync member has not flushed an acknowledged write.
    case guaranteeOverstated
    /// A node without an option of its own does not flush as the cluster's durability says.
    case durabilityIgnored
    /// A reply waits for a write that no flush is going to take.
    case writeNeverFlushed
    /// A primary begins a flush with writes that it has not sent to a replica that keeps up.
    case groupNotSent
    /// The log takes an in-sync set below its floor, or lowers a floor without an operator.
    case floorBroken
    /// A shard with a floor of two acknowledges a write that no replica has.
    case writeBelowFloor
    /// A shard with two replicas takes no writes for 5 s after the loss of one machine.
    case writesNotResumed
    /// The data of a member advances between its report and the leader's choice.
    case dataMovesAfterReport

    // MARK: Commands on keys

    /// The operations on a key are not linearizable within one store.
    case keysNotLinearizable
    /// A value that was overwritten or lost comes back.
    case oldValueReturns
    /// A reply differs from that of one store that has executed the same history.
    case wrongReply
    /// Too many operations have an unknown outcome, or cannot be judged.
    case tooFewOperationsJudged
    /// A transaction runs although its watched key has changed, or is refused without cause.
    case watchMisjudged
    /// A node takes a write that does not fit, or refuses one that fits.
    case memoryLimitMisapplied
    /// A node evicts in a slot that it may not write, or refuses a write instead of evicting.
    case wrongEviction
    /// A volatile policy evicts a key that has no expiry time.
    case persistentKeyEvicted
    /// With databases, a spare executes a command on keys.
    case spareExecutesCommand
    /// An element is popped for a blocked client that has gone.
    case popForGoneClient
    /// The waiters of a key are not served in the order in which they blocked.
    case waitersOutOfOrder
    /// A client waits for a key that has elements.
    case waiterNotWoken
    /// A scan omits a key that has existed throughout.
    case scanMissesKey
    /// The cursor of a scan goes back, or the scan does not end.
    case scanDoesNotAdvance
    /// A key job fails, or succeeds and leaves a key that it should have changed.
    case keyJobIncomplete
    /// A job counts more or fewer keys than there can be.
    case keyJobMiscounts
    /// A job changes keys of a database that it was not given.
    case keyJobChangesOtherDatabase
    /// The function libraries of a node are not those that the log prescribes.
    case functionLibrariesWrong
    /// Pub/Sub loses, repeats or reorders a message, or misroutes a subscription.
    case messageDeliveryBroken

    // MARK: Slot migration

    /// A node serves a slot as it was before a move, after its next shard has served it.
    case formerOwnerServes
    /// The next primary of a target lacks the keys that were moved to its shard.
    case movedKeysLost
    /// The target of a move finds other keys than its source has.
    case movedKeysDiffer
    /// Arriving keys leave less than a tenth of the memory limit free.
    case moveExceedsMemory
    /// A primary keeps arriving keys although no link brings any more.
    case stagedKeysAbandoned
    /// Slots move although a primary that has copied them was replaced.
    case moveAfterFailover
    /// The target of a move sends clients away from a slot that it has got.
    case targetRedirects
    /// A client of an open slot does not read what it wrote last.
    case openSlotReadWrong
    /// The source of an open slot writes a key of which the target has a copy.
    case copiedKeyWritten
    /// In the end, the owner of a slot that was open lacks the last value of a key.
    case openSlotKeyLost

    // MARK: Users and reports

    /// A node accepts a secret after its revocation has returned.
    case revokedSecretAccepted
    /// In the end, a member lacks the latest users and tokens.
    case usersNotConverged
    /// A change of users has no audit record, or more than one.
    case auditRecordWrong
    /// In the end, a node is wrong about which members lock clients out.
    case lockoutsMisreported
    /// The rate of a hot key is not the sum of its rates on the members.
    case hotKeyRateWrong
    /// An answer to a survey is from another node, or older than the question.
    case surveyAnswerWrong
    /// A survey gets no report although the cluster is healed.
    case surveyUnanswered
    /// A replica begins a backup without all that its primary had at the request.
    case replicaBackupTooEarly

    // MARK: The planner

    /// A step leaves too few copies or voters, may lose writes, or needs a cut link.
    case stepReducesSafety
    /// A member is replaced or removed before the wait, or under a maintenance.
    case memberReplacedEarly
    /// A step ignores a pause, the mode or a mass failure, or is for an outdated plan.
    case stepNotAllowed
    /// A step replaces a primary that an operator has chosen, within the hold.
    case operatorOverruled
    /// A repair passes over a spare in a failure domain that the shard lacks.
    case failureDomainIgnored
    /// The planner takes a step in a cluster that is converged or at rest.
    case needlessStep
    /// A healthy cluster neither reaches its spec nor names a true blocker.
    case specNotReached
    /// The hottest shard keeps too much of the load.
    case loadNotBalanced
    /// Balancing moves one slot twice.
    case slotMovedTwice
    /// Noise in the reported load makes the planner take a step.
    case noiseMovesSlots
    /// A run ends with fewer voters than the same run without the autopilot.
    case autopilotLosesVoters
    /// A run ends with fewer copies than the same run without the autopilot.
    case autopilotLosesCopies
    /// A slot is unserved for over 5 s longer than without the autopilot.
    case autopilotProlongsOutage

    // MARK: Lasting faults and cut links

    /// A shard that could take writes takes none.
    case writableShardRefuses
    /// The verdict is false, or the impaired members are not the sick ones.
    case healthVerdictWrong
    /// A sick primary keeps its shard although a healthy replica is in sync.
    case sickPrimaryKept
    /// A sick, dead or cut-off replica stays although there is a healthy spare.
    case sickReplicaKept
    /// Writes wait for a replica with a slow disk although the shard could do without it.
    case slowReplicaAwaited
    /// A primary has dropped its healthy replica from the in-sync set shortly before its own death.
    case healthyReplicaEvicted
    /// The autopilot gives a shard back to a node that has lost it to its fault.
    case faultyNodeLeadsAgain
    /// A flapping node causes more than two failovers.
    case tooManyFailovers
    /// The autopilot takes a step although all nodes are equally slow.
    case widespreadFaultChased
    /// A former primary that still runs does not send its clients elsewhere.
    case formerPrimaryClaimsShard
    /// A node that is not isolated does not name the present primary to Sentinel clients.
    case sentinelNamesWrongPrimary
    /// A shard takes no writes although its members are within reach.
    case reachableShardRefuses
    /// A dead primary stays although its replicas are in sync and within reach.
    case deadPrimaryKept
    /// A primary that reaches no replica refuses writes, and stays although they reach each other.
    case cutOffPrimaryKept
    /// The log does not list exactly the links that need a relay.
    case cutLinksMisreported
    /// A request is relayed around a link that has never been cut.
    case workingLinkRelayed
    /// The autopilot hands a shard to a node that is listed as cut off.
    case cutOffNodePromoted
    /// A replica stays although its clean stops add up to twice the wait.
    case stoppingReplicaKept

    // MARK: Stalls

    /// During stalls, a primary refuses a write, or a shard acknowledges none for 5 s.
    case stallBlocksWrites
    /// A shard fails over although it has not lost its primary.
    case needlessFailover
    /// A killed, cut-off or starved primary is not replaced in time.
    case failoverTooSlow
    /// The lease is not raised while several nodes stall, or is raised without that.
    case leaseLengthWrong
    /// A request is relayed because a slow node is taken for a cut link.
    case slowNodeRelayed

    // MARK: Maintenances

    /// Two granted maintenances share a node.
    case grantsOverlap
    /// A grant leaves a shard without its primary, or without a replica that it needs.
    case grantEndangersShard
    /// A job adds, releases or removes a covered node, or brings its shard slots.
    case coveredNodeChanged
    /// A maintenance expires before its time.
    case maintenanceExpiresEarly
    /// Under maintenances, a shard lacks a live member that it needs, or the quorum is lost.
    case maintenanceCausesOutage
    /// A node is granted while it is the leader.
    case leaderGranted
    /// A single node is refused although its shard can do without it.
    case needlessRefusal
    /// A maintenance that can be granted never has its turn.
    case maintenanceQueueStuck
    /// With `sync`, a replica is granted before it has connected to its primary.
    case grantedBeforeLink

    // MARK: The archive

    /// A time of the window cannot be restored, or gives other keys than the owner had.
    case restoredKeysWrong
    /// A mark is missing or misdated, or a time is not cut at the last mark before it.
    case wrongRestoreMark
    /// A backup or a restored time lacks a key that has existed throughout.
    case permanentKeyMissing
    /// A backup does not have each slot once, as the slot was at its offset.
    case backupWrong
    /// An object that the manifest lists is missing, or an object changes.
    case archiveObjectLost
    /// After the faults, the window, a job or the removal of garbage does not finish.
    case archiveStuck
    /// A listing passes delete markers whose number grows with the archive's age.
    case archiveSlowsDown
    /// The archive loses a time or a backup that the manual says it keeps.
    case windowLostWithoutCause
    /// The archive holds up the writes of clients.
    case archiveBlocksWrites
    /// A restore has succeeded, but a primary has other keys than those of its moment.
    case restoreIncomplete
    /// A job fails although nothing has taken away what it reads.
    case archiveJobFails
    /// The scrubber calls an intact object damaged, or does not finish its work.
    case scrubberMisjudges
    /// A catalog breaks its own invariants.
    case catalogInconsistent
    /// A primary serves a slot that a restore has closed, or the slot never opens.
    case slotClosureBroken
    /// A slot of a lost shard is served before its keys are back.
    case lostSlotServedEarly

    // MARK: Recovery of a lost quorum

    /// The survivors have two logs with a leader.
    case survivorsSplit
    /// The new log lacks an entry that a survivor had applied, or a survivor had a newer log.
    case recoveryLosesEntry
    /// A node accepts or begins a recovery while the cluster has its quorum.
    case recoveryDespiteQuorum
    /// A recovery does not give the survivors a leader and served shards in time.
    case recoveryIncomplete
    /// A node that was named as lost still serves 2 s after it has reached a survivor.
    case lostNodeServesOn
    /// A lost node that returns does not take over the recovered log.
    case lostNodeNotRejoined
    /// A node that returns takes away a write that a survivor has acknowledged.
    case returnLosesWrite
    /// The survivors do not write a manifest, or do not extend the window, in time.
    case archiveNotTakenOver
    /// After the takeover, the abandoned side writes a manifest, or does not report the divergence.
    case abandonedSideArchives
    /// After the survivors' backup, the latest time of the archive is not one of their streams.
    case abandonedWritesRestored
}

extension Rule: CustomStringConvertible {
    package var description: String { rawValue }
}
