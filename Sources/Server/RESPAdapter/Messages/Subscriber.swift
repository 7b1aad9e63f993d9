import AccessControl
import DataPath
import EmberCluster
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// The subscriptions of one connection, and their confirmations.
///
/// Valid on the event loop of the connection only.
struct Subscriber {
    /// The sum of the costs of one client's subscriptions. It leaves room for other clients.
    static let costLimit = Topic.totalCostLimit / 2
    static let limitError = CommandError.line(
        "ERR the subscriptions of a client take at most \(costLimit >> 20) MiB")

    /// Subscriptions of one kind that end before other clients have their turn. They take some
    /// milliseconds, and a client may have 650,000.
    static let removalsPerTurn = 1_024
    /// The same for the names of one request. It is parsed again in each turn, so these are more.
    static let namesPerTurn = 16 << 10
    private static let transactionError = CommandError.line(
        "ERR more than \(namesPerTurn) subscriptions change; send this command outside of MULTI"
    )

    private let connection: RESPConnection
    private var state: UnsafeMutablePointer<ConnectionState> { connection.state }
    private var broker: Broker { connection.server.broker }
    private var pushes: PushBuffer { connection.info.pushes }

    init(_ connection: RESPConnection) { self.connection = connection }

    // MARK: Commands

    /// Takes the names of a request in turns, so that other clients are served in between.
    ///
    /// - Parameter step: Gets the positions of this turn. It returns false if the request is
    ///   refused, or waits.
    func takeNames(
        of request: Request, by step: (Range<Int>) throws(CommandError) -> Bool
    ) throws(CommandError) {
        let done = exchange(&state.pointee.takenNameCount, with: 0)
        let positions = (1 + done..<request.count).prefix(Self.namesPerTurn)
        let isLast = positions.upperBound == request.count
        guard isLast || !state.pointee.isInExec else { throw Self.transactionError }
        guard try step(positions) else {
            if state.pointee.isPostponed { state.pointee.takenNameCount = done }
            return
        }
        guard !isLast else { return }
        state.pointee.takenNameCount = done + positions.count
        continueInNextTurn()
    }

    /// The topics have one kind. The confirmations leave when the other nodes know them.
    func subscribe(to topics: [Topic], into reply: inout ReplyWriter) throws(CommandError) {
        var seen = Set<Topic>()
        let new = topics.filter { state.pointee.topics[$0] == nil && seen.insert($0).inserted }
        let cost = new.reduce(state.pointee.topicCost) { $0 + $1.cost }
        guard cost <= Self.costLimit else { throw Self.limitError }
        // Messages for the new topics come after their confirmations, and older ones before.
        connection.movePushes(before: .subscribe, into: &reply)
        setSubscribed(true)
        defer { publishCounts() }
        try broker.subscribe(pushes, to: new)
        state.pointee.topicCost = cost
        state.pointee.announcement = .due
        for topic in topics {
            if state.pointee.topics[topic] == nil { state.pointee.topics.insert((), for: topic) }
            confirm(topic.name, topic.kind, isSubscription: true, into: &reply)
        }
        connection.keepAsPushes(reply)
    }

    func unsubscribe(from topics: [Topic], into reply: inout ReplyWriter) {
        for topic in topics {
            remove(topic)
            // Redirected invalidations end with the last subscription.
            publishCounts()
            connection.movePushes(before: .unsubscribe, into: &reply)
            confirm(topic.name, topic.kind, isSubscription: false, into: &reply)
        }
        connection.keepAsPushes(reply)
    }

    func unsubscribe(fromAll kind: Topic.Kind, into reply: inout ReplyWriter) throws(CommandError) {
        guard !state.pointee.isInExec || state.pointee.topics.count(of: kind) <= Self.namesPerTurn
        else { throw Self.transactionError }
        let topics = state.pointee.isInExec ? topics(of: kind) : topicsOfTurn(kind)
        if topics.isEmpty { confirm(nil, kind, isSubscription: false, into: &reply) }
        unsubscribe(from: topics, into: &reply)
        if state.pointee.topics.count(of: kind) > 0, !reply.hasOverflowed { continueInNextTurn() }
    }

    /// `RESET` ends all subscriptions without a confirmation.
    ///
    /// - Returns: False if some are left, and the command is executed again.
    func reset() -> Bool {
        removeSome()
        if state.pointee.isSubscribed { continueInNextTurn() }
        return !state.pointee.isSubscribed
    }

