package import TransportSecurity

/// The settings of the HTTP listener.
package struct HTTPServerConfiguration: Sendable {
    /// Address to listen on. `::` also accepts IPv4.
    package var host = "127.0.0.1"
    /// 0 takes any free port; `MHDServer.port` says which.
    package var port: UInt16 = 0
    /// Nil: only plain HTTP. The limits hold for both ports together.
    package var tls: TLSListening?
    /// Threads that read, answer and write. Fewer: one slow immediate handler delays more clients.
    /// More: they take the cores from the data path.
    package var threads = 2
    /// Maximum number of open connections, for all threads together. At the limit, the connection
    /// that has been idle for longest is closed. Lower: clients that poll must reconnect often.
    /// Higher: each connection costs `HeaderLimits.connectionMemory` and a descriptor.
    package var connectionLimit = 1024
    /// The same limit for one client address; 0 means no separate limit. Lower: clients behind the
    /// same proxy close each other's connections. Higher: one faulty client can use up all
    /// connections.
    package var connectionsPerAddressLimit = 512
    /// Connections without a login that stay open after a reply. As many again may be slow to send
    /// their body or read their reply. A request makes all of a connection's memory resident.
    /// Lower: probes reconnect more often. Higher: clients without credentials hold more memory.
    package var anonymousConnectionLimit = 64
    /// Whether a request with this identity has a login. The identity is nil after a refusal.
    package var isLoggedIn: @Sendable ((any Sendable)?) -> Bool = { _ in true }
    /// Templates of the paths that are answered even when all connections are in use.
    package var vitalPaths: Set<String> = []
    /// Paths that are answered without the client certificate that TLS requires.
    package var anonymousPaths: Set<String> = []
    /// Seconds within which a complete request must arrive, from its first byte to its last. Lower:
    /// large bodies over slow links are cut off. Higher: slow clients occupy connections.
    package var requestTimeout = 30
    /// Seconds without a byte, in either direction, until a connection is closed; suspended ones do
    /// not count. Lower: keep-alive pollers reconnect. Higher: dead peers hold their connections.
    package var idleTimeout = 60
    /// Longest request body in bytes, where the endpoint sets no other limit. jansson's tree of a
    /// hostile document takes some 70 times its length for a moment.
    package var bodyLimit = 256 * 1024
    /// Suspended requests and streams occupy their connections, so they count against one limit.
    /// This function gives the limit for one more of them, as a share of the connections that one
    /// address may have. Above it, the request is refused. ``vitalPaths`` have no limit.
    package var waitingShare: @Sendable (HTTPRequest, _ isStream: Bool) -> Double = { _, _ in
        .infinity
    }
    /// A stream without news sends a heartbeat after this time. Lower: more traffic. Higher:
    /// proxies close quiet streams (often after 60 s), and vanished clients are noticed later.
    package var heartbeatInterval = Duration.seconds(15)
    /// How long deferred work may take, where the endpoint says nothing else. It should be longer
    /// than an election, so that a commit delayed by one is still reported.
    package var deadline = Duration.seconds(30)
    /// Connections that wait to be accepted.
    package var backlog = 511

    package init() {}

    /// Additional connections above the limit, for `vitalPaths` only.
    var surplus: Int { max(4, min(32, connectionLimit / 8)) }

    /// Number of connections that one client address can have.
    var connectionsOfAddress: Int {
        connectionsPerAddressLimit > 0
            ? min(connectionLimit, connectionsPerAddressLimit) : connectionLimit
    }

    /// Everything that is wrong with the settings, one sentence each.
    package var problems: [String] {
        let checks: [(Bool, String)] = [
            ((1...64).contains(threads), "the number of HTTP threads must be from 1 to 64"),
            (
                connectionLimit >= threads,
                "the HTTP connection limit must be at least the number of HTTP threads"
            ),
            (
                connectionsPerAddressLimit >= 0,
                "the HTTP connection limit per client address must not be negative"
            ),
            ((1...86_400).contains(idleTimeout), "the HTTP idle timeout must be 1 s to 1 day"),
            (
                (1...86_400).contains(requestTimeout),
                "the HTTP request timeout must be 1 s to 1 day"
            ),
            ((0...1 << 26).contains(bodyLimit), "the HTTP body limit must be at most 64 MiB"),
            (heartbeatInterval >= .seconds(1), "heartbeats must be at least 1 s apart"),
            (deadline > .zero, "the HTTP response deadline must be positive"),
            ((1...65_535).contains(backlog), "the HTTP listen backlog must be from 1 to 65535"),
        ]
        return checks.filter { !$0.0 }.map(\.1)
    }
}

/// The receiver of the server's reports. The functions run on its threads and must not block.
package struct HTTPServerObserver: Sendable {
    /// Called once per request, after its reply. Nil saves its cost.
    package var served: (@Sendable (AccessRecord) -> Void)?
    /// libmicrohttpd's own complaints: failing accepts, protocol errors.
    package var complained: (@Sendable (String) -> Void)?
    /// Reports connections that the server closed or refused, with the numbers since the last call.
    /// It is called at most once a minute.
    package var cut: (@Sendable (HTTPCuts) -> Void)?

    package init(
        served: (@Sendable (AccessRecord) -> Void)? = nil,
        complained: (@Sendable (String) -> Void)? = nil,
        cut: (@Sendable (HTTPCuts) -> Void)? = nil
    ) {
        self.served = served
        self.complained = complained
        self.cut = cut
    }
}
