package import EmberCluster

/// The log of a cluster whose archive is on. Shards 0 and 1 have half of the slots each, and
/// shard 2 has none. With databases, shard 0 has all.
package struct TopologyLog: Sendable {
    package private(set) var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    package private(set) var index: Revision = 0
    package private(set) var shards: [ShardID] = []

    /// The number with which the leader has claimed the archive.
    package static let writer: UInt64 = 7
    /// Made once, because an assignment visits every slot.
    package static let formed = TopologyLog(.slots)
    package static let withDatabases = TopologyLog(.databases)

    private init(_ keyspace: KeyspaceKind) {
        for number in 1...3 {
            let id = NodeID(high: UInt64(number), middle: 0, low: 0)
            let address = NodeAddress(host: "h\(number)", respPort: 1, httpPort: 2, busPort: 3)
            if number == 1 {
                apply(.found(founder: id, address: address, at: .highest))
            } else {
                let nonce = UInt64(number)
                apply(
                    .admitNode(
                        NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: nonce)))
                apply(.arriveNode(id, nonce: nonce))
            }
            shards += [state.nodes[id]?.shard].compactMap(\.self)
        }
        let low = SlotSet.all.first(HashSlot.count / (keyspace == .slots ? 2 : 1))
        apply(
            .assignSlots(
                [
                    SlotAssignment(shard: shards[0], slots: low),
                    SlotAssignment(shard: shards[1], slots: SlotSet.all.subtracting(low)),
                ].filter { !$0.slots.isEmpty }))
        state.settings.keyspace = keyspace
        apply(.archive(.claim(writer: Self.writer)))
    }

    /// The entry must not be refused.
    package mutating func apply(_ command: ClusterCommand) {
        index += 1
        if case .refused(let error) = state.apply(command, at: index) {
            preconditionFailure("\(command.name) is refused: \(error)")
        }
    }

    package func history(of shard: Int) -> History {
        History(shard: shards[shard], since: state.shards[shards[shard]]!.primarySince, boot: 1)
    }

    /// The shard begins another history, as after a failover.
    package mutating func replacePrimary(of shard: Int) {
        let node = state.shards[shards[shard]]!.primary
        let process = NodeProcess(id: node, boot: Boot(rawValue: index), place: .unknown)
        apply(.admitProcess(process, after: state.processes[node]?.boot ?? .none))
    }

    package mutating func start(_ kind: Job.Kind, at time: Int64 = 0) -> JobID {
        let job = job(kind, at: time)
        apply(.createJob(job))
        return job.id
    }

    private func job(_ kind: Job.Kind, at time: Int64 = 0) -> Job {
        Job(id: JobID(high: index, low: 1), kind: kind, createdAt: time, createdBy: "test")
    }

    // MARK: Moves

    package mutating func beginMove(of slots: SlotSet, from source: Int, to target: Int) -> JobID {
        start(
            .migration(MigrationPlan([SlotMove(slots, from: shards[source], to: shards[target])])))
    }

    /// Gives the slots to the target, and ends the job.
    ///
    /// - Returns: Their new generation.
    @discardableResult
    package mutating func commitMove(_ id: JobID) -> Revision {
        guard case .migration(let plan)? = state.jobs[id]?.kind else { preconditionFailure() }
        let move = plan.moves[0]
        let since = [move.source, move.target].map { state.shards[$0]!.primarySince }
        apply(
            .pauseSlots(
                SlotPause(
                    of: move, for: id, sourceSince: since[0], targetSince: since[1], keyCount: 0)))
        let generation = index
        apply(.moveSlots(generation))
        apply(.endJob(id, .succeeded, at: 0))
        return generation
    }

    package mutating func open(_ slot: HashSlot, from source: Int, to target: Int) {
        let move = SlotMove(SlotSet(slot), from: shards[source], to: shards[target])
        apply(.openSlot(job(.migration(MigrationPlan([move])))))
    }

    /// The target gets the open slot.
    package mutating func close(_ slot: HashSlot) {
        let open = state.openSlots[slot]!
        let outcome = SlotClosing.Outcome.moved(
            sourceSince: state.shards[open.source]!.primarySince)
        apply(.closeSlot(SlotClosing(slot, opening: open.opening, outcome, at: 0)))
    }
}
