// The commands of Pub/Sub, with the replies and the descriptions of Redis 7.0.15.

import DataPath
import EmberCluster
import Keyspace
import RESPCodec

enum PubSubCommands {
    static let rows: [ServerCommand] = [
        row("subscribe", -2, channels: .all, subscribe(.channel)),
        row("psubscribe", -2, channels: .patterns, subscribe(.pattern)),
        row("ssubscribe", -2, keys: [shardChannels], channels: .all, subscribe(.shardChannel)),
        row("unsubscribe", -1, unsubscribe(.channel)),
        row("punsubscribe", -1, unsubscribe(.pattern)),
        row("sunsubscribe", -1, keys: [shardChannels], unsubscribe(.shardChannel)),
        ServerCommand(
            "publish", 3, [.pubSub, .loading, .stale, .fast], channels: .first, carriesData: true,
            publish(isSharded: false)),
        ServerCommand(
            "spublish", 3, [.pubSub, .loading, .stale, .fast], keys: [.at(1, .notKey)],
            channels: .first, carriesData: true, publish(isSharded: true)),
        ServerCommand("pubsub", -2, [], .container),
    ]

    static let subcommands: [ServerCommand] = [
        query("channels", -2, channels(.channel)),
        query("numsub", -2, subscriberCounts(.channel)),
        query("numpat", 2, .now { $1.integer($0.server.broker.topicCount(of: .pattern)) }),
        query("shardchannels", -2, channels(.shardChannel)),
        query("shardnumsub", -2, subscriberCounts(.shardChannel)),
        ServerCommand("help", 2, [.loading, .stale], .help("PUBSUB", pubSubHelp)),
    ]

    private static let shardChannels = KeySpec.at(1, through: -1, .notKey)

    private static func row(
        _ name: StaticString, _ arity: Int, keys: [KeySpec] = [], channels: ChannelSpec = .none,
        _ handler: ServerCommand.Handler
    ) -> ServerCommand {
        ServerCommand(
            name, arity, [.pubSub, .noScript, .loading, .stale], keys: keys, channels: channels,
            carriesData: true, handler)
    }

    private static func query(
        _ name: StaticString, _ arity: Int, _ handler: ServerCommand.Handler
    ) -> ServerCommand {
        ServerCommand(name, arity, [.pubSub, .loading, .stale], handler)
    }

    // MARK: Handlers

    private static func subscribe(_ kind: Topic.Kind) -> ServerCommand.Handler {
        .client { request, client, reply throws(CommandError) in
            guard kind != .shardChannel || !client.isInExec else {
                throw .line("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client")
            }
            try client.subscriber.takeNames(of: request) { positions throws(CommandError) in
                guard kind != .shardChannel || admitsSlot(of: request, client, into: &reply) else {
                    return false
                }
                let topics = try topics(kind, at: positions, of: request)
                try client.subscriber.subscribe(to: topics, into: &reply)
                client.closeIfAtFencedPrimary()
                return true
            }
        }
    }

    private static func unsubscribe(_ kind: Topic.Kind) -> ServerCommand.Handler {
        .client { request, client, reply throws(CommandError) in
            guard request.count > 1 else {
                return try client.subscriber.unsubscribe(fromAll: kind, into: &reply)
            }
            try client.subscriber.takeNames(of: request) { positions throws(CommandError) in
                guard kind != .shardChannel || admitsSlot(of: request, client, into: &reply) else {
                    return false
                }
                let topics = try topics(kind, at: positions, of: request)
                client.subscriber.unsubscribe(from: topics, into: &reply)
                return true
            }
        }
    }

    private static func publish(isSharded: Bool) -> ServerCommand.Handler {
        .client { request, client, reply in
            if isSharded, !admitsSlot(of: request, client, into: &reply) { return }
            client.renewPublishBudgets()
            // The notifications of a write may wait for a little more than its reply. They come
            // before the message, and so does this reply before later messages.
            if client.hasWrittenInBatch { reply.dependOnAllWrites() }
            let receipt = client.publish(
                Message(request.frame[2], on: request.frame[1], isSharded: isSharded),
                behind: reply.dependency)
            reply.integer(receipt.receiverCount)
            if receipt.isCongested { client.slowDown() }
            client.closeIfAtFencedPrimary()
        }
    }

