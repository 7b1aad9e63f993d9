// Planted bugs, the proof that the simulator would find real ones. The product has none of them:
// without the condition EMBER_MUTANTS, which only `ember-sim mutants` builds with, every
// ``Mutant/isPlanted`` is the constant `false` and the branch behind it is compiled away.

/// A bug that the simulator must find. Its raw value is its name on the command line and in
/// `kill-table.txt`, which also names the rule that catches it.
@_spi(Mutants)
public enum Mutant: String, CaseIterable, Sendable {
    // Gossip.
    case silenceTolerated = "silence-tolerated"
    case confirmationCountedTwice = "confirmation-counted-twice"
    case accusationNotRefuted = "accusation-not-refuted"
    case suspectNotNotified = "suspect-not-notified"
    case remoteDeadBelieved = "remote-dead-believed"
    case lateTickCounts = "late-tick-counts"
    case lostLogTrusted = "lost-log-trusted"
    case lostEntriesTolerated = "lost-entries-tolerated"

    // Elections.
    case preVoteSkipped = "pre-vote-skipped"
    case stickinessMissing = "stickiness-missing"
    case staleTermUnanswered = "stale-term-unanswered"
    case silentQuorumTolerated = "silent-quorum-tolerated"
    case heartbeatsUncounted = "heartbeats-uncounted"
    case shorterLogElected = "shorter-log-elected"

    // Replication and reads.
    case olderTermCommitted = "older-term-committed"
    case staleAppendTruncates = "stale-append-truncates"
    case windowNeverReopens = "window-never-reopens"
    case ownMatchBeforeFlush = "own-match-before-flush"
    case readUnconfirmed = "read-unconfirmed"
    case olderRoundConfirms = "older-round-confirms"
    case readBeforeOwnTerm = "read-before-own-term"
    case readBeforeApplied = "read-before-applied"

    // Membership, snapshots, proposals.
    case removedStillCampaigns = "removed-still-campaigns"
    case changeWithoutBarrier = "change-without-barrier"
    case oneHalfDecides = "one-half-decides"
    case truncatedChangeKept = "truncated-change-kept"
    case snapshotAckedEarly = "snapshot-acked-early"
    case answeredBeforeCommit = "answered-before-commit"
    case copyApplied = "copy-applied"
    case indexAloneAnswers = "index-alone-answers"

    // The order of durable writes.
    case voteNotPersisted = "vote-not-persisted"
    case termNotPersisted = "term-not-persisted"
    case ackBeforeFlush = "ack-before-flush"
    case truncationNotRecorded = "truncation-not-recorded"
    case oldWriteConfirms = "old-write-confirms"
    case fileNotFlushed = "file-not-flushed"
    case appliedBeforeDurable = "applied-before-durable"
    case badRecordAccepted = "bad-record-accepted"
    case failedFlushIgnored = "failed-flush-ignored"
    case directoryNotFlushed = "directory-not-flushed"

    // Slots.
    case oldKeysServed = "old-keys-served"
    case oldHashReported = "old-hash-reported"

    // Replicas.
    case backlogSentAgain = "backlog-sent-again"
    case effectsSkipped = "effects-skipped"
    case forkIgnored = "fork-ignored"
    case copyMissesEffects = "copy-misses-effects"
    case copyOffByOne = "copy-off-by-one"
    case unfinishedInSync = "unfinished-in-sync"
    case replyWithoutLease = "reply-without-lease"

    // Failovers.
    case handoverEarly = "handover-early"
    case leastDataWins = "least-data-wins"
    case formerPrimaryHeard = "former-primary-heard"
    case fenceSkipped = "fence-skipped"
    case emptyPrimaryServed = "empty-primary-served"
    case reportedDataMoves = "reported-data-moves"

