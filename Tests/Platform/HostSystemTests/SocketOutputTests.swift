import Glibc
import HostSystem
import NIOCore
import NIOPosix
import Testing

struct SocketOutputTests {
    /// Runs the body on the channel's event loop, with the other end of its socket.
    private func withOutput(
        _ body: @escaping @Sendable (SocketOutput, any Channel, _ peer: Int32) -> Void,
        thenReceive expected: [UInt8]
    ) async throws {
        var ends: [Int32] = [0, 0]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &ends) == 0)
        let peer = ends[1]
        defer { close(peer) }
        var timeout = timeval(tv_sec: 60, tv_usec: 0)
        setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        let channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .withConnectedSocket(ends[0]).get()
        try await channel.eventLoop.submit { body(SocketOutput(channel), channel, peer) }.get()
        let isEqual = receive(expected.count, at: peer) == expected
        #expect(isEqual)
        try await channel.close()
    }

    private func receive(_ count: Int, at peer: Int32) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { bytes, received in
            received = max(0, recv(peer, bytes.baseAddress, count, Int32(MSG_WAITALL)))
        }
    }

    @Test func `one small buffer does not go through the channel`() async throws {
        try await withOutput(
            { output, _, _ in
                output.write(ByteBuffer(bytes: [1, 2]))
                output.flush()
                #expect(!output.isQueueing)
            }, thenReceive: [1, 2])
    }

    @Test func `nothing overtakes the channel's bytes when the socket has room again`() async throws
    {
        let parts = (0..<200).map { [UInt8](repeating: $0, count: 9_000) }
        try await withOutput(
            { output, _, peer in
                for (number, part) in parts.enumerated() {
                    if number == 190 { _ = receive(90_000, at: peer) }
                    output.write(ByteBuffer(bytes: part))
                    output.flush()
                }
            }, thenReceive: parts[10...].flatMap(\.self))
    }

    @Test func `a shared channel keeps the order of all writers`() async throws {
        try await withOutput(
            { output, channel, _ in
                output.write(ByteBuffer(bytes: [1]))
                output.share()
                channel.writeAndFlush(ByteBuffer(bytes: [2]), promise: nil)
                output.write(ByteBuffer(bytes: [3]))
                channel.writeAndFlush(ByteBuffer(bytes: [4]), promise: nil)
            }, thenReceive: [1, 2, 3, 4])
    }
}
