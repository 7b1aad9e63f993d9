import ClusterService
import ClusterEngine
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import RaftConsensus
import ShardReplication
import SlotMigration

/// One primary's part of a shard's stream.
struct Origin: Hashable {
    let shard: ShardID
    let since: Revision
}

/// Follows every key over all nodes that serve it.
///
/// Each reply is what one store would answer that has executed exactly the commands of this
/// history, and those of the former ones up to the fork. Nobody serves an older history once
/// another primary has begun. A handover loses nothing. Nobody serves a slot as it was before a
/// move, once its next shard has served it. A volatile policy evicts only keys that have an expiry
/// time. With databases, a spare executes no command on keys. Nobody serves a slot of a lost shard
/// before its keys are back. For the expected replies, these keys continue the lost shard's history
/// at the cut that was restored.
final class KeyChecker: Checker {
    /// A key while one shard has its slot.
    private struct Stay: Hashable {
        let key: [UInt8]
        /// Nil in the keyspace `slots`.
        var database: Database?
        /// The pause before the slot came to the shard, or its reassignment; 0 for the first shard.
        let arrival: Revision

        var slot: HashSlot { keySlot(key, in: database) }
    }

    /// Slots have come from another shard, with their keys.
    private struct Arrival {
        let pause: SlotPause
        /// Of each slot at its former shard.
        let former: [HashSlot: Revision]
        /// The keys are in the target's stream up to here.
        let offset: UInt64
        /// The entry that has moved the slots, and its log.
        let index: LogIndex
        let timeline: Timeline
        /// The source drops the keys behind this offset of its stream.
        let sourceEnd: UInt64
        /// The keys are those of the source's stream up to here. A source that a recovery has left
        /// behind may go on to write them.
        let sourceLimit: UInt64
        var firstReplies: [HashSlot: Int64] = [:]

        var source: Origin { Origin(shard: pause.move.source, since: pause.sourceSince) }
        var target: Origin { Origin(shard: pause.move.target, since: pause.targetSince) }
    }

    /// A `FLUSHALL` with the slots as its thread saw them, or a `FLUSHDB` with its database.
    private struct Flush {
        /// The stream offset behind its effect.
        let offset: UInt64
        let served: SlotSet
        let generations: SlotGenerations
        /// The pauses whose keys had all reached their targets.
        let whole: Set<Revision>
    }

    private struct Part {
        /// The primary's data when it began; nil if it had none.
        var base: (origin: Origin, end: UInt64)?
        /// Whether it had nothing then. Without a base, nobody knows otherwise.
        let beganEmpty: Bool
        /// Ascending.
        var versions: [Stay: [(offset: UInt64, content: KeyContent)]] = [:]
        var flushes: [Flush] = []
        /// Behind the last write of a client.
        var end: UInt64 = 0
        var firstReply: Int64
        /// The log in which its first reply was given.
        let timeline: Timeline
        /// Slots whose keys the base lacks because of a move that this log lacks.
        var dropped = SlotSet()
    }

    private var parts: [Origin: Part] = [:]
    private var seenChanges: [Revision: Set<ClusterCommand>] = [:]
    private var pauses: [Revision: SlotPause] = [:]
    /// By their pause.
    private var arrivals: [Revision: Arrival] = [:]
    private var lastArrivals: [Timeline: [HashSlot: Revision]] = [:]
    private var recovered = RecoveredSlots()
    /// Of paused slots, in the target's stream.
    private var securedOffsets: [Revision: UInt64] = [:]
    /// The same in the source's stream.
    private var sourceOffsets: [Revision: UInt64] = [:]
    /// Processes that served before their data thread had got the assignment. A shard without
    /// replicas may have keys from then.
    private var early: Set<Boot> = []

    // MARK: Commands

