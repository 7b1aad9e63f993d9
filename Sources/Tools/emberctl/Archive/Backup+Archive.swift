// `emberctl backup list`, `show`, `delete` and `schedule`: the backups in the cluster's archive.

import APIDocuments
import ArgumentParser
import EmberCluster

extension Backup {
    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Lists the backups in the archive, newest first.")

        @OptionGroup var source: SourceCluster
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let backups = try source.backups(with: options.client())
            var table = Table(
                ["ID", "AGE", "KEYS", "SIZE", "VERIFIED", "ORIGIN"],
                rightAligned: ["AGE", "KEYS", "SIZE"])
            for backup in backups {
                table.add(plain: [
                    Format.operationID(backup.id), Format.duration(.milliseconds(backup.age_ms)),
                    Format.count(backup.key_count), Format.bytes(backup.byte_count),
                    backup.is_damaged
                        ? "damaged"
                        : backup.verified_at.map { "\(Format.duration(from: $0)) ago" } ?? "-",
                    Format.cut(backup.shownOrigin, to: 24),
                ])
            }
            try options.output.print(backups) {
                backups.isEmpty ? ["The archive has no backups."] : table.lines
            }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Shows a backup of the archive.")

        @Argument(help: "The backup ID, or a unique prefix or suffix of it.") var id: String
        @OptionGroup var source: SourceCluster
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let backup = try source.backup(named: id, with: options.client())
            let age = Format.duration(.milliseconds(backup.age_ms))
            let end = backup.ended_at.map {
                "\($0) after \(Format.duration(from: backup.started_at, to: $0))"
            }
            try options.output.print(backup) {
                Table.fields([
                    ("Id", "\(backup.id)"), ("Cluster", "\(backup.cluster_id)"),
                    ("Origin", "\(backup.shownOrigin)"),
                    ("Started", "\(backup.started_at), \(age) ago"),
                    ("Ended", "\(end ?? "-")"),
                    ("Keys", "\(Format.count(backup.key_count))"),
                    ("Size", "\(Format.bytes(backup.byte_count))"),
                    (
                        "Verified",
                        "\(backup.is_damaged ? "no, it is damaged" : backup.verified_at ?? "never")"
                    ),
                    ("Base", backup.is_base ? "yes, used for point-in-time restores" : "no"),
                    ("Folder", "\(backup.path ?? "-")"),
                ])
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Deletes a backup from the archive.",
            discussion:
                "The deletion is refused if point-in-time restore still depends on the backup.")

        @Argument(help: "The backup ID, or a unique prefix or suffix of it.") var id: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let backup = try client.backup(named: id)
            let name = "the backup \(Format.operationID(backup.id))"
            try Change(
                inArchive: APIRequest("DELETE", "/v1/backups/\(backup.id)"),
                "delete \(name) of \(backup.started_at)"
            )
            .remove(
                ["id": backup.id], saying: "Deleted \(name).", with: client, change,
                output: options.output)
        }
    }
}

struct ScheduleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule", abstract: "(beta) Manages scheduled backups.",
        subcommands: [List.self, Set.self, Delete.self], defaultSubcommand: List.self)

    static let path = "/v1/backup_schedules"

    static func path(of name: String) -> String { "\(path)/\(APIRequest.escape(name))" }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "(beta) Lists the schedules.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let schedules = try options.client().list(
                ScheduleCommand.path, \BackupScheduleListDocument.backup_schedules)
            var table = Table(["NAME", "CRON", "KEEP", "KEEP FOR", "NEXT"], rightAligned: ["KEEP"])
            for schedule in schedules {
                table.add(plain: [
                    schedule.name, schedule.cron, Format.count(schedule.keep_count),
                    schedule.keep_ms > 0
                        ? DurationText.string(.milliseconds(schedule.keep_ms)) : "-",
                    schedule.next_at ?? "-",
                ])
            }
            try options.output.print(schedules) {
                schedules.isEmpty ? ["There are no schedules."] : table.lines
            }
        }
    }

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "(beta) Creates or replaces a backup schedule.")

        @Argument(help: "The name, made of letters, digits, '.', '-' and '_'.") var name: String

        @Argument(
            help:
                "A cron expression in UTC, such as '0 3 * * *' or @daily. Quote it for the shell.")
        var cron: String

        @Option(
            help: ArgumentHelp(
                "The number of most recent backups to keep.", valueName: "count"))
        var keep = 7

        @Option(
            help: ArgumentHelp(
                "Also keeps backups younger than this duration, such as 30d.",
                valueName: "duration"))
        var keepFor: TimeSpan?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let body = BackupScheduleRequestDocument(
                cron: cron, keep_count: keep,
                keep_ms: keepFor.map { Int64($0.duration.milliseconds) })
            let older = keepFor.map {
                ", and all backups from the last \(DurationText.string($0.duration))"
            }
            var put = Change(
                inArchive: try APIRequest("PUT", ScheduleCommand.path(of: name), json: body),
                """
                create backups on the schedule '\(cron)' (UTC); keep the newest \
                \(keep)\(older ?? "")
                """)
            put.whenEmpty = "Nothing to do: the schedule \(name) is unchanged."
            let reply = try put.apply(with: options.client(), change, output: options.output)
            guard let schedule = try reply?.decode(BackupScheduleDocument.self) else { return }
            try options.output.print(schedule) {
                ["The next backup of \(name) is due at \(schedule.next_at ?? "-")."]
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "(beta) Deletes a schedule. Its backups are kept.")

        @Argument(help: "The schedule's name.") var name: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            try Change(
                inArchive: APIRequest("DELETE", ScheduleCommand.path(of: name)),
                "delete the schedule \(name); its backups are kept"
            )
            .remove(
                ["name": name], saying: "Deleted the schedule \(name).", with: options.client(),
                change, output: options.output)
        }
    }
}

extension BackupDocument {
    var shownOrigin: String {
        origin + (schedule.map { " \($0)" } ?? "") + (is_partial ? ", partial" : "")
    }
}
