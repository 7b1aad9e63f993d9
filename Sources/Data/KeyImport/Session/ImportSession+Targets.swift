// The side of a copy that writes to the primaries of the target.

import EmberCluster
import RDBFormat

extension ImportSession {
    /// Bytes of keys that are read but not taken. Lower: primaries wait for this node.
    /// Higher: more memory here.
    private static let pendingByteLimit = 8 << 20
    private static let returnedKeyLimit = 10_000

    /// Slots of this cluster have moved, or one of its shards has another primary. The next input
    /// returns the actions.
    package func follow(_ routes: ImportRoutes) {
        if export == nil { route(to: routes) } else { followShards(routes) }
    }

    /// Writes under way are answered first. Otherwise an old value could arrive after a new one
    /// that took the other way.
    func route(to routes: ImportRoutes) {
        newRoutes = routes
        targetCredentials = routes.credentials
        databaseCount = routes.databaseCount
        rechecks.listsSlots = routes.listsSlots
        for source in sources { source.feed.databaseCount = copiedDatabaseCount }
        if exchange(&rechecks.listsAllAtStart, with: false) { listTarget(.all, isWhole: true) }
        adoptRoutes()
    }

    func adoptRoutes() {
        guard let routes = newRoutes else { return }
        for number in targets.indices {
            // A former primary executes no more writes, and one that hangs never answers them.
            if !routes.nodes.contains(where: { $0.id == targets[number].node.id }),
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
            if let position = targets.firstIndex(where: { $0.node.id == node.id }) {
                targets[position].node = node
                return position
            }
            let link = LinkState(.target(targets.count))
            let writer = KeyWriter(
                keepsExisting: upload?.request.keepsExisting == true, foreign: export?.target)
            targets.append(Target(node: node, writer: writer, link: link))
            return targets.count - 1
        }
        let former = exchange(&owners, with: routes.owners.map { $0.map { positions[$0] } })
        if former != owners { rechecks.targetScans.restart() }
        if export == nil {
            drainState.confirmations = positions.map { Confirmation(position: $0) }
        } else {
            export?.targetsWithoutLibraries = Set(positions)
        }
    }

    /// Whether to read no more values for now.
    var isFull: Bool {
        newRoutes != nil || awaitsTarget || writes.returned.count > Self.returnedKeyLimit
            || queuedByteCount > Self.pendingByteLimit
    }

    /// The bytes of keys that are read but not taken. One value of a server that is being written
    /// in pieces does not count, or no other change would be read until it has arrived.
    private var queuedByteCount: Int {
        var all = writes.returnedByteCount
        var staged = 0
        // This runs for each key of a snapshot, and a loop over the elements would copy each one.
        for number in targets.indices {
            all += targets[number].writer.pendingByteCount
            staged = max(staged, targets[number].writer.stagedByteCount)
        }
        return isOfFiles ? all : all - staged
    }

    func openTargetLinks() {
        for number in targets.indices where owners.contains(number) {
            if let link = targets[number].link.open(at: time.instant) {
                actions.append(.open(link, targets[number].node.address))
            }
        }
    }

    func write(_ key: ImportedKey) {
        if !writes.awaitsTargets {
            writes.awaitsTargets = true
            writes.lastTaken = time.instant
        }
        guard let target = target(of: key.slot) else { return retryLater(key) }
        drainState.catchUp?.writing.insert(key.fullName)
        targets[target].writer.write(key)
    }

    /// Nil while the slot has no owner, or the routes change.
    func target(of slot: HashSlot) -> Int? {
        guard newRoutes == nil else { return nil }
        if owners[slot.index] == nil {
            progress.trouble = "slot \(slot) has no owner in the target; assign it to continue"
        }
        return owners[slot.index]
    }

    func take(_ answer: KeyWriter.Answer, of number: Int) {
        switch answer {
        case .taken(let name): noteTaken(name, isValue: true)
        case .advanced: writes.lastTaken = time.instant
        case .forwarded(let command, let isConfirmed):
            if isConfirmed { noteTaken(command.keys[0].name, isValue: false) }
            check(command, isConfirmed: isConfirmed)
        case .returned(let key, let reason):
            progress.trouble = "\(targets[number].node.name): \(reason)"
            export?.refusedAt = time.instant
            retryLater(key)
        case .listed(_, let names?):
            rechecks.noteListing(nameCount: names.count)
            for name in names { probe(KeyName(name)) }
        case .listed(let slot, nil): rechecks.refusedSlots.insert(slot)
        case .scanned(let reply): take(scanned: reply)
        case .unselected(let reason):
            progress.trouble = "\(targets[number].node.name): \(reason)"
            if let link = targets[number].link.abandon(at: time.instant) {
                actions.append(.close(link))
            }
            for answer in targets[number].writer.reset(reason) { take(answer, of: number) }
        case .confirmed(let keyCount): noteConfirmation(of: number, keyCount: keyCount)
        case .unconfirmed(let reason):
            drainState.trouble = "\(targets[number].node.name): \(reason)"
            noteConfirmation(of: number, keyCount: nil)
        case .found(let found, let expected): take(found, expected: expected)
        case .libraries(let refusal?):
            progress.trouble = "\(targets[number].node.name): \(refusal)"
            if owners.contains(number) { export?.targetsWithoutLibraries.insert(number) }
        case .libraries(nil): break
        }
    }

    private func noteTaken(_ name: KeyName, isValue: Bool) {
        countTaken(name, isValue: isValue)
        writes.lastTaken = time.instant
        writes.awaitsTargets = !writes.returned.isEmpty || !targets.allSatisfy(\.writer.isIdle)
    }

    /// The target may still execute a write that has no answer. Only a new connection fences it.
    func retryLater(_ key: ImportedKey) {
        repeatDrain()
        largeKeys.forgetCopy(of: key.fullName)
        endWriting(key.fullName)
        writes.returned.append(key)
        writes.returnedByteCount += key.byteCount
    }

    /// The value that was not taken may be outdated by now, so servers are asked for it again.
    func retryReturned() {
        let keys = writes.returned
        writes.returned = []
        writes.returnedByteCount = 0
        for key in keys {
            if isOfFiles { write(key) } else { reread(key.fullName) }
        }
        rechecks.retryRefused()
    }

    func sendWrites() throws(ImportError) {
        sendListings()
        guard time.instant < writes.deadline else { return }
        for number in targets.indices where targets[number].link.isOpen {
            send(targets[number].link.link, try targets[number].writer.takeRequests())
        }
    }
}
