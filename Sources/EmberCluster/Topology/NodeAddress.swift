/// Where a node can be reached: one host, three ports.
public struct NodeAddress: Hashable, Sendable {
    /// IPv4 or IPv6 address, or a host name; no brackets, at most ``hostByteLimit`` bytes.
    public let host: String
    /// The port for Redis clients.
    public let respPort: UInt16
    /// The port of the REST API; by convention `respPort + 1000`.
    public let httpPort: UInt16
    /// The port of the cluster bus, for gossip over UDP and Raft over TCP; by convention
    /// `respPort + 10000`.
    public let busPort: UInt16

    /// The longest host name of the DNS (RFC 1035, 2.3.4).
    public static let hostByteLimit = 253

    /// Creates an address without validating it. Use ``host(_:)`` on a host that a user has typed.
    public init(host: String, respPort: UInt16, httpPort: UInt16, busPort: UInt16) {
        self.host = host
        self.respPort = respPort
        self.httpPort = httpPort
        self.busPort = busPort
    }

    /// `host:port` of the RESP listener, as redirects name it.
    public var resp: String { "\(host):\(respPort)" }
    /// `host:port` of the bus.
    public var bus: String { "\(host):\(busPort)" }
}

extension NodeAddress: CustomStringConvertible {
    /// `host:port@busport`, as `CLUSTER NODES` writes it.
    public var description: String { "\(resp)@\(busPort)" }
}

/// The ports at which a node speaks TLS.
///
/// The node's ``NodeAddress`` has its plaintext ports. If the node has no plaintext port for a
/// protocol, its address has the TLS port instead.
public struct TLSPorts: Hashable, Sendable {
    /// The TLS port for Redis clients.
    public let resp: UInt16
    /// The TLS port of the REST API.
    public let http: UInt16

    /// Creates the pair of ports without validating them.
    public init(resp: UInt16, http: UInt16) {
        self.resp = resp
        self.http = http
    }
}

/// Where Redis clients reach a node, if that differs from where its peers do, for example behind
/// NAT. A nil field is the same as for the peers.
public struct ClientAddress: Hashable, Sendable {
    /// The host that clients use instead of ``NodeAddress/host``.
    public var host: String?
    /// The port that clients use instead of ``NodeAddress/respPort``.
    public var port: UInt16?
    /// The TLS port that clients use instead of ``TLSPorts/resp``.
    public var tlsPort: UInt16?

    /// Clients use the same address as the peers.
    public static let same = ClientAddress()

    /// Creates an address. An empty host and the port 0 are stored as nil.
    public init(host: String? = nil, port: UInt16? = nil, tlsPort: UInt16? = nil) {
        self.host = host == "" ? nil : host
        self.port = port == 0 ? nil : port
        self.tlsPort = tlsPort == 0 ? nil : tlsPort
    }
}

/// The ports at which a node answers the clients of Redis Sentinel.
public struct SentinelPorts: Hashable, Sendable {
    /// The Sentinel port without TLS; nil if there is none.
    public let plain: UInt16?
    /// The Sentinel port with TLS; nil if there is none.
    public let tls: UInt16?

    /// No Sentinel ports, as for a node without `--sentinel-port`.
    public static let closed = SentinelPorts(plain: nil, tls: nil)

    /// Creates the pair of ports. The port 0 is stored as nil.
    public init(plain: UInt16?, tls: UInt16?) {
        self.plain = plain == 0 ? nil : plain
        self.tls = tls == 0 ? nil : tls
    }
}
