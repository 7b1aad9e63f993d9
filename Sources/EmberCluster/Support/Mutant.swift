// Planted bugs, the proof that the simulator would find real ones. The product has none of them:
// without the condition EMBER_MUTANTS, which only `ember-sim mutants` builds with, every
// ``Mutant/isPlanted`` is the constant `false` and the branch behind it is compiled away.

/// A bug that breaks one rule, which names it: S and R are requirements of SWIM and Raft, 1.5
/// the edge cases of gossip, I invariants of Raft, C points of the contract with the disk, D
/// decisions of DESIGN.
@_spi(Mutants)
public enum Mutant: String, CaseIterable, Sendable {
    // Gossip.
    case silenceTolerated = "S6-silence-tolerated"
    case confirmationCountedTwice = "S6-confirmation-counted-twice"
    case accusationNotRefuted = "S8-accusation-not-refuted"
    case suspectNotNotified = "S9-suspect-not-told"
    case remoteDeadBelieved = "S13-remote-dead-believed"
    case lateTickCounts = "1.5-late-tick-counts"
    case lostLogTrusted = "1.5-lost-log-trusted"
    case lostEntriesTolerated = "1.5-lost-entries-tolerated"

    // Elections.
    case preVoteSkipped = "R2-pre-vote-skipped"
    case stickinessMissing = "R3-stickiness-missing"
    case staleTermUnanswered = "R4-stale-term-unanswered"
    case silentQuorumTolerated = "R5-silent-quorum-tolerated"
    case heartbeatsUncounted = "R5-heartbeats-uncounted"
    case shorterLogElected = "I4-shorter-log-elected"

    // Replication and reads.
    case olderTermCommitted = "R7-older-term-committed"
    case staleAppendTruncates = "R9-stale-append-truncates"
    case windowNeverReopens = "R10-window-never-reopens"
    case ownMatchBeforeFlush = "R12-own-match-before-flush"
    case readUnconfirmed = "R14-read-unconfirmed"
    case olderRoundConfirms = "R14-older-round-confirms"
    case readBeforeOwnTerm = "R14-read-before-own-term"
    case readBeforeApplied = "R14-read-before-applied"

    // Membership, snapshots, proposals.
    case removedStillCampaigns = "R17-removed-still-campaigns"
    case changeWithoutBarrier = "R17-change-without-barrier"
    case oneHalfDecides = "R17-one-half-decides"
    case truncatedChangeKept = "R17-truncated-change-kept"
    case snapshotAckedEarly = "R19-snapshot-acked-early"
    case answeredBeforeCommit = "I13-answered-before-commit"
    case copyApplied = "I13-copy-applied"
    case indexAloneAnswers = "I13-index-alone-answers"

    // The order of durable writes.
    case voteNotPersisted = "C1-vote-not-persisted"
    case termNotPersisted = "C1-term-not-persisted"
    case ackBeforeFlush = "C3-ack-before-flush"
    case truncationNotRecorded = "C5-truncation-not-recorded"
    case oldWriteConfirms = "C6-old-write-confirms"
    case fileNotFlushed = "C7-file-not-flushed"
    case appliedBeforeDurable = "C9-applied-before-durable"
    case badRecordAccepted = "C11-bad-record-accepted"
    case failedFlushIgnored = "C12-failed-flush-ignored"
    case directoryNotFlushed = "C13-directory-not-flushed"

    // Slots.
    case oldKeysServed = "D3-old-keys-served"
    case oldHashReported = "D3-old-hash-told"

    // Replicas.
    case backlogSentAgain = "D12-backlog-sent-again"
    case effectsSkipped = "D12-effects-skipped"
    case forkIgnored = "D12-fork-ignored"
    case copyMissesEffects = "D12-copy-misses-effects"
    case copyOffByOne = "D12-copy-off-by-one"
    case unfinishedInSync = "D6-unfinished-in-sync"
    case replyWithoutLease = "D6-reply-without-lease"

    // Failovers.
    case handoverEarly = "D6-handover-early"
    case leastDataWins = "D6-least-data-wins"
    case formerPrimaryHeard = "D6-former-primary-heard"
    case fenceSkipped = "D5-fence-skipped"
    case emptyPrimaryServed = "D6-empty-primary-served"
    case reportedDataMoves = "D6-reported-data-moves"

