@_spi(Mutants) import EmberCluster

// The byte layout of the cluster state, as a Raft snapshot stores it.
//
// Format 6 := format u8, feature level, sections. A section is a tag u8 and a record. Sections 1 to
// 9 are always there, in this order; lists in them are lists of records, so each record can get
// more fields at its end:
//   1 topology    id, varint revision, nodes, shards, slot runs (range, shard id), runs of former
//                 owners (the same) and of generations (range, varint), tombstones
//   2 quarantine  list
//   3 jobs        list of job records; then the blockers (job id, list)
//   4 seal        optional seal
//   5 joining     arrivals; list of u64 spent joins
//   6 processes   list
//   7 sessions    list, of the proposal table
//   8 in-sync     for each shard, in the order of section 1, a record: varint primary since, list
//                 of in-sync members; tagged: 1 floor as a counter, unless it is `one`
//   9 failovers   list
// Then follow a varint count and sections that may be missing, with ascending tags. A node that
// does not know one keeps its bytes and writes them again.
//   10 settings   settings; missing when nobody has changed them
//   11 automation list of pauses, list of skipped failovers; missing when there are none
//   12 migration  list of slot pauses, list of migration records; missing when there are none
//   13 outages    list; missing when there are none
//   14 estimates  list, for failovers; missing when there are none
//   15 open slots list; missing when there are none
//   16 access     varint revision, list of users, list of tokens; missing before the first change
//   17 audit      list of changes, list of refusals; missing when there are none
//   18 receipts   list; missing when there are none
//   19 functions  function table; missing before the first library
//   24 formation  missing unless nodes have joined by themselves, or the cluster shares entries
//   26 key jobs   list; missing when there are none
//   27 spec       varint revision, optional spec; missing before the first spec
//   28 maintenances list; missing when there are none
//   29 archive    archive state; missing before its first entry
//   30 archive jobs list; missing when there are none
//   31 health     lists of impairments, clock skews, cut links and client problems; missing when
//                 all are empty. Build 5dd1be41 ends it after the cut links.
//   32 planner    planner memory; missing when it is empty
//   33 key origins missing before the first key
//   36 losses     missing until `sync_without_replicas` has been `auto`
//   37 emptied slots list; missing when there are none
//   40 closures   list; missing when no slot is closed
//   47 timeline    missing before the first recovery of a quorum
//   48 copies     list, for imports and exports; missing when there are none

private enum Section {
    static let topology: UInt8 = 1
    static let quarantine: UInt8 = 2
    static let jobs: UInt8 = 3
    static let seal: UInt8 = 4
    static let joining: UInt8 = 5
    static let processes: UInt8 = 6
    static let sessions: UInt8 = 7
    static let inSync: UInt8 = 8
    static let failovers: UInt8 = 9
    static let settings: UInt8 = 10
    static let automation: UInt8 = 11
    static let migration: UInt8 = 12
    static let outages: UInt8 = 13
    static let estimates: UInt8 = 14
    static let openSlots: UInt8 = 15
    static let access: UInt8 = 16
    static let audit: UInt8 = 17
    static let receipts: UInt8 = 18
    static let functions: UInt8 = 19
    static let formation: UInt8 = 24
    static let spec: UInt8 = 27
    static let archive: UInt8 = 29
    static let health: UInt8 = 31
    static let planner: UInt8 = 32
    static let keyOrigins: UInt8 = 33
    static let losses: UInt8 = 36
    static let emptiedSlots: UInt8 = 37
    static let timeline: UInt8 = 47
    static let closures: UInt8 = 40
}

/// The sections that a snapshot may lack. They are written with their count, by ascending tags.
struct OptionalSections {
    private var sections: [(tag: UInt8, body: (inout WireWriter) -> Void)] = []

    mutating func add(_ tag: UInt8, body: @escaping (inout WireWriter) -> Void) {
        sections.append((tag, body))
    }

    /// Adds a section that holds the table, unless the table is empty.
    mutating func add(_ tag: UInt8, table: some Collection<some WireCodable>) {
        if !table.isEmpty { add(tag) { $0.records(table) } }
    }

    func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(sections.count))
        for (tag, body) in sections.sorted(by: { $0.tag < $1.tag }) {
            writer.record(kind: tag, body)
        }
    }
}

