// How a copy stops: it waits for its last writes, and then restarts or ends.

import EmberCluster

extension CopyControl {
    /// The targets have this long to take the last keys.
    private static let lastKeyLimit = Duration.seconds(3)

    /// The first end counts, but a cancellation replaces any other outcome.
    func stop(_ outcome: Outcome) {
        switch (stage, outcome) {
        case (.ended, _), (.ending(.cancelled, _), _), (.stopping(_, .end(.cancelled)), _): return
        case (.ending(_, let isFenced), .end(.cancelled)):
            stage = .ending(.cancelled, isFenced: isFenced)
        case (.stopping(let deadline, _), .end(.cancelled)):
            stage = .stopping(until: deadline, outcome)
        case (.ending, _), (.stopping, _): return
        default:
            noteInterruptedCutover()
            withdrawSuccess()
            stage = .stopping(until: time.instant.advanced(by: Self.lastKeyLimit), outcome)
            take(session?.stop() ?? [])
        }
    }

    func noteInterruptedCutover() {
        let cutover = cutover.take()
        guard cutover != nil || job?.copyPhase == .cuttingOver else { return }
        notice = "the copy had to restart, which cancelled the requested cutover; request it again"
    }

    func finishStop(_ outcome: Outcome) {
        if let session { commitCount(session.progress.keyCount) }
        topology = session?.topology ?? topology
        switch outcome {
        case .end(let status): end(status)
        case .restart(let reason):
            // Keys that the source has removed meanwhile would stay in a cluster with other keys.
            let mayRestart = importRequest.map { !$0.merges || $0.upload != nil } ?? false
            let hasCopied = progress.copiedKeyCount > 0
            guard mayRestart, restarts.allowsRestart(hasCopied: hasCopied, at: time.instant) else {
                var advice =
                    export == nil ? "start it again" : "the target keeps the keys that it has"
                if mayRestart, record.abilities?.feed == .replication {
                    advice =
                        "if this keeps happening, raise the source's client-output-buffer-limit "
                        + "for replicas"
                } else if mayRestart, record.abilities?.feed == .tracking {
                    advice = "if this keeps happening, import with the feed 'replication'"
                }
                return end(failure(.interrupted("\(reason); \(advice)")))
            }
            restarts.lastReason = nil
            report(restart: reason)
        }
    }

    /// A source that stays as it is fails again each second, and is reported once.
    func report(restart reason: ImportError) {
        stage = .inspecting(at: time.instant.advanced(by: Self.retryInterval))
        guard exchange(&restarts.lastReason, with: reason) != reason else { return }
        actions.append(.restart(reason))
        enter(.copying, blocker: "\(reason)" + (notice.map { "; \($0)" } ?? ""))
    }

    /// No key arrives after the end of an import.
    private func end(_ status: Job.Status) {
        let needsFence = importRequest != nil && session != nil
        stage = .ending(status, isFenced: !needsFence)
        if needsFence { actions.append(.call(.fence)) }
    }
}
