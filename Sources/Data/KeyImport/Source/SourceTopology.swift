package import EmberCluster

/// The primaries of a source and their slots, as its nodes report them in rounds. An export follows
/// its target in the same way.
///
/// A stand-alone source has one primary with all slots. It is followed to the replica that takes
/// its place, or to the server that its sentinels name.
package struct SourceTopology: Sendable {
    struct Primary: Sendable {
        let address: ImportAddress
        var slots: SlotSet
        var importing = SlotSet()
    }

    /// The nodes that own slots or import some.
    private(set) var primaries: [Primary] = []
    /// The nodes to ask in the next round, primaries first.
    package private(set) var addresses: [ImportAddress]
    /// Of the latest round.
    private var reports: [SourceReport] = []
    /// Members of a cluster. Another server may get the address of one.
    private var ids: Set<Substring> = []
    /// The last replication ID of a stand-alone primary.
    private var history: String?
    /// Whether any node so far could drop the keys of a slot without naming them.
    private(set) var hasAtomicMoves = false
    /// Whether any node so far was Valkey 9 or later.
    private(set) var hasNewValkey = false
    /// Slots of a primary that has no address. Nobody can read their keys.
    private var unreachableSlots = SlotSet()
    /// The replicas of a cluster that it does not take for dead.
    private var clusterReplicas: [ImportAddress] = []
    /// Stand-alone servers that were the primary before.
    private var formerPrimaries: [ImportAddress] = []
    /// Nil unless sentinels name the primary.
    private var watch: SentinelWatch?

    /// - Parameter seeds: Nodes of the source, at least one. For a stand-alone source the first one
    ///   counts.
    package init(seeds: [ImportAddress]) {
        precondition(!seeds.isEmpty, "a source without an address")
        addresses = seeds.withoutRepeats
    }

    /// A source that has no primary until one of so many sentinels has reported.
    package init(sentinelCount: Int) {
        addresses = []
        watch = SentinelWatch(sentinelCount: sentinelCount)
    }

    /// Where an import or an export first looks for the other side. Nil for files.
    package init?(of kind: Job.Kind) {
        switch kind {
        case .keyExport(let request):
            self.init(seeds: [ImportAddress(host: request.host, port: request.port)])
        case .keyImport(let request):
            switch request.source {
            case .server(let host, let port):
                self.init(seeds: [ImportAddress(host: host, port: port)])
            case .sentinels(let sentinels): self.init(sentinelCount: sentinels.addresses.count)
            case .file, .upload: return nil
            }
        default: return nil
        }
    }

    /// Begins a round with the reports of the sentinels that have answered.
    package mutating func update(sentinels: [SentinelReport]) {
        watch?.update(sentinels)
        guard let watch, let named = watch.primary else { return }
        addresses = ([named] + addresses + watch.replicas).withoutRepeats
    }

    /// Takes the reports of the nodes that have answered in one round.
    package mutating func update(_ round: [SourceReport]) {
        let isCluster = primaries.isEmpty ? round.first?.isCluster ?? false : !ids.isEmpty
        reports = round.filter { $0.isCluster == isCluster }
        if isCluster { updateCluster() } else { updateServer() }
        hasAtomicMoves = hasAtomicMoves || reports.contains(where: \.hasAtomicMoves)
        hasNewValkey = hasNewValkey || reports.contains { $0.valkeyVersion >= 9 }
    }

    /// The node's report of the latest round; nil if it has not answered.
    package func report(of address: ImportAddress) -> SourceReport? {
        reports.first { $0.address == address }
    }

    /// The latest reports of the primaries; nil unless each has answered as a primary.
    package var primaryReports: [SourceReport]? {
        let found = primaries.compactMap { report(of: $0.address) }.filter(\.isPrimary)
        return !found.isEmpty && found.count == primaries.count && blocker == nil ? found : nil
    }

    /// Why the primaries may not have all keys of the source; nil if they have.
    package var blocker: String? { slotWithoutAddress ?? watch?.blocker }

    var slotWithoutAddress: String? {
        unreachableSlots.ranges.first.map {
            "the owner of slot \($0.start) in the Redis Cluster has no address; repair that first"
        }
    }

    /// The replicas that could be promoted: all that have answered in the latest round, and all
    /// that the primary, its cluster or its sentinels list, unless their priority is 0.
    ///
    /// A primary that holds its writers back holds its sentinels too, so they take it for dead.
    /// These replicas must then hold writers back as well, even if the import knows no sentinels.
    package var candidates: [ImportAddress] {
        let linked = reports.filter { isPrimary($0.address) }.flatMap(\.replicas)
        let answered = reports.filter { !$0.isPrimary }.map(\.address)
        let listed = ((isCluster ? clusterReplicas : linked) + (watch?.replicas ?? []))
            .filter { watch?.neverPromoted.contains($0) != true }
        return (listed + answered).filter { !isPrimary($0) }.withoutRepeats
    }

    /// Why sentinels may have promoted a server unnoticed. A failover that is only being attempted
    /// is no reason, because sentinels keep attempting one while the primary is paused.
    var doubtAboutPrimary: String? { watch?.doubt }

    var isCluster: Bool { !ids.isEmpty }

    /// A primary that has not answered in the latest round, or the first seed.
    package var missingAddress: ImportAddress {
        primaries.first { report(of: $0.address)?.isPrimary != true }?.address ?? addresses[0]
    }

    func isPrimary(_ address: ImportAddress) -> Bool {
        primaries.contains { $0.address == address }
    }

    /// Nodes that take writes, with or without slots.
    var writableAddresses: [ImportAddress] { reports.filter(\.isPrimary).map(\.address) }

    /// A stand-alone server that takes writes beside the present primary: a former primary, or a
    /// replica that was promoted without the sentinels.
    var secondPrimary: ImportAddress? {
        let present = primaries.first.flatMap { report(of: $0.address) }
        return (formerPrimaries + (watch?.replicas ?? [])).first { address in
            report(of: address).map { $0.isPrimary && $0.runID != present?.runID } ?? false
        }
    }

    // MARK: Steps

    private mutating func updateServer() {
        let former = primaries.first?.address ?? addresses[0]
        let own = report(of: former)
        var present = former
        if let named = watch?.primary {
            present = named
        } else if let own, !own.isPrimary {
            present = own.primary ?? former
        } else if own?.continues(history) != true,
            let promoted = reports.first(where: { $0.isPrimary && $0.formerHistory == history })
        {
            present = promoted.address
        }
        if present != former { formerPrimaries = Array(([former] + formerPrimaries).prefix(8)) }
        formerPrimaries.removeAll { $0 == present }
        var others = addresses
        if let report = report(of: present), report.isPrimary {
            history = report.history
            others = report.replicas
        }
        if !reports.isEmpty { primaries = [Primary(address: present, slots: .all)] }
        others += watch?.replicas ?? []
        addresses = ([present] + formerPrimaries + others).withoutRepeats
    }

    private mutating func updateCluster() {
        if !ids.isEmpty {
            reports.removeAll { [ids] in !$0.nodes.contains { $0.isSelf && ids.contains($0.id) } }
        }
        // A node that was removed from the cluster knows of no slots.
        let views = reports.map(\.nodes).filter { $0.contains { !$0.slots.isEmpty } }
        guard !views.isEmpty else { return }
        let nodes = Self.merge(views)
        ids = Set(nodes.map(\.id))
        clusterReplicas = nodes.filter { !$0.isPrimary && !$0.hasFailed }.compactMap(\.address)
        // As in the cluster itself, the claim with the highest epoch wins.
        var taken = SlotSet()
        primaries = []
        unreachableSlots = SlotSet()
        for node in nodes.sorted(by: { $0.epoch > $1.epoch }) where node.isPrimary {
            let slots = node.slots.subtracting(taken)
            guard !slots.isEmpty || !node.importing.isEmpty else { continue }
            guard let address = node.address, !isPrimary(address) else {
                unreachableSlots = unreachableSlots.union(slots)
                continue
            }
            taken = taken.union(slots)
            primaries.append(Primary(address: address, slots: slots, importing: node.importing))
        }
        unreachableSlots = unreachableSlots.subtracting(taken)
        let found = (primaries.map(\.address) + nodes.compactMap(\.address)).withoutRepeats
        if !found.isEmpty { addresses = found }
    }

    /// One line for each node: its own, or else the newest one that others have.
    private static func merge(_ views: [[SourceReport.Node]]) -> [SourceReport.Node] {
        var nodes: [SourceReport.Node] = []
        var positions: [Substring: Int] = [:]
        for node in views.joined() {
            if let position = positions[node.id] {
                let known = nodes[position]
                if node.isSelf || !known.isSelf && node.epoch > known.epoch {
                    nodes[position] = node
                }
            } else if nodes.count < SourceReport.nodeLimit {
                positions[node.id] = nodes.count
                nodes.append(node)
            }
        }
        return nodes
    }
}

extension [ImportAddress] {
    fileprivate var withoutRepeats: [ImportAddress] {
        var seen: Set<ImportAddress> = []
        return Array(filter { seen.insert($0).inserted }.prefix(SourceReport.nodeLimit))
    }
}
