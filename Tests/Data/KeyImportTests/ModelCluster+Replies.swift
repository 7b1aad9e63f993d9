// What the servers of a `ModelCluster` answer.

import EmberCluster
import Keyspace
import RDBFormat

@testable import KeyImport

/// The server's end of a connection. The server executes what it has received, also after the
/// client has gone.
final class ModelConnection {
    let id: Int
    var requests = ReplyReader()
    var hasRequests = false
    /// What the client has not received yet.
    var output: [UInt8] = []
    /// Whether the server has closed it.
    var isClosed = false
    /// The server executes nothing until that time.
    var stalledUntil: Int64 = 0
    /// Nothing reaches the client until that time.
    var delayedUntil: Int64 = 0
    /// The link carries so many bytes of requests in ten milliseconds; nil for any number.
    var bytesPerTurn: Int?
    /// The request that the link is carrying, and its size.
    private var arriving: (words: [[UInt8]], byteCount: Int)?
    /// The bytes that the link has carried, and that no request has used yet.
    private var credit = 0
    var name: String?
    var database = 0
    var isAsking = false
    /// Of the replication stream; nil unless the client has sent `PSYNC`.
    var sentByteCount: Int?
    var isTracking = false
    /// They are sent at the end of the turn.
    var invalidations: [[String]?] = []

    init(id: Int) { self.id = id }

    /// Ten milliseconds pass on the link.
    func carry() {
        credit = hasRequests ? credit + (bytesPerTurn ?? 0) : 0
    }

    /// Nil if no further request has arrived.
    func nextRequest() -> [[UInt8]]? {
        if arriving == nil, let words = try? requests.next()?.strings {
            arriving = (words, bytesPerTurn == nil ? 0 : words.reduce(0) { $0 + $1.count + 3 })
        }
        hasRequests = arriving != nil
        guard let next = arriving, next.byteCount <= credit else { return nil }
        credit -= next.byteCount
        arriving = nil
        return next.words
    }

    func send(_ line: String) { output += Array("\(line)\r\n".utf8) }
    func send(bulk text: String) { appendWord(Array(text.utf8), to: &output) }
    func send(list: some Sequence<String>) { output += request(Array(list)) }
}

/// A value of the model is a text. Its first word may name a type other than string, or a size.
enum ModelValue {
    static let module = "module"
    /// A string whose text begins with one of these words is filled with zeros up to that size.
    private static let sizes = [("large", 20_000), ("huge", 100_000)]

    static func isStream(_ text: String?) -> Bool { text?.hasPrefix("stream") == true }

    /// A stream has no entries, and one group whose name is the text.
    static func encode(_ text: String) -> (type: RDBType, bytes: [UInt8]) {
        if let size = sizes.first(where: { text.hasPrefix($0.0) })?.1 {
            var bytes: [UInt8] = [0x80]
            bytes += [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: size >> $0) }
            bytes += text.utf8
            return (.string, bytes + [UInt8](repeating: 0, count: size - text.utf8.count))
        }
        let string = [UInt8(text.utf8.count)] + text.utf8
        if text == module { return (.module2, [1, 0]) }
        return isStream(text)
            ? (.stream, [0, 0, 0, 0, 1] + string + [0, 0, 0, 0]) : (.string, string)
    }

    static func payload(_ text: String) -> [UInt8] {
        let (type, bytes) = encode(text)
        return bytes.withUnsafeBytes { ValuePayload.payload(of: type, $0, version: 11) }
    }

    static func text(in payload: [UInt8]) -> String {
        if payload[1] == 0x80 {
            return String(decoding: payload[6...].prefix { $0 != 0 }, as: UTF8.self)
        }
        let start = payload[0] == RDBType.stream.rawValue ? 6 : 1
        return String(decoding: payload[(start + 1)...].prefix(Int(payload[start])), as: UTF8.self)
    }
}

extension ModelCluster {
    private static let baseOffset = 1_000
    /// Changes that `CHANGEDKEYS` can still name, and those of one reply.
    private static let backlogLimit = 60
    private static let changeLimit = 8
    private static let tagSlots = SlotSet(tags.map { SlotRange(keySlot($0)) })

    /// Nil if nobody listens there.
    func connect(to port: UInt16) -> ModelConnection? {
        guard let server = server(at: port) else { return nil }
        server.connections.append(ModelConnection(id: makeNumber()))
        return server.connections.last
    }

