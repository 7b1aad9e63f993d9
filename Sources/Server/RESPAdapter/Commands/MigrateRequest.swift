import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import Keyspace
import RESPCodec

/// The arguments of `MIGRATE host port key|"" database timeout [COPY] [REPLACE] [AUTH password |
/// AUTH2 username password] [KEYS key ...]`.
struct MigrateRequest: Sendable {
    let delivery: KeyDelivery
    /// Whether the keys stay here, too.
    private(set) var copies = false
    /// Whether keys of the same name are overwritten there.
    private(set) var replaces = false
    let keys: [[UInt8]]

    /// Clients of the slot wait as long as the target does not answer.
    private static let timeoutMax = 60_000

    init(_ request: Request) throws(CommandError) {
        var credentials: SourceCredentials?
        var position = 6
        reading: while position < request.count {
            let left = request.count - position - 1
            if request.has("copy", at: position) {
                copies = true
            } else if request.has("replace", at: position) {
                replaces = true
            } else if request.has("auth", at: position), left >= 1 {
                credentials = SourceCredentials(
                    username: nil, password: request.text(at: position + 1))
                position += 1
            } else if request.has("auth2", at: position), left >= 2 {
                credentials = SourceCredentials(
                    username: request.text(at: position + 1),
                    password: request.text(at: position + 2))
                position += 2
            } else if request.has("keys", at: position), left >= 1 {
                guard request.frame[3].isEmpty else {
                    throw .line(
                        """
                        ERR When using MIGRATE KEYS option, the key argument must be set to the \
                        empty string
                        """)
                }
                break reading
            } else {
                throw .syntax
            }
            position += 1
        }
        let number = try request.integer(at: 2)
        let database = try request.integer(at: 4)
        let timeout = try request.integer(at: 5)
        guard let port = UInt16(exactly: number), port > 0 else {
            throw .quoting("ERR Invalid TCP port specified: ", Array(request.frame[2]))
        }
        // The client names a port of its own kind: it has it from the topology that it was shown.
        let address = ImportAddress(
            host: request.text(at: 1), port: port, usesTLS: request.sender.isTLS)
        delivery = KeyDelivery(
            to: address, credentials: credentials, database: database,
            timeout: .milliseconds(timeout > 0 ? min(timeout, Self.timeoutMax) : 1_000))
        // Exactly those that the access check has seen.
        keys = Self.keyPositions(in: request.frame).map { Array(request.frame[$0]) }
    }
}

extension MigrateRequest {
    /// The first finder covers both forms of the command.
    static let keySpecs = [
        KeySpec.at(3, [.readWrite, .access, .delete]).found {
            (keyPositions(in: $0), [.access, .delete])
        },
        KeySpec(
            .keyword("KEYS", from: -2), .range(last: -1, step: 1, limit: 0),
            [.readWrite, .access, .delete, .incomplete]
        ).found { _ in (0..<0, []) },
    ]

    /// A password or a key may be spelled `KEYS`, too. Empty for a request with both forms.
    private static func keyPositions(in frame: CommandFrame) -> Range<Int> {
        var position = 6
        while position < frame.count - 1 {
            let word = frame[position]
            if equalsIgnoringCase(word, "keys") {
                return frame[3].isEmpty ? position + 1..<frame.count : 0..<0
            }
            position +=
                equalsIgnoringCase(word, "auth2") ? 3 : equalsIgnoringCase(word, "auth") ? 2 : 1
        }
        return 3..<4
    }

    /// To make the node connect to a host that is no member needs the admin role. Keys of an open
    /// slot go only to its target, so an operator may call that member by another host name.
    func authorize(by service: ClusterService, isSlotOpen: Bool) throws(ClusterError) {
        guard member(in: service) == nil else { return }
        let isPortOfMember = service.view.state.nodes.contains {
            $0.listens(at: $0.address.host, port: delivery.address.port)
        }
        try service.authorize(isSlotOpen && isPortOfMember ? .operator : .admin)
    }

    /// The member that announces the address of the request.
    private func member(in service: ClusterService) -> NodeID? {
        let address = delivery.address
        return service.view.state.nodes.first { node in
            [node, node.forClients].contains { $0.listens(at: address.host, port: address.port) }
        }?.id
    }

    /// Why the keys of an open slot cannot go where the request says; nil if they can. Members
    /// refuse as they would refuse `RESTORE-ASKING`.
    func refusal(
        by route: OpenRoute, _ service: ClusterService
    ) async throws(ImportError) -> String? {
        let receiver = try await receiver(in: service)
        let state = service.view.state
        guard let open = state.openSlots[route.id], let receiver,
            let source = state.primary(of: open.slot), let target = state.shards[open.target]
        else {
            return """
                ERR Slot \(route.id) is being migrated, so its keys can only be sent to the \
                importing node
                """
        }
        let isTLS = delivery.address.usesTLS
        let line: String
        if delivery.database != 0 {
            line = "ERR SELECT is not allowed in cluster mode"
        } else if receiver == target.primary, route.role == .source, !open.isReturning {
            return nil
        } else if receiver == source.id, let address = route.target {
            line = "ASK \(open.slot) \(address.text(forTLS: isTLS))"
        } else {
            line = "MOVED \(open.slot) \(source.forClients.address(forTLS: isTLS).resp)"
        }
        return KeyShipment.line(for: .refused(line))
    }

    /// The member that the request names; nil for a non-member. Scripts may know a member by
    /// another host name than it announces, so the server is asked then.
    private func receiver(in service: ClusterService) async throws(ImportError) -> NodeID? {
        if let named = member(in: service) { return named }
        let nodes = service.view.state.nodes
        let server = try await service.imports.connect(by: delivery)
        defer { server.close() }
        return try await server.nodeID().flatMap { nodes[$0]?.id }
    }
}
