// The clients of shards with replicas. The keys are chosen so that an effect which is lost,
// repeated or out of order shows: counters, texts that grow, values that expire, and large units.

import DataPath
import EmberCluster
import Keyspace

/// A connection on which a client has sent `WATCH`. Confined to the thread that runs the world.
package final class ClientWatch {
    /// Index of the watched slot.
    let keyIndex: Int
    let key: [UInt8]
    let session = ClientSession()
    /// The process that has accepted the `WATCH`; nil before that.
    var process: ProcessID?

    init(_ key: [UInt8], at keyIndex: Int) {
        self.key = key
        self.keyIndex = keyIndex
    }
}

extension World {
    func takeShardTurn(_ client: DataClient) {
        let request = client.finishWatch() ?? client.drawRequest(of: plan.workload)
        if request.watch == nil {
            request.script = SimScript(
                for: request.commands, share: plan.workload.scriptShare, &client.random)
        }
        let target =
            request.readsCopies ? client.random.below(nodes.count) : client.nodeOfKey[request.key]
        schedule(.request(request, node: target), at: time + drawClientLatency(client))
    }
}

extension DataClient {
    private typealias Command = [[UInt8]]

    /// Whether clients give this key times of expiry.
    static func mayExpire(_ key: [UInt8]) -> Bool {
        ["fleeting", "blob"].contains { key.suffix($0.utf8.count).elementsEqual($0.utf8) }
    }

    /// A tag in braces names the slot. With databases the tag is empty, so all databases have the
    /// same names, and the keys of one request have different hashes.
    static func key(_ name: String, at keyIndex: Int, in keyspace: KeyspaceKind = .slots) -> [UInt8]
    {
        Array("{".utf8) + (keyspace == .slots ? keys[keyIndex] : []) + Array("}\(name)".utf8)
    }

    func key(_ name: String, at keyIndex: Int) -> [UInt8] {
        Self.key(name, at: keyIndex, in: keyspace)
    }

    private func words(_ words: String, _ keyIndex: Int, _ name: String) -> Command {
        let parts = words.split(separator: " ").map { Array($0.utf8) }
        return [parts[0], key(name, at: keyIndex)] + parts[1...]
    }

    /// No two values of a run are the same.
    func nextValue() -> Int {
        lastValue += 1
        return number * 1_000_000 + lastValue
    }

    fileprivate func drawRequest(of workload: Workload) -> DataRequest {
        if random.chance(workload.blockingShare) {
            // Few queues make clients meet.
            let keyIndex = random.below(2)
            let commands = (0..<random.pick([1, 1, 1, 3])).map { _ in drawOnQueue(keyIndex) }
            return DataRequest(client: self, key: keyIndex, commands: commands)
        }
        let keyIndex = random.below(Self.keys.count)
        let isCopyRead = random.chance(100)
        let watches = !isCopyRead && random.chance(workload.watchShare)
        let commands =
            if isCopyRead {
                [drawRead(keyIndex, of: workload)]
            } else if watches {
                [words("GET", keyIndex, "value")]
            } else {
                drawCommands(keyIndex, of: workload)
            }
        let request = DataRequest(
            client: self, key: keyIndex, commands: commands, readsCopies: isCopyRead)
        if watches { watch = ClientWatch(key("value", at: keyIndex), at: keyIndex) }
        request.watch = watch
        return request
    }

    /// The transaction of an accepted `WATCH`.
    fileprivate func finishWatch() -> DataRequest? {
        guard let watch = watch.take(), watch.process != nil else { return nil }
        let commands = ["GET", "SET \(nextValue())"].map { words($0, watch.keyIndex, "value") }
        let request = DataRequest(client: self, key: watch.keyIndex, commands: commands)
        request.watch = watch
        return request
    }

    /// Several are a transaction.
    private func drawCommands(_ keyIndex: Int, of workload: Workload) -> [Command] {
        var commands = [drawCommand(keyIndex, of: workload)]
        if random.chance(200) {
            for _ in 0...random.below(3) { commands.append(drawCommand(keyIndex, of: workload)) }
            // The effects of such a transaction are one unit for all slots.
            if random.chance(2 * workload.multiKeyShare) { commands.append([Array("DBSIZE".utf8)]) }
        }
        if random.chance(40) { commands = drawLargeUnit(keyIndex, of: workload) }
        guard random.chance(workload.flushShare) else { return commands }
        if random.chance(600) { commands = [] }
        let flush = keyspace == .databases && random.chance(750) ? "FLUSHDB" : "FLUSHALL"
        commands.insert([Array(flush.utf8)], at: random.below(commands.count + 1))
        return commands
    }

