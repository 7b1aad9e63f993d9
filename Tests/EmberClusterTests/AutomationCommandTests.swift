import EmberCluster
import Testing

/// What operators say about nodes, and about what the leader does by itself.
@Suite struct AutomationCommandTests {
    private func shard(_ journal: Journal) -> Shard {
        journal.state.shards[journal.state.nodes[node(1)]!.shard]!
    }

    // MARK: Nodes

    @Test func `a description changes what it names`() {
        var journal = Journal(members: 2)
        journal.expectChange(
            .describeNode(node(2), NodeDescription(promotion: .mustNot, zone: "rack 7")))
        journal.expectChange(.describeNode(node(2), NodeDescription(promotion: .prefer)))
        #expect(journal.state.nodes[node(2)]?.promotion == .prefer)
        #expect(journal.state.nodes[node(2)]?.zone == "rack 7")
        #expect(journal.state.nodes[node(2)]?.hasFixedZone == true)
        journal.expect(.unchanged, of: .describeNode(node(2), NodeDescription(zone: "rack 7")))
        // From now on the node says it itself.
        journal.expectChange(.describeNode(node(2), NodeDescription(zone: "")))
        #expect(journal.state.nodes[node(2)]?.hasFixedZone == false)
        journal.expectRefusal(
            .unknownNode(node(9)), of: .describeNode(node(9), NodeDescription(zone: "a")))
    }

    // MARK: Pauses

    private func pause(_ reason: String = "r", until end: Int64 = 1_000) -> ClusterCommand {
        .automate(
            .pause(
                AutomationPause(
                    .failover, reason: reason, createdBy: "t", createdAt: 0, expiresAt: end)))
    }

    @Test func `a pause holds until it expires or is ended`() {
        var journal = Journal(members: 1)
        let id = shard(journal).id
        #expect(journal.state.restraint(on: id, at: 0) == nil)
        journal.expectChange(pause())
        #expect(journal.state.restraint(on: id, at: 999) == .paused)
        #expect(journal.state.restraint(on: id, at: 1_000) == nil)
        journal.expect(.unchanged, of: pause())
        journal.expectChange(.automate(.resume(.failover)))
        #expect(journal.state.restraint(on: id, at: 0) == nil)
        journal.expect(.unchanged, of: .automate(.resume(.failover)))
        journal.expectChange(.configure(SettingsChange(\.failsOver, false)))
        #expect(journal.state.restraint(on: id, at: 0) == .turnedOff)
    }

    @Test func `settings have limits`() {
        var journal = Journal(members: 1)
        var both = SettingsChange(\.failsOver, false)
        both.set(\.lagMax, to: .seconds(60))
        journal.expectChange(.configure(both))
        for change in [
            SettingsChange(\.databaseCount, 0), SettingsChange(\.lagMax, .zero),
        ] {
            guard case .refused(.invalidArgument) = journal.apply(.configure(change)) else {
                return #expect(Bool(false), "\(change) was taken")
            }
        }
        #expect(journal.state.settings.lagMax == .seconds(60))
    }

    @Test func `each setting has its own tag, name and field`() {
        let all = ClusterSetting.all
        #expect(Set(all.map(\.tag) + [7]).count == all.count + 1)
        #expect(Set(all.map(\.name)).count == all.count)
        var highest = ClusterSettings()
        for setting in all { highest.set(setting, to: setting.range.upperBound) }
        for setting in all {
            var settings = highest
            settings.set(setting, to: setting.range.lowerBound)
            #expect(all.filter { settings[$0] != highest[$0] }.map(\.name) == [setting.name])
            #expect(settings[setting] == setting.range.lowerBound)
        }
    }

    @Test func `parameters change one by one`() {
        var journal = Journal(members: 1)
        let both = ClusterCommand.configure(SettingsChange(parameters: ["a": "1", "b": ""]))
        journal.expectChange(both)
        journal.expect(.unchanged, of: both)
        journal.expectChange(.configure(SettingsChange(parameters: ["a": nil, "c": "3"])))
        let long = String(repeating: "v", count: ClusterSettings.parameterByteLimit + 1)
        _ = journal.apply(.configure(SettingsChange(parameters: ["d": long])))
        #expect(journal.state.settings.parameters == ["b": "", "c": "3"])
    }

