/// Splits the nodes of a rolling restart into *waves*: sets of nodes that stop together.
///
/// It takes the fewest waves, and among those plans the fewest handovers. A shard is handed over
/// once if a replica that may take over restarts before its primary, and otherwise twice.
/// A wave that would borrow more spares than there are is then split.
///
/// A wave is not a zone: then the first zone's primaries would move twice.
struct WavePlanner {
    struct Node: Hashable {
        var id: String
        /// Nil if its shard has no slots.
        var shard: String?
        var zone = ""
        var isPrimary = false
        var isVoter = false
        /// False for the promotion rule `must_not`.
        var mayTakeOver = true
        /// It has restarted already.
        var isDone = false
        /// The number of copies that the writes of its shard need.
        var floor = 1
    }

    /// The index of each node's wave, by the node's id.
    private typealias Assignment = [String: Int]

    private let nodes: [Node]
    /// The members of each shard with slots.
    private let shards: [String: [Node]]
    private let requiredMembers: Int
    private let voterLimit: Int
    /// The ids of the nodes whose shard has to borrow a spare before they stop.
    private let borrowers: Set<String>
    /// With the surplus members of shards, because a borrowed spare is one for a while.
    private let spareCount: Int

    /// - Parameters:
    ///   - nodes: All members, also those that are done.
    ///   - requiredMembers: So many members of each shard stay, or more if its floor is higher.
    init(_ nodes: [Node], requiredMembers: Int) {
        self.nodes = nodes
        self.requiredMembers = requiredMembers
        shards = Dictionary(grouping: nodes.filter { $0.shard != nil }) { $0.shard ?? "" }
        // Where not even one node can stop, the cluster refuses that and names the override.
        voterLimit = max((nodes.count(where: \.isVoter) - 1) / 2, 1)
        let sizes = shards.values.map { ($0, Self.surplus(of: $0, keeping: requiredMembers)) }
        borrowers = Set(sizes.filter { $1 == 0 }.flatMap { $0.0.map(\.id) })
        let surplus = sizes.reduce(0) { $0 + $1.1 }
        spareCount = nodes.count(where: { $0.shard == nil }) + surplus
    }

    /// The ids of the nodes that are not done, wave by wave.
    var waves: [[String]] {
        let pending = nodes.filter { !$0.isDone }
        // A shard that is too small borrows a spare, so the spares must be up by then.
        guard !borrowers.isEmpty else { return waves(of: pending) }
        return waves(of: pending.filter { $0.shard == nil })
            + waves(of: pending.filter { $0.shard != nil }).flatMap(split)
    }

    /// Whether the quorum and all shards can do without these nodes, as far as any plan allows.
    func allows(_ wave: [String]) -> Bool {
        let ids = Set(wave)
        return nodes.count { $0.isVoter && ids.contains($0.id) } <= voterLimit
            && shards.values.allSatisfy { $0.count { ids.contains($0.id) } <= limit(of: $0) }
            && hasSpares(for: wave)
    }

    /// The handovers that these waves need.
    func handoverCount(of waves: [[String]]) -> Int {
        var assignment: Assignment = [:]
        for (index, wave) in waves.enumerated() {
            for id in wave { assignment[id] = index }
        }
        return shards.values.reduce(0) { $0 + handoverCount(of: $1, in: assignment) }
    }

    /// Each node of a wave that borrows either needs a spare, or leaves one fewer to lend.
    /// Without any spare no smaller wave helps, and the cluster names the override.
    private func hasSpares(for wave: [String]) -> Bool {
        spareCount == 0 || wave.count <= spareCount || borrowers.isDisjoint(with: wave)
    }

    private func split(_ wave: [String]) -> [[String]] {
        guard !hasSpares(for: wave) else { return [wave] }
        return stride(from: 0, to: wave.count, by: spareCount).map {
            Array(wave.dropFirst($0).prefix(spareCount))
        }
    }

    /// The most members of this shard that one wave may have.
    private func limit(of members: [Node]) -> Int {
        max(Self.surplus(of: members, keeping: requiredMembers), 1)
    }

