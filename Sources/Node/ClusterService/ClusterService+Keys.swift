// The keys of the whole cluster, from any node: a scan asks the primaries in turn (see "Scans" in
// Keyspace/DESIGN.md).

import ClusterEngine
import DataPath
package import EmberCluster
package import Keyspace

/// The name of a key, or its beginning.
package struct KeyName: Hashable, Sendable {
    package let bytes: [UInt8]
    package let isTruncated: Bool

    /// Cuts the name after `limit` bytes.
    package init(_ name: some Collection<UInt8>, limit: Int = .max) {
        self.init(Array(name.prefix(limit)), isTruncated: name.count > limit)
    }

    /// If the truncation has split a UTF-8 character, and the name is otherwise valid text, the
    /// partial character is dropped.
    package init(_ bytes: [UInt8], isTruncated: Bool) {
        let isText = { (count: Int) in
            String(validating: bytes.dropLast(count), as: UTF8.self) != nil
        }
        // A character has up to four bytes.
        let split = isTruncated && !bytes.contains(0) ? (0...3).first(where: isText) : nil
        self.bytes = split.map { Array(bytes.dropLast($0)) } ?? bytes
        self.isTruncated = isTruncated
    }
}

/// A key that a scan has found.
package struct ListedKey: Equatable, Sendable {
    /// Longer names are truncated, so that a page always fits into a reply between nodes.
    static let nameByteLimit = 4 << 10

    package let name: KeyName
    package let slot: HashSlot
    package let value: ValueDescription
    /// In milliseconds; nil if the key does not expire.
    package let timeToLive: Int64?

    package init(_ name: KeyName, slot: HashSlot, _ value: ValueDescription, timeToLive: Int64?) {
        self.name = name
        self.slot = slot
        self.value = value
        self.timeToLive = timeToLive
    }

    fileprivate init(_ key: ScannedKey) {
        let value = ValueDescription(
            type: key.type.name.description, length: key.length, memoryBytes: key.memoryBytes)
        self.init(
            KeyName(key.name, limit: Self.nameByteLimit), slot: key.slot, value,
            timeToLive: key.timeToLive)
    }
}

/// One page of the keys that a scan has found.
package struct KeyPage: Equatable, Sendable {
    /// The maximum number of keys visited for one page. That takes a node some tens of
    /// milliseconds.
    package static let visitLimit = 100_000
    /// The maximum number of keys in one reply from another node, and in one page of the API.
    package static let keyLimit = 1_000
    /// The limit on the total bytes of key names in a page. As JSON they can be six times as large.
    package static let byteLimit = 256 << 10
    /// The maximum size in bytes of a scan's pattern, which is sent to each primary.
    package static let patternByteLimit = 4 << 10

    package var keys: [ListedKey]
    /// The position of the next key; nil when the scan is complete.
    package var cursor: ScanCursor?
    /// How much more work the scan may do for this page.
    package var budget: KeyScan.Budget

    package init(keys: [ListedKey] = [], cursor: ScanCursor?, budget: KeyScan.Budget) {
        self.keys = keys
        self.cursor = cursor
        self.budget = budget
    }
}

extension ClusterService {
    /// The approximate time limit for filling one page. It is long enough to outlast most
    /// failovers.
    private static let pageTimeout = Duration.seconds(2)
    /// How long a read waits for a slow command. It is shorter than the timeout of emberctl, so
    /// that the user sees the reason.
    private static let readTimeout = Duration.seconds(3)

    /// Runs work on the store for a request; see ``SlotKeys/perform(_:)``.
    ///
    /// - Parameter isShort: Such work does not wait behind scans and backups.
    /// - Throws: ``ClusterError/notReady(_:)`` while Redis clients get `-BUSY`. So requests do not
    ///   pile up behind a script.
    package func withKeys<Value: Sendable>(
        isShort: Bool = false, _ work: @escaping @Sendable () -> Value
    ) async throws(ClusterError) -> Value {
        try refuseWhileBusy()
        return await isShort ? keys.read(work) : keys.perform(work)
    }

    /// Runs a read on the store for a waiting client. Like `withKeys`, but it also throws if a slow
    /// command delays the read too long.
    package func readKeys<Value: Sendable>(
        isShort: Bool = false, _ read: @escaping @Sendable () -> Value
    ) async throws(ClusterError) -> Value {
        try refuseWhileBusy()
        guard let value = await keys.perform(within: Self.readTimeout, isShort: isShort, read)
        else { throw .slowCommand }
        return value
    }

    func refuseWhileBusy() throws(ClusterError) {
        let scripts = published.serving.scripts
        guard scripts.slow.busy(at: now(), scripts.settings) == nil else { throw .slowScript }
    }