    // Migrations.
    case moveMissesWrites = "D7-move-misses-writes"
    case pausedStillServes = "D7-paused-still-serves"
    case attemptsMix = "D7-attempts-mix"
    case pauseTimesOut = "D7-pause-times-out"
    case pauseNeverEnds = "D7-pause-never-ends"
    case oldAttemptCommitted = "D7-old-attempt-committed"
    case stagingServed = "D7-staging-served"
    case stagingKept = "D7-staging-kept"
    case ownSlotTrimmed = "D7-own-slot-trimmed"
    case commitBeforeFlush = "D7-commit-before-flush"
    case commitBeforeReplicas = "D7-commit-before-replicas"
    case targetRedirects = "D7-target-redirects"
    case moveIgnoresFlush = "D7-move-ignores-flush"
    case moveMissesWideUnits = "D7-move-misses-wide-units"
    case arrivalsIgnoreMemory = "D7-arrivals-ignore-memory"

    // The store.
    case piecesMix = "D19-pieces-mix"
    case piecesLoseExpiry = "D19-pieces-lose-expiry"
    case keysNotSaved = "D19-keys-not-saved"
    case newKeysCopied = "D19-new-keys-copied"
    case partialSlotTakesEffects = "D19-partial-slot-takes-effects"
    case moveSendsEffectsTwice = "D19-move-sends-effects-twice"
    case catchUpCut = "D19-catch-up-cut"
    case spilledEffectsLost = "D29-spilled-effects-lost"
    case collectionLosesExpiry = "D19-collection-loses-expiry"
    case randomPopRepeated = "D12-random-pop-repeated"
    case streamIDRepeated = "D12-stream-id-drawn-again"
    case servedPopNotRecorded = "D20-served-pop-not-recorded"
    case popForGoneClient = "D20-pop-for-gone-client"
    case lastWaiterFirst = "D20-last-waiter-first"
    case waiterNotWoken = "D20-waiter-not-woken"
    case replicaShowsExpired = "D12-replica-shows-expired"
    case watchIgnored = "D12-watch-ignored"
    case memoryLimitIgnored = "D11-memory-limit-ignored"

    // Eviction.
    case evictionNotPropagated = "D12-eviction-not-propagated"
    case evictionIgnoresRouting = "D12-eviction-ignores-routing"
    case persistentKeyEvicted = "D12-persistent-key-evicted"
    case replicaEvicts = "D12-replica-evicts"
    case volatileKeysUnderrated = "W8-volatile-keys-underrated"

    // Open slots.
    case replyBeforeSecured = "D7-reply-before-secured"
    case duplicatesForgotten = "D7-duplicates-forgotten"
    case pinnedKeyWritten = "D7-pinned-key-written"
    case slotClosedWithKeys = "D7-slot-closed-with-keys"
    case returnServesAbsentKeys = "D7-return-serves-absent-keys"
    case returnNotFrozen = "D7-return-not-frozen"
    case openedWithoutBarrier = "D7-opened-without-barrier"

    // Keys on disk.
    case keysNotFlushed = "D15-keys-not-flushed"
    case unfinishedBaseCounts = "D15-unfinished-base-counts"
    case oldKeysRemovedEarly = "D15-old-keys-removed-early"
    case unwrittenAcknowledged = "D15-unwritten-acknowledged"
    case damageTakenForTornEnd = "D15-damage-taken-for-torn-end"
    case damagedPrimaryLeads = "D15-damaged-primary-leads"
    case completeFilesForgotten = "D15-complete-files-forgotten"
    case divergedWritesDropped = "D15-diverged-writes-dropped"
    case departedWritesDropped = "D15-departed-writes-dropped"

    // Writes that were promised.
    case promiseBroken = "D6-promise-broken"
    case oldAssignmentFollowed = "D6-old-assignment-followed"

