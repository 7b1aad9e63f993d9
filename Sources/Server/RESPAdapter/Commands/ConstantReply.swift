import RESPCodec
import Synchronization

/// A reply that never changes. It is composed at its first use in each protocol version.
final class ConstantReply: Sendable {
    private let compose: @Sendable (inout ReplyWriter) -> Void
    private let composed = Mutex<[RESPVersion: [UInt8]]>([:])

    init(_ compose: @escaping @Sendable (inout ReplyWriter) -> Void) { self.compose = compose }

    func write(into reply: inout ReplyWriter) {
        // The writer of the client leaves out the strings of a reply that exceeds its limit.
        let bytes = bytes(in: reply.version)
        guard bytes.count <= reply.byteLimit - reply.count else { return compose(&reply) }
        bytes.withUnsafeBytes { reply.raw($0) }
    }

    private func bytes(in version: RESPVersion) -> [UInt8] {
        if let known = composed.withLock({ $0[version] }) { return known }
        var reply = ReplyWriter(version: version)
        compose(&reply)
        let bytes = Array(reply.bytes)
        composed.withLock { $0[version] = bytes }
        return bytes
    }
}
