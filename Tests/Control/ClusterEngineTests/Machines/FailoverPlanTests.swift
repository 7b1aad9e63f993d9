@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

/// Who becomes the next primary of a shard (see "Replicas and failover" in
/// ShardReplication/DESIGN.md).
@Suite struct FailoverPlanTests {
    static func node(_ number: Int) -> NodeID {
        NodeID(high: UInt64(number), middle: 0, low: 7)
    }

    /// Node 1 is the primary since revision 20. Nodes 2 and 3 are in sync, and node 4 is not.
    let shard = Shard(
        id: ShardID(high: 9, middle: 9, low: 9), primary: node(1), primarySince: 20,
        replicas: [node(2), node(3), node(4)],
        inSync: [1, 2, 3].map { InSyncMember(node: node($0), boot: 1) })

    func answer(
        _ number: Int, _ offset: UInt64?, history: Revision = 20, isComplete: Bool = true,
        boot: Boot = 1, primaryOffset: UInt64 = 0, isRecovered: Bool = false, keptBoot: Boot = .none
    ) -> FailoverPlan.Answer {
        let position = offset.map { StreamPosition(history: history, offset: $0) }
        return FailoverPlan.Answer(
            process: NodeProcess(id: Self.node(number), boot: boot, place: .unknown),
            report: StreamReport(
                position: position, isComplete: isComplete && offset != nil,
                primaryOffset: primaryOffset, isRecovered: isRecovered, keptBoot: keptBoot))
    }

    private func plan(
        _ answers: [FailoverPlan.Answer], mode: FailoverAccount.Mode = .forced, named: Int? = nil,
        hasReturned: Bool = false, isLate: Bool = false, isSynchronous: Bool = false,
        isSyncOrdered: Bool = false, hasHandedOver: Bool = false,
        fork: StreamPosition? = nil, nodes: OrderedTable<ClusterNode> = OrderedTable(),
        leastOffset: UInt64 = 0, catchUp: CatchUpRule? = nil
    ) -> FailoverPlan {
        FailoverPlan(
            FailoverPlan.Situation(
                shard: shard, mode: mode, named: named.map(Self.node),
                answers: Dictionary(uniqueKeysWithValues: answers.map { ($0.process.id, $0) }),
                hasReturned: hasReturned, isLate: isLate, isSynchronous: isSynchronous,
                isSyncOrdered: isSyncOrdered, isRequested: mode == .unsafe,
                hasHandedOver: hasHandedOver, fork: fork,
                nodes: nodes, leastOffset: leastOffset, catchUp: catchUp))
    }

    private func verdicts(_ plan: FailoverPlan) -> [FailoverCandidate.Verdict] {
        plan.candidates.map(\.verdict)
    }

    @Test func `the member in sync with the most data wins`() {
        let plan = plan([answer(2, 100, primaryOffset: 130), answer(3, 120), answer(4, 125)])
        #expect(plan.successor?.process.id == Self.node(3))
        #expect(plan.candidates.map(\.node) == [3, 2, 4].map(Self.node))
        #expect(plan.inSync.map(\.node) == [Self.node(2), Self.node(3)])
    }

    @Test func `a former primary is not in sync with a successor of another history`() {
        let answers = [answer(1, 0), answer(4, 125, history: 10)]
        let plan = plan(answers, mode: .unsafe, named: 4, hasHandedOver: true)
        #expect(plan.inSync.map(\.node) == [Self.node(4)])
    }

    @Test func `a replica that has caught up takes over before it is listed`() {
        let rule = CatchUpRule(ageLimit: .seconds(10), generationDigest: 7)
        func verdicts(age: UInt64, digest: UInt64, by rule: CatchUpRule?) -> [FailoverCandidate
            .Verdict]
        {
            let process = answer(4, 125).process
            let known = answer(4, 125).report
            var report = known
            report.freshness = Freshness(ageMilliseconds: age, generationDigest: digest)
            return self.verdicts(plan([.init(process: process, report: report)], catchUp: rule))
        }
        #expect(verdicts(age: 10_000, digest: 7, by: rule).first == .fit)
        #expect(verdicts(age: 10_001, digest: 7, by: rule).first == .notInSync)
        // It lacks the keys of a migration.
        #expect(verdicts(age: 0, digest: 8, by: rule).first == .notInSync)
        #expect(verdicts(age: 0, digest: 7, by: nil).first == .notInSync)
        #expect(plan([answer(4, 125)], catchUp: rule).successor == nil)
    }

