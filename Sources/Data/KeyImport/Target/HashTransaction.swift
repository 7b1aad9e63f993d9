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
