import APIDocuments
import ArgumentParser

struct FormationCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Forms a cluster.", subcommands: [Create.self])

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract:
                "Creates a cluster from new nodes, and distributes the slots over its shards.",
            discussion: """
                The members of a shard get different zones or hosts, as far as possible. The \
                cluster gets a spec with this number of replicas; see 'emberctl spec'. If no \
                endpoints are configured, the request goes to the first node, at its Redis port + \
                1000.

                  emberctl cluster create 10.0.0.{1..6}:6379 --replicas-per-shard 1
                """)

        @Argument(help: ArgumentHelp("The Redis address of each node.", valueName: "address"))
        var addresses: [NodeAddressArgument]

        @Option(
            help: ArgumentHelp(
                "Replicas per primary; by default 0, or all other nodes with --keyspace databases.",
                valueName: "count"))
        var replicasPerShard: Int?

        @Option(help: KeyspaceArgument.help)
        var keyspace = KeyspaceArgument.slots

        @Flag(
            help:
                "Creates the cluster without a spec, so the autopilot does not change its layout.")
        var noSpec = false

        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client(fallback: addresses[0].api)
            let manifest = BootstrapRequestDocument(
                addresses: addresses.map(\.joinAddress),
                replicas_per_shard: replicasPerShard,
                write_spec: noSpec ? false : nil, keyspace: keyspace.member)
            var creation = Change(try APIRequest("POST", "/v1/cluster/bootstrap", json: manifest))
            creation.whenEmpty = "These nodes already form a cluster."
            creation.describe = { plan, topology in
                // A context for another cluster must not make that one take these nodes.
                guard topology.slots_assigned == 0 else {
                    throw CommandError(
                        "the cluster at \(client.endpoint) is already formed",
                        hint: "grow it with 'emberctl node add'; for a new cluster, add "
                            + "--endpoints \(addresses[0].api)")
                }
                guard keyspace == .slots else { return Self.roles(of: plan, in: topology).lines }
                return Self.shards(of: plan, in: topology).lines
            }
            try creation.start(with: client, change, follow, output: options.output)
        }

        /// The members of the only shard, and then the spares that are added.
        private static func roles(of plan: DryRunDocument, in topology: TopologyDocument) -> Table {
            var table = Table(["NODE", "ROLE"])
            var named: Set<String> = []
            let roles =
                ["assign_slots": "primary", "replicate": "replica", "add_node": "spare"]
                as KeyValuePairs
            for (action, role) in roles {
                for step in plan.steps where step.action == action {
                    let name = topology.name(ofSubject: step.subject)
                    if named.insert(name).inserted { table.add(plain: [name, role]) }
                }
            }
            return table
        }

        private static func shards(of plan: DryRunDocument, in topology: TopologyDocument) -> Table
        {
            func label(_ step: DryRunStepDocument) -> String {
                let zone = step.zone ?? ""
                return topology.name(ofSubject: step.subject) + (zone.isEmpty ? "" : " (\(zone))")
            }
            var table = Table(["SLOTS", "PRIMARY", "REPLICAS"])
            for step in plan.steps where step.action == "assign_slots" {
                let primary = topology.name(ofSubject: step.subject)
                let replicas = plan.steps.filter { $0.primary_address == primary }.map(label)
                table.add(plain: [
                    Format.slots(step.slots), label(step),
                    replicas.isEmpty ? "-" : replicas.joined(separator: ", "),
                ])
            }
            return table
        }
    }
}

/// The Redis address of a node that is no member yet: `HOST[:PORT][@BUSPORT]`.
struct NodeAddressArgument: ExpressibleByArgument {
    /// As `host:port`.
    let text: String
    let busPort: Int?
    /// Where its API is, unless a setting has moved that.
    let api: String

    /// The form that the API takes, which includes the bus port if one was given.
    var joinAddress: String { busPort.map { "\(text)@\($0)" } ?? text }

    init?(argument: String) {
        let parts = argument.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
        guard !argument.contains("/"),
            let address = Endpoint(String(parts[0]), usesTLS: false, defaultPort: 6379)
        else { return nil }
        busPort = parts.count == 2 ? Int(parts[1]) : nil
        guard parts.count == 1 || busPort != nil else { return nil }
        text = Endpoint.authority(address.host, address.port)
        api = Endpoint.authority(address.host, address.port &+ 1_000)
    }
}

/// The value of `--keyspace`.
enum KeyspaceArgument: String, CaseIterable, ExpressibleByArgument {
    case slots, databases

    static var help: ArgumentHelp {
        """
        'slots' for sharding as in Redis Cluster, or 'databases' for one shard with numbered \
        databases as in standalone Redis.
        """
    }

    /// For the body of a bootstrap; nil for the default.
    var member: String? { self == .slots ? nil : rawValue }
}
