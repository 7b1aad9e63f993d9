import APIDocuments
import ArgumentParser
import EmberCluster
import HostSystem
import JSONCoding
import KeyArchive

/// The options of a restore from the archive, which the nodes carry out.
struct ArchiveRestore: ParsableArguments {
    /// A moment on the command line.
    enum Moment: Hashable {
        case latest
        case latestPerShard
        /// In Unix milliseconds.
        case time(Int64)

        /// - Parameter now: In Unix milliseconds.
        init(_ text: String, now: Int64) throws {
            let words = text.split(whereSeparator: \.isWhitespace)
            if text == "latest" {
                self = .latest
            } else if text == "latest-per-shard" {
                self = .latestPerShard
            } else if words.last?.lowercased() == "ago" {
                let age = try DurationText.duration(words.dropLast().joined(separator: " "))
                guard age.wholeMilliseconds < now else { throw ValueError("that is before 1970") }
                self = .time(now - age.wholeMilliseconds)
            } else {
                do { self = .time(try TimeText.milliseconds(text)) } catch {
                    throw ValueError("expected a time, 'DURATION ago' or latest; \(error)")
                }
            }
        }

        var text: String {
            switch self {
            case .latest: "latest"
            case .latestPerShard: "latest-per-shard"
            case .time(let time): RFC3339.string(milliseconds: time)
            }
        }
    }

    @Option(help: ArgumentHelp("The ID of the archived backup to restore.", valueName: "id"))
    var backup: String?

    @Option(
        help: ArgumentHelp(
            """
            The point in time to restore: 2026-10-02T09:14:05Z, '10m ago' or latest. \
            latest-per-shard restores each shard up to its own last archived write.
            """, valueName: "time"),
        transform: { try Moment($0, now: NodeClock.wallMilliseconds()) })
    var at: Moment?

    @Option(help: ArgumentHelp("The name of the restore point to restore.", valueName: "name"))
    var point: String?

    @OptionGroup var source: SourceCluster

    @OptionGroup var follow: FollowOptions

    /// How many of `--backup`, `--at` and `--point` are given.
    var momentCount: Int { [backup, at?.text, point].count { $0 != nil } }

    /// Whether one of the other options is given.
    var hasDetails: Bool {
        source.fromCluster != nil || follow.noWait || follow.timeout != nil
    }

    /// Shows the keys that would change, asks, and follows the operation.
    func run(
        _ policy: RestorePolicy, _ change: ChangeOptions, _ options: GlobalOptions
    ) throws {
        let client = try options.client()
        var request = RestoreRequestDocument(
            backup_id: try backup.map { try source.backup(named: $0, with: client).id },
            at: at?.text, point: point, cluster_id: try source.id(with: client))
        request.add(policy)
        try request.start(from: source, with: client, change, follow, output: options.output)
    }
}

extension RestoreRequestDocument {
    /// Shows the plan, asks, and follows the operation.
    func start(
        from source: SourceCluster, with client: APIClient, _ change: ChangeOptions,
        _ follow: FollowOptions, output: OutputFormat
    ) throws {
        let body = self
        var restore = Change(inArchive: try APIRequest("POST", "/v1/restores", json: body), "")
        restore.describe = { plan, topology in
            RestorePlan.closingLines(of: plan, in: topology) + body.lines(of: plan)
        }
        if recover_cluster == true { restore.unplannedSteps = ["show the result of the recovery"] }
        restore.amend = { $0.suggestSkipping() }
        // While the question is open, `latest` goes on, and the cluster may get or lose keys.
        restore.bind = { request, plan in
            guard let preview = plan.restore else { return }
            let taken = preview.with ?? []
            var confirmed = body
            if recover_cluster == true {
                // A recovery keeps `latest`, because the users of an earlier time are disabled.
                confirmed.cluster_id = preview.source_cluster_id
            } else if at == "latest" {
                confirmed.at = preview.at
            }
            confirmed.with = taken
            confirmed.skip = RestoredPart.allCases.map(\.rawValue).filter { !taken.contains($0) }
            try request.setBody(confirmed)
        }
        do {
            try restore.start(with: client, change, follow, output: output)
        } catch let error as CommandError {
            let pointers = error.problem?.errors?.compactMap(\.pointer) ?? []
            guard pointers.contains(where: ["/at", "/point", "/cluster_id"].contains) else {
                throw error
            }
            throw source.namingOthers(error, with: client)
        }
    }
}

extension DryRunDocument {
    /// Names the option that avoids a blocker, if restored users or settings are its cause.
    fileprivate mutating func suggestSkipping() {
        let changesSettings = steps.contains {
            $0.action == DryRunStepDocument.Action.configure.rawValue
        }
        for index in blockers.indices {
            let code = BlockerCode(rawValue: blockers[index].code)
            if code == .noClusterSecret || code == .locksOut {
                blockers[index].override = "skip_users"
            } else if code == .stopsWrites, changesSettings {
                blockers[index].override = "skip_settings"
            }
        }
    }
}

