extension ComparedServer {
    /// Reads all keys of both servers with ordinary commands, and describes the first difference.
    ///
    /// - Parameter ignoring: Names of numbers in the reply to `XINFO STREAM` that may differ.
    package func firstDifference(
        from other: some ComparedServer, ignoring: Set<String> = []
    ) throws -> Difference? {
        let version = try PeerVersion(of: other)
        var difference: Difference?
        func ask(_ requests: [Request]) throws -> [Reply] {
            let ours = try replies(to: requests)
            let theirs = try other.replies(to: requests)
            for (index, request) in requests.enumerated() where difference == nil {
                guard ours[index] != theirs[index] else { continue }
                let pair = (ours[index].without(ignoring), theirs[index].without(ignoring))
                difference = Difference(request, pair.0, pair.1, of: version)
            }
            return ours
        }
        let keys = try ask([Request(words: "KEYS", "*")])[0].strings
        let types = try ask(keys.map { read("TYPE", $0) }).map(\.text)
        _ = try ask(keys.map { read("PTTL", $0) })
        let values = try ask(zip(types, keys).map { read(valueReads[$0] ?? "GET", $1) })
        // Redis 7.0 has no expiry of fields.
        guard version != .redis7 else { return difference }
        _ = try ask(
            keys.indices.filter { types[$0] == "hash" }.map { index in
                let fields = values[index].strings.enumerated().filter { $0.offset % 2 == 0 }
                return read("HPTTL FIELDS \(fields.count)", keys[index]) + fields.map(\.element)
            })
        return difference
    }
}

private let valueReads = [
    "hash": "HGETALL", "set": "SMEMBERS", "list": "LRANGE 0 -1", "zset": "ZRANGE 0 -1 WITHSCORES",
    "stream": "XINFO STREAM FULL COUNT 0",
]

/// Puts the key behind the name of the command or subcommand.
private func read(_ command: String, _ key: [UInt8]) -> Request {
    var request = command.split(separator: " ").map { Array($0.utf8) }
    request.insert(key, at: request.name == "xinfo" ? 2 : 1)
    return request
}

/// Two replies to one request that differ in a way that is not allowed.
package struct Difference: CustomStringConvertible, Sendable {
    package let request: Request
    private let ours: Reply
    private let theirs: Reply
    /// Earlier requests that name one of its keys, the latest last.
    private var history: [Request] = []

    /// Nil if the replies agree.
    package init?(_ request: Request, _ ours: Reply, _ theirs: Reply, of version: PeerVersion?) {
        guard ours != theirs else { return nil }
        let (ours, theirs) = version?.aligned(ours, theirs, to: request) ?? (ours, theirs)
        guard !AllowedDifference.permits(ours, theirs, to: request) else { return nil }
        self.request = request
        self.ours = ours
        self.theirs = theirs
    }

    package func after(_ requests: some Sequence<Request>) -> Difference {
        let keys = Set(request.filter { $0.first == UInt8(ascii: "{") })
        var difference = self
        difference.history = requests.filter { $0.contains(where: keys.contains) }.suffix(12)
        return difference
    }

    package var description: String {
        // Long replies are shown from shortly before the position where they part.
        let texts = [ours.description, theirs.description]
        let common = zip(texts[0], texts[1]).prefix { $0 == $1 }.count
        let shown = texts.map { (common > 300 ? "…" + $0.dropFirst(common - 100) : $0).prefix(500) }
        let lines = [request.commandLine, "  ours:   \(shown[0])", "  theirs: \(shown[1])"]
        return (lines + history.map { "  after   \($0.commandLine.prefix(300))" })
            .joined(separator: "\n")
    }
}
