@_spi(Mutants) import EmberCluster

/// Announces this node's Pub/Sub channels and patterns (topics) to the other nodes, and receives
/// the matching messages.
///
/// Each new topic increments a version. After the topics, this node sends the version in a mark,
/// and the peer echoes the mark to confirm that it knows those topics. A `SUBSCRIBE` waits up to 2
/// s for the echoes of all peers that may only be slow, so a busy peer misses no subscription.
///
///     no link → link       the peer needs a topic, and the delay after a failure is over
///     link → no link       it fails, the peer reads too little, or it is no member any more
struct TopicAnnouncer: Sendable {
    private struct Link: Sendable {
        let number: Int
        /// The topics that existed when the link opened, which are sent first. The lists share the
        /// table's memory.
        var unsent: [ArraySlice<TopicTable<Void>.Entry>]
        /// The subscribe and unsubscribe frames that are queued since the link opened.
        var queue = FrameQueue()
        var reader = FrameReader()
        /// The last version of the subscriptions that was sent, and the last that the peer has
        /// confirmed.
        var marked: UInt64 = 0
        var known: UInt64 = 0
        var nextHeartbeat = Instant.zero
    }

    private struct Peer: Sendable {
        var facts: MessagePeer
        /// The latest version that added a topic which this peer must know.
        var needed: UInt64
        var link: Link?
        var retryAt = Instant.zero
        var retryDelay = TopicAnnouncer.retryDelayMin
        /// Whether a link has failed since the peer last confirmed the subscriptions.
        var hasFailed = false
        /// Whether a `SUBSCRIBE` has timed out waiting for this peer, which has not answered since.
        /// Gossip cannot replace this flag, because it misses a network cut between only two nodes.
        var isOverdue = false

        /// Whether `SUBSCRIBE` waits for this peer. A suspect counts unless its link has failed,
        /// because load alone can make a node a suspect, but does not break a link.
        var isAwaited: Bool {
            !isOverdue && (facts.health == .alive || facts.health == .suspect && !hasFailed)
        }

        func needs(_ kind: Topic.Kind) -> Bool { kind != .shardChannel || facts.sharesShard }
    }

    private struct Wait: Sendable {
        let number: Int
        let version: UInt64
        let deadline: Instant
    }

    /// How long `SUBSCRIBE` waits for other nodes to confirm it. Lower: messages from a busy node
    /// may miss a new subscriber. Higher: `SUBSCRIBE` takes longer when a node hangs, or is cut
    /// off.
    private static let waitLimit = Duration.seconds(2)
    /// The time between two heartbeats on an idle link. Only a write reveals that the peer has lost
    /// the connection, for example in a reboot.
    private static let heartbeatInterval = Duration.seconds(1)
    /// The first delay before reconnecting. It doubles with each failure, and the first retries fit
    /// into ``waitLimit``.
    private static let retryDelayMin = Duration.milliseconds(10)
    private static let retryDelayMax = Duration.seconds(1)
    /// The maximum bytes of changes queued for a peer. Beyond that the link is closed, because
    /// announcing all topics on a new link is cheaper.
    private static let queueByteLimit = 32 << 20

    private var topics = TopicTable<Void>()
    private var version: UInt64 = 1
    private var peers: [Peer] = []
    /// The subscriptions that wait for other nodes to confirm them, oldest first.
    private var waits: [Wait] = []
    private var lastWait = 0
    private var lastLink = 0
    /// Links that have been given up, and whose connections the next poll closes.
    private var closing: [Int] = []
    private(set) var receivedCount = 0

    var hasPeers: Bool { !peers.isEmpty }

    // MARK: Inputs

    mutating func add(_ topic: Topic) {
        topics.insert((), for: topic)
        version += 1
        for index in peers.indices where peers[index].needs(topic.kind) {
            peers[index].needed = version
            enqueue(.subscribe(topic), for: index)
        }
    }

    mutating func remove(_ topic: Topic) {
        topics.remove(topic)
        if Mutant.unsubscribeNotSent.isPlanted { return }
        for index in peers.indices where peers[index].needs(topic.kind) {
            enqueue(.unsubscribe(topic), for: index)
        }
    }

    mutating func wait(at now: Instant) -> Int? {
        guard knownVersion < version else { return nil }
        lastWait += 1
        waits.append(
            Wait(number: lastWait, version: version, deadline: now.advanced(by: Self.waitLimit)))
        return lastWait
    }

    mutating func follow(_ members: [MessagePeer]) {
        var former = Dictionary(uniqueKeysWithValues: peers.map { ($0.facts.node, $0) })
        peers = members.map { former.removeValue(forKey: $0.node) ?? Peer(facts: $0, needed: 1) }
        closing += former.values.compactMap { $0.link?.number }.sorted()
        for (index, facts) in members.enumerated() where facts != peers[index].facts {
            let sharedShard = peers[index].facts.sharesShard
            peers[index].facts = facts
            peers[index].retryAt = .zero
            peers[index].retryDelay = Self.retryDelayMin
            if facts.health == .absent { peers[index].isOverdue = false }
            guard facts.sharesShard != sharedShard else { continue }
            version += 1
            peers[index].needed = version
            for entry in topics.entries(of: .shardChannel) {
                enqueue(
                    sharedShard ? .unsubscribe(entry.topic) : .subscribe(entry.topic), for: index)
            }
        }
    }

