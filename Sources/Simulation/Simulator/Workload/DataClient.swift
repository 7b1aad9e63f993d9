// Clients of the RESP port: they know who owned a slot the last time they asked, follow MOVED, and
// record a missing reply as an unknown outcome.

import EmberCluster

/// One command on its way, or a transaction. Confined to the thread that runs the world.
final class DataRequest {
    let client: DataClient
    /// In the history; nil for keys of shards with replicas, which ``KeyChecker`` follows.
    let operation: Int?
    let key: Int
    let commands: [[[UInt8]]]
    /// The client has said `READONLY`.
    let readsCopies: Bool
    /// With one command, `WATCH` comes before it. A transaction is sent on that connection.
    var watch: ClientWatch?
    /// Set for the requests of an ``OpenSlotClient``.
    var openSlotCall: OpenSlotCall?
    /// Set for the requests of a ``WriteProbe``.
    var probe: WriteProbe?
    /// Set if the commands are sent as a script.
    var script: SimScript?
    /// Of a blocking command, until it has its reply.
    var wait: SimWait?
    var redirects = 0
    /// When the executing thread took it.
    var begin: Int64 = 0

    var slot: HashSlot { client.keyspace.watchedSlots[key] }
    /// The client has selected it; nil in the keyspace `slots`.
    var database: Database? { client.keyspace.database(at: key) }

    init(
        client: DataClient, operation: Int? = nil, key: Int, commands: [[[UInt8]]],
        readsCopies: Bool = false
    ) {
        self.client = client
        self.operation = operation
        self.key = key
        self.commands = commands
        self.readsCopies = readsCopies
    }
}

enum DataReply {
    case reply([UInt8], node: Int, bootCount: Int, generation: History.Generation?)
    /// Nobody listens: the command was not executed.
    case notServed
    /// The connection ended before the reply. The command may have been executed.
    case closed

    /// Whether a command or a transaction was refused for lack of memory.
    static func isOutOfMemory(_ reply: [UInt8]) -> Bool {
        reply.first == UInt8(ascii: "-")
            && String(decoding: reply, as: UTF8.self).contains("OOM command not allowed")
    }
}

final class DataClient {
    let number: Int
    let keyspace: KeyspaceKind
    var random: SplitMix64
    /// Where each key was served last.
    private(set) var nodeOfKey: [Int]
    var lastValue = 0
    /// The next request is its transaction.
    var watch: ClientWatch?

    init(number: Int, in keyspace: KeyspaceKind = .slots, random: SplitMix64) {
        self.number = number
        self.keyspace = keyspace
        self.random = random
        nodeOfKey = Array(repeating: 0, count: DataClient.keys.count)
    }

    /// The next request on this key goes to the node. All databases share one connection.
    func route(_ key: Int, to node: Int) {
        for index in nodeOfKey.indices where index == key || keyspace == .databases {
            nodeOfKey[index] = node
        }
    }

    /// One key in each watched slot.
    static let keys: [[UInt8]] = History.watchedSlots.map { slot in
        var suffix = 0
        while true {
            let key = Array("key:\(suffix)".utf8)
            if keySlot(key) == slot { return key }
            suffix += 1
        }
    }
}

extension World {
    func startDataClients() {
        for number in 0..<plan.clients.data {
            let client = DataClient(
                number: 1_000 + number, in: plan.keyspace,
                random: streams.stream("data client \(number)"))
            schedule(
                .turn(client), at: time + client.random.exponential(mean: plan.clients.thinkTime))
        }
    }

    // MARK: The client

