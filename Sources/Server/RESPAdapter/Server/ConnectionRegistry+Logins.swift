// What the API learns about the logins of this node's connections.

import AccessControl
import ClusterService
import EmberCluster
import HostSystem
import NIOCore
import Synchronization

/// Counts the connections that another ``AccessTable`` would close. Only a connection's own thread
/// knows its subscriptions, so each connection gets the probe as an event. Owner: the mutex.
final class RevocationProbe: Sendable {
    private let table: AccessTable
    /// By the name of the user, so that new rules are compiled once.
    private let compiled = Mutex<[String: Permissions]>([:])
    fileprivate let revokedCount = Atomic<Int>(0)
    fileprivate let finishedThreadCount = Atomic<Int>(0)

    fileprivate init(_ table: AccessTable) { self.table = table }

    func examine(_ connection: RESPConnection) {
        let isRevoked = connection.wouldBeRevoked(in: table) { user in
            if let known = compiled.withLock({ $0[user.name] }) { return known }
            let permissions = connection.server.access.permissions(of: user)
            compiled.withLock { $0[user.name] = permissions }
            return permissions
        }
        if isRevoked { revokedCount.wrappingAdd(1, ordering: .relaxed) }
    }
}

extension ConnectionRegistry {
    func countRevoked(by table: AccessTable) async -> Int? {
        let start = NodeClock.now()
        let probe = RevocationProbe(table)
        let parts = Dictionary(grouping: clients) { ObjectIdentifier($0.channel.eventLoop) }.values
        for part in parts {
            part[0].channel.eventLoop.execute {
                for info in part { info.channel.pipeline.fireUserInboundEventTriggered(probe) }
                probe.finishedThreadCount.wrappingAdd(1, ordering: .releasing)
            }
        }
        while probe.finishedThreadCount.load(ordering: .acquiring) < parts.count {
            guard start.duration(to: NodeClock.now()) < ClosedClients.waitLimit,
                (try? await Task.sleep(for: .milliseconds(2))) != nil
            else { return nil }
        }
        return probe.revokedCount.load(ordering: .relaxed)
    }

    func countLogins(of user: String, with passwords: [SecretHash]) -> [Int] {
        var counts: [SecretHash: Int] = [:]
        for info in clients {
            let password = info.details.withLock { $0.user == user ? $0.password : nil }
            if let password { counts[password, default: 0] += 1 }
        }
        return passwords.map { counts[$0] ?? 0 }
    }
}
