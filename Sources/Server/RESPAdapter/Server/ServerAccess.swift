import AccessControl
import ClusterService
import EmberCluster
import NIOCore
import Synchronization

/// Asks a connection to check its login again.
struct AccessChanged: Sendable {}

/// What the connections of one server share for access control. Owner: the mutexes.
final class ServerAccess: Sendable {
    private struct Entry {
        var user: User
        /// Compiled at the first login.
        var permissions: Permissions?
        /// The latest last.
        var formerPasswords: [SecretHash] = []
    }

    /// The grants under one ``AccessGate/generation``.
    private struct Grants {
        var generation: UInt64 = 0
        var byClaim: [Grant.Claim: Grant] = [:]
    }

    let gate: AccessGate
    let authenticator: Authenticator
    let log = Mutex(AccessLog())
    private let entries = Mutex<[String: Entry]>([:])
    private let grants = Mutex(Grants())
    /// The connections without a login, by id.
    private let unauthenticated = Mutex<[UInt64: any Channel]>([:])
    /// Nil unless the server runs.
    private let eventLoop = Mutex<(any EventLoop)?>(nil)

    init(_ service: ClusterService) {
        gate = service.published.access
        authenticator = Authenticator(service)
    }

    // MARK: Users

    /// Makes every connection follow changes of users, also one that is idle or waits.
    func start(notifying registry: ConnectionRegistry, on loop: any EventLoop) {
        eventLoop.withLock { $0 = loop }
        gate.onChange { [weak self, weak registry] in
            guard let self, let registry else { return }
            followUsers()
            eventLoop.withLock { loop in
                loop?.execute {
                    for info in registry.clients {
                        info.channel.pipeline.fireUserInboundEventTriggered(AccessChanged())
                    }
                }
            }
        }
        followUsers()
    }

    func stop() { eventLoop.withLock { $0 = nil } }

    private func followUsers() {
        entries.withLock { entries in
            entries = Dictionary(
                uniqueKeysWithValues: gate.table.users.map { user in
                    var entry = entries[user.name] ?? Entry(user: user)
                    if !entry.user.hasSameRules(as: user) { entry.permissions = nil }
                    let removed = entry.user.passwordHashes.filter {
                        !user.passwordHashes.contains($0)
                    }
                    entry.formerPasswords =
                        (entry.formerPasswords + removed).suffix(User.passwordLimit)
                    entry.user = user
                    return (user.name, entry)
                })
        }
    }

    /// The passwords that this node has seen the user lose.
    func formerPasswords(of name: String) -> [SecretHash] {
        // The change may not have been announced yet.
        followUsers()
        return entries.withLock { $0[name]?.formerPasswords ?? [] }
    }

    /// All connections of a user of the log share one object.
    func permissions(of user: User) -> Permissions {
        let known = entries.withLock { $0[user.name] }
        if let known, let permissions = known.permissions, known.user.hasSameRules(as: user) {
            return permissions
        }
        let permissions = Permissions(RuleSet(stored: user.rules), for: ServerCommand.table)
        entries.withLock { entries in
            guard entries[user.name]?.user.hasSameRules(as: user) == true else { return }
            entries[user.name]?.permissions = permissions
        }
        return permissions
    }

    /// Checks a claim against the users of this moment, once for all connections that make it.
    ///
    /// - Parameter generation: ``AccessGate/generation``, just read.
    func grant(for claim: Grant.Claim, generation: UInt64) -> Grant? {
        let known = grants.withLock { $0.generation == generation ? $0.byClaim[claim] : nil }
        if let known { return known }
        let grant = Grant(claim, in: gate.table, generation: generation, compile: permissions)
        // The users and tokens limit the number of logins, but nothing limits that of certificates.
        if case .certificate = claim { return grant }
        grants.withLock { grants in
            if grants.generation < generation { grants = Grants(generation: generation) }
            if grants.generation == generation { grants.byClaim[claim] = grant }
        }
        return grant
    }

    // MARK: Connections without a login

    var unauthenticatedCount: Int { unauthenticated.withLock { $0.count } }

    /// - Parameter limit: How many such connections there may be now.
    /// - Returns: The oldest one, if it must make room.
    func addUnauthenticated(_ info: ClientInfo, limit: Int) -> (any Channel)? {
        unauthenticated.withLock { channels in
            defer { channels[info.id] = info.channel }
            guard channels.count >= limit, let oldest = channels.keys.min() else { return nil }
            return channels.removeValue(forKey: oldest)
        }
    }

    /// The caller closes it.
    func removeOldestUnauthenticated() -> (any Channel)? {
        unauthenticated.withLock { channels in
            guard let oldest = channels.keys.min() else { return nil }
            return channels.removeValue(forKey: oldest)
        }
    }

    func removeUnauthenticated(_ info: ClientInfo) {
        unauthenticated.withLock { $0[info.id] = nil }
    }
}
