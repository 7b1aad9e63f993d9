import EmberCluster

// The byte layout of jobs, which are the long-running operations in the Raft log. Layouts that are
// specific to one kind of job are in the file of that kind.
//
// Updates are kinds of commands, and share their numbers with `ClusterCommand+Records.swift`:
//   44 steer          job id, options change
//   45 count keys     job id, varint count; only from build 5dd1be41, and read as 74
//   50 runner step    job id, runner step; only from build 5dd1be41
//   70 steer key job  job id, step
//   71 maintenance    job id, update
//   72 archive job    job id, step
//   73 shard recovery job id, step
//   74 update copy    job id, copy update
// Records are sections of a snapshot, and share their tags with `ClusterState+Sections.swift`:
//   26 key jobs       table of records
//   28 maintenances   table of records
//   30 archive jobs   table of records

extension JobID: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint64(high)
        writer.uint64(low)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(high: try reader.uint64("job id"), low: try reader.uint64("job id"))
    }
}

extension JoinTarget: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(host)
        writer.uint16(respPort)
        writer.uint16(busPort)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            host: try reader.text("host", limit: NodeAddress.hostByteLimit),
            respPort: try reader.uint16("RESP port"), busPort: try reader.uint16("bus port"))
    }
}

extension Job: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(kind)
        writer.value(status)
        writer.value(phase)
        writer.signedVarint(createdAt)
        writer.optionalTime(endedAt)
        writer.text(createdBy)
        writer.optionalText(idempotencyKey)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.value(), kind: try reader.value(), status: try reader.value(),
            phase: try reader.value(), createdAt: try reader.signedVarint("created at"),
            endedAt: try reader.optionalTime("ended at"),
            createdBy: try reader.text("created by", limit: commandTextLimit),
            idempotencyKey: try reader.optionalText("idempotency key", limit: commandTextLimit),
            revision: try reader.counter("revision"))
    }
}

extension Job.Phase: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.text(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(rawValue: try reader.text("phase", limit: commandTextLimit))
    }
}

extension Job.Kind: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .bootstrap(let manifest) where manifest.level != .seventh:
            writer.record(kind: 70) { $0.value(manifest) }
        case .bootstrap(let manifest) where manifest.keyspace == .databases:
            writer.uint8(66)
            writer.list(manifest.nodes)
            writer.varint(UInt64(manifest.replicasPerShard))
            writer.bool(manifest.writesSpec)
        case .bootstrap(let manifest):
            writer.uint8(manifest.writesSpec ? 64 : 63)
            writer.list(manifest.nodes)
            writer.varint(UInt64(manifest.replicasPerShard))
        case .join(let target) where target.replicaOf != nil:
            writer.uint8(target.takesOverAddress ? 21 : 20)
            writer.value(target)
            if let shard = target.replicaOf { writer.value(shard) }
        case .join(let target):
            writer.uint8(target.takesOverAddress ? 2 : 1)
            writer.value(target)
        case .failover(let request):
            writer.kind(request.expectedPrimary == nil ? 3 : 10, request)
            if let primary = request.expectedPrimary { writer.value(primary) }
        case .migration(let plan):
            writer.uint8(plan.drained.isEmpty ? 4 : 6)
            writer.value(plan)
            if !plan.drained.isEmpty { writer.list(plan.drained) }
        case .keyImport(let request): writer.record(kind: 5) { $0.value(request) }
        case .keyExport(let request): writer.record(kind: 17) { $0.value(request) }
        case .keyJob(let request): writer.record(kind: 11) { $0.value(request) }
        case .membership(let request): writer.record(kind: 12) { $0.value(request) }
        case .plan(let request): writer.record(kind: 13) { $0.value(request) }
        case .maintenance(let request): writer.record(kind: 14) { $0.value(request) }
        case .shardRecovery(let request): writer.record(kind: 16) { $0.value(request) }
        case .archive(let request): writer.record(kind: 15) { $0.value(request) }
        case .quorumRecovery(let request): writer.record(kind: 30) { $0.value(request) }
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("job kind") {
        case 1: self = .join(try reader.value())
        case 2: self = .join(try reader.value(as: JoinTarget.self).takingOverAddress)
        case 3: self = .failover(try reader.value())
        case 4: self = .migration(try reader.value())
        case 5: self = .keyImport(try reader.record("import"))
        case 6:
            var plan: MigrationPlan = try reader.value()
            plan.drained = try reader.list("drained shards", limit: ClusterState.nodeLimit)
            try reader.refuseDefaults("drained shards", plan.drained.isEmpty)
            self = .migration(plan)
        case 10:
            var request: FailoverRequest = try reader.value()
            request.expectedPrimary = try reader.value(as: NodeID.self)
            self = .failover(request)
        case 11: self = .keyJob(try reader.record("key job"))
        case 12: self = .membership(try reader.record("member change"))
        case 13: self = .plan(try reader.record("plan"))
        case 14: self = .maintenance(try reader.record("maintenance"))
        case 16: self = .shardRecovery(try reader.record("shard recovery"))
        case 15: self = .archive(try reader.record("archive job"))
        case 17: self = .keyExport(try reader.record("export"))
        case 30: self = .quorumRecovery(try reader.record("quorum recovery"))
        case let kind where kind == 20 || kind == 21:
            var target: JoinTarget = try reader.value()
            target.replicaOf = try reader.value(as: ShardID.self)
            self = .join(kind == 21 ? target.takingOverAddress : target)
        case 63: self = .bootstrap(try reader.manifest(writesSpec: false))
        case 64: self = .bootstrap(try reader.manifest(writesSpec: true))
        case 66: self = .bootstrap(try reader.manifestOfDatabases())
        case 70: self = .bootstrap(try reader.record("manifest"))
        case let kind: throw reader.error("job kind", .unknownKind(UInt64(kind)))
        }
    }
}

