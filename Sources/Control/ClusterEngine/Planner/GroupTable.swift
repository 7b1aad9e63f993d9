import EmberCluster

/// The groups of a ``Layout``, with the lists and counts that the planner reads for each step.
///
/// Every change of a group updates them. Without them each step would walk all groups, and a plan
/// would take quadratic time, because the number of steps grows with the cluster too.
struct GroupTable: RandomAccessCollection {
    private var groups: [Layout.Group] = []
    private let copyCount: Int

    /// The indices of the groups that have slots or are getting some. All lists are ascending.
    private(set) var serving: [Int] = []
    /// The indices of the other groups.
    private(set) var idle: [Int] = []
    /// The serving groups that have fewer staying members than the spec says.
    private(set) var lacking: [Int] = []
    /// The serving groups that are whole, and have members that share a failure domain.
    private(set) var crowded: [Int] = []
    private(set) var fullSyncCount = 0
    /// For each failure domain, the serving groups that have a member there.
    private(set) var shardCounts: [Int]
    /// The failure domains in which a serving group has a member.
    private(set) var usedDomainCount = 0
    /// For each failure domain, the staying members of the ``lacking`` groups.
    private(set) var lackingMemberCounts: [Int]

    /// - Parameter nameCount: That of the ``SiteTable`` which has numbered the domains.
    init(_ groups: [Layout.Group], copyCount: Int, nameCount: Int) {
        self.copyCount = copyCount
        shardCounts = [Int](repeating: 0, count: nameCount)
        lackingMemberCounts = shardCounts
        for group in groups { append(group) }
    }

    var startIndex: Int { 0 }
    var endIndex: Int { groups.count }

    subscript(index: Int) -> Layout.Group {
        get { groups[index] }
        set {
            tally(groups[index], by: -1)
            groups[index] = newValue
            register(index)
        }
    }

    mutating func append(_ group: Layout.Group) {
        groups.append(group)
        register(groups.count - 1)
    }

    /// Drops the groups without members, which changes the indices of the others.
    mutating func removeEmptyGroups() {
        guard groups.contains(where: \.members.isEmpty) else { return }
        self = GroupTable(
            groups.filter { !$0.members.isEmpty }, copyCount: copyCount,
            nameCount: shardCounts.count)
    }

    private mutating func register(_ index: Int) {
        let group = groups[index]
        tally(group, by: 1)
        serving.include(index, if: group.isServing)
        idle.include(index, if: !group.isServing)
        lacking.include(index, if: group.isServing && group.stayingCount < copyCount)
        crowded.include(index, if: group.isServing && group.canSeparate(copyCount: copyCount))
    }

    private mutating func tally(_ group: Layout.Group, by change: Int) {
        fullSyncCount += change * group.fullSyncCount
        guard group.isServing else { return }
        let isLacking = group.stayingCount < copyCount
        for position in group.members.indices {
            let domain = group.members[position].domain
            if isLacking, group.members[position].isStaying {
                lackingMemberCounts[domain] += change
            }
            guard !group.members[..<position].contains(where: { $0.domain == domain }) else {
                continue
            }
            if shardCounts[domain] == 0 { usedDomainCount += 1 }
            shardCounts[domain] += change
            if shardCounts[domain] == 0 { usedDomainCount -= 1 }
        }
    }
}

extension [Int] {
    /// Adds the value to this ascending list, or removes it.
    fileprivate mutating func include(_ value: Int, if isIncluded: Bool) {
        let position = partitioningIndex { $0 >= value }
        guard isIncluded != (position < count && self[position] == value) else { return }
        if isIncluded { insert(value, at: position) } else { remove(at: position) }
    }
}
