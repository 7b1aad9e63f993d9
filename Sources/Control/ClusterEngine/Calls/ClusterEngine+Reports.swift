// A call asks other nodes for their reports. The engine answers such a request from the report that
// its service layer has set, so no other thread takes part.

import EmberCluster
import WireCodec

extension ClusterEngine {
    mutating func collectReports(of addresses: [NodeAddress], for caller: CallID, at now: Instant) {
        if let answers = reports.recentAnswers(of: addresses, at: now) {
            return outbox.answer(caller, .success(.reports(answers)))
        }
        guard reports.callerCount < settings.pendingCallLimit else {
            return outbox.answer(caller, .failure(.overloaded))
        }
        if reports.join(caller, asking: addresses) { return }
        guard reports.hasRoomForRound else { return outbox.answer(caller, .failure(.overloaded)) }
        var ids: [UInt64] = []
        for address in addresses {
            let id = local.nextRequestID()
            ids.append(id)
            outbox.ask(.report, as: id, to: address)
        }
        reports.begin(for: caller, asking: addresses, as: ids, at: now)
        endReportRounds(at: now)
    }

    mutating func reportAsked(as id: UInt64, by peer: PeerIdentity, at now: Instant) {
        var report = reports.own
        report.zone = settings.zone
        report.wallTime = clock.wallTime(at: now)
        // Another cluster plans a bootstrap, and needs only the zone.
        if peer.cluster != local.cluster { report.failures = [] }
        outbox.reply(.report(report), as: id, to: peer)
    }

    mutating func reportCame(
        _ report: NodeReport, to id: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        reports.answered(
            id, by: peer.node, with: report, wallTime: clock.wallTime(at: now), at: now)
        endReportRounds(at: now)
    }

    mutating func endReportRounds(at now: Instant) {
        for round in reports.takeEnded(at: now) {
            for caller in round.callers { outbox.answer(caller, .success(.reports(round.answers))) }
        }
    }
}
