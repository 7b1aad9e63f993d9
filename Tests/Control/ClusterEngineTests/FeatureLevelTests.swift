import ClusterEngine
import EmberCluster
import Testing

/// How the feature level rises, and what it keeps out (DESIGN D14).
@Suite struct FeatureLevelTests {
    private func install(_ cluster: VirtualCluster, _ node: Int, isOld: Bool) {
        cluster.kill(node)
        if isOld { cluster.oldNodes.insert(node) } else { cluster.oldNodes.remove(node) }
        cluster.start(node)
        #expect(cluster.run(for: .seconds(20)) { cluster.holdsLease(node) }, "\(cluster.trace)")
    }

    private func survey(_ cluster: VirtualCluster, at node: Int) throws -> LevelSurvey {
        let answer = cluster.answer(node, .surveyLevels)
        guard case .success(.levels(let survey)) = answer else {
            throw Surprise(answer: "\(String(describing: answer))")
        }
        return survey
    }

    private struct Surprise: Error { let answer: String }

    @Test func `a new cluster has its founder's highest level`() {
        let cluster = VirtualCluster.bootstrapped(2, seed: 1)
        #expect(cluster.state(0)?.featureLevel == .highest)
        #expect(cluster.state(1)?.featureLevel == .highest)
        cluster.run(for: .seconds(1))
        #expect((0...1).allSatisfy { cluster.nodes[$0].disk.level == .highest })
    }

    @Test func `members are upgraded one by one, rolled back, and then the level rises`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 2, old: [0, 1, 2])
        #expect(cluster.state(0)?.featureLevel == .first)
        for node in 0...1 { install(cluster, node, isOld: false) }
        let survey = try survey(cluster, at: 0)
        #expect(survey.membersBelow(.second).map(\.node) == [cluster.id(2)])
        #expect(survey.common == .first)
        install(cluster, 0, isOld: true)
        for node in [0, 2] { install(cluster, node, isOld: false) }

        let complete = try self.survey(cluster, at: 1)
        #expect(complete.common == .highest)
        let answer = cluster.answer(1, .propose(.raiseLevel(.second, seen: complete.seen)))
        guard case .success(.applied(.changed, _)) = answer else {
            throw Surprise(answer: "\(String(describing: answer))")
        }
        #expect(
            cluster.run(for: .seconds(5)) {
                (0...2).allSatisfy {
                    cluster.state($0)?.featureLevel == .second && cluster.holdsLease($0)
                        && cluster.nodes[$0].disk.level == .second
                }
            })
        // Too late.
        cluster.kill(2)
        cluster.oldNodes.insert(2)
        cluster.start(2)
        #expect(
            cluster.run(for: .seconds(5)) {
                cluster.events.contains { $0.node == 2 && $0.event == .levelUnknown(.second) }
            })
    }

    /// The cluster model reads each message as the receiver's binary does, and complains.
    @Test func `a change that older members cannot read is refused, and sent to nobody`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 6, old: [0, 1, 2])
        for node in 0...1 { install(cluster, node, isOld: false) }
        let shard = try #require(cluster.state(0)?.shards.first).id
        let order = FailoverOrder(shard: shard, successor: nil, mode: .graceful)
        let changes: [ClusterCommand] = [
            .replicate(cluster.id(2), shard, expecting: nil),
            .setInSync(shard, primarySince: 1, []), .configure(SettingsChange(failsOver: false)),
            .describeNode(cluster.id(2), NodeDescription(zone: "a")),
            .automate(.resume(.failover)),
            .createJob(
                Job(
                    id: JobID(high: 3, low: 1), kind: .failover(order), createdAt: 0, createdBy: "t"
                )
            ),
        ]
        for node in 0...1 {
            for change in changes {
                #expect(
                    cluster.answer(node, .propose(change)) == .failure(.needs(.second)),
                    "\(change.name) at \(node)")
            }
        }
        let unreadable = cluster.events.filter {
            if case .applied(let change, _, _) = $0.event { change.level > .first } else { false }
        }
        #expect(unreadable.isEmpty, "\(unreadable)")
    }

    @Test func `a member that does not answer holds the level back`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 3)
        cluster.kill(2)
        let survey = try survey(cluster, at: 0)
        #expect(survey.membersBelow(.second) == [.init(node: cluster.id(2), level: nil)])
    }

    @Test func `the leader raises the level when every member has known it long enough`() {
        var settings = EngineSettings.brisk
        settings.levelDelay = .seconds(8)
        let cluster = VirtualCluster.bootstrapped(3, seed: 4, settings: settings, old: [0, 1, 2])
        for node in 0...2 { install(cluster, node, isOld: false) }
        #expect(!cluster.run(for: .seconds(6)) { cluster.state(0)?.featureLevel == .highest })
        #expect(cluster.run(for: .seconds(10)) { cluster.state(0)?.featureLevel == .highest })
    }

    @Test(arguments: [0, 1])
    func `an older binary does not join, and hears why`(asked: Int) {
        let cluster = VirtualCluster.bootstrapped(2, seed: 5)
        cluster.oldNodes = [2]
        let newcomer = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        let answer = asked == 0 ? cluster.meet(0, newcomer) : cluster.meet(newcomer, 0)
        #expect(answer == .failure(.joinRefused(.version(7))))
        #expect(cluster.state(0)?.nodes.count == 2)
        #expect(cluster.run(for: .seconds(20)) { cluster.holdsLease(newcomer) })
    }

    @Test(arguments: [0, 1])
    func `a node with a hash joins only a cluster that has all types`(asked: Int) {
        let cluster = VirtualCluster.bootstrapped(2, seed: 7, old: [0, 1])
        let newcomer = cluster.addNode()
        cluster.nodesWithHashes = [newcomer]
        cluster.run(for: .milliseconds(200))
        let (first, second) = asked == 0 ? (0, newcomer) : (newcomer, 0)
        let refusal = String(describing: cluster.meet(first, second))
        #expect(refusal.contains("keys other than strings, which need feature level 5"))
        cluster.run(for: .seconds(2))
        #expect(cluster.state(0)?.nodes.count == 2)
        #expect(cluster.state(newcomer)?.seal == nil && cluster.holdsLease(newcomer))

        cluster.nodesWithHashes = []
        #expect(cluster.meet(first, second) == .success(.met(cluster.id(second))))

        let current = VirtualCluster.bootstrapped(2, seed: 7)
        current.nodesWithHashes = [current.addNode()]
        current.run(for: .milliseconds(200))
        #expect(current.meet(first, second) == .success(.met(current.id(second))))
    }
}
