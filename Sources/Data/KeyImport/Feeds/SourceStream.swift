// The replica's side of Redis' replication:
//
//     AUTH …, REPLCONF …      +OK
//     PSYNC ? -1              +FULLRESYNC id offset, then $length or $EOF:mark, and an RDB file
//     PSYNC id offset         +CONTINUE, if the source still has everything from there on
//
// Commands follow. The source sends single line ends while it has nothing else to say.

package import EmberCluster
import RDBFormat
import RESPCodec

/// One replication stream. An RDB file from a disk is the same without an end that is live.
package final class SourceStream: ChangeFeed {
    /// A position in the commands of a source.
    package struct Position: Hashable, Sendable {
        package let history: String
        package var offset: Int64
    }

    private enum Phase {
        /// So many replies are missing before the one to `PSYNC`.
        case greeting(Int)
        /// The length of the snapshot is missing.
        case waiting
        /// - Parameter mark: These bytes follow the snapshot.
        case snapshot(mark: [UInt8])
        case mark([UInt8])
        /// The RDB data of a file has ended, and the file may have more.
        case tail
        case live
        case ended
    }

    /// Valid offsets of a source. The upper limit leaves room for the bytes that an import adds.
    private static let offsets: Range<Int64> = -1..<1 << 62
    private static let acknowledgementInterval = Duration.seconds(1)

    private var phase: Phase
    private let isFile: Bool
    /// Bytes of the files before the present one; nil unless several files follow each other.
    private var earlierByteCount: Int?
    private var input = InputBytes()
    private var snapshot = RDBStream()
    /// Of files only.
    private var coverage = SlotCoverage()
    private var parser = RequestParser()
    private var database = 0
    private var acknowledgementDueAt = Instant.zero
    /// The offset that the last drain waits for.
    private var drainOffset: Int64?
    /// Valkey 9 sends the old format to a replica without a version, and breaks off at the first
    /// key that does not fit into it. So we name the newest Valkey whose format we accept: a key
    /// that we cannot read then arrives, and the error can name its type.
    var namesVersion = false
    /// The second event of the last command.
    private var pending: FeedEvent?
    /// The end of the commands that were read; nil before the source has said where it begins.
    package private(set) var position: Position?
    /// Every key of the snapshot was read. From then on a new connection goes on with the commands.
    package private(set) var hasCopied = false
    /// Bytes that were received.
    package private(set) var byteCount = 0
    /// Of the snapshot; nil while it is not known.
    package private(set) var snapshotByteCount: Int?

    /// So many databases are taken, and each key names its own. Nil for the keyspace `slots`.
    /// A snapshot that has begun keeps its count.
    package var databaseCount: Int? {
        didSet { if snapshot.offset == 0 { snapshot = RDBStream(databaseCount: databaseCount) } }
    }

    package init(file byteCount: Int) {
        phase = .snapshot(mark: [])
        isFile = true
        snapshotByteCount = byteCount
    }

    /// RDB files without anything between or behind them, of so many bytes together.
    package convenience init(files byteCount: Int) {
        self.init(file: byteCount)
        earlierByteCount = 0
    }

    package init() {
        phase = .ended
        isFile = false
    }

    /// Whether the snapshot is read, and the connection brings commands.
    package var isLive: Bool { if case .live = phase { true } else { false } }

    /// Bytes that were received, and that no event has covered yet.
    var unreadByteCount: Int { input.count }

    // MARK: Requests

    /// Returns the first bytes for a new connection. A stream that was live goes on where it was.
    package func greeting(_ credentials: SourceCredentials?, at now: Instant) -> [UInt8] {
        var bytes = credentials?.request ?? []
        let options =
            ["capa", "eof", "capa", "psync2"] + (namesVersion ? ["version", "9.2.0"] : [])
        bytes += request(["REPLCONF"] + options)
        input = InputBytes()
        parser = RequestParser()
        phase = .greeting(credentials == nil ? 1 : 2)
        return bytes
    }

    /// The connection has ended.
    package func disconnect() {
        input = InputBytes()
        phase = .ended
        drainOffset = nil
    }

    func heartbeat(at now: Instant) -> [UInt8] {
        guard acknowledgementDueAt <= now, let acknowledgement else { return [] }
        acknowledgementDueAt = now.advanced(by: Self.acknowledgementInterval)
        return acknowledgement
    }

    func drain(to report: SourceReport?, at now: Instant) -> [UInt8] {
        drainOffset = report?.offset
        return []
    }

    var isDrained: Bool {
        guard !isFile else { return hasCopied }
        guard isLive, pending == nil, let drainOffset, let position else { return false }
        return drainOffset <= position.offset
    }

    func follows(_ report: SourceReport) -> Bool { report.history == position?.history }

    /// Redis takes it only when it has nothing else to answer.
    private var synchronization: [UInt8] {
        let position = hasCopied ? position : nil
        return request("PSYNC", position?.history ?? "?", "\((position?.offset ?? -2) + 1)")
    }

    /// The source drops replicas that say nothing for a minute. Commands begin after the first one.
    ///
    /// It never has the real offset. `WAIT` would then count the import as a replica that has the
    /// write, and `FAILOVER` would choose it as the next primary.
    package var acknowledgement: [UInt8]? { isLive ? request("REPLCONF", "ACK", "0") : nil }

    // MARK: Replies

    package func receive(_ bytes: [UInt8]) {
        byteCount += bytes.count
        input.append(bytes)
    }

    func next(at now: Instant, isLarge: (KeyName) -> Bool) throws(ImportError) -> FeedEvent? {
        try next(isLarge: isLarge)
    }

    /// Nil when more bytes are needed.
    ///
    /// - Parameter isLarge: Whether the commands on a key are needed.
    package func next(
        isLarge: (KeyName) -> Bool = { _ in false }
    ) throws(ImportError) -> FeedEvent? {
        if let event = pending.take() { return event }
        while true {
            switch phase {
            case .greeting(let count):
                guard let line = try input.line() else { return nil }
                try greet(line, awaited: count)
                if case .greeting(0) = phase, count > 0 { return .ask(synchronization) }
            case .waiting:
                guard let line = try input.line() else { return nil }
                if !line.isEmpty { try beginSnapshot(line) }
            case .snapshot(let mark):
                guard let item = try nextItem() else {
                    guard !isFile || byteCount != snapshotByteCount else {
                        throw .rdb(.damaged(offset: byteCount))
                    }
                    return nil
                }
                if let event = take(item, before: mark) { return event }
            case .tail:
                let count = (snapshotByteCount ?? 0) - snapshot.offset
                guard count > RDBFile.paddingByteLimit || input.count >= count else { return nil }
                phase = .mark([])
                if count > RDBFile.paddingByteLimit || !input.read({ RDBFile.isPadding($0) }) {
                    return .leftOut(LeftOut(.appendedBytes(count)))
                }
            case .mark(let mark):
                guard input.count >= mark.count else { return nil }
                guard input.read({ $0.starts(with: mark) }),
                    isFile || snapshot.offset == snapshotByteCount ?? snapshot.offset
                else { throw .rdb(.damaged(offset: snapshot.offset)) }
                input.remove(mark.count)
                phase = isFile ? .ended : .live
                hasCopied = true
                return .copied
            case .live:
                guard let (command, words) = try nextCommand(isLarge) else { return nil }
                if let words, case .changes(let keys) = command {
                    return .command(words, changes: names(keys, in: database) ?? [])
                }
                if let event = try self.event(of: command) { return event }
            case .ended: return nil
            }
        }
    }

    private func nextItem() throws(ImportError) -> RDBStream.Item? {
        do { return try snapshot.next(from: &input) } catch { throw .rdb(error) }
    }

    private func take(_ item: RDBStream.Item, before mark: [UInt8]) -> FeedEvent? {
        switch item {
        case .key(let key):
            if isFile { coverage.add(key) }
            return .key(key)
        case .leftOut(let thing):
            // A running server sends the rest after its snapshot.
            return isFile || thing.incompleteness == nil ? .leftOut(thing) : nil
        case .library(let code): return .libraries(.load([code], deletingOthers: false))
        case .keyCount(let count): return .keyCount(count)
        case .end: return endSnapshot(before: mark).map { .leftOut($0) }
        }
    }

    /// - Returns: After the last file, the shards that the files lack.
    private func endSnapshot(before mark: [UInt8]) -> LeftOut? {
        coverage.endFile(isOfClusterNode: snapshot.isOfClusterNode)
        guard let earlier = earlierByteCount else {
            phase = isFile ? .tail : .mark(mark)
            return coverage.missingShards
        }
        earlierByteCount = earlier + snapshot.offset
        snapshot = RDBStream(databaseCount: databaseCount)
        guard earlierByteCount == snapshotByteCount else { return nil }
        phase = .mark([])
        // A restore of some slots is an upload too. Its files are never marked.
        return coverage.isOfCluster ? coverage.missingShards : nil
    }

    private func greet(_ line: String, awaited count: Int) throws(ImportError) {
        if line.isEmpty { return }
        if count > 0 {
            // An old server does not know every `REPLCONF`.
            guard line.hasPrefix("+") || count == 1 else {
                throw Self.refusal(line, isOfLogin: true)
            }
            phase = .greeting(count - 1)
            return
        }
        let words = line.split(separator: " ")
        if words.first == "+FULLRESYNC", words.count == 3, let offset = Int64(words[2]),
            Self.offsets.contains(offset)
        {
            guard !hasCopied else { throw .historyLost }
            position = Position(history: String(words[1]), offset: offset)
            phase = .waiting
        } else if words.first == "+CONTINUE", hasCopied, let last = position {
            if words.count > 1 {
                position = Position(history: String(words[1]), offset: last.offset)
            }
            phase = .live
        } else {
            throw Self.refusal(line)
        }
    }

    private static func refusal(_ line: String, isOfLogin: Bool = false) -> ImportError {
        line.hasPrefix("-")
            ? ImportError(String(line.dropFirst()), isOfLogin: isOfLogin) : .protocolBroken
    }

    private func beginSnapshot(_ line: String) throws(ImportError) {
        if line.hasPrefix("$EOF:") {
            phase = .snapshot(mark: Array(line.utf8.dropFirst(5)))
        } else if line.hasPrefix("$"), let count = Int(line.dropFirst()), count >= 0 {
            snapshotByteCount = count
            phase = .snapshot(mark: [])
        } else {
            throw Self.refusal(line)
        }
        snapshot = RDBStream(databaseCount: databaseCount)
        database = 0
    }

    // MARK: Commands

    /// - Returns: With the words of a command that changes a large key.
    private func nextCommand(
        _ isLarge: (KeyName) -> Bool
    ) throws(ImportError) -> (ReplicatedCommand, words: [[UInt8]]?)? {
        var words: [[UInt8]]?
        let step = try input.read { (bytes) throws(ImportError) -> (ReplicatedCommand, Int)? in
            switch parser.next(bytes) {
            case .request(let frame, let consumed):
                let command = ReplicatedCommand(frame)
                if case .changes(let keys) = command, takes(database),
                    keys.contains(where: { isLarge(KeyName($0, in: own(database))) })
                {
                    words = (0..<frame.count).map { Array(frame[$0]) }
                }
                return (command, consumed)
            case .blank(let consumed): return (.nothing, consumed)
            case .incomplete: return nil
            case .invalid: throw .protocolBroken
            }
        }
        guard let (command, count) = step else { return nil }
        input.remove(count)
        position?.offset += Int64(count)
        return (command, words)
    }

    private func event(of command: ReplicatedCommand) throws(ImportError) -> FeedEvent? {
        switch command {
        case .changes(let keys): return change(of: keys, in: database)
        case .movesBetweenDatabases(let keys, let other):
            pending = change(of: keys, in: other)
            return change(of: keys, in: database)
        case .selects(let number):
            database = number
            return nil
        case .emptiesDatabase:
            return takes(database) ? replacement(of: [database], areEmpty: true) : nil
        case .emptiesAll: return replacement(of: Array(0..<(databaseCount ?? 1)), areEmpty: true)
        case .swaps(let numbers):
            let taken = numbers.filter(takes)
            if databaseCount != nil, taken.count == 1 {
                pending = numbers.first { !takes($0) }.map { .leftOut(LeftOut(.database($0))) }
            }
            return replacement(of: taken, areEmpty: false)
        case .trims(let slots): return .trimmed(slots)
        case .empties(let slots): return .emptied(slots)
        case .leavesOut(let thing): return .leftOut(thing)
        case .changesLibraries(let command): return .libraries(command)
        case .unknown(let name, let keys):
            pending = change(of: keys, in: database)
            return .leftOut(LeftOut(.command(name), example: keys.first))
        case .script:
            throw .interrupted(
                """
                the source replicates scripts instead of their writes; set lua-replicate-commands \
                to yes on the source, and start the import again
                """)
        case .asksForOffset: return acknowledgement.map(FeedEvent.ask)
        case .nothing: return nil
        }
    }

    private func change(of keys: [[UInt8]], in database: Int) -> FeedEvent {
        names(keys, in: database).map(FeedEvent.changed)
            ?? .leftOut(LeftOut(.database(database), example: keys.first))
    }

    private func replacement(of numbers: [Int], areEmpty: Bool) -> FeedEvent {
        databaseCount == nil
            ? .changedAll("the source was flushed, or its databases were swapped")
            : .replaced(numbers.compactMap(own), areEmpty: areEmpty)
    }

    // MARK: Databases

    private func takes(_ number: Int) -> Bool { number >= 0 && number < databaseCount ?? 1 }

    private func own(_ number: Int) -> Database? { databaseCount == nil ? nil : Database(number) }

    /// Nil for a database that is not taken.
    private func names(_ keys: [[UInt8]], in number: Int) -> [KeyName]? {
        takes(number) ? keys.map { KeyName($0, in: own(number)) } : nil
    }
}
