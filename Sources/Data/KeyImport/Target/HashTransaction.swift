import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec

/// Writes a hash with expiring fields to a server that cannot restore our payload for it.
///
///     MULTI, DEL key, HSET key …, HPEXPIREAT key …, [PEXPIREAT key …], EXEC
///
/// No command depends on a reply, so many such hashes share a round trip. All commands name the
/// same key, so a cluster accepts the transaction too.
enum HashTransaction {
    /// The other words of the commands for one field, and the server's pointers to all words.
    private static let fieldOverhead = 128

    /// About the most that the server holds until `EXEC`. All of it counts against the server's
    /// `client-query-buffer-limit`, and it can be many times the size of the value.
    static func byteCount(of key: ImportedKey) -> Int {
        var byteCount = 0
        // Writing the value reports a malformed one.
        try? key.payload?.withUnsafeBytes { payload in
            let type = try ValuePayload.validatedType(of: payload)
            var reader = RDBReader(valueOf: payload)
            try ElementDecoder.read(type, &reader) { field in
                byteCount += field.name.count + field.value.count + fieldOverhead
                if field.expiry != nil { byteCount += key.name.count + field.name.count }
            }
        }
        return byteCount
    }

    /// - Returns: The number of replies that the transaction gets.
    static func write(_ key: ImportedKey, to bytes: inout [UInt8]) throws(ImportError) -> Int {
        var commands = request("MULTI")
        appendRequest([Array("DEL".utf8), key.name], to: &commands)
        do throws(ValuePayloadError) {
            var pieces = try ValuePieces(of: key.name, payload: key.payload ?? [])
            while let piece = try pieces.next() { commands += piece }
        } catch {
            throw .malformedValue
        }
        if key.expiry != 0 {
            let words = [Array("PEXPIREAT".utf8), key.name, Array("\(key.expiry)".utf8)]
            appendRequest(words, to: &commands)
        }
        commands += request("EXEC")
        bytes += commands
        return LargeWrites.sizes(ofCommands: commands).count
    }

    /// Why the server has not taken the hash; nil if it has. The first error counts, because `EXEC`
    /// only says that there was one.
    static func refusal(in replies: [Reply]) -> String? {
        if let error = replies.lazy.compactMap(\.errorText).first { return error }
        guard case .list(let results)? = replies.last else { return "the transaction was aborted" }
        return results.lazy.compactMap(\.errorText).first
    }
}
