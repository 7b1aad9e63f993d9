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
    /// that the operator has named counts for all of them. The same holds for sentinels.
    func toForeign(_ address: ImportAddress) -> OutgoingTLS? {
        namedHosts.map { named in
            OutgoingTLS(
                context: context, hosts: [address.host] + named.filter { $0 != address.host })
        }
    }

    func toSentinel(_ address: ImportAddress) -> OutgoingTLS? {
        sentinels?.usesTLS == true
            ? OutgoingTLS(context: context, hosts: [address.host]) : nil
    }
}

/// TLS to a server whose certificate must be for one of the hosts.
struct OutgoingTLS: Sendable {
    let context: TLSContext
    let hosts: [String]

    /// Must be called on the channel's event loop, before other handlers are added.
    func secure(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(TLSHandler(connectingTo: hosts, context))
    }
}
