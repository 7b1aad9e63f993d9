// Who the client of a connection is, and what it may send (see "Access" in
// ClusterService/DESIGN.md).
//
//     unauthenticated → logged in    by AUTH or a certificate, or while `default` is open
//     logged in → unauthenticated    RESET
//     logged in → revoked            the user is off or deleted, or the password or token is gone;
//                                    or the connection has a stream that its user may not begin
//
// An unauthenticated connection has small limits on its requests, its replies and its time. A
// revoked one is closed.

import AccessControl
import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import RESPCodec
import Synchronization

/// The login of one connection.
struct ConnectionAccess {
    /// Bytes of all replies to an unauthenticated client: about a thousand times `NOAUTH`. They fit
    /// into the buffers of the kernel.
    private static let replyByteLimit = 32 << 10

    /// Whether the client may send anything. Requests then check nothing but this.
    private(set) var isUnrestricted = false
    /// Nil unless the client is logged in.
    private(set) var permissions: Permissions?
    private(set) var login: Login?
    /// ``AccessGate/generation`` at the last check of the login.
    private(set) var generation: UInt64 = 0
    /// The login that was presented at that check; nil for none.
    var presented: Login?
    private(set) var isRevoked = false
    private var isAudited = false
    /// Bytes of replies since the connection is unauthenticated.
    private var replyByteCount = 0
    private let isConfined: Bool
    /// The time for a login begins after the TLS handshake, which has a time limit of its own.
    private(set) var awaitsHandshake: Bool
    /// Whether the limits of an unauthenticated client hold.
    private var hasLimits = false

    /// - Parameter isConfined: Whether the port takes only some commands, whoever sends them. The
    ///   client is never unrestricted then.
    init(isConfined: Bool = false, awaitsHandshake: Bool = false) {
        self.isConfined = isConfined
        self.awaitsHandshake = awaitsHandshake
    }

    mutating func endHandshake() { awaitsHandshake = false }

    /// - Returns: False if the limits hold already.
    mutating func beginLimits() -> Bool { !exchange(&hasLimits, with: true) }

    /// - Returns: False if there were none.
    mutating func endLimits() -> Bool { exchange(&hasLimits, with: false) }

    /// Makes a checked login that of the connection.
    ///
    /// - Parameter grant: Nil if the client is not logged in any more.
    mutating func renew(_ grant: Grant?, generation: UInt64) {
        self.generation = generation
        login = grant?.login
        permissions = grant?.permissions
        isUnrestricted = !isConfined && permissions?.isUnrestricted == true
        if grant != nil { replyByteCount = 0 }
    }

    mutating func revoke() { isRevoked = true }

    /// - Returns: False if an unauthenticated client has had too many bytes of replies.
    mutating func admitReplies(of byteCount: Int) -> Bool {
        if login == nil { replyByteCount += byteCount }
        return replyByteCount <= Self.replyByteLimit
    }

    /// - Returns: Whether the audit gets this request without a login. It gets only the first.
    mutating func auditsRequest() -> Bool { !exchange(&isAudited, with: true) }
}

extension RESPConnection {
    /// The replies to an unauthenticated client are counted after so many bytes.
    static let unauthenticatedBatchLimit = 2 << 10
    /// Bytes of one read from such a client. Otherwise NIO keeps 256 KiB for one that sends fast.
    private static let unauthenticatedReadSize = 1 << 10
    /// Bytes of requests that may wait with a postponed `AUTH`. One record of TLS brings 16 KiB.
    private static let unauthenticatedBacklogLimit = 6 << 10

    // MARK: Logins

    /// Makes the client whoever it is without `AUTH`.
    func logOut() { adopt(nil) }

    /// Follows the users and tokens of this moment.
    func renewLogin() { adopt(access.login) }

    /// A request or a push may overtake the notice of a change of users.
    @inline(__always)
    func renewLoginIfStale() {
        if access.generation != server.access.gate.generation { renewLogin() }
    }

