import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPCodec
import Synchronization

/// The top-level commands about the connection itself.
enum ConnectionCommands {
    static func asking(_: Request, _ client: Client, into reply: inout ReplyWriter) {
        client.options.asking = Asking(at: client.gate)
        reply.ok()
    }

    /// `PING [message]`
    static func ping(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count <= 2 else { throw request.arityError }
        if !request.server.broker(of: request.sender).isEmpty, request.sender.isSubscriber,
            request.sender.pushes.version == .two
        {
            reply.array(2)
            reply.bulk("pong")
            return request.count == 1 ? reply.bulk("") : reply.bulk(request.frame[1])
        }
        request.count == 1 ? reply.simple("PONG") : reply.bulk(request.frame[1])
    }

    static func quit(_ request: Request, _ client: Client, into reply: inout ReplyWriter) {
        // Clients that redirect their invalidations here find the connection closed from now on.
        client.movePushes(before: .unsubscribe, into: &reply)
        request.sender.pushes.close()
        reply.ok()
        client.close()
    }

    static func reset(_ request: Request, _ client: Client, into reply: inout ReplyWriter) {
        client.endSession()
        guard client.subscriber.reset() else { return }
        client.logOut()
        client.options.replyMode = .on
        client.options.readsCopies = false
        client.select(.zero)
        client.options.tracker.touchesKeys = true
        client.options.tracker.isExport = false
        setVersion(.two, request, client, &reply)
        request.sender.details.withLock { $0.name = "" }
        request.sender.pushes.isProtected = false
        reply.simple("RESET")
    }

    /// `SELECT index`. The keyspace `slots` has one database, as a Redis Cluster has.
    static func select(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let index = try request.integer(at: 1)
        guard index == 0 || client.gate.hasDatabases else {
            client.options.hasRefusedSelect = true
            throw .line("ERR SELECT is not allowed in cluster mode")
        }
        guard Int32(exactly: index) != nil else {
            throw .line(
                "ERR value is out of range, value must between \(Int32.min) and \(Int32.max)")
        }
        guard index < client.gate.routing.databaseCount, let database = Database(index) else {
            throw .line("ERR DB index is out of range")
        }
        client.select(database)
        reply.ok()
    }

    /// `TIME`: seconds since 1970, and microseconds of the second.
    static func time(_: Request, into reply: inout ReplyWriter) {
        // A time before 1970 comes from a wrong clock. It becomes 0, because the reply is unsigned.
        let now = UInt64(clamping: NodeClock.wallMicroseconds())
        reply.array(2)
        reply.bulk(decimal: now / 1_000_000)
        reply.bulk(decimal: now % 1_000_000)
    }

    /// `AUTH [username] password`
    static func auth(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count <= 3 else { throw .syntax }
        guard request.count == 3 || request.server.access.gate.table.anonymous == nil else {
            throw .line(
                """
                ERR AUTH <password> called without any password configured for the default user. \
                Are you sure your configuration is correct?
                """)
        }
        let name = request.count == 3 ? request.text(at: 1) : User.defaultName
        if try client.logIn(as: name, password: request.frame[request.count - 1]) { reply.ok() }
    }

    // MARK: HELLO

    /// `HELLO [protover [AUTH username password] [SETNAME clientname]]`
    static func hello(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let (version, name, userPosition) = try helloOptions(request)
        if let position = userPosition {
            let user = request.text(at: position)
            let password = request.frame[position + 1]
            guard try client.logIn(as: user, password: password) else { return }
        }
        guard client.isLoggedIn else {
            throw .line(
                """
                NOAUTH HELLO must be called with the client already authenticated, otherwise the \
                HELLO AUTH <user> <pass> option can be used to authenticate the client and select \
                the RESP protocol version at the same time
                """)
        }
        if let name { request.sender.details.withLock { $0.name = name } }
        setVersion(version ?? client.options.version, request, client, &reply)
        let own = request.ownFacts
        let isSentinel = request.sender.sentinel != nil
        reply.map((isSentinel ? 6 : 7) + (own.zone.isEmpty ? 0 : 1))
        reply.field("server", "redis")
        reply.field("version", ServerContext.redisVersion)
        reply.field("proto", client.options.version.rawValue)
        reply.field("id", request.sender.id)
        reply.field("mode", request.server.mode(for: request.sender))
        let isPrimary = request.server.standalone?.isPrimary ?? !own.isReplica
        if !isSentinel { reply.field("role", isPrimary ? "master" : "replica") }
        reply.bulk("modules")
        reply.array(0)
        if !own.zone.isEmpty { reply.field("availability_zone", own.zone) }
    }

    /// - Returns: With the position of the user's name, behind which the password stands.
    static func helloOptions(
        _ request: Request
    ) throws(CommandError) -> (version: RESPVersion?, name: String?, userPosition: Int?) {
        guard request.count > 1 else { return (nil, nil, nil) }
        guard let number = parseDecimal(request.frame[1]) else {
            throw .line("ERR Protocol version is not an integer or out of range")
        }
        guard let version = RESPVersion(rawValue: Int(number)) else {
            throw .line("NOPROTO unsupported protocol version")
        }
        var name: String?
        var userPosition: Int?
        var position = 2
        while position < request.count {
            let left = request.count - position - 1
            if request.has("auth", at: position), left >= 2 {
                userPosition = position + 1
                position += 3
            } else if request.has("setname", at: position), left >= 1 {
                name = try request.clientText(at: position + 1)
                position += 2
            } else {
                // Behind `AUTH` it may be a part of a password with a space.
                let option = userPosition == nil ? request.text(at: position) : "..."
                throw .line("ERR Syntax error in HELLO option '\(option)'")
            }
        }
        return (version, name, userPosition)
    }

    private static func setVersion(
        _ version: RESPVersion, _ request: Request, _ client: Client, _ reply: inout ReplyWriter
    ) {
        // Invalidations are encoded and appended under this lock.
        let sender = request.sender
        let byteCount = sender.details.withLock { details in
            details.version = version.rawValue
            return sender.pushes.setVersion(version)
        }
        client.movePushes(byteCount, before: .hello(version), into: &reply)
        client.options.version = version
        reply.version = version
    }
}