    // Migrations.
    case moveMissesWrites = "move-misses-writes"
    case pausedStillServes = "paused-still-serves"
    case attemptsMix = "attempts-mix"
    case pauseTimesOut = "pause-times-out"
    case pauseNeverEnds = "pause-never-ends"
    case oldAttemptCommitted = "old-attempt-committed"
    case stagingServed = "staging-served"
    case stagingKept = "staging-kept"
    case ownSlotTrimmed = "own-slot-trimmed"
    case commitBeforeFlush = "commit-before-flush"
    case commitBeforeReplicas = "commit-before-replicas"
    case targetRedirects = "target-redirects"
    case moveIgnoresFlush = "move-ignores-flush"
    case moveMissesWideUnits = "move-misses-wide-units"
    case arrivalsIgnoreMemory = "arrivals-ignore-memory"

    // The store.
    case piecesMix = "pieces-mix"
    case piecesLoseExpiry = "pieces-lose-expiry"
    case keysNotSaved = "keys-not-saved"
    case newKeysCopied = "new-keys-copied"
    case partialSlotTakesEffects = "partial-slot-takes-effects"
    case moveSendsEffectsTwice = "move-sends-effects-twice"
    case catchUpCut = "catch-up-cut"
    case spilledEffectsLost = "spilled-effects-lost"
    case collectionLosesExpiry = "collection-loses-expiry"
    case randomPopRepeated = "random-pop-repeated"
    case streamIDRepeated = "stream-id-repeated"
    case servedPopNotRecorded = "served-pop-not-recorded"
    case popForGoneClient = "pop-for-gone-client"
    case lastWaiterFirst = "last-waiter-first"
    case waiterNotWoken = "waiter-not-woken"
    case replicaShowsExpired = "replica-shows-expired"
    case watchIgnored = "watch-ignored"
    case memoryLimitIgnored = "memory-limit-ignored"

    // Eviction.
    case evictionNotPropagated = "eviction-not-propagated"
    case evictionIgnoresRouting = "eviction-ignores-routing"
    case persistentKeyEvicted = "persistent-key-evicted"
    case replicaEvicts = "replica-evicts"
    case volatileKeysUnderrated = "volatile-keys-underrated"

    // Open slots.
    case replyBeforeSecured = "reply-before-secured"
    case duplicatesForgotten = "duplicates-forgotten"
    case pinnedKeyWritten = "pinned-key-written"
    case slotClosedWithKeys = "slot-closed-with-keys"
    case returnServesAbsentKeys = "return-serves-absent-keys"
    case returnNotFrozen = "return-not-frozen"
    case openedWithoutBarrier = "opened-without-barrier"

    // Keys on disk.
    case keysNotFlushed = "keys-not-flushed"
    case unfinishedBaseCounts = "unfinished-base-counts"
    case oldKeysRemovedEarly = "old-keys-removed-early"
    case unwrittenAcknowledged = "unwritten-acknowledged"
    case damageTakenForTornEnd = "damage-taken-for-torn-end"
    case zerosHideDamage = "zeros-hide-damage"
    case zerosOverwriteRecords = "zeros-overwrite-records"
    case damagedPrimaryLeads = "damaged-primary-leads"
    case staleReplicaPromoted = "stale-replica-promoted"
    case loadingPrimaryGivenUp = "loading-primary-given-up"
    case flushingStopsEarly = "flushing-stops-early"
    case syncWithoutFlushes = "sync-without-flushes"
    case switchIgnoresEarlierWrites = "switch-ignores-earlier-writes"
    case completeFilesForgotten = "complete-files-forgotten"
    case divergedWritesDropped = "diverged-writes-dropped"
    case departedWritesDropped = "departed-writes-dropped"
    case switchConfirmedEarly = "switch-confirmed-early"
    case cutOffReplicaReads = "cut-off-replica-reads"
    case leaseRequestsOutliveRole = "lease-requests-outlive-role"

    // Writes that were promised.
    case promiseBroken = "promise-broken"
    case removalNotAwaited = "removal-not-awaited"
    case barrierNotRaised = "barrier-not-raised"
    case oldAssignmentFollowed = "old-assignment-followed"

