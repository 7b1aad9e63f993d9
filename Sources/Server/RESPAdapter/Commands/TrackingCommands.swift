// The subcommands of `CLIENT` for client-side caching, with the checks of Redis 7.0 in their order.

import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization

/// The options of `CLIENT TRACKING ON`.
struct TrackingOptions: Sendable {
    var isBroadcast = false
    var isOptIn = false
    var isOptOut = false
    /// `NOLOOP`
    var skipsOwnChanges = false
    /// The connection that gets the invalidations; 0 for the client's own.
    var redirect: UInt64 = 0
    /// Set when an invalidation has found that connection closed.
    var isRedirectBroken = false
    var prefixes: [[UInt8]] = []
}

enum TrackingCommands {
    /// A request that adds a prefix copies the list of its client's prefixes.
    private static let prefixLimit = 1_024
    private static let prefixByteLimit = 1_024

    /// `CLIENT TRACKING ON|OFF [REDIRECT id] [BCAST] [PREFIX prefix ...] [OPTIN] [OPTOUT] [NOLOOP]`
    static func tracking(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        var options = try readOptions(request)
        if request.has("off", at: 2) {
            endTracking(of: client, request.sender, in: request.server)
            return reply.ok()
        }
        guard request.has("on", at: 2) else { throw .syntax }
        let server = request.server
        let sender = request.sender
        let former = sender.details.withLock { $0.tracking }
        try checkModes(options, after: former)
        let added = try newPrefixes(options, beside: former?.prefixes ?? [])
        options.prefixes = former?.prefixes ?? []
        for prefix in added {
            options.prefixes.insert(prefix, at: position(of: prefix, in: options.prefixes))
        }
        var hasRoom = false
        server.keyEvents.changeTable(in: server) { table in
            hasRoom = table.enable(
                sender.id, skipsOwnChanges: options.skipsOwnChanges, adding: added)
            if hasRoom { sender.details.withLock { [options] in $0.tracking = options } }
        }
        guard hasRoom else {
            throw .line(
                """
                ERR this node has reached its limit of CLIENT TRACKING prefixes for all clients \
                together; use fewer prefixes
                """)
        }
        client.options.tracker = Tracker(
            client: sender.id, cachesReads: !options.isBroadcast && !options.isOptIn,
            touchesKeys: client.options.tracker.touchesKeys)
        client.options.isCachingReversed = false
        client.thread.watchLease()
        // The commands on keys of this transaction have run already, without tracking.
        if client.isInExec { sender.invalidate(nil, among: server.registry) }
        reply.ok()
    }

    /// Does nothing unless the client tracks.
    static func endTracking(of client: Client, _ info: ClientInfo, in server: ServerContext) {
        guard client.options.tracker.client != 0 else { return }
        client.options.tracker = Tracker(touchesKeys: client.options.tracker.touchesKeys)
        client.options.isCachingReversed = false
        server.keyEvents.changeTable(in: server) { $0.disable(info.id) }
        info.details.withLock { $0.tracking = nil }
    }

    private static func readOptions(_ request: Request) throws(CommandError) -> TrackingOptions {
        var options = TrackingOptions()
        var position = 3
        while position < request.count {
            let hasValue = position + 1 < request.count
            if hasValue, request.has("redirect", at: position) {
                position += 1
                guard options.redirect == 0 else {
                    throw .line("ERR A client can only redirect to a single other client")
                }
                options.redirect = UInt64(clamping: try request.integer(at: position))
                guard request.server.registry.client(id: options.redirect) != nil else {
                    throw .line("ERR The client ID you want redirect to does not exist")
                }
            } else if hasValue, request.has("prefix", at: position) {
                position += 1
                options.prefixes.append(Array(request.frame[position]))
            } else if request.has("bcast", at: position) {
                options.isBroadcast = true
            } else if request.has("optin", at: position) {
                options.isOptIn = true
            } else if request.has("optout", at: position) {
                options.isOptOut = true
            } else if request.has("noloop", at: position) {
                options.skipsOwnChanges = true
            } else {
                throw .syntax
            }
            position += 1
        }
        return options
    }

    private static func checkModes(
        _ options: TrackingOptions, after former: TrackingOptions?
    ) throws(CommandError) {
        let advice =
            "before disabling tracking for this client, and then re-enabling it with a different "
            + "mode."
        if !options.isBroadcast, !options.prefixes.isEmpty {
            throw .line("ERR PREFIX option requires BCAST mode to be enabled")
        }
        if let former, former.isBroadcast != options.isBroadcast {
            throw .line("ERR You can't switch BCAST mode on/off \(advice)")
        }
        if options.isBroadcast, options.isOptIn || options.isOptOut {
            throw .line("ERR OPTIN and OPTOUT are not compatible with BCAST")
        }
        if options.isOptIn, options.isOptOut {
            throw .line("ERR You can't specify both OPTIN mode and OPTOUT mode")
        }
        guard let former else { return }
        if options.isOptIn && former.isOptOut || options.isOptOut && former.isOptIn {
            throw .line("ERR You can't switch OPTIN/OPTOUT mode \(advice)")
        }
    }

