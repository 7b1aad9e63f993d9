import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec
import Testing

@testable import KeyImport

/// An import between two real stores. The source replicates each command that changes something.
final class LargeKeyWorld {
    typealias Store = EmbeddedKeyspace<UnguardedPartitions>

    private final class Peer {
        var isOpen = false
        var output: [UInt8] = []
        /// How much of the log it has sent; nil unless it serves a replica.
        var sent: Int?
    }

    /// All keys have this tag.
    static let slot = keySlot("{t}")
    private static let address = ImportAddress(host: "s", port: 7_000)

    let source = Store(UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 1, high: 2)))
    let target = Store(UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: 3, high: 4)))
    var random: SplitMix64
    private var session: ImportSession!
    private var peers: [(link: ImportLink, peer: Peer)] = []
    private var log: [UInt8] = []
    private var time: Int64 = 1
    private(set) var end: ImportEnd?
    /// The keys that the source has dumped.
    private(set) var dumped: [String] = []
    private(set) var largestRequest = 0
    /// The clock of the source stands at 1,000.
    var targetClock: Int64 = 1_000
    /// The target refuses so many of the next requests with this name.
    var refusals: (name: String, count: Int) = ("", 0)
    /// The target evicts the key of the next request with this name that finds its key.
    var evictsBefore: String?
    /// The requests of the target's open transaction.
    private var queued: [[[UInt8]]]?
    /// Runs behind each `DUMP`, before the next request.
    var afterDump: () -> Void = {}

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    var isEqual: Bool {
        source.digest(of: Self.slot).digest == target.digest(of: Self.slot).digest
    }

    var isFollowing: Bool { session.progress.phase == .following }

    func begin() throws {
        var topology = SourceTopology(seeds: [Self.address])
        topology.update([try report()])
        session = ImportSession(from: topology, nil, isPartial: false)
        session.follow(ImportRoutes(try oneNode()))
    }

    /// A client of the source sends a command.
    func write(_ command: String) {
        let words = command.split(separator: " ").map { Array($0.utf8) }
        let before = source.changeCount()
        _ = execute(words, in: source, now: 1_000)
        if source.changeCount() != before { appendRequest(words, to: &log) }
    }

    /// A client of the target sends a command.
    @discardableResult
    func askTarget(_ command: String) -> String {
        String(decoding: askTarget(bytes: command), as: UTF8.self)
    }

    func askTarget(bytes command: String) -> [UInt8] {
        let words = command.split(separator: " ").map { Array($0.utf8) }
        return execute(words, in: target, now: targetClock)
    }

    func cut(_ purpose: ImportLink.Purpose) {
        guard let index = peers.firstIndex(where: { $0.link.purpose == purpose }) else { return }
        carryOut(session.closed(peers.remove(at: index).link, "cut", at: now))
    }

    /// One connection brings some bytes.
    func step() {
        time += 1
        if time % 10 == 0 { carryOut(session.tick(at: now)) }
        guard let (link, peer) = peers.randomElement(using: &random) else { return }
        guard peer.isOpen else {
            peer.isOpen = true
            return carryOut(session.opened(link, at: now))
        }
        if let sent = peer.sent {
            peer.output += log[sent...]
            peer.sent = log.count
        }
        let limit = random.next() % 2 == 0 ? 100 : 100_000
        let bytes = Array(peer.output.prefix(.random(in: 1...limit, using: &random)))
        peer.output.removeFirst(bytes.count)
        if !bytes.isEmpty { carryOut(session.received(bytes, on: link, at: now)) }
    }

    func run(steps: Int = 300) { for _ in 0..<steps { step() } }

    func cutOver() throws {
        for _ in 0..<200 where end == nil {
            carryOut(session.observe([try report()], since: now.instant, at: now))
            if session.cutOverBlocker() == nil, !session.isDraining { session.drain() }
            run(steps: 30)
            if session.isDrained { return }
        }
        try #require(session.isDrained, "\(session.progress), \(end as Any)")
    }

    private var now: ImportTime {
        ImportTime(Instant(nanoseconds: time * 20_000_000), unixMilliseconds: 1_000)
    }

    private var info: String {
        "redis_version:7.0.0\nrole:master\nrun_id:1\nmaster_replid:h\n"
            + "master_repl_offset:\(log.count)"
    }

    private func report() throws -> SourceReport { try SourceReport(of: Self.address, info: info) }

    private func carryOut(_ actions: [ImportAction]) {
        for action in actions {
            switch action {
            case .open(let link, _): peers.append((link, Peer()))
            case .send(let link, let bytes):
                if let peer = peers.first(where: { $0.link == link })?.peer {
                    answer(bytes, peer, isTarget: link.leadsToTarget)
                }
            case .close(let link): peers.removeAll { $0.link == link }
            case .end(let end): self.end = end
            case .read, .openFile: break
            }
        }
    }

    private func answer(_ bytes: [UInt8], _ peer: Peer, isTarget: Bool) {
        bytes.withUnsafeBytes { bytes in
            var parser = RequestParser()
            var start = 0
            while case .request(let frame, let size) = parser.next(.init(rebasing: bytes[start...]))
            {
                let words = (0..<frame.count).map { Array(frame[$0]) }
                peer.output += isTarget ? take(words, size: size) : serve(words, peer)
                start += size
            }
        }
    }

    private func take(_ words: [[UInt8]], size: Int) -> [UInt8] {
        let name = String(decoding: words[0], as: UTF8.self)
        largestRequest = max(largestRequest, size)
        if name == "WAIT" || name == "DBSIZE" { return Array(":0\r\n".utf8) }
        if name == "MULTI" { queued = [] }
        if name == "CLIENT" || name == "MULTI" { return Array("+OK\r\n".utf8) }
        if name == "EXEC", let unit = queued.take() {
            for words in unit { makeRoom(for: words) }
            return Array("*\(unit.count)\r\n".utf8) + unit.flatMap(answerAtTarget)
        }
        guard queued == nil else {
            queued?.append(words)
            return Array("+QUEUED\r\n".utf8)
        }
        makeRoom(for: words)
        return answerAtTarget(words)
    }

    private func makeRoom(for words: [[UInt8]]) {
        guard String(decoding: words[0], as: UTF8.self) == evictsBefore, target.storedKeyCount() > 0
        else { return }
        evictsBefore = nil
        _ = execute([Array("DEL".utf8), words[1]], in: target, now: targetClock)
    }

    private func answerAtTarget(_ words: [[UInt8]]) -> [UInt8] {
        let name = String(decoding: words[0], as: UTF8.self)
        guard name == refusals.name, refusals.count > 0 else {
            return execute(words, in: target, now: targetClock)
        }
        refusals.count -= 1
        return Array("-OOM for a moment\r\n".utf8)
    }

    private func serve(_ words: [[UInt8]], _ peer: Peer) -> [UInt8] {
        let texts = words.map { String(decoding: $0, as: UTF8.self) }
        switch texts[0] {
        case "REPLCONF": return texts[1] == "ACK" ? [] : Array("+OK\r\n".utf8)
        case "CLIENT": return Array("+OK\r\n".utf8)
        case "INFO": return Array("$\(info.utf8.count)\r\n\(info)\r\n".utf8)
        case "PSYNC" where texts[1] == "h":
            peer.sent = Int(texts[2])! - 1
            return Array("+CONTINUE\r\n".utf8)
        case "PSYNC":
            var file = RDBFile(now: 1)
            source.copyKeys(of: Self.slot, to: &file) { _ in }
            let bytes = file.finish()
            peer.sent = log.count
            return Array("+FULLRESYNC h \(log.count)\r\n$\(bytes.count)\r\n".utf8) + bytes
        case "DUMP":
            dumped.append(texts[1])
            defer { afterDump() }
            return execute(words, in: source, now: 1_000)
        default: return execute(words, in: source, now: 1_000)
        }
    }

    private func execute(_ words: [[UInt8]], in store: Store, now: Int64) -> [UInt8] {
        var reply = ReplyWriter()
        withCommandFrame(words) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            store.execute(KeyspaceCall(id, frame, slot: Self.slot, now: now), into: &reply)
        }
        return Array(reply.bytes)
    }
}
