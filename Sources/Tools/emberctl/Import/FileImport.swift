import APIDocuments
import EmberCluster
import RDBFormat

/// `emberctl import --file`: checks local RDB files, shows the plan, and uploads them.
///
/// The nodes see no byte of the files in a dry run. So this adds to their plan what the files
/// contain, and an import that cannot succeed is refused before it writes a key.
struct FileImport {
    let paths: [String]
    let merges: Bool
    let isPartial: Bool
    let allowsEviction: Bool

    func run(with client: APIClient, _ options: ChangeOptions, output: OutputFormat) throws {
        let files = try openFiles()
        // A wrong address or token shows before the files are read.
        let databaseCount = try Self.databaseCount(of: client)
        let upload = try FileUpload(verifying: files, databaseCount: databaseCount)
        var start = options.overriding(try request(for: upload))
        var plan = try planKeys(of: upload, start, with: client)
        for part in upload.parts {
            for thing in part.leftOut {
                add(thing, of: part.file.path, hasDatabases: databaseCount != nil, to: &plan)
            }
        }
        if let missing = upload.coverage.missingShards {
            let name = paths.count == 1 ? paths[0] : "this set of files"
            add(missing, of: paths[0], named: name, hasDatabases: false, to: &plan)
        }
        if let duplicate = try upload.findDuplicate() { add(duplicate, to: &plan) }
        let libraries = try planLibraries(of: upload, with: client, in: &plan)
        var change = Change(start)
        change.describe = { plan, topology in
            Self.lines(of: plan, in: topology, upload, libraries: libraries)
        }
        let lines = try change.lines(of: plan, in: client.topology())
        guard try change.review(plan, as: lines, options, output) else { return }
        start.headers["X-Reason"] = options.reason
        let operation = try UploadSender(upload: upload, start: start, client: client).send()
        try report(operation, with: OperationFollower(client: client, output: output))
    }

    private func openFiles() throws -> [LocalRDBFile] {
        var files: [LocalRDBFile] = []
        for path in paths {
            let file = try LocalRDBFile(path)
            if let other = files.first(where: file.isSame) {
                throw CommandError(
                    "\(other.path) and \(path) are the same file", hint: "name each file once",
                    status: .usage)
            }
            files.append(file)
        }
        return files
    }

    /// Nil in the keyspace `slots`.
    private static func databaseCount(of client: APIClient) throws -> Int? {
        let config: ClusterConfigDocument = try client.get("/v1/cluster/config")
        guard config.values["keyspace"].map({ "\($0)" }) == "databases" else { return nil }
        return config.values["databases"].flatMap { Int("\($0)") } ?? 1
    }

    private func request(for upload: FileUpload) throws -> APIRequest {
        var body = ImportRequestDocument(upload: upload.document, merge: merges, partial: isPartial)
        // The import would overwrite what an early client writes into an empty cluster.
        body.upload?.close_slots = merges ? nil : true
        body.allow_eviction = allowsEviction ? true : nil
        var request = try APIRequest("POST", "/v1/imports", json: body)
        // The node waits for a primary that does not answer.
        request.timeout = .seconds(60)
        return request
    }

    private func report(_ operation: OperationDocument, with follower: OperationFollower) throws {
        do {
            try follower.report(operation)
        } catch var error as CommandError {
            error.hint =
                merges
                ? "the cluster may be missing keys; fix the cause, and run the same command again"
                : """
                the cluster stays closed to clients; fix the cause and run the same command \
                again, or run 'emberctl slots open' to use or delete the keys that have arrived
                """
            throw error
        }
    }
}

// MARK: The plan

extension FileImport {
    /// The nodes' plan, with one step for each file in place of one for each shard.
    private func planKeys(
        of upload: FileUpload, _ start: APIRequest, with client: APIClient
    ) throws -> DryRunDocument {
        var plan = try client.dryRun(start)
        plan.steps = plan.steps.filter(\.closesSlots)
        for part in upload.parts {
            var step = DryRunStepDocument(
                action: DryRunStepDocument.Action.importKeys.rawValue,
                subject: "file:\(part.file.path)", slots: [])
            step.reason = Self.size(of: [part])
            plan.steps.append(step)
        }
        // The node's advice names an option of `emberctl restore`.
        for (index, blocker) in plan.blockers.enumerated()
        where blocker.code == BlockerCode.slotsClosed.rawValue {
            plan.blockers[index].message = """
                \(blocker.subject.replacing(":", with: " ")) has left slots closed to clients; \
                run 'emberctl slots open' before you import with --merge
                """
        }
        if upload.expiredCount > 0 {
            let keys = Format.count(upload.expiredCount, "expired key")
            plan.warnings.append("the import will skip \(keys)")
        }
        return plan
    }