    /// The client gets no pushes any more.
    func close() {
        removeSome()
        guard state.pointee.isSubscribed else { return }
        // A task that is due at once would run before the sockets are read.
        connection.thread.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(1)) { close() }
    }

    // MARK: Changes of the cluster

    /// The subscriptions to channels whose slot has left this node's shard.
    func movedChannels(_ gate: ServingGate) -> [Topic] {
        topics(of: .shardChannel).filter { !gate.hasChannels(of: keySlot($0.name)) }
    }

    /// Ends such subscriptions, and notifies the client. Call it only between two batches.
    func drop(_ moved: some Sequence<Topic>) {
        var notices = ReplyWriter(version: state.pointee.options.version)
        for topic in moved where state.pointee.topics[topic] != nil {
            remove(topic)
            confirm(topic.name, .shardChannel, isSubscription: false, into: &notices)
        }
        publishCounts()
        if !notices.isEmpty { pushes.append(notices.bytes) }
    }

    /// Whether the rules allow the commands that would make all these subscriptions.
    func isPermitted(by permissions: Permissions) -> Bool {
        Topic.Kind.allCases.allSatisfy { kind in
            guard state.pointee.topics.count(of: kind) > 0 else { return true }
            let name = Self.command(for: kind).description
            let (id, word) = (CommandID.named(name), Array(name.utf8))
            return topics(of: kind).allSatisfy { permissions.allows(id, [word, $0.name]) }
        }
    }

    // MARK: Steps

    private static func command(for kind: Topic.Kind) -> StaticString {
        switch kind {
        case .channel: "subscribe"
        case .pattern: "psubscribe"
        case .shardChannel: "ssubscribe"
        }
    }

    private func topics(of kind: Topic.Kind) -> [Topic] {
        state.pointee.topics.entries(of: kind).map(\.topic)
    }

    /// The subscriptions that end in one turn. Their confirmations fit into one batch of replies.
    private func topicsOfTurn(_ kind: Topic.Kind) -> [Topic] {
        var room = connection.server.settings.outputPauseBytes
        let entries = state.pointee.topics.entries(of: kind).prefix(Self.removalsPerTurn).prefix {
            let fits = room > 0
            room -= $0.topic.cost
            return fits
        }
        return entries.map(\.topic)
    }

    private func removeSome() {
        guard state.pointee.isSubscribed else { return }
        for kind in Topic.Kind.allCases {
            for topic in topicsOfTurn(kind) { remove(topic) }
        }
        publishCounts()
    }

    /// The present command is executed again after other clients have had their turn.
    private func continueInNextTurn() {
        state.pointee.isPostponed = true
        connection.giveWay()
    }

    private func remove(_ topic: Topic) {
        guard state.pointee.topics.remove(topic) else { return }
        state.pointee.topicCost -= topic.cost
        broker.unsubscribe(pushes, from: topic)
    }

    /// As in Redis, sharded channels have a count of their own.
    private func confirm(
        _ name: [UInt8]?, _ kind: Topic.Kind, isSubscription: Bool, into reply: inout ReplyWriter
    ) {
        let verb: StaticString =
            switch kind {
            case .channel: isSubscription ? "subscribe" : "unsubscribe"
            case .pattern: isSubscription ? "psubscribe" : "punsubscribe"
            case .shardChannel: isSubscription ? "ssubscribe" : "sunsubscribe"
            }
        reply.push(3)
        reply.bulk(verb)
        if let name { name.withUnsafeBytes { reply.bulk($0) } } else { reply.null() }
        let counts = counts
        reply.integer(
            kind == .shardChannel ? counts.shardChannels : counts.channels + counts.patterns)
    }

    private var counts: SubscriptionCounts {
        SubscriptionCounts(
            channels: state.pointee.topics.count(of: .channel),
            patterns: state.pointee.topics.count(of: .pattern),
            shardChannels: state.pointee.topics.count(of: .shardChannel))
    }

    private func publishCounts() {
        let counts = counts
        connection.info.details.withLock { $0.subscriptions = counts }
        setSubscribed(!state.pointee.topics.isEmpty)
    }

    private func setSubscribed(_ isSubscribed: Bool) {
        guard isSubscribed != state.pointee.isSubscribed else { return }
        state.pointee.isSubscribed = isSubscribed
        broker.clientCount.wrappingAdd(isSubscribed ? 1 : -1, ordering: .relaxed)
    }
}

/// The numbers of one client's subscriptions.
struct SubscriptionCounts: Equatable, Sendable {
    var channels = 0
    var patterns = 0
    var shardChannels = 0
}
