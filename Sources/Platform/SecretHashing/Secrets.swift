// SHA-256 and the system's random generator, from libsodium.

import CSodium
package import EmberCluster

package enum Secrets {
    /// Safe to ask again and from any thread.
    private static let isReady = sodium_init() >= 0

    package static func randomBytes(_ count: Int) -> [UInt8] {
        precondition(isReady, "libsodium found no source of randomness")
        return [UInt8](unsafeUninitializedCapacity: max(count, 1)) { buffer, initialized in
            randombytes_buf(buffer.baseAddress!, count)
            initialized = count
        }
    }

    /// `ember_` and 43 digits of base64url, which are 258 random bits. Secret scanners can find the
    /// prefix, and the whole is one block of SHA-256.
    package static func newToken() -> String {
        let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
        return "ember_"
            + String(decoding: randomBytes(43).map { digits[Int($0 & 63)] }, as: UTF8.self)
    }
}

extension SecretHash {
    /// Allocates nothing if the bytes are contiguous.
    package init(hashing secret: some Collection<UInt8>) {
        self =
            secret.withContiguousStorageIfAvailable(Self.sha256)
            ?? Array(secret).withUnsafeBufferPointer(Self.sha256)
    }

    private static func sha256(_ bytes: UnsafeBufferPointer<UInt8>) -> SecretHash {
        var words = SecretHash.Words()
        withUnsafeMutableBytes(of: &words) { digest in
            let output = digest.baseAddress!.assumingMemoryBound(to: UInt8.self)
            _ = crypto_hash_sha256(output, bytes.baseAddress, UInt64(bytes.count))
        }
        for position in words.indices { words[position] = UInt64(bigEndian: words[position]) }
        return SecretHash(words: words)
    }
}
