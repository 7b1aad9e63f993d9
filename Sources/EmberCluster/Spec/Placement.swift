// The rules of placement by zone and host (see "Planner and impact" in ClusterEngine/DESIGN.md):
// which node suits which shard, and which members should be the primaries. The planner, a
// bootstrap, the founders, and the rules of a cluster without a spec all use these, so none of them
// undoes the work of another.

/// The zone and host of a node, as numbers of a ``SiteTable``, so that they can index arrays.
package struct Site: Hashable, Sendable {
    /// The number of the zone. All nodes without a zone share one number.
    package let zone: Int
    /// The number of ``ClusterNode/host``.
    package let host: Int
    /// Its failure domain: the zone or the host.
    package let domain: Int

    /// Counts what a new member here would share with the members of a shard. Less is better.
    ///
    /// - Returns: In `domain`, the number of members in the same failure domain. In `rest`, those
    ///   in the same zone plus those on the same host.
    package func overlap(with members: [Site]) -> (domain: Int, rest: Int) {
        (
            members.count { $0.domain == domain },
            members.count { $0.zone == zone } + members.count { $0.host == host }
        )
    }
}

/// Numbers the names of zones and hosts, in the order in which it sees them.
package struct SiteTable: Sendable {
    private let failureDomain: ClusterSpec.FailureDomain
    private var numbers: [String: Int] = [:]

    /// Creates an empty table. The default failure domain is that of a default spec, and also
    /// applies to a cluster without a spec.
    package init(failureDomain: ClusterSpec.FailureDomain = .zone) {
        self.failureDomain = failureDomain
    }

    /// The number of distinct names. Every zone, host and domain has a lower number.
    package var nameCount: Int { numbers.count }

    /// The site of a member.
    package mutating func site(of node: ClusterNode) -> Site {
        site(zone: node.zone, host: node.host)
    }

    /// The site for this zone and host. Without a zone, the host is the failure domain.
    package mutating func site(zone: String, host: String) -> Site {
        let zoneNumber = number(of: zone)
        let hostNumber = number(of: host)
        let isByZone = failureDomain == .zone && !zone.isEmpty
        return Site(zone: zoneNumber, host: hostNumber, domain: isByZone ? zoneNumber : hostNumber)
    }

    private mutating func number(of name: String) -> Int {
        if numbers[name] == nil { numbers[name] = numbers.count }
        return numbers[name, default: 0]
    }
}

/// Finds the handovers that spread primaries evenly. After them, no zone or host has two more
/// primaries than another one that could take over one of them.
package struct PrimarySpread {
    /// Primaries are spread over zones first, and then over the hosts of each zone.
    package enum Scope: String, CaseIterable {
        case zones, hosts
    }

    /// A shard gets another primary.
    package struct Handover {
        /// The number with which the shard was added.
        package let shard: Int
        /// The position of the new primary among the shard's successors.
        package let successor: Int
        fileprivate let source: Int
        fileprivate let target: Int
    }

    private let scope: Scope
    /// The primaries of each zone or host.
    private var counts: [Int]
    /// The handovers that would take a primary from each zone or host.
    private var options: [[Handover]]

    /// Creates a search without shards. Pass the `nameCount` of the ``SiteTable`` that numbered the
    /// zones and hosts.
    package init(over scope: Scope, nameCount: Int) {
        self.scope = scope
        counts = [Int](repeating: 0, count: nameCount)
        options = [[Handover]](repeating: [], count: nameCount)
    }

    /// Counts the primary of a shard. Only the `successors` may take over from it.
    package mutating func add(shard: Int, primary: Site, successors: [Site]) {
        let source = name(of: primary)
        counts[source] += 1
        for (position, site) in successors.enumerated()
        where scope == .zones || site.zone == primary.zone {
            options[source].append(
                Handover(shard: shard, successor: position, source: source, target: name(of: site)))
        }
    }

    /// Returns the handovers in the order in which to make them; at most one for each shard.
    package mutating func handovers() -> [Handover] {
        var all: [Handover] = []
        while let chain = shortestChain() {
            for handover in chain {
                counts[handover.source] -= 1
                counts[handover.target] += 1
                options[handover.source].removeAll { $0.shard == handover.shard }
            }
            all += chain
        }
        return all
    }

    private func name(of site: Site) -> Int { scope == .zones ? site.zone : site.host }

    /// A breadth-first search for handovers that take a primary from a crowded zone or host, and
    /// leave one where there are at least two fewer. It searches for chains, because there may be
    /// no single handover that achieves this.
    ///
    /// - Returns: The last handover first, so that what is left of the chain is a shorter chain.
    private func shortestChain() -> [Handover]? {
        var gap = 2
        if Mutant.primariesNeverRest.isPlanted { gap = 1 }
        let sources = counts.indices.filter { counts[$0] >= gap && !options[$0].isEmpty }
        // Keep the visited set across searches: a zone or host that led nowhere from a more crowded
        // one cannot help a less crowded one.
        var isReached = [Bool](repeating: false, count: counts.count)
        for source in sources.sorted(by: { (counts[$1], $0) < (counts[$0], $1) })
        where !isReached[source] {
            isReached[source] = true
            var queue: [(end: Int, chain: [Handover])] = [(source, [])]
            var position = 0
            while position < queue.count {
                let (end, chain) = queue[position]
                position += 1
                for handover in options[end] where !isReached[handover.target] {
                    let next = handover.target
                    if counts[next] + gap <= counts[source] { return [handover] + chain }
                    isReached[next] = true
                    queue.append((next, [handover] + chain))
                }
            }
        }
        return nil
    }
}
