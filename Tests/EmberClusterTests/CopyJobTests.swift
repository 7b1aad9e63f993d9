import EmberCluster
import Testing

/// The rules of the log for imports and exports (see "An operation can close slots to clients" in
/// DataPath/DESIGN.md and "One copier, in both directions" in KeyImport/DESIGN.md).
@Suite struct CopyJobTests {
    private static let earlyEnds: [Job.Status] = [.cancelled, .failed(.overloaded)]
    private static let server = ImportRequest.Source.server(host: "old", port: 6_379)

    private var journal = Journal(members: 2)
    private let export = Job.Kind.keyExport(
        ExportRequest(toHost: "old", port: 6_379, by: node(1), boot: 1))

    private var closure: SlotClosure? { journal.state.closures.first }

    init() {
        let shard = journal.state.nodes[node(1)]!.shard
        journal.expectChange(.assignSlots([SlotAssignment(shard: shard, slots: .all)]))
    }

    private func keyImport(from source: ImportRequest.Source = server, merges: Bool = false)
        -> Job.Kind
    {
        .keyImport(ImportRequest(from: source, by: node(1), boot: 1, merges: merges))
    }

    private mutating func create(_ kind: Job.Kind) -> (id: JobID, outcome: ApplyOutcome) {
        let id = JobID(high: journal.index, low: 1)
        let job = Job(id: id, kind: kind, createdAt: 1, createdBy: "test")
        return (id, journal.apply(.createJob(job)))
    }

    private mutating func start(_ kind: Job.Kind, through phases: CopyPhase...) -> JobID {
        let (id, outcome) = create(kind)
        #expect(outcome == .job(id))
        for phase in phases { update(id, .advance(to: phase)) }
        return id
    }

    private mutating func following(_ kind: Job.Kind) -> JobID {
        start(kind, through: .closingSlots, .copying, .following)
    }

    private mutating func update(_ id: JobID, _ update: CopyUpdate) {
        journal.expectChange(.updateCopy(id, update))
    }

    private mutating func finish(_ id: JobID, _ options: CutoverOptions = CutoverOptions()) {
        update(id, .cutOver(options))
        update(id, .advance(to: .finishing))
    }

    private mutating func confirmClosure() {
        guard let closure else { return }
        journal.expectChange(
            .changeClosure(ClosureChange(.confirm(closure.id, revision: closure.revision))))
    }

    private mutating func expectIgnored(_ update: CopyUpdate, by id: JobID) {
        #expect(journal.apply(.updateCopy(id, update)) == .unchanged)
    }

    private mutating func expectRefusal(of options: CutoverOptions, by id: JobID, saying: String) {
        let outcome = journal.apply(.updateCopy(id, .cutOver(options)))
        guard case .refused(.unsupported(let reason)) = outcome else {
            Issue.record("\(outcome)")
            return
        }
        #expect(reason.contains(saying))
    }

    private mutating func expectRefusalForClosedSlots(_ kind: Job.Kind) {
        let outcome = create(kind).outcome
        guard case .refused(.blocked(let blockers)) = outcome else {
            Issue.record("\(outcome)")
            return
        }
        #expect(blockers.map(\.code) == [.slotsClosed])
    }

    // MARK: Imports

    @Test mutating func `an import closes an empty cluster to writes until it has succeeded`() {
        let id = start(keyImport())
        #expect(closure == nil)
        update(id, .advance(to: .closingSlots))
        #expect(closure?.id == id && closure?.slots == .all && closure?.mode == .writes)
        confirmClosure()
        update(id, .advance(to: .copying))
        update(id, .advance(to: .following))
        finish(id)
        #expect(closure?.id == id)
        update(id, .succeed(at: 2))
        #expect(closure == nil && journal.state.jobs[id]?.blockers == [])
    }

    @Test mutating func `an import that merges closes nothing`() {
        finish(following(keyImport(merges: true)))
        #expect(closure == nil)
    }

    @Test(arguments: earlyEnds, [false, true])
    mutating func `the slots stay closed only if the import may have written keys`(
        status: Job.Status, hasCopied: Bool
    ) {
        let id = start(keyImport(), through: .closingSlots)
        if hasCopied { update(id, .advance(to: .copying)) }
        journal.expectChange(.endJob(id, status, at: 2))
        #expect(closure?.id == (hasCopied ? id : nil))
    }

    @Test mutating func `only an import from a server takes the slots of a failed one over`() {
        journal.expectChange(.endJob(following(keyImport()), .failed(.overloaded), at: 2))
        for kind in [keyImport(merges: true), keyImport(from: .file("a.rdb")), export] {
            expectRefusalForClosedSlots(kind)
        }
        let next = start(keyImport())
        #expect(journal.state.closures.map(\.id) == [next] && closure?.slots == .all)
        // The keys of the first one are still there, although this one has written none.
        journal.expectChange(.endJob(next, .cancelled, at: 3))
        #expect(closure?.id == next)
    }

    @Test mutating func `no import takes over slots of which an admin has opened some`() {
        journal.expectChange(.endJob(following(keyImport()), .cancelled, at: 2))
        let some = SlotSet([SlotRange(start: 0, end: 9)!])
        journal.expectChange(
            .changeClosure(ClosureChange(.reopen(some, seen: journal.state.revision))))
        expectRefusalForClosedSlots(keyImport())
    }