    // Joining and leases.
    case sealedServesOn = "sealed-serves-on"
    case tombstoneIgnored = "tombstone-ignored"
    case tombstoneNotSent = "tombstone-not-sent"
    case leaseFromReceipt = "lease-from-receipt"
    case lossByLastReport = "loss-by-last-report"
    case leaseUnconfirmed = "lease-unconfirmed"
    case repliesLeaveLate = "replies-leave-late"
    case unfitServesOn = "unfit-serves-on"
    case engineSpeaksForThreads = "engine-speaks-for-threads"
    case stuckThreadKeepsLease = "stuck-thread-keeps-lease"
    case longCommandTakenForHang = "long-command-taken-for-hang"
    case quarantineReleasedEarly = "quarantine-released-early"
    case newLeaderForgetsLeases = "new-leader-forgets-leases"
    case ownLeaseLengthCounts = "own-lease-length-counts"
    case formerLeaseForgotten = "former-lease-forgotten"
    case formerLeaseExpiredEarly = "former-lease-expired-early"
    case renewalShortensLease = "renewal-shortens-lease"

    // Timeouts that follow the machines.
    case oneNodeRaisesLease = "one-node-raises-lease"
    case ownStallBlamesPrimary = "own-stall-blames-primary"
    case lapsedLeaseRefuses = "lapsed-lease-refuses"

    // Clients that are locked out.
    case endedLockoutStays = "ended-lockout-stays"

    // A lost quorum.
    case olderSurvivorChosen = "older-survivor-chosen"
    case livingQuorumOverruled = "living-quorum-overruled"
    case silentSurvivorIgnored = "silent-survivor-ignored"
    case returnedNodeServesOn = "returned-node-serves-on"

    // Forming by itself.
    case silentFounderIgnored = "silent-founder-ignored"
    case promiseNotAwaited = "promise-not-awaited"
    case survivorsIgnored = "survivors-ignored"
    case removedNodeReturns = "removed-node-returns"
    case predecessorForgotten = "predecessor-forgotten"
    case layoutIgnoresZones = "layout-ignores-zones"

    // Users, tokens and the audit.
    case replayRevivesUsers = "replay-revives-users"
    case unappliedChangeConfirmed = "unapplied-change-confirmed"
    case absentNodeNotNamed = "absent-node-not-named"
    case tokensOutliveUser = "tokens-outlive-user"

    // Function libraries.
    case loadReplacesLibrary = "load-replaces-library"
    case functionNamedTwice = "function-named-twice"
    case snapshotLacksFunctions = "snapshot-lacks-functions"
    case functionsFollowTopology = "functions-follow-topology"

    // Scripts.
    case scriptSplitsUnit = "script-splits-unit"
    case keylessScriptNotRouted = "keyless-script-not-routed"
    case stoppedScriptPropagated = "stopped-script-propagated"
    case stoppedScriptNotUndone = "stopped-script-not-undone"

    // Pub/Sub.
    case confirmedBeforeEcho = "confirmed-before-echo"
    case topicsNotResent = "topics-not-resent"
    case unsubscribeNotSent = "unsubscribe-not-sent"
    case forwardedPerTopic = "forwarded-per-topic"

    // Scans and hot keys.
    case scanKeepsPosition = "scan-keeps-position"
    case scanSkipsTarget = "scan-skips-target"
    case hotKeysNotSummed = "hot-keys-not-summed"

    // Key jobs.
    case unsafeDeletionsReported = "unsafe-deletions-reported"
    case movedSlotsSkipped = "moved-slots-skipped"

    // Versions.
    case silenceTakenForUpgrade = "silence-taken-for-upgrade"
    case formatAboveLevel = "format-above-level"

    // The admission of requests.
    case servedWithoutLease = "served-without-lease"

    // The order in which the engine's actions are carried out.
    case leaseEndsLate = "lease-ends-late"
    case leaseBeforeRouting = "lease-before-routing"
    case answerBeforeView = "answer-before-view"

    // The driver of the data plane.
    case leaseBeforeRole = "lease-before-role"
    case pauseBeforeThreads = "pause-before-threads"
    case handoverDropsReplies = "handover-drops-replies"
    case waitCountsSent = "wait-counts-sent"
    case writersNeverWait = "writers-never-wait"
    case unsentEffectsDropped = "unsent-effects-dropped"
    case unlistedLacksMigration = "unlisted-lacks-migration"

