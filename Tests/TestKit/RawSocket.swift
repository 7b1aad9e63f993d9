import Glibc

/// A server has refused a connection, or has not answered on it.
package struct SocketFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// A blocking socket on the loopback, for tests that choose every byte.
package final class RawSocket: Sendable {
    package enum Kind {
        case stream
        case datagram
    }

    private let descriptor: Int32

    private init(_ kind: Kind, family: Int32 = AF_INET) {
        let type = kind == .stream ? SOCK_STREAM : SOCK_DGRAM
        descriptor = socket(family, Int32(type.rawValue | SOCK_CLOEXEC.rawValue), 0)
    }

    /// - Parameter limit: Whole seconds for connecting, and for each read and write.
    package convenience init(
        _ kind: Kind = .stream, to port: some BinaryInteger, isIPv6: Bool = false,
        within limit: Duration = .seconds(20)
    ) throws {
        self.init(kind, family: isIPv6 ? AF_INET6 : AF_INET)
        let time = timeval(tv_sec: Int(limit.components.seconds), tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] { set(option, to: time) }
        guard call(connect, with: UInt16(port), isIPv6: isIPv6) else {
            throw Self.failure("no connection to port \(port)")
        }
    }

    /// Begins to connect, and does not wait until the server has room.
    package convenience init(connectingTo port: some BinaryInteger) {
        self.init(.stream)
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
        _ = call(connect, with: UInt16(port))
    }

    /// Binds a datagram socket, and so keeps its port from others. Nil if the port is taken.
    package convenience init?(holding port: some BinaryInteger) {
        self.init(.datagram)
        guard call(bind, with: UInt16(port)) else { return nil }
    }

    deinit { _ = close(descriptor) }

    /// - Returns: Whether the kernel has taken all of it.
    @discardableResult
    package func send(_ bytes: some Collection<UInt8>) -> Bool {
        var rest = Array(bytes)[...]
        repeat {
            let count = rest.withUnsafeBytes {
                Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            guard count >= 0 else { return false }
            rest = rest.dropFirst(count)
        } while !rest.isEmpty
        return true
    }

    /// The next bytes; none when the other side has closed or reset the connection.
    package func receive(atMost limit: Int = 65_536) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: limit) { bytes, count in
            let received = recv(descriptor, bytes.baseAddress, limit, 0)
            guard received >= 0 || errno == ECONNRESET else { throw Self.failure("no reply") }
            count = max(received, 0)
        }
    }

    /// Reads until the bytes are complete, or the other side closes.
    package func receive(until isComplete: ([UInt8]) -> Bool) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while !isComplete(bytes), case let more = try receive(), !more.isEmpty { bytes += more }
        return bytes
    }

    /// Whether the other side closes in time, without having said anything.
    package var isClosedByPeer: Bool { (try? receive(atMost: 1)) == [] }

    /// Whether neither bytes nor the connection's end have arrived. It does not wait.
    package var isIdle: Bool {
        var byte: UInt8 = 0
        return recv(descriptor, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT)) < 0
            && errno == EAGAIN
    }

    /// Whether a server could listen at the port now.
    package static func canBind(_ kind: Kind, to port: some BinaryInteger) -> Bool {
        let socket = RawSocket(kind)
        if kind == .stream { socket.set(SO_REUSEADDR, to: Int32(1)) }
        return socket.call(bind, with: UInt16(port))
    }

    private static func failure(_ what: String) -> SocketFailure {
        SocketFailure("\(what): \(String(cString: strerror(errno)))")
    }

    private func set(_ option: Int32, to value: some BitwiseCopyable) {
        withUnsafeBytes(of: value) {
            _ = setsockopt(descriptor, SOL_SOCKET, option, $0.baseAddress, socklen_t($0.count))
        }
    }

    /// Calls `bind` or `connect` with the loopback's address.
    private func call(
        _ function: (Int32, UnsafePointer<sockaddr>?, socklen_t) -> Int32, with port: UInt16,
        isIPv6: Bool = false
    ) -> Bool {
        func call(_ name: UnsafeRawBufferPointer) -> Bool {
            let address = name.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return function(descriptor, address, socklen_t(name.count)) == 0
        }
        if isIPv6 {
            var name = sockaddr_in6()
            name.sin6_family = sa_family_t(AF_INET6)
            name.sin6_port = port.bigEndian
            name.sin6_addr = in6addr_loopback
            return withUnsafeBytes(of: name, call)
        }
        var name = sockaddr_in()
        name.sin_family = sa_family_t(AF_INET)
        name.sin_port = port.bigEndian
        name.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        return withUnsafeBytes(of: name, call)
    }
}