    @Test func `a primary that has lost its files waits for all in sync, however long`() {
        let lost = answer(1, nil, boot: 2, isRecovered: true)
        let waiting = plan([lost, answer(3, nil)], hasReturned: true, isLate: true)
        #expect(waiting.successor == nil)
        #expect(waiting.awaited == [Self.node(2)])
        let empty = [2, 3].map { answer($0, nil) }
        #expect(plan([lost] + empty, hasReturned: true, isLate: true).successor == lost)
        #expect(plan([lost], mode: .unsafe, hasReturned: true).successor == lost)
    }

    @Test func `a member with damaged files leads only by an operator's request`() {
        let damaged = answer(1, 50, isComplete: false, boot: 2, isRecovered: true)
        let alone = plan([damaged], hasReturned: true, isLate: true)
        #expect(alone.successor == nil)
        #expect(alone.awaited == [2, 3, 4].map(Self.node))
        #expect(alone.blocker.contains("damaged append-only log"))
        #expect(alone.blocker.contains("mount") && !alone.blocker.contains("--repair-keys"))
        let empty = [2, 3, 4].map { answer($0, nil) }
        #expect(plan([damaged] + empty, hasReturned: true, isLate: true).successor == nil)
        let healthy = answer(4, 90, boot: 2, isRecovered: true)
        #expect(plan([damaged, healthy], hasReturned: true, isLate: true).successor == healthy)
        #expect(plan([damaged], mode: .unsafe, hasReturned: true).successor == damaged)
    }

