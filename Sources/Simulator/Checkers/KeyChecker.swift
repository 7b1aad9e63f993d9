import ClusterEngine
import DataPath
import EmberCluster
import NodeDriver
import RaftConsensus
import ShardReplication

/// Follows every key over all nodes that serve it.
///
/// W4: each reply is what one store would answer that has executed exactly the commands of this
/// history, and those of the former ones up to the fork. F1: nobody serves an older history once
/// another primary has begun. F3: a handover loses nothing. M1: nobody serves a slot as it was
/// before a move, once its next shard has served it.
final class KeyChecker: Checker {
    /// One primary's part of a shard's stream.
    private struct Origin: Hashable {
        let shard: ShardID
        let since: Revision
    }

    /// A key while one shard has its slot.
    private struct Stay: Hashable {
        let key: [UInt8]
        /// The pause before the slot came to the shard; 0 for the first shard.
        let arrival: Revision
    }

    /// Slots have come from another shard, with their keys.
    private struct Arrival {
        let pause: SlotPause
        /// Of each slot at its former shard.
        let former: [HashSlot: Revision]
        /// The keys are in the target's stream up to here.
        let offset: UInt64
        var firstReplies: [HashSlot: Int64] = [:]

        var source: Origin { Origin(shard: pause.move.source, since: pause.sourceSince) }
        var target: Origin { Origin(shard: pause.move.target, since: pause.targetSince) }
    }

    private enum Content: Equatable {
        /// Nobody knows what the primary had when it began.
        case unknown
        case nothing
        case text([UInt8])
    }

    private struct Part {
        /// The primary's data when it began; nil if it had none.
        var base: (origin: Origin, end: UInt64)?
        /// Whether it had nothing then. Without a base, nobody knows otherwise.
        let beganEmpty: Bool
        /// Ascending.
        var versions: [Stay: [(offset: UInt64, content: Content)]] = [:]
        /// Behind the last write of a client.
        var end: UInt64 = 0
        var firstReply: Int64
    }

    private var parts: [Origin: Part] = [:]
    private var seenEntries: Set<Revision> = []
    private var pauses: [Revision: SlotPause] = [:]
    /// By their pause.
    private var arrivals: [Revision: Arrival] = [:]
    private var lastArrivals: [HashSlot: Revision] = [:]
    /// Of paused slots, in the target's stream.
    private var securedOffsets: [Revision: UInt64] = [:]
    /// Processes that served before their data thread had heard of the duty. A shard without
    /// replicas may have keys from then.
    private var early: Set<Boot> = []

    // MARK: Commands

    func executed(
        _ commands: [[[UInt8]]], _ reply: [UInt8], since begin: Int64, by node: SimNode,
        in world: World
    ) {
        guard let process = node.process else { return }
        guard let duty = process.replicator.duty, let place = process.replicator.store.place else {
            early.insert(process.replicator.boot)
            return
        }
        let origin = Origin(shard: place.history.shard, since: place.history.since)
        if parts[origin] == nil { parts[origin] = beginning(of: origin, process, at: world.time) }
        if case .primary = duty.role { compareAge(of: origin, since: begin, node, in: world) }
        guard let replies = Self.split(reply, count: commands.count) else {
            return world.fail("W4", "n\(node.index) replies \(Self.text(reply))")
        }
        // All commands are for one slot.
        let slot = keySlot(commands[0][1])
        let generation = process.gate.routing.owned.generations[slot]
        let arrival = arrivals[generation] == nil ? 0 : generation
        if case .primary = duty.role {
            compareMoves(of: slot, since: begin, arrival: arrival, node, in: world)
        }
        var contents: [Stay: Content] = [:]
        for (command, reply) in zip(commands, replies) where reply.first != UInt8(ascii: "-") {
            let key = Stay(key: command[1], arrival: arrival)
            var content = contents[key] ?? find(key, in: origin, upTo: place.offset)
            let before = content
            let expected = Self.execute(command, on: &content, hearing: Array(reply))
            if let expected, expected != Array(reply) {
                let request = Self.text(Array(command.joined(separator: [32])))
                world.fail(
                    "W4",
                    "n\(node.index) answers \(request) with \(Self.text(reply)), not "
                        + "\(Self.text(expected)), at \(place.offset) since \(origin.since)")
            }
            if content != before || command[0] != Array("GET".utf8) { contents[key] = content }
        }
        for (key, content) in contents {
            // A replica may be read that is behind.
            let versions = parts[origin]?.versions[key] ?? []
            let position = versions.firstIndex { $0.offset > place.offset } ?? versions.endIndex
            parts[origin]?.versions[key, default: []].insert(
                (place.offset, content), at: position)
        }
        let end = parts[origin]?.end ?? 0
        if !contents.isEmpty { parts[origin]?.end = max(end, place.offset) }
    }

