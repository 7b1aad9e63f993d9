// The jobs that move slots, with the commands of Valkey 9 (`CLUSTER MIGRATESLOTS` and others) and
// of Redis 8.4 (`CLUSTER MIGRATION`). The REST API shows the same jobs with the same ids.
//
// Values that both measure and this node does not are left out: the time for which clients had to
// wait, the number of retries, the bytes that are left to send, and the time of the last step.

import ClusterEngine
import ClusterService
import EmberCluster
import RESPCodec

enum MigrationCommands {
    // MARK: Valkey

    /// `CLUSTER MIGRATESLOTS SLOTSRANGE start end [start end ...] NODE id [SLOTSRANGE ...]`: slots
    /// of this node go to other ones. OK means that the job has begun.
    static func migrateSlots(_ request: Request) throws(CommandError) -> PendingReply {
        let view = request.view
        let author = request.author
        let state = view.state
        let source = try view.ledShard()
        var moves: [SlotMove] = []
        var next = 2
        while next < request.count {
            guard request.has("slotsrange", at: next),
                let end = (next..<request.count).first(where: { request.has("node", at: $0) }),
                end > next + 1, end + 1 < request.count
            else { throw .syntax }
            let slots = try request.slots(at: next + 1..<end)
            let node = try request.nodeID(at: end + 1)
            if let foreign = slots.subtracting(state.slots.slots(of: source)).ranges.first {
                throw .line("ERR Slot \(foreign.start) is not served by this node")
            }
            guard let target = state.nodes[node] else { throw request.unknownNode(at: end + 1) }
            guard state.role(of: node) == .primary else {
                throw .line("ERR Target node is not a master")
            }
            moves.append(SlotMove(slots, from: source, to: target.shard))
            next = end + 2
        }
        return .ok { [moves] service throws(ClusterError) in
            _ = try await service.startMigration(
                MigrationPlan(moves), createdBy: author, idempotencyKey: nil)
        }
    }

    /// `CLUSTER GETSLOTMIGRATIONS`
    static func getSlotMigrations(_ request: Request, into reply: inout ReplyWriter) {
        let view = request.view.lastKnown
        let reports = view.ownMoves
        reply.array(reports.count)
        for report in reports {
            let job = report.job
            let move = report.move
            reply.map(9)
            reply.field("name", report.name)
            reply.field("operation", report.isLeaving ? "EXPORT" : "IMPORT")
            reply.field("slot_ranges", move.slots.text)
            reply.field("target_node", view.primaryText(of: move.target))
            reply.field("source_node", view.primaryText(of: move.source))
            reply.field("create_time", job.createdAt / 1_000)
            reply.field("state", report.status.valkeyName)
            reply.field("message", report.message)
            // Nothing is copied on write.
            reply.field("cow_size", 0)
        }
    }

    /// `CLUSTER CANCELSLOTMIGRATIONS`: all jobs that take slots from this node.
    static func cancelSlotMigrations(_ request: Request) throws(CommandError) -> PendingReply {
        let running = request.view.lastKnown.ownMoves.filter { $0.isLeaving && !$0.status.isEnded }
        guard !running.isEmpty else { throw .line("ERR No migrations ongoing") }
        return .ok { service throws(ClusterError) in
            _ = try await service.cancelMigrations(Set(running.map(\.job.id)))
        }
    }

    // MARK: Redis

    /// `CLUSTER MIGRATION IMPORT start end [start end ...] | STATUS [ID id | ALL] |
    /// CANCEL (ID id | ALL)`
    static func migration(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let isStatus = request.has("status", at: 2)
        if !isStatus { try client.authorize(.operator) }
        if request.has("import", at: 2), request.count > 3 {
            return client.answerLater(try importSlots(request))
        }
        guard isStatus || request.has("cancel", at: 2) else { throw .syntax }
        let view = request.view.lastKnown
        var reports = view.ownMoves
        if request.count == 5, request.has("id", at: 3) {
            let id = request.text(at: 4)
            reports = reports.filter { $0.job.id.description == id }
        } else if !(request.count == 4 && request.has("all", at: 3)),
            !(isStatus && request.count == 3)
        {
            throw .syntax
        }
        if isStatus { return write(reports, of: view, into: &reply) }
        let running = Set(reports.filter { !$0.job.status.isEnded }.map(\.job.id))
        client.answerLater(
            PendingReply { service throws(ClusterError) in
                .integer(try await service.cancelMigrations(running))
            })
    }

    /// Slots of other nodes come to this one. The reply names the job.
    private static func importSlots(_ request: Request) throws(CommandError) -> PendingReply {
        let slots = try request.slots(at: 3..<request.count)
        let view = request.view
        let author = request.author
        let shard = try view.ledShard()
        if let own = view.state.slots.slots(of: shard).intersection(slots).ranges.first {
            throw .line("ERR This node already owns slot \(own.start)")
        }
        if let free = view.state.slots.unassigned.intersection(slots).ranges.first {
            throw .line("ERR Slot \(free.start) has no owner; assign it with CLUSTER ADDSLOTS")
        }
        return PendingReply { service throws(ClusterError) in
            let migration = MigrationRequest(.move(slots, from: nil, to: shard))
            let job = try await service.migrate(migration, createdBy: author).commit()
            return .text(job.id.description)
        }
    }

    private static func write(
        _ reports: [MoveReport], of view: ClusterView, into reply: inout ReplyWriter
    ) {
        reply.array(reports.count)
        for report in reports {
            let job = report.job
            let move = report.move
            reply.map(10)
            reply.field("id", job.id.description)
            reply.field("slots", move.slots.text)
            reply.field("source", view.primaryText(of: move.source))
            reply.field("dest", view.primaryText(of: move.target))
            reply.field("operation", report.isLeaving ? "migrate" : "import")
            reply.field("state", report.status.redisName)
            reply.field("last_error", report.message)
            reply.field("create_time", job.createdAt)
            reply.field("start_time", job.createdAt)
            reply.field("end_time", job.endedAt ?? 0)
        }
    }
}

extension ClusterView {
    /// The moves from and to the shard of this node.
    fileprivate var ownMoves: [MoveReport] { selfNode.map { moveReports(of: $0.shard) } ?? [] }

    /// The shard whose primary this node is.
    fileprivate func ledShard() throws(CommandError) -> ShardID {
        guard state.role(of: selfID) == .primary, let shard = selfNode?.shard else {
            throw .line("ERR This node is not a master")
        }
        return shard
    }

    /// Empty for a shard that is gone.
    fileprivate func primaryText(of shard: ShardID) -> String {
        state.shards[shard].map { "\($0.primary)" } ?? ""
    }
}

extension MoveReport {
    /// 40 characters, as in Valkey: the id of the job, and the position of the move.
    fileprivate var name: String {
        let number = String(number, radix: 16)
        return "\(job.id)-" + String(repeating: "0", count: max(0, 3 - number.count)) + number
    }
}

extension SlotSet {
    /// `0-9 20-20`
    fileprivate var text: String {
        ranges.map { "\($0.start)-\($0.end)" }.joined(separator: " ")
    }
}

extension Job.Status {
    fileprivate var valkeyName: String {
        switch self {
        case .running: "snapshotting"
        case .succeeded: "success"
        case .failed: "failed"
        case .cancelled: "cancelled"
        }
    }

    fileprivate var redisName: String {
        switch self {
        case .running: "in_progress"
        case .succeeded: "completed"
        case .failed: "failed"
        case .cancelled: "canceled"
        }
    }
}