extension ClusterState {
    func encodeSections(into writer: inout WireWriter) {
        encodeDecisions(into: &writer)
        writer.record(kind: Section.processes) { $0.records(processes) }
        writer.record(kind: Section.sessions) { $0.records(proposals.sessions) }
        writer.record(kind: Section.inSync) { writer in
            for shard in shards {
                writer.record { writer in
                    writer.varint(shard.primarySince)
                    writer.list(shard.inSync)
                    writer.tagged(
                        1, counter: shard.floor == .one ? nil : UInt64(shard.floor.rawValue))
                }
            }
        }
        writer.record(kind: Section.failovers) { $0.records(failovers) }
        optionalSections.encode(into: &writer)
    }

    private var optionalSections: OptionalSections {
        var sections = OptionalSections()
        if settings != ClusterSettings() { sections.add(Section.settings) { $0.value(settings) } }
        if !automation.pauses.isEmpty || !skippedFailovers.isEmpty {
            sections.add(Section.automation) { writer in
                writer.records(automation.pauses)
                writer.records(skippedFailovers)
            }
        }
        if !pausedSlots.isEmpty || !jobRecords.migrations.isEmpty {
            sections.add(Section.migration) { writer in
                writer.records(pausedSlots)
                writer.records(jobRecords.migrations)
            }
        }
        sections.add(Section.outages, table: outages)
        if hasDiagnoses {
            sections.add(Section.health) { writer in
                writer.records(impairments)
                writer.records(clockSkews)
                writer.records(cutLinks)
                writer.records(clientProblems)
            }
        }
        sections.add(Section.estimates, table: failoverEstimates)
        sections.add(Section.openSlots, table: openSlots)
        if access.revision > 0 { sections.add(Section.access) { $0.value(access) } }
        if !audit.isEmpty { sections.add(Section.audit) { $0.value(audit) } }
        sections.add(Section.receipts, table: receipts)
        var hasFunctions = functions.revision > 0
        if Mutant.snapshotLacksFunctions.isPlanted { hasFunctions = false }
        if hasFunctions { sections.add(Section.functions) { $0.value(functions) } }
        if formation != Formation() { sections.add(Section.formation) { $0.value(formation) } }
        if automation.hasHadSpec {
            sections.add(Section.spec) { writer in
                writer.varint(automation.specRevision)
                writer.optional(automation.spec)
            }
        }
        if archive != ArchiveState() { sections.add(Section.archive) { $0.value(archive) } }
        if automation.memory != PlannerMemory() {
            sections.add(Section.planner) { $0.value(automation.memory) }
        }
        if automation.keyOrigins != KeyOrigins() {
            sections.add(Section.keyOrigins) { $0.value(automation.keyOrigins) }
        }
        if automation.losses != LossRecords() {
            sections.add(Section.losses) { $0.value(automation.losses) }
        }
        sections.add(Section.emptiedSlots, table: emptiedSlots)
        sections.add(Section.closures, table: closures)
        if timeline != .original { sections.add(Section.timeline) { $0.value(timeline) } }
        jobRecords.addSections(to: &sections)
        for unknown in unknownSections { sections.add(unknown.tag) { $0.raw(unknown.bytes) } }
        return sections
    }

    /// Encodes the part of the state that ``hash64`` covers.
    func encodeDecisions(into writer: inout WireWriter) {
        writer.uint8(Self.format)
        writer.value(featureLevel)
        encodeTopologySection(into: &writer)
        writer.record(kind: Section.quarantine) { $0.records(quarantine) }
        writer.record(kind: Section.jobs) { writer in
            writer.records(jobs.map { JobRecord($0) })
            writer.blockers(of: jobs)
        }
        writer.record(kind: Section.seal) { $0.optional(seal) }
        writer.record(kind: Section.joining) { writer in
            writer.records(arrivals)
            writer.list(spentJoins) { $0.uint64($1) }
        }
    }

    static let topologyTag = Section.topology

    /// ``TopologyHasher`` puts the same bytes together from parts.
    func encodeTopologySection(into writer: inout WireWriter) {
        writer.record(kind: Section.topology) { writer in
            writer.value(id)
            writer.varint(revision)
            writer.records(nodes)
            writer.records(shards)
            writer.slots(slots, generations)
            writer.records(tombstones)
        }
    }

