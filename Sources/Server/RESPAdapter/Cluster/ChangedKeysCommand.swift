// `CHANGEDKEYS position`, by which an export follows a shard. `BacklogFeed.swift` in `KeyImport`
// describes the reply, and `Backlog+ChangedKeys.swift` in `ShardReplication` finds its content.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Synchronization

enum ChangedKeysCommand {
    static func changedKeys(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        // A forged position can make values pass for names, so the client must have the right to
        // read all of them.
        if !client.mayImport { try client.authorize(.admin) }
        guard request.sender.details.withLock({ $0.rights.readsAllKeys }) else {
            throw .line("NOPERM CHANGEDKEYS needs the permission to read all keys")
        }
        guard client.gate.holdsLease else {
            if client.gate.mustWait { return client.wait(for: .service) }
            throw .line("TRYAGAIN This node is not a primary that holds the lease of its shard")
        }
        guard let changes = request.server.service.replicas.changedKeys(after: request.text(at: 1))
        else {
            throw .line(
                """
                TRYAGAIN This node keeps no backlog; a primary without replicas keeps one only \
                while an export runs
                """)
        }
        client.dependOnKeys()
        reply.dependOnAllWrites()
        let refusesWrites = reportsRefusal(request.server.service)
        reply.array(refusesWrites ? 7 : 6)
        write(changes, of: client.gate.routing, into: &reply)
        if refusesWrites { reply.integer(1) }
    }

    /// Whether to tell the export that this primary refuses writes for lack of copies or disk. An
    /// export of 0.8.0 would take the longer reply for an error.
    private static func reportsRefusal(_ service: ClusterService) -> Bool {
        guard let refusal = service.writeRefusal, refusal != .memoryFull else { return false }
        return service.view.state.featureLevel >= .eighth
    }

    private static func write(
        _ changes: ChangedKeys, of routing: RoutingSnapshot, into reply: inout ReplyWriter
    ) {
        let ranges = routing.keyspace == .slots ? changes.emptied.ranges.map(\.description) : []
        let databases =
            routing.keyspace == .slots
            ? [] : changes.emptied.slots.map(\.index).filter { $0 < routing.databaseCount }
        reply.bulk(text: changes.origin)
        reply.bulk(text: changes.position)
        reply.integer(changes.state.rawValue)
        reply.bulk(text: ranges.joined(separator: ","))
        reply.array(databases.count)
        for number in databases { reply.integer(number) }
        reply.array(changes.names.count)
        for (database, names) in changes.names.sorted(by: { $0.key < $1.key }) {
            reply.array(2)
            reply.integer(database.index)
            reply.array(names.count)
            for name in names { name.withUnsafeBytes { reply.bulk($0) } }
        }
    }
}
