// The subcommands of `ACL`. The users are those of the log, so a change holds on every node.

import AccessControl
import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import Keyspace
import Logging
import RESPCodec
import SecretHashing
import Synchronization

enum ACLCommands {

    // MARK: Changing users

    /// `ACL SETUSER name [rule ...]`
    static func setUser(_ request: Request) throws(CommandError) -> PendingReply {
        guard !request.frame[2].contains(where: { $0 == 0x20 || $0 == 0 }) else {
            throw .line("ERR Usernames can't contain spaces or null characters")
        }
        let rules = (3..<request.count).map { Array(request.frame[$0]) }
        return change(request.text(at: 2), by: rules, on: request.server)
    }

    /// Applies the rules to the user in the log, and answers `OK`.
    static func change(
        _ name: String, by rules: [[UInt8]], on server: ServerContext
    ) -> PendingReply {
        .ok { service throws(ClusterError) in
            let outcome = try await service.changeUser(named: name) { user throws(ClusterError) in
                do throws(RuleError) {
                    try RuleSet.checkDatabases(of: rules, in: service.view.lastKnown.state)
                    try user.apply(rules, formerPasswords: server.access.formerPasswords(of: name))
                    {
                        SecretHash(hashing: $0)
                    }
                } catch {
                    throw .invalidArgument(pointer: "", message: error.description)
                }
            }.commit()
            report(outcome, to: server.logger)
        }
    }

    /// `ACL DELUSER name [name ...]`
    static func deleteUsers(_ request: Request) -> PendingReply {
        let names = (2..<request.count).map(request.text)
        let logger = request.server.logger
        return PendingReply { service throws(ClusterError) in
            let outcome = try await service.deleteUsers(names).commit()
            report(outcome, to: logger)
            return .integer(outcome.count)
        }
    }

    /// Tools accept only the replies of Redis, so the log names the nodes that lag.
    private static func report(_ outcome: AccessOutcome, to logger: Logger) {
        guard !outcome.pending.isEmpty else { return }
        logger.warning(
            "some nodes have not applied an ACL change yet",
            metadata: ["nodes": .array(outcome.pending.map { "\($0)" })])
    }

    static func load(_: Request, into reply: inout ReplyWriter) {
        reply.error(
            """
            ERR There is no ACL file: users are stored in the cluster and replicated to all nodes. \
            Use ACL SETUSER
            """)
    }

    // MARK: Reading users

    static func whoAmI(_ request: Request, into reply: inout ReplyWriter) {
        reply.bulk(text: request.sender.details.withLock { $0.user })
    }

    static func users(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        try request.requireMembership()
        write(request.server.access.gate.table.users.map(\.name), into: &reply)
    }

    static func list(_ request: Request, _ client: Client, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        try request.requireMembership()
        let users = request.server.access.gate.table.users
        write(users.map { visible($0, to: client).listing }, into: &reply)
    }

    /// `ACL GETUSER name`
    static func getUser(_ request: Request, _ client: Client, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        try request.requireMembership()
        guard let known = request.server.access.gate.table.user(named: request.text(at: 2)) else {
            return reply.null()
        }
        let user = visible(known, to: client)
        let rules = RuleSet(stored: known.rules)
        reply.map(6)
        reply.bulk("flags")
        reply.set(user.flags.count)
        for flag in user.flags { reply.bulk(text: flag) }
        reply.bulk("passwords")
        write(user.passwordHashes.map(\.hex), into: &reply)
        write(rules.root, into: &reply)
        reply.bulk("selectors")
        reply.array(rules.selectors.count)
        for selector in rules.selectors {
            reply.map(3)
            write(selector, into: &reply)
        }
    }

    /// The hash of a weak password gives it away, so only an admin sees hashes.
    private static func visible(_ user: User, to client: Client) -> User {
        var user = user
        if client.role != .admin { user.passwordHashes = [] }
        return user
    }

    private static func write(_ selector: Selector, into reply: inout ReplyWriter) {
        reply.field("commands", selector.commandRules.joined(separator: " "))
        reply.field("keys", selector.keyRules.joined(separator: " "))
        reply.field("channels", selector.channelRules.joined(separator: " "))
    }

    private static func write(_ texts: [String], into reply: inout ReplyWriter) {
        reply.array(texts.count)
        for text in texts { reply.bulk(text: text) }
    }

