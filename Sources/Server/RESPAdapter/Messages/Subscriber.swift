import AccessControl
import DataPath
import EmberCluster
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// The topics of one connection.
struct Subscriptions {
    private(set) var topics = TopicTable<Void>()
    /// Set a moment before the first topic is added, and until the last one is removed.
    private(set) var isActive = false
    /// The sum of the costs of ``topics``.
    private var cost = 0
    /// The names of the present request that earlier turns have subscribed or unsubscribed.
    private var takenNameCount = 0

    var counts: SubscriptionCounts {
        SubscriptionCounts(
            channels: topics.count(of: .channel), patterns: topics.count(of: .pattern),
            shardChannels: topics.count(of: .shardChannel))
    }

    /// The topics that are not subscribed yet, each once; nil if they cost too much.
    func additions(among wanted: [Topic]) -> [Topic]? {
        var seen = Set<Topic>()
        let isSingle = wanted.count == 1
        let new = wanted.filter { topics[$0] == nil && (isSingle || seen.insert($0).inserted) }
        return new.reduce(cost) { $0 + $1.cost } <= Subscriber.costLimit ? new : nil
    }

    mutating func add(_ topic: Topic) {
        guard topics[topic] == nil else { return }
        topics.insert((), for: topic)
        cost += topic.cost
    }

    /// - Returns: False if the topic was not subscribed.
    mutating func remove(_ topic: Topic) -> Bool {
        guard topics.remove(topic) else { return false }
        cost -= topic.cost
        return true
    }

    /// - Returns: Whether ``isActive`` has changed.
    mutating func setActive(_ isSo: Bool) -> Bool { exchange(&isActive, with: isSo) != isSo }

    /// The positions of a request's names for this turn. The next request begins anew.
    mutating func takeNames(ofRequestWith count: Int) -> Range<Int> {
        (1 + exchange(&takenNameCount, with: 0)..<count).prefix(Subscriber.namesPerTurn)
    }

    /// The request is executed again, without its first names.
    mutating func resumeNames(after count: Int) { takenNameCount = count }
}

/// Changes the subscriptions of one connection, and confirms that.
///
/// Valid on the event loop of the connection only.
struct Subscriber {
    /// The sum of the costs of one client's subscriptions. It leaves room for other clients.
    static let costLimit = Topic.totalCostLimit / 2
    static let limitError = CommandError.line(
        "ERR the subscriptions of a client cannot use more than \(costLimit >> 20) MiB")

    /// Subscriptions of one kind that end before other clients have their turn. They take some
    /// milliseconds, and a client may have 650,000.
    static let removalsPerTurn = 1_024
    /// The same for the names of one request. It is parsed again in each turn, so these are more.
    static let namesPerTurn = 16 << 10
    private static let transactionError = CommandError.line(
        """
        ERR a command in a transaction cannot change more than \(namesPerTurn) subscriptions; send \
        this command outside of MULTI
        """
    )

