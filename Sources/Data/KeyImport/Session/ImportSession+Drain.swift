// The end of a copy. A drain waits until the target has all changes that the source has made so
// far, and a comparison checks that value by value. The owner stops the writers first.

package import EmberCluster
import RDBFormat

enum DrainStage {
    /// Feeds or keys are still on their way.
    case reading
    /// Each primary of this cluster must confirm that it still serves, and that its replicas have
    /// the keys.
    case confirming
    case done
}

/// The answer of one primary of this cluster at the end of a drain.
struct Confirmation {
    /// In the targets of the session.
    let position: Int
    var isAsked = false
    /// Nil until the primary has confirmed.
    var keyCount: Int?
}

struct DrainState {
    /// Nil unless the session is being drained.
    var stage: DrainStage?
    /// All streams that were read, if the feed misses the changes of their consumer groups.
    var streams: Set<KeyName> = []
    /// When a feed has last reported that they may have changed.
    var streamsChangedAt = Instant.zero
    /// One for each primary of this cluster. New routes replace them.
    var confirmations: [Confirmation] = []
    /// The keys that this cluster had at the end of the last drain.
    var keyCount = 0
    /// Nil unless a cutover waits, and has not stopped the writers yet.
    var catchUp: CatchUp?
    /// Why the last confirmation has failed.
    var trouble: String?
}

struct ComparisonState {
    var keyCount = 0
    /// A drain may read these a second time, and they count once.
    var streams: Set<KeyName> = []
    /// These are copied again, and not compared a second time.
    var differing: Set<KeyName> = []
}

extension ImportSession {
    // MARK: Draining

    /// Begins to wait for all changes that the sources have made before the latest round of
    /// reports, or before this call. The next input returns the actions.
    package func drain() {
        drainState.stage = .reading
        for source in sources where !source.isRetired {
            let report = export == nil ? source.address.flatMap { topology?.report(of: $0) } : nil
            send(source.streamLink.link, source.feed.drain(to: report, at: time.instant))
        }
        sendLibraries()
    }

    /// False after a connection to a source has broken, or the servers of one side have changed.
    package var isDraining: Bool { drainState.stage != nil }

    /// Whether the drain is complete. Later changes of the source do not undo that.
    package var isDrained: Bool { drainState.stage == .done }

    /// Clients may write to the sources again.
    package func endDrain() { drainState.stage = nil }

    /// The target turns out to lack keys that it should have by now.
    func repeatDrain() {
        if drainState.stage != nil { drainState.stage = .reading }
    }

    func advanceDrain() {
        if drainState.stage == .reading, progress.waitingKeyCount == 0,
            sources.allSatisfy({ $0.isRetired || $0.feed.isDrained })
        {
            drainState.stage = .confirming
            forgetConfirmations()
        }
        guard drainState.stage == .confirming, newRoutes == nil,
            drainState.confirmations.allSatisfy({ $0.keyCount != nil })
        else { return }
        drainState.keyCount = drainState.confirmations.reduce(0) { $0 + ($1.keyCount ?? 0) }
        guard hasUploadedKeys() else { return }
        drainState.stage = .done
        drainState.trouble = nil
    }

    func forgetConfirmations() {
        for index in drainState.confirmations.indices {
            drainState.confirmations[index].keyCount = nil
        }
    }

    func askForConfirmations() {
        guard drainState.stage == .confirming, newRoutes == nil else { return }
        for (index, open) in drainState.confirmations.enumerated()
        where open.keyCount == nil && !open.isAsked {
            drainState.confirmations[index].isAsked = true
            targets[open.position].writer.confirm(
                replicaCount: targets[open.position].node.replicaCount,
                hasDatabases: databaseCount != nil)
        }
    }

    /// - Parameter keyCount: Nil if the primary must be asked again.
    func noteConfirmation(of position: Int, keyCount: Int?) {
        guard let index = drainState.confirmations.firstIndex(where: { $0.position == position })
        else {
            return
        }
        drainState.confirmations[index] = Confirmation(position: position, keyCount: keyCount)
    }

    // MARK: Comparing

    /// From now on, each value that is read is compared with that of the target first. A key that
    /// differs is counted, and copied again.
    ///
    /// - Parameter ofAllKeys: Otherwise only the keys that feeds name are compared.
    package func beginComparison(ofAllKeys: Bool) {
        comparison = ComparisonState()
        if ofAllKeys { recheck(.all, mayMissDeletions: false) }
    }

    /// Nil unless values are being compared.
    package var comparisonSoFar: ValueComparison? {
        comparison.map {
            ValueComparison(keyCount: $0.keyCount, differenceCount: $0.differing.count)
        }
    }

    /// Values are written without a comparison again.
    package func endComparison() { comparison = nil }

    /// - Returns: False if the value must be written.
    func compares(_ key: ImportedKey) -> Bool {
        guard comparison?.differing.contains(key.fullName) == false else { return false }
        if let target = target(of: key.slot) {
            targets[target].writer.compare(key)
        } else {
            retryLater(key)
        }
        return true
    }

    /// A later value may be on its way already, so the one that differs is not written.
    func take(_ found: ImportedKey, expected: ImportedKey) {
        let isRepeat =
            expected.isStream && comparison?.streams.insert(expected.fullName).inserted == false
        if !isRepeat, expected.payload != nil || found.payload != nil { comparison?.keyCount += 1 }
        guard !expected.matches(found, at: time.unixMilliseconds) else { return }
        comparison?.differing.insert(expected.fullName)
        reread(expected.fullName)
    }
}
