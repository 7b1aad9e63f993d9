// A stream lasts only while its user could begin it (see "Access" in ClusterService/DESIGN.md).
// Otherwise its connection closes, which also makes a client empty its cache.

import AccessControl
import ClusterService
import EmberCluster
import Keyspace
import Synchronization

/// The rights of a connection, for other threads.
struct ClientRights: Sendable {
    /// Nil unless the client is logged in.
    private let permissions: Permissions?
    /// ``AccessGate/generation`` when they were found.
    private let generation: UInt64
    /// Whether another client may redirect its invalidations here.
    let takesInvalidations: Bool

    init(_ permissions: Permissions? = nil, generation: UInt64 = 0) {
        self.permissions = permissions
        self.generation = generation
        takesInvalidations =
            permissions.map {
                $0.allowsTracking
                    || $0.allows(.subscribe, words("subscribe", "__redis__:invalidate"))
            } ?? false
    }

    /// Whether the client may see the arguments that other clients have sent.
    var readsAllKeys: Bool { permissions?.readsAllKeys ?? false }

    /// The keys that an invalidation may name. Nil, for all keys, if the rights may be out of date.
    func visible(_ keys: [[UInt8]], by gate: AccessGate) -> [[UInt8]]? {
        generation == gate.generation ? permissions?.covered(among: keys) : nil
    }
}

extension RESPConnection {
    /// The connection has got other permissions.
    func checkStreams() {
        guard allowsStreams(under: access.permissions) else { return revoke() }
        guard let permissions = access.permissions, !permissions.isUnrestricted,
            !permissions.readsAllKeys, info.details.withLock({ $0.tracking != nil })
        else { return }
        // The client may have cached keys of which it will not hear any more.
        info.invalidate(nil, among: server.registry)
    }

    /// Whether a client with these permissions could begin all streams of this connection.
    func allowsStreams(under permissions: Permissions?) -> Bool {
        guard permissions?.isUnrestricted != true else { return true }
        let (isMonitor, tracks) = info.details.withLock { ($0.isMonitor, $0.tracking != nil) }
        guard isMonitor || tracks || subscriptions.isActive else { return true }
        guard let permissions else { return false }
        return (!isMonitor || permissions.allows(.monitor, words("monitor")))
            && (!tracks || permissions.allowsTracking)
            && Subscriber(self).isPermitted(by: permissions)
    }

    /// False if `SYNC` is sending the keys, and a client with this login could not ask for them.
    func allowsCopy(under access: ConnectionAccess) -> Bool {
        guard lastCommand == .sync, inbound.isWaiting else { return true }
        return access.login?.principal.role == .admin
            && access.permissions?.allows(.sync, words("sync")) == true
    }
}

extension Permissions {
    fileprivate var allowsTracking: Bool { allows(.tracking, words("client", "tracking", "on")) }
}

extension CommandID {
    fileprivate static let monitor = named("monitor")
    fileprivate static let subscribe = named("subscribe")
    fileprivate static let sync = named("sync")
    fileprivate static let tracking = named("client|tracking")
}

private func words(_ texts: String...) -> [[UInt8]] { texts.map { Array($0.utf8) } }