    func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World
    ) {
        guard let process = node.process else { return }
        let routing = process.gate.routing
        if let slot = database?.slot, !routing.isReplica, !routing.isOwnedHere(slot),
            !routing.isPaused(slot)
        {
            return world.fail(
                .spareExecutesCommand,
                "n\(node.index) has no databases, and says \(Self.text(reply))")
        }
        guard let assignment = process.replicator.assignment,
            let streamPosition = process.replicator.store.position
        else {
            early.insert(process.replicator.boot)
            return
        }
        let origin = Origin(
            shard: streamPosition.history.shard, since: streamPosition.history.since)
        if parts[origin] == nil { parts[origin] = beginning(of: origin, process, in: world) }
        if case .primary = assignment.role { compareAge(of: origin, since: begin, node, in: world) }
        guard let steps = KeyStep.steps(of: commands, reply) else {
            return world.fail(.wrongReply, "n\(node.index) replies \(Self.text(reply))")
        }
        // All keys are of one slot.
        let slot = commands.joined().first { $0.first == UInt8(ascii: "{") }
            .map { keySlot($0, in: database) }
        let arrival = slot.map { stay(of: $0, by: process.gate.routing.owned.generations) } ?? 0
        if let slot, let recovery = recovered[slot, arrival], recovery.isClosed {
            return world.fail(
                .lostSlotServedEarly, "n\(node.index) serves slot \(slot) before its keys are back")
        }
        if case .primary = assignment.role, let slot {
            compareMoves(of: slot, since: begin, arrival: arrival, node, in: world)
        }
        let contents = check(
            steps, on: database, of: arrival, in: origin, at: streamPosition.offset, node, in: world
        )
        // A replica names this history also before its fork. The keys that it shows there would
        // hide the later writes of the former history.
        let fork = parts[origin]?.base?.end ?? 0
        guard assignment.isPrimary || streamPosition.offset >= fork else { return }
        for (key, content) in contents {
            // A replica may be read that is behind.
            let versions = parts[origin]?.versions[key] ?? []
            let position =
                versions.firstIndex { $0.offset > streamPosition.offset } ?? versions.endIndex
            parts[origin]?.versions[key, default: []].insert(
                (streamPosition.offset, content), at: position)
        }
        let end = parts[origin]?.end ?? 0
        if !contents.isEmpty || steps.contains(where: { !$0.isRead }) {
            parts[origin]?.end = max(end, streamPosition.offset)
        }
    }

    /// An eviction is a deletion at its position in the stream. No key may vanish without one.
    func evicted(_ name: [UInt8], by node: SimNode, in world: World) {
        guard let process = node.process, let streamPosition = process.replicator.store.position
        else { return }
        let origin = Origin(
            shard: streamPosition.history.shard, since: streamPosition.history.since)
        if parts[origin] == nil { parts[origin] = beginning(of: origin, process, in: world) }
        let generations = process.published.routing.owned.generations
        let key = Stay(key: name, arrival: stay(of: keySlot(name), by: generations))
        let content = find(key, in: origin, upTo: streamPosition.offset)
        if world.plan.workload.evictionPolicy.isVolatile, content != .unknown, content != .nothing,
            content.expiry == nil
        {
            world.fail(
                .persistentKeyEvicted,
                "n\(node.index) evicts \(Self.text(name)), which does not expire")
        }
        parts[origin]?.versions[key, default: []].append((streamPosition.offset, .nothing))
    }

    /// Compares the replies of one unit, which ends at this offset, with those of a correct store.
    ///
    /// - Returns: The keys that it has changed, or of which more is known now.
    private func check(
        _ steps: [KeyStep], on database: Database?, of arrival: Revision, in origin: Origin,
        at offset: UInt64, _ node: SimNode, in world: World
    ) -> [Stay: KeyContent] {
        let now = node.clock.wallMilliseconds(at: world.time)
        let latest = world.nodes.reduce(now) {
            max($0, $1.clock.latestWallMilliseconds(at: world.time))
        }
        var contents: [Stay: KeyContent] = [:]
        var isFlushed = false
        let timeline = node.process?.summary.timeline ?? .original
        let dropped = droppedSlots(of: origin, at: offset, for: timeline, in: world)
        let stay = { Stay(key: $0, database: database, arrival: arrival) }
        for step in steps {
            if step.name.hasPrefix("FLUSH"), let process = node.process {
                noteFlush(
                    of: step.name == "FLUSHDB" ? database : nil, by: process, in: origin, at: offset
                )
                contents = [:]
                isFlushed = true
            }
            guard let key = step.key.map(stay) else { continue }
            let read = step.source.map(stay) ?? key
            let stored =
                dropped.contains(read.slot) ? .unknown : find(read, in: origin, upTo: offset)
            let before = contents[read] ?? (isFlushed ? .nothing : stored)
            var content = before
            if let expected = step.check(on: &content, now: now, latest: latest) {
                world.fail(
                    .wrongReply,
                    "n\(node.index) answers \(step.name) \(Self.text(key.key)) "
                        + "of slot \(key.slot) with "
                        + "\(Self.text(step.reply)), not \(Self.text(expected)), at \(offset) "
                        + "since \(origin.since)")
            }
            if content != before || !step.isRead { contents[key] = content }
        }
        return contents
    }

    /// - Parameter database: Nil for all slots.
    private func noteFlush(
        of database: Database?, by process: SimProcess, in origin: Origin, at offset: UInt64
    ) {
        let owned = process.gate.routing.owned
        var whole = Set(securedOffsets.keys)
        for takeover in process.mover.takeovers.open { whole.insert(takeover.id) }
        let flush = Flush(
            offset: offset, served: database.map { SlotSet($0.slot) } ?? owned.slots ?? SlotSet(),
            generations: owned.generations, whole: whole)
        guard var part = parts[origin] else { return }
        part.flushes.append(flush)
        // The offset does not advance while nobody listens to a store's effects.
        for key in Array(part.versions.keys) where removes(flush, key, in: origin) {
            part.versions[key]?.removeAll { $0.offset == offset }
        }
        parts[origin] = part
    }

    /// ``Stay/arrival`` of the keys of a slot.
    private func stay(of slot: HashSlot, by generations: SlotGenerations) -> Revision {
        let generation = generations[slot]
        return arrivals[generation] != nil || recovered.assignments.contains(generation)
            ? generation : 0
    }

    private func beginning(of origin: Origin, _ process: SimProcess, in world: World) -> Part {
        let time = world.time
        let timeline = process.summary.timeline
        // An operator has accepted what damage has left, which may be the keys of some slots.
        if process.replicator.store.cutBefore == origin.since {
            return Part(base: nil, beganEmpty: false, firstReply: time, timeline: timeline)
        }
        let record = process.engine.state.failovers[origin.since]
        var base = record?.fork.map {
            (origin: Origin(shard: origin.shard, since: $0.history), end: $0.offset)
        }
        if let former = process.replicator.store.histories?.former.last {
            let known = Origin(shard: former.history.shard, since: former.history.since)
            if record == nil {
                // A primary without replicas has come back with the keys of its disk.
                base = (known, former.end)
            } else if let reported = base, reported.origin == known {
                // The log can take long to decide. The store has gone on after its report then.
                base = (known, max(reported.end, former.end))
            }
        }
        let beganEmpty =
            record == nil && base == nil && !early.contains(process.replicator.boot)
        var part = Part(base: base, beganEmpty: beganEmpty, firstReply: time, timeline: timeline)
        if let (former, end) = base {
            part.dropped = droppedSlots(of: former, at: end, for: timeline, in: world)
        }
        return part
    }

    /// `lost-quorum.md`: "You also lose the latest changes of the topology". If that is a move, the
    /// stream of its source may have dropped the keys by this offset.
    private func droppedSlots(
        of origin: Origin, at offset: UInt64, for timeline: Timeline, in world: World
    ) -> SlotSet {
        guard timeline != .original, parts[origin]?.timeline != timeline else { return SlotSet() }
        return arrivals.values.reduce(SlotSet()) { slots, arrival in
            let isLater =
                origin.since > arrival.source.since
                || origin == arrival.source && offset > arrival.sourceEnd
            guard origin.shard == arrival.source.shard, isLater,
                !world.recovery.keeps(arrival.index, of: arrival.timeline, in: timeline)
            else { return slots }
            return slots.union(arrival.pause.move.slots)
        }
    }

    /// Whether the node must have stopped serving what that log has replaced.
    private func isBound(_ node: SimNode, by timeline: Timeline, in world: World) -> Bool {
        guard let own = node.process?.published.view.state.timeline else { return false }
        return own == timeline
            || timeline.descends(from: own) && !world.recovery.isLeftBehind(node, in: own)
    }

    private func compareAge(
        of origin: Origin, since begin: Int64, _ node: SimNode, in world: World
    ) {
        let later = parts.filter { other, part in
            other.shard == origin.shard && other.since > origin.since && part.firstReply < begin
                && isBound(node, by: part.timeline, in: world)
        }
        guard let next = later.keys.map(\.since).min() else { return }
        world.fail(
            .formerPrimaryServes,
            "n\(node.index) serves as the primary since \(origin.since), when the one since "
                + "\(next) has served")
    }

    private func find(_ key: Stay, in origin: Origin, upTo end: UInt64) -> KeyContent {
        let arrival = arrivals[key.arrival].flatMap { $0.target == origin ? $0 : nil }
        // A replica may be read that does not have the keys yet.
        if let arrival, end < arrival.offset { return .unknown }
        let version = parts[origin]?.versions[key]?.last { $0.offset <= end }
        let flush = parts[origin]?.flushes.last { $0.offset <= end && removes($0, key, in: origin) }
        if let version, version.offset >= max(arrival?.offset ?? 0, flush?.offset ?? 0) {
            return version.content
        }
        if flush != nil { return .nothing }
        if let arrival {
            let former = Stay(key: key.key, arrival: arrival.former[key.slot] ?? 0)
            // The source has written nothing in these slots since.
            return find(former, in: arrival.source, upTo: arrival.sourceLimit)
        }
        if let recovery = recovered[key.slot, key.arrival], let opening = recovery.opening,
            origin.since <= opening.origin.since
        {
            // A slot that had only just come to the lost shard is taken from its former owner.
            guard origin == opening.origin, end >= opening.offset, let cut = recovery.cut,
                cut.mark.revision >= arrivals[recovery.former]?.index.rawValue ?? 0
            else { return .unknown }
            let lost = Origin(shard: cut.shard, since: cut.history.since)
            return find(Stay(key: key.key, arrival: recovery.former), in: lost, upTo: cut.offset)
        }
        guard let part = parts[origin], !part.dropped.contains(key.slot) else { return .unknown }
        guard let base = part.base else { return part.beganEmpty ? .nothing : .unknown }
        return find(key, in: base.origin, upTo: min(base.end, end))
    }

    /// Whether the flush has removed the key: its slot was served, or was whole and waited for
    /// the log. The move then counts as having come first.
    private func removes(_ flush: Flush, _ key: Stay, in origin: Origin) -> Bool {
        let slot = key.slot
        if flush.served.contains(slot) {
            return stay(of: slot, by: flush.generations) == key.arrival
        }
        guard let arrival = arrivals[key.arrival], arrival.target == origin else { return false }
        return key.arrival > flush.generations[slot] && flush.whole.contains(key.arrival)
    }

    // MARK: The log

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0,
            let (command, index) = action.change,
            let timeline = node.process?.summary.timeline,
            seenChanges[index.rawValue, default: []].insert(command).inserted
        else { return }
        switch command {
        case .pauseSlots(let pause): pauses[index.rawValue] = pause
        case .moveSlots(let pause): moved(pause, at: index, of: timeline, in: world)
        case .assignSlots, .updateJob, .endJob:
            let former = lastArrivals[timeline] ?? [:]
            let given = recovered.note(command, at: index.rawValue, after: former, node, world)
            for slot in given.slots { lastArrivals[timeline, default: [:]][slot] = index.rawValue }
        case .failOver(let failover):
            guard let part = parts[Origin(shard: failover.shard, since: failover.primarySince)]
            else { return }
            judge(failover, ofWritesFrom: part.base?.end ?? 0, to: part.end, in: world)
        default: break
        }
    }

    // MARK: Moves

    func secured(_ pause: Revision, by node: SimNode, in world: World) {
        guard let process = node.process else { return }
        securedOffsets[pause] = min(process.member.securedOffset, process.replicator.store.offset)
        guard let paused = pauses[pause], sourceOffsets[pause] == nil,
            let part = parts[Origin(shard: paused.move.source, since: paused.sourceSince)]
        else { return }
        sourceOffsets[pause] = max(part.end, part.base?.end ?? 0)
    }

    /// The new log begins with the moves of its state. Nobody may have applied the last of them.
    func forced(_ force: Force, by node: SimNode, in world: World) {
        guard let engine = node.process?.engine else { return }
        let generations = engine.state.generations
        lastArrivals[force.timeline] = lastArrivals[force.parent]?.reduce(into: [:]) { kept, last in
            var id = last.value
            while let arrival = arrivals[id],
                !world.recovery.keeps(arrival.index, of: arrival.timeline, in: force.timeline)
            {
                id = arrival.former[last.key] ?? 0
            }
            kept[last.key] = id
        }
        for pause in engine.state.pausedSlots { pauses[pause.id] = pauses[pause.id] ?? pause }
        for (id, pause) in pauses.sorted(by: { $0.key < $1.key })
        where arrivals[id] == nil
            && pause.move.slots.slots.contains(where: { generations[$0] == id })
        {
            moved(id, at: engine.snapshotPoint.index, of: force.timeline, in: world)
        }
        for slot in world.plan.keyspace.watchedSlots {
            lastArrivals[force.timeline, default: [:]][slot] = stay(of: slot, by: generations)
        }
    }

    private func moved(_ id: Revision, at index: LogIndex, of timeline: Timeline, in world: World) {
        guard let pause = pauses[id] else { return }
        let source = Origin(shard: pause.move.source, since: pause.sourceSince)
        let isInherited = world.recovery.forces.contains {
            $0.timeline == timeline && id <= $0.lastKept.rawValue
        }
        // Both logs of a recovery may finish the same move.
        arrivals[id] =
            arrivals[id]
            ?? Arrival(
                pause: pause, former: lastArrivals[timeline] ?? [:],
                offset: securedOffsets[id] ?? 0,
                index: index, timeline: timeline, sourceEnd: parts[source]?.end ?? 0,
                sourceLimit: isInherited ? sourceOffsets[id] ?? .max : .max)
        for slot in pause.move.slots.slots { lastArrivals[timeline, default: [:]][slot] = id }
    }

    private func compareMoves(
        of slot: HashSlot, since begin: Int64, arrival: Revision, _ node: SimNode, in world: World
    ) {
        guard let timeline = node.process?.published.view.state.timeline else { return }
        let later = arrivals.filter { id, other in
            id > arrival && other.firstReplies[slot] ?? .max < begin
                && (isBound(node, by: other.timeline, in: world)
                    || world.recovery.keeps(other.index, of: other.timeline, in: timeline))
        }
        if let next = later.keys.min() {
            world.fail(
                .formerOwnerServes,
                "n\(node.index) serves slot \(slot) as before its move of \(next)")
        }
        if arrivals[arrival]?.firstReplies[slot] == nil {
            arrivals[arrival]?.firstReplies[slot] = world.time
        }
    }

    private static func text(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes.prefix(100), as: UTF8.self)
            .split(whereSeparator: \.isNewline).joined(separator: " ")
    }
}
