import APIDocuments
import ArgumentParser

struct RaftCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft", abstract: "(beta) Shows and manages the Raft voters and leader.",
        subcommands: [Status.self, Transfer.self, Voting.self], defaultSubcommand: Status.self)

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: """
                (beta) Shows the Raft members and their state, as reported by the leader if there \
                is one.
                """)

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let topology = try client.topology()
            var request = APIRequest("GET", "/v1/raft")
            request.isRetried = false
            request.query["node_id"] = topology.leader_id
            let hasty = client.pinned(to: client.endpoint, retryTimeout: .zero)
            let reads = OptionalReads()
            let fetched = reads.fetch("the leader's Raft status") {
                try hasty.send(request).decode(RaftDocument.self)
            }
            let raft = try fetched ?? client.get("/v1/raft", as: RaftDocument.self)
            reads.report()
            if raft.role != "leader" {
                Terminal.note("This status is not from the Raft leader, and may be out of date.")
            }
            var table = Table(
                ["NODE", "ADDRESS", "ROLE", "VOTING", "ZONE", "BEHIND"], rightAligned: ["BEHIND"])
            for member in raft.members {
                table.add(plain: [
                    member.node_id.map(Format.id) ?? "-",
                    member.node_id.map(topology.name(ofNode:)) ?? "-",
                    member.is_leader ? "leader" : member.role, member.voting ?? "-",
                    member.zone.flatMap { $0.isEmpty ? nil : $0 } ?? "-",
                    member.lag_entries.map { Format.count($0) } ?? "-",
                ])
            }
            let voters = "Voters: \(raft.voter_status.voter_count)"
            try options.output.print(raft) {
                ["Term \(raft.term). \(voters), of which \(raft.failure_tolerance) may fail.", ""]
                    + table.lines
            }
        }
    }

    struct Transfer: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "transfer",
            abstract: "(beta) Makes another voter the leader.")

        @Option(
            help: ArgumentHelp(
                "The voter to make the leader; by default the current leader chooses one.",
                valueName: "node"))
        var to: String?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let target = try to.map(client.node(named:))
            let body = LeaderTransferRequestDocument(target_node_id: target?.id)
            var transfer = Change(
                try APIRequest("POST", "/v1/raft/transfer_leadership", json: body))
            transfer.describe = { _, _ in ["make \(target?.address ?? "another voter") the leader"]
            }
            guard let reply = try transfer.apply(with: client, change, output: options.output)
            else { return }
            let leader: LeaderDocument = try reply.decode()
            try options.output.print(leader) {
                ["\(try client.topology().name(ofNode: leader.leader_id)) is the leader."]
            }
        }
    }

    struct Voting: ParsableCommand {
        enum Preference: String, ExpressibleByArgument, CaseIterable {
            case auto
            case prefer
            case never
        }

        static let configuration = CommandConfiguration(
            commandName: "voting",
            abstract: "(beta) Sets whether a node should be a Raft voter.",
            discussion: """
                The Raft leader applies the preference in the background. A node remains a voter \
                for as long as the cluster needs its vote.
                """)

        @Argument(help: "The node's ID or address.") var node: String
        @Argument(
            help: "Whether the node should be a Raft voter. With auto, the Raft leader decides.")
        var preference: Preference

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let body = VotingRequestDocument(voting: preference.rawValue)
            var update = Change(try APIRequest("PUT", "/v1/nodes/\(member.id)/voting", json: body))
            update.describe = { _, _ in ["set voting of \(member.address) to \(preference)"] }
            guard let reply = try update.apply(with: client, change, output: options.output)
            else { return }
            try options.output.print(reply.decode(NodeDocument.self)) {
                ["The voting preference is set. 'emberctl raft status' shows the voters."]
            }
        }
    }
}
