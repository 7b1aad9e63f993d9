import EmberCluster
import KeyImport
import NIOCore
import TransportSecurity

/// Decides which connections of an import or of `MIGRATE` speak TLS, and whom they must reach.
struct ImportSecurity: Sendable {
    let context: TLSContext
    /// Nil if there is no source.
    var order: ImportOrder?

    /// For a member of this cluster, or a target of `MIGRATE`. Nil for a plain connection.
    func toTarget(_ address: ImportAddress) -> OutgoingTLS? {
        address.usesTLS ? OutgoingTLS(context: context, hosts: [address.host]) : nil
    }

    /// A Redis Cluster names its nodes by address, and their certificates seldom do. So the host
    /// that the operator has named counts for all of them.
    func toSource(_ address: ImportAddress) -> OutgoingTLS? {
        guard let order, order.usesTLS, case .server(let named, _) = order.source else {
            return nil
        }
        return OutgoingTLS(
            context: context, hosts: named == address.host ? [named] : [address.host, named])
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
