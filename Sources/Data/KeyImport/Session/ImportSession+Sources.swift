// The side of a copy that reads feeds and values from the sources.

import EmberCluster
package import RDBFormat

extension ImportSession {
    /// A source sends something every second until its snapshot is complete.
    private static let snapshotTimeout = Duration.seconds(120)
    /// A source without a connection may be restarting or failing over.
    private static let reconnectTimeout = Duration.seconds(600)
    /// The owner takes the libraries several times a second. This is enough for 64 full sources.
    private static let libraryByteLimit = 64 * FunctionTable.byteLimit
    /// An export with so many changed keys stops asking for more. If the backlog has moved on by
    /// the time it asks again, it compares the shard.
    private static let namedKeyLimit = 1_000_000

    // MARK: Connections

    /// Values are read only while the feed runs, so that both come from the same process.
    func openSourceLinks() {
        for number in sources.indices where !sources[number].isRetired {
            let address = sources[number].address
            if sources[number].lostAt == nil,
                let link = sources[number].streamLink.open(at: time.instant)
            {
                actions.append(address.map { .open(link, $0) } ?? .openFile(link))
            }
            if let address, sources[number].feed.isLive,
                let link = sources[number].valuesLink.open(at: time.instant)
            {
                actions.append(.open(link, address))
            }
        }
    }

    /// The feed of a source has broken. It continues on a new connection, unless its snapshot was
    /// incomplete.
    func interrupt(_ number: Int, _ reason: String) {
        guard sources[number].feed.hasCopied else {
            return end(.anew("the source closed the connection during the full sync: \(reason)"))
        }
        for name in disconnect(number) { reread(name) }
    }

    /// - Returns: The keys to read again.
    func disconnect(_ number: Int) -> [KeyName] {
        let links = [
            sources[number].streamLink.abandon(at: time.instant),
            sources[number].valuesLink.abandon(at: time.instant),
        ]
        for case let link? in links { actions.append(.close(link)) }
        sources[number].feed.disconnect()
        sources[number].mark = nil
        // A source that has restarted holds nobody back, so its feed has another end.
        endDrain()
        return sources[number].values.takeUnconfirmed()
    }

    func sendHeartbeat(to number: Int) {
        let source = sources[number]
        if let feed = source.feed as? BacklogFeed, source.values.backlog >= Self.namedKeyLimit {
            return send(source.streamLink.link, feed.probe(at: time.instant))
        }
        send(source.streamLink.link, source.feed.heartbeat(at: time.instant))
    }

    func checkSilence() {
        for source in sources where !source.isRetired && !source.feed.isLive {
            // An export waits for as long as a shard of this cluster is down.
            guard let address = source.address, export == nil else { continue }
            let silence = source.heardAt.duration(to: time.instant)
            if source.feed.hasCopied, silence > Self.reconnectTimeout {
                end(.failed(.notReached(address, "no response for ten minutes")))
            } else if !source.feed.hasCopied, source.isReading, silence > Self.snapshotTimeout {
                end(.anew("the source \(address) has stopped sending its snapshot"))
            }
        }
    }

    /// Names a source that has no primary, or that was copied and has no connection now; nil if
    /// there is none.
    var silence: String? {
        if let missingPrimary { return missingPrimary }
        for source in sources where source.feed.hasCopied && !source.feed.isLive {
            let isNew =
                source.syncedAt == nil && source.heardAt.duration(to: time.instant) < .seconds(2)
            if let address = source.address, !source.isRetired, !isNew {
                return "the source \(address) is not responding"
            }
        }
        return nil
    }

    // MARK: Reading

    func read(_ number: Int) throws(ImportError) {
        do throws(ImportError) {
            try readValues(of: number)
            try readFeed(of: number)
        } catch {
            guard error == .historyLost || error.mayPass else { throw error }
            // The next reports show whether another node has the history.
            if error == .historyLost { sources[number].lostAt = time.instant }
            interrupt(number, "\(error)")
        }
    }

