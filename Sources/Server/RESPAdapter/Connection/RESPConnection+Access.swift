// Who the client of a connection is, and what it may send (DESIGN D16).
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

/// The access of one connection.
struct ConnectionAccess {
    /// Whether the client may send anything. Requests then check nothing but this.
    var isUnrestricted = false
    /// Nil unless the client is logged in.
    var permissions: Permissions?
    var login: Login?
    /// ``AccessGate/generation`` at the last check of the login.
    var generation: UInt64 = 0
    var isRevoked = false
    /// Whether the audit has a request of this connection without a login. It gets only the first.
    var isAudited = false
    /// Closes an unauthenticated connection. Nil for all others.
    var deadline: Scheduled<Void>?
    /// Bytes of replies since the connection is unauthenticated.
    var replyByteCount = 0
}

extension RESPConnection {
    /// Bytes of all replies to an unauthenticated client: about a thousand times `NOAUTH`. They fit
    /// into the buffers of the kernel.
    private static let unauthenticatedReplyLimit = 32 << 10
    /// It is checked against that limit after so many bytes of replies.
    static let unauthenticatedBatchLimit = 2 << 10
    /// Bytes of one read from such a client. Otherwise NIO keeps 256 KiB for one that sends fast.
    private static let unauthenticatedReadSize = 1 << 10
    /// Bytes of requests that may wait with a postponed `AUTH`. One record of TLS brings 16 KiB.
    private static let unauthenticatedBacklogLimit = 6 << 10

    // MARK: Logins

    /// Makes the client whoever it is without `AUTH`.
    func logOut() {
        state.pointee.access.login = nil
        renewLogin()
    }

    /// Follows the users and tokens of this moment. Every login and every change of users ends
    /// here. A script of this thread may hold partitions meanwhile.
    @inline(never)
    func renewLogin() {
        state.pointee.access.generation = server.access.gate.generation
        let table = server.access.gate.table
        let former = state.pointee.access.permissions
        if let login = state.pointee.access.login {
            adopt(table.renewed(login).flatMap { table.hasRoleOfUser($0) ? $0 : nil }, in: table)
            if state.pointee.access.login == nil { revoke() }
        } else {
            adopt(state.pointee.access.isRevoked ? nil : implicitLogin(in: table), in: table)
        }
        if state.pointee.access.permissions !== former { checkStreams() }
    }

    /// The client gets no further push, and the connection closes after its replies.
    func revoke() {
        info.pushes.close()
        state.pointee.access.isRevoked = true
        state.pointee.closesWhenServed = true
    }

    /// A client that has revoked its own login still gets the reply to that.
    func closeIfRevoked(_ context: ChannelHandlerContext) {
        renewLogin()
        if hasLostRightToCopy { revoke() }
        let changesUsers = [.setUser, .deleteUser].contains(state.pointee.lastCommand)
        guard state.pointee.access.isRevoked, !(changesUsers && state.pointee.phase == .waiting)
        else { return }
        context.close(promise: nil)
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
        let host = info.channel.remoteAddress?.ipAddress ?? ""
        switch server.service.authenticate(user: name, password: password, from: host) {
        case .accepted(let login):
            state.pointee.access.login = login
            renewLogin()
            return true
        case .throttled(let delay):
            state.pointee.phase = .yielding
            state.pointee.isPostponed = true
            thread.eventLoop.assumeIsolated()
                .scheduleTask(in: .nanoseconds(delay.wholeNanoseconds)) { self.takeTurn() }
            return false
        case .refused:
            // A name that no user has may be a password in the wrong place.
            let shown = known.user(named: name) == nil ? AuditBuffer.unknownUser : name
            record(.auth, of: "AUTH".utf8, by: shown)
            audit("wrong password, or the user is off", claiming: shown)
            throw .line("WRONGPASS invalid username-password pair or user is disabled.")
        }
    }

    private func implicitLogin(in table: AccessTable) -> Login? {
        let name = info.details.withLock { $0.certificateName }
        return name.flatMap { table.login(certificateName: $0) } ?? table.anonymous
    }

    private func adopt(_ login: Login?, in table: AccessTable) {
        let user = login.flatMap { table.user(named: $0.principal.name) }
        let permissions = user.map(server.access.permissions)
        state.pointee.access.login = user == nil ? nil : login.map(table.session)
        state.pointee.access.permissions = permissions
        state.pointee.access.isUnrestricted = permissions?.isUnrestricted == true
        let rights = ClientRights(permissions, generation: state.pointee.access.generation)
        info.details.withLock { details in
            details.user = user?.name ?? User.defaultName
            details.rights = rights
        }
        user == nil ? beginLimits() : endLimits()
    }

    /// The service, for the use case of the present command.
    var service: ClusterService { server.service.acting(for: caller) }

    private var caller: Caller { caller(of: state.pointee.lastCommand) }

    private func caller(of id: CommandID) -> Caller {
        let action = ServerCommand.table[id].fullName.uppercased().replacing("|", with: " ")
        guard let login = state.pointee.access.login else {
            let nobody = Principal(name: "", role: nil)
            return Caller(principal: nobody, address: info.address, action: action)
        }
        return Caller(login, address: info.address, action: action)
    }

    // MARK: Limits before authentication

