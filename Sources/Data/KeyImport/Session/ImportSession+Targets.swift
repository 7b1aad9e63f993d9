// The side of an import that writes to the primaries of this cluster.

import EmberCluster
import RDBFormat

extension ImportSession {
    /// Bytes of keys that are read but not taken. Lower: primaries wait for this node.
    /// Higher: more memory here.
    private static let pendingByteLimit = 8 << 20
    private static let returnedKeyLimit = 10_000
    /// Slots that a primary lists at a time.
    private static let listingLimit = 8

    /// The slots have moved, or a shard has another primary.
    ///
    /// Writes under way are answered first. Otherwise an old value could arrive after a new one
    /// that took the other way. The next input returns the actions.
    package func follow(_ routes: ImportRoutes) {
        newRoutes = routes
        targetCredentials = routes.credentials
        databases.count = routes.databaseCount
        for source in sources { source.stream.databaseCount = importedDatabaseCount }
        adoptRoutes()
    }

    func adoptRoutes() {
        guard let routes = newRoutes else { return }
        for number in targets.indices {
            // A former primary executes no more writes, and one that hangs never answers them.
            if !routes.nodes.contains(where: { $0.id == targets[number].node }),
                let link = targets[number].link.abandon(at: time.instant)
            {
                actions.append(.close(link))
            }
            guard !targets[number].link.isOpen else { continue }
            for answer in targets[number].writer.reset("no connection") { take(answer, of: number) }
        }
        guard targets.allSatisfy(\.writer.isIdle) else { return }
        newRoutes = nil
        let positions = routes.nodes.map { node in
            if let position = targets.firstIndex(where: { $0.node == node.id }) {
                targets[position].address = node.address
                return position
            }
            let link = LinkState(.target(targets.count))
            let writer = KeyWriter(
                to: node.id, keepsExisting: upload?.request.keepsExisting == true)
            targets.append(Target(node: node.id, address: node.address, writer: writer, link: link))
            return targets.count - 1
        }
        let former = exchange(&owners, with: routes.owners.map { $0.map { positions[$0] } })
        if former != owners { databases.targetScans.restart() }
        upload?.targets = zip(positions, routes.replicaCounts).map {
            UploadState.Target(position: $0, replicaCount: $1)
        }
    }

    /// Whether to read no more values for now.
    var isFull: Bool {
        newRoutes != nil || returned.count > Self.returnedKeyLimit
            || targets.reduce(returnedByteCount) { $0 + $1.writer.pendingByteCount }
                > Self.pendingByteLimit
    }

    func openTargetLinks() {
        for number in targets.indices where owners.contains(number) {
            if let link = targets[number].link.open(at: time.instant) {
                actions.append(.open(link, targets[number].address))
            }
        }
    }

    func write(_ key: ImportedKey) {
        if !awaitsTargets {
            awaitsTargets = true
            lastTaken = time.instant
        }
        guard let target = target(of: key.slot) else { return retryLater(key) }
        targets[target].writer.write(key)
    }

    /// Nil while the slot has no owner, or the routes change.
    func target(of slot: HashSlot) -> Int? {
        guard newRoutes == nil else { return nil }
        if owners[slot.index] == nil {
            progress.trouble = "slot \(slot) has no owner; assign it to continue the import"
        }
        return owners[slot.index]
    }

    func take(_ answer: KeyWriter.Answer, of number: Int) {
        switch answer {
        case .taken:
            progress.keyCount += 1
            lastTaken = time.instant
            awaitsTargets = !returned.isEmpty || !targets.allSatisfy(\.writer.isIdle)
        case .advanced: lastTaken = time.instant
        case .forwarded(let command, let isConfirmed):
            if isConfirmed { take(.taken, of: number) }
            check(command, isConfirmed: isConfirmed)
        case .returned(let key, let reason):
            progress.trouble = "node \(targets[number].node.short): \(reason)"
            retryLater(key)
        case .listed(_, let names?): for name in names { reread(KeyName(name)) }
        case .listed(let slot, nil): refusedListings.insert(slot)
        case .scanned(let reply): take(scanned: reply)
        case .unselected(let reason):
            progress.trouble = "node \(targets[number].node.short): \(reason)"
            if let link = targets[number].link.abandon(at: time.instant) {
                actions.append(.close(link))
            }
            for answer in targets[number].writer.reset(reason) { take(answer, of: number) }
        case .confirmed(let keyCount): upload?.confirm(number, keyCount: keyCount)
        case .unconfirmed(let reason):
            upload?.blocker = "node \(targets[number].node.short): \(reason)"
        }
    }

    private func retryLater(_ key: ImportedKey) {
        largeKeys.forgetCopy(of: key.fullName)
        returned.append(key)
        returnedByteCount += key.byteCount
    }

    /// The value that was not taken may be outdated by now, so servers are asked for it again.
    func retryReturned() {
        let keys = returned
        returned = []
        returnedByteCount = 0
        for key in keys {
            if topology == nil { write(key) } else { reread(key.fullName) }
        }
        unlisted = unlisted.union(refusedListings)
        refusedListings = SlotSet()
        databases.isScanRefused = false
    }

    /// A listing follows the earlier writes to its slot on the same connection, so it shows them.
    func sendWrites() throws(ImportError) {
        while targets.allSatisfy({ $0.writer.listingCount < Self.listingLimit }),
            let slot = unlisted.removeFirst()
        {
            if let target = target(of: slot) {
                targets[target].writer.list(slot)
            } else {
                refusedListings.insert(slot)
            }
        }
        scanTarget()
        guard time.instant < writeDeadline else { return }
        for number in targets.indices where targets[number].link.isOpen {
            send(targets[number].link.link, try targets[number].writer.takeRequests())
        }
    }
}