    mutating func receive(_ bytes: [UInt8], on number: Int, at now: Instant) -> MessageBatch {
        guard let index = peers.firstIndex(where: { $0.link?.number == number }) else {
            return MessageBatch()
        }
        var known = UInt64(0)
        var count = 0
        let marked = peers[index].link!.marked
        let whole = peers[index].link!.reader.receive(bytes) { frame in
            switch frame {
            case .mark(let echo):
                guard echo > 0, echo <= marked else { return false }
                known = echo
            case .message: count += 1
            case .subscribe, .unsubscribe: return false
            }
            return true
        }
        guard let whole else {
            closing.append(number)
            closed(number, at: now)
            return MessageBatch()
        }
        if known > 0 {
            peers[index].link!.known = known
            peers[index].retryDelay = Self.retryDelayMin
            peers[index].hasFailed = false
            peers[index].isOverdue = false
        }
        receivedCount += count
        return MessageBatch(bytes: whole)
    }

    mutating func closed(_ number: Int, at now: Instant) {
        guard let index = peers.firstIndex(where: { $0.link?.number == number }) else { return }
        peers[index].link = nil
        peers[index].hasFailed = true
        peers[index].retryAt = now.advanced(by: peers[index].retryDelay)
        peers[index].retryDelay = min(peers[index].retryDelay * 2, Self.retryDelayMax)
    }

    // MARK: Outputs

    /// Appends the actions that are due, and returns when to poll again.
    mutating func poll(
        at now: Instant, isWritable: (MessageLink) -> Bool, into actions: inout [MessageAction]
    ) -> Instant {
        actions += closing.map { .close(.outbound($0)) }
        closing = []
        endWaits(at: now, into: &actions)
        var next = waits.first?.deadline ?? .distantFuture
        for index in peers.indices {
            // Keep connecting to a peer that has timed out, because only its answer shows that it
            // is back.
            let isNeeded = isNeeded(by: peers[index]) || peers[index].isOverdue
            if let number = peers[index].link?.number {
                guard isWritable(.outbound(number)) else { continue }
                let chunk = takeChunk(for: index, needsHeartbeat: isNeeded, at: now)
                if !chunk.isEmpty { actions.append(.send(chunk, on: .outbound(number))) }
                if isNeeded { next = min(next, peers[index].link!.nextHeartbeat) }
            } else if isNeeded, peers[index].retryAt <= now {
                actions.append(.connect(open(to: index), to: peers[index].facts.node))
            } else if isNeeded {
                next = min(next, peers[index].retryAt)
            }
        }
        return next
    }

    func checkInvariants() {
        for link in peers.compactMap(\.link) {
            precondition(link.known <= link.marked, "echo \(link.known) of mark \(link.marked)")
            precondition(link.marked <= version, "mark \(link.marked) at version \(version)")
        }
    }

    // MARK: Steps

    private func isNeeded(by peer: Peer) -> Bool {
        topics.count(of: .channel) + topics.count(of: .pattern) > 0
            || peer.facts.sharesShard && !topics.isEmpty
    }

    /// The latest version of this node's subscriptions that all awaited peers have confirmed.
    private var knownVersion: UInt64 { peers.reduce(version) { min($0, knownVersion(of: $1)) } }

    /// The version that the peer has confirmed, or the present version if nobody waits for the
    /// peer.
    private func knownVersion(of peer: Peer) -> UInt64 {
        var known = peer.link?.known ?? 0
        if Mutant.confirmedBeforeEcho.isPlanted { known = peer.link?.marked ?? 0 }
        return peer.isAwaited && known < peer.needed && isNeeded(by: peer) ? known : version
    }

    private mutating func endWaits(at now: Instant, into actions: inout [MessageAction]) {
        guard !waits.isEmpty else { return }
        if let due = waits.prefix(while: { $0.deadline <= now }).last {
            for index in peers.indices where knownVersion(of: peers[index]) < due.version {
                peers[index].isOverdue = true
                actions.append(.timedOut(peers[index].facts.node))
            }
        }
        let known = knownVersion
        let ended = waits.prefix { $0.version <= known }.count
        if ended > 0 { actions.append(.confirm(through: waits[ended - 1].number)) }
        waits.removeFirst(ended)
    }

    private mutating func open(to index: Int) -> MessageLink {
        lastLink += 1
        var lists = Topic.Kind.allCases.filter(peers[index].needs).map { topics.entries(of: $0) }
        if Mutant.topicsNotResent.isPlanted, peers[index].hasFailed { lists = [] }
        peers[index].link = Link(
            number: lastLink, unsent: lists.filter { !$0.isEmpty }.map { $0[...] })
        return .outbound(lastLink)
    }

    private mutating func enqueue(_ frame: MessageFrame, for index: Int) {
        guard let number = peers[index].link?.number else { return }
        peers[index].link!.queue.append(frame)
        guard peers[index].link!.queue.byteCount > Self.queueByteLimit else { return }
        closing.append(number)
        peers[index].link = nil
    }

    private mutating func takeChunk(
        for index: Int, needsHeartbeat: Bool, at now: Instant
    ) -> [UInt8] {
        var link = peers[index].link.take()!
        defer { peers[index].link = link }
        var chunk: [UInt8] = []
        while chunk.count < FrameQueue.chunkByteCount, !link.unsent.isEmpty {
            MessageFrame.subscribe(link.unsent[0].removeFirst().topic).write(to: &chunk)
            if link.unsent[0].isEmpty { link.unsent.removeFirst() }
        }
        if link.unsent.isEmpty, !link.queue.isEmpty { chunk += link.queue.takeChunk() }
        guard link.unsent.isEmpty, link.queue.isEmpty,
            link.marked < peers[index].needed || needsHeartbeat && link.nextHeartbeat <= now
        else { return chunk }
        MessageFrame.mark(version).write(to: &chunk)
        link.marked = version
        link.nextHeartbeat = now.advanced(by: Self.heartbeatInterval)
        return chunk
    }
}
