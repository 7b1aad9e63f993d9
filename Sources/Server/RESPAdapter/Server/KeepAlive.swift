import Glibc
import NIOCore
import Synchronization

/// Redis' `tcp-keepalive`: the kernel probes a connection that has been silent for so many seconds.
/// That keeps its entry in a NAT alive, and closes it after twice the time if the client has gone.
final class KeepAlive: Sendable {
    /// Linux takes no longer time.
    static let secondsMax = 32_767
    private static let probeCount = 3

    private static let defaultSeconds = 300

    private let setting = Atomic(defaultSeconds)

    /// 0 means no probes.
    var seconds: Int { setting.load(ordering: .relaxed) }

    /// Unlike Redis, this changes the open connections too.
    func change(to seconds: Int, for registry: ConnectionRegistry) {
        guard setting.exchange(seconds, ordering: .relaxed) != seconds else { return }
        for channel in registry.clients.map(\.channel) {
            channel.eventLoop.execute { Self.apply(self.seconds, to: channel) }
        }
    }

    /// Gives a listener the default, which Linux passes on to the sockets that it accepts.
    static func prepare(listener: any Channel) { apply(defaultSeconds, to: listener) }

    /// For a new connection. With the default it needs no system call.
    func apply(toAccepted channel: any Channel) {
        let seconds = seconds
        if seconds != Self.defaultSeconds { Self.apply(seconds, to: channel) }
    }

    /// Call it on the event loop of the channel. It does nothing to a closed one.
    private static func apply(_ seconds: Int, to channel: any Channel) {
        func set(_ option: ChannelOptions.Types.SocketOption, to value: Int) {
            try? channel.syncOptions?.setOption(option, value: SocketOptionValue(value))
        }
        set(.socketOption(.so_keepalive), to: seconds > 0 ? 1 : 0)
        guard seconds > 0 else { return }
        set(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), to: seconds)
        set(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), to: max(1, seconds / probeCount))
        set(.tcpOption(.init(rawValue: TCP_KEEPCNT)), to: probeCount)
    }
}
