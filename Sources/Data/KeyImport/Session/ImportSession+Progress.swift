// How far a copy is. A key counts when the target has taken it, not when it was named or read.

import EmberCluster

/// The first pass over all keys of the source.
struct FirstCopy {
    /// When its first key was named or read.
    var start = Instant.zero
    /// Its keys that the target has not taken yet. A count would not be enough, because the target
    /// also takes keys that have changed again. Empty for files, whose keys never change.
    var awaited: Set<KeyName> = []
}

extension ImportSession {
    /// Whether a side has yet to name or to send keys, so that the amount of work is unknown.
    var isBehind: Bool {
        isListing
            || sources.contains { !$0.isRetired && ($0.syncedAt == nil || !$0.feed.hasCopied) }
    }

    /// A snapshot has brought the key, or a scan of the first copy has named it.
    func countCopied(_ name: KeyName) {
        if progress.copiedKeyCount == 0 { firstCopy.start = time.instant }
        progress.copiedKeyCount += 1
        if !isOfFiles, progress.phase == .copying { firstCopy.awaited.insert(name) }
    }

    /// The target has taken a value of the key, or else a forwarded command on it.
    func countTaken(_ name: KeyName, isValue: Bool) {
        progress.keyCount += 1
        if isValue, !firstCopy.awaited.isEmpty, firstCopy.awaited.remove(name) != nil {
            progress.arrivedKeyCount += 1
        }
        guard drainState.catchUp != nil else { return }
        let byteCount = isValue ? largeKeys.byteCount(of: name) ?? 0 : 0
        drainState.catchUp?.noteTaken(name, byteCount: byteCount)
        if isValue { endWriting(name) }
    }

    /// A scan is about to name the keys of these slots again, and they will count again.
    func discountArrived(in slots: SlotSet) {
        guard progress.phase == .copying, feedKind != .replication else { return }
        progress.arrivedKeyCount -= progress.arrivedKeyCount * slots.count / HashSlot.count
    }

    /// To be called when ``ImportProgress/waitingKeyCount`` is up to date.
    func noteFirstCopy() {
        guard progress.phase == .copying else { return }
        if progress.copiedKeyCount > 0 {
            progress.copyTime = firstCopy.start.duration(to: time.instant)
        }
        if isOfFiles {
            let written = progress.copiedKeyCount - progress.waitingKeyCount
            progress.arrivedKeyCount = max(progress.arrivedKeyCount, written)
        } else if firstCopy.awaited.isEmpty || progress.waitingKeyCount == 0, !sources.isEmpty,
            !isBehind
        {
            firstCopy.awaited = []
            progress.phase = .following
        }
    }
}