    /// Each server takes one turn of its event loop.
    func serve(_ random: inout SplitMix64) {
        for shard in shards {
            serve(shard.primary, of: shard, &random)
            serve(shard.replica, of: shard, &random)
        }
    }

    private func serve(_ server: ModelServer, of shard: ModelShard, _ random: inout SplitMix64) {
        if server.connections.isEmpty { return }
        for connection in server.connections where !connection.isClosed {
            connection.carry()
            if connection.hasRequests, connection.stalledUntil <= time, random.next() % 4 != 0 {
                while let words = connection.nextRequest() {
                    answer(words, on: connection, at: server, of: shard)
                }
            }
            if let sent = connection.sentByteCount, sent < shard.streamed.byteCount {
                connection.output += shard.commands[sent..<shard.streamed.byteCount]
                connection.sentByteCount = shard.streamed.byteCount
            }
            if connection.invalidations.isEmpty { continue }
            for names in exchange(&connection.invalidations, with: []) {
                connection.send(">2\r\n$10\r\ninvalidate")
                if let names { connection.send(list: names) } else { connection.send("_") }
            }
        }
    }

    private func answer(
        _ words: [[UInt8]], on connection: ModelConnection, at server: ModelServer,
        of shard: ModelShard
    ) {
        func word(_ index: Int) -> String { String(decoding: words[index], as: UTF8.self) }
        let command = word(0)
        let isAsking = exchange(&connection.isAsking, with: command == "ASKING")
        let isPrimary = server === shard.primary
        let contents = isPrimary ? shard.contents : shard.replicated ?? shard.contents
        switch command {
        case "EXISTS", "DUMP", "PEXPIRETIME", "TYPE", "RESTORE", "DEL":
            let slot = keySlot(words[1], in: nil)
            if isCluster, !isPrimary || !shard.slots.contains(slot),
                !isPrimary || !isAsking || importers[slot] !== shard
            {
                return connection.send("-MOVED 1 elsewhere:1")
            }
            // Only listings send `EXISTS`, for a key that nobody has.
            if command == "EXISTS", importers[slot] == nil { return connection.send(":0") }
            let name = Self.name(word(1), in: connection.database)
            if shard.slots.contains(slot), importers[slot] != nil, contents.keys[name] == nil {
                return connection.send("-ASK 1 elsewhere:1")
            }
            guard command == "RESTORE" || command == "DEL" else {
                return read(contents.keys[name], with: command, on: connection)
            }
            guard isPrimary else { return connection.send("-READONLY a replica") }
            willWrite(name, command == "DEL")
            shard.keys[name] = command == "DEL" ? nil : ModelValue.text(in: words[3])
            connection.send(command == "DEL" ? ":1" : "+OK")
        case "CLUSTER":
            let slot = HashSlot(Int(word(2))!)!
            guard Self.tagSlots.contains(slot) else { return connection.send("*0") }
            connection.send(list: contents.keys.keys.filter { keySlot($0) == slot }.sorted())
        case "SCAN": scan(contents.keys, from: word(1), on: connection)
        case "FUNCTION" where word(1) == "DUMP":
            let codes = contents.library.isEmpty ? [] : [Array(contents.library.utf8)]
            appendWord(FunctionPayload.dump(codes), to: &connection.output)
        case "FUNCTION" where word(1) == "RESTORE" && isPrimary:
            let codes = words[2].withUnsafeBytes { try? FunctionPayload.sources(in: $0) }
            shard.contents.library = String(decoding: codes?.first ?? [], as: UTF8.self)
            connection.send("+OK")
        case "FUNCTION", "WAIT", "DBSIZE", "CHANGEDKEYS", "PSYNC":
            guard isPrimary else { return connection.send("-MASTERDOWN a replica") }
            answer(words.indices.map(word), on: connection, asPrimaryOf: shard)
        default: answer(words.indices.map(word), on: connection, at: server)
        }
    }

    private func read(_ value: String?, with command: String, on connection: ModelConnection) {
        switch (command, value) {
        case ("DUMP", let value?): appendWord(ModelValue.payload(value), to: &connection.output)
        case ("DUMP", nil): connection.send("$-1")
        case ("TYPE", ModelValue.module): connection.send("+ReJSON-RL")
        case ("TYPE", let value?): connection.send("+\(ModelValue.encode(value).type.kind)")
        case ("TYPE", nil): connection.send("+none")
        default: connection.send(value == nil ? ":-2" : ":-1")
        }
    }

