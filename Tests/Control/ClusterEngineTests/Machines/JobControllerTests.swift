@testable import ClusterEngine
import EmberCluster
import TestKit
import Testing
import WireCodec

struct JobControllerTests {
    private let start = Instant(nanoseconds: 1_000_000_000)
    private let target = JoinTarget(host: "b", respPort: 1, busPort: 3)
    private let joined = NodeID(high: 2, middle: 2, low: 2)

    private var own: PeerIdentity {
        PeerIdentity(
            node: NodeID(high: 1, middle: 1, low: 1),
            cluster: ClusterID(high: 3, middle: 3, low: 3), boot: 1,
            address: NodeAddress(host: "a", respPort: 1, httpPort: 2, busPort: 3))
    }

    private func job(_ kind: Job.Kind) -> Job {
        Job(id: JobID(high: 1, low: 1), kind: kind, createdAt: 0, createdBy: "test")
    }

    /// A cluster of this node and the one that has joined.
    private var state: ClusterState {
        var state = ClusterState(id: own.cluster)
        _ = state.apply(.form(founder: own.node, address: own.address), at: 1)
        let address = NodeAddress(host: "b", respPort: 1, httpPort: 2, busPort: 3)
        let admission = NodeAdmission(id: joined, address: address, slots: SlotSet(), nonce: 1)
        _ = state.apply(.admitNode(admission), at: 2)
        return state
    }

    private func view(lagging: NodeID? = nil) -> JobController.View {
        JobController.View(state: state, refusals: [:], lagging: lagging)
    }

