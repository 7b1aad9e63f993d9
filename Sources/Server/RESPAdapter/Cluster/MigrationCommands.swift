// The jobs that move slots, in the words of Valkey 9 (`CLUSTER MIGRATESLOTS` and its kin) and of
// Redis 8.4 (`CLUSTER MIGRATION`). The REST API shows the same jobs with the same ids.
//
// Figures that both measure and this node does not are left out: the time for which clients had to
// wait, the number of retries, the bytes that are left to send, and the time of the last step.

import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

extension RESPConnection {
    private var author: String { "resp:\(info.address)" }

    /// The shard whose primary this node is.
    private var ledShard: ShardID? {
        let view = server.published.view
        return view.state.role(of: view.selfID) == .primary ? view.selfNode?.shard : nil
    }

    /// Empty for a shard that is gone.
    private func primary(of shard: ShardID) -> String {
        server.published.view.lastKnown.state.shards[shard].map { "\($0.primary)" } ?? ""
    }

    private func moveReports() -> [MoveReport] {
        let view = server.published.view.lastKnown
        return view.selfNode.map { view.moveReports(of: $0.shard) } ?? []
    }

    // MARK: Valkey

    /// `CLUSTER MIGRATESLOTS SLOTSRANGE start end [start end ...] NODE id [SLOTSRANGE ...]`: slots
    /// of this node go to other ones. OK means that the job has begun.
    func migrateSlots(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let state = server.published.view.state
        guard let source = ledShard else { return reply.error("ERR This node is not a master") }
        var moves: [SlotMove] = []
        var next = 2
        while next < frame.count {
            let words = (next..<frame.count).filter { equalsIgnoringCase(frame[$0], "node") }
            guard equalsIgnoringCase(frame[next], "slotsrange"), let end = words.first,
                end > next + 1, end + 1 < frame.count
            else { return reply.error("ERR syntax error") }
            guard
                let slots = slots(
                    CommandID(.clusterMigrateSlots), frame, next + 1..<end, into: &reply),
                let node = nodeID(frame[end + 1], into: &reply)
            else { return }
            if let foreign = slots.subtracting(state.slots.slots(of: source)).ranges.first {
                return reply.error(text: "ERR Slot \(foreign.start) is not served by this node")
            }
            guard let target = state.nodes[node] else {
                return unknownNode(frame[end + 1], into: &reply)
            }
            guard state.role(of: node) == .primary else {
                return reply.error("ERR Target node is not a master")
            }
            moves.append(SlotMove(slots, from: source, to: target.shard))
            next = end + 2
        }
        let author = author
        answerLater(reply: .ok) { [moves] service throws(ClusterError) in
            _ = try await service.startMigration(
                MigrationPlan(moves), createdBy: author, idempotencyKey: nil)
        }
    }

    /// `CLUSTER GETSLOTMIGRATIONS`
    func writeSlotMigrations(into reply: inout ReplyWriter) {
        let reports = moveReports()
        reply.array(reports.count)
        for report in reports {
            let (job, move) = (report.job, report.move)
            reply.map(9)
            reply.bulk("name")
            reply.bulk(text: report.name)
            reply.bulk("operation")
            reply.bulk(text: report.isLeaving ? "EXPORT" : "IMPORT")
            reply.bulk("slot_ranges")
            reply.bulk(text: move.slots.text)
            reply.bulk("target_node")
            reply.bulk(text: primary(of: move.target))
            reply.bulk("source_node")
            reply.bulk(text: primary(of: move.source))
            reply.bulk("create_time")
            reply.integer(job.createdAt / 1_000)
            reply.bulk("state")
            reply.bulk(text: report.status.valkeyName)
            reply.bulk("message")
            reply.bulk(text: report.message)
            // Nothing is copied on write.
            reply.bulk("cow_size")
            reply.integer(0)
        }
    }

    /// `CLUSTER CANCELSLOTMIGRATIONS`: all jobs that take slots from this node.
    func cancelSlotMigrations(into reply: inout ReplyWriter) {
        let running = moveReports().filter { $0.isLeaving && !$0.status.isEnded }
        guard !running.isEmpty else { return reply.error("ERR No migrations ongoing") }
        answerLater(reply: .ok) { service throws(ClusterError) in
            _ = try await service.cancelMigrations(Set(running.map(\.job.id)))
        }
    }

    // MARK: Redis

    /// `CLUSTER MIGRATION IMPORT start end [start end ...] | STATUS [ID id | ALL] |
    /// CANCEL (ID id | ALL)`
    func executeMigration(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        if equalsIgnoringCase(frame[2], "import"), frame.count > 3 {
            return importSlots(frame, into: &reply)
        }
        let isStatus = equalsIgnoringCase(frame[2], "status")
        guard isStatus || equalsIgnoringCase(frame[2], "cancel") else {
            return reply.error("ERR syntax error")
        }
        var reports = moveReports()
        if frame.count == 5, equalsIgnoringCase(frame[3], "id") {
            let id = text(frame[4])
            reports = reports.filter { $0.job.id.description == id }
        } else if !(frame.count == 4 && equalsIgnoringCase(frame[3], "all")),
            !(isStatus && frame.count == 3)
        {
            return reply.error("ERR syntax error")
        }
        if isStatus { return write(reports, into: &reply) }
        let running = Set(reports.filter { !$0.job.status.isEnded }.map(\.job.id))
        let service = server.service
        answerLater { () async throws(ClusterError) -> LateReply in
            .integer(try await service.cancelMigrations(running))
        }
    }

    /// Slots of other nodes come to this one. The reply names the job.
    private func importSlots(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let id = CommandID(.clusterMigration)
        guard let slots = slots(id, frame, 3..<frame.count, into: &reply) else { return }
        let view = server.published.view
        guard let shard = ledShard else { return reply.error("ERR This node is not a master") }
        if let own = view.state.slots.slots(of: shard).intersection(slots).ranges.first {
            return reply.error(text: "ERR This node has slot \(own.start) already")
        }
        if let free = view.state.slots.unassigned.intersection(slots).ranges.first {
            return reply.error(
                text: "ERR Slot \(free.start) has no owner; take it with CLUSTER ADDSLOTS")
        }
        let (service, author) = (server.service, author)
        answerLater { () async throws(ClusterError) -> LateReply in
            let request = MigrationRequest(.move(slots, from: nil, to: shard))
            return .text(try await service.migrate(request, createdBy: author).id.description)
        }
    }

    private func write(_ reports: [MoveReport], into reply: inout ReplyWriter) {
        reply.array(reports.count)
        for report in reports {
            let (job, move) = (report.job, report.move)
            reply.map(10)
            reply.bulk("id")
            reply.bulk(text: job.id.description)
            reply.bulk("slots")
            reply.bulk(text: move.slots.text)
            reply.bulk("source")
            reply.bulk(text: primary(of: move.source))
            reply.bulk("dest")
            reply.bulk(text: primary(of: move.target))
            reply.bulk("operation")
            reply.bulk(text: report.isLeaving ? "migrate" : "import")
            reply.bulk("state")
            reply.bulk(text: report.status.redisName)
            reply.bulk("last_error")
            reply.bulk(text: report.message)
            reply.bulk("create_time")
            reply.integer(job.createdAt)
            reply.bulk("start_time")
            reply.integer(job.createdAt)
            reply.bulk("end_time")
            reply.integer(job.endedAt ?? 0)
        }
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
