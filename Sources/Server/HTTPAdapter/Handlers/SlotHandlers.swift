// `/v1/slots` and `/v1/keyslot`: who owns a slot, and changes of owner that move no keys. For those
// that do, see `MigrationHandlers.swift`.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listSlots(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("consistency", "state", "shard_id")
        let wanted = try query.choice("state", of: SlotStateName.self)
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let state = reading.view.state
        let ranges = OwnedRange.all(in: state).filter {
            wanted.admits($0.state) && (shard == nil || shard == $0.shard)
        }
        let page = try request.page(of: ranges) { PageKey(UInt64($0.range.start.index)) }
        let document = SlotListDocument(
            revision: state.revision, slots_assigned: state.slots.assignedCount,
            slots_unassigned: HashSlot.count - state.slots.assignedCount,
            ranges: page.items.map { SlotOwnerRangeDocument($0, in: state) },
            next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getSlot(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> Route.Answer {
        let slot = try slot(in: request)
        _ = try request.query("consistency")
        let view = reading.view
        return .later { () async throws(Problem) in
            let count = try await result(
                of: await service.readKeys(isShort: true) { service.keys.keyCount(in: slot) })
            let document = SlotDocument(slot, in: view.state, at: view.selfID, keyCount: count)
            return try reply(document, from: reading, taggedBy: reading.view.state.revision)
        }
    }

    func getKeySlot(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let query = try request.query("consistency", "key", "database")
        guard let key = query.bytes("key") else {
            throw Problem(parameter: "key", "is required")
        }
        let state = reading.view.state
        let database = try query.database(in: state)
        return try reply(KeySlotDocument(key, of: database, in: state), from: reading)
    }

    func assignSlots(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let assignments = try checked(request.json(SlotAssignmentsDocument.self).assignments)
        return try await service.assignSlots(assignments).replying { try reply(to: $0) }
    }

    func unassignSlots(_ request: HTTPRequest) async throws -> Change {
        let query = try request.query("slots", "shard_id")
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id")
        guard let slots = try query.slots("slots") ?? shard.map({ _ in SlotSet.all }) else {
            throw Problem(parameter: "slots", "is required unless shard_id is set")
        }
        return try await service.unassignSlots(slots, from: shard).replying { try reply(to: $0) }
    }

    func reopenSlots(_ request: HTTPRequest) async throws -> Change {
        let slots = try request.query("slots").slots("slots") ?? .all
        return try await service.reopenSlots(slots).replying { try changeResult() }
    }

    private func reply(to report: SlotReport) throws(Problem) -> HTTPResponse {
        let after = localReading
        return try reply(AssignedSlotsDocument(report, after.view.state), from: after)
    }

    func slot(in request: HTTPRequest) throws(Problem) -> HashSlot {
        guard let slot = Int(decimal: request.parameter("slot")).flatMap({ HashSlot($0) }) else {
            throw Problem(parameter: "slot", "must be an integer from 0 to 16383")
        }
        return slot
    }
}

extension QueryParameters {
    /// Ranges as `0-100,200`.
    func slots(_ name: String) throws(Problem) -> SlotSet? {
        guard let text = try text(name) else { return nil }
        let ranges = text.split(separator: ",", omittingEmptySubsequences: false).map {
            SlotRange($0)
        }
        guard !ranges.contains(nil) else {
            throw Problem(
                parameter: name, "must be slots or slot ranges from 0 to 16383, such as 0-100,200"
            )
        }
        return SlotSet(ranges.compactMap(\.self))
    }
}

// MARK: Requests

extension ControlHandlers {
    private func checked(_ assignments: [SlotAssignmentDocument]) throws(Problem)
        -> [SlotAssignment]
    {
        guard !assignments.isEmpty else {
            throw Problem(fault: "must contain at least one shard", at: "/assignments")
        }
        var result: [SlotAssignment] = []
        for (position, assignment) in assignments.enumerated() {
            guard !assignment.slots.isEmpty else {
                throw Problem(
                    fault: "must contain at least one slot range",
                    at: "/assignments/\(position)/slots")
            }
            result.append(
                SlotAssignment(
                    shard: try shardID(
                        assignment.shard_id, at: "/assignments/\(position)/shard_id"),
                    slots: SlotSet(assignment.slots.map(\.range)),
                    expectedEpoch: assignment.expected_shard_epoch.map(
                        ShardEpoch.init(rawValue:))))
        }
        return result
    }
}

// MARK: Replies

extension AssignedSlotsDocument {
    fileprivate init(_ report: SlotReport, _ state: ClusterState) {
        let ownership = SlotOwnership(state.slots)
        self.init(
            revision: state.revision, slots_assigned: state.slots.assignedCount,
            slots_unassigned: HashSlot.count - state.slots.assignedCount,
            assignments: report.shards.compactMap { state.shards[$0] }.map {
                AssignedShardDocument($0, ownership)
            },
            left_behind: report.leftBehind.map(LeftBehindDocument.init))
    }
}

extension LeftBehindDocument {
    fileprivate init(_ left: LeftBehind) {
        self.init(
            shard_id: left.shard.description, node_id: left.node.description,
            slots: left.slots.ranges.map(SlotRangeDocument.init), key_count: left.keyCount)
    }
}
