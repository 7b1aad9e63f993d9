// A copy of the keys of one or several sources into this cluster.
//
//     source  ── snapshot ─────────────────────────────▶ RESTORE ──▶ the primary of the slot
//             ── commands ──▶ names of changed keys
//             ◀── DUMP ────────────┘
//             ── values ───────────────────────────────▶ RESTORE, DEL ──▶ "
//
// Commands of clients, such as INCR, are not repeated here. They only name the keys to read from
// the source again. So it does no harm if a connection breaks, a slot moves or a primary fails in
// the middle: the key is read and written once more. The cluster has what the source has when no
// changed key is left and the source changes no more.
//
// Large keys are the exception: `ImportSession+LargeKeys.swift` says when their commands are
// forwarded. `ImportSession+Databases.swift` has the commands that name no key.

package import EmberCluster
import RDBFormat

package final class ImportSession {
    /// One replication stream, which may go on at another node.
    struct Source {
        /// Nil for a file.
        var address: ImportAddress?
        let stream: SourceStream
        var values = ValueReader()
        var streamLink: LinkState
        var valuesLink: LinkState
        var isReading = true
        /// The node has no slots any more, and is not followed.
        var isRetired = false
        let addedAt: Instant
        /// When its snapshot had begun.
        var syncedAt: Instant?
        var heardAt: Instant
        /// When the node refused to continue the stream.
        var lostAt: Instant?
        /// Values that were read before `time` are confirmed when the stream reaches `offset`.
        var mark: (time: Instant, offset: Int64)?
        /// The last offset of the stream; nil while clients write to the source.
        var end: Int64?

        init(_ number: Int, _ address: ImportAddress?, _ stream: SourceStream, at now: Instant) {
            self.address = address
            self.stream = stream
            streamLink = LinkState(.stream(number))
            valuesLink = LinkState(.values(number))
            addedAt = now
            heardAt = now
        }
    }

    struct Target {
        let node: NodeID
        var address: ImportAddress
        var writer: KeyWriter
        var link: LinkState
    }

    let credentials: SourceCredentials?
    let isPartial: Bool
    /// The cluster may have keys that are not of the source.
    let merges: Bool

    /// Positions never change.
    var sources: [Source] = []
    /// Nil for a file.
    package internal(set) var topology: SourceTopology?
    /// Nil unless a client sends the keys.
    var upload: UploadState?
    /// When the latest round of reports began.
    var polledAt = Instant.zero
    var sourceSlots = [SourceSlot](repeating: SourceSlot(), count: HashSlot.count)
    /// Keys that the source did not serve. They are read again within a second.
    var postponed: [KeyName] = []
    var largeKeys = LargeKeys()
    /// The changes of function libraries that the owner has not taken yet.
    var libraryCommands: [(command: LibraryCommand, source: Int)] = []
    var libraryByteCount = 0

    var databases = DatabaseState()
    var targets: [Target] = []
    /// Position in ``targets`` for each slot.
    var owners: [Int?] = []
    /// Nil when ``owners`` are the present ones.
    var newRoutes: ImportRoutes?
    var targetCredentials: SourceCredentials?
    /// Keys that no primary has taken yet. They are tried again at the next tick.
    var returned: [ImportedKey] = []
    var returnedByteCount = 0
    /// Slots whose keys in this cluster must all be read from the source again.
    var unlisted = SlotSet()
    /// The same, from the next tick on.
    var refusedListings = SlotSet()
    var writeDeadline = Instant.distantFuture

    var firstKeyAt = Instant.zero
    var lastTaken = Instant.zero
    /// Whether keys were written that the cluster has not taken.
    var awaitsTargets = false
    private var lastAcknowledgement = Instant.zero
    /// Of the latest input.
    private(set) var time = ImportTime(.zero, unixMilliseconds: 0)
    var actions: [ImportAction] = []
    private(set) var hasEnded = false
    package internal(set) var progress = ImportProgress()

    private static let acknowledgementInterval = Duration.seconds(1)
    /// With fewer keys on their way, operators may cut over.
    private static let followingBacklog = 10_000
    /// A primary that takes no key for so long does not recover by itself.
    static let stallTimeout = Duration.seconds(60)

    /// - Parameter topology: Its primaries are known.
    package init(
        from topology: SourceTopology, _ credentials: SourceCredentials?, isPartial: Bool,
        merges: Bool = false
    ) {
        self.topology = topology
        self.credentials = credentials
        self.isPartial = isPartial
        self.merges = merges
        progress.phase = .copying
        for primary in topology.primaries { addSource(primary.address) }
        _ = assignSlots(by: topology)
    }

    /// An import of an RDB file of so many bytes. It ends by itself when all keys are written.
    package init(fileOf byteCount: Int, isPartial: Bool) {
        credentials = nil
        self.isPartial = isPartial
        merges = false
        progress.phase = .copying
        sources = [Source(0, nil, SourceStream(file: byteCount), at: .zero)]
    }

    /// An import of the files that a client sends. It ends by itself when all keys are written,
    /// and the replicas have them.
    ///
    /// - Parameter mayEvict: Whether a primary is a cache.
    package init(of upload: ImportUpload, merges: Bool, mayEvict: Bool = false) {
        credentials = nil
        isPartial = false
        self.merges = merges
        self.upload = UploadState(request: upload, mayEvict: mayEvict)
        progress.phase = .copying
        progress.totalKeyCount = upload.keyCount
        sources = [Source(0, nil, SourceStream(files: upload.byteCount), at: .zero)]
    }

    // MARK: Inputs

    /// No key is sent to the cluster after the deadline, until a later one is set. Another node may
    /// run the import by then.
    package func write(until deadline: Instant) { writeDeadline = deadline }

    /// To be called several times a second.
    package func tick(at now: ImportTime) -> [ImportAction] {
        step(at: now) { () throws(ImportError) in
            openSourceLinks()
            openTargetLinks()
            retryReturned()
            for name in largeKeys.takeDue(at: readTime) { reread(name) }
            try watchUpload()
            guard lastAcknowledgement.duration(to: now.instant) >= Self.acknowledgementInterval
            else { return }
            lastAcknowledgement = now.instant
            acknowledge()
            retryPostponed()
            checkSilence()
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
                let namesVersion = topology?.hasNewValkey == true
                send(link, sources[number].stream.greeting(credentials, namesVersion: namesVersion))
            case .values(let number):
                sources[number].valuesLink.opened()
                send(link, sources[number].values.greeting(credentials))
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
        step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                sources[number].heardAt = now.instant
                sources[number].stream.receive(bytes)
            case .values(let number): sources[number].values.receive(bytes)
            case .target(let number):
                targets[number].writer.receive(bytes)
                while let answer = try targets[number].writer.next() { take(answer, of: number) }
            }
        }
    }

    /// Counts the writes that a target acknowledges after the copy was halted. Unlike
    /// ``received(_:on:at:)``, it starts no further work.
    package func receivedAfterHalt(_ bytes: [UInt8], on link: ImportLink) {
        guard isCurrent(link), case .target(let number) = link.purpose else { return }
        targets[number].writer.receive(bytes)
        while let answer = try? targets[number].writer.next() {
            switch answer {
            case .taken, .forwarded(_, isConfirmed: true): progress.keyCount += 1
            case .returned: take(answer, of: number)
            case .advanced, .forwarded, .listed, .scanned, .unselected, .confirmed, .unconfirmed:
                break
            }
        }
        noteProgress()
    }

    /// A connection has ended, or could not be opened. A later tick opens it again.
    package func closed(
        _ link: ImportLink, _ reason: String, at now: ImportTime
    ) -> [ImportAction] {
        step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                guard sources[number].address != nil else {
                    if !sources[number].stream.hasCopied { end(.failed(.interrupted(reason))) }
                    return
                }
                sources[number].streamLink.closed(at: now.instant)
                interrupt(number, reason)
            // Servers close connections that are idle.
            case .values(let number): sources[number].valuesLink.closed(at: now.instant)
            case .target(let number):
                // The shard may get another primary. The import fails only if no key is taken for a
                // long time.
                targets[number].link.closed(at: now.instant)
                progress.trouble = "node \(targets[number].node.short): \(reason)"
                for answer in targets[number].writer.reset(reason) { take(answer, of: number) }
            }
        }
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

    private func checkEnd() {
        let isWritten = progress.waitingKeyCount == 0
        if let silence {
            progress.trouble = silence
            lastTaken = time.instant
        } else if isWritten {
            progress.trouble = upload?.blocker
        } else if progress.phase == .copying, awaitsTargets,
            lastTaken.duration(to: time.instant) > Self.stallTimeout
        {
            return end(.failed(.notTaken(progress.trouble ?? "no response")))
        }
        let isRead = sources.allSatisfy { source in
            if source.isRetired { return true }
            guard source.address != nil else { return source.stream.hasCopied }
            guard let end = source.end, source.stream.isLive else { return false }
            return end <= source.stream.position?.offset ?? 0
        }
        if isWritten, isRead, upload?.isConfirmed != false { end(.finished) }
    }

    private func noteProgress() {
        progress.byteCount = sources.reduce(0) { $0 + $1.stream.byteCount }
        progress.waitingKeyCount =
            sources.reduce(returned.count + postponed.count + largeKeys.backlog) {
                $0 + $1.values.backlog
            }
            + targets.reduce(unlisted.count + refusedListings.count) { $0 + $1.writer.backlog }
        progress.waitingKeyCount += databases.targetScans.backlog
        if progress.phase == .copying, progress.waitingKeyCount <= Self.followingBacklog,
            topology != nil, sources.allSatisfy({ $0.isRetired || $0.stream.hasCopied })
        {
            progress.phase = .following
        }
    }
}
