import APIDocuments
import ArgumentParser

/// The option of the commands that can read the archive of another cluster.
struct SourceCluster: ParsableArguments {
    /// An error names no more clusters.
    private static let listLimit = 8

    @Option(
        help: ArgumentHelp(
            """
            (beta) The ID of another cluster whose backups to use. It must share this cluster's \
            archive location.
            """,
            valueName: "id"))
    var fromCluster: String?

    /// The whole id; nil for the cluster's own archive.
    func id(with client: APIClient) throws -> String? {
        guard let name = fromCluster?.lowercased() else { return nil }
        let archive = try client.archive()
        let ids = archive.cluster_ids.filter { !name.isEmpty && $0.hasPrefix(name) }
        guard ids.count != 1 else { return ids[0] }
        throw CommandError(
            ids.isEmpty
                ? "no archive of cluster '\(name)' was found at the archive location"
                : "'\(name)' is ambiguous: it matches \(ids.count) clusters",
            details: archive.message.map { [$0] }
                ?? Self.summaries(of: archive.otherClusters, client)
        )
    }

    func query(with client: APIClient) throws -> [String: String] {
        try id(with: client).map { ["cluster_id": $0] } ?? [:]
    }

    func backups(with client: APIClient) throws -> [BackupDocument] {
        try client.list("/v1/backups", \BackupListDocument.backups, query: query(with: client))
    }

    func points(with client: APIClient) throws -> [RestorePointDocument] {
        try client.list(
            RestorePointCommand.path, \RestorePointListDocument.restore_points,
            query: query(with: client))
    }

    /// - Parameter name: An id, or a unique beginning or end of one.
    func backup(named name: String, with client: APIClient) throws -> BackupDocument {
        do {
            return try client.backup(named: name, query: query(with: client))
        } catch let error as CommandError where error.status == .failure && error.problem == nil {
            throw namingOthers(error, with: client)
        }
    }

    /// The error that the own archive lacks something, with the other clusters of the location.
    /// After a disaster the new cluster has an empty archive, and the operator may not know the id
    /// of the old one.
    func namingOthers(_ error: CommandError, with client: APIClient) -> CommandError {
        guard fromCluster == nil, let archive = try? client.archive() else { return error }
        let others = archive.otherClusters
        guard !others.isEmpty else { return error }
        var error = error
        error.details += Self.summaries(of: others, client)
        let id = others.count == 1 ? Format.id(others[0]) : "ID"
        error.hint = "to use the archive of another cluster, add --from-cluster \(id)"
        return error
    }

    /// One line for each cluster, with the times that its archive has.
    static func summaries(of ids: [String], _ client: APIClient) -> [String] {
        let lines = ids.prefix(listLimit).map { id in
            let name = "cluster \(Format.id(id))"
            do { return try summary(of: id, client) } catch {
                let causes = (error as? CommandError)?.details ?? []
                let cause = causes.isEmpty ? "\(error)" : causes.joined(separator: "; ")
                return "the archive of \(name) cannot be read: \(cause)"
            }
        }
        return lines + (ids.count > listLimit ? ["and \(ids.count - listLimit) more"] : [])
    }

    private static func summary(of id: String, _ client: APIClient) throws -> String {
        let query = ["cluster_id": id]
        let archive = try client.archive(query)
        let list: BackupListDocument = try client.get("/v1/backups", query: query)
        let name = "cluster \(Format.id(id))"
        guard let backup = list.backups.first else { return "\(name) has no backup" }
        let contents = """
            total archive size: \(Format.bytes(archive.byte_count)); keyspace type: \
            \(backup.keyspace ?? "slots")
            """
        guard let first = archive.windows.first, let last = archive.windows.last else {
            return """
                \(name) can be restored only from backups, not to a point in time; the latest is \
                from \(backup.started_at) and has \(Format.count(backup.key_count, "key")) \
                (\(contents))
                """
        }
        // The keys of the last backup say nothing about those at the end of the window.
        return """
            \(name) can be restored to times from \(first.start_at) to \(last.end_at) \
            (\(contents))
            """
    }
}

extension ArchiveDocument {
    /// The ids of the clusters that have written to the same location.
    var otherClusters: [String] { cluster_ids.filter { $0 != cluster_id } }
}

extension APIClient {
    /// For a request that waits for the location, or for the next manifest.
    static let archiveTimeout = Duration.seconds(60)

    func archive(_ query: [String: String] = [:]) throws -> ArchiveDocument {
        var request = APIRequest("GET", "/v1/archive", query: query)
        request.timeout = Self.archiveTimeout
        return try send(request).decode()
    }

    /// - Parameter name: An id, or a unique beginning or end of one.
    func backup(named name: String, query: [String: String] = [:]) throws -> BackupDocument {
        let found = try list("/v1/backups", \BackupListDocument.backups, query: query)
            .filter { $0.id.isShortened(to: name) }
        guard found.count != 1 else { return found[0] }
        throw CommandError(
            found.isEmpty
                ? "the archive has no backup '\(name)'"
                : "'\(name)' is ambiguous: it matches \(found.count) backups",
            hint: "'emberctl backup list' shows the IDs")
    }
}

extension Change {
    /// A change of the archive, whose plan is one line. It does the same in any topology.
    init(inArchive request: APIRequest, _ step: StyledText) {
        self.init(request)
        self.request.timeout = APIClient.archiveTimeout
        describe = { _, _ in [step] }
        bind = { _, _ in }
    }

    /// Applies a deletion whose reply has no body.
    ///
    /// - Parameter result: For `-o json`.
    func remove(
        _ result: [String: String], saying done: StyledText, with client: APIClient,
        _ options: ChangeOptions, output: OutputFormat
    ) throws {
        do {
            guard try apply(with: client, options, output: output) != nil else { return }
        } catch let error as CommandError where error.code == .notFound && error.mayBeApplied {
            // An attempt whose reply was lost has deleted it.
        }
        try output.print(result) { [done] }
    }
}
