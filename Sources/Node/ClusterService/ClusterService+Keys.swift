// The keys of the whole cluster, from any node: a scan, and the hottest keys (DESIGN D24).

import ClusterEngine
import DataPath
package import EmberCluster
package import Keyspace

/// Some keys of a scan.
package struct KeyPage<Key: Sendable>: Sendable {
    package var keys: [Key]
    /// The position of the next key; nil when the scan is complete.
    package var cursor: ScanCursor?
    /// The rest of the page's budget.
    package var budget: KeyScan.Budget

    package init(keys: [Key] = [], cursor: ScanCursor?, budget: KeyScan.Budget) {
        self.keys = keys
        self.cursor = cursor
        self.budget = budget
    }
}

extension ClusterService {
    /// A page takes about so long at most. It is long enough to ride out most failovers.
    private static let pageTimeout = Duration.seconds(2)

    /// Runs work on the store for a request; see ``SlotKeys/perform(_:)``.
    ///
    /// - Parameter isShort: Such work does not wait behind scans and backups.
    /// - Throws: ``ClusterError/notReady(_:)`` while Redis clients get `-BUSY`. So requests do not
    ///   pile up behind a script.
    package func withKeys<Value: Sendable>(
        isShort: Bool = false, _ work: @escaping @Sendable () -> Value
    ) async throws(ClusterError) -> Value {
        let scripts = published.serving.scripts
        guard scripts.slow.busy(at: now(), scripts.settings) == nil else { throw .slowScript }
        return await isShort ? keys.read(work) : keys.perform(work)
    }

    /// Fills one page from as many primaries as it takes. Slots without an owner are left out.
    ///
    /// - Parameters:
    ///   - cursor: Nil for the first page.
    ///   - ask: Gets ``scanHere(_:from:budget:describe:)`` from a node, which may be this one. It
    ///     returns nil if the node does not answer.
    /// - Throws: ``ClusterError/notReady(_:)`` if the scan cannot go on now; what `ask` and
    ///   ``linearizableView()`` throw.
    package func scanKeys<Key>(
        _ filter: KeyFilter, from cursor: ScanCursor?, budget: KeyScan.Budget,
        ask: (NodeID, ScanCursor, KeyScan.Budget) async throws(ClusterError) -> KeyPage<Key>?
    ) async throws(ClusterError) -> KeyPage<Key> {
        let start = filter.start(at: cursor)
        var page = KeyPage<Key>(cursor: start, budget: budget)
        let end = deadline(Self.pageTimeout)
        let cluster = view.state.id
        var isViewCurrent = false
        while let cursor = page.cursor, !page.budget.isSpent {
            let view = self.view
            let state = view.state
            if let refusal = view.refusalOfKeys { throw refusal }
            guard state.id == cluster else { throw .notReady("it has just changed its cluster") }
            guard let node = state.primary(at: cursor) else {
                // An old view must not make the scan skip a slot that has an owner by now.
                if isViewCurrent {
                    page.cursor = filter.start(after: cursor.slot) { state.primary(of: $0) != nil }
                } else {
                    _ = try await linearizableView()
                    isViewCurrent = true
                }
                continue
            }
            let part = try await ask(node, cursor, page.budget)
            if let part, part.cursor != cursor {
                page.keys += part.keys
                (page.cursor, page.budget) = (part.cursor, part.budget)
                guard now() < end else { break }
            } else if !page.keys.isEmpty {
                // The next page meets the obstacle.
                break
            } else if now() < end, !Task.isCancelled {
                await control.sleep(for: .milliseconds(10))
            } else {
                guard cursor == start else { break }
                throw Self.obstacle(at: cursor.slot, on: node, isSilent: part == nil)
            }
        }
        return page
    }

    private static func obstacle(at slot: HashSlot, on node: NodeID, isSilent: Bool) -> ClusterError
    {
        let reason =
            isSilent
            ? "does not answer, or runs a slow script"
            : "does not serve them now, or they are between two nodes"
        return .notReady("node \(node.short) has the keys of slot \(slot), and \(reason)")
    }

    /// Goes on with a scan as far as this node can. The cursor stays if it cannot go on at all.
    ///
    /// - Parameter describe: Runs while a partition is held.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` if the pattern is too slow.
    package func scanHere<Key>(
        _ filter: KeyFilter, from cursor: ScanCursor, budget: KeyScan.Budget,
        describe: @escaping @Sendable (ScannedKey) -> Key
    ) async throws(ClusterError) -> KeyPage<Key> {
        guard let store else { throw .unsupported("this node has no keys") }
        let page = try await withKeys { () -> KeyPage<Key>? in
            var gate = ServingGate(published.serving)
            gate.refresh(published.serving, clock: { now() }, follow: { store.follow($0, at: $1) })
            var scan = KeyScan(filter, from: cursor, budget: budget, now: wallMilliseconds())
            var keys: [Key] = []
            let stop = gate.scan(&scan, in: store) { keys.append(describe($0)) }
            guard stop != .patternTooSlow else { return nil }
            return KeyPage(keys: keys, cursor: scan.cursor, budget: scan.budget)
        }
        guard let page else { throw .slowPattern }
        return page
    }

    /// Samples the commands of this node's clients for a while.
    ///
    /// - Returns: Up to `limit` keys, and how long the measurement has taken.
    /// - Throws: ``ClusterError/notReady(_:)`` if too many measurements run.
    package func measureHotKeys(
        for window: Duration, limit: Int
    ) async throws(ClusterError) -> (hot: HotKeys, duration: Duration) {
        guard let store else { throw .unsupported("this node has no keys") }
        let id = control.randomNumber()
        let (isAdmitted, start) = try await withKeys { (store.beginSampling(id), now()) }
        if isAdmitted { try? await Task.sleep(for: window) }
        let hot = await keys.perform { store.endSampling(id, limit: limit) }
        guard isAdmitted else {
            throw .notReady("\(HotKeys.samplerLimit) measurements of hot keys run already")
        }
        return (hot, start.duration(to: now()))
    }
}

extension ClusterError {
    package static var slowScript: ClusterError { .notReady("a slow script holds the keys") }

    /// The matcher has given up on the pattern of a scan.
    package static var slowPattern: ClusterError {
        .invalidArgument(pointer: "pattern", message: "takes too long to match; use a shorter one")
    }
}

extension KeyFilter {
    /// The cursor, or the position at which a scan with this filter goes on from it.
    fileprivate func start(at cursor: ScanCursor?) -> ScanCursor? {
        KeyScan(self, from: cursor, budget: KeyScan.Budget(visits: 0), now: 0).cursor
    }

    /// The beginning of the next slot that has an owner.
    fileprivate func start(after slot: HashSlot, hasOwner: (HashSlot) -> Bool) -> ScanCursor? {
        let next = (slot.index + 1..<HashSlot.count).first { HashSlot($0).map(hasOwner) == true }
        return next.flatMap { HashSlot($0) }.flatMap { start(at: ScanCursor($0)) }
    }
}
