@_spi(Mutants) import EmberCluster

/// Where each planted bug is likely to be caught, the likeliest scenario first.
enum MutantPlan {
    static func scenarios(for mutant: Mutant) -> [String] {
        switch mutant {
        case .confirmationCountedTwice: ["swim-10", "swim-stall", "partition-heal"]
        case .accusationNotRefuted, .lateTickCounts: ["isolation", "swim-stall"]
        case .suspectNotNotified: ["swim-stall", "swim-10"]
        case .remoteDeadBelieved: ["swim-10", "partition-heal", "swarm"]
        case .silenceTolerated: ["raft-3", "swim-stall"]
        case .lostLogTrusted: ["lost-disk", "swarm"]
        case .lostEntriesTolerated: ["old-disk"]
        case .preVoteSkipped, .stickinessMissing: ["partition-heal", "raft-5", "raft-3"]
        case .staleTermUnanswered: ["raft-5", "partition-heal", "swarm"]
        case .silentQuorumTolerated: ["partition-heal", "raft-5"]
        case .shorterLogElected, .olderTermCommitted: ["raft-3", "raft-5", "swarm"]
        case .staleAppendTruncates: ["raft-5", "raft-3", "swarm"]
        case .ownMatchBeforeFlush: ["raft-storage", "raft-3", "raft-5"]
        case .readBeforeOwnTerm, .readBeforeApplied: ["stale-reads", "raft-5", "raft-3"]
        case .removedStillCampaigns, .tombstoneNotSent: ["raft-membership", "joining", "swarm"]
        case .changeWithoutBarrier: ["raft-membership", "voters", "joining"]
        case .oneHalfDecides: ["voters", "joining", "raft-membership"]
        case .truncatedChangeKept: ["voters", "raft-membership", "joining", "swarm"]
        case .snapshotAckedEarly: ["joining", "raft-membership", "swarm"]
        case .copyApplied, .indexAloneAnswers: ["stale-reads", "raft-3", "raft-5"]
        case .heartbeatsUncounted, .windowNeverReopens, .answeredBeforeCommit: ["raft-3", "raft-5"]
        case .voteNotPersisted, .termNotPersisted: ["raft-3", "raft-5"]
        case .ackBeforeFlush, .truncationNotRecorded: ["raft-3", "raft-5", "raft-storage"]
        case .oldWriteConfirms: ["slow-disks", "raft-storage"]
        case .fileNotFlushed, .directoryNotFlushed, .appliedBeforeDurable:
            ["raft-storage", "raft-3"]
        case .badRecordAccepted, .failedFlushIgnored: ["raft-storage", "swarm"]
        case .silentFounderIgnored, .promiseNotAwaited, .survivorsIgnored, .removedNodeReturns,
            .predecessorForgotten, .layoutIgnoresZones:
            ["founders"]
        case .replayRevivesUsers, .unappliedChangeConfirmed, .absentNodeNotNamed,
            .tokensOutliveUser:
            ["users"]
        case .loadReplacesLibrary, .functionNamedTwice, .snapshotLacksFunctions,
            .functionsFollowTopology:
            ["functions"]
        case .confirmedBeforeEcho, .topicsNotResent, .unsubscribeNotSent, .forwardedPerTopic:
            ["messages"]
        case .silenceTakenForUpgrade: ["versions"]
        case .formatAboveLevel: ["stored-versions"]
        case .sealedServesOn, .tombstoneIgnored: ["joining", "raft-membership"]
        case .unfitServesOn: ["wrong-topology", "copies", "old-disk"]
        case .engineSpeaksForThreads: ["slots-return", "stale-reads"]
        case .leaseBeforeRouting, .answerBeforeView: ["raft-3"]
        case .unlistedLacksMigration, .commitBeforeReplicas: ["late-replicas"]
        case .voterRemoved, .failedNodeLeadsAgain, .impairedReplicaKept, .impairedPrimaryKept,
            .widespreadFaultChased, .slowReplicaAwaited:
            ["lasting-faults", "autopilot-harm"]
        case .stepGuardIgnored, .deadCopyCounted: ["planner-races", "reshaping", "autopilot"]
        case .massFailureRepaired, .repairWaitSkipped, .removedBeforeSuccessor,
            .operatorOverruled, .handoverForced, .spareIgnoresDomain, .primariesNeverRest:
            ["autopilot", "reshaping"]
        case .slotsGoToThinShard: ["reshaping", "autopilot"]
        case .loadLacksThreshold: ["balance"]
        case .grantGuardIgnored: ["grant-races", "maintenance"]
        case .otherGrantsIgnored, .nodesNotProbed, .coveredNodeReplaced,
            .grantedBeforeHandover, .leaderGranted, .grantedBeforeLink:
            ["maintenance", "maintenance-faults"]
        default: scenarios(forLeases: mutant)
        }
    }

    private static func scenarios(forLeases mutant: Mutant) -> [String] {
        switch mutant {
        case .leaseFromReceipt, .repliesLeaveLate, .leaseUnconfirmed, .quarantineReleasedEarly,
            .newLeaderForgetsLeases, .readUnconfirmed, .olderRoundConfirms:
            ["stale-reads", "lease-drift"]
        case .servedWithoutLease: ["stale-reads", "failovers"]
        case .ownLeaseLengthCounts, .formerLeaseForgotten, .formerLeaseExpiredEarly,
            .renewalShortensLease:
            ["own-settings"]
        case .oneNodeRaisesLease, .ownStallBlamesPrimary, .lapsedLeaseRefuses: ["stalls"]
        case .endedLockoutStays: ["lockouts"]
        case .olderSurvivorChosen: ["stranded-leader", "lost-quorum"]
        case .livingQuorumOverruled, .silentSurvivorIgnored, .returnedNodeServesOn:
            ["lost-quorum"]
        case .takeoverSkipsNumber: ["archive-takeover"]
        case .replyWithoutLease: ["failovers", "lease-drift", "stale-reads"]
        case .stuckThreadKeepsLease: ["stuck-threads"]
        case .leaseEndsLate: ["meetings", "joining", "raft-3"]
        default: scenarios(forKeys: mutant)
        }
    }

