import APIDocuments
import ArgumentParser

struct NodeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "Lists, adds, drains, replaces and removes nodes.",
        discussion: "Specify a node by its ID, an ID prefix, or its Redis address.",
        subcommands: [
            List.self, Show.self, Checks.self, Logs.self, Add.self, Replicate.self, Set.self,
            Drain.self, Replace.self, Remove.self, CancelJoin.self,
        ])

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Lists the members.")

        @Option(
            help: "Filters by role: primary, replica or spare.",
            completion: .list(["primary", "replica", "spare"]))
        var role: String?

        @Option(help: "Filters by zone.") var zone: String?

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let filters = ["role": role, "zone": zone].compactMapValues { $0 }
            let client = try options.client()
            let nodes = try client.list("/v1/nodes", \NodeListDocument.nodes, query: filters)
                .sorted { ($0.host, $0.resp_port) < ($1.host, $1.resp_port) }
            let hasDatabases = try client.hasDatabases()
            let title = hasDatabases ? "DATABASES" : "SLOTS"
            var table = Table(
                ["NODE", "ADDRESS", "API", "ROLE", "SHARD", title, "ZONE", "STATE", "RAFT"],
                rightAligned: [title])
            for node in nodes {
                let databases = node.slot_count > 0 ? "all" : "-"
                let texts = [
                    Format.id(node.id), node.shownAddress,
                    node.host.isEmpty ? "-" : Endpoint.authority(node.host, node.http_port),
                    node.role + (node.is_leaving == true ? ",leaving" : ""),
                    Format.id(node.shard_id),
                    hasDatabases ? databases : Format.count(node.slot_count),
                    node.zone.isEmpty ? "-" : node.zone,
                ]
                let raft =
                    node.is_leader ? "leader" : node.raft_role == "none" ? "-" : node.raft_role
                table.add(texts.map { StyledText($0) } + [node.styledHealth, StyledText(raft)])
            }
            try options.output.print(nodes) { table.lines }
        }
    }

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Adds a new node, as a replica or as a shard without slots.",
            discussion: """
                Run 'emberctl rebalance' afterwards to move slots to a new shard. A node must join \
                before it can become a replica, so --replica-of with --no-wait still waits up to \
                two seconds for the join.
                """)

        /// A node that runs joins within a fraction of this.
        private static let joinTimeout = Duration.seconds(2)

        @Argument(help: "The new node's Redis address. Append @PORT for a custom cluster bus port.")
        var address: NodeAddressArgument

        @Option(help: ArgumentHelp("Makes the node a replica of this primary.", valueName: "node"))
        var replicaOf: String?

        @Flag(help: "Lets the new node reuse the address of a member that is permanently down.")
        var takeOverAddress = false

        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let body = NodeAdditionRequestDocument(
                address: address.joinAddress,
                take_over_address: takeOverAddress ? true : nil)
            var join = Change(try APIRequest("POST", "/v1/nodes", json: body))
            let member = takeOverAddress ? nil : try? client.node(named: address.text)
            if let member, member.health != "alive" {
                let id = Format.id(member.id)
                throw CommandError(
                    "\(address.text) is the address of member \(id), which is down",
                    hint: """
                        if a new node now uses that address, add --take-over-address, and then \
                        remove the old member
                        """)
            }
            if takeOverAddress {
                // The plan is empty, because a member is listed at that address.
                join.unplannedSteps = [
                    "add \(address.text) in place of the old member at that address"
                ]
            }
            guard let replicaOf else {
                return try join.start(with: client, change, follow, output: options.output)
            }
            let replication = try Replication(of: replicaOf, client, follow, options.output)
            if let member { return try replication.attach(member, change) }
            try add(by: join, then: replication)
        }

        /// One plan and one question cover both steps.
        private func add(by join: Change, then replication: Replication) throws {
            let client = replication.client
            let primary = replication.primary.address
            var join = join
            if takeOverAddress {
                join.unplannedSteps.append(
                    "make the node a replica of \(primary)")
            }
            join.describe = { plan, topology in
                plan.steps.map { $0.line(in: topology) }
                    + ["make \(address.text) a replica of \(primary)"]
            }
            guard let response = try join.apply(with: client, change, output: options.output)
            else { return }
            let timeout = follow.timeout?.duration ?? (follow.noWait ? Self.joinTimeout : nil)
            let follower = OperationFollower(
                client: client, output: options.output, timeout: timeout)
            do {
                let operation = try follower.follow(response.decode())
                guard operation.state == "succeeded" else { return try follower.report(operation) }
            } catch let error as CommandError where error.status != .failure {
                Terminal.note("After the join:  emberctl node replicate \(address.text) \(primary)")
                throw error
            }
            var request = try replication.request(for: client.node(named: address.text))
            request.headers["X-Reason"] = change.reason
            try replication.finish(client.send(request).decode())
        }
    }

    struct Replicate: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replicate",
            abstract: "Makes a member the replica of a primary, and waits until it is in sync.")

        @Argument(help: "A replica or a spare.") var node: String
        @Argument(help: "The primary, or its shard.") var primary: String

        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            try Replication(of: primary, client, follow, options.output)
                .attach(client.node(named: node), change)
        }
    }

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Changes a node's zone or promotion rule, or marks it as leaving.",
            discussion: """
                If the cluster has a spec, the autopilot moves the role of a leaving node to a \
                spare, and assigns it no new role. 'emberctl wait --converged' returns when the \
                node can be removed.
                """)

        enum Mark: EnumerableFlag {
            case leaving
            case staying

            static func help(for mark: Mark) -> ArgumentHelp? {
                mark == .leaving
                    ? "Tells the autopilot to move all data off the node."
                    : "Undoes --leaving, so that the autopilot can use the node again."
            }
        }

        enum PromotionRule: String, ExpressibleByArgument, CaseIterable {
            case neutral
            case prefer
            case preferNot = "prefer_not"
            case mustNot = "must_not"
        }

        @Argument(help: "The node's ID or address.") var node: String
        @Flag var mark: Mark?

        @Option(
            help: "The node's zone. Use '' to return to the zone in the node's own configuration.")
        var zone: String?

        @Option(
            help: ArgumentHelp(
                "The preference for promoting this node to primary.", valueName: "rule"))
        var promotionRule: PromotionRule?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard mark != nil || zone != nil || promotionRule != nil else {
                throw ValidationError(
                    "Nothing to change. Specify an option such as --leaving or --promotion-rule.")
            }
        }

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let body = NodeChangeDocument(
                zone: zone, promotion_rule: promotionRule?.rawValue,
                is_leaving: mark.map { $0 == .leaving })
            var update = Change(try APIRequest("PATCH", "/v1/nodes/\(member.id)", json: body))
            let name = member.address
            let steps: [StyledText?] = [
                zone.map {
                    """
                    set the zone of \(name) to \($0.isEmpty ? "its configured zone" : $0)
                    """
                },
                promotionRule.map { "set the promotion rule of \(name) to \($0.rawValue)" },
                mark.map { "mark \(name) as \($0)" },
            ]
            update.describe = { _, _ in steps.compactMap { $0 } }
            guard let reply = try update.apply(with: client, change, output: options.output)
            else { return }
            try options.output.print(reply.decode(NodeDocument.self)) {
                ["\(name) is \(mark.map { "\($0)" } ?? "changed")."]
            }
        }
    }

    struct Drain: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "drain",
            abstract: "Moves a node's workload to other nodes, before you stop or remove it.",
            discussion: """
                If the node is a primary, a replica takes over. Without a replica, the node's \
                slots move to other shards.
                """)

        @Argument(help: "The node's ID or address.") var node: String

        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let body = DrainRequestDocument(node_id: member.id)
            var drain = Change(try APIRequest("POST", "/v1/drains", json: body))
            let moves = MovePlan(client: client)
            drain.describe = { plan, topology in
                guard plan.steps.first?.action == "fail_over" else {
                    return moves.lines(of: plan, in: topology)
                }
                return ["hand \(topology.name(ofShard: member.shard_id)) over to a replica"]
            }
            drain.whenEmpty = "Nothing to do: \(member.address) serves no slots."
            // The plan is empty while a drain of this node runs. The request then returns that one.
            if member.slot_count > 0 {
                drain.unplannedSteps = ["wait for the drain that is already running"]
            }
            try drain.start(with: client, change, follow, output: options.output)
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Removes a node that serves no slots from the cluster.")

        @Argument(help: "The node's ID or address.") var node: String

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member: NodeDocument
            do {
                member = try client.node(named: node)
            } catch let error as CommandError where error.status != .unavailable {
                guard let id = try? missingNode(client) else { throw error }
                return try remove(formerMember: id, with: client)
            }
            client.avoid(nodeID: member.id)
            let removal = Change(APIRequest("DELETE", "/v1/nodes/\(member.id)"))
            do {
                guard try removal.apply(with: client, change, output: options.output) != nil
                else { return }
            } catch let error as CommandError where error.code == .notFound {
                // An attempt whose reply was lost has removed it.
            }
            let name = member.host.isEmpty ? Format.id(member.id) : member.address
            try options.output.print(member) {
                [
                    """
                    \(name) is removed. If it is still running, it is now a separate single-node \
                    cluster.
                    """
                ]
            }
        }

        /// The full id, if the argument names one node that the autopilot has removed.
        private func missingNode(_ client: APIClient) throws -> String? {
            let subjects = try client.list(
                "/v1/cluster/findings", \FindingListDocument.findings,
                query: ["code": "node_missing"]
            ).map(\.subject).filter { $0.hasPrefix("node:\(node)") }
            guard node.count >= 4, subjects.count == 1 else { return nil }
            return String(subjects[0].dropFirst("node:".count))
        }

        /// Until then the node can come back, and the cluster reports it as missing.
        private func remove(formerMember id: String, with client: APIClient) throws {
            let removal = Change(APIRequest("DELETE", "/v1/nodes/\(id)"))
            guard try removal.apply(with: client, change, output: options.output) != nil else {
                return
            }
            try options.output.print(["id": id]) { ["\(Format.id(id)) is permanently removed."] }
        }
    }
}
