import APIDocuments
import ArgumentParser

struct FormationCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Forms a cluster.", subcommands: [Create.self])

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract:
                "Creates a cluster from new nodes, and distributes the slots over its shards.",
            discussion: """
                The members of a shard get different zones or hosts, as far as possible. Nodes \
                that are left over become spares. The cluster gets a spec with this number of \
                replicas; see 'emberctl spec'. If no endpoints are configured, the request goes to \
                the first node, at its Redis port + 1000.

                  emberctl cluster create 10.0.0.{1..6}:6379
                """)

        @Argument(help: ArgumentHelp("The Redis address of each node.", valueName: "address"))
        var addresses: [NodeAddressArgument]

        @Option(
            help: ArgumentHelp(
                "Replicas per primary; by default 2, or as many as the nodes allow.",
                valueName: "count"))
        var replicasPerShard: Int?

        @Option(help: KeyspaceArgument.help)
        var keyspace = KeyspaceArgument.slots

        @Option(help: DurabilityArgument.help)
        var durability: DurabilityArgument?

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
                write_spec: noSpec ? false : nil, keyspace: keyspace.member,
                durability: durability?.rawValue)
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
                let mode: [StyledText] = durability.map { ["Durability: \($0.rawValue)"] } ?? []
                guard keyspace == .slots else {
                    return Self.roles(of: plan, in: topology).lines + mode
                }
                return Self.shards(of: plan, in: topology).lines + spares(of: plan) + mode
            }
            try creation.start(with: client, change, follow, output: options.output)
        }

        /// The line that counts the nodes which are left over, if there are any.
        private func spares(of plan: DryRunDocument) -> [StyledText] {
            let placed = plan.steps.count { ["assign_slots", "replicate"].contains($0.action) }
            guard placed > 0, placed < addresses.count else { return [] }
            return ["Spares: \(Format.count(addresses.count - placed, "node"))"]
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

/// The value of `--durability`.
enum DurabilityArgument: String, CaseIterable, ExpressibleByArgument {
    case sync, async

    static var help: ArgumentHelp {
        """
        'sync' loses no acknowledged write. 'async' is faster and suits a cache, but a failure can \
        undo recent writes. By default the nodes' --durability, which is normally 'sync'.
        """
    }
}
