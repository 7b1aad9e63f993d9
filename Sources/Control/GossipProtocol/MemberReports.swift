package import EmberCluster

/// What one node believed about all other members at one moment, ordered by id.
///
/// It shares the storage of the failure detector and makes a report only when one is read. A node
/// takes such a snapshot for every view that it publishes, and most views are never read in full.
package struct MemberReports: RandomAccessCollection, Sendable {
    private enum Source {
        case detector(MemberTable, SuspicionTable)
        case list(OrderedTable<MemberReport>)
    }

    private let source: Source

    init(_ members: MemberTable, _ suspicions: SuspicionTable) {
        source = .detector(members, suspicions)
    }

    /// Takes reports that come from no detector.
    package init(_ reports: OrderedTable<MemberReport>) { source = .list(reports) }

    package var startIndex: Int { 0 }

    package var endIndex: Int {
        switch source {
        case .detector(let members, _): members.count
        case .list(let reports): reports.count
        }
    }

    package subscript(index: Int) -> MemberReport {
        switch source {
        case .detector(let members, let suspicions):
            members.report(at: index < members.selfPosition ?? .max ? index : index + 1, suspicions)
        case .list(let reports): reports[index]
        }
    }

    package subscript(id: NodeID) -> MemberReport? {
        switch source {
        case .detector(let members, let suspicions):
            members.position(of: id).map { members.report(at: $0, suspicions) }
        case .list(let reports): reports[id]
        }
    }

    /// The health in the member's report; nil if it has none.
    package func health(of id: NodeID) -> MemberHealth? {
        guard case .detector(let members, _) = source else { return self[id]?.health }
        return members.position(of: id).map { members[$0].health }
    }

    /// The members that are dead or have left, ascending.
    package var absent: [NodeID] {
        guard case .detector(let members, _) = source else {
            return filter { !$0.health.isPresent }.map(\.id)
        }
        guard members.presentCount < members.count else { return [] }
        return members.positions.filter { !members[$0].health.isPresent }.map(members.id(at:))
    }

    /// Whether both have the same members, with the same processes and health.
    package func hasSameHealth(as other: MemberReports) -> Bool {
        guard case .detector(let own, _) = source, case .detector(let others, _) = other.source,
            own.selfPosition == others.selfPosition
        else {
            return elementsEqual(other) {
                $0.id == $1.id && $0.health == $1.health && $0.boot == $1.boot
            }
        }
        return own.directory.ids == others.directory.ids
            && own.records.elementsEqual(others.records) {
                $0.health == $1.health && $0.boot == $1.boot
            }
    }

    /// The members whose health differs from that in earlier reports, ascending. A member that
    /// those lack counts as having been alive.
    package func healthChanges(since earlier: MemberReports) -> [(
        id: NodeID, old: MemberHealth, new: MemberHealth
    )] {
        if case .detector(let own, _) = source, case .detector(let former, _) = earlier.source,
            own.selfID == former.selfID, own.directory.ids == former.directory.ids
        {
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

    private var unwell: [NodeID] {
        guard case .detector(_, let suspicions) = source else {
            return filter { $0.health != .alive }.map(\.id)
        }
        return absent + suspicions.elements.map(\.id)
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