    /// Every login and every change of users ends here. A script of this thread may hold partitions
    /// meanwhile.
    @inline(never)
    private func adopt(_ login: Login?) {
        let generation = server.access.gate.generation
        let former = access.permissions
        let grant =
            login == nil && access.isRevoked
            ? nil : server.access.grant(for: claim(of: login), generation: generation)
        access.renew(grant, generation: generation)
        access.presented = login
        info.details.withLock { details in
            details.user = grant?.login.principal.name ?? User.defaultName
            details.rights = grant?.rights ?? ClientRights(generation: generation)
            switch grant == nil ? nil : login?.credential {
            case .password(let hash)?: details.password = hash
            // The session of `default` stands for its earlier login.
            case .session?: break
            case .some(.none), .token?, .certificate?, nil: details.password = nil
            }
        }
        grant == nil ? beginLimits() : endLimits()
        if login != nil, grant == nil { revoke() }
        if access.permissions !== former { checkStreams() }
    }

    private func claim(of login: Login?) -> Grant.Claim {
        if let login { return .login(login) }
        return info.details.withLock { $0.certificateName }.map { .certificate($0) } ?? .anonymous
    }

    /// The client gets no further push, and the connection closes after its replies.
    func revoke() {
        info.pushes.close()
        access.revoke()
        inbound.closeWhenServed()
    }

    /// A client that has revoked its own login still gets the reply to that.
    func closeIfRevoked(_ context: ChannelHandlerContext) {
        renewLogin()
        if !allowsCopy(under: access) { revoke() }
        let changesUsers = [.setUser, .deleteUser].contains(lastCommand)
        guard access.isRevoked, !(changesUsers && inbound.isWaiting)
        else { return }
        context.close(promise: nil)
    }

    /// Whether ``closeIfRevoked(_:)`` would close this connection under other users and tokens.
    func wouldBeRevoked(in table: AccessTable, compile: (User) -> Permissions) -> Bool {
        guard !access.isRevoked else { return false }
        var next = access
        let grant = Grant(
            claim(of: access.login), in: table, generation: access.generation, compile: compile)
        next.renew(grant, generation: access.generation)
        return access.login != nil && grant == nil || !allowsCopy(under: next)
            || next.permissions !== access.permissions && !allowsStreams(under: next.permissions)
    }

    /// Checks a password. After a failure the client stays who it was.
    ///
    /// - Returns: False if the request is postponed, because its host has failed too often. A
    ///   refusal would also hit clients with the right password.
    func logIn(as name: String, password: UnsafeRawBufferPointer) throws(CommandError) -> Bool {
        let known = server.access.gate.table
        guard known.isKnown || known.user(named: name) != nil && name != User.defaultName else {
            throw .line(Self.loadingError)
        }
        let delayedSince = calls.loginDelayedSince.take()
        let authenticator = server.access.authenticator
        switch authenticator.authenticate(user: name, password: password, from: info.host) {
        case .accepted(let login):
            if let delayedSince { thread.waits.noteDelayedLogin(since: delayedSince, on: thread) }
            // Some pools log in again each time that they hand out a connection.
            if login == access.presented { renewLoginIfStale() } else { adopt(login) }
            return true
        case .throttled(let delay):
            calls.loginDelayedSince = delayedSince ?? thread.gate.refreshedAt
            inbound.postpone()
            takeTurn(after: delay)
            return false
        case .refused:
            // A name that no user has may be a password in the wrong place.
            let shown = known.user(named: name) == nil ? AuditBuffer.unknownUser : name
            record(.auth, of: "AUTH".utf8, by: shown)
            audit("wrong password, or the user is disabled", claiming: shown)
            throw .line("WRONGPASS invalid username-password pair or user is disabled.")
        }
    }

    /// The service, for the use case of the present command.
    var service: ClusterService { server.service.acting(for: caller) }

    private var caller: Caller { caller(of: lastCommand) }