    /// Fills one page from as many primaries as it takes. Slots without an owner are left out.
    ///
    /// - Parameter cursor: Nil for the first page.
    /// - Throws: ``ClusterError/notReady(_:)`` if the scan cannot go on now,
    ///   ``ClusterError/slowPattern``, and what ``linearizableView()`` throws.
    package func scanKeys(
        _ filter: KeyFilter, from cursor: ScanCursor?, budget: KeyScan.Budget
    ) async throws(ClusterError) -> KeyPage {
        let start = filter.start(at: cursor)
        var page = KeyPage(cursor: start, budget: budget)
        let end = deadline(Self.pageTimeout)
        let cluster = view.state.id
        var isViewCurrent = false
        while let cursor = page.cursor, !page.budget.isSpent {
            let view = self.view
            let state = view.state
            if let refusal = view.refusalOfKeys { throw refusal }
            guard state.id == cluster else {
                throw .notReady(
                    "the node joined another cluster during the key scan; start the scan again")
            }
            if let refusal = state.refusal(ofReading: cursor.slot) {
                // If this page has made progress, return it. The next page gets the error.
                guard cursor == start else { break }
                throw refusal
            }
            guard let node = state.primary(at: cursor) else {
                // Skip a slot without an owner only if the cluster state is up to date, because the
                // slot may have been assigned in the meantime.
                if isViewCurrent {
                    page.cursor = filter.start(after: cursor.slot) { state.primary(of: $0) != nil }
                } else {
                    _ = try await linearizableView()
                    isViewCurrent = true
                }
                continue
            }
            let answer = try await ask(.keys(filter, from: cursor, page.budget), of: node)
            if case .keys(let part) = answer, part.cursor != cursor {
                page.keys += part.keys
                page.cursor = part.cursor
                page.budget = part.budget
                guard now() < end else { break }
            } else if !page.keys.isEmpty {
                // Return the keys found so far. The next page gets the error if it persists.
                break
            } else if now() < end, !Task.isCancelled {
                await control.sleep(for: .milliseconds(10))
            } else {
                guard cursor == start else { break }
                let location = filter.database.map { "database \($0)" } ?? "slot \(cursor.slot)"
                throw Self.blocker(at: location, on: node, isSilent: answer == nil)
            }
        }
        return page
    }

    private static func blocker(at location: String, on node: NodeID, isSilent: Bool)
        -> ClusterError
    {
        let reason =
            isSilent
            ? "node \(node.short) is not responding, or is running a slow script"
            : "node \(node.short) is not serving the keys at the moment, or is migrating them"
        return .notReady("cannot read the keys of \(location): \(reason)")
    }

    /// Continues a scan through the slots that this node serves. The cursor is unchanged if the
    /// node cannot make any progress.
    func scanHere(
        _ filter: KeyFilter, from cursor: ScanCursor, budget: KeyScan.Budget
    ) async throws(ClusterError) -> KeyPage {
        guard let store else { throw .unsupported("this node does not store keys") }
        let page = try await readKeys { () -> KeyPage? in
            var gate = ServingGate(published.serving)
            gate.refresh(published.serving, clock: { now() }, follow: { store.follow($0, at: $1) })
            var scan = KeyScan(filter, from: cursor, budget: budget, now: wallMilliseconds())
            var keys: [ListedKey] = []
            let stop = gate.scan(&scan, in: store) { keys.append(ListedKey($0)) }
            guard stop != .patternTooSlow else { return nil }
            return KeyPage(keys: keys, cursor: scan.cursor, budget: scan.budget)
        }
        guard let page else { throw .slowPattern }
        return page
    }
}

extension ClusterError {
    package static var slowScript: ClusterError {
        .notReady("the node is busy running a slow script")
    }

    /// The error for a read of the store that has given up waiting for a slow command or script.
    static var slowCommand: ClusterError {
        .notReady("the node is busy running a slow command or script")
    }

    /// The error for a scan whose pattern takes too long to match.
    package static var slowPattern: ClusterError {
        .invalidArgument(
            pointer: "pattern",
            message: "the pattern takes too long to match; use a shorter pattern")
    }
}

extension KeyFilter {
    /// The position at which a scan with this filter continues, at or after `cursor`.
    fileprivate func start(at cursor: ScanCursor?) -> ScanCursor? {
        KeyScan(self, from: cursor, budget: KeyScan.Budget(visits: 0), now: 0).cursor
    }

    /// The beginning of the next slot that has an owner.
    fileprivate func start(after slot: HashSlot, hasOwner: (HashSlot) -> Bool) -> ScanCursor? {
        let next = (slot.index + 1..<HashSlot.count).first { HashSlot($0).map(hasOwner) == true }
        return next.flatMap { HashSlot($0) }.flatMap { start(at: ScanCursor($0)) }
    }
}