    private func add(
        _ thing: LeftOut, of path: String, named name: String? = nil, hasDatabases: Bool,
        to plan: inout DryRunDocument
    ) {
        if let incompleteness = thing.incompleteness {
            let message =
                isPartial ? "the import will lack \(thing)" : "\(name ?? path) \(incompleteness)"
            return addUnsupported(message, of: "file:\(path)", to: &plan)
        }
        var message = "\(path) contains \(thing), which "
        message += isPartial ? "will be skipped" : "this cluster cannot store\(thing.advice)"
        message += thing.exampleNote
        if case .database(let number) = thing.kind, hasDatabases, number < 1_024 {
            message += "; to import them, run 'emberctl config set databases=\(number + 1)'"
        }
        addUnsupported(message, of: "file:\(path)", to: &plan)
    }

    private func addUnsupported(
        _ message: String, of subject: String, to plan: inout DryRunDocument
    ) {
        guard !isPartial else { return plan.warnings.append(message) }
        let code = BlockerCode.unsupportedData.rawValue
        plan.blockers.append(
            BlockerDocument(code: code, subject: subject, message: message, override: "partial"))
    }

    /// The files of a primary and of its replica have the same keys, and usually one of them was
    /// named in place of another shard's file.
    private func add(_ duplicate: FileUpload.Duplicate, to plan: inout DryRunDocument) {
        let (first, second) = duplicate.paths
        let name = String(decoding: duplicate.name.prefix(64), as: UTF8.self)
        let fact = "\(first) and \(second) both contain the key '\(name)'"
        guard !merges else {
            return plan.warnings.append("\(fact); the later file will overwrite such keys")
        }
        plan.blockers.append(
            BlockerDocument(
                code: BlockerCode.holdsKeys.rawValue, subject: "file:\(second)",
                message: "\(fact); check that you have named one file for each shard",
                override: "merge"))
    }

    /// Lets a node compile each library. The import itself loads them from the files.
    ///
    /// - Returns: The names of the libraries that the cluster takes.
    private func planLibraries(
        of upload: FileUpload, with client: APIClient, in plan: inout DryRunDocument
    ) throws -> [String] {
        var names: [String] = []
        for source in upload.libraries {
            let code = String(decoding: source, as: UTF8.self)
            let name = (try? FunctionCommand.Load.name(in: code)) ?? "unnamed"
            let request = try APIRequest(
                "PUT", FunctionCommand.path(of: name), json: LibraryRequestDocument(code: code))
            switch try Self.check(request, with: client) {
            case .refused(let reason):
                let outcome = isPartial ? "will be skipped" : "cannot be loaded"
                let message = "the function library \(name) \(outcome): \(reason)"
                addUnsupported(message, of: "library:\(name)", to: &plan)
            case .accepted where names.contains(name):
                plan.warnings.append(
                    """
                    the files contain different versions of the function library \(name); the \
                    cluster will get the version of the last file
                    """)
            case .accepted(let replaces):
                names.append(name)
                if replaces {
                    plan.warnings.append("the cluster's function library \(name) will be replaced")
                }
            }
        }
        return names.sorted()
    }

    private enum LibraryCheck {
        case accepted(replaces: Bool)
        case refused(String)
    }

    private static func check(_ load: APIRequest, with client: APIClient) throws -> LibraryCheck {
        do {
            let plan = try client.dryRun(load)
            if let blocker = plan.blockers.first { return .refused(blocker.message) }
            return .accepted(replaces: !plan.steps.isEmpty && plan.based_on_revision != 0)
        } catch let error as CommandError where error.status == .failure && error.problem != nil {
            return .refused(error.description)
        }
    }

    private static func lines(
        of plan: DryRunDocument, in topology: TopologyDocument, _ upload: FileUpload,
        libraries: [String]
    ) -> [StyledText] {
        var lines: [StyledText] = plan.steps.map { step in
            step.closesSlots
                ? "close the cluster to clients until the import has succeeded"
                : step.line(in: topology)
        }
        if upload.parts.count > 1 { lines.append("  in total: \(size(of: upload.parts))") }
        return lines + libraries.map { "load the function library \($0)" }
    }

    private static func size(of parts: [FileUpload.Part]) -> String {
        let keys = Format.count(parts.reduce(0) { $0 + $1.keyCount }, "key")
        let memory = Format.bytes(parts.reduce(0) { $0 + $1.memoryByteCount })
        return "\(keys), about \(memory) of memory"
    }
}
