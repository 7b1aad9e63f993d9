// The clients of shards with replicas. The keys are chosen so that an effect which is lost,
// repeated or out of order shows: counters, texts that grow, values that expire, and large units.

import EmberCluster

extension World {
    func takeShardTurn(_ client: DataClient) {
        let place = client.random.below(DataClient.keys.count)
        // A tag in braces names the slot.
        let tag = Array("{".utf8) + DataClient.keys[place] + Array("}".utf8)
        let isCopyRead = client.random.chance(100)
        var commands = [isCopyRead ? client.drawRead(tag) : client.drawCommand(tag)]
        if !isCopyRead, client.random.chance(200) {
            for _ in 0...client.random.below(3) { commands.append(client.drawCommand(tag)) }
        }
        if !isCopyRead, client.random.chance(40) { commands = client.drawLargeUnit(tag) }
        let target = isCopyRead ? client.random.below(nodes.count) : client.nodeOfKey[place]
        let request = DataRequest(
            client: client, operation: nil, key: place, commands: commands,
            readsCopies: isCopyRead)
        schedule(.request(request, node: target), at: time + drawClientLatency(client))
    }
}

extension DataClient {
    private func words(_ words: String, _ key: [UInt8], _ name: String) -> [[UInt8]] {
        let parts = words.split(separator: " ").map { Array($0.utf8) }
        return [parts[0], key + Array(name.utf8)] + parts[1...]
    }

    fileprivate func drawRead(_ key: [UInt8]) -> [[UInt8]] {
        words("GET", key, random.pick(["text", "count", "value"]))
    }

    fileprivate func drawCommand(_ key: [UInt8]) -> [[UInt8]] {
        lastValue += 1
        let value = number * 1_000_000 + lastValue
        switch random.below(19) {
        case 0..<5: return drawRead(key)
        case 5..<9: return words("SET \(value)", key, "value")
        case 9..<13: return words("INCR", key, "count")
        case 13..<17: return words("APPEND \(value % 1_000),", key, "text")
        case 17: return words("DEL", key, random.pick(["text", "count", "value"]))
        default: return words("SET \(value) PX \(20 + random.below(2_000))", key, "fleeting")
        }
    }

    /// Large in the stream, and nothing afterwards.
    fileprivate func drawLargeUnit(_ key: [UInt8]) -> [[[UInt8]]] {
        let large = [UInt8](repeating: UInt8(ascii: "x"), count: random.below(200_000))
        return [words("SET", key, "large") + [large], words("DEL", key, "large")]
    }
}
