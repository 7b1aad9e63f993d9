// One page of a scan over the whole cluster (see "Scans" in Keyspace/DESIGN.md).
//
// A scan takes the slots in ascending order, and the keys of a slot in the order of their hashes
// (`SlotTable.list`). Each process has a hash seed of its own, so a cursor carries a fingerprint of
// the seed. A store with another fingerprint begins the slot again.
//
// The keys of an open slot move from the source to the target. So the scan reads the source first:
// a key that it does not find there is at the target, and stays there while the opening lasts. The
// fingerprint of such a half includes the opening. A scan waits while the keys move back.

@_spi(Mutants) package import EmberCluster

/// A key that a scan has found. It is valid only during the call that shows it.
package struct ScannedKey {
    let entry: Entry
    /// In Unix milliseconds; nil if the key does not expire.
    package let expiry: Int64?
    /// The time of the scan.
    let now: Int64

    package var name: UnsafeRawBufferPointer { entry.key }
    package var slot: HashSlot { HashSlot(Int(entry.slot))! }
    package var type: ValueType { entry.type }
    /// In milliseconds; nil if the key does not expire.
    package var timeToLive: Int64? { expiry.map { $0 &- now } }
    /// The bytes of a string, and the elements of any other value.
    package var length: Int { entry.length(now: now) }
    /// Of key and value.
    package var memoryBytes: Int { entry.byteCount }
}

/// The reason why a scan does not go on at this node.
package enum ScanStop: Hashable, Sendable {
    /// The page has reached one of its limits.
    case pageFull
    /// All slots are done.
    case end
    /// This node does not serve the slot of the cursor.
    case elsewhere
    /// The target of the open slot has the keys at the cursor.
    case atTarget
    /// Keys of the slot are between two nodes. That usually lasts for milliseconds.
    case wait
    /// The same, but one of the two nodes is not ready.
    case stalled
    /// See ``GlobMatcher/isExhausted``. The page is of no use.
    case patternTooSlow
}

/// The filter, the limits and the progress of one page.
package struct KeyScan {
    /// A page ends with the key that uses up one of these.
    package struct Budget: Hashable, Sendable {
        /// Keys that are compared with the filter.
        package var visits: Int
        /// Keys that are returned, and the bytes of their names.
        package var keys: Int
        package var bytes: Int
        /// Steps of the ``GlobMatcher``.
        package var steps: Int

        package init(visits: Int, keys: Int = .max, bytes: Int = .max, steps: Int = .max) {
            self.visits = visits
            self.keys = keys
            self.bytes = bytes
            self.steps = steps
        }

        package var isSpent: Bool { visits <= 0 || keys <= 0 || bytes <= 0 || steps <= 0 }
    }

    /// So many keys are visited under one hold of a partition: some tens of microseconds.
    fileprivate static let holdLimit = 256

    package let filter: KeyFilter
    /// Nil when all slots are done.
    package private(set) var cursor: ScanCursor?
    /// The rest of the budget.
    package private(set) var budget: Budget
    /// ``OwnedSlots/number`` of the caller's routing. A store that follows a later topology makes
    /// the scan wait, because a slot may have been opened and drained since.
    package var topologyNumber = UInt64.max
    private let lastSlot: Int
    private let time: Int64
    private var matcher = GlobMatcher()

    /// - Parameters:
    ///   - cursor: Nil for the first page.
    ///   - only: The scan covers this slot alone.
    ///   - now: In Unix milliseconds. Keys that have expired by then are left out.
    package init(
        _ filter: KeyFilter, from cursor: ScanCursor?, only: HashSlot? = nil, budget: Budget,
        now: Int64
    ) {
        self.filter = filter
        self.budget = budget
        time = now
        let fixed = [only?.index, filter.slot?.index].compactMap { $0 }
        let first = fixed.max() ?? 0
        lastSlot = fixed.min() ?? HashSlot.count - 1
        if let cursor, cursor.slot.index >= first {
            self.cursor = cursor.slot.index <= lastSlot ? cursor : nil
        } else {
            move(toSlot: first)
        }
    }

    private mutating func endSlot() {
        if let cursor { move(toSlot: cursor.slot.index + 1) }
    }

    private mutating func move(toSlot index: Int) {
        cursor = index <= lastSlot ? HashSlot(index).map { ScanCursor($0) } : nil
    }

    /// Reads keys of the cursor's slot for one hold of the partition.
    fileprivate mutating func read(
        _ part: SlotPart, at cursor: ScanCursor, in partition: borrowing StorePartition,
        _ body: (ScannedKey) -> Void
    ) {
        let table = partition.contents.tables[partition.layout.tableIndex(of: cursor.slot)]
        var next: UInt32 = 0
        var fingerprint: UInt64 = 0
        if table.count > 0 {
            fingerprint = partition.fingerprint(opening: part.opening)
            var start = cursor.fingerprint == fingerprint ? cursor.position : 0
            if Mutant.scanKeepsPosition.isPlanted { start = cursor.position }
            var room = Self.holdLimit
            next = table.list(from: start, until: { room <= 0 || budget.isSpent }) { entry in
                // A long name takes long to match and to copy.
                room -= 1 + entry.key.count / 256
                budget.visits -= 1 + entry.key.count / 1_024
                let stepsBefore = matcher.stepsTaken
                let isAdmitted = filter.admits(entry, by: &matcher)
                budget.steps -= matcher.stepsTaken - stepsBefore
                guard isAdmitted, !partition.isExpired(entry, now: time) else { return }
                budget.keys -= 1
                budget.bytes -= entry.key.count
                let expiry = partition.contents.expiries.when(entry)
                body(ScannedKey(entry: entry, expiry: expiry, now: time))
            }
        }
        if Mutant.scanSkipsTarget.isPlanted, next == 0 { return endSlot() }
        switch (part, next) {
        case (.source(let opening), 0): self.cursor = ScanCursor(cursor.slot, opening: opening)
        case (_, 0): endSlot()
        case (.target(let opening), _):
            self.cursor = ScanCursor(
                cursor.slot, opening: opening, fingerprint: fingerprint, position: next)
        case (.whole, _), (.source, _):
            self.cursor = ScanCursor(cursor.slot, fingerprint: fingerprint, position: next)
        }
    }

    fileprivate var isPatternTooSlow: Bool { matcher.isExhausted }
}

