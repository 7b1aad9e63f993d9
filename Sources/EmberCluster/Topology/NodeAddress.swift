/// Where a node can be reached: one host, three ports.
public struct NodeAddress: Hashable, Sendable {
    /// IPv4 or IPv6 address, or a host name; no brackets, at most ``hostByteLimit`` bytes.
    public let host: String
    /// Redis clients.
    public let respPort: UInt16
    /// REST; by convention `respPort + 1000`.
    public let httpPort: UInt16
    /// Gossip over UDP, Raft over TCP; by convention `respPort + 10000`.
    public let busPort: UInt16

    /// The longest host name of the DNS (RFC 1035, 2.3.4).
    public static let hostByteLimit = 253

    /// Checks nothing. Use ``host(_:)`` on a host that a user has typed.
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
/// Its ``NodeAddress`` has the plain ports. Where it has no plain port, both name the one with TLS.
public struct TLSPorts: Hashable, Sendable {
    /// Redis clients.
    public let resp: UInt16
    /// REST.
    public let http: UInt16

    /// Checks nothing.
    public init(resp: UInt16, http: UInt16) {
        self.resp = resp
        self.http = http
    }
}

/// Where Redis clients reach a node, if that differs from where its peers do, for example behind
/// NAT. A nil field is the same as for the peers.
public struct ClientAddress: Hashable, Sendable {
    /// As ``NodeAddress/host``.
    public var host: String?
    /// In place of ``NodeAddress/respPort``.
    public var port: UInt16?
    /// In place of ``TLSPorts/resp``.
    public var tlsPort: UInt16?

    /// Clients use the same address as the peers.
    public static let same = ClientAddress()

    /// Takes an empty host and the port 0 for nil.
    public init(host: String? = nil, port: UInt16? = nil, tlsPort: UInt16? = nil) {
        self.host = host == "" ? nil : host
        self.port = port == 0 ? nil : port
        self.tlsPort = tlsPort == 0 ? nil : tlsPort
    }
}

/// The ports at which a node answers the clients of Redis Sentinel.
public struct SentinelPorts: Hashable, Sendable {
    /// Nil if it has no such port without TLS.
    public let plain: UInt16?
    /// Nil if it has no such port with TLS.
    public let tls: UInt16?

    /// Those of a node without `--sentinel-port`.
    public static let closed = SentinelPorts(plain: nil, tls: nil)

    /// Takes 0 for no port.
    public init(plain: UInt16?, tls: UInt16?) {
        self.plain = plain == 0 ? nil : plain
        self.tls = tls == 0 ? nil : tls
    }
}
