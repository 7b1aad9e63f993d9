import Keyspace
import RESPCodec

/// The large values of one connection, while their pieces are sent and answered. Values are
/// numbered in the order in which they begin.
///
/// A cache may evict a value between two of its pieces, and the later ones would make a part of it.
/// So the key gets a mark with its first piece, which must be there at the end.
struct LargeWrites {
    private enum Mark {
        /// A far expiry time.
        case expiry
        /// An extra field. A hash would lose an expiry time when its first fields have all expired.
        case field
    }

    /// `RESTORE` of a larger value would hold its partition for more than a few milliseconds.
    private static let wholeByteLimit = 128 << 10
    /// Bytes of pieces that are not answered. Lower: the primary waits for this node.
    private static let pendingByteLimit = 1 << 20
    /// The year 9000, in Unix milliseconds.
    private static let markTime = Array("221845392000000".utf8)
    private static let markField = Array("ember-import-incomplete-5f0c9e1b7a3d4862".utf8)

    /// Of the value that began last; nil before its first piece.
    private var mark: Mark?
    /// Of the value that began last.
    private(set) var number = 0
    private(set) var pendingCommandCount = 0
    private var pendingByteCount = 0
    /// The rest of that value; nil when it is sent to its end.
    private var pieces: ValuePieces?
    /// The first error for the value that is being answered.
    private var failure: (number: Int, reason: String)?
    /// Commands of that value that the primary has taken.
    private var takenCount = 0
    /// The most commands that it has taken of values which then failed, since the last success.
    private var failedCount = 0

    /// Whether a command has failed for the value that is being answered.
    var hasFailed: Bool { failure != nil }

    var hasRoom: Bool { pendingByteCount < Self.pendingByteLimit }

    /// Whether the next key to send goes in pieces.
    func takes(_ key: ImportedKey) -> Bool {
        key.payload?.count ?? 0 > Self.wholeByteLimit
            || key.valueByteCount(ifAbove: Self.wholeByteLimit) != nil
    }

    /// Returns the next commands for the key, and the size of each; nil after the last.
    mutating func nextCommands(
        of key: ImportedKey
    ) throws(ImportError) -> (bytes: [UInt8], sizes: [Int])? {
        var bytes: [UInt8] = []
        do throws(ValuePayloadError) {
            if pieces == nil {
                pieces = try ValuePieces(of: key.name, payload: key.payload ?? [])
                number += 1
                mark = nil
                appendRequest([Array("DEL".utf8), key.name], to: &bytes)
            } else if failure?.number != number, let commands = try pieces?.next() {
                bytes = commands
                if mark == nil { addMark(to: key, in: &bytes) }
            } else {
                pieces = nil
                return nil
            }
        } catch {
            throw .notTaken("a large value is malformed")
        }
        let sizes = Self.sizes(ofCommands: bytes)
        pendingCommandCount += sizes.count
        pendingByteCount += bytes.count
        return (bytes, sizes)
    }

    private mutating func addMark(to key: ImportedKey, in commands: inout [UInt8]) {
        var request: [UInt8] = []
        if pieces?.hasExpiringFields == true {
            appendRequest([Array("HSET".utf8), key.name, Self.markField, []], to: &request)
            commands.insert(contentsOf: request, at: 0)
            mark = .field
        } else {
            appendRequest([Array("PEXPIREAT".utf8), key.name, Self.markTime], to: &request)
            commands.insert(contentsOf: request, at: Self.sizes(ofCommands: commands)[0])
            mark = .expiry
        }
    }

    /// Appends the command that removes the mark. It answers 0 if the mark is gone.
    ///
    /// - Returns: False if the value has no mark.
    mutating func unmark(_ key: ImportedKey, in commands: inout [UInt8]) -> Bool {
        switch mark {
        case nil: return false
        case .expiry: appendRequest([Array("PERSIST".utf8), key.name], to: &commands)
        case .field: appendRequest([Array("HDEL".utf8), key.name, Self.markField], to: &commands)
        }
        pendingCommandCount += 1
        return true
    }

    private static func sizes(ofCommands bytes: [UInt8]) -> [Int] {
        bytes.withUnsafeBytes { bytes in
            var parser = RequestParser()
            var (sizes, start) = ([Int](), 0)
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
    /// - Returns: Whether that is progress. A value that fails at the same place again makes none.
    mutating func answer(of number: Int, byteCount: Int, _ refusal: String?) -> Bool {
        pendingCommandCount -= 1
        pendingByteCount -= byteCount
        if let refusal, failure == nil { failure = (number, refusal) }
        guard failure == nil else { return false }
        takenCount += 1
        return takenCount > failedCount
    }

    /// The value that is being answered has no mark at its end. If its key was there, it is
    /// evicted. That also explains an error of a later piece, such as `XSETID` without a stream.
    mutating func noteLostMark(of number: Int) {
        // The first command is `DEL`, and the second one creates the key.
        guard failure == nil || takenCount >= 2 else { return }
        failure = (number, "a large value was evicted between its pieces")
    }

    /// The last command of a key is answered.
    ///
    /// - Returns: Why a piece of its value was refused, if one was.
    mutating func endValue() -> String? {
        if failure != nil {
            failedCount = max(failedCount, takenCount)
        } else if takenCount > 0 {
            failedCount = 0
        }
        takenCount = 0
        return failure.take()?.reason
    }
}