    @Test(arguments: earlyEnds, [false, true])
    mutating func `an import that ends after the long pause asks for CLIENT UNPAUSE`(
        status: Job.Status, areWritersStopped: Bool
    ) {
        let id = following(keyImport())
        finish(id, CutoverOptions(areWritersStopped: areWritersStopped))
        update(id, .advance(to: .following))
        journal.expectChange(.endJob(id, status, at: 2))
        let expected: [ClusterError] =
            areWritersStopped ? [] : [.notReady(ImportRequest.unpauseAdvice)]
        #expect(journal.state.jobs[id]?.blockers.map(\.reason) == expected)
    }

    @Test mutating func `an import that ends before the long pause asks for nothing`() {
        let id = following(keyImport())
        update(id, .cutOver(CutoverOptions()))
        journal.expectChange(.endJob(id, .cancelled, at: 2))
        #expect(journal.state.jobs[id]?.blockers == [])
    }

    @Test(arguments: [
        SourceAbilities(feed: .tracking, allowsPause: false),
        SourceAbilities(feed: .none, allowsPause: true),
    ])
    mutating func `the operator stops the writers of some sources`(abilities: SourceAbilities) {
        let id = following(keyImport())
        update(id, .describeSource(abilities))
        expectRefusal(of: CutoverOptions(), by: id, saying: "writers_stopped")
        update(id, .cutOver(CutoverOptions(areWritersStopped: true)))
    }

    // MARK: Exports

    @Test mutating func `an export succeeds only behind closed slots, and leaves them closed`() {
        let id = following(export)
        update(id, .cutOver(CutoverOptions()))
        #expect(closure == nil)
        update(id, .advance(to: .finishing))
        #expect(closure?.id == id && closure?.slots == .all && closure?.mode == .writes)
        expectIgnored(.succeed(at: 2), by: id)
        confirmClosure()
        update(id, .succeed(at: 2))
        #expect(journal.state.jobs[id]?.status == .succeeded && closure?.id == id)
        for kind in [keyImport(), export] { expectRefusalForClosedSlots(kind) }
    }

    @Test(arguments: [CopyPhase.following, .copying])
    mutating func `an export opens the slots when it abandons its cutover`(phase: CopyPhase) {
        let id = following(export)
        finish(id)
        update(id, .advance(to: phase))
        #expect(closure == nil)
    }

    @Test(arguments: earlyEnds)
    mutating func `an export opens the slots when it ends early`(status: Job.Status) {
        let id = following(export)
        finish(id)
        journal.expectChange(.endJob(id, status, at: 2))
        #expect(closure == nil && journal.state.jobs[id]?.blockers == [])
    }

    // MARK: Both

    @Test(arguments: [false, true])
    mutating func `one import or export runs at a time`(isExport: Bool) {
        let id = following(isExport ? export : keyImport())
        let other = ExportRequest(toHost: "other", port: 1, by: node(1), boot: 1)
        for kind in [keyImport(from: .server(host: "other", port: 1)), .keyExport(other)] {
            #expect(create(kind).outcome == .refused(.conflictingJob(id)))
        }
    }

    @Test(arguments: [false, true])
    mutating func `nothing takes a cancellation back`(isExport: Bool) {
        let id = following(isExport ? export : keyImport())
        finish(id)
        confirmClosure()
        journal.expectChange(.advanceJob(id, phase: Job.Phase(.cancelling)))
        for phase in CopyPhase.allCases { expectIgnored(.advance(to: phase), by: id) }
        expectIgnored(.succeed(at: 2), by: id)
        expectRefusal(of: CutoverOptions(), by: id, saying: "being cancelled")
    }

    @Test mutating func `only an operator begins a cutover, and only its last phase succeeds`() {
        let id = start(keyImport(merges: true), through: .copying)
        expectRefusal(of: CutoverOptions(), by: id, saying: "still copying")
        expectIgnored(.succeed(at: 2), by: id)
        update(id, .advance(to: .following))
        for phase in [CopyPhase.cuttingOver, .finishing] {
            expectIgnored(.advance(to: phase), by: id)
        }
        update(id, .cutOver(CutoverOptions()))
        expectIgnored(.succeed(at: 2), by: id)
        expectIgnored(.cutOver(CutoverOptions()), by: id)
        expectRefusal(of: CutoverOptions(verifies: true), by: id, saying: "other options")
    }

    @Test mutating func `a new cutover clears the blocker and the comparison of the last one`() {
        let id = following(export)
        expectRefusal(
            of: CutoverOptions(areWritersStopped: true), by: id, saying: "only to imports")
        update(id, .cutOver(CutoverOptions(verifies: true)))
        update(id, .compared(ValueComparison(keyCount: 5, differenceCount: 1)))
        let blocker = JobBlocker(address: "old:6379", reason: .notReady("the cutover failed"))
        update(id, .advance(to: .following, blocker: blocker))
        #expect(journal.state.jobs[id]?.blockers == [blocker])
        update(id, .cutOver(CutoverOptions()))
        #expect(journal.state.jobs[id]?.blockers == [])
        #expect(journal.state.copyRecord(of: id).comparison == nil)
    }
}