    private func beginLimits() {
        guard state.pointee.access.deadline == nil, let channel = state.pointee.context?.channel
        else { return }
        let timeout = server.settings.authenticationTimeout.wholeNanoseconds
        state.pointee.access.deadline = thread.eventLoop.scheduleTask(in: .nanoseconds(timeout)) {
            channel.close(promise: nil)
        }
        state.pointee.access.replyByteCount = 0
        state.pointee.parser.limits = .unauthenticated
        try? channel.syncOptions?.setOption(
            .recvAllocator,
            value: FixedSizeRecvByteBufferAllocator(capacity: Self.unauthenticatedReadSize))
        // Anonymous clients must not take the last positions, or nobody could log in.
        let connectionLimit = server.settings.connectionLimit
        let isCrowded = server.registry.count >= connectionLimit - connectionLimit / 10
        server.access.addUnauthenticated(
            info, limit: isCrowded ? connectionLimit / 2 : connectionLimit)?
            .close(promise: nil)
    }

    /// The client has logged in, or is gone.
    func endLimits() {
        guard let deadline = state.pointee.access.deadline.take() else { return }
        deadline.cancel()
        server.access.removeUnauthenticated(info)
        state.pointee.parser.limits = server.settings.requestLimits
        try? state.pointee.context?.channel.syncOptions?.setOption(
            .recvAllocator, value: AdaptiveRecvByteBufferAllocator())
    }

    /// Counts the replies of a batch that began unauthenticated.
    ///
    /// - Returns: False if the client has had too many, and the connection closes.
    @inline(never)
    func countUnauthenticatedReplies() -> Bool {
        guard state.pointee.access.login == nil else { return true }
        state.pointee.access.replyByteCount += thread.state.pointee.reply.count
        guard state.pointee.access.replyByteCount > Self.unauthenticatedReplyLimit else {
            return true
        }
        state.pointee.phase = .closing
        return false
    }

    /// Ends the connection if too many bytes would wait with a postponed `AUTH`.
    @inline(never)
    func refusesToHold(_ byteCount: Int) -> Bool {
        guard state.pointee.access.login == nil, byteCount > Self.unauthenticatedBacklogLimit
        else { return false }
        thread.state.pointee.reply.error(
            text: "ERR too many failed logins; wait for the reply to AUTH before sending more")
        state.pointee.phase = .closing
        return true
    }

    // MARK: Permissions

    private static let loadingError = "LOADING the node does not know its users yet"

    /// Whether the client may send this request. If not, the error is written.
    @inline(never)
    func permits(_ id: CommandID, _ frame: CommandFrame) -> Bool {
        if let permissions = state.pointee.access.permissions {
            guard let denial = permissions.denial(of: id, frame) else { return true }
            record(denial, of: id, frame)
            refuse(id, "NOPERM this user has no permissions to \(denial.text(for: id))")
        } else if ServerCommand.table[id].flags.contains(.noAuth) {
            return true
        } else {
            let isKnown = server.access.gate.table.isKnown
            if isKnown, !state.pointee.access.isAudited {
                state.pointee.access.isAudited = true
                audit("no credentials")
            }
            refuse(id, isKnown ? RESPErrorTable.line(for: .unauthenticated) : Self.loadingError)
        }
        return false
    }

    /// As in Redis, the transaction is aborted, and a refused `EXEC` ends it.
    func refuse(_ id: CommandID, _ line: String) {
        let (shared, client) = (thread.state, Client(self))
        if id == .exec {
            client.withSession { $0.refuseExec(because: line, client, into: &shared.pointee.reply) }
        } else {
            if state.pointee.isInTransaction { client.withSession { $0.abort() } }
            shared.pointee.reply.error(text: line)
        }
        endAsking()
        // A verdict with a long pattern, and its record, may have taken time.
        shared.pointee.gate.nextRefresh = 0
    }

    /// The error for a queued command whose user has lost the right to it; nil if there is none.
    func refusal(ofQueued id: CommandID, _ frame: CommandFrame) -> String? {
        guard !state.pointee.access.isUnrestricted else { return nil }
        guard let permissions = state.pointee.access.permissions else {
            return RESPErrorTable.line(for: .unauthenticated)
        }
        guard let denial = permissions.denial(of: id, frame) else { return nil }
        record(denial, of: id, frame)
        let reason =
            switch denial {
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

    /// The error for a command that a script of this client may not send; nil if there is none.
    func refusal(ofScripted id: CommandID, _ frame: CommandFrame) -> String? {
        guard !state.pointee.access.isUnrestricted else { return nil }
        guard let permissions = state.pointee.access.permissions else {
            return RESPErrorTable.line(for: .unauthenticated)
        }
        guard let denial = permissions.denial(of: id, frame) else { return nil }
        record(denial, of: id, frame, isInScript: true)
        let reason =
            switch denial {
            case .command: "run this command or subcommand"
            case .key: "access at least one of the keys mentioned in the command arguments"
            case .channel: "publish to the channel mentioned in the command"
            }
        return "ERR The user executing the script can't \(reason)"
    }

    // MARK: Records

    /// Tells the audit of a command that has emptied this node, whether alone, in a transaction or
    /// in a script. Does nothing for other commands, and after an error.
    @inline(never)
    func auditFlush(_ id: CommandID, reply: UnsafeRawBufferPointer) {
        guard id == .flushAll || id == .flushDatabase || id == .flushScripts,
            reply.first == UInt8(ascii: "+")
        else { return }
        let service = server.service.acting(for: caller(of: id))
        let name = id == .flushScripts ? "flush_scripts" : "flush_keys"
        service.recordChange(ChangeSummary(name, of: "node:\(service.view.selfID)"))
    }

    /// The service has refused the present command for the role of its user.
    func recordMissingRole() {
        record(.command, of: ServerCommand.table[state.pointee.lastCommand].fullName.utf8)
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
            username: name ?? state.pointee.access.login?.principal.name ?? User.defaultName,
            context: isInScript ? .lua : state.pointee.isInTransaction ? .multi : .toplevel)
        let now = NodeClock.now()
        info.touch(state.pointee.lastCommand, at: now)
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
}
