import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing

extension FeatureLevel {
    /// The level of an imaginary next release.
    fileprivate static let next = FeatureLevel(number: highest.number + 1, release: "next")
}

/// How the feature level rises, and what it keeps out (see "Versions" in EmberCluster/DESIGN.md).
@Suite struct FeatureLevelTests {
    /// Of a binary of the next release. The `old` nodes of a cluster run this release.
    private var settings: EngineSettings {
        var settings = EngineSettings.brisk
        settings.featureLevels.append(.next)
        return settings
    }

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
        let cluster = VirtualCluster.bootstrapped(2, seed: 1, settings: settings)
        #expect(cluster.state(0)?.featureLevel == .next)
        #expect(cluster.state(1)?.featureLevel == .next)
        cluster.run(for: .seconds(1))
        #expect((0...1).allSatisfy { cluster.nodes[$0].disk.level == .next })
    }

    @Test func `a cluster that is founded at level 7 has the settings of that release`() {
        var settings = EngineSettings.brisk
        settings.featureLevels = [.seventh]
        let old = VirtualCluster.bootstrapped(1, seed: 1, settings: settings).state(0)?.settings
        #expect(old?.durability == .async && old?.withoutReplicas == .refuse)
        let new = VirtualCluster.bootstrapped(1, seed: 1).state(0)?.settings
        #expect(new?.durability == .sync && new?.withoutReplicas == .auto)
    }

    @Test func `members are upgraded one by one, rolled back, and then the level rises`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 2, settings: settings, old: [0, 1, 2])
        #expect(cluster.state(0)?.featureLevel == .oldest)
        for node in 0...1 { install(cluster, node, isOld: false) }
        let survey = try survey(cluster, at: 0)
        #expect(survey.membersBelow(.next).map(\.node) == [cluster.id(2)])
        #expect(survey.membersBelow(.oldest).isEmpty)
        install(cluster, 0, isOld: true)
        for node in [0, 2] { install(cluster, node, isOld: false) }

        let complete = try self.survey(cluster, at: 1)
        #expect(complete.membersBelow(.next).isEmpty)
        let answer = cluster.answer(1, .propose(.raiseLevel(.next, seen: complete.seen)))
        guard case .success(.applied(.changed, _)) = answer else {
            throw Surprise(answer: "\(String(describing: answer))")
        }
        #expect(
            cluster.run(for: .seconds(5)) {
                (0...2).allSatisfy {
                    cluster.state($0)?.featureLevel == .next && cluster.holdsLease($0)
                        && cluster.nodes[$0].disk.level == .next
                }
            })
        // Too late.
        cluster.kill(2)
        cluster.oldNodes.insert(2)
        cluster.start(2)
        #expect(
            cluster.run(for: .seconds(5)) {
                cluster.events.contains { $0.node == 2 && $0.event == .levelUnknown(.next) }
            })
    }

    @Test func `a member that does not answer holds the level back`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 3, settings: settings)
        cluster.kill(2)
        let survey = try survey(cluster, at: 0)
        #expect(survey.membersBelow(.next) == [.init(node: cluster.id(2), level: nil)])
    }

    @Test func `the level does not rise by itself, so upgraded members can roll back`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 4, settings: settings, old: [0, 1, 2])
        for node in 0...2 { install(cluster, node, isOld: false) }
        for node in 0...2 {
            let found = try survey(cluster, at: node)
            #expect(found.membersBelow(.next).isEmpty)
        }
        #expect(!cluster.run(for: .seconds(60)) { cluster.state(0)?.featureLevel == .next })
        for node in 0...2 { install(cluster, node, isOld: true) }
    }

    @Test(arguments: [0, 1])
    func `an older binary does not join, and hears why`(asked: Int) {
        let cluster = VirtualCluster.bootstrapped(2, seed: 5, settings: settings)
        cluster.oldNodes = [2]
        let newcomer = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        let answer = asked == 0 ? cluster.meet(0, newcomer) : cluster.meet(newcomer, 0)
        #expect(answer == .failure(.joinRefused(.version(UInt8(FeatureLevel.next.number)))))
        #expect(cluster.state(0)?.nodes.count == 2)
        #expect(cluster.run(for: .seconds(20)) { cluster.holdsLease(newcomer) })
    }
}
