// The leader gives their roles to the nodes that have joined by themselves: step 6 of
// `ClusterEngine+Forming`.

@_spi(Mutants) import EmberCluster
import RaftConsensus

extension ClusterEngine {
    var newcomerPlan: NewcomerPlan {
        NewcomerPlan(state: state, alive: Set(state.nodes.map(\.id).filter { isAlive($0) }))
    }

    /// - Returns: Whether a change was proposed.
    mutating func assignNewcomers(at now: Instant) -> Bool {
        guard !state.formation.newcomers.isEmpty || state.awaitsFounders else { return false }
        clock.wake(by: now.advanced(by: EngineClock.idleInterval.lowerBound))
        var commands = newcomerPlan.commands
        if let layout { commands.append(firstSpec ?? .formation(layout)) }
        // A removal that waits for the voter controller must not hold up the other controllers.
        for command in commands where !mustYieldVote(command, at: now) {
            // Newcomers that have their roles do not affect each other, and finish together.
            let together =
                command.finishesNewcomer ? commands.filter(\.finishesNewcomer) : [command]
            for command in together { proposeInternally(command, at: now) }
            return true
        }
        return false
    }

    // MARK: The founders

    /// The members that are alive and have completed their join, in the order of `--founders`.
    private var gatheredFounders: [ClusterNode] {
        func rank(_ node: ClusterNode) -> (Int, String) {
            (settings.forming.position(of: node.address) ?? .max, node.address.description)
        }
        return state.nodes.filter {
            $0.address != .none && state.arrivals[$0.id] == nil && isAlive($0.id)
        }.sorted { rank($0) < rank($1) }
    }

    private var firstSpec: ClusterCommand? {
        guard settings.forming.writesSpec else { return nil }
        return state.firstSpec(replicasPerShard: settings.forming.replicasPerShard)
    }

    /// The entry that creates the first shards, laid out as a bootstrap does; nil until all
    /// founders are ready.
    private var layout: FormationStep? {
        let forming = settings.forming
        guard forming.isOn, state.awaitsFounders, state.refusal(ofChoosing: forming.keyspace) == nil
        else { return nil }
        let nodes = Array(gatheredFounders.prefix(forming.founders.count))
        // Wait for the full set of voters, so that the cluster takes keys only once it has its full
        // failure tolerance.
        let voterCount = VoterPlan.voterCount(
            state.settings.voters, nodes: nodes.count, limit: nodes.count)
        guard nodes.count == forming.founders.count, nodes.allSatisfy({ isServing($0.id) }),
            raft.configuration.voters.count >= voterCount,
            raft.configuration.outgoingVoters.isEmpty
        else { return nil }
        let targets = nodes.map(\.address).map {
            JoinTarget(host: $0.host, respPort: $0.respPort, busPort: $0.busPort)
        }
        var zones = nodes.map(\.zone)
        if Mutant.layoutIgnoresZones.isPlanted { zones = nodes.map { _ in "" } }
        let manifest = BootstrapManifest(
            nodes: targets, replicasPerShard: forming.replicasPerShard, keyspace: forming.keyspace)
        let placement = manifest.placement(zones: zones, hosts: nodes.map(\.host))
            .map { group in group.map { nodes[$0].id } }
        let groups = state.firstShards(of: nodes.map(\.id), placedAs: placement)
        guard let first = groups.first else { return nil }
        let step: FormationStep =
            forming.keyspace == .slots ? .layOut(groups) : .layOutDatabases(first)
        // The entry changes nothing while the shards wait for their first replicas.
        var trial = state
        return trial.apply(.formation(step), at: applied.rawValue + 1) == .unchanged ? nil : step
    }

    /// Explains why the cluster's first shards have not been created yet, for use in a message.
    var gatheringBlocker: String {
        if let refusal = state.refusal(ofChoosing: settings.forming.keyspace) {
            return "the founders cannot form their cluster: \(refusal)"
        }
        let present = gatheredFounders.map(\.address)
        let all = settings.forming.founders
        guard present.count < all.count else {
            let waiting = state.shards.first { $0.floor == .rising && !$0.replicas.isEmpty }
            return "all founders have joined; "
                + (waiting.map { "waiting for a replica of shard \($0.id.short) to be in sync" }
                    ?? "creating the shards")
        }
        let listed = Set(present.compactMap(settings.forming.position))
        let text = "\(present.count) of \(all.count) founders have joined and are alive"
        // A founder that announces another name than the list has is not recognised here.
        guard listed.count == present.count,
            let missing = all.indices.first(where: { !listed.contains($0) })
        else { return text }
        return "\(text); waiting for \(all[missing].respAuthority)"
    }
}

extension ClusterCommand {
    fileprivate var finishesNewcomer: Bool {
        if case .formation(.finish) = self { true } else { false }
    }
}