    /// Decodes the sections of a snapshot, after its format number has been read.
    static func sections(from reader: inout WireReader) throws(WireError) -> ClusterState {
        let level: FeatureLevel = try reader.value()
        guard level >= .oldest else {
            throw reader.error("feature level", .unknownVersion(UInt64(level.number)))
        }
        var topology = try reader.section(Section.topology, TopologySection.init)
        let quarantine: [SlotQuarantine] = try reader.section(Section.quarantine) {
            (reader) throws(WireError) in
            try reader.records("quarantine", limit: HashSlot.count)
        }
        let jobs = try reader.section(Section.jobs) { (reader) throws(WireError) in
            let records: [JobRecord] = try reader.table(
                "jobs", limit: endedJobLimit + runningJobLimit)
            var jobs = records.map(\.job)
            try reader.blockers(of: &jobs)
            return jobs
        }
        let seal: ClusterSeal? = try reader.section(Section.seal) { (reader) throws(WireError) in
            try reader.optional("seal")
        }
        let joining = try reader.section(Section.joining) { (reader) throws(WireError) in
            let arrivals: [Arrival] = try reader.table("arrivals", limit: nodeLimit)
            return (arrivals: arrivals, spent: try reader.nonces())
        }
        let processes: [NodeProcess] = try reader.section(Section.processes) {
            (reader) throws(WireError) in
            try reader.table("processes", limit: nodeLimit)
        }
        let sessions = try reader.section(Section.sessions) { (reader) throws(WireError) in
            try reader.sessions()
        }
        try reader.section(Section.inSync) { (reader) throws(WireError) in
            for position in topology.shards.indices {
                try reader.inSyncSet(of: &topology.shards[position])
            }
        }
        let failovers: [FailoverRecord] = try reader.section(Section.failovers) {
            (reader) throws(WireError) in
            try reader.table("failovers", limit: failoverLimit)
        }
        var state = ClusterState(
            id: topology.id, revision: topology.revision, featureLevel: level,
            nodes: topology.nodes, shards: topology.shards, slots: topology.slots,
            quarantine: quarantine, tombstones: topology.tombstones, jobs: jobs, seal: seal,
            arrivals: joining.arrivals, spentJoins: joining.spent, processes: processes,
            proposals: ProposalTable(sessions: OrderedTable(sessions)),
            generations: topology.generations, failovers: failovers)
        try reader.laterSections(of: &state)
        reader.moveImportCounts(in: &state)
        return state
    }
}

private struct TopologySection {
    let id: ClusterID
    let revision: Revision
    let nodes: [ClusterNode]
    var shards: [Shard]
    let slots: SlotMap
    let generations: SlotGenerations
    let tombstones: [Tombstone]

    init(from reader: inout WireReader) throws(WireError) {
        id = try reader.value()
        revision = try reader.counter("revision")
        nodes = try reader.table("nodes", limit: ClusterState.nodeLimit)
        shards = try reader.table("shards", limit: ClusterState.nodeLimit)
        slots = SlotMap(runs: try reader.slotRuns())
        generations = try reader.generations(of: slots)
        tombstones = try reader.table("tombstones", limit: ClusterState.tombstoneLimit)
    }
}

