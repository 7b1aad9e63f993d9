import Synchronization

/// Ports for servers in other processes, which cannot take port 0 because they are restarted or
/// named in advance. All lie below 32768, from where the kernel takes the ports of clients.
package enum Ports {
    /// What belongs to a base port: RESP, Sentinel or RESP with TLS, HTTP, HTTPS, and the bus.
    private static let offsets = [0, 500, 1_000, 1_500, 10_000]
    private static let blockSize = 100

    /// Each test runner holds one of 20 blocks until it exits. Otherwise one runner could take the
    /// ports of a node that another runner is restarting.
    private static let block: (first: Int, lock: RawSocket)? = {
        for band in stride(from: 11_000, to: 19_000, by: 2_000) {
            for first in stride(from: band, to: band + 500, by: blockSize) {
                if let lock = RawSocket(holding: first) { return (first, lock) }
            }
        }
        return nil
    }()
    /// Moves on, so that a test does not meet the ports of the one before it.
    private static let cursor = Mutex(0)

    /// The first of `count` neighbours whose ports are all free now.
    package static func base(for count: Int) throws -> Int {
        guard let block else { throw TestFailure("20 other test runners hold all ports") }
        for _ in 0..<blockSize {
            let base = cursor.withLock { cursor in
                if cursor + count > blockSize { cursor = 0 }
                defer { cursor += count }
                return block.first + cursor
            }
            if (base..<base + count).allSatisfy(isFree) { return base }
        }
        throw TestFailure("no \(count) ports from \(block.first) on are free")
    }

    private static func isFree(_ port: Int) -> Bool {
        offsets.allSatisfy { RawSocket.canBind(.stream, to: port + $0) }
            && RawSocket.canBind(.datagram, to: port + 10_000)
    }
}
