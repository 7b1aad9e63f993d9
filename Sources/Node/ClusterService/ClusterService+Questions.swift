// Fetches over the bus what only another node knows: the reply to a forwarded client request, or
// the answer to a `NodeQuestion` (see "Any node answers" in ClusterService/DESIGN.md). These
// messages are sent only on demand.

package import ClusterEngine
import DataPath
package import EmberCluster
import GossipProtocol
import WireCodec

/// What a node needs to send requests to other nodes and to answer theirs. It exists from when the
/// node listens on its network ports until it stops.
struct Responder: Sendable {
    let usage: NodeUsage.Source
    let history: UsageHistory
    let reply: @Sendable (ServiceRequest) async -> Result<ServiceReply, ClusterError>
}

extension ClusterService {
    /// Answers a request that another node has forwarded. The reply must be within the limits of
    /// ``ForwardedReply``.
    package typealias ForwardHandler = @Sendable (ForwardedRequest) async -> ForwardedReply

    /// The maximum number of nodes asked concurrently. More would delay Raft and gossip on the
    /// control thread.
    private static let surveyWidth = 64

    // MARK: Asking

    /// Sends the request to the node that it names, and waits for the answer.
    ///
    /// - Throws: ``ClusterError/unknownNode(_:)``; ``ClusterError/overloaded`` or
    ///   ``ClusterError/notReady(_:)`` of either node.
    package func forward(
        _ request: ServiceRequest, within timeout: Duration
    ) async throws(ClusterError) -> ForwardOutcome {
        guard
            case .forwarded(let outcome) = try await control.call(
                .forward(request, within: timeout))
        else {
            throw .internal(
                """
                unexpected response to a request that was forwarded to another node; please \
                report this bug
                """)
        }
        return outcome
    }

    /// Asks a member, which may be this node. Nil if another one gives no answer in time.
    ///
    /// - Throws: Why this node cannot answer or ask, and ``ClusterError/slowPattern``.
    func ask(_ question: NodeQuestion, of node: NodeID) async throws(ClusterError) -> NodeAnswer? {
        guard node != view.selfID else { return try await answer(question) }
        // A node that is starting or stopping asks nobody.
        _ = try published.responder
        let bytes = question.wireBytes
        guard bytes.count <= ServiceRequest.questionByteLimit else {
            throw .unsupported("the request is too large to be sent to another node")
        }
        do throws(ClusterError) {
            let outcome = try await forward(.question(bytes, to: node), within: question.timeout)
            guard case .answered(.answer(let answer)) = outcome else { return nil }
            return try? NodeAnswer(message: answer)
        } catch {
            // Only this error is caused by the question itself, so a retry cannot help. Any other
            // error counts as a missing answer.
            if error == ClusterError.slowPattern { throw error }
            return nil
        }
    }

    /// Asks several members concurrently. Members that do not answer are missing from the result.
    ///
    /// - Parameters:
    ///   - view: Members that are down in it are not asked; nil to ask all.
    ///   - width: The maximum number of members asked concurrently.
    func survey(
        _ question: NodeQuestion, of nodes: [NodeID], in view: ClusterView?,
        width: Int = ClusterService.surveyWidth
    ) async -> [NodeID: NodeAnswer] {
        guard (try? published.responder) != nil else { return [:] }
        let present = nodes.filter { $0 == view?.selfID || view?.health(of: $0).isPresent != false }
        return await withTaskGroup(of: (node: NodeID, answer: NodeAnswer?).self) { group in
            var answers: [NodeID: NodeAnswer] = [:]
            for (index, node) in present.enumerated() {
                if index >= width, let done = await group.next() {
                    answers[done.node] = done.answer
                }
                group.addTask { (node, try? await ask(question, of: node)) }
            }
            for await done in group { answers[done.node] = done.answer }
            return answers
        }
    }

    /// The resource usage of the members. It omits those that are down, take more than a second to
    /// answer, or are running a slow script.
    package func usage(of nodes: [NodeID], in view: ClusterView) async -> [NodeID: NodeUsage] {
        await survey(.usage, of: nodes, in: view).compactMapValues {
            if case .usage(let usage) = $0 { usage } else { nil }
        }
    }

    /// The memory use and limits of the members. It omits the same members as ``usage(of:in:)``.
    package func memory(of nodes: [NodeID], in view: ClusterView) async -> [NodeID: NodeMemory] {
        await survey(.memory, of: nodes, in: view).compactMapValues {
            if case .memory(let memory) = $0 { memory } else { nil }
        }
    }

    /// The recent usage samples of the members. It omits those that are down or take more than a
    /// second to answer.
    package func usageHistory(
        of nodes: [NodeID], in view: ClusterView
    ) async -> [NodeID: [UsageSample]] {
        await survey(.usageHistory, of: nodes, in: view).compactMapValues {
            if case .usageHistory(let samples) = $0 { samples } else { nil }
        }
    }

    // MARK: Answering