/// The keys of a slot that a store has.
private enum SlotPart {
    case whole
    case source(Revision)
    case target(Revision)

    var opening: Revision {
        switch self {
        case .whole: 0
        case .source(let opening), .target(let opening): opening
        }
    }
}

extension StorePartition {
    /// See ``EmbeddedKeyspace/advance(_:opening:_:)``.
    fileprivate func advance(
        _ scan: inout KeyScan, at cursor: ScanCursor, opening: Revision?,
        _ body: (ScannedKey) -> Void
    ) -> ScanStop? {
        let rules = openSlots[cursor.slot]
        // The data thread or the caller is about to hear of another entry.
        guard role.isOfPrimary, keeping.isServed(layout.tableIndex(of: cursor.slot)),
            rules?.opening == opening, keeping.topology?.owned.number ?? 0 <= scan.topologyNumber
        else { return .wait }
        var part = SlotPart.whole
        if let rules {
            let wait: ScanStop = rules.isStalled ? .stalled : .wait
            let isAtTarget = cursor.opening == rules.opening
            switch rules.mode {
            case .drained, .returned: break
            // No key has left yet, unless a former primary has sent it.
            case .opening: if rules.pinsAll { return wait }
            case .returning: return wait
            case .migrating where isAtTarget: return .atTarget
            case .migrating:
                // A failover can undo the removal of a pinned key, and discard the target's copy.
                guard hasAll(rules.pinned, in: cursor.slot) else { return wait }
                part = .source(rules.opening)
            case .importing where isAtTarget: part = .target(rules.opening)
            case .importing, .frozen: return .elsewhere
            }
        }
        scan.read(part, at: cursor, in: self, body)
        return scan.isPatternTooSlow ? .patternTooSlow : nil
    }

    private func hasAll(_ keys: Set<[UInt8]>, in slot: HashSlot) -> Bool {
        keys.allSatisfy { key in key.withUnsafeBytes { storedEntry(of: $0, in: slot) != nil } }
    }

    /// It depends on the hash seed, and does not reveal it.
    func fingerprint(opening: Revision) -> UInt64 {
        withUnsafeBytes(of: opening) { own in
            withUnsafeBytes(of: ~opening) { UInt64(hash(of: own)) << 32 | UInt64(hash(of: $0)) }
        }
    }
}

extension EmbeddedKeyspace {
    /// Shows some keys at the cursor under one short hold, and moves the cursor behind them. No key
    /// and no access time changes. The caller has checked that this node serves the slot.
    ///
    /// - Parameter opening: ``OpenSlot/opening`` in the caller's routing; nil for a closed slot.
    /// - Returns: Nil if the cursor has moved, and the scan may go on.
    package func advance(
        _ scan: inout KeyScan, opening: Revision?, _ body: (ScannedKey) -> Void
    ) -> ScanStop? {
        guard let cursor = scan.cursor else { return .end }
        guard !scan.budget.isSpent else { return .pageFull }
        return withPartition(of: cursor.slot) {
            $0.advance(&scan, at: cursor, opening: opening, body)
        }
    }
}
