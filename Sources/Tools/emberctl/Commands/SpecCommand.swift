import APIDocuments
import ArgumentParser

struct SpecCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "spec",
        abstract: "Shows and changes the spec, the desired layout of the cluster.",
        discussion:
            "With a spec, the cluster replaces dead nodes, grows and shrinks automatically.",
        subcommands: [Show.self, Set.self, Delete.self, Plan.self, Apply.self],
        defaultSubcommand: Show.self)

    static let path = "/v1/cluster/spec"
    static let planPath = "/v1/cluster/plan"

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Shows the spec.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            guard let spec = try options.client().spec()?.document else {
                throw CommandError.noSpec
            }
            try options.output.print(spec) {
                Table.fields(spec.fields.map { ($0.name, StyledText($0.value ?? "-")) })
            }
        }
    }

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Creates the spec, or changes some of its fields.",
            discussion:
                "Omitted fields are left unchanged. A new spec requires --replicas-per-shard.")

        @OptionGroup var fields: SpecOptions
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            if fields.replicasPerShard == nil, try client.spec() == nil {
                throw CommandError(
                    "--replicas-per-shard is required because the cluster has no spec yet",
                    status: .usage)
            }
            var update = Change(try APIRequest("PATCH", SpecCommand.path, json: fields.document))
            update.describe = { plan, _ in plan.specChanges }
            guard let reply = try update.apply(with: client, change, output: options.output)
            else { return }
            try options.output.print(reply.decode(SpecDocument.self)) {
                ["The spec is set. 'emberctl spec plan' shows what is left to do."]
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Deletes the spec. The autopilot stops, and the current layout is kept.")

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            guard let spec = try client.spec()?.document else { throw CommandError.noSpec }
            var removal = Change(APIRequest("DELETE", SpecCommand.path))
            removal.describe = { _, _ in ["delete the spec; dead nodes will no longer be replaced"]
            }
            do {
                guard try removal.apply(with: client, change, output: options.output) != nil
                else { return }
            } catch let error as CommandError where error.code == .notFound {
                // An attempt whose reply was lost has removed it.
            }
            try options.output.print(spec) { ["The spec is deleted."] }
        }
    }

    struct Plan: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "plan",
            abstract: "Shows what differs from the spec, the next steps, and their blockers.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let plan = try client.specPlan()
            try options.output.print(plan) {
                let topology = try client.topology()
                return plan.lines(node: topology.name(ofNode:), shard: topology.name(ofShard:))
            }
        }
    }

    struct Apply: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "apply",
            abstract:
                "Runs the steps that the autopilot proposes, until the cluster matches its spec.")

        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let plan = try client.specPlan()
            var operation = Change(APIRequest("POST", SpecCommand.planPath))
            operation.whenEmpty = "Nothing to do: the cluster is converged."
            // The operation waits for what passes by itself, and fails with any other blocker.
            if !plan.differences.isEmpty {
                operation.unplannedSteps = ["run the autopilot's steps until the spec is met"]
            }
            try operation.start(with: client, change, follow, output: options.output)
        }
    }
}

extension APIClient {
    /// The spec and its `ETag`; nil if the cluster has none.
    func spec() throws -> (document: SpecDocument, tag: String?)? {
        do {
            let reply = try send(APIRequest("GET", SpecCommand.path))
            return (try reply.decode(), reply.headers["etag"])
        } catch let error as CommandError where error.code == .notFound {
            return nil
        }
    }

    func specPlan(
        _ request: APIRequest = APIRequest("GET", SpecCommand.planPath)
    ) throws -> SpecPlanDocument {
        do {
            return try send(request).decode()
        } catch let error as CommandError where error.code == .notFound {
            throw CommandError.noSpec
        }
    }
}

extension CommandError {
    static var noSpec: CommandError {
        CommandError(
            "the cluster has no spec",
            hint: "create a spec with 'emberctl spec set --replicas-per-shard COUNT'")
    }
}
