// The finding about a `FLUSHALL` or `FLUSHDB`. It names no user, because viewers see findings, and
// only admins may read the audit.

import EmberCluster

extension FindingRules {
    var keysFlushed: [Finding] {
        guard state.archive.isOn else { return [] }
        let rounds = state.archive.unresolvedFlushes.filter { !$0.isExpired(at: wallTime) }
        return rounds.map(finding) + furtherFlushes
    }

    private var furtherFlushes: [Finding] {
        guard let further = state.archive.furtherFlushes, !further.isExpired(at: wallTime) else {
            return []
        }
        let keys = further.keyCount.keys
        let evidence =
            further.roundCount == 1
            ? "one more FLUSHALL or FLUSHDB has removed \(keys)"
            : "\(further.roundCount) more FLUSHALL or FLUSHDB commands have removed \(keys)"
        return [
            Finding(
                .keysFlushed, of: further.subject, since: further.times.lowerBound, evidence,
                remedy: """
                    to recover the keys, look up the flush times in the audit log or in GET \
                    /v1/archive, and restore to those times; dismiss this finding after the \
                    restore, or to accept the loss
                    """,
                recovery: .listFlushes)
        ]
    }

    private func finding(about round: FlushRound) -> Finding {
        let scope = round.database.map { "database \($0)" } ?? round.flushes.map(\.shard).names
        let evidence = "a FLUSHALL or FLUSHDB has removed \(round.keyCount.keys) from \(scope)"
        guard round.isArchived else {
            return Finding(
                .keysFlushed, of: round.subject, since: round.time, evidence,
                remedy: """
                    continuous_archive was off, so restore the last backup before the flush to \
                    recover the keys; dismiss this finding after the restore, or to accept the loss
                    """,
                recovery: .listBackups)
        }
        var remedy = """
            restore to the time just before the flush (keys written since then are kept), or \
            dismiss this finding if the flush was intended
            """
        // The cluster state has only the part of the restorable window after its last gap, so a
        // flush outside that part may still be restorable.
        let isInWindow = state.archive.summary.window?.contains(round.time) == true
        if !isInWindow, wallTime &- round.time > state.windowGrace {
            remedy += """
                ; if the archive does not cover that time, the restore fails and reports the \
                latest restorable time
                """
        }
        return Finding(
            .keysFlushed, of: round.subject, since: round.time, evidence, remedy: remedy,
            recovery: .restore(at: round.time, round.database))
    }
}