    private func beginning(of origin: Origin, _ process: SimProcess, at time: Int64) -> Part {
        // An operator has accepted what damage has left, which may be the keys of some slots.
        if process.replicator.store.cutBefore == origin.since {
            return Part(base: nil, beganEmpty: false, firstReply: time)
        }
        let record = process.engine.state.failovers[origin.since]
        var base = record?.fork.map {
            (origin: Origin(shard: origin.shard, since: $0.history), end: $0.offset)
        }
        if let former = process.replicator.store.lineage?.former.last {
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
        return Part(base: base, beganEmpty: beganEmpty, firstReply: time)
    }

    private func compareAge(
        of origin: Origin, since begin: Int64, _ node: SimNode, in world: World
    ) {
        let later = parts.filter { other, part in
            other.shard == origin.shard && other.since > origin.since && part.firstReply < begin
        }
        guard let next = later.keys.map(\.since).min() else { return }
        world.fail(
            "F1",
            "n\(node.index) serves as the primary since \(origin.since), when the one since "
                + "\(next) has served")
    }

    private func find(_ key: Stay, in origin: Origin, upTo end: UInt64) -> Content {
        let arrival = arrivals[key.arrival].flatMap { $0.target == origin ? $0 : nil }
        // A replica may be read that does not have the keys yet.
        if let arrival, end < arrival.offset { return .unknown }
        let version = parts[origin]?.versions[key]?.last { $0.offset <= end }
        if let version, version.offset >= arrival?.offset ?? 0 { return version.content }
        if let arrival {
            let former = Stay(key: key.key, arrival: arrival.former[keySlot(key.key)] ?? 0)
            // The source has written nothing in these slots since.
            return find(former, in: arrival.source, upTo: .max)
        }
        guard let part = parts[origin] else { return .unknown }
        guard let base = part.base else { return part.beganEmpty ? .nothing : .unknown }
        return find(key, in: base.origin, upTo: min(base.end, end))
    }

    /// The reply of a correct store; nil when any answer is right.
    private static func execute(
        _ command: [[UInt8]], on content: inout Content, hearing reply: [UInt8]
    ) -> [UInt8]? {
        var text: [UInt8]?
        if case .text(let bytes) = content { text = bytes }
        let isKnown = content != .unknown
        switch String(decoding: command[0], as: UTF8.self) {
        case "SET":
            // Nobody here knows when a value has expired.
            content = command.count > 3 ? .unknown : .text(command[2])
            return Array("+OK\r\n".utf8)
        case "DEL":
            content = .nothing
            return isKnown ? Array((text == nil ? ":0\r\n" : ":1\r\n").utf8) : nil
        case "INCR":
            let heard = Int(String(decoding: reply.dropFirst().dropLast(2), as: UTF8.self)) ?? 0
            let last = text.flatMap { Int(String(decoding: $0, as: UTF8.self)) } ?? 0
            let next = isKnown ? last + 1 : heard
            content = .text(Array("\(next)".utf8))
            return Array(":\(next)\r\n".utf8)
        case "APPEND":
            guard isKnown else { return nil }
            let next = (text ?? []) + command[2]
            content = .text(next)
            return Array(":\(next.count)\r\n".utf8)
        case "GET":
            guard isKnown else {
                content = reply == Array("$-1\r\n".utf8) ? .nothing : .text(value(in: reply))
                return nil
            }
            guard let text else { return Array("$-1\r\n".utf8) }
            return Array("$\(text.count)\r\n".utf8) + text + Array("\r\n".utf8)
        default: preconditionFailure("\(Self.text(command[0])) is unknown here")
        }
    }

    // MARK: The log

    func decided(_ effect: EngineEffect, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0,
            let (command, index) = effect.change,
            seenEntries.insert(index.rawValue).inserted
        else { return }
        switch command {
        case .pauseSlots(let pause): pauses[index.rawValue] = pause
        case .moveSlots(let pause): moved(pause)
        case .failOver(let failover): judge(failover, in: world)
        default: break
        }
    }

    // MARK: Moves

    func secured(_ pause: Revision, by node: SimNode, in world: World) {
        guard let process = node.process else { return }
        securedOffsets[pause] = min(process.member.securedOffset, process.replicator.store.offset)
    }

    private func moved(_ id: Revision) {
        guard let pause = pauses[id] else { return }
        arrivals[id] = Arrival(
            pause: pause, former: lastArrivals, offset: securedOffsets[id] ?? 0)
        for slot in pause.move.slots.slots { lastArrivals[slot] = id }
    }

    private func compareMoves(
        of slot: HashSlot, since begin: Int64, arrival: Revision, _ node: SimNode, in world: World
    ) {
        let later = arrivals.filter { id, other in
            id > arrival && other.firstReplies[slot] ?? .max < begin
        }
        if let next = later.keys.min() {
            world.fail(
                "M1",
                "n\(node.index) serves slot \(slot) as before its move of \(next)")
        }
        if arrivals[arrival]?.firstReplies[slot] == nil {
            arrivals[arrival]?.firstReplies[slot] = world.time
        }
    }

    // MARK: Failovers

    /// Whether the record names the loss of a primary that did not answer. In `sync` a 0 only says
    /// that no acknowledged write is lost.
    private func namesLossOfDead(_ failover: Failover, in world: World) -> Bool {
        let states = world.nodes.compactMap { $0.process?.engine.state }
        let primary = states.compactMap { $0.shards[failover.shard] }.first {
            $0.primarySince == failover.primarySince
        }?.primary
        let isSilent = failover.account.candidates.contains {
            $0.node == primary && $0.verdict == .silent
        }
        guard isSilent, let lost = failover.account.lostBytes else { return false }
        return lost > 0
            || states.allSatisfy {
                $0.settings.durability == .async && $0.settings.revision < failover.primarySince
            }
    }

    private func judge(_ failover: Failover, in world: World) {
        guard failover.account.fence == .released || namesLossOfDead(failover, in: world),
            let part = parts[Origin(shard: failover.shard, since: failover.primarySince)]
        else { return }
        let fork = failover.account.candidates.first?.position
        let kept = fork?.history == failover.primarySince ? fork?.offset ?? 0 : part.base?.end ?? 0
        let lost = part.end - min(part.end, kept)
        let limit = failover.account.mode == .graceful ? 0 : failover.account.lostBytes ?? .max
        guard lost > limit else { return }
        world.fail(
            "F3",
            "\(lost) bytes of \(failover.shard) are lost by a failover that names "
                + "\(failover.account.lostBytes.map { "\($0)" } ?? "no number")")
    }

    // MARK: Replies

    /// The replies to the commands of a transaction, or to a single one.
    private static func split(_ reply: [UInt8], count: Int) -> [ArraySlice<UInt8>]? {
        guard count > 1 else { return [reply[...]] }
        let head = Array("*\(count)\r\n".utf8)
        guard reply.starts(with: head) else { return nil }
        var rest = reply[head.count...]
        var replies: [ArraySlice<UInt8>] = []
        while let end = rest.firstIndex(of: 10) {
            var next = end + 1
            let line = String(decoding: rest[(rest.startIndex + 1)..<(end - 1)], as: UTF8.self)
            if rest.first == UInt8(ascii: "$"), let size = Int(line), size >= 0 { next += size + 2 }
            replies.append(rest[..<next])
            rest = rest[next...]
        }
        return replies.count == count ? replies : nil
    }

    /// Of a bulk string.
    private static func value(in reply: [UInt8]) -> [UInt8] {
        guard let end = reply.firstIndex(of: 10) else { return [] }
        return Array(reply[(end + 1)...].dropLast(2))
    }

    private static func text(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes.prefix(100), as: UTF8.self)
            .split(whereSeparator: \.isNewline).joined(separator: " ")
    }
}