    /// The cursor is the last name.
    private func scan(_ keys: [String: String], from cursor: String, on connection: ModelConnection)
    {
        let all = Self.keys(of: connection.database, in: keys).keys.sorted()
        let names = all.filter { $0 > cursor }.prefix(12)
        connection.send("*2")
        connection.send(bulk: names.last ?? "0")
        connection.send(list: names)
    }

    private func answer(_ words: [String], on connection: ModelConnection, at server: ModelServer) {
        switch (words[0], words.dropFirst().first) {
        case ("REPLCONF", "ACK") where words[2] == "0": return
        case ("REPLCONF", "ACK"): return unexpected.append("an acknowledgement of \(words[2])")
        case ("CLIENT", "NO-TOUCH"): return connection.send("-ERR unknown subcommand")
        case ("SUBSCRIBE", _): return connection.send(">3\r\n+subscribe\r\n+\(words[1])\r\n:1")
        case ("REPLCONF", _), ("ASKING", _), ("PING", _): break
        case ("HELLO", "3"): return connection.send("%1\r\n$5\r\nproto\r\n:3")
        case ("INFO", _): return connection.send(bulk: info(of: server))
        case ("SELECT", _) where selectRefusals > 0:
            selectRefusals -= 1
            return connection.send("-BUSY with a script")
        case ("SELECT", let number?): connection.database = Int(number)!
        case ("CLIENT", "TRACKING"): connection.isTracking = true
        case ("CLIENT", "SETNAME"): connection.name = words[2]
        case ("CLIENT", "LIST"):
            let lines = server.connections.map { "id=\($0.id) name=\($0.name ?? "") db=0\n" }
            return connection.send(bulk: lines.joined())
        case ("CLIENT", "KILL"):
            server.close { $0 !== connection && [$0.name, "\($0.id)"].contains(words[3]) }
        default: unexpected.append(words.joined(separator: " "))
        }
        connection.send("+OK")
    }

    private func answer(
        _ words: [String], on connection: ModelConnection, asPrimaryOf shard: ModelShard
    ) {
        switch words[0] {
        case "WAIT": connection.send(shard.replicated == nil ? ":1" : ":0")
        case "DBSIZE":
            connection.send(":\(Self.keys(of: connection.database, in: shard.keys).count)")
        case "PSYNC": synchronize(words, on: connection, shard)
        case "CHANGEDKEYS": nameChanges(after: words[1], on: connection, shard)
        default: unexpected.append(words[0])
        }
    }

    // MARK: Feeds

    private func synchronize(_ words: [String], on connection: ModelConnection, _ shard: ModelShard)
    {
        let sent = Int(words[2])! - 1 - Self.baseOffset
        if words[1] == shard.history
            || words[1] == shard.former?.history && sent <= shard.former?.end.byteCount ?? 0
        {
            connection.sentByteCount = sent
            return connection.send("+CONTINUE \(shard.history)")
        }
        let contents = shard.streamed
        connection.sentByteCount = contents.byteCount
        var sample = RDBSample()
        if !contents.library.isEmpty { sample.add(0xF5, sample.string(contents.library)) }
        for database in 0..<Self.databaseCount {
            let keys = Self.keys(of: database, in: contents.keys)
            if database > 0, !keys.isEmpty { sample.add(0xFE, [UInt8(database)]) }
            for (key, value) in keys.sorted(by: { $0.key < $1.key }) {
                let (type, bytes) = ModelValue.encode(value)
                sample.addKey(key, type: type.rawValue, bytes)
            }
        }
        let mark = String(repeating: "f", count: 40)
        let offset = Self.baseOffset + contents.byteCount
        connection.send("+FULLRESYNC \(shard.history) \(offset)\r\n\n\n$EOF:\(mark)")
        connection.output += sample.file + mark.utf8
    }

    private func nameChanges(
        after position: String, on connection: ModelConnection, _ shard: ModelShard
    ) {
        let parts = position.split(separator: ":").map(String.init)
        let count = shard.changes.count
        let start = parts.count == 2 ? Int(parts[1])! : .min
        let isKnown =
            start >= count - Self.backlogLimit
            && (parts[0] == shard.history
                || parts[0] == shard.former?.history && start <= shard.former?.end.changeCount ?? 0)
        let end = isKnown ? min(count, start + Self.changeLimit) : count
        var slots = SlotSet()
        var databases: [Int] = []
        var names: [String] = []
        for change in isKnown ? shard.changes[start..<end] : [] {
            switch change {
            case .keys(let changed): names += changed
            case .slots(let emptied): slots = slots.union(emptied)
            case .databases(let numbers): databases += numbers
            case .library: break
            }
        }
        let refusesWrites = shard.refusesWritesUntil > time
        connection.send(refusesWrites ? "*7" : "*6")
        connection.send(bulk: shard.origin)
        connection.send(bulk: "\(shard.history):\(end)")
        connection.send(!isKnown ? ":2" : end < count ? ":0" : ":1")
        connection.send(bulk: slots.ranges.map(\.description).joined(separator: ","))
        connection.send("*\(databases.count)" + databases.map { "\r\n:\($0)" }.joined())
        connection.send("*\(names.count)")
        for (key, database) in names.map(Self.parts) {
            connection.send("*2\r\n:\(database)")
            connection.send(list: [key])
        }
        if refusesWrites { connection.send(":1") }
    }