    private let connection: RESPConnection
    private var client: Client { Client(connection) }
    private var subscribed: TopicTable<Void> { connection.subscriptions.topics }
    private var isSubscribed: Bool { connection.subscriptions.isActive }
    private var broker: Broker { client.server.broker(of: connection.info) }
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
        let positions = connection.subscriptions.takeNames(ofRequestWith: request.count)
        let isLast = positions.upperBound == request.count
        guard isLast || !client.isInExec else { throw Self.transactionError }
        if try step(positions) {
            guard !isLast else { return }
            connection.subscriptions.resumeNames(after: positions.upperBound - 1)
            connection.continueInNextTurn()
        } else if connection.inbound.isPostponed {
            connection.subscriptions.resumeNames(after: positions.lowerBound - 1)
        }
    }

    /// The topics have one kind. The confirmations leave when the other nodes know them.
    func subscribe(to topics: [Topic], into reply: inout ReplyWriter) throws(CommandError) {
        guard let new = connection.subscriptions.additions(among: topics) else {
            throw Self.limitError
        }
        // Messages for the new topics come after their confirmations, and older ones before.
        client.movePushes(before: .subscribe, into: &reply)
        setSubscribed(true)
        defer { publishCounts() }
        try broker.subscribe(pushes, to: new)
        connection.outbound.confirmSubscription()
        for topic in topics {
            connection.subscriptions.add(topic)
            confirm(topic.name, topic.kind, isSubscription: true, into: &reply)
        }
        client.keepAsPushes(reply)
    }

    func unsubscribe(from topics: [Topic], into reply: inout ReplyWriter) {
        for topic in topics {
            remove(topic)
            // Redirected invalidations end with the last subscription.
            publishCounts()
            client.movePushes(before: .unsubscribe, into: &reply)
            confirm(topic.name, topic.kind, isSubscription: false, into: &reply)
        }
        client.keepAsPushes(reply)
    }

    func unsubscribe(fromAll kind: Topic.Kind, into reply: inout ReplyWriter) throws(CommandError) {
        guard !client.isInExec || subscribed.count(of: kind) <= Self.namesPerTurn
        else { throw Self.transactionError }
        let topics = client.isInExec ? topics(of: kind) : topicsOfTurn(kind)
        if topics.isEmpty { confirm(nil, kind, isSubscription: false, into: &reply) }
        unsubscribe(from: topics, into: &reply)
        if subscribed.count(of: kind) > 0, !reply.hasOverflowed { connection.continueInNextTurn() }
    }

    /// `RESET` ends all subscriptions without a confirmation.
    ///
    /// - Returns: False if some are left, and the command is executed again.
    func reset() -> Bool {
        removeSome()
        if isSubscribed { connection.continueInNextTurn() }
        return !isSubscribed
    }

    /// The client gets no pushes any more.
    func close() {
        removeSome()
        guard isSubscribed else { return }
        // A task that is due at once would run before the sockets are read.
        client.thread.eventLoop.run(after: .milliseconds(1)) { close() }
    }

    // MARK: Changes of the cluster

    /// The subscriptions to channels whose slot has left this node's shard.
    func movedChannels(_ gate: ServingGate) -> [Topic] {
        topics(of: .shardChannel).filter { !gate.hasChannels(of: keySlot($0.name)) }
    }

    /// Ends such subscriptions, and notifies the client. Call it only between two batches.
    func drop(_ moved: some Sequence<Topic>) {
        var notices = ReplyWriter(version: client.options.version)
        for topic in moved where subscribed[topic] != nil {
            remove(topic)
            confirm(topic.name, .shardChannel, isSubscription: false, into: &notices)
        }
        publishCounts()
        if !notices.isEmpty { pushes.append(notices.bytes) }
    }

    /// Whether the rules allow the commands that would make all these subscriptions.
    func isPermitted(by permissions: Permissions) -> Bool {
        Topic.Kind.allCases.allSatisfy { kind in
            guard subscribed.count(of: kind) > 0 else { return true }
            let name = Self.command(for: kind).description
            let id = CommandID.named(name)
            let word = Array(name.utf8)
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
        subscribed.entries(of: kind).map(\.topic)
    }

    /// The subscriptions that end in one turn. Their confirmations fit into one batch of replies.
    private func topicsOfTurn(_ kind: Topic.Kind) -> [Topic] {
        var room = client.server.settings.outputPauseBytes
        let entries = subscribed.entries(of: kind).prefix(Self.removalsPerTurn).prefix {
            let fits = room > 0
            room -= $0.topic.cost
            return fits
        }
        return entries.map(\.topic)
    }

    private func removeSome() {
        guard isSubscribed else { return }
        for kind in Topic.Kind.allCases {
            for topic in topicsOfTurn(kind) { remove(topic) }
        }
        publishCounts()
    }

    private func remove(_ topic: Topic) {
        if connection.subscriptions.remove(topic) { broker.unsubscribe(pushes, from: topic) }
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
        let counts = connection.subscriptions.counts
        reply.integer(
            kind == .shardChannel ? counts.shardChannels : counts.channels + counts.patterns)
    }

    private func publishCounts() {
        let counts = connection.subscriptions.counts
        connection.info.details.withLock { $0.subscriptions = counts }
        setSubscribed(!subscribed.isEmpty)
    }

    private func setSubscribed(_ isSubscribed: Bool) {
        guard connection.subscriptions.setActive(isSubscribed) else { return }
        broker.clientCount.wrappingAdd(isSubscribed ? 1 : -1, ordering: .relaxed)
    }
}

/// The numbers of one client's subscriptions.
struct SubscriptionCounts: Equatable, Sendable {
    var channels = 0
    var patterns = 0
    var shardChannels = 0
}