    @Test func `a pause has a reason and an end`() {
        var journal = Journal(members: 1)
        let long = String(repeating: "r", count: AutomationPause.reasonByteLimit + 1)
        for command in [
            pause(""), pause(long), pause(until: 0), pause(until: AutomationPause.lengthLimit + 1),
            pause(until: .max),
        ] {
            guard case .refused(.invalidArgument) = journal.apply(command) else {
                return #expect(Bool(false), "\(command) was taken")
            }
        }
        #expect(journal.state.automation.pauses.isEmpty)
    }

    // MARK: Failovers

    @Test func `a skipped failover is recorded once in a while`() {
        var journal = Journal(members: 1)
        let record = shard(journal)
        func skip(_ reason: SkippedFailover.Reason, at now: Int64) -> ClusterCommand {
            .automate(
                .skip(
                    SkippedFailover(
                        shard: record.id, primary: record.primary,
                        primarySince: record.primarySince, reason: reason, candidates: [], at: now))
            )
        }
        journal.expectChange(skip(.paused, at: 0))
        #expect(journal.state.skippedFailovers.last?.id == journal.index)
        journal.expect(.unchanged, of: skip(.paused, at: 599_999))
        journal.expectChange(skip(.noCandidate, at: 1))
        journal.expectChange(skip(.paused, at: 600_000))
        #expect(journal.state.skippedFailovers.count == 3)
        let last = journal.index
        journal.expectChange(.automate(.acknowledge(last)))
        #expect(journal.state.skippedFailovers[last]?.isAcknowledged == true)
        #expect(journal.state.skippedFailovers.first?.isAcknowledged == false)
        journal.expect(.unchanged, of: .automate(.acknowledge(last)))
    }

    /// So many failovers of the first shard, a second apart, each to another process of its node.
    private func failOver(_ count: Int, in journal: inout Journal, isProven: Bool = false) {
        for number in 0..<count {
            let record = shard(journal)
            let boot = Boot(epoch: journal.index + 10, nonce: 1)
            journal.expectChange(
                .failOver(
                    Failover(
                        shard: record.id, primarySince: record.primarySince,
                        successor: NodeProcess(id: node(1), boot: boot, place: .unknown),
                        inSync: [InSyncMember(node: node(1), boot: boot)],
                        account: FailoverAccount(
                            mode: .forced, cause: .leaseExpired,
                            fence: isProven ? .ended : .expired,
                            candidates: [], beganAt: Int64(number) * 1_000))))
        }
    }

    @Test func `too many failovers block further ones for a minute, until somebody has seen them`()
    {
        var journal = Journal(members: 1)
        let id = shard(journal).id
        failOver(4, in: &journal)
        #expect(journal.state.restraint(on: id, at: 3_000) == nil)
        failOver(5, in: &journal)
        #expect(journal.state.restraint(on: id, at: 4_000) == .blocked)
        let block = journal.state.failoverBlock(of: id, at: 4_000)
        #expect(block?.until == 64_000)
        #expect(block?.failover == journal.state.failovers.last?.id)
        #expect(journal.state.restraint(on: id, at: 64_000) == nil)
        journal.expectChange(.automate(.acknowledge(block!.failover)))
        #expect(journal.state.restraint(on: id, at: 4_000) == nil)
        journal.expect(.unchanged, of: .automate(.acknowledge(block!.failover)))
        guard case .refused = journal.apply(.automate(.acknowledge(1))) else {
            return #expect(Bool(false), "an unknown failover was acknowledged")
        }
    }

    @Test func `who acknowledges a skipped failover lifts the block that it is about`() {
        var journal = Journal(members: 1)
        failOver(5, in: &journal)
        let record = shard(journal)
        let skipped = SkippedFailover(
            shard: record.id, primary: record.primary, primarySince: record.primarySince,
            reason: .blocked, candidates: [], at: 4_000)
        journal.expectChange(.automate(.skip(skipped)))
        #expect(journal.state.restraint(on: record.id, at: 4_000) == .blocked)
        journal.expectChange(.automate(.acknowledge(journal.index)))
        #expect(journal.state.restraint(on: record.id, at: 4_000) == nil)
    }

    @Test func `proven deaths block nothing`() {
        var journal = Journal(members: 1)
        failOver(9, in: &journal, isProven: true)
        #expect(journal.state.failoverBlock(of: shard(journal).id, at: 9_000) == nil)
    }
}
