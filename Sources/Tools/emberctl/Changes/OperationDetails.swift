// An operation for people: one line in a list, or all that is known of it.

import APIDocuments

extension OperationDocument {
    var styledState: StyledText {
        if isPaused { return StyledText("paused", .yellow) }
        let styles: [String: Style] = ["running": .cyan, "succeeded": .green, "failed": .red]
        return StyledText(state, styles[state] ?? .plain)
    }

    func detail(in topology: TopologyDocument) -> String {
        let state = isRunning ? progress.summary : error?.detail ?? result(in: topology)
        let text = state ?? topology.name(ofSubject: subject)
        return request?.key_operation?.pattern.map { "'\($0)': \(text)" } ?? text
    }

    /// Its kind. The keys of a restore come by an import of uploaded files.
    var title: String { request?.import?.upload == nil ? kind : "import (restore)" }

    /// What it has done, as a clause. Nil if its kind says it all.
    func result(in topology: TopologyDocument?) -> String? {
        if let migration {
            return "moved \(Format.count(migration.slots_moved, "slot")) "
                + "with \(Format.count(migration.keys_moved, "key"))"
        }
        if let keyImport = self.import {
            return "copied \(Format.count(keyImport.keys_copied, "key"))"
        }
        if let key_operation { return key_operation.result(of: request?.key_operation) }
        guard let failover, let primary = failover.primary_id else { return nil }
        return
            "\(topology?.name(ofNode: primary) ?? Format.id(primary)) took over; \(failover.loss)"
    }

    func lines(in topology: TopologyDocument) -> [StyledText] {
        var fields: [(name: String, value: StyledText)] = [
            ("Id", "\(id)"), ("Kind", "\(title)"), ("State", styledState),
            ("Subject", "\(topology.name(ofSubject: subject))"),
            ("Started", "\(created_at) by \(created_by)"),
        ]
        if let ended_at {
            let time = Format.duration(from: created_at, to: ended_at)
            fields.append(("Ended", "\(ended_at) after \(time)"))
        }
        if isRunning {
            fields.append(("Progress", "\(progress.summary)"))
        } else if let result = result(in: topology) {
            fields.append(("Result", "\(result)"))
        }
        if let error { fields.append(("Error", StyledText(error.detail.inOurTerms, .red))) }
        for blocker in blockers { fields.append(("Blocked", "\(blocker.message.inOurTerms)")) }
        for thing in self.import?.left_out ?? [] { fields.append(("Left out", "\(thing)")) }
        if let migration { fields.append(("Options", "\(migration.options.summary)")) }
        if let order = request?.key_operation { fields.append(("Order", "\(order.summary)")) }
        if let failover { fields += failover.fields(in: topology) }
        let table =
            failover?.table(in: topology) ?? (isRunning ? migration?.table(in: topology) : nil)
        return Table.fields(fields) + (table.map { [""] + $0.lines } ?? [])
    }
}

extension MigrationOptionsDocument {
    var summary: String {
        let rate = bytes_per_second.map {
            $0 == 0 ? "no limit of its rate" : "at most \(Format.bytes($0))/s"
        }
        return [rate, priority.map { "priority \($0)" }, cutover.map { "\($0) cut-over" }]
            .compactMap { $0 }.joined(separator: ", ")
    }
}

extension MigrationDocument {
    fileprivate func table(in topology: TopologyDocument) -> Table {
        var table = Table(
            ["FROM", "TO", "REMAINING", "STATE", "COPIED", "LEFT"],
            rightAligned: ["COPIED", "LEFT"])
        func name(_ shard: String) -> String {
            topology.name(ofNode: topology.shard(withID: shard)?.primary_id ?? shard)
        }
        for move in moves {
            let state = move.remaining_slots.isEmpty ? "done" : move.progress?.state ?? "-"
            let cells = [
                name(move.source_shard_id), name(move.target_shard_id),
                Format.slots(move.remaining_slots), Format.words(state),
                move.progress.map { Format.bytes($0.bytes_copied) } ?? "-",
                move.progress.map { Format.bytes($0.bytes_left) } ?? "-",
            ]
            table.add(cells.map { StyledText($0) })
        }
        return table
    }
}

extension FailoverDocument {
    fileprivate var loss: String {
        let amount = Format.bytes(lost_bytes)
        return switch LossAccuracy(rawValue: lost_bytes_accuracy) {
        case .exact?: lost_bytes == 0 ? "no write was lost" : "\(amount) of writes were lost"
        case .estimate?: "about \(amount) of writes were lost"
        default: lost_bytes == 0 ? "no loss is known" : "at least \(amount) of writes were lost"
        }
    }

    fileprivate func fields(in topology: TopologyDocument) -> [(name: String, value: StyledText)] {
        let steps = [
            ("detection", detection_ms), ("fencing", fencing_ms), ("choice", collecting_ms),
        ]
        .compactMap { (name: String, time: UInt64?) in
            time.map { "\(name) \(Format.duration(.milliseconds($0)))" }
        }
        var fields: [(name: String, value: StyledText)] = [
            ("Replaced", "\(topology.name(ofNode: former_primary_id))"),
            ("Cause", "\(Format.words(cause)), \(cause == "requested" ? mode : "automatic")"),
            ("Steps", "\(steps.joined(separator: ", "))"),
        ]
        if let skip_reason { fields.append(("Skipped", "\(Format.words(skip_reason))")) }
        return fields
    }

    fileprivate func table(in topology: TopologyDocument) -> Table {
        var table = Table(["CANDIDATE", "VERDICT", "OFFSET"], rightAligned: ["OFFSET"])
        for candidate in candidates {
            table.add([
                StyledText(topology.name(ofNode: candidate.node_id)),
                StyledText(Format.words(candidate.verdict)),
                StyledText(candidate.offset.map { Format.count($0) } ?? "-"),
            ])
        }
        return table
    }
}