    private func caller(of id: CommandID) -> Caller {
        let spec = ServerCommand.table[id]
        let name = spec.container.map { "\($0) \(spec.name)" } ?? spec.name.description
        let action = name.uppercased()
        guard let login = access.login else {
            let nobody = Principal(name: "", role: nil)
            return Caller(principal: nobody, address: info.address, action: action)
        }
        return Caller(login, address: info.address, action: action)
    }

    // MARK: Limits before authentication

    private func beginLimits() {
        guard let channel = context?.channel else { return }
        if loginDeadline == nil, !access.awaitsHandshake {
            loginDeadline = thread.eventLoop.run(after: server.settings.authenticationTimeout) {
                channel.close(promise: nil)
            }
        }
        guard access.beginLimits() else { return }
        parser.limits = .unauthenticated
        try? channel.syncOptions?.setOption(
            .recvAllocator,
            value: FixedSizeRecvByteBufferAllocator(capacity: Self.unauthenticatedReadSize))
        // Anonymous clients must not take the last connections, or nobody could log in.
        let limit = server.connectionLimit.inForce
        let isCrowded = server.registry.count >= limit - limit / 10
        server.access.addUnauthenticated(info, limit: isCrowded ? limit / 2 : limit)?
            .close(promise: nil)
    }

    /// The client has logged in, or is gone.
    func endLimits() {
        guard access.endLimits() else { return }
        loginDeadline.take()?.cancel()
        server.access.removeUnauthenticated(info)
        parser.limits = server.settings.requestLimits
        try? context?.channel.syncOptions?.setOption(
            .recvAllocator, value: AdaptiveRecvByteBufferAllocator())
    }

    /// Counts the replies of a batch that began unauthenticated.
    ///
    /// - Returns: False if the client has had too many, and the connection closes.
    @inline(never)
    func countUnauthenticatedReplies(_ byteCount: Int) -> Bool {
        if access.admitReplies(of: byteCount) { return true }
        inbound.close()
        return false
    }

    /// Ends the connection if too many bytes would wait with a postponed `AUTH`.
    @inline(never)
    func refusesToHold(_ byteCount: Int, into reply: inout ReplyWriter) -> Bool {
        guard access.login == nil, byteCount > Self.unauthenticatedBacklogLimit
        else { return false }
        reply.error(
            "ERR too many failed logins; wait for the reply to AUTH before sending more commands")
        inbound.close()
        return true
    }

    // MARK: Permissions

    private static let loadingError = "LOADING the node has not loaded its ACL users yet"

    /// Whether the client may send this request. If not, the error is written, or the connection
    /// is closed.
    @inline(never)
    func permits(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) -> Bool {
        if info.sentinel?.refusesClients(of: server) == true {
            inbound.close()
        } else if info.sentinel != nil, !id.isAtSentinelPort {
            reply.error(text: SentinelCommands.refusal(of: id))
        } else if let permissions = access.permissions {
            guard let denial = permissions.denial(of: id, frame) else { return true }
            record(denial, of: id, frame)
            let line = "NOPERM this user has no permissions to \(denial.text(for: id))"
            refuse(id, line, into: &reply)
        } else if ServerCommand.table[id].flags.contains(.noAuth) {
            return true
        } else {
            let isKnown = server.access.gate.table.isKnown
            if isKnown, access.auditsRequest() { audit("no credentials") }
            let line = isKnown ? RESPErrorTable.line(for: .unauthenticated) : Self.loadingError
            refuse(id, line, into: &reply)
        }
        return false
    }

    /// As in Redis, the transaction is aborted, and a refused `EXEC` ends it.
    func refuse(_ id: CommandID, _ line: String, into reply: inout ReplyWriter) {
        let client = Client(self)
        if id == .exec {
            client.withSession { $0.refuseExec(because: line, client, into: &reply) }
        } else {
            if isInTransaction { client.withSession { $0.abort() } }
            reply.error(text: line)
        }
        endAsking()
        // A verdict with a long pattern, and its record, may have taken time.
        thread.gate.nextRefresh = 0
    }