    @Test func `a join makes its node a replica when that has arrived, and leaves it copying`()
        throws
    {
        let shard = try #require(state.nodes[own.node]?.shard)
        var target = target
        target.replicaOf = shard
        var controller = JobController(settings: EngineSettings())
        let job = job(.join(target))
        _ = controller.takeUp(job, own: own, at: start)
        controller.meetingEnded(of: job.id, target: 0, .success(joined))
        func steps(in state: ClusterState) -> [JobStep] {
            let view = JobController.View(state: state, refusals: [:], lagging: nil)
            return controller.nextSteps(for: job, in: view, at: start)
        }
        var state = state
        #expect(
            steps(in: state) == [.setPhase(.waitingToServe(joined))])
        _ = state.apply(.arriveNode(joined, nonce: 1), at: 3)
        #expect(steps(in: state) == [.replicate(joined, shard)])
        var serving = state
        let ownShard = try #require(state.nodes[joined]?.shard)
        _ = serving.apply(.assignSlots([SlotAssignment(shard: ownShard, slots: .all)]), at: 4)
        guard case .end(.failed(.blocked))? = steps(in: serving).first else {
            Issue.record("a node with slots must not become a replica")
            return
        }
        _ = state.apply(.replicate(joined, shard, expecting: nil), at: 4)
        #expect(steps(in: state) == [.setPhase(.copying)])
        #expect(state.refusal(ofAttaching: joined, to: ownShard) != nil)
    }

    @Test func `a join meets the node, waits until it serves, and succeeds`() {
        var controller = JobController(settings: EngineSettings())
        let job = job(.join(target))
        let members = controller.takeUp(job, own: own, at: start)
        #expect(members == [])
        let first = controller.nextSteps(for: job, in: view(), at: start)
        #expect(
            first
                == [.setPhase(.joining(1, of: 1)), .meet(target, position: 0)])
        let second = controller.nextSteps(for: job, in: view(), at: start)
        #expect(
            second
                == [.setPhase(.joining(1, of: 1))], "one meeting is enough")
        controller.meetingEnded(of: job.id, target: 0, .success(joined))
        let gathered = controller.takeUp(job, own: own, at: start)
        #expect(gathered == [joined])
        let waiting = controller.nextSteps(for: job, in: view(lagging: joined), at: start)
        #expect(
            waiting
                == [.setPhase(.waitingToServe(joined))])
        let last = controller.nextSteps(for: job, in: view(), at: start)
        #expect(last == [.end(.succeeded)])
    }

    @Test func `a bootstrap assigns the slots when all nodes are members`() {
        var controller = JobController(settings: EngineSettings())
        let here = JoinTarget(host: "a", respPort: 1, busPort: 3)
        let manifest = BootstrapManifest(nodes: [here, target])
        let job = job(.bootstrap(manifest))
        let members = controller.takeUp(job, own: own, at: start)
        #expect(members == [own.node], "this node is not met")
        _ = controller.nextSteps(for: job, in: view(), at: start)
        controller.meetingEnded(of: job.id, target: 1, .success(joined))
        let shards = [own.node, joined].map { state.nodes[$0]!.shard }
        let assignments = zip(shards, manifest.slots).map { SlotAssignment(shard: $0, slots: $1) }
        let steps = controller.nextSteps(for: job, in: view(), at: start)
        #expect(
            steps
                == [.setPhase(.assigningSlots), .assign(assignments)])
    }

    @Test func `a bootstrap goes on if a shard has another primary than it had chosen`() throws {
        var controller = JobController(settings: EngineSettings())
        let here = JoinTarget(host: "a", respPort: 1, busPort: 3)
        let job = job(.bootstrap(BootstrapManifest(nodes: [here, target], replicasPerShard: 1)))
        _ = controller.takeUp(job, own: own, at: start)
        controller.meetingEnded(of: job.id, target: 1, .success(joined))
        var state = state
        let shard = try #require(state.nodes[joined]?.shard)
        _ = state.apply(.arriveNode(joined, nonce: 1), at: 3)
        _ = state.apply(.replicate(own.node, shard, expecting: nil), at: 4)
        let view = JobController.View(state: state, refusals: [:], lagging: nil)
        let assignment = SlotAssignment(shard: shard, slots: .all)
        #expect(controller.nextSteps(for: job, in: view, at: start).last == .assign([assignment]))
    }

    @Test(arguments: [true, false])
    func `a bootstrap waits for a cluster of its own nodes, but not for another one`(isOwn: Bool) {
        let targets = ["a", "b", "c"].map { JoinTarget(host: $0, respPort: 1, busPort: 3) }
        let members = ["b", isOwn ? "c" : "x"].map {
            NodeAddress(host: $0, respPort: 1, httpPort: 2, busPort: 3)
        }
        let here = ClusterOutline(nodeCount: 1, members: [own.address])
        let there = ClusterOutline(nodeCount: 2, members: members)
        let refusal = ClusterError.joinRefused(.apart(here: here, there: there))
        var controller = JobController(settings: EngineSettings())
        let job = job(.bootstrap(BootstrapManifest(nodes: targets)))
        _ = controller.takeUp(job, own: own, at: start)
        controller.meetingEnded(of: job.id, target: 1, .failure(refusal))
        let failure: [JobStep] = [.end(.failed(refusal))]
        let waits = controller.nextSteps(for: job, in: view(), at: start) != failure
        #expect(waits == isOwn)
        let later = controller.nextSteps(for: job, in: view(), at: start.advanced(by: .seconds(20)))
        #expect(later == failure)
    }

    @Test func `a final refusal ends the job, another one is reported and tried again`() {
        var controller = JobController(settings: EngineSettings())
        let job = job(.join(target))
        _ = controller.takeUp(job, own: own, at: start)
        _ = controller.nextSteps(for: job, in: view(), at: start)
        controller.meetingEnded(of: job.id, target: 0, .failure(.noLeader))
        let blocker = JobBlocker(address: target.resp, reason: .noLeader)
        let reported = controller.nextSteps(for: job, in: view(), at: start)
        #expect(reported == [.addBlocker([blocker])])
        let refusal = ClusterError.joinRefused(.bothHaveSeveralNodes)
        controller.meetingEnded(of: job.id, target: 0, .failure(refusal))
        let ended = controller.nextSteps(for: job, in: view(), at: start)
        #expect(ended == [.end(.failed(refusal))])
    }

    @Test func `slots leave quarantine when their owner has seen it, or has no lease`() {
        let shard = ShardID(ofFirstPrimary: joined)
        let entry = SlotQuarantine(shard: shard, slots: SlotSet(), revision: 5)
        let end = start.advanced(by: .seconds(1))
        #expect(entry.release(seen: 4, leaseEnd: end, at: start) == nil)
        #expect(entry.release(seen: 6, leaseEnd: end, at: start) == .releaseSlots(shard, upTo: 6))
        let later = end.advanced(by: .milliseconds(1))
        #expect(entry.release(seen: 4, leaseEnd: end, at: later) == .releaseSlots(shard, upTo: 5))
    }
}
