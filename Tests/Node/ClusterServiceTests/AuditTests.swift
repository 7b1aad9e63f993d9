import ClusterEngine
import EmberCluster
import Synchronization
import Testing

@testable import ClusterService

@Suite struct AuditTests {
    private let control = ScriptedControl(.three)
    private let service: ClusterService

    init() { service = ClusterService(control) }

    private var state: ClusterState { control.published.view.state }

    @Test func `a client's change is in the audit, and the node's own is not`() async throws {
        let change = ClusterCommand.configure(SettingsChange(\.failsOver, false))
        for _ in 0..<2 { try await service.acting(for: .alice).commit(change) }
        let revision = state.revision
        try await service.commit(.configure(SettingsChange(\.failsOver, true)))
        let record = try #require(state.audit.changes.first)
        #expect(state.audit.changes.count == 1)
        #expect(
            [record.user, record.address, record.action, record.reason, record.detail] == [
                "alice", "10.1.1.1:4000", "PUT /x", "ticket 7",
                "configure automatic_failover=false",
            ])
        #expect(record.revision == revision)
        #expect(try ClusterBackup(state).state().audit.changes.isEmpty)
    }

    @Test(.timeLimit(.minutes(10)))
    func `a flood of refusals is one entry and a few log lines, and all are counted`() async {
        let lines = Mutex<Int>(0)
        service.audit.observe { _ in lines.withLock { $0 += 1 } }
        for number in 0..<10_000 {
            var caller = Caller.alice
            caller.address = "10.0.0.\(number % 100):\(number)"
            service.recordRefusal(of: caller, because: "wrong password")
        }
        let flusher = Task { [service] in await AuditFlusher(service).run() }
        defer { flusher.cancel() }
        _ = await control.published.view(by: .distantFuture) { !$0.state.audit.refusals.isEmpty }
        #expect(state.audit.refusals.count == AuditBuffer.refusalLimit + 1)
        #expect(state.audit.refusals.reduce(0) { $0 + $1.count } == 10_000)
        #expect(lines.withLock { $0 } == AuditBuffer.reportLimit)

        // Changes go on while the next refusals wait.
        service.recordRefusal(of: .alice, because: "no right")
        for count in 1...2 {
            service.acting(for: .alice).recordChange(ChangeSummary("set", of: "node:\(count)"))
            _ = await control.published.view(by: .distantFuture) {
                $0.state.audit.changes.count == count
            }
        }
        #expect(control.calls.count == 3)
        control.advance(by: .seconds(3))
        _ = await control.published.view(by: .distantFuture) {
            $0.state.audit.refusals.last?.detail == "no right"
        }
    }

    @Test func `a flush has the time of its mark, and a storm of them is bounded`() throws {
        let lines = Mutex<Int>(0)
        service.audit.observe { _ in lines.withLock { $0 += 1 } }
        let alice = service.acting(for: .alice)
        alice.recordFlush(of: 0, at: 4_000)
        alice.recordFlush(of: 60, at: 5_000)
        let shard = try #require(state.nodes[service.view.selfID]).shard
        #expect(
            service.audit.take(.change).map { "\($0.time) \($0.user) \($0.subject) \($0.detail)" }
                == ["5000 alice shard:\(shard) flush_keys shard=\(shard.short) keys=60"])
        for time in 5_001..<Int64(5_300) { alice.recordFlush(of: 1, at: time) }
        #expect(lines.withLock { $0 } == AuditBuffer.reportLimit)
        #expect(service.audit.take(.change).count == AuditRecord.batchLimit)
    }

    @Test func `a flood of anonymous clients does not hide the refusal of a user`() {
        let lines = Mutex<[String]>([])
        service.audit.observe { record in lines.withLock { $0.append(record.user) } }
        for number in 0..<200 {
            let name = number % 2 == 0 ? "" : AuditBuffer.unknownUser
            let anonymous = Caller(
                principal: Principal(name: name, role: nil), address: "10.0.0.\(number):1",
                action: "AUTH")
            service.recordRefusal(of: anonymous, because: "no credentials")
        }
        service.recordRefusal(of: .alice, because: "wrong password")
        let reported = lines.withLock { $0 }
        let batch = service.audit.take(.refusal)
        #expect(reported.count == AuditBuffer.reportLimit + 1 && reported.last == "alice")
        #expect(batch.count == AuditBuffer.refusalLimit + 2 && batch.last?.user == "alice")
        #expect(service.audit.isEmpty)
    }

    @Test func `refusals push no change out, and a batch that comes twice counts once`() {
        var draft = ViewDraft.three
        func batch(_ kind: AuditRecord.Kind, _ number: Int) -> ClusterCommand {
            let summary = ChangeSummary("\(number)", of: "")
            return .audit(Array(repeating: service.record(kind, of: .alice, summary), count: 100))
        }
        draft.apply(batch(.change, 0))
        #expect(draft.apply(batch(.change, 0)) == .unchanged)
        for number in 0..<30 { draft.apply(batch(.refusal, number)) }
        #expect(draft.state.audit.changes.count == 100)
        #expect(draft.state.audit.refusals.count == AuditLog.refusalLimit)
        for number in 1..<30 { draft.apply(batch(.change, number)) }
        #expect(draft.state.audit.changes.count == AuditLog.changeLimit)
        #expect(draft.state.audit.changes.last?.id == 6_000)
    }

    /// Another user, the same user at another host, and the same client with another command.
    private var flooders: [Caller] {
        var callers = [Caller](repeating: .alice, count: 3)
        callers[0].principal = Principal(name: "mallory", role: nil)
        callers[1].address = "10.6.6.6:1"
        callers[2].action = "CLIENT PAUSE"
        return callers
    }

    @Test(arguments: AuditRecord.Kind.allCases)
    func `a flood pushes only its own records out`(kind: AuditRecord.Kind) {
        for flooder in flooders {
            var draft = ViewDraft.three
            func add(_ count: Int, of caller: Caller, _ number: Int) {
                let record = service.record(kind, of: caller, ChangeSummary("\(number)", of: ""))
                draft.apply(.audit(Array(repeating: record, count: count)))
            }
            add(20, of: .alice, -1)
            for number in 0..<10 { add(250, of: flooder, number) }
            let kept = kind == .change ? draft.state.audit.changes : draft.state.audit.refusals
            #expect(kept.count == (kind == .change ? 2_000 : 500))
            #expect(kept.count { $0.detail == "-1" } == 20)
            #expect(kept.last?.id == 2_520 && !kept.contains { $0.detail == "0" })
        }
    }

    @Test(arguments: AuditRecord.Kind.allCases)
    func `a flood does not displace the records that wait at a node`(kind: AuditRecord.Kind) {
        for flooder in flooders {
            for number in 0...600 {
                let caller = number % 300 == 0 ? .alice : flooder
                service.audit.add(
                    service.record(kind, of: caller, ChangeSummary("\(number)", of: "")))
            }
            let details = service.audit.take(kind).map(\.detail)
            #expect(Set(details).isSuperset(of: ["0", "300", "600"]))
            #expect(details.count <= AuditRecord.batchLimit)
        }
    }

    @Test func `a long text is cut between characters`() {
        var caller = Caller.alice
        caller.action = String(repeating: "日", count: 500)
        let record = service.record(.refusal, of: caller, ChangeSummary("", of: ""))
        #expect(record.action == String(repeating: "日", count: 85))
    }
}
