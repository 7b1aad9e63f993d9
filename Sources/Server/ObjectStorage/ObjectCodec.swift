// The stored bytes of a frame are one frame of zstd (RFC 8878). With a key they are:
//
//   offset  bytes
//        0     24  a random nonce
//       24      n  the frame of zstd, encrypted with XChaCha20
//     24+n     16  the tag of Poly1305, which also covers the context

import BusSecurity
import CZstd
import KeyArchive
import Synchronization

/// Compresses frames with zstd, and encrypts them if there is a key.
package final class ObjectCodec: FrameCodec {
    /// The contexts of zstd, which take long to make.
    ///
    /// `@unchecked`: a thread takes them out of ``idle`` while it uses them.
    private final class Contexts: @unchecked Sendable {
        let compression = ZSTD_createCCtx()
        let decompression = ZSTD_createDCtx()

        deinit {
            ZSTD_freeCCtx(compression)
            ZSTD_freeDCtx(decompression)
        }
    }

    /// Higher levels save a few percent, and take the processor from clients for much longer.
    private static let level: Int32 = 1

    /// Nil if objects are not encrypted.
    package let keys: ArchiveKeys?
    private let idle = Mutex<[Contexts]>([])

    package init(keys: ArchiveKeys?) { self.keys = keys }

    package func encode(_ plain: [UInt8], context: [UInt8]) -> (bytes: [UInt8], key: UInt64) {
        let compressed = compress(plain)
        guard let key = keys?.ring.keys.first else { return (compressed, 0) }
        let nonce = Sodium.randomBytes(Sodium.nonceByteCount)
        var stored = nonce
        compressed.withUnsafeBytes { compressed in
            context.withUnsafeBytes {
                Sodium.seal(compressed, bound: $0, nonce: nonce, key: key.bytes, into: &stored)
            }
        }
        return (stored, key.id)
    }

    package func accepts(key: UInt64) -> Bool {
        guard let ring = keys?.ring else { return key == 0 }
        return key == 0 ? ring.acceptsPlain : ring.keys.contains { $0.id == key }
    }

    package func decode(
        _ stored: [UInt8], key id: UInt64, context: [UInt8], byteCount: Int
    ) -> [UInt8]? {
        guard id != 0 else { return accepts(key: 0) ? decompress(stored, to: byteCount) : nil }
        guard let key = keys?.ring.keys.first(where: { $0.id == id }),
            stored.count > Sodium.nonceByteCount
        else { return nil }
        let nonce = Array(stored.prefix(Sodium.nonceByteCount))
        let compressed = stored.dropFirst(nonce.count).withUnsafeBytes { sealed in
            context.withUnsafeBytes { Sodium.open(sealed, bound: $0, nonce: nonce, key: key.bytes) }
        }
        return compressed.flatMap { decompress($0, to: byteCount) }
    }

    private func compress(_ plain: [UInt8]) -> [UInt8] {
        let room = ZSTD_compressBound(plain.count)
        return [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
            let result = withContexts { [start = buffer.baseAddress] in
                ZSTD_compressCCtx($0.compression, start, room, plain, plain.count, Self.level)
            }
            precondition(ZSTD_isError(result) == 0, "zstd fails with \(result)")
            count = result
        }
    }

    private func decompress(_ compressed: [UInt8], to byteCount: Int) -> [UInt8]? {
        var isWhole = false
        let plain = [UInt8](unsafeUninitializedCapacity: byteCount) { buffer, count in
            let result = withContexts { [start = buffer.baseAddress] in
                ZSTD_decompressDCtx(
                    $0.decompression, start, byteCount, compressed, compressed.count)
            }
            isWhole = result == byteCount
            count = isWhole ? byteCount : 0
        }
        return isWhole ? plain : nil
    }

    private func withContexts(_ work: (Contexts) -> Int) -> Int {
        let contexts = idle.withLock { $0.popLast() } ?? Contexts()
        defer { idle.withLock { $0.append(contexts) } }
        return work(contexts)
    }
}
