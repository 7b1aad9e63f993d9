import APIDocuments

/// The nodes of `emberctl status`: shard by shard in the order of the slots, and then the spares.
struct StatusTable {
    /// Replicas report ten times a second, so a small lag says nothing.
    private static let shownLagMin: Int64 = 1_000

    private let status: ClusterStatus
    private let usage: [String: NodeUsageDocument]
    private let covered: Set<String>
    private let groups: [(title: StyledText, nodes: [NodeDocument])]

    init(_ status: ClusterStatus) {
        self.status = status
        usage = status.usage
        covered = Set(status.maintenance_windows.filter(\.isGranted).flatMap(\.node_ids))
        let sorted = status.nodes.sorted {
            ($0.role, $0.host, $0.resp_port) < ($1.role, $1.host, $1.resp_port)
        }
        let members = Dictionary(grouping: sorted, by: \.shard_id)
        let shards = status.shards.sorted {
            ($0.slots.first?.start ?? .max, $0.id) < ($1.slots.first?.start ?? .max, $1.id)
        }
        let known = Set(shards.map(\.id))
        let spares = sorted.filter { !known.contains($0.shard_id) }
        groups =
            shards.map { (Self.title(of: $0, in: status.cluster), members[$0.id] ?? []) }
            + (spares.isEmpty ? [] : [(StyledText("Spares", .cyan), spares)])
    }

    /// A table that is too wide loses the ids. If that is not enough, it keeps them, and cuts the
    /// addresses and the zones.
    func lines(width: Int) -> [StyledText] {
        func excess(_ rows: [StyledText]) -> Int { (rows.map(\.width).max() ?? 0) - width }
        var rows = self.rows()
        if excess(rows) > 0 { rows = self.rows(hasIDs: false) }
        if excess(rows) > 0 {
            let longest = status.nodes.map(\.shownAddress.count).max() ?? 0
            let room = longest - max(excess(self.rows(zoneWidth: 8)), 0)
            rows = self.rows(addressWidth: max(room, "ADDRESS".count), zoneWidth: 8)
        }
        var rest = rows.dropFirst()
        return groups.reduce(into: [rows[0]]) { lines, group in
            lines += [group.title] + rest.prefix(group.nodes.count)
            rest = rest.dropFirst(group.nodes.count)
        }
    }

    private func rows(hasIDs: Bool = true, addressWidth: Int = .max, zoneWidth: Int = 16)
        -> [StyledText]
    {
        let titles = ["NODE", "ADDRESS", "ROLE", "ZONE", "STATE", "REQ/S", "KEYS", "MEMORY"]
        var table = Table(
            Array(titles.dropFirst(hasIDs ? 0 : 1)), rightAligned: ["REQ/S", "KEYS", "MEMORY"])
        for node in groups.flatMap(\.nodes) {
            let cells: [StyledText] = [
                "\(Format.id(node.id))", "\(Format.cut(node.shownAddress, to: addressWidth))",
                "\(node.role)",
                "\(node.zone.isEmpty ? "-" : Format.cut(node.zone, to: zoneWidth))",
                state(of: node), "\(status.requests_per_second?[node.id].map(Format.short) ?? "-")",
                "\(usage[node.id].map { Format.short($0.key_count) } ?? "-")",
                Self.memory(usage[node.id]),
            ]
            table.add(Array(cells.dropFirst(hasIDs ? 0 : 1)))
        }
        return table.lines
    }

    private static func title(of shard: ShardDocument, in cluster: ClusterDocument) -> StyledText {
        let owned = "\(Format.count(shard.slot_count, "slot")) (\(Format.slots(shard.slots)))"
        let slots = cluster.hasOneShard ? "all databases" : owned
        let name = StyledText("Shard \(Format.id(shard.id))", .cyan)
        return "\(name): \(shard.slot_count == 0 ? "no slots" : slots)"
    }

    /// The most urgent of the things that are true of the node.
    private func state(of node: NodeDocument) -> StyledText {
        guard node.health == "alive" else { return node.styledHealth }
        if let load = usage[node.id]?.loading {
            return StyledText("loading \(load.percent)%", .yellow)
        }
        if let cause = node.impairment?.cause {
            return StyledText(cause.split(separator: "_").joined(separator: " "), .yellow)
        }
        let primary = status.shards.first { $0.id == node.shard_id }?.primary_id
        if let link = primary.flatMap({ usage[$0] })?.replicas.first(where: {
            $0.node_id == node.id
        }) {
            guard link.link == "connected" else {
                return StyledText(link.link == "synchronizing" ? "copying" : "no link", .yellow)
            }
            if let lag = link.lag_ms, lag >= Self.shownLagMin {
                return StyledText("lag \(Format.duration(.milliseconds(lag)))", .yellow)
            }
        }
        if covered.contains(node.id) { return StyledText("may stop", .cyan) }
        return node.is_leaving == true ? StyledText("leaving", .cyan) : node.styledHealth
    }

    private static func memory(_ usage: NodeUsageDocument?) -> StyledText {
        guard let usage else { return "-" }
        let used = Format.bytes(usage.memory_bytes)
        guard let percent = usage.memoryPercent else { return StyledText(used) }
        let share = Format.padded("\(percent)%", to: 3)
        return StyledText("\(used) \(share)", percent >= 90 ? .yellow : .plain)
    }
}

extension NodeUsageDocument {
    /// Of `maxmemory`; nil without that limit.
    var memoryPercent: Int? {
        memory_limit_bytes.flatMap { $0 >= 100 ? memory_bytes / ($0 / 100) : nil }
    }
}