    private func readFeed(of number: Int) throws(ImportError) {
        let feed = sources[number].feed
        while feed.isLive ? !holdsCommands(of: number) : feed.hasCopied || !isFull, !hasEnded,
            let event = try feed.next(at: time.instant, isLarge: { largeKeys.contains($0) })
        {
            try take(event, of: number)
        }
        if let offset = sources[number].stream?.position?.offset {
            sources[number].syncedAt = sources[number].syncedAt ?? time.instant
            if let mark = sources[number].mark, mark.offset <= offset {
                sources[number].values.confirm(before: mark.time)
                sources[number].mark = nil
            }
        }
        let isReading = feed.hasCopied || !isFull
        if isReading != sources[number].isReading {
            sources[number].isReading = isReading
            sources[number].heardAt = time.instant
            actions.append(.read(sources[number].streamLink.link, isReading))
        }
    }

    private func take(_ event: FeedEvent, of number: Int) throws(ImportError) {
        switch event {
        case .ask(let bytes): send(sources[number].streamLink.link, bytes)
        case .key(let key):
            countCopied(key.fullName)
            guard takesFromUpload(key) else { return }
            guard isCurrent(inSnapshot: key.name, of: number) else { return reread(key.fullName) }
            if let offset = sources[number].stream?.position?.offset {
                largeKeys.note(key, of: number, within: offset...offset, readAt: nil)
            }
            write(key)
        case .leftOut(let thing): try leaveOut(thing)
        case .libraries(let command): try keep(command, of: number)
        case .keyCount(let count):
            guard upload == nil else { return }
            progress.totalKeyCount = min(
                (progress.totalKeyCount ?? 0) + count, RDBStream.keyCountLimit)
        case .copied:
            if let announced = upload?.request.keyCount, progress.copiedKeyCount != announced {
                throw .wrongKeyCount(progress.copiedKeyCount, announced: announced)
            }
            if let bytes = sources[number].stream?.acknowledgement {
                send(sources[number].streamLink.link, bytes)
            }
        case .changed(let names): for name in names { reread(name, namedBy: number) }
        case .command(let words, let names): forward(words, on: names, of: number)
        case .changedStreams: rereadStreams(of: number)
        case .changedAll(let reason): end(.anew(reason))
        case .replaced(let databases, let areEmpty):
            recheck(databases, areEmpty: areEmpty, at: number)
        case .trimmed(let slots): recheck(slots, mayMissDeletions: !followsEveryNode)
        case .emptied(let slots):
            // A shard of this cluster also empties the slots that it has given away.
            recheck(
                export == nil ? slots : slots.intersection(self.slots(of: number)),
                mayMissDeletions: true)
        case .appeared(let database):
            try requireOneDatabase(at: number)
            sources[number].values.scan(database)
        case .began: try beginFeed(of: number)
        case .caughtUp(let instant):
            sources[number].values.confirm(before: instant)
            drainState.catchUp?.namedUntil[number] = instant
        case .hasMore: sendHeartbeat(to: number)
        }
    }

    /// A feed without a snapshot names changes from now on, so scans must name the other keys.
    private func beginFeed(of number: Int) throws(ImportError) {
        try requireOneDatabase(at: number)
        for database in missingDatabases { sources[number].values.scan(database) }
        guard sources[number].syncedAt == nil else {
            return recheck(slots(of: number), mayMissDeletions: true)
        }
        sources[number].syncedAt = time.instant
        listSource(number, slots(of: number))
    }

    private func requireOneDatabase(at number: Int) throws(ImportError) {
        if merges, databases(of: number).count > 1 { throw .ambiguousDatabases }
    }

    private func readValues(of number: Int) throws(ImportError) {
        while let answer = try sources[number].values.next(at: time) {
            switch answer {
            case .key(let key, let isAsking, let sentAt, let offsets):
                let slot = sourceSlots[keySlot(key.name).index]
                // Otherwise a newer value of another node may have been written already.
                guard slot.changedAt < sentAt, number == (isAsking ? slot.importer : slot.owner),
                    !isReplaced(key.database, since: sentAt)
                else {
                    reread(key.fullName)
                    continue
                }
                if feedKind == .tracking { noteStream(key, sentAt: sentAt) }
                write(try storedPart(of: key), of: number, within: offsets, sentAt: sentAt)
            case .missing(let name), .changed(let name): reread(name)
            case .ask(let name):
                let slot = name.sourceSlot
                if let importer = sourceSlots[slot.index].importer {
                    sources[importer].values.add(name, isAsking: true)
                } else {
                    postpone(name, "the source is migrating slot \(slot)")
                }
            case .later(let name, let reason): postpone(name, reason)
            case .names(let names): for name in names { reread(KeyName(name, in: firstDatabase)) }
            case .scanned(let names):
                try requireDatabase(of: names.first)
                if progress.phase == .copying, feedKind != .replication {
                    names.forEach(countCopied)
                }
                for name in names { reread(name) }
            }
        }
    }