    /// How many of its members a shard can do without.
    private static func surplus(of members: [Node], keeping count: Int) -> Int {
        max(members.count - max(count, members.first?.floor ?? 1), 0)
    }

    private func handoverCount(of members: [Node], in assignment: Assignment) -> Int {
        let successors = members.filter { !$0.isPrimary && $0.mayTakeOver }
        guard let primary = members.first(where: \.isPrimary), let wave = assignment[primary.id],
            !successors.isEmpty
        else { return 0 }
        return successors.contains { assignment[$0.id, default: -1] < wave } ? 1 : 2
    }

    /// A node counts against at most two limits: its shard's and the voters'. That makes the waves
    /// an edge colouring of a bipartite graph, so the larger lower bound is enough (König).
    private func waves(of pending: [Node]) -> [[String]] {
        guard !pending.isEmpty else { return [] }
        let groups = Dictionary(grouping: pending.filter { $0.shard != nil }) { $0.shard ?? "" }
        let voters = pending.filter(\.isVoter)
        let bounds = groups.map { divideUp($0.value.count, by: limit(of: shards[$0.key] ?? [])) }
        let count = max(bounds.max() ?? 1, divideUp(voters.count, by: voterLimit))
        var assignment = assign(voters, of: groups, to: count)
        for members in groups.values { complete(&assignment, with: members, in: count) }
        return (0..<count).map { wave in
            pending.map(\.id).filter { assignment[$0, default: 0] == wave }
        }.filter { !$0.isEmpty }
    }

    /// Tries all waves for each voter. There are few voters, and the shards without one are
    /// independent of each other.
    private func assign(_ voters: [Node], of groups: [String: [Node]], to count: Int) -> Assignment
    {
        let affected = Set(voters.compactMap(\.shard))
        var best: (assignment: Assignment, handovers: Int) = ([:], .max)
        func search(_ rest: ArraySlice<Node>, _ partial: Assignment) {
            guard let voter = rest.first else {
                var whole = partial
                var handovers = 0
                for shard in affected {
                    complete(&whole, with: groups[shard] ?? [], in: count)
                    handovers += handoverCount(of: shards[shard] ?? [], in: whole)
                }
                if handovers < best.handovers { best = (partial, handovers) }
                return
            }
            let members = voter.shard.flatMap { groups[$0] } ?? [voter]
            for wave in freeWaves(for: voter, of: members, partial, count)
            where partial.values.count(where: { $0 == wave }) < voterLimit {
                search(rest.dropFirst(), partial.merging([voter.id: wave]) { $1 })
            }
        }
        search(voters[...], [:])
        return best.assignment
    }

    /// Assigns the other members of one shard: first the primary, then those that may take over.
    private func complete(_ assignment: inout Assignment, with members: [Node], in count: Int) {
        // The cluster hands over to the replica that has restarted last. If that is the one in the
        // next zone, the primaries stay spread over the zones.
        let zone = members.first(where: \.isPrimary)?.zone ?? ""
        func rank(_ node: Node) -> (Int, String) { (node.zone > zone ? 0 : 1, node.zone) }
        let replicas = members.filter { !$0.isPrimary }.sorted { rank($0) > rank($1) }
        let ordered =
            members.filter(\.isPrimary) + replicas.filter(\.mayTakeOver)
            + replicas.filter { !$0.mayTakeOver }
        for node in ordered where assignment[node.id] == nil {
            assignment[node.id] = freeWaves(for: node, of: members, assignment, count).first
        }
    }

    /// The waves with room for a node, the best first: late for a primary, early for a replica.
    /// A shard's members are spread evenly, so that it keeps as many copies as it can.
    private func freeWaves(
        for node: Node, of members: [Node], _ assignment: Assignment, _ count: Int
    ) -> [Int] {
        let room = divideUp(members.count, by: count)
        let free = (0..<count).filter { wave in members.count { assignment[$0.id] == wave } < room }
        return node.isPrimary && node.shard != nil ? free.reversed() : free
    }

    private func divideUp(_ number: Int, by divisor: Int) -> Int {
        (number + divisor - 1) / divisor
    }
}
