// The side of an import that reads streams and values from the sources.

import EmberCluster
package import RDBFormat

extension ImportSession {
    /// A source sends something every second until its snapshot is complete.
    private static let snapshotTimeout = Duration.seconds(120)
    /// A source without a connection may be restarting or failing over.
    private static let reconnectTimeout = Duration.seconds(600)
    /// The owner takes the libraries several times a second. This is enough for 64 full sources.
    private static let libraryByteLimit = 64 * FunctionTable.byteLimit

    // MARK: Connections

    /// Values are read only while the stream runs, so that both come from the same process.
    func openSourceLinks() {
        for number in sources.indices where !sources[number].isRetired {
            let address = sources[number].address
            if sources[number].lostAt == nil,
                let link = sources[number].streamLink.open(at: time.instant)
            {
                actions.append(address.map { .open(link, $0) } ?? .openFile(link))
            }
            if let address, sources[number].stream.isLive,
                let link = sources[number].valuesLink.open(at: time.instant)
            {
                actions.append(.open(link, address))
            }
        }
    }

    /// The stream of a source has broken. It goes on by `PSYNC` if its snapshot was complete.
    func interrupt(_ number: Int, _ reason: String) {
        guard sources[number].stream.hasCopied else {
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
        sources[number].stream.disconnect()
        sources[number].mark = nil
        // A source that has restarted holds nobody back, so its stream has another end.
        if progress.phase == .cuttingOver { _ = goOn() }
        return sources[number].values.takeUnconfirmed()
    }

    func acknowledge() {
        for source in sources {
            if let bytes = source.stream.acknowledgement { send(source.streamLink.link, bytes) }
        }
    }

    func checkSilence() {
        for source in sources where !source.isRetired && !source.stream.isLive {
            guard let address = source.address else { continue }
            let silence = source.heardAt.duration(to: time.instant)
            if source.stream.hasCopied, silence > Self.reconnectTimeout {
                end(.failed(.notReached(address, "no response for ten minutes")))
            } else if !source.stream.hasCopied, source.isReading, silence > Self.snapshotTimeout {
                end(.anew("the source \(address) has stopped sending its snapshot"))
            }
        }
    }

    /// Names a source that was copied and has no connection now; nil if there is none.
    var silence: String? {
        for source in sources where source.stream.hasCopied && !source.stream.isLive {
            if let address = source.address, !source.isRetired {
                return "the source \(address) is not responding"
            }
        }
        return nil
    }

    // MARK: Reading

    func read(_ number: Int) throws(ImportError) {
        do throws(ImportError) {
            try readValues(of: number)
            try readStream(of: number)
        } catch {
            guard error == .historyLost || error.mayPass else { throw error }
            // The next reports show whether another node has the history.
            if error == .historyLost { sources[number].lostAt = time.instant }
            interrupt(number, "\(error)")
        }
    }

    private func readStream(of number: Int) throws(ImportError) {
        let stream = sources[number].stream
        while stream.isLive ? !holdsCommands(of: number) : stream.hasCopied || !isFull, !hasEnded,
            let event = try stream.next(isLarge: { largeKeys.contains($0) })
        {
            try take(event, of: number)
        }
        if let offset = stream.position?.offset {
            sources[number].syncedAt = sources[number].syncedAt ?? time.instant
            if let mark = sources[number].mark, mark.offset <= offset {
                sources[number].values.confirm(before: mark.time)
                sources[number].mark = nil
            }
        }
        let isReading = stream.hasCopied || !isFull
        if isReading != sources[number].isReading {
            sources[number].isReading = isReading
            sources[number].heardAt = time.instant
            actions.append(.read(sources[number].streamLink.link, isReading))
        }
    }

    private func take(_ event: SourceStream.Event, of number: Int) throws(ImportError) {
        switch event {
        case .ask(let bytes): send(sources[number].streamLink.link, bytes)
        case .key(let key):
            if progress.copiedKeyCount == 0 { firstKeyAt = time.instant }
            progress.copiedKeyCount += 1
            progress.copyTime = firstKeyAt.duration(to: time.instant)
            guard takesFromUpload(key) else { return }
            guard isCurrent(inSnapshot: key.name, of: number) else { return reread(key.fullName) }
            if let offset = sources[number].stream.position?.offset {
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
            if let bytes = sources[number].stream.acknowledgement {
                send(sources[number].streamLink.link, bytes)
            }
        case .changed(let names): for name in names { reread(name, namedBy: number) }
        case .command(let words, let names): forward(words, on: names, of: number)
        case .changedAll: end(.anew("the source was flushed, or its databases were swapped"))
        case .replaced(let databases, let areEmpty):
            recheck(databases, areEmpty: areEmpty, at: number)
        case .trimmed(let slots): recheck(slots, mayMissDeletions: !followsEveryNode)
        case .emptied(let slots): recheck(slots, mayMissDeletions: true)
        }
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
                write(try storedPart(of: key), of: number, within: offsets)
            case .ask(let name):
                let slot = name.sourceSlot
                if let importer = sourceSlots[slot.index].importer {
                    sources[importer].values.add(name, isAsking: true)
                } else {
                    postpone(name, "the source is migrating slot \(slot)")
                }
            case .later(let name, let reason): postpone(name, reason)
            case .names(let names): for name in names { reread(KeyName(name, in: firstDatabase)) }
            case .scanned(let names): for name in names { reread(name) }
            }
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
        let takesDatabases = databases.count != nil && topology?.isCluster != true
        guard isPartial else {
            throw ImportError(leavingOut: thing, takesDatabases: takesDatabases)
        }
        progress.leftOut.note(thing)
    }

    private func keep(_ command: LibraryCommand, of source: Int) throws(ImportError) {
        libraryCommands.append((command, source))
        libraryByteCount += command.byteCount
        guard libraryByteCount <= Self.libraryByteLimit else {
            throw .interrupted(
                """
                the function libraries on the source change faster than this cluster can import \
                them
                """)
        }
    }

    /// Returns the changes of function libraries since the last call, in their order. The owner
    /// commits them, also after ``ImportEnd/finished``.
    package func takeLibraryCommands() -> [(command: LibraryCommand, source: Int)] {
        defer {
            libraryCommands = []
            libraryByteCount = 0
        }
        return libraryCommands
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
                at: time.instant, isLarge: largeKeys.contains)
            send(sources[number].valuesLink.link, requests)
        }
    }
}
