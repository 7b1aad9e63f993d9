package import EmberCluster

/// What one node believed about all other members at one moment, ordered by id.
///
/// It shares the storage of the failure detector and makes a report only when one is read. A node
/// takes such a snapshot for every view that it publishes, and most views are never read in full.
package struct MemberReports: RandomAccessCollection, Sendable {
    /// A class, so that a copy of the snapshot retains one object.
    private final class Detector: Sendable {
        let members: MemberTable
        let suspicions: SuspicionTable

        init(_ members: MemberTable, _ suspicions: SuspicionTable) {
            self.members = members
            self.suspicions = suspicions
        }
    }

    private enum Source {
        case detector(Detector)
        case list(OrderedTable<MemberReport>)
    }

    private let source: Source

    init(_ members: MemberTable, _ suspicions: SuspicionTable) {
        source = .detector(Detector(members, suspicions))
    }

    /// Takes reports that come from no detector.
    package init(_ reports: OrderedTable<MemberReport>) { source = .list(reports) }

    package var startIndex: Int { 0 }

    package var endIndex: Int {
        switch source {
        case .detector(let detector): detector.members.count
        case .list(let reports): reports.count
        }
    }

    package subscript(index: Int) -> MemberReport {
        switch source {
        case .detector(let detector):
            let position = index < detector.members.selfPosition ?? .max ? index : index + 1
            return detector.members.report(at: position, detector.suspicions)
        case .list(let reports): return reports[index]
        }
    }

    package subscript(id: NodeID) -> MemberReport? {
        switch source {
        case .detector(let detector):
            detector.members.position(of: id).map {
                detector.members.report(at: $0, detector.suspicions)
            }
        case .list(let reports): reports[id]
        }
    }

    /// The health in the member's report; nil if it has none.
    package func health(of id: NodeID) -> MemberHealth? {
        guard case .detector(let detector) = source else { return self[id]?.health }
        return detector.members.position(of: id).map { detector.members[$0].health }
    }

    /// The members that are dead or have left, ascending.
    package var absent: [NodeID] {
        guard let table else { return filter { !$0.health.isPresent }.map(\.id) }
        guard table.presentCount < table.count else { return [] }
        return table.positions.filter { !table[$0].health.isPresent }.map(table.id(at:))
    }

    /// Whether both have the same members, with the same processes and health.
    package func hasSameHealth(as other: MemberReports) -> Bool {
        guard let (own, others) = tables(alignedWith: other) else {
            return count == other.count
                && elementsEqual(other) {
                    $0.id == $1.id && $0.health == $1.health && $0.boot == $1.boot
                }
        }
        return own.records.elementsEqual(others.records) {
            $0.health == $1.health && $0.boot == $1.boot
        }
    }

    /// The members whose health differs from that in earlier reports, ascending. A member that
    /// those lack counts as having been alive.
    package func healthChanges(since earlier: MemberReports) -> [(
        id: NodeID, old: MemberHealth, new: MemberHealth
    )] {
        if let (own, former) = tables(alignedWith: earlier) {
            return own.positions.filter { own[$0].health != former[$0].health }.map {
                (own.id(at: $0), former[$0].health, own[$0].health)
            }
        }
        // Other members have come or gone. Only one that is not alive in either can differ.
        return Set(unwell + earlier.unwell).sorted().compactMap { id in
            let old = earlier.health(of: id) ?? .alive
            return health(of: id).flatMap { $0 == old ? nil : (id, old, $0) }
        }
    }

    private var table: MemberTable? {
        if case .detector(let detector) = source { detector.members } else { nil }
    }

    /// The tables of both, if each position in them stands for the same member.
    private func tables(alignedWith other: MemberReports) -> (MemberTable, MemberTable)? {
        guard let own = table, let others = other.table, own.selfPosition == others.selfPosition,
            own.directory.ids == others.directory.ids
        else { return nil }
        return (own, others)
    }

    private var unwell: [NodeID] {
        guard case .detector(let detector) = source else {
            return filter { $0.health != .alive }.map(\.id)
        }
        return absent + detector.suspicions.all.map(\.id)
    }
}

extension MemberTable {
    func report(at position: Int, _ suspicions: SuspicionTable) -> MemberReport {
        let record = self[position]
        let id = id(at: position)
        let suspicion = suspicions[id]
        return MemberReport(
            id: id, health: record.health, boot: record.boot,
            incarnation: record.incarnation, since: record.since,
            lastHeardAt: record.lastHeardAt, roundTrip: record.roundTrip,
            reachedBy: record.reachedBy, heardAddress: heardAddress(at: position),
            accusers: suspicion?.accusers ?? deathAccuser(of: id).map { [$0] } ?? [],
            suspicionDeadline: suspicion?.deadline)
    }
}
