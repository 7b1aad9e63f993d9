// The settings of the ports at which clients of Redis Sentinel find the primary.

import EmberCluster
import RESPAdapter

extension Setting {
    static var sentinel: [Setting] {
        [
            Setting(
                "sentinel-port", \.sentinel.port, .optional(.port(from: 0)), default: "none",
                help: """
                    port for Sentinel clients; requires --keyspace databases, and uses TLS if \
                    --port uses TLS
                    """),
            Setting(
                "sentinel-tls-port", \.sentinel.tlsPort, .optional(.port(from: 0)), default: "none",
                help: "TLS port for Sentinel clients, on a node with both --port and --tls-port"),
            Setting(
                "sentinel-name", \.resp.sentinelName, .label(of: "name"),
                help: "master name that Sentinel clients ask for; must be the same on all nodes"),
            Setting(
                "announce-sentinel-port", \.sentinel.announcedPort, .optional(.port(from: 1)),
                default: "the port in use", help: "Sentinel port to advertise to clients"),
            Setting(
                "announce-sentinel-tls-port", \.sentinel.announcedTLSPort,
                .optional(.port(from: 1)), default: "the port in use",
                help: "Sentinel TLS port to advertise to clients"),
        ]
    }
}

/// Each is nil unless it is given.
struct SentinelListening {
    var port: Int?
    var tlsPort: Int?
    var announcedPort: Int?
    var announcedTLSPort: Int?

    /// The ports that clients are told of.
    func announced(_ bound: SentinelPorts) -> SentinelPorts {
        // Without a separate port, `port` is the one that may speak TLS.
        let mapped = tlsPort == nil ? announcedPort : announcedTLSPort
        return SentinelPorts(
            plain: bound.plain.map { announcedPort.map(UInt16.init) ?? $0 },
            tls: bound.tls.map { mapped.map(UInt16.init) ?? $0 })
    }
}