    /// `PUBSUB CHANNELS [pattern]` and `PUBSUB SHARDCHANNELS [pattern]`
    private static func channels(_ kind: Topic.Kind) -> ServerCommand.Handler {
        .now { request, reply throws(CommandError) in
            guard request.count <= 3 else { throw request.subcommandError }
            var matcher = GlobMatcher()
            let names = request.server.broker.names(of: kind).filter { name in
                request.count == 2 || name.withUnsafeBytes { matcher.matches(request.frame[2], $0) }
            }
            if matcher.isExhausted { return GlobMatcher.refuse(into: &reply) }
            reply.array(names.count)
            for name in names { name.withUnsafeBytes { reply.bulk($0) } }
        }
    }

    /// `PUBSUB NUMSUB [channel ...]` and `PUBSUB SHARDNUMSUB [channel ...]`
    private static func subscriberCounts(_ kind: Topic.Kind) -> ServerCommand.Handler {
        .now { request, reply in
            reply.array(2 * (request.count - 2))
            for position in 2..<request.count {
                let name = request.frame[position]
                reply.bulk(name)
                reply.integer(request.server.broker.subscriberCount(of: Topic(kind, name)))
            }
        }
    }

    // MARK: Arguments

    /// The first turn checks all names, so that a request which is too large changes nothing.
    private static func topics(
        _ kind: Topic.Kind, at positions: Range<Int>, of request: Request
    ) throws(CommandError) -> [Topic] {
        if positions.lowerBound == 1 { try checkNames(of: request) }
        return positions.map { Topic(kind, request.frame[$0]) }
    }

    private static func checkNames(of request: Request) throws(CommandError) {
        var cost = 0
        for position in 1..<request.count {
            let byteCount = request.frame[position].count
            guard byteCount <= Topic.nameByteLimit else {
                throw .line(
                    """
                    ERR a channel name or pattern cannot be longer than \(Topic.nameByteLimit) \
                    bytes
                    """)
            }
            cost += Topic.cost(ofNameWith: byteCount)
            guard cost <= Subscriber.costLimit else { throw Subscriber.limitError }
        }
    }

    /// Whether this node has the slot of the request's channels. If not, the error is written, or
    /// the request waits.
    private static func admitsSlot(
        of request: Request, _ client: Client, into reply: inout ReplyWriter
    ) -> Bool {
        var channels = ServingGate.Request(
            client.commands.routing(of: request.frame, for: request.id, in: client.database))
        channels.isOfChannels = true
        switch client.gate.admit(channels) {
        case .serve, .openSlot, .readCopy, .serveWithoutLease: return true
        case .wait(let reason): client.wait(for: reason)
        case .refuse(let refusal): reply.refuse(refusal)
        }
        return false
    }
}

extension CommandID {
    static let publish = named("publish")
    static let shardPublish = named("spublish")

    /// The commands that a subscriber may send in RESP2.
    static let ofSubscribers = [
        "ping", "quit", "reset", "subscribe", "psubscribe", "ssubscribe", "unsubscribe",
        "punsubscribe", "sunsubscribe",
    ].map(named)

    var publishes: Bool { self == .publish || self == .shardPublish }
}

private let pubSubHelp = [
    "CHANNELS [pattern]", "    Lists the channels that have subscribers on this node.",
    "NUMPAT", "    Counts the patterns that have subscribers on this node.",
    "NUMSUB [channel ...]", "    Counts the subscribers of each channel on this node.",
    "SHARDCHANNELS [pattern]", "    Like CHANNELS, but for shard channels.",
    "SHARDNUMSUB [channel ...]", "    Like NUMSUB, but for shard channels.",
]
