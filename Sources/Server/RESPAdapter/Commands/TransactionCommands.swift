import DataPath
import EmberCluster
import HostSystem
import RESPCodec

/// The commands that begin, end or guard a transaction. `ClientSession` has their rules.
enum TransactionCommands {
    static func multi(_: Request, _ client: Client, into reply: inout ReplyWriter) {
        client.withSession { $0.begin(into: &reply) }
    }

    static func exec(_ request: Request, _ client: Client, into reply: inout ReplyWriter) {
        client.withSession { session in
            let hasWrites = session.transaction?.hasWrites == true
            let mark = reply.count
            let routing = session.transaction?.routing
            let limit = request.server.settings.transactionTimeLimit
            let end = client.gate.refreshedAt.advanced(by: limit)
            client.renewPublishBudgets()
            session.execute(client, isOverdue: { NodeClock.now() >= end }, into: &reply)
            client.chargeTime(to: routing)
            if hasWrites { client.noteWrite(reply, since: mark) }
            client.movePushes(beforeExecAt: mark, in: &reply)
        }
    }

    static func discard(_: Request, _ client: Client, into reply: inout ReplyWriter) {
        client.withSession { $0.discard(client, into: &reply) }
    }

    static func watch(_ request: Request, _ client: Client, into reply: inout ReplyWriter) {
        // A few keys can always be watched, whatever other clients hold.
        let room = client.isMemoryShort ? 16 << 10 : ClientSession.watchByteLimit
        client.withSession { $0.watch(request.frame, byteLimit: room, client, into: &reply) }
    }

    static func unwatch(_: Request, _ client: Client, into reply: inout ReplyWriter) {
        client.withSession { session in
            // A short request may release many keys.
            if session.byteCount > 16 << 10 { client.thread.gate.nextRefresh = 0 }
            session.unwatch(client)
        }
        reply.ok()
    }
}