    // Joining and leases.
    case sealedServesOn = "D4-sealed-serves-on"
    case tombstoneIgnored = "D4-tombstone-ignored"
    case tombstoneNotSent = "D4-tombstone-not-told"
    case leaseFromReceipt = "D5-lease-from-receipt"
    case lossByLastReport = "D5-loss-by-last-report"
    case leaseUnconfirmed = "D5-lease-unconfirmed"
    case repliesLeaveLate = "D5-replies-leave-late"
    case unfitServesOn = "D5-unfit-serves-on"
    case engineSpeaksForThreads = "D5-engine-speaks-for-threads"
    case stuckThreadKeepsLease = "D5-stuck-thread-keeps-lease"
    case longCommandTakenForHang = "D5-long-command-taken-for-hang"
    case quarantineReleasedEarly = "D5-quarantine-released-early"
    case newLeaderForgetsLeases = "D5-new-leader-forgets-leases"
    case ownLeaseLengthCounts = "D5-own-lease-length-counts"
    case formerLeaseForgotten = "D5-former-lease-forgotten"
    case formerLeaseExpiredEarly = "D5-former-lease-expired-early"
    case renewalShortensLease = "D5-renewal-shortens-lease"

    // Timeouts that follow the machines.
    case oneNodeRaisesLease = "D37-one-node-raises-lease"
    case ownStallBlamesPrimary = "D37-own-stall-blames-primary"
    case lapsedLeaseRefuses = "D37-lapsed-lease-refuses"

    // Clients that are locked out.
    case endedLockoutStays = "D38-ended-lockout-stays"

    // A lost quorum.
    case olderSurvivorChosen = "D40-older-survivor-chosen"
    case livingQuorumOverruled = "D40-living-quorum-overruled"
    case silentSurvivorIgnored = "D40-silent-survivor-ignored"
    case returnedNodeServesOn = "D40-returned-node-serves-on"

    // Forming by itself.
    case silentFounderIgnored = "D18-silent-founder-ignored"
    case promiseNotAwaited = "D18-promise-not-awaited"
    case survivorsIgnored = "D18-survivors-ignored"
    case removedNodeReturns = "D18-removed-node-returns"
    case predecessorForgotten = "D18-predecessor-forgotten"
    case layoutIgnoresZones = "D18-layout-ignores-zones"

    // Users, tokens and the audit.
    case replayRevivesUsers = "D16-replay-revives-users"
    case unappliedChangeConfirmed = "D16-unapplied-change-confirmed"
    case absentNodeNotNamed = "D16-absent-node-not-named"
    case tokensOutliveUser = "D16-tokens-outlive-user"

    // Function libraries.
    case loadReplacesLibrary = "D21-load-replaces-library"
    case functionNamedTwice = "D21-function-named-twice"
    case snapshotLacksFunctions = "D21-snapshot-lacks-functions"
    case functionsFollowTopology = "D21-functions-follow-topology"

    // Scripts.
    case scriptSplitsUnit = "D21-script-splits-unit"
    case keylessScriptNotRouted = "D21-keyless-script-not-routed"
    case stoppedScriptPropagated = "D21-stopped-script-propagated"
    case stoppedScriptNotUndone = "D21-stopped-script-not-undone"

    // Pub/Sub.
    case confirmedBeforeEcho = "D22-confirmed-before-echo"
    case topicsNotResent = "D22-topics-not-resent"
    case unsubscribeNotSent = "D22-unsubscribe-not-sent"
    case forwardedPerTopic = "D22-forwarded-per-topic"

    // Scans and hot keys.
    case scanKeepsPosition = "D24-scan-keeps-position"
    case scanSkipsTarget = "D24-scan-skips-target"
    case hotKeysNotSummed = "D24-hot-keys-not-summed"

    // Key jobs.
    case unsafeDeletionsReported = "D25-unsafe-deletions-reported"
    case movedSlotsSkipped = "D25-moved-slots-skipped"

    // Versions.
    case silenceTakenForUpgrade = "D14-silence-taken-for-upgrade"

    // The admission of requests.
    case servedWithoutLease = "D13-served-without-lease"

    // The order of a turn.
    case leaseEndsLate = "D13-lease-ends-late"
    case leaseBeforeRouting = "D13-lease-before-routing"
    case answerBeforeView = "D13-answer-before-view"