    private func drawRead(_ keyIndex: Int, of workload: Workload) -> Command {
        if random.chance(workload.collectionShare) { return drawCollectionRead(keyIndex) }
        if random.chance(workload.largeValueShare) { return words("GET", keyIndex, "blob") }
        if random.chance(workload.expiryShare) { return words("GET", keyIndex, "fleeting") }
        return words("GET", keyIndex, random.pick(["text", "count", "value"]))
    }

    private func drawCommand(_ keyIndex: Int, of workload: Workload) -> Command {
        if random.chance(workload.collectionShare) { return drawOnCollection(keyIndex) }
        if random.chance(workload.largeValueShare) { return drawOnLargeValue(keyIndex) }
        if random.chance(workload.expiryShare) { return drawOnExpiry(keyIndex, "fleeting") }
        if random.chance(workload.multiKeyShare) { return drawOnSeveralKeys(keyIndex) }
        if workload.memoryByteLimit != nil, random.chance(200) {
            return drawOnBallast(keyIndex, expires: workload.evictionPolicy.isVolatile)
        }
        let value = nextValue()
        switch random.below(19) {
        case 0..<5: return drawRead(keyIndex, of: workload)
        case 5..<9: return words("SET \(value)", keyIndex, "value")
        case 9..<13: return words("INCR", keyIndex, "count")
        case 13..<17: return words("APPEND \(value % 1_000),", keyIndex, "text")
        case 17: return words("DEL", keyIndex, random.pick(["text", "count", "value"]))
        default: return words("SET \(value) PX \(drawLifetime())", keyIndex, "fleeting")
        }
    }

    /// In milliseconds.
    private func drawLifetime() -> Int { 20 + random.below(2_000) }

    private func drawOnExpiry(_ keyIndex: Int, _ name: String) -> Command {
        switch random.below(10) {
        case 0..<3: words("SET \(nextValue()) PX \(drawLifetime())", keyIndex, name)
        case 3: words("PEXPIRE \(drawLifetime())", keyIndex, name)
        case 4: words("PERSIST", keyIndex, name)
        case 5: words("APPEND \(nextValue())", keyIndex, name)
        case 6, 7: words("PTTL", keyIndex, name)
        default: words("GET", keyIndex, name)
        }
    }

    /// A mix of pieces of two such values equals neither, so a torn copy shows.
    private func drawText(byteCount: Int) -> [UInt8] {
        let unit = Array("\(nextValue()),".utf8)
        return Array(repeatElement(unit, count: byteCount / unit.count).joined())
    }

    private func drawOnLargeValue(_ keyIndex: Int) -> Command {
        switch random.below(10) {
        case 0..<4:
            words("SET", keyIndex, "blob") + [drawText(byteCount: 1_200 + random.below(1_500))]
        case 4, 5: words("APPEND \(nextValue())", keyIndex, "blob")
        case 6: drawOnExpiry(keyIndex, "blob")
        case 7: words("PEXPIRE \(drawLifetime())", keyIndex, "blob")
        default: words("GET", keyIndex, "blob")
        }
    }

    private func drawOnSeveralKeys(_ keyIndex: Int) -> Command {
        guard random.chance(500) else {
            return words("MGET", keyIndex, "value")
                + ["twin", "text"].map { key($0, at: keyIndex) }
        }
        let value = nextValue()
        return words("MSET \(value)", keyIndex, "value")
            + [key("twin", at: keyIndex), Array("\(value)".utf8)]
    }

    /// Values that fill a node's memory, and leave it again.
    private func drawOnBallast(_ keyIndex: Int, expires: Bool) -> Command {
        let name = "ballast\(random.below(3))"
        guard random.chance(700) else { return words("DEL", keyIndex, name) }
        let value = drawText(byteCount: 5_000 + random.below(45_000))
        guard expires, random.chance(950) else { return words("SET", keyIndex, name) + [value] }
        let lifetime = ["PX", "\(60_000 + drawLifetime())"].map { Array($0.utf8) }
        return words("SET", keyIndex, name) + [value] + lifetime
    }

    /// Large in the stream, and nothing afterwards.
    private func drawLargeUnit(_ keyIndex: Int, of workload: Workload) -> [Command] {
        let byteCount = random.below(workload.largeUnitByteLimit)
        let large = [UInt8](repeating: UInt8(ascii: "x"), count: byteCount)
        return [words("SET", keyIndex, "large") + [large], words("DEL", keyIndex, "large")]
    }
}