    /// The bugs of commands, of the store, of replication and of migration.
    private static func scenarios(forKeys mutant: Mutant) -> [String] {
        switch mutant {
        case .longCommandTakenForHang: ["long-commands"]
        case .oldKeysServed: ["slots-return"]
        case .backlogSentAgain, .effectsSkipped, .forkIgnored, .copyMissesEffects, .copyOffByOne,
            .unfinishedInSync, .handoverEarly, .leastDataWins, .formerPrimaryHeard,
            .promiseBroken, .keysNotFlushed, .reportedDataMoves, .fenceSkipped,
            .emptyPrimaryServed, .leaseBeforeRole, .pauseBeforeThreads,
            .handoverDropsReplies, .waitCountsSent, .writersNeverWait, .unsentEffectsDropped,
            .repliesBeforeEffects, .fullLinkNeverFed:
            ["failovers", "databases"]
        case .removalNotAwaited, .barrierNotRaised: ["failovers", "databases"]
        case .lastEffectsUnread: ["last-effects"]
        case .unfinishedBaseCounts, .oldKeysRemovedEarly: ["power-cuts", "failovers"]
        case .unwrittenAcknowledged: ["full-key-disks"]
        case .damageTakenForTornEnd, .zerosHideDamage, .damagedPrimaryLeads: ["damaged-keys"]
        case .zerosOverwriteRecords: ["torn-overwrites"]
        case .groupFlushedUnsent, .deferredCommitForgotten: ["torn-overwrites", "failovers"]
        case .staleReplicaPromoted: ["late-primaries"]
        case .loadingPrimaryGivenUp: ["slow-loads", "late-primaries"]
        case .lossByLastReport: ["unreported-writes", "failovers"]
        case .flushingStopsEarly, .syncWithoutFlushes, .switchIgnoresEarlierWrites:
            ["durability-switches"]
        case .completeFilesForgotten, .divergedWritesDropped: ["broken-copies", "failovers"]
        case .lastReplicaEvicted, .lostReplicaAwaited: ["dying-hosts"]
        case .switchConfirmedEarly: ["lagging-switch"]
        case .cutOffReplicaReads: ["cut-off-replicas"]
        case .leaseRequestsOutliveRole: ["observers"]
        case .floorIgnored, .floorNotEnforced, .absentReplicaPassedOver: ["lost-machines"]
        case .departedWritesDropped: ["late-returns"]
        case .oldHashReported, .pausedStillServes, .attemptsMix: ["slot-moves"]
        // Not slot-moves: the target compares the keys of a slot that moves alone.
        case .moveMissesWrites: ["migrations", "migration-steps"]
        case .pauseTimesOut, .pauseNeverEnds, .oldAttemptCommitted, .stagingServed, .stagingKept,
            .ownSlotTrimmed, .targetRedirects, .oldAssignmentFollowed:
            ["migration-steps", "migrations"]
        case .moveIgnoresFlush, .moveMissesWideUnits, .watchIgnored: ["busy-copies"]
        case .piecesMix, .piecesLoseExpiry, .replicaShowsExpired: ["busy-copies"]
        case .keysNotSaved, .newKeysCopied, .partialSlotTakesEffects, .moveSendsEffectsTwice,
            .catchUpCut, .collectionLosesExpiry, .randomPopRepeated, .streamIDRepeated,
            .servedPopNotRecorded, .popForGoneClient, .lastWaiterFirst, .waiterNotWoken:
            ["collections"]
        case .spilledEffectsLost: ["databases"]
        case .scanKeepsPosition, .scanSkipsTarget: ["scans"]
        case .hotKeysNotSummed: ["surveys"]
        case .unsafeDeletionsReported, .movedSlotsSkipped: ["key-jobs"]
        case .arrivalsIgnoreMemory, .memoryLimitIgnored: ["full-memory"]
        case .evictionNotPropagated, .evictionIgnoresRouting, .persistentKeyEvicted, .replicaEvicts,
            .volatileKeysUnderrated:
            ["full-caches"]
        case .replyBeforeSecured, .duplicatesForgotten, .pinnedKeyWritten,
            .slotClosedWithKeys, .returnServesAbsentKeys, .returnNotFrozen, .openedWithoutBarrier:
            ["open-slots"]
        case .scriptSplitsUnit, .keylessScriptNotRouted, .stoppedScriptPropagated,
            .stoppedScriptNotUndone:
            ["scripts"]
        case .earlySourceTaken, .lostTailReplayed, .baseOffsetIgnored, .newestOwnerTaken,
            .gapIgnored, .windowAhead, .expiredKeysLeaveBase, .importedHalfIgnored,
            .retentionBreaksWindow, .unlistedSegmentsSwept, .flushNotReplayed,
            .appendOnlyLogNotKept,
            .windowPrunedEarly, .writesAwaitArchive, .mergedObjectRemoved:
            ["archive"]
        case .scrubberTrustsListing, .damagedTimesStay: ["damaged-archive"]
        case .lostShardForgotten, .lostSlotsLeftOpen: ["lost-shards"]
        case .closureConfirmedEarly: ["closed-slots"]
        case .restoreReportedEarly: ["restores"]
        case .commitBeforeFlush: ["blackouts"]
        default: preconditionFailure("\(mutant) has no scenario")
        }
    }
}