    // The driver of the data plane.
    case leaseBeforeRole = "D13-lease-before-role"
    case pauseBeforeThreads = "D13-pause-before-threads"
    case handoverDropsReplies = "D13-handover-drops-replies"
    case waitCountsSent = "D13-wait-counts-sent"
    case writersNeverWait = "D13-writers-never-wait"
    case unsentEffectsDropped = "D13-unsent-effects-dropped"
    case unlistedLacksMigration = "D6-unlisted-lacks-migration"

    // Effects before replies.
    case repliesBeforeEffects = "D30-replies-before-effects"
    case fullLinkNeverFed = "D30-full-link-never-fed"
    case lastEffectsUnread = "D30-last-effects-unread"

    // The planner.
    case stepGuardIgnored = "D26-step-guard-ignored"
    case voterRemoved = "D32-voter-removed"
    case failedNodeLeadsAgain = "D34-failed-node-leads-again"
    case impairedReplicaKept = "D34-impaired-replica-kept"
    case impairedPrimaryKept = "D34-impaired-primary-kept"
    case widespreadFaultChased = "D34-widespread-fault-chased"
    case massFailureRepaired = "D26-mass-failure-repaired"
    case repairWaitSkipped = "D26-repair-wait-skipped"
    case deadCopyCounted = "D26-dead-copy-counted"
    case removedBeforeSuccessor = "D26-removed-before-successor"
    case operatorOverruled = "D26-operator-overruled"
    case handoverForced = "D26-handover-unsafe"
    case slotsGoToThinShard = "D26-slots-go-to-thin-shard"
    case spareIgnoresDomain = "D26-spare-ignores-domain"
    case primariesNeverRest = "D26-primaries-never-rest"
    case loadLacksThreshold = "D26-load-lacks-threshold"

    // Maintenances.
    case otherGrantsIgnored = "D27-other-grants-ignored"
    case grantGuardIgnored = "D27-grant-guard-ignored"
    case nodesNotProbed = "D27-nodes-not-probed"
    case coveredNodeReplaced = "D27-covered-node-replaced"
    case grantedBeforeHandover = "D27-granted-before-handover"
    case leaderGranted = "D27-leader-granted"
    case grantedBeforeLink = "D27-granted-before-link"

    // The archive.
    case earlySourceTaken = "D28-early-source-taken"
    case lostTailReplayed = "D28-lost-tail-replayed"
    case baseOffsetIgnored = "D28-base-offset-ignored"
    case newestOwnerTaken = "D28-newest-owner-taken"
    case gapIgnored = "D28-gap-ignored"
    case windowAhead = "D28-window-ahead"
    case expiredKeysLeaveBase = "D28-expired-keys-leave-base"
    case importedHalfIgnored = "D28-imported-half-ignored"
    case retentionBreaksWindow = "D28-retention-breaks-window"
    case unlistedSegmentsSwept = "D28-unlisted-segments-swept"
    case restoreReportedEarly = "D28-restore-reported-early"
    case flushNotReplayed = "D28-flush-not-replayed"
    case appendOnlyLogNotKept = "D28-log-not-kept"
    case windowPrunedEarly = "D28-window-pruned-early"
    case writesAwaitArchive = "D28-writes-await-archive"
    case lostShardForgotten = "D28-lost-shard-forgotten"
    /// The recovery of a lost shard gives its slots away without closing them.
    case lostSlotsLeftOpen = "D39-lost-slots-left-open"
    case scrubberTrustsListing = "D33-scrubber-trusts-listing"
    case damagedTimesStay = "D33-damaged-times-stay"
    case mergedObjectRemoved = "D33-merged-object-removed"
    case closureConfirmedEarly = "D39-closure-confirmed-early"

    /// Whether this run is to have this bug.
    @inlinable
    public var isPlanted: Bool {
        #if EMBER_MUTANTS
            Mutant.planted == self
        #else
            false
        #endif
    }

    #if EMBER_MUTANTS
        /// Set once, by the only thread of the simulator, before a run begins.
        nonisolated(unsafe) public static var planted: Mutant?
    #endif
}
