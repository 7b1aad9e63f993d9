import APIDocuments
import EmberCluster
import HostSystem

/// The text of `emberctl archive status`.
///
///               2026-12-28T03:00:00.000Z                     2026-12-29T12:00:00.000Z
///     window    ======================.....==========================================
///     backups   B                          B
///     points                                                       P
///     flushes                                                                     F
struct ArchiveStatus {
    /// More events would push the timeline off the screen.
    private static let eventLimit = 10
    private static let labelWidth = 10

    var archive: ArchiveDocument
    /// As the operator has named it; nil for the cluster's own archive.
    var fromCluster: String?
    var backups: [BackupDocument] = []
    var points: [RestorePointDocument] = []
    /// A line for each other cluster of the location.
    var others: [String] = []

    static func styled(_ state: String) -> StyledText {
        let styles: [String: Style] = [
            "ok": .green, "degraded": .yellow, "unavailable": .yellow, "diverged": .red,
        ]
        return StyledText(state, styles[state] ?? .plain)
    }

    /// - Parameter width: Of the screen, in columns.
    func lines(width: Int) -> [StyledText] {
        let advice = [archive.message.map { StyledText($0) }].compactMap(\.self)
            .flatMap { $0.wrapped(width: width) }
        guard archive.state != ArchiveStateName.off.rawValue else {
            return ["The archive is off."] + advice
        }
        let rest: [StyledText] =
            others.isEmpty
            ? []
            : ["Other clusters at this archive location (select one with --from-cluster):"]
                + others.map { "  \($0)" }
        let parts = [fields, advice, timeline(width: min(width, 100)), events, undo, rest]
        return Array(parts.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private var fields: [StyledText] {
        let age = archive.last_backup_at.map { ", the last \(Format.duration(from: $0)) ago" }
        var fields: [(name: String, value: StyledText)] = [
            ("Location", "\(archive.location ?? "none on this node")"),
            ("Cluster", "\(Format.id(archive.cluster_id))"), ("State", Self.styled(archive.state)),
            ("Backups", "\(Format.count(archive.backup_count))\(age ?? "")"),
            ("Size", "\(Format.bytes(archive.byte_count))"),
        ]
        let spans = archive.windows.map { ("Window", $0) } + archive.gaps.map { ("Gap", $0) }
        for (name, span) in spans.sorted(by: { $0.1.start_at < $1.1.start_at })
            .suffix(Self.eventLimit)
        {
            let length = Format.duration(from: span.start_at, to: span.end_at)
            fields.append((name, "\(span.start_at) to \(span.end_at) (\(length))"))
        }
        if spans.isEmpty {
            let cause = archive.is_continuous ? "" : "; continuous_archive is off"
            fields.append(("Window", "none\(cause)"))
        }
        return Table.fields(fields)
    }

    /// It begins with the first window, so that an old backup does not squeeze the windows.
    private func timeline(width: Int) -> [StyledText] {
        let marks: [(label: String, sign: Character, style: Style, times: [String])] = [
            ("backups", "B", .cyan, backups.map(\.started_at)),
            ("points", "P", .cyan, points.map(\.at)),
            ("flushes", "F", .red, archive.flushes.map(\.occurred_at)),
        ]
        let times = marks.flatMap(\.times) + archive.windows.map(\.end_at)
        guard let first = archive.windows.first?.start_at ?? times.min(), let last = times.max(),
            first < last
        else { return [] }
        let count = max(width - Self.labelWidth - 1, first.count + last.count + 1)
        let start = Self.time(first)
        let length = max(Self.time(last) - Self.time(first), 1)
        func column(_ text: String) -> Int {
            let share = Double(Self.time(text) - start) / Double(length)
            return min(Int(max(share, 0) * Double(count)), count - 1)
        }
        func row(_ label: String, _ style: Style, _ spans: [(Character, String, String)])
            -> [StyledText]
        {
            var cells: [Character] = []
            for (sign, from, to) in spans {
                cells += repeatElement(" ", count: max(column(to) + 1 - cells.count, 0))
                for index in min(column(from), column(to))...column(to) { cells[index] = sign }
            }
            let gap = String(repeating: " ", count: Self.labelWidth - label.count)
            return cells.isEmpty ? [] : ["\(label, .dim)\(gap)\(String(cells), style)"]
        }
        // A gap shows however short it is.
        let spans: [(Character, String, String)] =
            archive.windows.map { ("=", $0.start_at, $0.end_at) }
            + archive.gaps.map { (".", $0.start_at, $0.end_at) }
        let head =
            Format.padded(first, to: Self.labelWidth + first.count)
            + Format.padded(last, to: count - first.count)
        return [StyledText(head)] + row("window", .green, spans)
            + marks.flatMap { mark in
                row(mark.label, mark.style, mark.times.map { (mark.sign, $0, $0) })
            }
    }

    private var events: [StyledText] {
        var all = backups.map {
            [$0.started_at, "backup", "\(Format.operationID($0.id)) (\($0.shownOrigin))"]
        }
        all += points.map { [$0.at, "point", $0.name] }
        all += archive.flushes.map {
            [
                $0.occurred_at, "flush",
                "of shard \(Format.id($0.shard_id))" + ($0.is_undone ? ", undone" : ""),
            ]
        }
        var table = Table(["TIME", "EVENT", ""])
        for event in all.sorted(by: { $0[0] > $1[0] }).prefix(Self.eventLimit) {
            table.add(plain: [event[0], event[1], Format.cut(event[2], to: 44)])
        }
        let hidden = all.count - Self.eventLimit
        return all.isEmpty ? [] : table.lines + (hidden > 0 ? ["and \(hidden) older entries"] : [])
    }

    /// The latest flushes that one restore undoes: at most one of each shard, soon after the first.
    private var lastRound: [FlushDocument] {
        archive.flushes.reduce(into: []) { round, flush in
            let delay = Self.time(flush.occurred_at) - Self.time((round.first ?? flush).occurred_at)
            let isRepeat = round.contains { $0.shard_id == flush.shard_id }
            if isRepeat || delay > FlushRound.spread { round = [] }
            round.append(flush)
        }
    }

    private var undo: [StyledText] {
        let round = lastRound
        // One is enough, because the flush of a shard without keys is never marked as undone.
        guard let first = round.first, !round.contains(where: \.is_undone) else { return [] }
        let source = fromCluster.map { " --from-cluster \($0)" } ?? ""
        return [
            "To restore the keys deleted by the last flush without overwriting newer keys:",
            "  emberctl restore --at \(first.occurred_at) --on-conflict keep\(source)",
        ]
    }

    private static func time(_ text: String) -> Int64 { RFC3339.milliseconds(text) ?? 0 }
}

extension ArchiveSummaryDocument {
    /// For `emberctl status`.
    var line: StyledText {
        let backup = last_backup_at.map { "last backup \(Format.duration(from: $0)) ago" }
        var window = "no restorable window"
        if let window_start_at, let window_end_at {
            window =
                "restorable from \(Format.duration(from: window_start_at)) to "
                + "\(Format.duration(from: window_end_at)) ago"
        }
        return "Archive: \(ArchiveStatus.styled(state)), \(backup ?? "no backup"), \(window)."
    }
}
