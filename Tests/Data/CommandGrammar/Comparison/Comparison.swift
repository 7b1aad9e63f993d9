/// Sends the same random requests to two servers, and compares their replies and their data.
///
/// Both wall clocks stand still during a batch, so that expiry times, stream ids and idle times
/// are compared exactly. `AllowedDifferences.swift` and ``PeerVersion`` list all that may differ.
package struct Comparison {
    /// The settings that rounds use in turn. Small values cross the second ones.
    private static var limits: [(name: String, values: [Int])] {
        [
            ("hash-max-listpack-entries", [512, 4]), ("hash-max-listpack-value", [64, 8]),
            ("set-max-intset-entries", [512, 4]), ("zset-max-listpack-entries", [128, 4]),
            ("zset-max-listpack-value", [64, 8]), ("list-max-listpack-size", [-2, 3]),
            ("stream-node-max-entries", [100, 3]), ("hll-sparse-max-bytes", [3_000, 60]),
            // `XTRIM ~` removes whole nodes, and the two servers need different bytes for an entry.
            ("stream-node-max-bytes", [0, 0]),
        ]
    }

    /// At most one for each command, since a command that has differed is not drawn again.
    package private(set) var differences: [Difference] = []
    package private(set) var requestCount = 0
    /// The requests that were answered without an error.
    package private(set) var validCount = 0
    /// The rounds that have ended with a difference on one of the ``UndefinedKeys``.
    package private(set) var undefinedCount = 0

    private let ours: any ComparedServer
    private let theirs: any ComparedServer
    private let version: PeerVersion?
    private let isCluster: Bool
    private let setClocks: (Int64) throws -> Void
    private var generator: CommandGenerator
    private var isDrawn: [String: Bool] = [:]
    /// The requests since both servers were empty.
    private var history: [Request] = []

    /// - Parameter setClocks: Sets the wall clocks of both servers, in Unix milliseconds.
    package init(
        _ ours: any ComparedServer, with theirs: any ComparedServer, generator: CommandGenerator,
        setClocks: @escaping (Int64) throws -> Void
    ) throws {
        version = try PeerVersion(of: theirs)
        isCluster = try !theirs.replies(to: [Request(words: "CLUSTER", "KEYSLOT", "k")])[0].isError
        self.ours = ours
        self.theirs = theirs
        self.generator = generator
        self.setClocks = setClocks
    }

    /// Empties both servers, sends so many batches of 50 requests, and compares the data.
    ///
    /// - Parameter number: Chooses the version of the protocol and the limits.
    package mutating func runRound(_ number: Int, batchCount: Int) throws {
        let setup =
            [Request(words: "HELLO", "\(2 + number % 2)"), Request(words: "FLUSHALL")]
            + Self.limits.map {
                Request(words: "CONFIG", "SET", $0.name, "\($0.values[number / 2 % 2])")
            }
        let replies = try ours.replies(to: setup) + theirs.replies(to: setup)
        if let error = replies.first(where: \.isError) {
            throw ComparisonFailure(description: "a server refuses the setup: \(error)")
        }
        history = []
        for index in 0..<batchCount {
            if index == 0 || generator.below(4) == 0 { generator.chooseRows() }
            generator.now += Int64([0, 1, 1_000, generator.below(3_000)][generator.below(4)])
            let reads = try fieldReads()
            try setClocks(generator.now)
            _ = try theirs.replies(to: reads)
            guard try compare(batch()) else { return }
        }
        if let difference = try ours.firstDifference(from: theirs) { note(difference) }
    }

    private mutating func note(_ difference: Difference) {
        guard !UndefinedKeys(after: history + [difference.request]).concern(difference.request)
        else {
            undefinedCount += 1
            return
        }
        differences.append(difference.after(history))
        isDrawn[difference.request.name] = false
    }

    private mutating func batch() throws -> [Request] {
        try (0..<50).map { _ in generator.next() }
            .filter { try draws($0.name) && !AllowedDifference.isLeftOut($0, isCluster: isCluster) }
            .filter { version?.lacks($0, isCluster: isCluster) != true }
    }

    /// Commands that the other server does not know are left out.
    private mutating func draws(_ name: String) throws -> Bool {
        if isDrawn[name] == nil {
            let info = try theirs.replies(to: [Request(words: "COMMAND", "INFO", name)])[0]
            isDrawn[name] = info.elements.first?.elements.isEmpty == false
        }
        return isDrawn[name] == true
    }

    /// Reads of all fields of all hashes, if fields can expire. Redis counts an expired field, and
    /// lets commands change it, until something has read it.
    private mutating func fieldReads() throws -> [Request] {
        guard try draws("hpttl") else { return [] }
        let keys = try theirs.replies(to: [Request(words: "KEYS", "*")])[0].strings
        let fields = try theirs.replies(to: keys.map { Request(words: "HKEYS") + [$0] })
        return zip(keys, fields).map { key, fields in
            Request(words: "HMGET") + [key] + fields.strings
        }
    }

    /// - Returns: False after a difference, since the data may differ from then on.
    private mutating func compare(_ requests: [Request]) throws -> Bool {
        let ourReplies = try ours.replies(to: requests)
        let sent = zip(requests, ourReplies).map(steps)
        var theirReplies = try theirs.replies(to: sent.flatMap(\.requests))[...]
        for (index, request) in requests.enumerated() {
            let our = ourReplies[index]
            let replies = Array(theirReplies.prefix(sent[index].requests.count))
            theirReplies = theirReplies.dropFirst(replies.count)
            let their = sent[index].position.map { replies[$0] } ?? our
            var difference = Difference(request, our, their, of: version)
            if version?.hidesDueFields(our, their, to: request, at: generator.now) == true {
                difference = nil
            }
            if request.name == "spop", replies.count > 2, difference == nil {
                let count = Reply(marker: ":", bytes: Array("\(our.strings.count)".utf8))
                difference = Difference(sent[index].requests[4], count, replies[4], of: version)
            }
            if let difference {
                note(difference)
                return false
            }
            history.append(request)
            requestCount += 1
            if !our.isError { validCount += 1 }
            guard request.name == "dump" else { continue }
            // Types from 22 on have fields that expire. Redis would restore expired ones.
            for payload in our.strings + their.strings where payload[0] < 22 {
                generator.remember(payload: payload)
            }
        }
        return true
    }

    /// What the other server gets for a request, and the position of the request in that.
    private func steps(for request: Request, answered reply: Reply) -> (
        requests: [Request], position: Int?
    ) {
        guard version?.lacks(reply, to: request) != true else { return ([], nil) }
        // `SORT` of Redis reads the `errno` of an earlier command. Parsing an increment clears it.
        if request.name.hasPrefix("sort") {
            return ([Request(words: "HINCRBYFLOAT", "none", "f", "1x"), request], 1)
        }
        guard request.name == "spop", !reply.strings.isEmpty else {
            return ([request] + (version?.followUps(of: request, answered: reply) ?? []), 0)
        }
        // It answers `SPOP` and takes that back. Then it removes the members that ours has chosen,
        // which it must all have.
        let key = request[1]
        let saved = key.contains(UInt8(ascii: "}")) ? key + [0x27] : [0x7B] + key + [0x7D]
        let requests = [
            Request(words: "COPY") + [key, saved], request, Request(words: "DEL") + [key],
            Request(words: "RENAME") + [saved, key], Request(words: "SREM") + [key] + reply.strings,
        ]
        return (requests, 1)
    }
}
