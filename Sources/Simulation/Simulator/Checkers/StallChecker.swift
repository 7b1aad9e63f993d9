import ClusterEngine
import ClusterService
import EmberCluster
import WireCodec

/// Machines that stall make the cluster slow, not unavailable (see "Timeouts follow the machines"
/// in ClusterEngine/DESIGN.md). The rules hold in the scenario `stalls`. Where stalls go on, the
/// cluster first gets 30 s to adapt to them.
///
/// - A primary refuses no write, and each shard acknowledges one at least every 5 s.
/// - No shard fails over, unless it has lost its primary.
/// - A killed primary is replaced within 10 s, and a cut-off or starved one within 20 s.
/// - The lease is raised while several nodes stall, and is back at its minimum 30 minutes later.
///   One node alone never raises it.
/// - No slow node is taken for a cut link, so no request is relayed unless packets are lost.
final class StallChecker: Checker {
    /// In nanoseconds, as are all times here.
    private static let second: Int64 = 1_000_000_000
    private static let adaptationTime = 30 * second
    private static let replyTimeout = 5 * second
    private static let recoveryTime = 30 * 60 * second

    /// A primary that the cluster must replace.
    private struct Loss {
        let node: NodeID
        let shard: ShardID
        let deadline: Int64
        var isReplaced = false
    }

    /// The first stall comes later than this. Until then, a primary may still be learning that the
    /// log lists its new replica.
    private var endOfSetup = Int64.max
    /// When the first and the last census have seen several nodes stall.
    private var stalls: ClosedRange<Int64>?
    private var loss: Loss?
    private var lastFailover: Revision = 0
    /// Clients wait for disks that hang, however long that takes.
    private var haveDisksHung = false

    private func isAdapted(_ world: World) -> Bool {
        stalls.map { world.time >= $0.lowerBound + Self.adaptationTime } ?? true
    }

    func judge(_ census: FaultCensus) {
        let world = census.world
        endOfSetup = min(endOfSetup, world.time + 2 * Self.second)
        let actions = world.activeFaults.sorted { $0.key < $1.key }.map(\.value.action)
        let stallingCount = actions.count(where: \.isStalling)
        if stallingCount > 1 { stalls = (stalls?.lowerBound ?? world.time)...world.time }
        for action in actions { note(action, in: census) }
        checkFailovers(census, mayHandOver: stallingCount < world.nodes.count || loss != nil)
        checkLease(census)
        guard isAdapted(world), !haveDisksHung else { return }
        for shard in world.autopilotRun.service.shards where shard.id != loss?.shard {
            guard world.time - shard.servedAt > Self.replyTimeout else { continue }
            fail(
                .stallBlocksWrites, "shard \(shard.id.short) has acknowledged no write for 5 s",
                census)
        }
    }

    /// A ``WriteProbe`` has got something else than an acknowledgement.
    func refused(_ reply: DataReply, to request: DataRequest, by node: Int, in world: World) {
        guard world.time > endOfSetup, isAdapted(world), !haveDisksHung,
            let census = FaultCensus(of: world)
        else { return }
        for fault in world.activeFaults.values { note(fault.action, in: census) }
        guard census.state.slots.owner(of: request.slot) != loss?.shard else { return }
        var text = "no reply"
        if case .reply(let bytes, _, _, _) = reply {
            text = String(decoding: bytes.dropLast(2), as: UTF8.self)
        }
        if !text.hasPrefix("-MOVED") {
            fail(.stallBlocksWrites, "a write at n\(node) gets \(text)", census)
        }
    }

    /// "A relay can also be used for a moment after a lost packet" (`autopilot.md`).
    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.lasting == .stalls, case .message(.relay(.request, _), _) = action,
            world.plan.network.loss == 0, world.plan.network.corruption == 0, loss == nil,
            let census = FaultCensus(of: world)
        else { return }
        fail(.slowNodeRelayed, "n\(node.index) relays a request, although no link is cut", census)
    }

    private func note(_ action: Fault.Action, in census: FaultCensus) {
        if case .hangKeys = action { haveDisksHung = true }
        guard loss == nil, let (index, seconds) = action.lostNode,
            let node = census.world.nodes[index].identity?.node,
            let shard = census.state.nodes[node]?.shard
        else { return }
        loss = Loss(node: node, shard: shard, deadline: census.world.time + seconds * Self.second)
    }

    /// - Parameter mayHandOver: The autopilot moves shards away from machines that are worse than
    ///   others, and evens out the primaries after a loss. That loses no write.
    private func checkFailovers(_ census: FaultCensus, mayHandOver: Bool) {
        let world = census.world
        for record in census.state.failovers where record.id > lastFailover {
            lastFailover = record.id
            let isHandover = mayHandOver && stalls != nil && record.account.cause == .requested
            guard isAdapted(world), record.shard != loss?.shard, !isHandover else { continue }
            fail(
                .needlessFailover, "\(world.describe(record.formerPrimary)) loses its shard", census
            )
        }
        guard let lost = loss, !lost.isReplaced,
            let primary = census.state.shards[lost.shard]?.primary
        else { return }
        // In `sync`, the successor may have to refuse writes. So its lease is what counts.
        loss?.isReplaced = world.nodes.contains { node in
            node.identity?.node == primary && primary != lost.node
                && node.process?.published.leaseDeadline ?? .zero > node.clock.now(at: world.time)
        }
        guard loss?.isReplaced == false, world.time > lost.deadline else { return }
        fail(.failoverTooSlow, "\(world.describe(lost.node)) is not replaced in time", census)
    }

    private func checkLease(_ census: FaultCensus) {
        let time = census.world.time
        let isRaised = census.state.settings.raisedLease != nil
        if stalls?.upperBound == time, isAdapted(census.world), !isRaised {
            fail(.leaseLengthWrong, "the lease is not raised while several nodes stall", census)
        }
        if isRaised, stalls.map({ time > $0.upperBound + Self.recoveryTime }) ?? true {
            fail(.leaseLengthWrong, "the lease is raised without stalls of several nodes", census)
        }
    }

    private func fail(_ rule: Rule, _ text: String, _ census: FaultCensus) {
        let lease = census.state.settings.effectiveLease?.wholeMilliseconds ?? 0
        census.world.fail(rule, "\(text), at a lease of \(lease) ms: \(census)")
    }
}

extension Fault.Action {
    fileprivate var isStalling: Bool {
        switch self {
        case .recurring(.spells, _, _), .recurring(.throttle, _, _): true
        default: false
        }
    }

    /// The node that must lose its shard, and within how many seconds.
    fileprivate var lostNode: (index: Int, seconds: Int64)? {
        switch self {
        case .kill(let index): (index, 10)
        case .split(let alone, _): (alone.trailingZeroBitCount, 20)
        case .recurring(.starve, let index, _): (index, 20)
        default: nil
        }
    }
}
