// Invariants that hold whenever the engine has finished processing a batch of inputs. The simulator
// and the tests check them regularly.

import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterEngine {
    /// Traps if one of the engine's components is inconsistent in itself, or with another
    /// component.
    package func checkInvariants() {
        raft.checkInvariants()
        gossip.checkInvariants()
        calls.checkInvariants()
        follower.checkInvariants()
        holder.checkInvariants()
        granter.checkInvariants(applied: applied)
        controllers.failovers.checkInvariants()
        gather.checkInvariants()
        outbox.checkInvariants(
            waiting: calls.servicedCalls.count + transfers.servicedCallers.count
                + meetings.servicedCount + gather.callerCount() + forwards.count)
        guard !local.isAdopting else { return }
        addresses.checkInvariants(against: state.nodes)
        stateMachine.checkInvariants(of: local.id)
        checkGossipMembers()
        checkState()
        checkLease()
    }

    private func checkGossipMembers() {
        let listed = isRejoining ? [] : state.nodes.map { ($0.id, $0.address) }
        precondition(
            gossip.lists(MemberDirectory(listed)), "gossip lists other members than the log")
    }

    /// Checks that the state agrees with the applied index and with this node's identity.
    private func checkState() {
        precondition(
            applied <= raft.commitIndex, "applied \(applied), committed \(raft.commitIndex)")
        precondition(
            state.revision <= applied.rawValue, "revision \(state.revision) at \(applied)")
        precondition(
            state.id == local.cluster, "the state is of \(state.id), not \(local.cluster)")
        precondition(calls.client == local.proposalClient, "changes are stamped for another member")
    }

    /// Only the primary of a shard can serve, and only while nothing is wrong with it.
    private func checkLease() {
        guard leaseDeadline != .zero else { return }
        precondition(!participant.isPaused, "a node serves while its data is paused")
        precondition(state.processes[local.id]?.boot == local.boot, "the process is not named")
        precondition(!local.awaitsReadmission, "a node serves although it waits to be readmitted")
        precondition(!isFenced, "a node serves although its log is being replaced")
        precondition(follower.dispute == nil, "a node serves from a wrong topology")
        let own = state.nodes[local.id]
        precondition(
            own.flatMap { state.shards[$0.shard] }?.primary == local.id,
            "node \(local.id) serves and is no primary")
    }
}

extension ClusterState {
    /// Stops the process if entries have led to a state that contradicts itself.
    package func checkInvariants() {
        for node in nodes {
            let members = shards[node.shard].map { [$0.primary] + $0.replicas } ?? []
            precondition(members.contains(node.id), "shard \(node.shard) lacks node \(node.id)")
        }
        for run in slots.runs {
            precondition(shards[run.shard] != nil, "the owner of \(run.range) is gone")
        }
        for shard in shards { check(shard) }
        precondition(hasCurrentFloors, "an entry has left the floor of a shard outdated")
        checkPauses()
        checkRecords()
    }

    private func check(_ shard: Shard) {
        let members = [shard.primary] + shard.replicas
        precondition(Set(members).count == members.count, "\(shard.id) lists a node twice")
        precondition(shard.replicas.count <= Shard.replicaLimit, "\(shard.id) is too large")
        precondition(shard.revision <= revision, "\(shard.id) is newer than revision \(revision)")
        for member in members {
            precondition(nodes[member]?.shard == shard.id, "\(member) is not in \(shard.id)")
        }
        precondition(
            Set(shard.inSync.map(\.node)).count == shard.inSync.count,
            "\(shard.id) has two processes of a node in sync")
        precondition(
            shard.floor == .one || settings.usesFloors, "\(shard.id) has the floor \(shard.floor)")
        for member in shard.inSync {
            precondition(members.contains(member.node), "\(member.node) is in sync and no member")
        }
    }

    /// Checks that the migration can still complete for each slot that is paused for a cutover, or
    /// open (in the MIGRATING state of Redis).
    private func checkPauses() {
        var paused = SlotSet()
        for pause in pausedSlots {
            let move = pause.move
            precondition(pause.id <= revision, "pause \(pause.id) is newer than \(revision)")
            precondition(jobs[pause.job]?.status == .running, "pause \(pause.id) has no job")
            precondition(move.source != move.target, "pause \(pause.id) moves nothing")
            precondition(remaining(of: move) == move.slots, "\(move.source) lacks paused slots")
            precondition(paused.intersection(move.slots).isEmpty, "\(move.slots) are paused twice")
            paused = paused.union(move.slots)
        }
        for open in openSlots {
            precondition(!paused.contains(open.slot), "slot \(open.slot) is open and paused")
            precondition(jobs[open.job]?.status == .running, "slot \(open.slot) has no job")
            precondition(slots.owner(of: open.slot) == open.source, "\(open.source) lacks a slot")
            precondition(shards[open.target] != nil, "slot \(open.slot) is open to nobody")
        }
    }

    /// Checks that the lists of records stay within their limits, and that no record outlives its
    /// job or node.
    private func checkRecords() {
        precondition(failovers.count <= Self.failoverLimit, "\(failovers.count) failovers")
        precondition(
            skippedFailovers.count <= Self.failoverLimit,
            "\(skippedFailovers.count) skipped failovers")
        precondition(jobs.count <= Self.endedJobLimit + Self.runningJobLimit, "\(jobs.count) jobs")
        precondition(failovers.last?.id ?? 0 <= revision, "a failover is newer than \(revision)")
        for job in jobs {
            precondition(job.status.isEnded == (job.endedAt != nil), "\(job.id) has a wrong end")
        }
        for record in jobRecords.migrations {
            precondition(jobs[record.id] != nil, "migration \(record.id) has no job")
        }
        precondition(
            failoverEstimates.count <= Self.failoverLimit, "\(failoverEstimates.count) estimates")
        for process in processes {
            precondition(nodes[process.id] != nil, "process \(process.boot) has no node")
        }
    }
}
