// An export stops when clients may have gone back to its target, and only an operator resumes it
// (see "An export stops when clients may have gone back" in KeyImport/DESIGN.md).
//
// The control halts at once, because the cluster may have no quorum. It tells the log later:
//
//     copying, with the reason ──▶ halted ── an operator ──▶ queued ──▶ copying
//
// The first step reopens the slots of an interrupted cutover.

import EmberCluster

/// What a ``CopyControl`` keeps only for an export.
struct ExportControl {
    var watch: WriteWatch
    var lag: ExportLag
    /// Whether an operator has resumed it, and has thereby agreed to overwrite the target.
    var wasResumed = false

    init(of state: ClusterState, at now: Instant) {
        watch = WriteWatch(of: state, since: now)
        lag = ExportLag(since: now)
    }
}

/// The state of an export that has stopped writing.
struct Halt {
    /// For the operator.
    let reason: String
    /// Whether the log has had the phase `halted`. Any later phase means that an operator has
    /// resumed the export.
    var isRecorded = false
    /// No operator had resumed the export at this time.
    var unansweredAt: Instant
}

extension CopyControl {
    /// Runs before each input, so that newer evidence cannot hide a lapse, and nothing is written
    /// after one.
    func haltAfterLapse() {
        guard let lapse = export?.watch.lapse(at: time.instant) else { return }
        halt("\(lapse), and clients may have gone back to the target")
    }

    /// Drops all keys that are not written yet. Unlike a stop, it does not wait for the target.
    func halt(_ cause: String) {
        switch stage {
        case .halted, .stopping, .ending, .ended: return
        case .inspecting, .closingSlots, .starting, .copying: break
        }
        let reason = """
            the export has stopped writing, because \(cause); cancel it, or resume it if nobody \
            has written to the target
            """
        noteInterruptedCutover()
        withdrawSuccess()
        take(session?.close() ?? [])
        topology = session?.topology ?? topology
        stage = .halted(Halt(reason: reason, unansweredAt: time.instant))
        actions.append(.halt(reason: cause))
        enter(.copying, blocker: reason)
    }

    /// Records the halt, and then waits for the operator.
    func advance(_ former: Halt, of job: Job) {
        var halt = former
        if job.isHalted {
            halt.isRecorded = true
            halt.unansweredAt = max(halt.unansweredAt, confirmedAt ?? .zero)
        } else if !entries.isEmpty {
            return
        } else if halt.isRecorded {
            // The new permission may be old already, if this node has learned of it late.
            export?.watch = WriteWatch(of: state, since: halt.unansweredAt)
            export?.wasResumed = true
            stage = .inspecting(at: time.instant)
            return
        } else {
            halt.unansweredAt = time.instant
            entries.append(state.changingPhase(of: job, to: .halted))
        }
        stage = .halted(halt)
    }

    /// Collects the evidence that the cluster takes writes.
    func watchCluster() {
        guard export != nil else { return }
        if let confirmedAt { export?.watch.noteQuorum(at: confirmedAt) }
        switch stage {
        case .copying:
            guard let session else { return }
            for (shard, feed) in session.backlogFeeds {
                export?.watch.noteService(of: shard, at: feed.writableAt, in: state)
            }
            export?.lag.measure(session, at: time.instant)
        case .inspecting, .starting:
            // No feed runs yet, and a large target takes long to inspect. So a recent log without
            // an outage counts as evidence. That is safe, because an inspection ends with a request
            // to each primary, and fails without an answer.
            for shard in state.shards {
                export?.watch.noteService(of: shard.id, at: confirmedAt ?? .zero, in: state)
            }
        case .closingSlots, .halted, .stopping, .ending, .ended: break
        }
    }

    /// Adds what only an export reports.
    func addExportState(to progress: inout ImportProgress) {
        guard let export else { return }
        progress.lag = export.lag.lag(at: time.instant)
        if case .halted(let halt) = stage {
            // Once the log has the reason, every node shows it.
            progress.stall = halt.isRecorded ? nil : halt.reason
            let isLogged = job?.blockers.first?.reason == ClusterError.notReady(halt.reason)
            progress.trouble = isLogged ? nil : progress.stall
        } else if case .copying = stage, let session {
            progress.stall = export.lag.stall(of: session, at: time.instant)
        }
    }
}