    func takeTurn(_ client: DataClient) {
        guard !isWorkloadOver else { return }
        counters.operations += 1
        if plan.replicaCount > 0 { return takeShardTurn(client) }
        let key = client.random.below(DataClient.keys.count)
        let request: History.Request
        var words = [Array("GET".utf8), DataClient.keys[key]]
        if client.random.chance(150) {
            request = .delete(key: key)
            words = [Array("DEL".utf8), DataClient.keys[key]]
        } else if client.random.chance(500) {
            let value = client.nextValue()
            request = .set(key: key, value: value)
            words = [Array("SET".utf8), DataClient.keys[key], Array("\(value)".utf8)]
        } else {
            request = .get(key: key)
        }
        let target = nodes[client.nodeOfKey[key]]
        let operation = history.begin(request, client: client.number, at: time, node: target)
        let data = DataRequest(client: client, operation: operation, key: key, commands: [words])
        schedule(.request(data, node: target.index), at: time + drawClientLatency(client))
    }

    /// Clients are not behind the nodes' partitions: they reach everybody.
    func drawClientLatency(_ client: DataClient) -> Int64 {
        100_000 + client.random.exponential(mean: 200_000)
    }

    func receive(_ reply: DataReply, to request: DataRequest) {
        if let call = request.openSlotCall { return call.client.receive(reply, to: call) }
        if let probe = request.probe { return probe.receive(reply, to: request, in: self) }
        let client = request.client
        switch reply {
        case .reply(let bytes, _, _, _) where bytes.first == UInt8(ascii: "-"):
            let words = String(decoding: bytes, as: UTF8.self).split { " \r\n".contains($0) }
            if words[0] == "-MOVED", let target = index(ofRESP: Array(words[2].utf8)),
                request.redirects < 5, !request.readsCopies
            {
                return follow(request, to: target)
            }
            let usual: [Substring] = [
                "-MOVED", "-CLUSTERDOWN", "-LOADING", "-NOREPLICAS", "-MISCONF", "-NOGROUP",
                "-BUSYGROUP", "-READONLY", "-MASTERDOWN",
            ]
            // A transaction is discarded when one of its commands is refused.
            let isRefused = words[0] == "-EXECABORT" && words.contains("NOREPLICAS")
            let isExpected = words.contains("feature") || words.suffix(3) == ["no", "such", "key"]
            let isClosed = words[0] == "-TRYAGAIN" && words.contains("closed")
            let isOfScript = words[0] == "-TRYAGAIN" || words.contains("stopped")
            guard
                usual.contains(words[0]) || isRefused || isExpected || isClosed
                    || request.script != nil && isOfScript
                    || DataReply.isOutOfMemory(bytes)
            else {
                return fail(.unexpectedReply, "a data command was answered with \(words)")
            }
            giveUp(request, .refused(nil))
        case .reply(let bytes, let node, let bootCount, let generation):
            if let operation = request.operation {
                history.end(
                    operation, result(of: bytes), at: time, node: node, bootCount: bootCount,
                    generation: generation)
            }
            if !request.readsCopies { client.route(request.key, to: node) }
        case .notServed: giveUp(request, .refused(nil))
        case .closed: giveUp(request, .unknown)
        }
        schedule(.turn(client), at: time + client.random.exponential(mean: plan.clients.thinkTime))
    }

    private func follow(_ request: DataRequest, to target: Int) {
        request.redirects += 1
        request.client.route(request.key, to: target)
        schedule(.request(request, node: target), at: time + drawClientLatency(request.client))
    }

    private func giveUp(_ request: DataRequest, _ result: History.Result) {
        if result == .unknown { counters.undecided += 1 }
        if let operation = request.operation { history.end(operation, result, at: time) }
        request.client.route(request.key, to: request.client.random.below(nodes.count))
    }

    private func result(of bytes: [UInt8]) -> History.Result {
        let text = String(decoding: bytes, as: UTF8.self)
        if ["+OK\r\n", ":0\r\n", ":1\r\n"].contains(text) { return .done }
        if text == "$-1\r\n" { return .value(nil) }
        let lines = text.split(separator: "\r\n")
        guard lines.count == 2, let value = Int(lines[1]) else {
            fail(.unexpectedReply, "a data command was answered with \(text)")
            return .unknown
        }
        return .value(value)
    }
}
