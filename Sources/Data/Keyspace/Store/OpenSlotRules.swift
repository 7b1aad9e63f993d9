// Which commands a primary executes in an open slot (see "Migration" in SlotMigration/DESIGN.md;
// Redis Cluster specification, "ASK redirection"). The rules lie in the partition, so one lock
// covers the check and the command.
//
// Writer: the data thread. Readers: the threads of clients.

@_spi(Mutants) package import EmberCluster

/// The present rules of one open slot on this node.
package struct OpenSlotRules: Sendable {
    package enum Mode: Hashable, Sendable {
        /// Source. The target has not confirmed the opening, so no client is sent there.
        case opening
        /// Source. Clients ask the target for keys that are not here.
        case migrating
        /// Source. A key that is not here is fetched from the target first.
        case returning
        /// Source. The target has no key left.
        case returned
        /// Target. It serves after `ASKING`.
        case importing
        /// Target. The source has no key left, and may already send clients here by `MOVED`.
        case drained
        /// Target. The source fetches the keys, so nothing is served.
        case frozen
    }

    /// Maximum number of keys that are asked for at a time. Other clients ask again.
    private static let wantedLimit = 256

    /// ``OpenSlot/opening``.
    package let opening: Revision
    package var mode: Mode
    /// Keys that may be on both sides, or whose removal is not safe yet. Clients read them while
    /// they are at the source. All other commands for them wait there.
    ///
    /// At the target, transactions on several keys wait for them. The source may have answered
    /// `ASK` for the first key of a transaction, without having seen the others.
    package var pinned: Set<[UInt8]> = []
    /// Whether every key counts as pinned. A new primary does not know what the last one has sent.
    package var pinsAll = false
    /// Whether commands are refused that would have to wait.
    package var isStalled = false
    /// When the target has first found its present pins.
    package var pinnedSince: Instant?
    /// Keys that clients wait for while the slot returns.
    package var wanted: [[UInt8]] = []
    /// Keys that the target has been asked for, so that this node decides about them.
    package var fetched: Set<[UInt8]> = []

    package init(opening: Revision, mode: Mode) {
        self.opening = opening
        self.mode = mode
    }

    private func isPinned(_ key: [UInt8]) -> Bool { pinsAll || pinned.contains(key) }

    /// - Parameter missing: The keys of the request that are not here.
    fileprivate mutating func verdict(
        on request: OpenSlotRequest, missing: [[UInt8]]
    ) -> OpenSlotVerdict {
        switch mode {
        case .frozen: return .moved
        case .drained: return .serve
        case .importing:
            let keys = request.presence(missing: missing)
            let verdict = OpenSlotVerdict.atTarget(keys, isAsking: request.isAsking)
            guard verdict == .serve, request.isTransaction, keys.present > 1,
                request.keys.contains(where: isPinned)
            else { return verdict }
            return isStalled ? .stalled : .wait
        case .opening, .migrating, .returning, .returned:
            let verdict = sourceVerdict(on: request, missing: missing)
            return verdict == .wait && isStalled ? .stalled : verdict
        }
    }

    private mutating func sourceVerdict(
        on request: OpenSlotRequest, missing: [[UInt8]]
    ) -> OpenSlotVerdict {
        var touched = request.isWrite ? request.keys : missing
        if Mutant.pinnedKeyWritten.isPlanted { touched = missing }
        if touched.contains(where: isPinned) { return .wait }
        if mode == .migrating { return .atSource(request.presence(missing: missing)) }
        if missing.isEmpty || mode == .returned { return .serve }
        guard mode == .returning else { return .wait }
        let unknown = missing.filter { !fetched.contains($0) }
        if Mutant.returnServesAbsentKeys.isPlanted { return .serve }
        for key in unknown where wanted.count < Self.wantedLimit && !wanted.contains(key) {
            wanted.append(key)
        }
        return unknown.isEmpty ? .serve : .wait
    }
}

/// A command, or all commands of a transaction, for keys of one open slot.
package struct OpenSlotRequest {
    package let slot: HashSlot
    package let keys: [[UInt8]]
    package let isWrite: Bool
    /// Whether `ASKING` came before it.
    package let isAsking: Bool
    /// Whether the keys are those of all commands between `MULTI` and `EXEC`.
    package var isTransaction = false
    /// Whether a script uses these keys beside those that it was admitted for. They must be here.
    package var isUndeclared = false

    package init(_ slot: HashSlot, keys: [[UInt8]], isWrite: Bool, isAsking: Bool) {
        self.slot = slot
        self.keys = keys
        self.isWrite = isWrite
        self.isAsking = isAsking
    }

    /// A script that reaches for undeclared keys is already running here. It cannot be redirected,
    /// just like a command that has one more key on this node.
    fileprivate func presence(missing: [[UInt8]]) -> KeyPresence {
        func distinctCount(_ names: [[UInt8]]) -> Int {
            names.count > 1 ? Set(names).count : names.count
        }
        let total = distinctCount(keys) + (isUndeclared ? 1 : 0)
        let missingCount = distinctCount(missing)
        return KeyPresence(present: total - missingCount, missing: missingCount)
    }
}

extension KeyspaceUnit {
    /// Judges a request. The verdict holds until the unit ends.
    ///
    /// - Parameters:
    ///   - opening: ``OpenSlot/opening`` in the caller's routing.
    ///   - now: In Unix milliseconds.
    package func verdict(
        on request: OpenSlotRequest, opening: Revision, now: Int64
    ) -> OpenSlotVerdict {
        let missing = missingKeys(of: request, now: now)
        return keyspace.withPartition(of: request.slot) {
            // The data thread or the caller is about to hear of another entry.
            guard $0.openSlots[request.slot]?.opening == opening else { return .wait }
            return $0.openSlots[request.slot]?.verdict(on: request, missing: missing) ?? .wait
        }
    }

    /// The keys of the request that are not here. A primary removes those that have expired.
    package func missingKeys(of request: OpenSlotRequest, now: Int64) -> [[UInt8]] {
        request.keys.filter { !keyspace.contains($0, in: request.slot, now: now) }
    }
}

extension EmbeddedKeyspace {
    /// - Parameter rules: Nil when the slot is closed, or this node is no primary any more.
    package func setRules(_ rules: OpenSlotRules?, of slot: HashSlot) {
        withPartition(of: slot) {
            // Keys of an open slot are also written on its other side.
            if $0.openSlots[slot]?.opening != rules?.opening { $0.trackLoss(of: slot) }
            $0.openSlots[slot] = rules
        }
    }

    /// Does nothing for a slot without rules.
    package func updateRules(of slot: HashSlot, _ change: (inout OpenSlotRules) -> Void) {
        withPartition(of: slot) { partition in
            guard var rules = partition.openSlots.removeValue(forKey: slot) else { return }
            change(&rules)
            partition.openSlots[slot] = rules
        }
    }

    /// Whether this store is a primary's, and has the valid keys of the slot.
    package func leads(_ slot: HashSlot) -> Bool {
        withPartition(of: slot) {
            $0.role == .primary && $0.keeping.isServed($0.layout.tableIndex(of: slot))
        }
    }
}
