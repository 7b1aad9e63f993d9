import APIDocuments
import ArgumentParser
import Glibc

struct ArchiveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "archive", abstract: "(beta) Shows and resets the backup archive.",
        subcommands: [Status.self, Reset.self], defaultSubcommand: Status.self)

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: """
                (beta) Shows the archive's location and state, and the times that can be restored.
                """,
            discussion:
                "Exits with 3 if the archive is unavailable, or was changed externally (diverged).")

        @OptionGroup var source: SourceCluster
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let archive = try client.archive(source.query(with: client))
            try options.output.print(archive) {
                var status = ArchiveStatus(archive: archive, fromCluster: source.fromCluster)
                if [.ok, .degraded].contains(ArchiveStateName(rawValue: archive.state)) {
                    status.backups = try source.backups(with: client)
                    status.points = try source.points(with: client)
                }
                let others = archive.otherClusters
                status.others = SourceCluster.summaries(of: others, client)
                return status.lines(width: Terminal.size(of: STDOUT_FILENO).columns)
            }
            let troubles = [ArchiveStateName.degraded, .unavailable, .diverged].map(\.rawValue)
            if troubles.contains(archive.state) { throw CommandError(.unhealthy) }
        }
    }

    struct Reset: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "reset",
            abstract: """
                (beta) Resumes archiving after it has stopped because the archive was changed \
                externally.
                """,
            discussion:
                "If the nodes no longer have --archive-url set, this turns the archive off.")

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            var reset = Change(
                inArchive: APIRequest("POST", "/v1/archive/reset"),
                try client.archive().location == nil
                    ? "turn the archive off"
                    : "accept the current contents of the archive location, and resume archiving")
            reset.whenEmpty = "Nothing to do: the archive is off."
            guard try reset.apply(with: client, change, output: options.output) != nil else {
                return
            }
            let archive = try client.archive()
            try options.output.print(archive) {
                ["The archive is \(ArchiveStatus.styled(archive.state))."]
            }
        }
    }
}