    // Writes are stored and replicated before they are acknowledged.
    case repliesBeforeEffects = "replies-before-effects"
    case fullLinkNeverFed = "full-link-never-fed"
    case lastEffectsUnread = "last-effects-unread"
    case groupFlushedUnsent = "group-flushed-unsent"
    case deferredCommitForgotten = "deferred-commit-forgotten"

    // The planner.
    case stepGuardIgnored = "step-guard-ignored"
    case voterRemoved = "voter-removed"
    case failedNodeLeadsAgain = "failed-node-leads-again"
    case impairedReplicaKept = "impaired-replica-kept"
    case slowReplicaAwaited = "slow-replica-awaited"
    case lastReplicaEvicted = "last-replica-evicted"
    case lostReplicaAwaited = "lost-replica-awaited"
    case impairedPrimaryKept = "impaired-primary-kept"
    case widespreadFaultChased = "widespread-fault-chased"
    case massFailureRepaired = "mass-failure-repaired"
    case repairWaitSkipped = "repair-wait-skipped"
    case deadCopyCounted = "dead-copy-counted"
    case removedBeforeSuccessor = "removed-before-successor"
    case operatorOverruled = "operator-overruled"
    case handoverForced = "handover-forced"
    case slotsGoToThinShard = "slots-go-to-thin-shard"
    case spareIgnoresDomain = "spare-ignores-domain"
    case primariesNeverRest = "primaries-never-rest"
    case loadLacksThreshold = "load-lacks-threshold"

    // The floor of copies.
    case floorIgnored = "floor-ignored"
    case floorNotEnforced = "floor-not-enforced"
    case absentReplicaPassedOver = "absent-replica-passed-over"

    // Maintenances.
    case otherGrantsIgnored = "other-grants-ignored"
    case grantGuardIgnored = "grant-guard-ignored"
    case nodesNotProbed = "nodes-not-probed"
    case coveredNodeReplaced = "covered-node-replaced"
    case grantedBeforeHandover = "granted-before-handover"
    case leaderGranted = "leader-granted"
    case grantedBeforeLink = "granted-before-link"

    // The archive.
    case earlySourceTaken = "early-source-taken"
    case lostTailReplayed = "lost-tail-replayed"
    case baseOffsetIgnored = "base-offset-ignored"
    case newestOwnerTaken = "newest-owner-taken"
    case gapIgnored = "gap-ignored"
    case windowAhead = "window-ahead"
    case expiredKeysLeaveBase = "expired-keys-leave-base"
    case importedHalfIgnored = "imported-half-ignored"
    case retentionBreaksWindow = "retention-breaks-window"
    case unlistedSegmentsSwept = "unlisted-segments-swept"
    case restoreReportedEarly = "restore-reported-early"
    case flushNotReplayed = "flush-not-replayed"
    case appendOnlyLogNotKept = "append-only-log-not-kept"
    case windowPrunedEarly = "window-pruned-early"
    case writesAwaitArchive = "writes-await-archive"
    case lostShardForgotten = "lost-shard-forgotten"
    /// The recovery of a lost shard gives its slots away without closing them.
    case lostSlotsLeftOpen = "lost-slots-left-open"
    case scrubberTrustsListing = "scrubber-trusts-listing"
    case damagedTimesStay = "damaged-times-stay"
    case mergedObjectRemoved = "merged-object-removed"
    case closureConfirmedEarly = "closure-confirmed-early"
    /// A takeover leaves the number of the abandoned side's next manifest free.
    case takeoverSkipsNumber = "takeover-skips-number"

    /// Whether this bug is switched on in the current simulation.
    @inlinable
    public var isPlanted: Bool {
        #if EMBER_MUTANTS
            Mutant.planted == self
        #else
            false
        #endif
    }

    #if EMBER_MUTANTS
        /// The bug that is switched on, if any. The simulator's only thread sets it once, before a
        /// simulation begins.
        nonisolated(unsafe) public static var planted: Mutant?
    #endif
}
