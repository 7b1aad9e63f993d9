// Before a cutover stops the writers, the copy catches up until the rest takes about a second.

import EmberCluster
import RDBFormat

extension ImportSession {
    /// The writers are stopped when the rest takes no longer. They also wait for two entries of the
    /// log, and for two rounds of reports.
    private static let restLimit = Duration.seconds(1)
    /// The limit for an operator who accepts a long pause. It leaves half of the time that a drain
    /// may take.
    private static let longRestLimit = Duration.seconds(30)
    /// A replication stream that is only so far behind its source counts as read.
    private static let streamLagLimit: Int64 = 256 << 10
    /// Tracking shows only once a second that it has named all changes.
    private static let trackingLagLimit = Duration.milliseconds(2_500)
    /// With a replication stream, a large value usually needs one more read, and its commands are
    /// forwarded from then on. So it gets this long before it is held back.
    private static let forwardingDelay = Duration.seconds(10)

    /// From now on large values are read without a pause, so that the measured rate is that of a
    /// drain.
    func beginCatchUp() {
        let beingWritten = targets.flatMap(\.writer.pendingNames).filter(largeKeys.contains)
        drainState.catchUp = CatchUp(at: time.instant, beingWritten: Set(beingWritten))
        for name in largeKeys.takeDue(at: readTime) { reread(name) }
    }

    /// The writers have stopped, or the cutover is abandoned.
    func endCatchUp() {
        progress.cutoverWait = nil
        guard let catchUp = drainState.catchUp.take() else { return }
        for name in catchUp.outdated.sorted() { reread(name) }
        release(catchUp.held)
    }

    /// Why the writers would wait too long if they were stopped now; nil if they would not. To be
    /// called several times a second while the copy catches up.
    func checkCatchUp(allowsLongPause: Bool) -> String? {
        guard !isBehind else { return "the keys of both sides are being compared" }
        var rest = CatchUp.Work(keyCount: progress.waitingKeyCount)
        if drainState.catchUp?.held?.hasChanged == true { rest.keyCount -= 1 }
        var largest: CatchUp.HeldValue?
        for name in largeKeys.isEmpty ? [] : pendingNames {
            guard let byteCount = largeKeys.byteCount(of: name) else { continue }
            rest.byteCount += byteCount
            if byteCount > largest?.byteCount ?? 0 {
                largest = CatchUp.HeldValue(name: name, byteCount: byteCount)
            }
        }
        if let largest { hold(largest) }
        let estimate = drainState.catchUp?.estimate(
            rest, largestByteCount: largest?.byteCount ?? 0, at: time.instant)
        let limit = allowsLongPause ? Self.longRestLimit : Self.restLimit
        guard let estimate, estimate <= limit else {
            return Self.describe(rest, estimate)
        }
        return sources.indices.contains(where: hasUnreadChanges)
            ? "the source has more changes than the copy has read" : nil
    }

    private static func describe(_ rest: CatchUp.Work, _ estimate: Duration?) -> String {
        let keys = rest.keyCount == 1 ? "1 key" : "\(rest.keyCount) keys"
        let size = rest.byteCount < 1_000_000 ? "" : " with \(rest.byteCount / 1_000_000) MB"
        let time = estimate.map { ", which takes about \(($0.wholeMilliseconds + 999) / 1_000) s" }
        return "\(keys)\(size) must still be copied\(time ?? "")"
    }

    /// The keys that are to be read or written, each as often as that will happen.
    private var pendingNames: [KeyName] {
        var names = postponed + writes.returned.map(\.fullName)
        if let catchUp = drainState.catchUp { names += catchUp.outdated.sorted() }
        for source in sources { names += source.values.pendingNames }
        for target in targets { names += target.writer.pendingNames }
        return names
    }

    /// Whether the source may have many changes that its feed has not named yet, such as a burst
    /// just before the cutover.
    private func hasUnreadChanges(_ number: Int) -> Bool {
        let source = sources[number]
        guard !source.isRetired else { return false }
        guard source.stream != nil else {
            guard let catchUp = drainState.catchUp, let named = catchUp.namedUntil[number] else {
                return true
            }
            let limit = export == nil ? Self.trackingLagLimit : Self.restLimit
            return named < catchUp.start || named.duration(to: time.instant) > limit
        }
        if Int64(source.stream?.unreadByteCount ?? 0) > Self.streamLagLimit { return true }
        guard let offset = source.stream?.position?.offset, let address = source.address,
            let end = topology?.report(of: address)?.offset, end != .max, end > offset
        else { return false }
        return end - Self.streamLagLimit > offset
    }

    // MARK: Reads that are held back

    /// One value is copied as a whole. If it keeps changing, no wait makes its copy shorter, so it
    /// must not prevent the cutover.
    private func hold(_ value: CatchUp.HeldValue) {
        guard let catchUp = drainState.catchUp, value.name != catchUp.held?.name,
            value.byteCount > catchUp.held?.byteCount ?? 0
        else { return }
        let waited = catchUp.start.duration(to: time.instant)
        guard feedKind != .replication || waited >= Self.forwardingDelay else { return }
        drainState.catchUp?.held = value
        release(catchUp.held)
    }

    private func release(_ value: CatchUp.HeldValue?) {
        if let value, value.hasChanged { reread(value.name) }
    }

    /// - Returns: Whether the key is read later, when its former value has arrived or the catch-up
    ///   has ended.
    func holdsBack(_ name: KeyName) -> Bool {
        if drainState.catchUp?.held?.name == name {
            drainState.catchUp?.held?.hasChanged = true
            return true
        }
        guard drainState.catchUp?.writing.contains(name) == true else { return false }
        drainState.catchUp?.outdated.insert(name)
        return true
    }

    /// The target has taken or refused a value of the key.
    func endWriting(_ name: KeyName) {
        drainState.catchUp?.writing.remove(name)
        if drainState.catchUp?.outdated.remove(name) != nil { reread(name) }
    }

    var heldKeyCount: Int {
        drainState.catchUp.map { $0.outdated.count + ($0.held?.hasChanged == true ? 1 : 0) } ?? 0
    }
}