extension WireReader {
    fileprivate mutating func section<Value>(
        _ tag: UInt8, _ decode: (inout WireReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        let found = try uint8("section")
        guard found == tag else {
            throw error("section", .malformed("found \(found), expected \(tag)"), at: offset - 1)
        }
        return try record("section", decode)
    }

    fileprivate mutating func inSyncSet(of shard: inout Shard) throws(WireError) {
        try record("in-sync set") { (reader) throws(WireError) in
            shard.primarySince = try reader.counter("primary since")
            shard.inSync = try reader.inSyncMembers()
            guard let number = try reader.taggedCounter(1, "floor") else { return }
            guard let floor = UInt8(exactly: number).flatMap(CopyFloor.init), floor != .one else {
                throw reader.error("floor", .malformed("\(number) is no floor"))
            }
            shard.floor = floor
        }
    }

    fileprivate mutating func laterSections(of state: inout ClusterState) throws(WireError) {
        var last = Section.failovers
        for _ in 0..<(try count("sections", limit: Int(UInt8.max), elementByteCountMin: 5)) {
            let tag = try uint8("section")
            guard tag > last else {
                throw error("section", .malformed("\(tag) out of order"), at: offset - 1)
            }
            last = tag
            switch tag {
            case Section.settings:
                state.settings = try record("settings") { (reader) throws(WireError) in
                    let settings: ClusterSettings = try reader.value()
                    try reader.refuseDefaults("settings", settings == ClusterSettings())
                    return settings
                }
            case Section.automation:
                try record("automation") { (reader) throws(WireError) in
                    try reader.automation(of: &state)
                }
            case Section.migration:
                try record("migration") { (reader) throws(WireError) in
                    try reader.migration(of: &state)
                }
            case Section.outages:
                state.outages = try tableSection("outages", limit: ClusterState.nodeLimit)
            case Section.health:
                try record("health") { (reader) throws(WireError) in try reader.health(of: &state) }
            case Section.estimates:
                state.failoverEstimates = try tableSection(
                    "estimates", limit: ClusterState.failoverLimit)
            case Section.openSlots:
                state.openSlots = try tableSection("open slots", limit: HashSlot.count)
            case Section.access: state.access = try record("access")
            case Section.audit: state.audit = try record("audit")
            case Section.receipts:
                state.receipts = try tableSection("receipts", limit: ClusterState.receiptLimit)
            case Section.functions: state.functions = try record("functions")
            case Section.formation: state.formation = try record("formation")
            case Section.archive: state.archive = try record("archive")
            case Section.planner:
                state.automation.memory = try record("planner memory")
            case Section.keyOrigins:
                state.automation.keyOrigins = try record("key origins")
            case Section.losses: state.automation.losses = try record("loss records")
            case Section.emptiedSlots:
                state.automation.emptiedSlots = try tableSection(
                    "emptied slots", limit: EmptiedSlots.countLimit)
            case Section.closures:
                state.closures = try tableSection("closures", limit: HashSlot.count)
            case Section.timeline:
                state.timeline = try record("timeline")
                try refuseDefaults("timeline", state.timeline == .original)
            case Section.spec:
                try record("spec") { (reader) throws(WireError) in
                    state.automation.specRevision = try reader.counter("spec revision")
                    state.automation.spec = try reader.optional("spec")
                    try reader.refuseDefaults("spec", !state.automation.hasHadSpec)
                }
            default:
                if try state.jobRecords.read(section: tag, from: &self) { continue }
                let bytes = try record("section") { (reader) throws(WireError) in
                    try reader.raw("section", count: reader.remaining)
                }
                state.unknownSections.append(UnknownSection(tag: tag, bytes: bytes))
            }
        }
    }

    /// Reads a snapshot section that holds a single table. A writer omits the section if the table
    /// is empty.
    mutating func tableSection<Row: WireCodable>(
        _ field: StaticString, limit: Int
    ) throws(WireError) -> OrderedTable<Row> {
        try record(field) { (reader) throws(WireError) in
            let rows: [Row] = try reader.table(field, limit: limit)
            try reader.refuseDefaults(field, rows.isEmpty)
            return OrderedTable(rows)
        }
    }

    private mutating func health(of state: inout ClusterState) throws(WireError) {
        let impairments: [Impairment] = try table("impairments", limit: ClusterState.nodeLimit)
        let clocks: [ClockSkew] = try table("clocks", limit: ClusterState.nodeLimit)
        let links: [CutLink] = try table("cut links", limit: CutLink.countLimit)
        let clients: [ClientProblem] =
            endsEarly() ? [] : try table("client problems", limit: ClusterState.nodeLimit)
        state.impairments = OrderedTable(impairments)
        state.clockSkews = OrderedTable(clocks)
        state.cutLinks = OrderedTable(links)
        state.clientProblems = OrderedTable(clients)
        try refuseDefaults("health", !state.hasDiagnoses)
    }

    private mutating func migration(of state: inout ClusterState) throws(WireError) {
        let pauses: [SlotPause] = try table("paused slots", limit: HashSlot.count)
        let migrations: [MigrationRecord] = try table(
            "migration records", limit: ClusterState.endedJobLimit + ClusterState.runningJobLimit)
        try refuseDefaults("migration", pauses.isEmpty && migrations.isEmpty)
        state.pausedSlots = OrderedTable(pauses)
        state.jobRecords.migrations = OrderedTable(migrations)
    }

    private mutating func automation(of state: inout ClusterState) throws(WireError) {
        let pauses: [AutomationPause] = try table(
            "pauses", limit: AutomationPause.Scope.allCases.count)
        let skipped: [SkippedFailover] = try table(
            "skipped failovers", limit: ClusterState.failoverLimit)
        try refuseDefaults("automation", pauses.isEmpty && skipped.isEmpty)
        state.automation.pauses = OrderedTable(pauses)
        state.skippedFailovers = OrderedTable(skipped)
    }
}