    private func rereadStreams(of number: Int) {
        drainState.streamsChangedAt = time.instant
        for name in drainState.streams.sorted() {
            let slot = sourceSlots[name.sourceSlot.index]
            if slot.owner == number || slot.importer == number { reread(name) }
        }
    }

    private func noteStream(_ key: ImportedKey, sentAt: Instant) {
        if key.isStream {
            // A drain has not read this stream again, and the value may be older than the drain.
            let isNew = drainState.streams.insert(key.fullName).inserted
            if isNew, sentAt <= drainState.streamsChangedAt { reread(key.fullName) }
        } else if !drainState.streams.isEmpty {
            drainState.streams.remove(key.fullName)
        }
    }

    /// The key without what this cluster does not store.
    private func storedPart(of key: ImportedKey) throws(ImportError) -> ImportedKey {
        let bare = key.withoutMetadata
        if bare != nil { try leaveOut(LeftOut(.moduleData)) }
        guard let thing = (bare ?? key).leftOut else { return bare ?? key }
        try leaveOut(thing)
        // The cluster may have an older value that it could store.
        return key.fullName.removed
    }

    /// - Throws: Unless the import may leave things out.
    package func leaveOut(_ thing: LeftOut) throws(ImportError) {
        let takesDatabases = databaseCount != nil && topology?.isCluster != true
        guard isPartial else {
            throw ImportError(leavingOut: thing, takesDatabases: takesDatabases)
        }
        progress.leftOut.note(thing)
    }

    private func keep(_ command: LibraryCommand, of source: Int) throws(ImportError) {
        libraryChanges.commands.append((command, source))
        libraryChanges.byteCount += command.byteCount
        guard libraryChanges.byteCount <= Self.libraryByteLimit else {
            throw .interrupted(
                """
                the function libraries on the source change faster than this cluster can import \
                them
                """)
        }
    }

    /// Deletes the function libraries that only this source has reported.
    func forgetLibraries(of source: Int) {
        if export == nil {
            libraryChanges.commands.append((.load([], deletingOthers: true), source))
        }
    }

    /// Returns the changes of function libraries since the last call, in their order. The owner
    /// commits them, also after ``ImportEnd/finished``.
    package func takeLibraryCommands() -> [(command: LibraryCommand, source: Int)] {
        defer {
            libraryChanges.commands = []
            libraryChanges.byteCount = 0
        }
        return libraryChanges.commands
    }

    /// Reads the key from the owner of its slot.
    ///
    /// - Parameter source: Counts as the owner of a slot that no node claims.
    func reread(_ name: KeyName, namedBy source: Int? = nil) {
        largeKeys.forgetCopy(of: name)
        let slot = name.sourceSlot
        if sourceSlots[slot.index].owner == nil { sourceSlots[slot.index].owner = source }
        guard let owner = sourceSlots[slot.index].owner else {
            return postpone(name, "no node of the source owns slot \(slot)")
        }
        guard !holdsBack(name) else { return }
        // The first copy must not wait for minutes behind the keys that the target has already.
        if largeKeys.contains(name), firstCopy.awaited.contains(name) {
            largeKeys.exemptFromBudget(name)
        }
        if !largeKeys.defers(name, at: readTime) { sources[owner].values.add(name) }
    }

    private func postpone(_ name: KeyName, _ reason: String) {
        progress.trouble = reason
        postponed.append(name)
    }

    func retryPostponed() {
        for name in exchange(&postponed, with: []) { reread(name) }
    }

    func sendReads() {
        for number in sources.indices where sources[number].valuesLink.isOpen && !isFull {
            let requests = sources[number].values.takeRequests(
                at: time.instant, isLarge: { feedKind == .replication && largeKeys.contains($0) })
            send(sources[number].valuesLink.link, requests)
        }
    }
}
