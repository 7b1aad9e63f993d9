import Synchronization
import TestKit

/// Ports for nodes: RESP at `base`, HTTP 1000 and bus 10000 above. The base stays below 20000, so
/// that no bus port is one that the kernel gives to clients (from 32768 on).
enum Ports {
    /// Each run of the tests holds a block of 2000 ports. Otherwise one run could take the ports of
    /// a node that another one restarts.
    private static let block = stride(from: 11_000, to: 19_000, by: 2_000).lazy
        .compactMap { first in RawSocket(holding: first).map { (first: first, lock: $0) } }
        .first { _ in true }
    /// Moves on, so that a test does not meet the ports of the one before it.
    private static let cursor = Mutex(0)

    /// The first of `count` neighbours whose ports are all free now.
    static func base(for count: Int) throws -> Int {
        guard let block else { throw TestFailure("four other runs of the tests have all ports") }
        for _ in 0..<1_000 {
            let base = cursor.withLock { cursor in
                if cursor + count > 1_000 { cursor = 0 }
                defer { cursor += count }
                return block.first + cursor
            }
            if (base..<base + count).allSatisfy(isFree) { return base }
        }
        throw TestFailure("no \(count) ports from \(block.first) on are free")
    }

    private static func isFree(_ port: Int) -> Bool {
        [port, port + 1_000, port + 10_000].allSatisfy { RawSocket.canBind(.stream, to: $0) }
            && RawSocket.canBind(.datagram, to: port + 10_000)
    }
}