/// The layout of a manifest that needs feature level 8. Other manifests keep their earlier layouts.
extension BootstrapManifest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.list(nodes)
        writer.varint(UInt64(replicasPerShard))
        writer.bool(writesSpec)
        writer.uint8(keyspace.rawValue)
        writer.tagged(1, durability)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let shape = try reader.manifestOfDatabases()
        self.init(
            nodes: shape.nodes, replicasPerShard: shape.replicasPerShard,
            writesSpec: shape.writesSpec, keyspace: try reader.choice("keyspace"),
            durability: try reader.tagged(1, "durability"))
        guard level != .seventh else {
            throw reader.error("manifest", .malformed("it must have the layout of level 7"))
        }
    }
}

extension WireReader {
    fileprivate mutating func manifest(writesSpec: Bool) throws(WireError) -> BootstrapManifest {
        let nodes: [JoinTarget] = try list("nodes", limit: BootstrapManifest.nodeLimit)
        let replicas = try number("replicas", limit: Shard.replicaLimit)
        guard nodes.count % (replicas + 1) == 0 else {
            throw error(
                "replicas",
                .malformed(
                    "the number of nodes is not a multiple of the number of nodes per shard"))
        }
        return BootstrapManifest(nodes: nodes, replicasPerShard: replicas, writesSpec: writesSpec)
    }

    fileprivate mutating func manifestOfDatabases() throws(WireError) -> BootstrapManifest {
        let nodes: [JoinTarget] = try list("nodes", limit: BootstrapManifest.nodeLimit)
        let replicas = try number("replicas", limit: Shard.replicaLimit)
        let writesSpec = try bool("writes spec")
        guard nodes.count > replicas else {
            throw error(
                "replicas", .malformed("there are too few nodes for one primary and its replicas"))
        }
        return BootstrapManifest(
            nodes: nodes, replicasPerShard: replicas, writesSpec: writesSpec, keyspace: .databases)
    }
}

extension Job.Status: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .running: writer.uint8(0)
        case .succeeded: writer.uint8(1)
        case .failed(let error): writer.kind(2, error)
        case .cancelled: writer.uint8(3)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("job status") {
        case 0: self = .running
        case 1: self = .succeeded
        case 2: self = .failed(try reader.value())
        case 3: self = .cancelled
        case let kind: throw reader.error("job status", .unknownKind(UInt64(kind)))
        }
    }
}

extension JobBlocker: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(address)
        writer.value(reason)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            address: try reader.text("address", limit: commandTextLimit), reason: try reader.value()
        )
    }
}

extension Job.Update {
    /// Encodes this update of a job as a complete ``ClusterCommand/updateJob(_:_:)``, including the
    /// kind number.
    func encode(of job: JobID, into writer: inout WireWriter) {
        func command(_ kind: UInt8, _ body: (inout WireWriter) -> Void) {
            writer.record(kind: kind) { writer in
                writer.value(job)
                body(&writer)
            }
        }
        switch self {
        case .migration(let change): command(44) { $0.value(change) }
        case .copy(let update): command(74) { $0.value(update) }
        case .runnerStep(let step): command(50) { $0.value(step) }
        case .keyJob(let step): command(70) { $0.value(step) }
        case .maintenance(let update): command(71) { $0.value(update) }
        case .archive(let step): command(72) { $0.value(step) }
        case .shardRecovery(let step): command(73) { $0.value(step) }
        }
    }
}

extension ClusterCommand {
    /// Decodes a command that updates a job. Throws an unknown-kind error for any other kind
    /// number.
    init(jobUpdate kind: UInt8, from reader: inout WireReader) throws(WireError) {
        switch kind {
        case 44: self = .steerMigration(try reader.value(), try reader.value())
        case 45:
            reader.hasOtherLayout = true
            self = .updateCopy(try reader.value(), .count(try reader.keyCount()))
        case 50: self = .updateJob(try reader.value(), .runnerStep(try reader.value()))
        case 70: self = .steerKeyJob(try reader.value(), try reader.value())
        case 71: self = .updateJob(try reader.value(), .maintenance(try reader.value()))
        case 72: self = .updateJob(try reader.value(), .archive(try reader.value()))
        case 73: self = .updateJob(try reader.value(), .shardRecovery(try reader.value()))
        case 74: self = .updateCopy(try reader.value(), try reader.value())
        default: throw reader.error("command kind", .unknownKind(UInt64(kind)))
        }
    }
}

extension JobRecords {
    /// Adds a snapshot section for each table of job records that is not empty. Migrations are left
    /// out, because they are in the section of the paused slots.
    func addSections(to sections: inout OptionalSections) {
        sections.add(26, table: keyJobs)
        sections.add(28, table: maintenances)
        sections.add(30, table: archiveJobs)
        sections.add(48, table: copies)
    }

    /// Reads the snapshot section with this tag into its table of job records. Returns false if the
    /// tag belongs to none of these tables.
    mutating func read(section tag: UInt8, from reader: inout WireReader) throws(WireError) -> Bool
    {
        let limit = ClusterState.endedJobLimit + ClusterState.runningJobLimit
        switch tag {
        case 26: keyJobs = try reader.tableSection("key jobs", limit: limit)
        case 28: maintenances = try reader.tableSection("maintenances", limit: limit)
        case 30: archiveJobs = try reader.tableSection("archive jobs", limit: limit)
        case 48: copies = try reader.tableSection("copies", limit: limit)
        default: return false
        }
        return true
    }
}
