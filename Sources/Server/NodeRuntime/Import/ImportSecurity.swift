import EmberCluster
import KeyImport
import NIOCore
import TransportSecurity

/// Decides which connections of an import, an export or `MIGRATE` speak TLS, and whom they must
/// reach.
struct ImportSecurity: Sendable {
    let context: TLSContext
    /// Nil unless sentinels name the source of an import.
    private(set) var sentinels: ImportSentinels?
    /// The hosts that the operator has named; nil if the foreign side is reached without TLS.
    private var namedHosts: [String]?

    init(context: TLSContext, for kind: Job.Kind? = nil) {
        self.context = context
        switch kind {
        case .keyImport(let request):
            sentinels = request.sentinels
            guard request.usesTLS else { return }
            namedHosts = request.sentinels?.addresses.map(\.host) ?? []
            if case .server(let host, _) = request.source { namedHosts = [host] }
        case .keyExport(let request) where request.usesTLS: namedHosts = [request.host]
        default: break
        }
    }

    /// For a member of this cluster, or a target of `MIGRATE`. Nil for a plain connection.
    func toTarget(_ address: ImportAddress) -> OutgoingTLS? {
        address.usesTLS ? OutgoingTLS(context: context, hosts: [address.host]) : nil
    }

    /// A Redis Cluster names its nodes by address, and their certificates seldom do. So the host
    /// that the operator has named counts for all of them. The same holds for sentinels. The
    /// name that a node announces counts for that node.
    func toForeign(_ address: ImportAddress) -> OutgoingTLS? {
        namedHosts.map { named in
            var hosts = [address.host]
            for host in named + [address.announcedName].compactMap({ $0 })
            where !hosts.contains(host) {
                hosts.append(host)
            }
            return OutgoingTLS(context: context, hosts: hosts, isForeign: true)
        }
    }

    func toSentinel(_ address: ImportAddress) -> OutgoingTLS? {
        sentinels?.usesTLS == true
            ? OutgoingTLS(context: context, hosts: [address.host], isForeign: true) : nil
    }
}

/// TLS to a server whose certificate must be for one of the hosts.
struct OutgoingTLS: Sendable {
    let context: TLSContext
    let hosts: [String]
    /// Whether the server is the other side of an import or an export.
    var isForeign = false

    /// Why the connection has failed, and what to do.
    func reason(for error: TLSError) -> String {
        guard isForeign else {
            return "\(error); the nodes verify each other's certificates, so replace them first"
        }
        let advice =
            switch error.cause {
            case .unknownCA:
                "start this node with that CA's certificate in --tls-outgoing-ca-cert-file"
            case .clientCertificate:
                """
                the server demands a client certificate from a CA that it trusts; start this node \
                with one in --tls-client-cert-file and --tls-client-key-file
                """
            case .other: "check the server's certificate, and that this is its TLS port"
            }
        return "the TLS connection failed: \(error); \(advice)"
    }

    /// Must be called on the channel's event loop, before other handlers are added.
    func secure(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(TLSHandler(connectingTo: hosts, context))
    }
}
