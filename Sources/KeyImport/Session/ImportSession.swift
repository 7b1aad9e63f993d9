// A copy of the keys of one or several sources into this cluster.
//
//     source  ── snapshot ─────────────────────────────▶ RESTORE ──▶ the primary of the slot
//             ── commands ──▶ names of changed keys
//             ◀── DUMP ────────────┘
//             ── values ───────────────────────────────▶ RESTORE, DEL ──▶ "
//
// Commands of clients, such as INCR, are not repeated here. They only tell which keys to read from
// the source again. So it does no harm if a connection breaks, a slot moves or a primary fails in
// the middle: the key is read and written once more. The cluster has what the source has when no
// changed key is left and the source changes no more.

import EmberCluster

package final class ImportSession {
    struct Source {
        let address: ImportAddress?
        let stream: SourceStream
        var values = ValueReader()
        var streamLink: LinkState
        var valuesLink: LinkState
        var isReading = true
    }

    struct Target {
        let node: NodeID
        var address: ImportAddress
        var writer: KeyWriter
        var link: LinkState
    }

    private let credentials: SourceCredentials?
    private let isPartial: Bool
    var sources: [Source]
    var targets: [Target] = []
    /// Position in ``targets`` for each slot.
    private var owners: [Int?] = []
    /// Nil when ``owners`` are the present ones.
    private var newRoutes: ImportRoutes?
    /// Keys that no primary has taken yet. They are tried again at the next tick.
    private var returned: [SourcedKey] = []
    /// The last offset of each source's stream; nil while clients write to the sources.
    private var ends: [Int64]?
    private var firstKeyAt = Instant.zero
    private var lastTaken = Instant.zero
    private var lastAcknowledgement = Instant.zero
    /// Of the latest input.
    private var time = ImportTime(.zero, unixMilliseconds: 0)
    private var effects: [ImportEffect] = []
    private var hasEnded = false
    package private(set) var progress = ImportProgress()

    /// Bytes of keys that are written but not answered. Lower: primaries wait for this node.
    /// Higher: more memory here.
    private static let pendingByteLimit = 8 << 20
    private static let returnedKeyLimit = 10_000
    private static let acknowledgementInterval = Duration.seconds(1)
    /// With fewer keys on their way, operators may cut over.
    private static let followingBacklog = 10_000
    /// A primary that takes no key for so long does not recover by itself.
    private static let patience = Duration.seconds(60)

    private init(
        _ sources: [Source], _ credentials: SourceCredentials?, isPartial: Bool
    ) {
        self.sources = sources
        self.credentials = credentials
        self.isPartial = isPartial
        progress.phase = .copying
    }

    package convenience init(
        from addresses: [ImportAddress], _ credentials: SourceCredentials?, isPartial: Bool
    ) {
        let sources = addresses.enumerated().map { number, address in
            Source(
                address: address, stream: SourceStream(), streamLink: LinkState(.stream(number)),
                valuesLink: LinkState(.values(number)))
        }
        self.init(sources, credentials, isPartial: isPartial)
    }

    package convenience init(fileOf byteCount: Int, isPartial: Bool) {
        let source = Source(
            address: nil, stream: SourceStream(file: byteCount),
            streamLink: LinkState(.stream(0)), valuesLink: LinkState(.values(0)))
        self.init([source], nil, isPartial: isPartial)
    }

    // MARK: Inputs

    /// The slots have moved, or a shard has another primary.
    ///
    /// Writes under way are answered first. Otherwise an old value could arrive after a new one
    /// that took the other way.
    package func follow(_ routes: ImportRoutes) {
        newRoutes = routes
        for number in targets.indices where !targets[number].link.isOpen {
            returned += targets[number].writer.reset()
        }
        adoptRoutes()
    }

    private func adoptRoutes() {
        guard let routes = newRoutes, targets.allSatisfy(\.writer.isIdle) else { return }
        newRoutes = nil
        let positions = routes.nodes.map { node in
            if let position = targets.firstIndex(where: { $0.node == node.id }) {
                targets[position].address = node.address
                return position
            }
            let link = LinkState(.target(targets.count))
            targets.append(
                Target(
                    node: node.id, address: node.address, writer: KeyWriter(to: node.id),
                    link: link))
            return targets.count - 1
        }
        owners = routes.owners.map { $0.map { positions[$0] } }
    }

    /// Clients write to the sources no more. Their streams end here.
    package func finish(at offsets: [Int64]) {
        precondition(offsets.count == sources.count, "\(offsets.count) ends")
        ends = offsets
        progress.phase = .cuttingOver
    }

    /// Clients write to the sources again.
    ///
    /// - Returns: False if the import has ended before.
    package func goOn() -> Bool {
        guard !hasEnded else { return false }
        ends = nil
        progress.phase = .following
        return true
    }

    /// To be called several times a second.
    package func tick(at now: ImportTime) -> [ImportEffect] {
        step(at: now) { () throws(ImportError) in
            openLinks()
            acknowledge()
            retryReturned()
        }
    }

    package func opened(_ link: ImportLink, at now: ImportTime) -> [ImportEffect] {
        step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                sources[number].streamLink.opened()
                guard sources[number].address != nil else { return }
                send(link, sources[number].stream.greeting(credentials))
            case .values(let number):
                sources[number].valuesLink.opened()
                send(link, sources[number].values.greeting(credentials))
            case .target(let number): targets[number].link.opened()
            }
        }
    }

    package func received(
        _ bytes: [UInt8], on link: ImportLink, at now: ImportTime
    ) -> [ImportEffect] {
        step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            switch link.purpose {
            case .stream(let number):
                sources[number].streamLink.received()
                sources[number].stream.receive(bytes)
            case .values(let number):
                sources[number].valuesLink.received()
                sources[number].values.receive(bytes)
            case .target(let number):
                targets[number].link.received()
                targets[number].writer.receive(bytes)
                try readAnswers(of: number)
            }
        }
    }

    package func closed(
        _ link: ImportLink, _ reason: String, at now: ImportTime
    ) -> [ImportEffect] {
        step(at: now) { () throws(ImportError) in
            guard isCurrent(link) else { return }
            let goesOn: Bool
            switch link.purpose {
            case .stream(let number):
                let source = sources[number]
                guard source.address != nil else {
                    if !source.stream.hasCopied { end(.failed(.interrupted(reason))) }
                    return
                }
                goesOn = sources[number].streamLink.closed(at: now.instant)
                guard source.stream.hasCopied else {
                    return end(
                        .anew("the source ended the connection while it was copied: \(reason)"))
                }
                // A source that has restarted holds nobody back, so its stream has another end.
                if ends != nil { _ = goOn() }
            case .values(let number): goesOn = sources[number].valuesLink.closed(at: now.instant)
            case .target(let number):
                _ = targets[number].link.closed(at: now.instant)
                progress.trouble = "node \(targets[number].node.short): \(reason)"
                returned += targets[number].writer.reset()
                // The shard may get another primary. No key taken for long is what counts.
                goesOn = true
            }
            if !goesOn { end(.anew("the source does not answer: \(reason)")) }
        }
    }

    // MARK: Steps

    /// Takes an input, and then does all that is possible.
    private func step(
        at now: ImportTime, _ input: () throws(ImportError) -> Void
    ) -> [ImportEffect] {
        guard !hasEnded else { return [] }
        time = now
        if lastTaken == .zero { lastTaken = now.instant }
        do throws(ImportError) {
            try input()
            adoptRoutes()
            for number in sources.indices where !hasEnded {
                try readValues(of: number)
                try readStream(of: number)
            }
        } catch {
            end(error == .historyLost || error.mayPass ? .anew("\(error)") : .failed(error))
        }
        sendRequests()
        noteProgress()
        checkEnd()
        defer { effects = [] }
        return effects
    }

    private func end(_ end: ImportEnd) {
        guard !hasEnded else { return }
        hasEnded = true
        effects.append(.end(end))
    }

    private func isCurrent(_ link: ImportLink) -> Bool {
        switch link.purpose {
        case .stream(let number): sources[number].streamLink.link == link
        case .values(let number): sources[number].valuesLink.link == link
        case .target(let number): targets[number].link.link == link
        }
    }

    private func send(_ link: ImportLink, _ bytes: [UInt8]) {
        if !bytes.isEmpty { effects.append(.send(link, bytes)) }
    }

    private var isFull: Bool {
        newRoutes != nil || returned.count > Self.returnedKeyLimit
            || targets.reduce(0) { $0 + $1.writer.pendingByteCount } > Self.pendingByteLimit
    }

    private func checkEnd() {
        let isWritten = progress.waitingKeyCount == 0
        if isWritten {
            lastTaken = time.instant
            progress.trouble = silence
        } else if let silence {
            progress.trouble = silence
        } else if progress.phase == .copying,
            lastTaken.duration(to: time.instant) > Self.patience
        {
            return end(.failed(.notTaken(progress.trouble ?? "no answer")))
        }
        let isRead = sources.enumerated().allSatisfy { number, source in
            guard source.stream.hasCopied, source.values.isIdle else { return false }
            guard source.address != nil else { return true }
            // A source that has restarted may have other keys, and writers that do not wait.
            guard let ends, source.streamLink.isOpen, source.stream.isLive else { return false }
            return ends[number] <= source.stream.position?.offset ?? 0
        }
        if isWritten, isRead { end(.finished) }
    }

    /// Names a source that was copied and has no connection now; nil if there is none.
    private var silence: String? {
        for source in sources where source.stream.hasCopied && !source.streamLink.isOpen {
            if let address = source.address { return "the source \(address) does not answer" }
        }
        return nil
    }

    private func noteProgress() {
        progress.byteCount = sources.reduce(0) { $0 + $1.stream.byteCount }
        progress.waitingKeyCount =
            sources.reduce(returned.count) { $0 + $1.values.backlog }
            + targets.reduce(0) { $0 + $1.writer.backlog }
        if progress.phase == .copying, progress.waitingKeyCount <= Self.followingBacklog,
            sources.allSatisfy({ $0.stream.hasCopied && $0.address != nil })
        {
            progress.phase = .following
        }
    }

    // MARK: Sources

    private func openLinks() {
        for number in sources.indices {
            let source = sources[number]
            guard let address = source.address else {
                if let link = sources[number].streamLink.open(at: time.instant) {
                    effects.append(.openFile(link))
                }
                continue
            }
            for link in [
                sources[number].streamLink.open(at: time.instant),
                sources[number].valuesLink.open(at: time.instant),
            ] {
                if let link { effects.append(.open(link, address)) }
            }
        }
        for number in targets.indices where owners.contains(number) {
            if let link = targets[number].link.open(at: time.instant) {
                effects.append(.open(link, targets[number].address))
            }
        }
    }

    private func acknowledge() {
        guard lastAcknowledgement.duration(to: time.instant) >= Self.acknowledgementInterval else {
            return
        }
        lastAcknowledgement = time.instant
        for source in sources where source.streamLink.isOpen {
            if let bytes = source.stream.acknowledgement { send(source.streamLink.link, bytes) }
        }
    }

    private func readStream(of number: Int) throws(ImportError) {
        let stream = sources[number].stream
        while stream.hasCopied || !isFull, !hasEnded, let event = try stream.next() {
            switch event {
            case .ask(let bytes): send(sources[number].streamLink.link, bytes)
            case .key(let key):
                if progress.copiedKeyCount == 0 { firstKeyAt = time.instant }
                progress.copiedKeyCount += 1
                progress.copyTime = firstKeyAt.duration(to: time.instant)
                write(SourcedKey(key: key, source: number))
            case .leftOut(let thing): try leaveOut(thing)
            case .keyCount(let count):
                progress.totalKeyCount = min(
                    (progress.totalKeyCount ?? 0) + count, RDBStream.keyCountLimit)
            case .copied:
                if let bytes = stream.acknowledgement {
                    send(sources[number].streamLink.link, bytes)
                }
            case .changed(let names): for name in names { sources[number].values.add(name) }
            case .changedAll: end(.anew("the source was emptied, or its databases were swapped"))
            }
        }
        let isReading = stream.hasCopied || !isFull
        if isReading != sources[number].isReading {
            sources[number].isReading = isReading
            effects.append(.read(sources[number].streamLink.link, isReading))
        }
    }

    private func readValues(of number: Int) throws(ImportError) {
        while let answer = try sources[number].values.next(at: time.unixMilliseconds) {
            switch answer {
            case .key(let key):
                if let thing = key.leftOut {
                    try leaveOut(thing)
                    // The cluster may have an older value that it could store.
                    write(SourcedKey(key: ImportedKey(key.name, payload: nil), source: number))
                } else {
                    write(SourcedKey(key: key, source: number))
                }
            case .moved(let name, let address):
                guard let owner = sources.firstIndex(where: { $0.address?.description == address })
                else { return end(.anew("the slots of the source have moved to \(address)")) }
                sources[owner].values.add(name)
            case .later(let name):
                returned.append(SourcedKey(key: ImportedKey(name, payload: nil), source: number))
            }
        }
    }

    private func leaveOut(_ thing: LeftOut) throws(ImportError) {
        guard isPartial else { throw .leavesOut(thing) }
        progress.leftOut.note(thing)
    }

    // MARK: Targets

    private func write(_ key: SourcedKey) {
        guard newRoutes == nil else { return returned.append(key) }
        let slot = keySlot(key.key.name)
        guard let owner = owners[slot.index] else {
            progress.trouble = "slot \(slot) has no owner; assign it, and the import goes on"
            return returned.append(key)
        }
        targets[owner].writer.write(key)
    }

    private func readAnswers(of number: Int) throws(ImportError) {
        while let answer = try targets[number].writer.next() {
            switch answer {
            case .taken:
                progress.keyCount += 1
                lastTaken = time.instant
            case .returned(let key, let reason):
                progress.trouble = "node \(targets[number].node.short): \(reason)"
                returned.append(key)
            }
        }
    }

    /// The value that was not taken may be outdated by now, so servers are asked for it again.
    private func retryReturned() {
        let keys = returned
        returned = []
        for key in keys {
            if sources[key.source].address == nil {
                write(key)
            } else {
                sources[key.source].values.add(key.key.name)
            }
        }
    }

    private func sendRequests() {
        for number in sources.indices where sources[number].valuesLink.isOpen && !isFull {
            send(sources[number].valuesLink.link, sources[number].values.takeRequests())
        }
        for number in targets.indices where targets[number].link.isOpen {
            send(targets[number].link.link, targets[number].writer.takeRequests())
        }
    }
}
