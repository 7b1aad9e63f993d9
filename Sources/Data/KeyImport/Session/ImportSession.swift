// A copy of the keys of one or several source servers to the primaries of a target. This cluster is
// the target of an import, and the source of an export (see "One copier, in both directions" in
// KeyImport/DESIGN.md).
//
//     source  ── snapshot, if its feed has one ────────▶ RESTORE ──▶ the primary of the slot
//             ── feed, SCAN ──▶ names of keys
//             ◀── DUMP ────────────┘
//             ── values ───────────────────────────────▶ RESTORE, DEL ──▶ "
//
// Commands of clients, such as INCR, are not repeated here. They only name the keys to read from
// the source again. So it does no harm if a connection breaks, a slot moves or a primary fails in
// the middle: the key is read and written once more. The target has what the source has when no
// changed key is left and the source changes no more.
//
// Large keys are the exception: `ImportSession+LargeKeys.swift` says when their commands are
// forwarded. `ImportSession+Rechecks.swift` handles the changes that no feed names.

package import EmberCluster
import RDBFormat

package final class ImportSession {
    /// One shard of the source. Its feed may continue at another node.
    struct Source {
        /// Nil for a file.
        var address: ImportAddress?
        let feed: any ChangeFeed
        /// The same, if it is a replication stream or a file.
        let stream: SourceStream?
        /// Nil unless the source is this cluster.
        var shard: ShardID?
        var values = ValueReader()
        var streamLink: LinkState
        var valuesLink: LinkState
        var isReading = true
        /// The node has no slots any more, and is not followed.
        var isRetired = false
        let addedAt: Instant
        /// When its snapshot or its first scan had begun.
        var syncedAt: Instant?
        var heardAt: Instant
        /// When the node refused to continue the stream.
        var lostAt: Instant?
        /// Why the node is no working primary by its latest report; nil if it is one, or is silent.
        var roleTrouble: String?
        /// Values that were read before `time` are confirmed when the stream reaches `offset`.
        var mark: (time: Instant, offset: Int64)?

        init(_ number: Int, _ address: ImportAddress?, _ feed: any ChangeFeed, at now: Instant) {
            self.address = address
            self.feed = feed
            stream = feed as? SourceStream
            streamLink = LinkState(.stream(number))
            valuesLink = LinkState(.values(number))
            addedAt = now
            heardAt = now
        }
    }

    struct Target {
        var node: ImportRoutes.Node
        var writer: KeyWriter
        var link: LinkState
    }

    /// The changes of function libraries that the owner has not taken yet.
    struct LibraryChanges {
        var commands: [(command: LibraryCommand, source: Int)] = []
        var byteCount = 0
    }

    /// How the writes to all targets are going.
    struct WriteState {
        /// Keys that no primary has taken yet. They are tried again at the next tick.
        var returned: [ImportedKey] = []
        var returnedByteCount = 0
        /// No key is sent after this time.
        var deadline = Instant.distantFuture
        /// When a target last took a key.
        var lastTaken = Instant.zero
        /// Whether keys were written that no target has taken.
        var awaitsTargets = false
    }

    /// For the login at the sources.
    var credentials: SourceCredentials?
    let isPartial: Bool
    /// The cluster may have keys that are not of the source.
    let merges: Bool
    /// Nil unless the source is a foreign server.
    let feedKind: ChangeFeedKind?

    /// Positions never change.
    var sources: [Source] = []
    /// The foreign side: the source of an import, or the target of an export. Nil for files.
    package internal(set) var topology: SourceTopology?
    /// Nil unless a client sends the keys.
    var upload: UploadState?
    /// Nil for an import.
    var export: ExportState?
    /// When the latest round of reports began.
    var polledAt = Instant.zero
    var sourceSlots = [SourceSlot](repeating: SourceSlot(), count: HashSlot.count)
    /// Keys that the source did not serve. They are read again within a second.
    var postponed: [KeyName] = []
    var largeKeys = LargeKeys()
    var libraryChanges = LibraryChanges()

    var drainState = DrainState()
    /// Nil unless values are compared before they are written.
    var comparison: ComparisonState?

    var rechecks = RecheckState()
    /// Of the target; nil if only database 0 is copied.
    var databaseCount: Int?
    var targets: [Target] = []
    /// Position in ``targets`` for each slot.
    var owners: [Int?] = []
    /// Nil when ``owners`` are the present ones.
    var newRoutes: ImportRoutes?
    var targetCredentials: SourceCredentials?
    var writes = WriteState()

    var firstCopy = FirstCopy()
    private var lastRetry = Instant.zero
    /// Whether the trouble in ``progress`` is a source without a connection.
    private var reportsSilence = false
    /// Of the latest input.
    private(set) var time = ImportTime(.zero, unixMilliseconds: 0)
    var actions: [ImportAction] = []
    private(set) var hasEnded = false
    package internal(set) var progress = ImportProgress()

    private static let retryInterval = Duration.seconds(1)

    /// An import from a server.
    ///
    /// - Parameters:
    ///   - topology: Its primaries are known.
    ///   - hasEarlierCopy: Whether the cluster has keys that must go unless the source has them.
    package init(
        from topology: SourceTopology, _ credentials: SourceCredentials?, isPartial: Bool,
        merges: Bool = false, feed: ChangeFeedKind = .replication, hasEarlierCopy: Bool = false
    ) {
        self.topology = topology
        self.credentials = credentials
        self.isPartial = isPartial
        self.merges = merges
        feedKind = feed
        progress.phase = .copying
        rechecks.listsAllAtStart = hasEarlierCopy
        for primary in topology.primaries { addSource(primary.address) }
        _ = assignSlots(to: topology.primaries)
    }

    /// An export of so many keys. ``follow(_:)`` names the shards of this cluster.
    ///
    /// - Parameters:
    ///   - topology: Of the target. Its primaries have answered in the latest round.
    ///   - credentials: For the login at the target.
    package init(
        to topology: SourceTopology, _ target: ExportTarget, _ credentials: SourceCredentials?,
        keyCount: Int
    ) {
        self.topology = topology
        export = ExportState(target: target, credentials: credentials)
        isPartial = false
        merges = false
        feedKind = nil
        progress.phase = .copying
        progress.totalKeyCount = keyCount
        rechecks.listsAllAtStart = target.keyCount > 0
        _ = followTarget(topology)
    }

    /// An import of an RDB file of so many bytes. It ends by itself when all keys are written,
    /// and the replicas have them.
    package init(fileOf byteCount: Int, isPartial: Bool) {
        self.isPartial = isPartial
        merges = false
        feedKind = nil
        progress.phase = .copying
        sources = [Source(0, nil, SourceStream(file: byteCount), at: .zero)]
    }

    /// An import of the files that a client sends. It ends by itself when all keys are written,
    /// and the replicas have them.
    ///
    /// - Parameter mayEvict: Whether a primary is a cache.
    package init(
        of upload: ImportUpload, merges: Bool, isPartial: Bool = false, mayEvict: Bool = false
    ) {
        self.isPartial = isPartial
        self.merges = merges
        feedKind = nil
        self.upload = UploadState(request: upload, mayEvict: mayEvict)
        progress.phase = .copying
        progress.totalKeyCount = upload.keyCount
        sources = [Source(0, nil, SourceStream(files: upload.byteCount), at: .zero)]
    }

    // MARK: Inputs

    /// No key is sent to the target after the deadline, until a later one is set. The job may have
    /// ended by then.
    package func write(until deadline: Instant) { writes.deadline = deadline }

    /// To be called several times a second.
    package func tick(at now: ImportTime) -> [ImportAction] {
        step(at: now) { () throws(ImportError) in
            openSourceLinks()
            openTargetLinks()
            retryReturned()
            for name in largeKeys.takeDue(at: readTime) { reread(name) }
            for number in sources.indices { sendHeartbeat(to: number) }
            try watchFiles()
            noteProgress()
            advanceDrain()
            askForConfirmations()
            guard lastRetry.duration(to: now.instant) >= Self.retryInterval else { return }
            lastRetry = now.instant
            retryPostponed()
            checkSilence()
            sendLibraries()
        }
    }

    /// A connection is established. Events of a link that was given up are ignored.
    package func opened(_ link: ImportLink, at now: ImportTime) -> [ImportAction] {
        step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                sources[number].streamLink.opened()
                guard sources[number].address != nil else { return }
                sources[number].stream?.namesVersion = topology?.hasNewValkey == true
                send(link, sources[number].feed.greeting(credentials, at: now.instant))
            case .values(let number):
                sources[number].valuesLink.opened()
                send(link, sources[number].values.greeting(credentials, isOfExport: export != nil))
            case .target(let number):
                targets[number].link.opened()
                send(link, targets[number].writer.greeting(targetCredentials))
            }
        }
    }

    /// Takes the next bytes of a link, cut anywhere.
    package func received(
        _ bytes: [UInt8], on link: ImportLink, at now: ImportTime
    ) -> [ImportAction] {
        if hasEnded { countLateReplies(bytes, on: link) }
        return step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                sources[number].heardAt = now.instant
                sources[number].feed.receive(bytes)
            case .values(let number): sources[number].values.receive(bytes)
            case .target(let number):
                targets[number].writer.receive(bytes)
                while let answer = try targets[number].writer.next() { take(answer, of: number) }
            }
        }
    }

    /// Counts the writes that a target acknowledges after the end, and starts no further work.
    private func countLateReplies(_ bytes: [UInt8], on link: ImportLink) {
        guard isCurrent(link), case .target(let number) = link.purpose else { return }
        targets[number].writer.receive(bytes)
        while let answer = try? targets[number].writer.next() {
            switch answer {
            case .taken(let name): countTaken(name, isValue: true)
            case .forwarded(_, isConfirmed: true): progress.keyCount += 1
            case .returned: take(answer, of: number)
            default: break
            }
        }
        noteProgress()
    }

    /// A connection has ended, or could not be opened. A later tick opens it again.
    package func closed(
        _ link: ImportLink, _ reason: String, at now: ImportTime
    ) -> [ImportAction] {
        if hasEnded, isCurrent(link), case .target(let number) = link.purpose {
            targets[number].link.closed(at: now.instant)
        }
        return step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                guard sources[number].address != nil else {
                    if !sources[number].feed.hasCopied { end(.failed(.interrupted(reason))) }
                    return
                }
                sources[number].streamLink.closed(at: now.instant)
                interrupt(number, reason)
            // Servers close connections that are idle.
            case .values(let number):
                sources[number].valuesLink.closed(at: now.instant)
                // The next connection could reach a process that has restarted without its keys.
                // The feed finds that out first.
                if export != nil { interrupt(number, reason) }
            case .target(let number):
                // The shard may get another primary. The import fails only if no key is taken for a
                // long time.
                targets[number].link.closed(at: now.instant)
                progress.trouble = "\(targets[number].node.name): \(reason)"
                for answer in targets[number].writer.reset(reason) { take(answer, of: number) }
            }
        }
    }

    /// Reads and writes no more keys. Some may still be on their way; see ``isWriting``.
    package func stop() -> [ImportAction] {
        hasEnded = true
        progress.cutoverWait = nil
        let links = sources.indices.flatMap { number in
            [
                sources[number].streamLink.abandon(at: time.instant),
                sources[number].valuesLink.abandon(at: time.instant),
            ]
        }
        return links.compactMap { $0.map(ImportAction.close) }
    }

    /// Whether a target may still execute what it was sent.
    package var isWriting: Bool { targets.contains { $0.link.isOpen && $0.writer.awaitsReplies } }

    /// Closes all connections.
    package func close() -> [ImportAction] {
        let links = targets.indices.compactMap { targets[$0].link.abandon(at: time.instant) }
        return stop() + links.map(ImportAction.close)
    }

    // MARK: Steps

    /// Takes an input, and then does all that is possible.
    func step(at now: ImportTime, _ input: () throws(ImportError) -> Void) -> [ImportAction] {
        guard !hasEnded else { return [] }
        let isFirst = time.instant == .zero
        time = now
        if isFirst {
            for number in sources.indices { sources[number].heardAt = now.instant }
        }
        do throws(ImportError) {
            try input()
            adoptRoutes()
            for number in sources.indices where !hasEnded { try read(number) }
            if !hasEnded {
                sendReads()
                try sendWrites()
            }
        } catch {
            end(.failed(error))
        }
        noteProgress()
        checkEnd()
        return exchange(&actions, with: [])
    }

    func end(_ end: ImportEnd) {
        guard !hasEnded else { return }
        hasEnded = true
        actions.append(.end(end))
    }

    private func isCurrent(_ link: ImportLink) -> Bool {
        switch link.purpose {
        case .stream(let number): sources[number].streamLink.link == link
        case .values(let number): sources[number].valuesLink.link == link
        case .target(let number): targets[number].link.link == link
        }
    }

    func send(_ link: ImportLink, _ bytes: [UInt8]) {
        if !bytes.isEmpty { actions.append(.send(link, bytes)) }
    }

    /// Whether the keys come from files, which cannot be asked for a key again.
    var isOfFiles: Bool { topology == nil }

    /// A primary that takes no key for so long does not recover by itself. The target of an export
    /// may have no replica, and must then restart.
    var stallTimeout: Duration { .seconds(export == nil ? 60 : 600) }

    private func checkEnd() {
        if let silence {
            progress.trouble = silence
            reportsSilence = true
            writes.lastTaken = time.instant
        } else if reportsSilence || progress.waitingKeyCount == 0 {
            reportsSilence = false
            progress.trouble = drainState.trouble ?? targetSilence
        } else if progress.phase == .copying, writes.awaitsTargets,
            writes.lastTaken.duration(to: time.instant) > stallTimeout
        {
            return end(.failed(.notTaken(progress.trouble ?? "no response")))
        } else if let targetSilence {
            // After a failover, the last error of a write is about the former primary.
            progress.trouble = targetSilence
        }
        advanceDrain()
        if isOfFiles, isDrained { end(.finished) }
    }

    private func noteProgress() {
        progress.byteCount = sources.reduce(0) { $0 + $1.feed.byteCount }
        progress.waitingKeyCount =
            sources.reduce(writes.returned.count + postponed.count + largeKeys.backlog) {
                $0 + $1.values.backlog
            } + targets.reduce(rechecks.backlog) { $0 + $1.writer.backlog }
        progress.waitingKeyCount += export?.targetsWithoutLibraries.count ?? 0
        progress.waitingKeyCount += heldKeyCount
        noteFirstCopy()
    }
}
