// Clients of slots that open and close. They follow `ASK` and `MOVED` as the Redis Cluster
// specification says. Each has keys of its own, so ``OpenSlotChecker`` knows what they must read.

import ClusterEngine
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

/// One command or transaction of an ``OpenSlotClient``, through all its redirects.
final class OpenSlotCall {
    let client: OpenSlotClient
    /// Of the slot, in ``History/watchedSlots``.
    let keyIndex: Int
    let commands: [[[UInt8]]]
    /// The opening in which the last node has answered `ASK`; nil if it has not.
    var askedIn: Revision?
    /// Set if the commands are sent as a script.
    var script: SimScript?
    var redirects = 0

    init(by client: OpenSlotClient, keyIndex: Int, _ commands: [[[UInt8]]]) {
        self.client = client
        self.keyIndex = keyIndex
        self.commands = commands
    }

    var slot: HashSlot { History.watchedSlots[keyIndex] }
}

/// Confined to the thread that runs the world.
final class OpenSlotClient: @unchecked Sendable {
    /// So many of ``History/watchedSlots`` are used.
    static let slotCount = 2
    private static let keyCount = 3

    private unowned let world: World
    /// It draws the latencies.
    private let base: DataClient

    init(number: Int, in world: World) {
        self.world = world
        base = DataClient(
            number: 2_000 + number, random: world.streams.stream("open slot client \(number)"))
    }

    private func key(_ name: String, at keyIndex: Int) -> [UInt8] {
        DataClient.key("\(base.number):\(name)", at: keyIndex)
    }

    func takeTurnLater() {
        let pause = base.random.exponential(mean: world.plan.clients.thinkTime)
        world.spawn { [self] in
            await world.sleep(pause)
            guard !world.isWorkloadOver else { return }
            world.counters.operations += 1
            let keyIndex = base.random.below(Self.slotCount)
            let count = base.random.chance(150) ? 2 : 1
            let commands = (0..<count).map { _ in drawCommand(at: keyIndex) }
            let call = OpenSlotCall(by: self, keyIndex: keyIndex, commands)
            call.script = SimScript(
                for: commands, share: world.plan.workload.scriptShare, &base.random)
            send(call, to: base.nodeOfKey[keyIndex])
        }
    }

    private func drawCommand(at keyIndex: Int) -> [[UInt8]] {
        let key = key("\(base.random.below(Self.keyCount))", at: keyIndex)
        base.lastValue += 1
        let value = Array("\(base.lastValue)".utf8)
        switch base.random.below(20) {
        case 0..<9: return [Array("GET".utf8), key]
        case 9..<17: return [Array("SET".utf8), key, value]
        case 17..<19: return [Array("DEL".utf8), key]
        default:
            let time = Array("\(1 + base.random.below(300))".utf8)
            return [Array("PSETEX".utf8), self.key("expiring", at: keyIndex), time, value]
        }
    }

    private func send(_ call: OpenSlotCall, to node: Int) {
        let request = DataRequest(client: base, key: call.keyIndex, commands: call.commands)
        request.openSlotCall = call
        request.script = call.script
        world.schedule(
            .request(request, node: node), at: world.time + world.drawClientLatency(base))
    }

    func receive(_ reply: DataReply, to call: OpenSlotCall) {
        guard case .reply(let bytes, let node, _, _) = reply else {
            base.route(call.keyIndex, to: base.random.below(world.nodes.count))
            return takeTurnLater()
        }
        guard bytes.first == UInt8(ascii: "-") else {
            world.checker(OpenSlotChecker.self)?.acknowledged(call, bytes, by: node, in: world)
            return takeTurnLater()
        }
        let words = String(decoding: bytes, as: UTF8.self).split { " \r\n".contains($0) }
        let isRedirect = ["-MOVED", "-ASK"].contains(words[0])
        if isRedirect, call.redirects < 5, let target = world.index(ofRESP: Array(words[2].utf8)) {
            call.redirects += 1
            if words[0] == "-MOVED" { base.route(call.keyIndex, to: target) }
            return send(call, to: target)
        }
        if call.script != nil, words.contains("stopped") { return takeTurnLater() }
        // A shard with a floor of two "answers writes with `-NOREPLICAS`" (`autopilot.md`).
        let lacksReplica = words.contains { $0.hasSuffix("NOREPLICAS") }
        let mayRetry = ["-TRYAGAIN", "-CLUSTERDOWN", "-LOADING"].contains(words[0])
        guard isRedirect || mayRetry || lacksReplica && world.storage.hasPromises else {
            return world.fail(
                .unexpectedReply, "a command for an open slot was answered with \(words)")
        }
        if words[0] != "-TRYAGAIN" {
            base.route(call.keyIndex, to: base.random.below(world.nodes.count))
        }
        takeTurnLater()
    }
}

extension World {
    /// The node's side of a call.
    ///
    /// - Returns: The slot if the reply depends on keys.
    func execute(
        _ call: OpenSlotCall, of request: DataRequest, at node: SimNode, _ process: SimProcess,
        into reply: inout ReplyWriter
    ) -> HashSlot? {
        let verdict = process.gate.admit(ServingGate.Request(.slot(call.slot)))
        var route: OpenRoute?
        if case .openSlot(let open, _) = verdict { route = open }
        // `ASKING` names no opening. No node can protect a client that is late by a whole opening,
        // so such clients are left out.
        let isAsking = call.askedIn != nil && call.askedIn == route?.opening
        var thread = thread(for: request, at: node, process)
        if isAsking { thread.asking = Asking(at: process.gate) }
        if let script = call.script {
            _ = run(script, of: request, asking: thread.asking, at: node, process, into: &reply)
        } else if call.commands.count > 1 {
            thread.executeTransaction(call.commands, in: ClientSession(), into: &reply)
        } else {
            withCommandFrame(call.commands[0]) { frame in
                guard let id = thread.commands.resolve(frame, into: &reply) else { return }
                thread.execute(id, frame, by: thread.verdict(on: id, frame), into: &reply)
            }
        }
        if process.isPostponed { return nil }
        let bytes = Array(reply.bytes)
        trace(.client, node, UInt64(bytes.count)) {
            let words =
                call.commands.joined() + [Array((isAsking ? "(asking) ->" : "->").utf8), bytes]
            let text = String(decoding: Array(words.joined(separator: [32])), as: UTF8.self)
            return text.split(whereSeparator: \.isNewline).joined(separator: " ")
        }
        call.askedIn = reply.bytes.starts(with: "-ASK".utf8) ? route?.opening : nil
        if reply.bytes.first != UInt8(ascii: "-") {
            checker(OpenSlotChecker.self)?.executed(call, by: node, process, in: self)
            if route == nil {
                for checker in checkers { checker.served(call.slot, by: node, in: self) }
            }
        }
        return verdict.dependsOnKeys ? call.slot : nil
    }
}
