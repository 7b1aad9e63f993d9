// The finding about a `FLUSHALL` or `FLUSHDB`. It names no user, because viewers see findings, and
// only admins may read the audit.

import EmberCluster

extension FindingRules {
    var keysFlushed: [Finding] {
        guard state.archive.isOn else { return [] }
        return state.archive.unresolvedFlushes.filter { !$0.isExpired(at: wallTime) }.map(finding)
    }

    private func finding(about round: FlushRound) -> Finding {
        let keys = round.keyCount == 1 ? "1 key" : "\(round.keyCount) keys"
        let scope = round.database.map { "database \($0)" } ?? round.flushes.map(\.shard).names
        let evidence = "a FLUSHALL or FLUSHDB has removed \(keys) from \(scope)"
        guard round.isArchived else {
            return Finding(
                .keysFlushed, of: round.subject, since: round.time, evidence,
                remedy:
                    "continuous_archive was off, so restore the last backup before the flush if "
                    + "you need the keys; then dismiss this finding",
                [.request(method: "GET", path: "/v1/backups")])
        }
        var remedy =
            "restore the moment before the flush, which keeps newer keys; or dismiss this finding "
            + "if the flush was intended"
        // The log knows only the latest span of the window.
        let isInWindow = state.archive.summary.window?.contains(round.time) == true
        if !isInWindow, wallTime &- round.time > state.windowGrace {
            remedy += "; if that moment cannot be restored, the refusal names the last one that can"
        }
        return Finding(
            .keysFlushed, of: round.subject, since: round.time, evidence, remedy: remedy,
            [.restore(at: round.time, round.database)])
    }
}
