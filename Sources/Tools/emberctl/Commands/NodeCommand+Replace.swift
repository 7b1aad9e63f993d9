import APIDocuments
import ArgumentParser

extension NodeCommand {
    struct Replace: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replace",
            abstract:
                "(beta) Replaces a member with a new node or a spare.",
            discussion: """
                The old member may be down. It is removed once its replacement is in sync; a \
                primary hands over first. The replacement may reuse the address of a member that \
                is down.
                """)

        @Argument(help: "The ID or address of the member to replace.") var node: String

        @Argument(
            help:
                "The Redis address of the replacement. Append @PORT for a custom cluster bus port.")
        var address: NodeAddressArgument

        @OptionGroup var steps: ProcedureOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let old = try client.node(named: node)
            let topology = try client.topology()
            let shard = try client.shard(named: old.id).shard
            let successor = topology.nodes.first { $0.address == address.text && $0.id != old.id }
            try check(old, of: shard, successor, in: topology)
            let isAutomatic = try client.spec()?.document.shapesByItself ?? false
            let isAlive = old.health == "alive"

            var lines: [StyledText] = []
            var join: APIRequest?
            if successor == nil {
                let body = NodeAdditionRequestDocument(
                    address: address.joinAddress,
                    take_over_address: old.address == address.text ? true : nil)
                join = try APIRequest("POST", "/v1/nodes", json: body)
                lines.append("add \(address.text) to the cluster")
            }
            // The spec refuses a replica too many, but does not count one that is leaving.
            let marksOld = isAutomatic && isAlive && !shard.isSpare
            if marksOld { lines.append("mark \(old.address) as leaving") }
            let attaches = !shard.isSpare && successor?.shard_id != shard.id
            if attaches {
                lines.append(
                    "make \(address.text) a replica of \(topology.name(ofShard: shard.id))")
            }
            var procedure = Procedure(client, steps, output: options.output)
            procedure.add(lines) { [join] procedure in
                func prepare() throws {
                    if let join { try procedure.complete(join) }
                    if marksOld { try procedure.markAsLeaving(old) }
                    if attaches { try attach(to: shard, by: procedure) }
                }
                // The autopilot would take the new spare for another shard, or another spare.
                try isAutomatic ? procedure.withAutopilotPaused(prepare) : prepare()
            }
            if !shard.isSpare { addTakeover(from: old, of: shard, marksOld, to: &procedure) }
            procedure.addRemoval(of: [old])
            try procedure.run(saying: "\(address.text) has replaced \(Format.id(old.id)).")
        }

        private func check(
            _ old: NodeDocument, of shard: ShardDocument, _ successor: TopologyNodeDocument?,
            in topology: TopologyDocument
        ) throws {
            if old.health == "alive", old.address == address.text {
                throw CommandError(
                    "\(old.address) cannot replace itself",
                    hint: """
                        to replace an earlier member that had this address, specify that member's ID
                        """,
                    status: .usage)
            }
            if old.health != "alive", old.role == "primary" {
                throw CommandError(
                    "\(old.shownAddress) is a primary and is down, so its data cannot be copied",
                    hint: "fail over the shard first; see 'emberctl findings'")
            }
            guard let successor, successor.shard_id != shard.id,
                topology.shard(withID: successor.shard_id)?.isSpare == false
            else { return }
            throw CommandError(
                "\(address.text) already belongs to shard \(Format.id(successor.shard_id))",
                hint: "specify a new node or a spare as the replacement")
        }

        private func attach(to shard: ShardDocument, by procedure: Procedure) throws {
            let primary = try procedure.client.shard(named: shard.id).shard.primary_id
            let path = "/v1/nodes/\(try successor(procedure.client).id)/replication"
            try procedure.send(
                APIRequest("PUT", path, json: ReplicationRequestDocument(primary_id: primary)))
        }

        private func successor(_ client: APIClient) throws -> NodeDocument {
            try client.get(
                "/v1/nodes/\(APIRequest.escape(address.text))",
                query: ["consistency": "linearizable"])
        }

        private func addTakeover(
            from old: NodeDocument, of shard: ShardDocument, _ isLeaving: Bool,
            to procedure: inout Procedure
        ) {
            procedure.add(["wait until \(address.text) is in sync"]) {
                try Replication.waitUntilInSync(
                    successor($0.client), in: shard.id, $0.client, timeout: steps.timeout?.duration)
            }
            guard !isLeaving else {
                return procedure.add(["wait for the autopilot to drain \(old.address)"]) {
                    try $0.waitForRelease(of: [old])
                }
            }
            guard old.role == "primary" else { return }
            procedure.add(["hand the shard over to \(address.text)"]) {
                let body = FailoverRequestDocument(
                    shard_id: shard.id, mode: FailoverCommand.Mode.graceful.rawValue,
                    target_node_id: try successor($0.client).id, expected_primary_id: old.id)
                try $0.complete(APIRequest("POST", "/v1/failovers", json: body))
            }
        }
    }
}