    /// - Parameter offset: The end of what the primary could load; 0 for a missing directory.
    @Test(arguments: [0, 50] as [UInt64])
    func `in sync a stale replica does not replace a damaged primary`(offset: UInt64) {
        let damaged = answer(1, offset, isComplete: false, boot: 2, isRecovered: true)
        let stale = recovered(4, 90)
        let others = [answer(2, nil), answer(3, nil), stale]
        func choice(_ primary: FailoverPlan.Answer, _ mode: FailoverAccount.Mode) -> FailoverPlan {
            let answers = [primary] + others
            return plan(answers, mode: mode, hasReturned: true, isLate: true, isSyncOrdered: true)
        }
        #expect(choice(damaged, .forced).successor == nil)
        #expect(choice(damaged, .forced).blocker.hasPrefix("node \(Self.node(1).short) has a miss"))
        #expect(choice(damaged, .unsafe).successor == stale)
        // The operator has accepted the loss with --repair-keys, or the node has no disk.
        #expect(choice(answer(1, nil, boot: 2), .forced).successor == stale)
        let listed = recovered(2, 80)
        #expect(
            plan([damaged, listed], hasReturned: true, isSynchronous: true).successor == listed)
    }

    @Test func `a returned primary that answers late is not replaced by an unfit replica`() {
        for unfit in [answer(2, nil, boot: 2, isRecovered: true), answer(2, nil), answer(4, 10)] {
            #expect(plan([unfit], hasReturned: true, isLate: true).successor == nil)
            #expect(plan([unfit], mode: .unsafe, hasReturned: true).successor == unfit)
        }
        let fit = recovered(2, 100)
        #expect(plan([fit], hasReturned: true, isLate: true).successor == fit)
    }

    @Test func `a loss is known only if the old primary has reported where its stream ended`() {
        let replicas = [answer(2, 100, primaryOffset: 130), answer(3, 120)]
        #expect(plan(replicas).lostBytes == nil)
        #expect(plan(replicas + [answer(1, 150)]).lostBytes == 30)
        #expect(plan(replicas + [answer(1, 120)]).lostBytes == 0)
        #expect(plan(replicas + [answer(1, nil, boot: 2)], hasReturned: true).lostBytes == nil)
    }

    @Test func `a primary that hands over stays in sync, unless it has more than its successor`() {
        let answers = [answer(1, 120), answer(2, 100), answer(3, 120)]
        let plan = plan(answers, hasHandedOver: true)
        #expect(plan.successor?.process.id == Self.node(3))
        #expect(plan.inSync.map(\.node) == [1, 2, 3].map(Self.node))
        #expect(self.plan(answers).inSync.map(\.node) == [2, 3].map(Self.node))
        let behind = self.plan([answer(1, 121), answer(3, 120)], hasHandedOver: true)
        #expect(behind.inSync.map(\.node) == [Self.node(3)])
    }

    @Test func `a replica that was too far behind takes over only if an operator insists`() {
        let late = [answer(2, 99), answer(4, 98)]
        let refused = plan(late, leastOffset: 100)
        #expect(refused.successor == nil)
        #expect(verdicts(refused) == [.lagging, .lagging, .silent])
        #expect(refused.blocker.contains("had too much replication lag"))
        #expect(
            plan(late + [answer(3, 100)], leastOffset: 100).inSync.map(\.node) == [Self.node(3)])
        let unsafe = plan(late, mode: .unsafe, leastOffset: 100)
        #expect(unsafe.successor?.process.id == Self.node(2))
        #expect(unsafe.candidates.first?.verdict == .lagging)
    }

    @Test func `offsets of another history do not count`() {
        let plan = plan([answer(2, 100), answer(3, 9_000, history: 12)])
        #expect(plan.successor?.process.id == Self.node(2))
        #expect(verdicts(plan).contains(.otherHistory))
        #expect(plan.inSync.map(\.node) == [Self.node(2)])
    }

    @Test func `who has not finished its first synchronisation is no primary`() {
        let plan = plan([answer(2, 100, isComplete: false), answer(3, nil)])
        #expect(plan.successor == nil)
        #expect(verdicts(plan) == [.incomplete, .incomplete, .silent])
        #expect(plan.blocker.contains("has not finished its first full sync"))
    }

    @Test func `an operator may name a replica, and insist on it`() {
        let answers = [answer(1, 120), answer(2, 100), answer(3, 120), answer(4, 90)]
        #expect(plan(answers, named: 2).successor?.process.id == Self.node(2))
        #expect(plan(answers, named: 4).successor == nil)
        let unsafe = plan(answers, mode: .unsafe, named: 4)
        #expect(unsafe.successor?.process.id == Self.node(4))
        #expect(unsafe.candidates.first?.verdict == .notInSync)
        #expect(unsafe.lostBytes == 30)
    }

    @Test func `among equals the operator's rule decides, and then the zone`() {
        func nodes(
            _ rules: [Int: PromotionRule], zones: [Int: String] = [:]
        ) -> OrderedTable<ClusterNode> {
            OrderedTable(
                (1...4).map { number in
                    var node = ClusterNode(
                        id: Self.node(number), address: .none, shard: shard.id,
                        zone: zones[number] ?? "")
                    node.promotion = rules[number] ?? .neutral
                    return node
                })
        }
        let equal = [answer(2, 100), answer(3, 100)]
        #expect(plan(equal, nodes: nodes([3: .prefer])).successor?.process.id == Self.node(3))
        #expect(plan(equal, nodes: nodes([2: .preferNot])).successor?.process.id == Self.node(3))
        let near = nodes([:], zones: [1: "a", 2: "b", 3: "a"])
        #expect(plan(equal, nodes: near).successor?.process.id == Self.node(3))
        // Data comes first.
        let ahead = [answer(2, 101), answer(3, 100)]
        #expect(plan(ahead, nodes: nodes([3: .prefer])).successor?.process.id == Self.node(2))
        let never = nodes([2: .mustNot])
        let forced = plan(ahead, nodes: never)
        #expect(forced.successor?.process.id == Self.node(3))
        #expect(verdicts(forced).contains(.forbidden))
        #expect(plan([answer(2, 100)], nodes: never).successor == nil)
        let unsafe = plan([answer(2, 100)], mode: .unsafe, nodes: never)
        #expect(unsafe.successor?.process.id == Self.node(2))
    }

    @Test func `a member that has not reached the last primary may follow it`() {
        let fork = StreamPosition(history: 10, offset: 100)
        let before = answer(2, 100, history: 10)
        let beyond = answer(3, 101, history: 10)
        #expect(plan([before, beyond], fork: fork).successor?.process.id == Self.node(2))
        #expect(plan([beyond], fork: fork).successor == nil)
        #expect(plan([before]).successor == nil)
    }

    @Test func `a primary that comes back empty loses against a replica with data`() {
        let plan = plan([answer(1, nil, boot: 2), answer(2, 5)], hasReturned: true, isLate: true)
        #expect(plan.successor?.process.id == Self.node(2))
    }

    @Test func `who has no keys waits for a replica that was not in sync, which may have some`() {
        let empty = [1, 2, 3].map { answer($0, nil, boot: 2) }
        for isSynchronous in [false, true] {
            let early = plan(empty, hasReturned: true, isSynchronous: isSynchronous)
            #expect(early.successor == nil)
            #expect(early.awaited == [Self.node(4)])
            let late = plan(
                empty, hasReturned: true, isLate: true, isSynchronous: isSynchronous)
            #expect(late.successor != nil)
        }
        let found = plan(empty + [answer(4, 90)], hasReturned: true)
        #expect(found.successor?.process.id == Self.node(4))
    }

    @Test func `old data waits for a replica that was not in sync, which may have more`() {
        let old = answer(2, 10, history: 11)
        let answers = [answer(1, nil, boot: 2), old, answer(3, nil, boot: 2)]
        #expect(plan(answers, hasReturned: true).awaited == [Self.node(4)])
        #expect(plan(answers, hasReturned: true, isLate: true).successor == old)
        #expect(plan(answers + [answer(4, 90)], hasReturned: true).successor == answer(4, 90))
    }

    @Test func `after a restart of everything all nodes of the set are waited for`() {
        let empty = [answer(1, nil, boot: 2), answer(2, nil, boot: 2)]
        #expect(plan(empty, hasReturned: true).successor == nil)
        #expect(plan(empty, hasReturned: true, isLate: true).successor?.process.id == Self.node(1))
        let all = empty + [answer(3, nil, boot: 2), answer(4, nil, boot: 2)]
        let decided = plan(all, hasReturned: true)
        #expect(decided.successor?.process == all[0].process)
        #expect(decided.inSync == [InSyncMember(node: Self.node(1), boot: 2)])
        #expect(decided.lostBytes == nil)
    }

    /// The data of its disk, which has all that it had acknowledged.
    func recovered(_ number: Int, _ offset: UInt64) -> FailoverPlan.Answer {
        answer(number, offset, boot: 2, isRecovered: true, keptBoot: 1)
    }

    /// The data of its disk after a power cut.
    private func survivor(_ number: Int, _ offset: UInt64) -> FailoverPlan.Answer {
        answer(number, offset, boot: 2, isRecovered: true)
    }

    @Test func `a restarted replica waits for the last primary, which may have more`() {
        let waiting = plan([recovered(2, 100)])
        #expect(waiting.successor == nil && waiting.awaited == [1, 3].map(Self.node))
        #expect(waiting.blocker.contains("waiting for a response from \(Self.node(1).short)"))
        #expect(verdicts(waiting) == [.restarted, .silent, .silent])
        let back = plan([recovered(1, 120), recovered(2, 100)], hasReturned: true)
        #expect(back.successor?.process.id == Self.node(1))
        #expect(back.lostBytes == 0)
        #expect(plan([recovered(2, 100)], isLate: true).successor?.process.id == Self.node(2))
        // One that has followed the primary since its restart waits for nobody.
        #expect(plan([answer(2, 90), recovered(3, 80)]).successor?.process.id == Self.node(2))
        // The primary has lost its keys. The replicas that are not there may have more than this.
        let empty = answer(1, nil, boot: 2)
        #expect(plan([empty, recovered(2, 100)], hasReturned: true).successor == nil)
        let all = plan(
            [empty, recovered(2, 100), recovered(3, 110), recovered(4, 50)], hasReturned: true)
        #expect(all.successor?.process.id == Self.node(3))
    }

    @Test func `a primary that may have lost its last writes waits for its replicas`() {
        let alone = plan([survivor(1, 120)], hasReturned: true)
        #expect(alone.successor == nil && alone.awaited == [2, 3, 4].map(Self.node))
        let late = plan([survivor(1, 120)], hasReturned: true, isLate: true)
        #expect(late.successor?.process.id == Self.node(1))
        #expect(late.lostBytes == nil)
        let ahead = plan([survivor(1, 120), answer(2, 130)], hasReturned: true)
        #expect(ahead.successor?.process.id == Self.node(2))
        #expect(ahead.lostBytes == nil)
        // The files are older than the process that the log names: they were copied back.
        let copied = answer(1, 90, boot: 2, isRecovered: true, keptBoot: Boot(rawValue: 1))
        #expect(plan([copied], hasReturned: true).successor == nil)
    }

    @Test(arguments: [false, true])
    func `a primary that has lost its tail gives way to a replica outside the set with more`(
        isSynchronous: Bool
    ) {
        func plan(_ more: [FailoverPlan.Answer], isLate: Bool = false) -> FailoverPlan {
            self.plan(
                [survivor(1, 120), survivor(2, 100), survivor(3, 100)] + more, hasReturned: true,
                isLate: isLate, isSynchronous: isSynchronous)
        }
        #expect(plan([]).successor == nil && plan([]).awaited == [Self.node(4)])
        #expect(plan([], isLate: true).successor == survivor(1, 120))
        for ahead in [survivor(4, 130), answer(4, 130)] {
            #expect(plan([ahead]).successor == ahead && plan([ahead]).lostBytes == nil)
            #expect(plan([ahead]).inSync.map(\.node) == [1, 2, 3, 4].map(Self.node))
        }
        for other in [
            survivor(4, 120), answer(4, 130, history: 10), answer(4, 130, isComplete: false),
        ] {
            #expect(plan([other]).successor == survivor(1, 120))
        }
    }

    @Test func `a primary that has lost its whole history gives way to its predecessor`() {
        let fork = StreamPosition(history: 10, offset: 100)
        let answers = [(1, 80), (4, 100)].map {
            answer($0, $1, history: 10, boot: 2, isRecovered: true)
        }
        #expect(plan(answers, hasReturned: true, isLate: true, fork: fork).successor == answers[1])
    }

    @Test func `a replica outside the set ends no wait, and keeps its promotion rule`() {
        let answers = [survivor(1, 120), answer(4, 130)]
        let promised = plan(answers, hasReturned: true, isLate: true, isSynchronous: true)
        #expect(promised.successor == nil && promised.awaited == [2, 3].map(Self.node))
        var node = ClusterNode(id: Self.node(4), address: .none, shard: shard.id)
        node.promotion = .mustNot
        let ruled = plan(answers, hasReturned: true, isLate: true, nodes: OrderedTable([node]))
        #expect(ruled.successor == survivor(1, 120))
        // A primary that has lost nothing waits for nobody.
        #expect(plan([recovered(1, 120)], hasReturned: true).successor == recovered(1, 120))
    }

    @Test func `in sync a shard waits for everybody who may have what was promised`() {
        let alone = plan([survivor(2, 100)], isLate: true, isSynchronous: true)
        #expect(alone.successor == nil && alone.awaited == [1, 3].map(Self.node))
        let primary = plan(
            [survivor(1, 120)], hasReturned: true, isLate: true, isSynchronous: true)
        #expect(primary.successor == nil)
        // The primary had not heard yet that it should wait for its replicas.
        let unheard = plan(
            [survivor(1, 120)], hasReturned: true, isLate: true, isSyncOrdered: true)
        #expect(unheard.successor == nil)
        let unsafe = plan([survivor(2, 100)], mode: .unsafe, isLate: true, isSynchronous: true)
        #expect(unsafe.successor?.process.id == Self.node(2))
        #expect(unsafe.lostBytes == nil)
        // Nobody has all, so the most advanced wins, and the loss is not known.
        let everybody = plan(
            [survivor(1, 120), survivor(2, 100), survivor(3, 130)], hasReturned: true, isLate: true,
            isSynchronous: true)
        #expect(everybody.successor?.process.id == Self.node(3))
        #expect(everybody.lostBytes == nil)
        // Whoever has all that it has acknowledged has all that clients were promised.
        let complete = plan([recovered(2, 100)], isSynchronous: true)
        #expect(complete.successor?.process.id == Self.node(2))
        #expect(complete.lostBytes == 0)
    }

    @Test func `a survivor that lacks writes is not trusted in the next failover either`() {
        func boots(_ plan: FailoverPlan) -> [Boot] { plan.inSync.map(\.boot) }
        for isSynchronous in [false, true] {
            let behind = plan(
                [survivor(1, 90), answer(2, 100)], hasReturned: true, isSynchronous: isSynchronous)
            #expect(behind.successor?.process.id == Self.node(2))
            #expect(behind.inSync == [1, 2].map { InSyncMember(node: Self.node($0), boot: 1) })
            // The successor stops before the survivor has caught up.
            var next = shard
            next.primary = Self.node(2)
            next.primarySince = 30
            next.inSync = behind.inSync
            next.replicas = [1, 3, 4].map(Self.node)
            let again = FailoverPlan(
                FailoverPlan.Situation(
                    shard: next, mode: .forced, named: nil,
                    answers: [Self.node(1): survivor(1, 90)], hasReturned: false, isLate: false,
                    isSynchronous: isSynchronous, fork: StreamPosition(history: 20, offset: 100)))
            #expect(again.successor == nil && again.awaited == [Self.node(2)])
        }
        // These lack nothing.
        let equal = plan([survivor(1, 100), answer(2, 100)], hasReturned: true)
        #expect(boots(equal) == [2, 1])
        let kept = plan([recovered(2, 90), answer(3, 100)], isSynchronous: true)
        #expect(boots(kept) == [2, 1])
    }

    @Test func `more data from before the fork beats the name of the new history`() {
        let answers = [answer(2, 60), answer(3, 100, history: 10)]
        let fork = StreamPosition(history: 10, offset: 100)
        #expect(plan(answers, fork: fork).inSync.map(\.node) == [Self.node(3)])
        let lagging = plan(answers, mode: .unsafe, fork: fork, leastOffset: 500)
        #expect(lagging.successor?.process.id == Self.node(3))
    }
}