    // MARK: Reports

    private func info(of server: ModelServer) -> String {
        var lines = [
            "redis_version:8.8.0", "cluster_enabled:\(isCluster ? 1 : 0)", "run_id:\(server.runID)",
            "uptime_in_seconds:\((time - server.startedAt) / 1_000)",
            "evicted_keys:\(server.evictedKeyCount)", "cmdstat_swapdb:calls=\(server.swapCount)",
            "cmdstat_xack:calls=\(server.groupCallCount)",
        ]
        guard let shard = shards.first(where: { $0.primary === server }) else {
            let primary = (shards.first { $0.replica === server } ?? shards[0]).primary
            lines += ["role:slave", "master_host:\(host)", "master_port:\(primary.port)"]
            return lines.joined(separator: "\n")
        }
        lines += [
            "role:master", "master_replid:\(shard.history)",
            "master_replid2:\(shard.former?.history ?? "0")",
            "master_repl_offset:\(Self.baseOffset + shard.commands.count)",
        ]
        if isUp(shard.replica) { lines.append("slave0:ip=\(host),port=\(shard.replica.port)") }
        var counts = [Int](repeating: 0, count: Self.databaseCount)
        for name in shard.keys.keys { counts[Self.parts(of: name).database] += 1 }
        for (number, count) in counts.enumerated() where count > 0 {
            lines.append("db\(number):keys=\(count)")
        }
        return lines.joined(separator: "\n")
    }

    /// Nil if no server answers there.
    func report(at address: ImportAddress) -> SourceReport? {
        guard let server = server(at: address.port) else { return nil }
        var report = try! SourceReport(of: address, info: info(of: server))
        if isCluster { try! report.add(nodes: shards.map { nodes(of: $0, for: server) }.joined()) }
        return report
    }

    private func nodes(of shard: ModelShard, for reporter: ModelServer) -> String {
        func line(_ server: ModelServer, _ role: String, _ slots: String) -> String {
            let flags =
                (server === reporter ? "myself," : "") + role + (isUp(server) ? "" : ",fail")
            let address = "\(host):\(server.port)@1"
            return "\(server.port) \(address) \(flags) - 0 0 \(shard.epoch) connected \(slots)\n"
        }
        let open = importers.filter { $0.value === shard && shard.primary === reporter }
        let slots =
            shard.slots.ranges.map(\.description) + open.keys.sorted().map { "[\($0)-<-id]" }
        return line(shard.primary, "master", slots.joined(separator: " "))
            + line(shard.replica, "slave", "")
    }

    var sentinels: [SentinelReport] {
        guard isWatched else { return [] }
        let shard = shards[0]
        var replicas = [shard.replica.port: isUp(shard.replica) ? "slave" : "s_down,slave"]
        for (server, flags) in watchedReplicas { replicas[server.port] = flags }
        return [
            try! SentinelReport(naming: shard.primary.port, epoch: shard.epoch, replicas: replicas)
        ]
    }
}

extension SentinelReport {
    /// - Parameter replicas: Their flags, by port. The flag `never` stands for the priority 0.
    init(
        naming port: UInt16, epoch: Int, flags: String = "master", replicas: [UInt16: String] = [:]
    ) throws {
        func list(_ words: String...) -> Reply { .list(words.map { .bulk(Array($0.utf8)) }) }
        try self.init([
            list("flags", flags, "config-epoch", "\(epoch)"), list("s", "\(port)"),
            .list(
                replicas.sorted { $0.key < $1.key }.map { port, flags in
                    let priority = flags.contains("never") ? "0" : "100"
                    return list(
                        "ip", "s", "port", "\(port)", "flags", flags, "slave-priority", priority)
                }),
        ])
    }
}
