import EmberCluster
import Testing

/// The spec, and what else operators tell the planner (see "Planner and impact" in
/// ClusterEngine/DESIGN.md).
@Suite struct SpecCommandTests {
    private let spec = ClusterSpec(shardCount: 3, replicasPerShard: 1)
    private let pause = AutomationPause(
        .autopilot, reason: "r", createdBy: "test", createdAt: 0, expiresAt: 10)

    private func plan(_ revision: Revision, as number: UInt64 = 1) -> ClusterCommand {
        .createJob(
            Job(
                id: JobID(high: 1, low: number), kind: .plan(PlanRequest(specRevision: revision)),
                createdAt: 0, createdBy: "test"))
    }

    private func describe(host: String? = nil, isLeaving: Bool? = nil) -> ClusterCommand {
        var description = NodeDescription()
        description.host = host
        description.isLeaving = isLeaving
        return .describeNode(node(1), description)
    }

    // MARK: The spec

    @Test func `the revision of the spec moves only when the spec does`() {
        var journal = Journal(members: 1)
        journal.expect(.unchanged, of: .automate(.specify(nil)))
        for next in [spec, ClusterSpec(replicasPerShard: 2), nil] {
            journal.expectChange(.automate(.specify(next)))
            #expect(journal.state.automation.spec == next)
            #expect(journal.state.automation.specRevision == journal.index)
            #expect(journal.state.revision == journal.index)
            journal.expect(.unchanged, of: .automate(.specify(next)))
        }
        let removal = journal.state.automation.specRevision
        journal.expectChange(.automate(.pause(pause)))
        #expect(journal.state.automation.specRevision == removal)
    }

    @Test func `each number of a spec has its range`() {
        let fields: [(String, ClosedRange<Int>, (inout ClusterSpec, Int) -> Void)] = [
            ("/shards", 1...1_000, { $0.shardCount = $1 }),
            ("/replicas_per_shard", 0...Shard.replicaLimit, { $0.replicasPerShard = $1 }),
            ("/repair_wait_ms", 1_000...86_400_000, { $0.repairWait = .milliseconds($1) }),
            ("/hold_ms", 0...604_800_000, { $0.holdTime = .milliseconds($1) }),
            ("/balance/threshold_percent", 2...100, { $0.thresholdPercent = $1 }),
            ("/balance/window_ms", 5_000...86_400_000, { $0.loadWindow = .milliseconds($1) }),
        ]
        for (pointer, range, set) in fields {
            var journal = Journal(members: 1)
            var spec = spec
            for number in [range.lowerBound, range.upperBound] {
                set(&spec, number)
                journal.expectChange(.automate(.specify(spec)))
            }
            let message = "must be \(range.lowerBound) to \(range.upperBound)"
            for number in [Int.min, range.lowerBound - 1, range.upperBound + 1, Int.max] {
                set(&spec, number)
                journal.expectRefusal(
                    .invalidArgument(pointer: pointer, message: message),
                    of: .automate(.specify(spec)))
            }
        }
    }

    @Test func `preferred zones are a few different names`() {
        var journal = Journal(members: 1)
        var spec = spec
        let most = (1...ClusterSpec.preferredZoneLimit).map { "\($0)" }
        let longest = String(repeating: "z", count: ClusterNode.zoneByteLimit)
        for zones in [most, [longest]] {
            spec.preferredZones = zones
            journal.expectChange(.automate(.specify(spec)))
        }
        let error = ClusterError.invalidArgument(
            pointer: "/preferred_zones",
            message: """
                must list at most 16 zones, without duplicates, each with a name of 1 to 63 bytes
                """)
        for zones in [most + ["a"], [longest + "z"], [""], ["a", "b", "a"]] {
            spec.preferredZones = zones
            journal.expectRefusal(error, of: .automate(.specify(spec)))
        }
    }

    // MARK: Plans

    @Test func `a plan is applied only for the spec that its operator has seen`() {
        var journal = Journal(members: 1)
        let missing = ClusterError.unsupported(
            "the cluster has no spec; set one with 'emberctl spec set' (PUT /v1/cluster/spec)")
        journal.expectRefusal(missing, of: plan(0))
        journal.expectChange(.automate(.specify(spec)))
        let seen = journal.index
        journal.expectChange(.automate(.specify(ClusterSpec(replicasPerShard: 2))))
        journal.expectRefusal(
            .preconditionFailed(expected: seen, actual: journal.index), of: plan(seen))
        journal.expectChange(.automate(.specify(nil)))
        journal.expectRefusal(missing, of: plan(journal.index))
    }

    @Test func `a running plan stands for a second one of its spec`() {
        var journal = Journal(members: 1)
        journal.expectChange(.automate(.specify(spec)))
        let revision = journal.index
        let first = JobID(high: 1, low: 1)
        #expect(journal.apply(plan(revision)) == .job(first))
        journal.expect(.job(first), of: plan(revision))
        journal.expect(.job(first), of: plan(revision, as: 2))
        journal.expectChange(.endJob(first, .succeeded, at: 1))
        #expect(journal.apply(plan(revision, as: 2)) == .job(JobID(high: 1, low: 2)))
        // The plan of an older spec does not hinder that of the new one.
        journal.expectChange(.automate(.specify(ClusterSpec(replicasPerShard: 2))))
        #expect(journal.apply(plan(journal.index, as: 3)) == .job(JobID(high: 1, low: 3)))
    }

    // MARK: Pauses and nodes

    @Test func `a pause of the autopilot is none of failovers`() {
        var journal = Journal(members: 1)
        journal.expectChange(.automate(.pause(pause)))
        #expect(journal.state.pause(of: .autopilot, at: 9) == pause)
        #expect(journal.state.pause(of: .failover, at: 9) == nil)
        journal.expect(.unchanged, of: .automate(.resume(.failover)))
        journal.expectChange(.automate(.resume(.autopilot)))
        journal.expect(.unchanged, of: .automate(.resume(.autopilot)))
    }

    @Test func `a host label and the mark of leaving change apart`() {
        var journal = Journal(members: 1)
        var member: ClusterNode? { journal.state.nodes[node(1)] }
        journal.expectChange(describe(host: "metal-1"))
        journal.expectChange(describe(isLeaving: true))
        journal.expect(.unchanged, of: describe(host: "metal-1"))
        #expect(member?.host == "metal-1")
        journal.expectChange(describe(host: ""))
        #expect(member?.host == address(1).host)
        #expect(member?.isLeaving == true)
        journal.expectChange(describe(isLeaving: false))
        journal.expectRefusal(
            .invalidArgument(pointer: "/host", message: "a host must not exceed 63 bytes"),
            of: describe(host: String(repeating: "h", count: 64)))
    }
}
