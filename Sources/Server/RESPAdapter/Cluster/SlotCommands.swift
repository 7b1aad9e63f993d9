import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

/// The subcommands of `CLUSTER` that change who owns a slot. Each answers when its change is
/// committed and applied on this node (see "Any node answers" in ClusterService/DESIGN.md).
enum SlotCommands {
    static func add(_ request: Request) throws(CommandError) -> PendingReply {
        let slots = try slots(of: request)
        return .ok { service throws(ClusterError) in try await service.addSlotsHere(slots) }
    }

    static func delete(_ request: Request) throws(CommandError) -> PendingReply {
        let slots = try slots(of: request)
        return .ok { service throws(ClusterError) in try await service.unassign(slots) }
    }

    /// `ADDSLOTS` and `DELSLOTS` name single slots; their `RANGE` forms name pairs.
    private static func slots(of request: Request) throws(CommandError) -> SlotSet {
        try request.slots(at: 2..<request.count, areRanges: request.name.hasSuffix("range"))
    }

    static func flush(_ request: Request) throws(CommandError) -> PendingReply {
        guard request.server.keyspace.totalKeyCount() == 0 else {
            throw .line("ERR DB must be empty to perform CLUSTER FLUSHSLOTS.")
        }
        return .ok { service throws(ClusterError) in try await service.flushSlotsHere() }
    }

    static func bumpEpoch(_: Request) -> PendingReply {
        PendingReply { service throws(ClusterError) in
            let (epoch, isRaised) = try await service.bumpEpochHere()
            return reply(epoch: epoch, isRaised: isRaised)
        }
    }

    private static func reply(epoch: Revision, isRaised: Bool) -> LateReply {
        .text("\(isRaised ? "BUMPED" : "STILL") \(epoch)")
    }

    /// `CLUSTER SETSLOT`, with the checks and the error texts of Redis 7.0.
    ///
    /// Tools move a slot in steps: `IMPORTING` at the target, `MIGRATING` at the source, then
    /// `MIGRATE` until `GETKEYSINSLOT` finds no key, then `NODE` at all primaries. Here the first
    /// of the two opens both ends, and the first `NODE` closes both. The others are repeats.
    static func setSlot(_ request: Request) throws(CommandError) -> PendingReply {
        let view = request.view
        let author = request.author
        guard view.state.role(of: view.selfID) != .replica else {
            throw .line("ERR Please use SETSLOT only with masters.")
        }
        let slot = try request.slot(at: 2)
        guard let action = action(of: request) else {
            throw .line(
                "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
        }
        return .ok { service throws(ClusterError) in
            try await service.setSlot(slot, action, createdBy: author)
        }
    }

    private static func action(of request: Request) -> SlotAction? {
        if request.count == 4, request.has("stable", at: 3) { return .stable }
        guard request.count == 5 else { return nil }
        let node = String(decoding: request.frame[4].prefix(128), as: UTF8.self)
        if request.has("importing", at: 3) { return .importing(from: node) }
        if request.has("migrating", at: 3) { return .migrating(to: node) }
        return request.has("node", at: 3) ? .node(node) : nil
    }

    // MARK: Transactions, as `redis-cli --cluster fix` sends them

    static func addition(_ request: Request) throws(CommandError) -> SlotChange {
        .add(try slots(of: request))
    }

    static func removal(_ request: Request) throws(CommandError) -> SlotChange {
        .remove(try slots(of: request))
    }

    static func stabilization(_ request: Request) throws(CommandError) -> SlotChange {
        guard request.has("stable", at: 3) else {
            throw .line("ERR CLUSTER SETSLOT is allowed in a transaction only with STABLE")
        }
        return .stabilize(try request.slot(at: 2))
    }

    /// Hands the changes to the service layer together. The reply is an array with one result per
    /// command.
    ///
    /// - Throws: The first wrong argument. Other than in Redis, it refuses the whole transaction.
    static func execute(
        _ transaction: Transaction, _ makeRequest: (CommandID, CommandFrame) -> Request
    ) throws(CommandError) -> PendingReply {
        var changes: [SlotChange] = []
        var author = ""
        var failure: CommandError?
        transaction.forEach { id, frame in
            guard failure == nil, let parse = ServerCommand.all[id.serverIndex].slotChange else {
                return
            }
            let request = makeRequest(id, frame)
            author = request.author
            do throws(CommandError) { changes.append(try parse(request)) } catch { failure = error }
        }
        if let failure { throw failure }
        return PendingReply { [changes, author] service in
            let results = await service.changeSlotsHere(changes, createdBy: author)
            return .several(results.map { $0.map(reply(to:)) })
        }
    }

    private static func reply(to outcome: SlotChange.Outcome) -> LateReply {
        switch outcome {
        case .done: .ok
        case .epoch(let (epoch, isRaised)): reply(epoch: epoch, isRaised: isRaised)
        }
    }
}
