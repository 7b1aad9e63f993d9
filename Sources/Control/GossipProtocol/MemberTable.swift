import EmberCluster

/// The present beliefs about all listed members but this node, by position in the directory.
///
/// Invariants: there is one record for each listed member; the counts and the digest match the
/// records; the side tables hold only listed members. If this node is listed, its own position
/// holds a record that is never read.
struct MemberTable: Sendable {
    let selfID: NodeID
    private(set) var directory = MemberDirectory.empty
    private(set) var records: [MemberRecord] = []
    private(set) var selfPosition: Int?
    /// The number of other members that are alive or suspect.
    private(set) var presentCount = 0
    private(set) var deadCount = 0
    /// The digest of the other members' records.
    private(set) var digest = MembershipDigest()

    // Facts that apply to few members are kept in side tables, so that the records stay small.
    /// The announced addresses of members that announce another address than the listed one.
    private var elsewhere = OrderedTable<Elsewhere>()
    /// For each dead member, the node that has declared it dead.
    private var deathAccusers = OrderedTable<DeathAccuser>()

    init(selfID: NodeID) {
        self.selfID = selfID
    }

    private struct Elsewhere: Identifiable, Sendable {
        let id: NodeID
        let address: NodeAddress
    }

    private struct DeathAccuser: Identifiable, Sendable {
        let id: NodeID
        let accuser: NodeID
    }

    // MARK: Queries

    /// The number of members, without this node.
    var count: Int { records.count - (selfPosition == nil ? 0 : 1) }
    var isEmpty: Bool { count == 0 }

    /// The member's position in the directory; nil for this node and for nodes that are not listed.
    func position(of id: NodeID) -> Int? {
        guard let position = directory.position(of: id), position != selfPosition else {
            return nil
        }
        return position
    }

    func contains(_ id: NodeID) -> Bool { position(of: id) != nil }

    func id(at position: Int) -> NodeID { directory.ids[position] }

    subscript(position: Int) -> MemberRecord { records[position] }

    /// Positions of all but this node.
    var positions: some Sequence<Int> {
        let own = selfPosition
        return records.indices.lazy.filter { $0 != own }
    }

    func listedAddress(at position: Int) -> NodeAddress { directory.addresses[position] }

    /// The address that the member has announced since it last started; nil if it has not announced
    /// one.
    func heardAddress(at position: Int) -> NodeAddress? {
        guard records[position].hasSaidAddress else { return nil }
        return elsewhere[id(at: position)]?.address ?? listedAddress(at: position)
    }

    func address(at position: Int) -> NodeAddress {
        heardAddress(at: position) ?? listedAddress(at: position)
    }

    func deathAccuser(of id: NodeID) -> NodeID? { deathAccusers[id]?.accuser }

    // MARK: Changes

    mutating func noteAlive(at position: Int, _ now: Instant) {
        records[position].lastHeardAt = now
    }

    mutating func noteAnswer(at position: Int, by path: ProbePath) {
        records[position].reachedBy = path
    }

    mutating func noteRoundTrip(at position: Int, nanoseconds: Int64) {
        records[position].noteRoundTrip(nanoseconds: nanoseconds)
    }

    /// Sets a member's process, incarnation and health, and keeps the counts and the digest up to
    /// date.
    ///
    /// - Parameter since: When its health or boot has changed; nil keeps the earlier time.
    mutating func set(
        _ standing: MemberStanding, at position: Int, since: Instant?, deathAccuser: NodeID?
    ) {
        let id = id(at: position)
        let old = records[position].standing
        uncount(position)
        records[position].standing = standing
        if let since { records[position].since = since }
        if old.boot != standing.boot {
            records[position].hasSaidAddress = false
            elsewhere[id] = nil
        }
        count(position)
        guard deathAccuser != nil || old.health == .dead else { return }
        deathAccusers[id] = deathAccuser.map { DeathAccuser(id: id, accuser: $0) }
    }

    mutating func setHeardAddress(_ address: NodeAddress, at position: Int) {
        let id = id(at: position)
        uncount(position)
        records[position].hasSaidAddress = true
        count(position)
        let isElsewhere = address != listedAddress(at: position)
        if isElsewhere || !elsewhere.isEmpty {
            elsewhere[id] = isElsewhere ? Elsewhere(id: id, address: address) : nil
        }
    }

    /// Replaces the list of members. The records of those who stay are kept.
    ///
    /// - Returns: For each old position the new one, nil for those who are gone.
    mutating func list(_ next: MemberDirectory, at now: Instant) -> [Int?] {
        var moves = [Int?](repeating: nil, count: records.count)
        var nextRecords = [MemberRecord](repeating: MemberRecord(since: now), count: next.count)
        var added: [Int] = []
        let nextSelfPosition = next.position(of: selfID)
        var oldPosition = 0
        for position in next.ids.indices where position != nextSelfPosition {
            let id = next.ids[position]
            while oldPosition < moves.count, self.id(at: oldPosition) < id { oldPosition += 1 }
            guard oldPosition < moves.count, self.id(at: oldPosition) == id else {
                added.append(position)
                continue
            }
            moves[oldPosition] = position
            nextRecords[position] = records[oldPosition]
            if next.addresses[position] != listedAddress(at: oldPosition) {
                relist(oldPosition, at: next.addresses[position])
            }
        }
        for position in positions where moves[position] == nil { remove(position) }
        directory = next
        selfPosition = nextSelfPosition
        records = nextRecords
        for position in added { count(position) }
        return moves
    }

    /// Keeps the address that a member has announced, now that the log lists it at `listed`.
    private mutating func relist(_ position: Int, at listed: NodeAddress) {
        guard let heard = heardAddress(at: position) else { return }
        let id = id(at: position)
        elsewhere[id] = heard == listed ? nil : Elsewhere(id: id, address: heard)
    }

    private mutating func remove(_ position: Int) {
        uncount(position)
        elsewhere[id(at: position)] = nil
        deathAccusers[id(at: position)] = nil
    }

    private mutating func count(_ position: Int) {
        let record = records[position]
        if record.health.isPresent { presentCount += 1 }
        if record.health == .dead { deadCount += 1 }
        digest.add(
            record.standing, isAddressKnown: record.hasSaidAddress, of: id(at: position))
    }

    private mutating func uncount(_ position: Int) {
        let record = records[position]
        if record.health.isPresent { presentCount -= 1 }
        if record.health == .dead { deadCount -= 1 }
        digest.remove(
            record.standing, isAddressKnown: record.hasSaidAddress, of: id(at: position))
    }

    func checkInvariants() {
        precondition(records.count == directory.count, "\(records.count) of \(directory.count)")
        var expected = MembershipDigest()
        for position in positions {
            let record = records[position]
            expected.add(
                record.standing, isAddressKnown: record.hasSaidAddress, of: id(at: position))
        }
        precondition(expected == digest, "the digest is not that of the records")
        let present = positions.count { records[$0].health.isPresent }
        precondition(present == presentCount, "\(present) present, \(presentCount) counted")
        let dead = positions.filter { records[$0].health == .dead }.map { id(at: $0) }
        precondition(dead.count == deadCount, "\(dead.count) dead, \(deadCount) counted")
        precondition(
            deathAccusers.map(\.id) == dead, "\(deathAccusers.map(\.id)) accused of \(dead)")
        for other in elsewhere {
            precondition(contains(other.id), "unlisted \(other.id) is elsewhere")
        }
    }
}