    /// `BCAST` without a prefix means the empty one.
    ///
    /// - Parameter existing: In the order of their bytes.
    private static func newPrefixes(
        _ options: TrackingOptions, beside existing: [[UInt8]]
    ) throws(CommandError) -> [[UInt8]] {
        let prefixes = options.prefixes
        guard !prefixes.isEmpty else {
            return options.isBroadcast && existing.first != [] ? [[]] : []
        }
        guard prefixes.count + existing.count <= prefixLimit,
            prefixes.allSatisfy({ $0.count <= prefixByteLimit })
        else {
            throw .line(
                """
                ERR a client can track at most \(prefixLimit) prefixes of up to \(prefixByteLimit) \
                bytes each
                """)
        }
        let overlapping = firstOverlapping(of: prefixes)
        for (index, prefix) in prefixes.enumerated() {
            // Only the empty prefix, which comes first, can overlap without being a neighbor.
            let neighbors = existing.dropFirst(max(0, position(of: prefix, in: existing) - 1))
            try refuseOverlap(
                of: prefix, with: existing.prefix(1) + neighbors.prefix(2), "an existing")
            guard index == overlapping else { continue }
            try refuseOverlap(of: prefix, with: prefixes[(index + 1)...], "another provided")
        }
        return prefixes
    }

    /// The number of sorted prefixes that come before this one.
    private static func position(of prefix: [UInt8], in sorted: [[UInt8]]) -> Int {
        sorted.partitioningIndex { !$0.sortsBefore(prefix) }
    }

    /// The position of the first prefix that overlaps with any other; nil if none does. In sorted
    /// order, a prefix is directly followed by all those that begin with it.
    private static func firstOverlapping(of prefixes: [[UInt8]]) -> Int? {
        let order = prefixes.indices.sorted { prefixes[$0].sortsBefore(prefixes[$1]) }
        guard var shortest = order.first else { return nil }
        var first: Int?
        for index in order.dropFirst() {
            if prefixes[index].hasPrefix(prefixes[shortest]) {
                first = min(first ?? index, index, shortest)
            } else {
                shortest = index
            }
        }
        return first
    }

    private static func refuseOverlap(
        of prefix: [UInt8], with others: ArraySlice<[UInt8]>, _ kind: String
    ) throws(CommandError) {
        guard
            let other = others.first(where: { $0.hasPrefix(prefix) || prefix.hasPrefix($0) })
        else { return }
        let names = [prefix, other].map { String(decoding: $0, as: UTF8.self) }
        throw .line(
            """
            ERR Prefix '\(names[0])' overlaps with \(kind) prefix '\(names[1])'. Prefixes for a \
            single client must not overlap.
            """)
    }

    /// `CLIENT CACHING YES|NO`
    static func caching(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        try reverseCaching(request, client)
        reply.ok()
    }

    /// Reverses the default of `OPTIN` or `OPTOUT` for the next command or transaction.
    static func reverseCaching(_ request: Request, _ client: Client) throws(CommandError) {
        guard let options = request.sender.details.withLock({ $0.tracking }) else {
            throw .line(
                """
                ERR CLIENT CACHING can be called only when the client is in tracking mode with \
                OPTIN or OPTOUT mode enabled
                """)
        }
        let isYes = request.has("yes", at: 2)
        guard isYes || request.has("no", at: 2) else { throw .syntax }
        guard isYes ? options.isOptIn : options.isOptOut else {
            let (word, mode) = isYes ? ("YES", "OPTIN") : ("NO", "OPTOUT")
            throw .line(
                "ERR CLIENT CACHING \(word) is only valid when tracking is enabled in \(mode) mode."
            )
        }
        client.options.tracker.cachesReads = isYes
        client.options.isCachingReversed = true
    }

    /// `CLIENT GETREDIR`
    static func getRedirect(_ request: Request, into reply: inout ReplyWriter) {
        reply.integer(request.sender.details.withLock { $0.redirect })
    }

    /// `CLIENT TRACKINGINFO`
    static func info(_ request: Request, _ client: Client, into reply: inout ReplyWriter) {
        let details = request.sender.details.withLock { $0 }
        let options = details.tracking ?? TrackingOptions()
        let isReversed = client.options.isCachingReversed
        let flags: [(name: StaticString, isSet: Bool)] = [
            ("on", details.tracking != nil), ("off", details.tracking == nil),
            ("bcast", options.isBroadcast), ("optin", options.isOptIn),
            ("caching-yes", options.isOptIn && isReversed), ("optout", options.isOptOut),
            ("caching-no", options.isOptOut && isReversed), ("noloop", options.skipsOwnChanges),
            ("broken_redirect", options.isRedirectBroken),
        ]
        reply.map(3)
        reply.bulk("flags")
        reply.set(flags.count { $0.isSet })
        for flag in flags where flag.isSet { reply.bulk(flag.name) }
        reply.field("redirect", details.redirect)
        reply.bulk("prefixes")
        reply.array(options.prefixes.count)
        for prefix in options.prefixes { prefix.withUnsafeBytes { reply.bulk($0) } }
    }
}