    /// `ACL DRYRUN name command [argument ...]`. It judges by the rules, and not by the role.
    static func dryRun(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard let user = request.server.access.gate.table.user(named: request.text(at: 2)) else {
            throw .line("ERR User '\(request.excerpt(at: 2))' not found")
        }
        let table = ServerCommand.table
        let frame = request.frame.dropFirst(3)
        guard let spec = table.command(for: frame) else {
            throw .line("ERR Command '\(request.excerpt(at: 3))' not found")
        }
        guard spec.arity < 0 ? frame.count >= -spec.arity : frame.count == spec.arity else {
            return table.wrongArgumentCount(spec.id, into: &reply)
        }
        func refuse(_ action: String, _ object: some Sequence<UInt8>, _ kind: String) {
            let text = "This user has no permissions to \(action) the '".utf8
            (Array(text) + object + "' \(kind)".utf8).withUnsafeBytes { reply.bulk($0) }
        }
        switch request.server.access.permissions(of: user).denial(of: spec.id, frame) {
        case nil: reply.ok()
        case .command: refuse("run", spec.fullName.utf8, "command")
        case .key(let position): refuse("access", frame[position], "key")
        case .channel(let position): refuse("access", frame[position], "channel")
        }
    }

    // MARK: Others

    /// `ACL CAT [category]`
    static func categories(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count > 2 else { return write(CommandNames.categories, into: &reply) }
        guard request.count == 3 else { throw request.subcommandError }
        let name = request.excerpt(at: 2).lowercased()
        guard CommandNames.categories.contains(name) else {
            throw .line("ERR Unknown category '\(request.excerpt(at: 2))'")
        }
        let specs = ServerCommand.table.all.filter {
            !$0.isOfSentinel && CommandNames.category(name, contains: $0)
        }
        write(specs.map(\.fullName), into: &reply)
    }

    /// `ACL GENPASS [bits]`
    static func generatePassword(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        guard request.count <= 3 else { throw request.subcommandError }
        let bits = request.count == 3 ? try request.integer(at: 2) : 256
        guard (1...4_096).contains(bits) else {
            throw .line(
                "ERR ACL GENPASS argument must be the number of bits for the output password, a "
                    + "positive number up to 4096")
        }
        let digits = Secrets.randomBytes((bits + 3) / 4).map { Hexadecimal.digit($0 & 15) }
        digits.withUnsafeBytes { reply.bulk($0) }
    }

    /// `ACL LOG [count | RESET]`: the refusals of this node, the latest first.
    static func log(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count <= 3 else { throw request.subcommandError }
        if request.count == 3, request.has("reset", at: 2) {
            request.server.access.log.withLock { $0.removeAll() }
            return reply.ok()
        }
        let count = request.count == 3 ? max(0, try request.integer(at: 2)) : 10
        let entries = request.server.access.log.withLock { $0.entries.suffix(count) }
        let now = NodeClock.now()
        let wall = NodeClock.wallMilliseconds()
        func unixTime(_ time: Instant) -> Int64 {
            wall - Int64(time.duration(to: now).wholeMilliseconds)
        }
        reply.array(entries.count)
        for entry in entries.reversed() {
            reply.map(10)
            reply.field("count", entry.count)
            reply.field("reason", entry.refusal.reason.rawValue)
            reply.field("context", entry.refusal.context.rawValue)
            reply.bulk("object")
            entry.refusal.object.withUnsafeBytes { reply.bulk($0) }
            reply.field("username", entry.refusal.username)
            reply.bulk("age-seconds")
            reply.double(Double(entry.time.duration(to: now).wholeMilliseconds) / 1_000)
            reply.field("client-info", entry.client)
            reply.field("entry-id", entry.id)
            reply.field("timestamp-created", unixTime(entry.firstTime))
            reply.field("timestamp-last-updated", unixTime(entry.time))
        }
    }
}

extension Request {
    /// As much of an argument as Redis quotes in an error.
    fileprivate func excerpt(at position: Int) -> String {
        String(decoding: frame[position].prefix(128), as: UTF8.self)
    }

}

let aclHelp = [
    "CAT [category]", "    Lists the ACL categories, or the commands in a category.",
    "DELUSER name [name ...]", "    Deletes users on all nodes, and closes their connections.",
    "DRYRUN name command [arg ...]",
    "    Checks whether a user's rules allow a command, without running it.",
    "GENPASS [bits]", "    Generates a random password, 256 bits long by default.",
    "GETUSER name", "    Shows the flags and rules of a user.",
    "LIST", "    Lists all users with their rules, one per line.",
    "LOAD", "    Not supported: there is no ACL file.",
    "LOG [count|RESET]", "    Lists or clears the commands and logins that this node has denied.",
    "SAVE", "    Does nothing, because users are always saved to disk.",
    "SETUSER name [rule ...]",
    "    Creates or changes a user on all nodes. Accepts the Redis ACL rules, and also",
    "    role=(viewer|operator|admin|none).",
    "USERS", "    Lists the names of all users.",
    "WHOAMI", "    Returns the user that this connection is authenticated as.",
]
