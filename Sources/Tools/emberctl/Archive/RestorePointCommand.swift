import APIDocuments
import ArgumentParser

struct RestorePointCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore-point",
        abstract: "(beta) Manages named points in time that can be restored exactly.",
        subcommands: [List.self, Create.self, Delete.self], defaultSubcommand: List.self)

    static let path = "/v1/restore_points"

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "(beta) Lists the restore points, newest first.")

        @OptionGroup var source: SourceCluster
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let points = try source.points(with: options.client())
            var table = Table(["NAME", "TIME", "AGE", "BY"], rightAligned: ["AGE"])
            for point in points {
                table.add(plain: [
                    point.name, point.at, Format.duration(from: point.at), point.created_by,
                ])
            }
            try options.output.print(points) {
                points.isEmpty ? ["There are no restore points."] : table.lines
            }
        }
    }

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "(beta) Creates a restore point for the whole cluster.",
            discussion:
                "Writes pause briefly. The command returns once the restore point is archived.")

        @Argument(help: "The name, made of letters, digits, '.', '-' and '_'.") var name: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let body = RestorePointRequestDocument(name: name)
            let reply = try Change(
                inArchive: APIRequest("POST", RestorePointCommand.path, json: body),
                "create the restore point \(name)"
            )
            .apply(with: options.client(), change, output: options.output)
            guard let point = try reply?.decode(RestorePointDocument.self) else { return }
            try options.output.print(point) {
                ["The restore point \(name) was created at \(point.at)."]
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "(beta) Deletes a restore point.")

        @Argument(help: "The restore point's name.") var name: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let path = "\(RestorePointCommand.path)/\(APIRequest.escape(name))"
            try Change(inArchive: APIRequest("DELETE", path), "delete the restore point \(name)")
                .remove(
                    ["name": name], saying: "Deleted the restore point \(name).",
                    with: options.client(), change, output: options.output)
        }
    }
}