    /// The error for a queued command whose user has lost the right to it, or for a command that a
    /// script of this client may not send; nil if there is none.
    func refusal(of id: CommandID, _ frame: CommandFrame, isInScript: Bool) -> String? {
        guard !access.isUnrestricted else { return nil }
        guard let permissions = access.permissions else {
            return RESPErrorTable.line(for: .unauthenticated)
        }
        guard let denial = permissions.denial(of: id, frame) else { return nil }
        record(denial, of: id, frame, isInScript: isInScript)
        return isInScript ? denial.errorInScript : denial.errorInTransaction
    }

    // MARK: Records

    /// Tells the audit of a command that has emptied this node, whether alone, in a transaction or
    /// in a script. Does nothing for other commands, and after an error.
    @inline(never)
    func auditFlush(_ id: CommandID, reply: UnsafeRawBufferPointer, mayBeUndone: Bool = false) {
        guard id == .flushAll || id == .flushDatabase || id == .flushScripts,
            reply.first == UInt8(ascii: "+")
        else { return }
        let service = server.service.acting(for: caller(of: id))
        if id == .flushScripts {
            service.recordChange(ChangeSummary("flush_scripts", of: "node:\(service.view.selfID)"))
        } else {
            let keyCount = thread.flushReport.keyCount
            let time = thread.flushReport.markTime
            let database = id == .flushDatabase ? database : nil
            let record = { service.recordFlush(of: keyCount, in: database, at: time) }
            if mayBeUndone { thread.commitActions.add(record) } else { record() }
        }
    }

    /// The service has refused the present command for the role of its user.
    func recordMissingRole() {
        record(.command, of: ServerCommand.table[lastCommand].fullName.utf8)
    }

    private func record(
        _ denial: Denial, of id: CommandID, _ frame: CommandFrame, isInScript: Bool = false
    ) {
        switch denial {
        case .command:
            record(.command, of: ServerCommand.table[id].fullName.utf8, isInScript: isInScript)
        case .key(let position): record(.key, of: frame[position], isInScript: isInScript)
        case .channel(let position): record(.channel, of: frame[position], isInScript: isInScript)
        }
        // The audit is for operators, who need not know the names of keys.
        audit("no permission to \(denial.text(for: id))")
    }

    private func audit(_ cause: String, claiming name: String? = nil) {
        var caller = caller
        if let name { caller.principal = Principal(name: name, role: nil) }
        server.service.recordRefusal(of: caller, because: cause)
    }

    private func record(
        _ reason: AccessLog.Refusal.Reason, of object: some Collection<UInt8>,
        by name: String? = nil, isInScript: Bool = false
    ) {
        let refusal = AccessLog.Refusal(
            reason, object: object,
            username: name ?? access.login?.principal.name ?? User.defaultName,
            context: isInScript ? .lua : isInTransaction ? .multi : .toplevel)
        let now = NodeClock.now()
        info.touch(lastCommand, at: now)
        server.statistics.countDenial(reason)
        server.access.log.withLock { _ = $0.record(refusal, at: now) { info.line(at: now) } }
    }
}

extension Denial {
    fileprivate func text(for id: CommandID) -> String {
        switch self {
        case .command: "run the '\(ServerCommand.table[id].fullName)' command"
        case .key: "access one of the keys used as arguments"
        case .channel: "access one of the channels used as arguments"
        }
    }

    fileprivate var errorInTransaction: String {
        let reason =
            switch self {
            case .command: "execute the command or subcommand"
            case .key: "touch the specified keys"
            case .channel: "access one of the channels used as arguments"
            }
        return """
            NOPERM ACLs rules changed between the moment the transaction was accumulated and the \
            EXEC call. This command is no longer allowed for the following reason: no permission \
            to \(reason)
            """
    }

    fileprivate var errorInScript: String {
        let reason =
            switch self {
            case .command: "run this command or subcommand"
            case .key: "access at least one of the keys mentioned in the command arguments"
            case .channel: "publish to the channel mentioned in the command"
            }
        return "ERR The user executing the script can't \(reason)"
    }
}