    /// Enables requests between this node and other nodes, in both directions.
    ///
    /// - Parameter answerClient: Handles the client requests that other nodes forward to this one.
    package func answerNodes(
        usage: @escaping NodeUsage.Source, answerClient: @escaping ForwardHandler
    ) {
        published.open(
            Responder(usage: usage, history: UsageHistory()) { request in
                switch request {
                case .client(let request): return .success(.client(await answerClient(request)))
                case .question(let bytes, _): return await reply(toQuestion: bytes)
                }
            })
    }

    private func reply(toQuestion bytes: [UInt8]) async -> Result<ServiceReply, ClusterError> {
        guard let question = try? NodeQuestion(message: bytes) else {
            let message = "cannot decode a request from another node; check the nodes' versions"
            return .failure(.unsupported(message))
        }
        do throws(ClusterError) {
            let encoded = try await answer(question).wireBytes
            // An oversized answer would make the asking node close the stream.
            guard encoded.count <= ServiceReply.answerByteLimit else {
                return .failure(
                    .unsupported(
                        "the response is too large to be sent to another node"))
            }
            return .success(.answer(encoded))
        } catch {
            return .failure(error)
        }
    }

    private func answer(_ question: NodeQuestion) async throws(ClusterError) -> NodeAnswer {
        let responder = try published.responder
        let source = responder.usage
        switch question {
        case .usage: return .usage(try ownUsage(from: source))
        case .usageHistory: return .usageHistory(responder.history.samples(at: now()))
        case .recovery(let step): return .recovery(try await take(step))
        case .latency: return .latency(published.latency)
        case .memory:
            guard let usage = keys.unlessStalled(source) else { throw .slowCommand }
            return .memory(usage.memory)
        case .boot:
            // A node that a quorum recovery has fenced cannot vote. Refuse to answer, so that no
            // maintenance window is granted that relies on its vote.
            guard !view.condition.isFenced else { throw .notReady("the node is fenced") }
            let risk = published.restartRisk()
            return .boot(localReading.view.boot, restartRisk: risk)
        case .hotKeys(let window, let database, let order):
            return .hotKeys(try await measureHotKeys(of: database, by: order, for: window))
        case .slowCommands(let query): return .slowCommands(ownSlowCommands(query))
        case .clients(let query): return .clients(await ownClients(for: query))
        case .closeClients(let filter):
            return .closeClients(await published.clients?.close(filter) ?? ClosedClients())
        case .revokedClients(let change):
            return .revokedClients(try await ownRevokedCount(by: change))
        case .passwordLogins(let user, let passwords):
            let counts = published.clients?.countLogins(of: user, with: passwords)
            return .passwordLogins(counts ?? passwords.map { _ in 0 })
        case .keys(let filter, let cursor, let budget):
            return .keys(try await scanHere(filter, from: cursor, budget: budget))
        case .streamEnd(let shard): return .streamEnd(try await leasedPosition(of: shard))
        case .archive(let question):
            return .archive(await ArchiveResponder(service: self).answer(question))
        case .exportSurvey(let id, let countsKeys):
            return .exportSurvey(try await surveyTarget(of: id, countsKeys: countsKeys))
        case .dataOrigin: return .dataOrigin(replicas.status?.origin ?? 0)
        case .importStatus(let id):
            let state = localReading.view.state
            guard let job = state.jobs[id], job.copyRequest != nil else {
                throw .unknownJob(id.description)
            }
            return .importStatus(
                ImportStatus(of: job, imports.progress(of: id), in: state))
        }
    }

    private func ownUsage(from source: @escaping NodeUsage.Source) throws(ClusterError) -> NodeUsage
    {
        let read = keys.countingKeys(source)
        guard var usage = keys.unlessStalled(read) else { throw .slowCommand }
        usage.loading = published.effects.loadProgress(at: now())
        let view = localReading.view
        if let id = view.selfNode?.shard, let (shard, status) = try? replication(of: id, in: view) {
            usage.replicas = shard.replicas.map { LinkedReplica($0, seenBy: status) }
        }
        return usage
    }
}

extension ClusterView {
    /// The node that should answer a client's read which asks all members.
    ///
    /// In a large cluster that is the leader. Otherwise a console behind a load balancer, or a
    /// monitor that polls each node, would make every node keep a stream to every other. A node
    /// answers by itself while it knows of a problem that the leader cannot see.
    package var surveyor: NodeID {
        guard state.isLarge, membership == .member,
            condition.secondLeader == nil, condition.notFormed == nil,
            let leader = leader?.id, health(of: leader) == .alive
        else { return selfID }
        return leader
    }
}

extension SlotKeys {
    /// Wraps `source` so that the usage also has the number of keys, which `source` does not fill
    /// in.
    func countingKeys(_ source: @escaping NodeUsage.Source) -> NodeUsage.Source {
        return {
            var usage = source()
            usage.keyCount = self.totalKeyCount
            return usage
        }
    }
}