extension RestoreRequestDocument {
    mutating func add(_ policy: RestorePolicy) {
        pattern = policy.pattern.map { String(decoding: $0, as: UTF8.self) }
        if let names = policy.keys?.names {
            keys = names.map { Base64.string($0) }
            keys_encoding = SlotKeyDocument.Encoding.base64.rawValue
        }
        if policy.slots != .all { slots = policy.slots.ranges.map { SlotRangeInput($0) } }
        database = policy.database?.index
        on_conflict = "\(policy.onConflict)"
        if policy.revivesCredentials { revive_credentials = true }
        if policy.allowsEviction { allow_eviction = true }
        close_slots = policy.closesSlots
        with = policy.added.map(\.rawValue).withoutRepeats
        skip = policy.skipped.map(\.rawValue)
    }

    /// The steps of its plan.
    func lines(of plan: DryRunDocument) -> [StyledText] {
        let preview = plan.restore
        let name =
            backup_id.map { "the backup \(Format.operationID($0))" }
            ?? point.map { "the restore point \($0)" }
        let named = self.keys.map { Format.count($0.count, "named key") }
        let keys =
            (pattern.map { "the keys that match '\($0)'" } ?? named ?? "all keys")
            + (database.map { " (database \($0))" } ?? "")
        let time = (preview?.at ?? at).map { " as of \($0)" } ?? ""
        var lines: [StyledText] = ["restore \(keys)\(time)"]
        if let slots {
            lines.append("  of slots \(Format.slots(SlotSet(slots.map(\.range)).documents))")
        }
        let cluster =
            recover_cluster == true ? preview?.source_cluster_id ?? cluster_id : cluster_id
        let origin = [name, cluster.map { "cluster \(Format.id($0))" }].compactMap(\.self)
        if !origin.isEmpty { lines.append("  from \(origin.joined(separator: " of "))") }
        guard let preview else { return lines }
        lines += (preview.shardLines + preview.lines).map { "  \($0)" }
        lines += RestorePlan.replacingLines(of: plan)
        if let parts = preview.with {
            lines.append(
                """
                restore the \(parts.joined(separator: ", ")) from the same point in time as the \
                keys
                """)
        }
        return lines + RestorePlan.keptLines(beside: preview.with ?? [])
    }
}

extension RestorePreviewDocument {
    fileprivate var shardLines: [StyledText] {
        (shards ?? []).map {
            let age = $0.at < at ? "\(Format.duration(from: $0.at, to: at)) older" : "the newest"
            let shard = "shard \(Format.id($0.shard_id)) (slots \(Format.slots($0.slots)))"
            return "\(shard) as of \($0.at), \(age)"
        }
    }

    fileprivate var lines: [StyledText] {
        guard let keys_created, let keys_replaced, let keys_kept, let keys_expired else {
            return [
                """
                the number of keys is unknown, because the preview timed out after \
                \(Format.count(slots_counted, "slot"))
                """
            ]
        }
        var lines: [StyledText] = [
            "create \(Format.count(keys_created, "key"))",
            "replace \(Format.count(keys_replaced, "key"))",
            "keep \(Format.count(keys_kept, "key")) already in the cluster",
        ]
        if keys_expired > 0 {
            lines.append("skip \(Format.count(keys_expired, "key")) whose TTL has already expired")
        }
        return lines
    }
}

extension ArchiveOperationDocument: OperationText {
    func prefix(of operation: OperationDocument) -> String { pattern.map { "'\($0)': " } ?? "" }

    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        guard let key_count, let byte_count, let keys_created, let keys_replaced, let keys_kept,
            let keys_expired
        else { return nil }
        guard on_conflict != nil else {
            return "\(Format.count(key_count, "key")) (\(Format.bytes(byte_count)))"
        }
        return "created \(Format.count(keys_created, "key")), replaced "
            + "\(Format.count(keys_replaced)), kept \(Format.count(keys_kept))"
            + (keys_expired > 0 ? "; \(Format.count(keys_expired)) had expired" : "")
    }

    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {
        progress.fraction = percent / 100
        if let key_count, key_count > 0 { progress.details = [Format.count(key_count, "key")] }
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        let all = [
            ("Backup", backup_id), ("Origin", origin), ("Source cluster", source_cluster_id),
            ("Moment", at), ("Pattern", pattern), ("On conflict", on_conflict),
        ]
        return all.compactMap { name, value in value.map { (name, StyledText($0)) } }
    }

    func advice(after operation: OperationDocument) -> [StyledText] {
        guard operation.kind == OperationKind.backup.rawValue else {
            return CredentialOptions.advice(aboutDisabled: disabled_users)
        }
        return ["  Verify it:  emberctl backup verify \(backup_id)"]
    }
}
