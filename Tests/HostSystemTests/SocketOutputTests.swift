import Glibc
import HostSystem
import NIOCore
import NIOPosix
import Testing

struct SocketOutputTests {
    @Test func `bytes keep their order while the socket fills and empties`() async throws {
        var ends: [Int32] = [0, 0]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &ends) == 0)
        let peer = ends[1]
        defer { close(peer) }
        var patience = timeval(tv_sec: 60, tv_usec: 0)
        setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
        let channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .withConnectedSocket(ends[0]).get()
        let loop = channel.eventLoop
        let output = try await loop.submit { NIOLoopBound(SocketOutput(channel), eventLoop: loop) }
            .get()
        // The largest part always goes through the channel. The smallest ones never fill the
        // socket.
        for sizes in [[10], [9_000], [10, 40_000, 10], [10, 10], [10]] {
            let flushes = (0..<100 as Range<UInt8>).map { number in
                sizes.indices.map { [UInt8](repeating: number + UInt8($0), count: sizes[$0]) }
            }
            for parts in flushes {
                loop.execute {
                    for part in parts { output.value.write(ByteBuffer(bytes: part)) }
                    output.value.flush()
                }
            }
            try await loop.submit {}.get()
            let sent = flushes.flatMap { $0.flatMap(\.self) }
            var received = [UInt8](repeating: 0, count: sent.count)
            #expect(recv(peer, &received, sent.count, Int32(MSG_WAITALL)) == sent.count)
            let isInOrder = received == sent
            #expect(isInOrder, "parts of \(sizes) bytes")
        }
        try await channel.close()
    }
}
