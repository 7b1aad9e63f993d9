import EmberCluster
import KeyImport
import NIOCore
import TransportSecurity

/// Decides which connections of an import or of `MIGRATE` speak TLS, and whom they must reach.
struct ImportSecurity: Sendable {
    let context: TLSContext
    /// Nil if there is no source.
    var request: ImportRequest?

    /// For a member of this cluster, or a target of `MIGRATE`. Nil for a plain connection.
    func toTarget(_ address: ImportAddress) -> OutgoingTLS? {
        address.usesTLS ? OutgoingTLS(context: context, hosts: [address.host]) : nil
    }

    /// A Redis Cluster names its nodes by address, and their certificates seldom do. So the host
    /// that the operator has named counts for all of them. The same holds for sentinels.
    func toSource(_ address: ImportAddress) -> OutgoingTLS? {
        guard let request, request.usesTLS else { return nil }
        var named = request.sentinels?.addresses.map(\.host) ?? []
        if case .server(let host, _) = request.source { named = [host] }
        return OutgoingTLS(
            context: context, hosts: [address.host] + named.filter { $0 != address.host })
    }

    func toSentinel(_ address: ImportAddress) -> OutgoingTLS? {
        request?.sentinels?.usesTLS == true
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
