import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec

/// The large value that one connection is writing. Its pieces go into a ``StagingKey``, which gets
/// the value's name when the primary has taken them all.
///
/// The staging key gets an expiry time with its first piece. So it goes away after an import that
/// has failed. The time is also a mark: a cache may evict the key between two pieces, and the later
/// ones would make a part of the value, without that time.
struct LargeWrites {
    /// Bytes of pieces that are not answered. Lower: the primary waits for this node.
    private static let pendingByteLimit = 1 << 20
    /// No value takes so many seconds.
    private static let stagingSeconds = Array("3600".utf8)
    /// A hash would lose the mark when its first fields have all expired. This field keeps it.
    private static let anchorField = Array("ember-import-incomplete-5f0c9e1b7a3d4862".utf8)

    static let evicted = "a large value was evicted while it was being imported"

    /// Of the present value; nil between two values.
    private(set) var staging: [UInt8]?
    private(set) var pendingCommandCount = 0
    private var pendingByteCount = 0
    /// The rest of the value; nil when it is sent to its end.
    private var pieces: ValuePieces?
    private var isMarked = false
    private var hasAnchor = false
    /// The first error for the value.
    private var failure: String?
    /// Commands of the value that the primary has taken.
    private var takenCount = 0
    /// The most commands that it has taken of values which then failed, since the last success.
    private var failedCount: Int

    init(failedCount: Int = 0) { self.failedCount = failedCount }

    var hasRoom: Bool { pendingByteCount < Self.pendingByteLimit }

    /// Whether all commands of the present value are sent.
    var isSent: Bool { staging != nil && pieces == nil }

    static func stagingKey(in slot: HashSlot) -> [UInt8] { StagingKey.name(in: slot, of: "import") }

    /// The staging key of this value.
    static func stagingKey(of key: ImportedKey) -> KeyName {
        KeyName(stagingKey(in: key.slot), in: key.database)
    }

    /// Whether the next key to send goes in pieces.
    func takes(_ key: ImportedKey) -> Bool { ValuePieces.areNeeded(for: key) }

    /// Returns the next commands for the key, and the size of each. Once ``isSent`` holds, they are
    /// the one command that answers 0 if the mark is gone.
    mutating func nextCommands(
        of key: ImportedKey
    ) throws(ImportError) -> (bytes: [UInt8], sizes: [Int]) {
        let name = staging ?? Self.stagingKey(in: key.slot)
        var bytes: [UInt8] = []
        do throws(ValuePayloadError) {
            if staging == nil {
                pieces = try ValuePieces(of: name, payload: key.payload ?? [])
                staging = name
                appendRequest([Array("DEL".utf8), name], to: &bytes)
            } else if failure == nil, let commands = try pieces?.next() {
                bytes = commands
                if !isMarked { mark(name, in: &bytes) }
            } else {
                pieces = nil
                let words = [Array("EXPIRE".utf8), name, Self.stagingSeconds, Array("XX".utf8)]
                appendRequest(words, to: &bytes)
            }
        } catch {
            throw .malformedValue
        }
        let sizes = Self.sizes(ofCommands: bytes)
        pendingCommandCount += sizes.count
        pendingByteCount += bytes.count
        return (bytes, sizes)
    }

    /// The mark follows the command that creates the key.
    private mutating func mark(_ name: [UInt8], in commands: inout [UInt8]) {
        isMarked = true
        hasAnchor = pieces?.hasExpiringFields == true
        if hasAnchor {
            var anchor: [UInt8] = []
            appendRequest([Array("HSET".utf8), name, Self.anchorField, []], to: &anchor)
            commands.insert(contentsOf: anchor, at: 0)
        }
        var mark: [UInt8] = []
        appendRequest([Array("EXPIRE".utf8), name, Self.stagingSeconds], to: &mark)
        commands.insert(contentsOf: mark, at: Self.sizes(ofCommands: commands)[0])
    }

    static func sizes(ofCommands bytes: [UInt8]) -> [Int] {
        bytes.withUnsafeBytes { bytes in
            var parser = RequestParser()
            var sizes: [Int] = []
            var start = 0
            while case .request(_, let size) = parser.next(.init(rebasing: bytes[start...])) {
                sizes.append(size)
                start += size
            }
            // A primary refuses what its parser does, with one error.
            return start < bytes.count ? sizes + [bytes.count - start] : sizes
        }
    }

    /// Takes the reply to a command.
    ///
    /// - Returns: Whether that is progress. A value that fails at the same position again makes
    ///   none.
    mutating func answer(_ reply: Reply, byteCount: Int) -> Bool {
        pendingCommandCount -= 1
        pendingByteCount -= byteCount
        // A lost mark also explains an error of a later piece, such as `XSETID` without a stream.
        // The first command is `DEL`, and the second one creates the key.
        if isSent, pendingCommandCount == 0, reply == .integer(0), failure == nil || takenCount >= 2
        {
            failure = Self.evicted
        }
        failure = failure ?? reply.errorText
        guard failure == nil else { return false }
        takenCount += 1
        return takenCount > failedCount
    }

    /// Ends the value, whose commands are all answered.
    ///
    /// - Returns: The commands that give it its name and its expiry time, or that remove it; and
    ///   why a piece was refused, if one was.
    mutating func end(
        _ key: ImportedKey, keepsExisting: Bool
    ) -> (commands: [[[UInt8]]], failure: String?) {
        guard let name = staging else { preconditionFailure("no large value has begun") }
        defer { self = LargeWrites(failedCount: failure == nil ? 0 : max(failedCount, takenCount)) }
        guard failure == nil else { return ([[Array("DEL".utf8), name]], failure) }
        var commands = [[Array("MULTI".utf8)], [Array("PERSIST".utf8), name]]
        if hasAnchor { commands.append([Array("HDEL".utf8), name, Self.anchorField]) }
        if key.expiry != 0 {
            commands.append([Array("PEXPIREAT".utf8), name, Array("\(key.expiry)".utf8)])
        }
        commands.append([Array((keepsExisting ? "RENAMENX" : "RENAME").utf8), name, key.name])
        if keepsExisting { commands.append([Array("DEL".utf8), name]) }
        return (commands + [[Array("EXEC".utf8)]], nil)
    }
}
