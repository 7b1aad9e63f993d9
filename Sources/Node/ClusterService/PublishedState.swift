package import ClusterEngine
package import DataPath
package import EmberCluster
package import KeyImport
import Synchronization

/// The one place where the control plane publishes what it knows.
///
/// Writer: the control thread. Readers: any thread. A reader holds an immutable value; the lock
/// covers only the swap of a reference. The I/O threads read only ``serving``.
package final class PublishedState: Sendable {
    private struct Waiter {
        let id: UInt64
        let deadline: Instant
        let isSatisfied: @Sendable (ClusterView) -> Bool
        let continuation: CheckedContinuation<ClusterView, Never>
    }

    private struct State {
        var view: ClusterView
        var waiters: [Waiter] = []
        var lastWaiter: UInt64 = 0
        var isClosed = false
    }

    /// Checks a parameter of ``ClusterSettings/parameters``, and returns its name and value as
    /// `CONFIG GET` shows them.
    package typealias ParameterParser =
        @Sendable (_ name: String, _ value: String?) throws(ClusterError) -> (
            name: String, value: String?
        )

    private struct Parser {
        let parse: ParameterParser
    }

    private struct RestartCheck {
        let run: @Sendable () -> String?
    }

    private let state: Mutex<State>
    private let memoryFull = Atomic<Bool>(false)
    private let symptoms = Atomic<UInt8>(0)
    private let lastLatency = Mutex(NodeLatency())
    private let loopbackOnly = Atomic<Bool>(false)
    private let parameterParser = Mutex<Parser?>(nil)
    private let restartCheck = Mutex<RestartCheck?>(nil)
    private let host = Mutex<[HostCondition.Name: HostCondition]>([:])
    private let lastLookupFailure = Mutex<String?>(nil)
    private let localListener = Mutex<LocalListener?>(nil)
    private let localClients = Mutex<(any NodeClients)?>(nil)
    private let views = Atomic<UInt64>(1)
    private let coverageRule = Atomic<Bool>(false)
    private let openResponder = Mutex<Responder?>(nil)
    /// Signals each time the published cluster state changes in content; see
    /// ``ClusterView/hasSameContent(as:)``.
    package let content = ChangeSignal()
    /// Remembers when this node first saw each finding.
    let findings = FindingHistory()
    /// The latest plans for the spec.
    let plans = PlanCache()
    /// The changes of function libraries that clients have requested through this node.
    let answeredChanges = AnsweredChanges()
    /// The load that this node has seen as the leader.
    let load = LoadMonitor()
    /// The journal of cluster events, which are derived by comparing successive published states.
    package let events = EventJournal()
    /// The slow and the very large commands of this node's clients.
    package let commandLog = CommandLog()
    /// Who may log in.
    package let access = AccessGate()
    /// What the I/O threads need to serve commands: the owner of each slot, the lease, and the
    /// replication offsets up to which replies may be sent.
    package let serving: ServingState

    package init(view: ClusterView) {
        state = Mutex(State(view: view))
        serving = ServingState(view: view)
        access.follow(view)
    }

    // MARK: Reading

    package var view: ClusterView { state.withLock { $0.view } }

    /// A counter that increases with every published ``view``; never 0. A cache must read it before
    /// it reads the view, so that no change is missed.
    package var viewGeneration: UInt64 { views.load(ordering: .acquiring) }

    /// Whether the control thread has stopped.
    package var isClosed: Bool { state.withLock { $0.isClosed } }

    package var routing: RoutingSnapshot { serving.routing }
    package var effects: EffectProgress { serving.effects }
    package var readers: TopologyReaders { serving.readers }

    /// Until when this node may serve its slots, on the clock of ``ControlPlane/now()``.
    package var leaseDeadline: Instant { serving.servingTerm.leaseDeadline }

    /// Whether the keys are being read from the disk, so that none can be served.
    package var isLoading: Bool { effects.isLoading }

    /// Whether only clients on this machine can connect.
    package var isLoopbackOnly: Bool {
        get { loopbackOnly.load(ordering: .relaxed) }
        set { loopbackOnly.store(newValue, ordering: .relaxed) }
    }

    /// The latest report of this condition of the host; nil when there is none.
    package func condition(_ name: HostCondition.Name) -> HostCondition? {
        host.withLock { $0[name] }
    }

    /// Waits for the first view that satisfies the predicate, or returns the current view after the
    /// deadline. The predicate runs under the lock at every publication, several times a second, so
    /// it must read nothing but the view that it is given.
    package func view(
        by deadline: Instant, satisfying isSatisfied: @escaping @Sendable (ClusterView) -> Bool
    ) async -> ClusterView {
        await withCheckedContinuation { continuation in
            let ready: ClusterView? = state.withLock { state in
                if state.isClosed || isSatisfied(state.view) { return state.view }
                state.lastWaiter += 1
                state.waiters.append(
                    Waiter(
                        id: state.lastWaiter, deadline: deadline, isSatisfied: isSatisfied,
                        continuation: continuation))
                return nil
            }
            if let ready { continuation.resume(returning: ready) }
        }
    }

    // MARK: Requests of other nodes

    func open(_ responder: Responder) { openResponder.withLock { $0 = responder } }

    var responder: Responder {
        get throws(ClusterError) {
            if let responder = openResponder.withLock({ $0 }) { return responder }
            throw .notReady("node \(view.selfID.short) is starting or stopping")
        }
    }

    /// Answers another node's question, or a client request that it has forwarded.
    package func answer(_ request: ServiceRequest) async -> Result<ServiceReply, ClusterError> {
        do { return try await responder.reply(request) } catch { return .failure(error) }
    }

    // MARK: Memory

    /// Whether this node's store refuses writes for lack of memory.
    package var isMemoryFull: Bool {
        get { memoryFull.load(ordering: .relaxed) }
        set { memoryFull.store(newValue, ordering: .relaxed) }
    }

    // MARK: Clients

    /// The problems that this node's clients currently experience. The control thread reports them.
    package var clientSymptoms: ClientProblem.Symptoms {
        ClientProblem.Symptoms(rawValue: symptoms.load(ordering: .relaxed))
    }

    /// The latest measurement of the RESP server.
    package var latency: NodeLatency {
        get { lastLatency.withLock { $0 } }
        set {
            lastLatency.withLock { $0 = newValue }
            note(.slow, isPresent: newValue.isSlow)
        }
    }

    private func note(_ symptom: ClientProblem.Symptoms, isPresent: Bool) {
        if isPresent {
            symptoms.bitwiseOr(symptom.rawValue, ordering: .relaxed)
        } else {
            symptoms.bitwiseAnd(~symptom.rawValue, ordering: .relaxed)
        }
    }

    // MARK: Parameters

    package func parseParameters(with parser: @escaping ParameterParser) {
        parameterParser.withLock { $0 = Parser(parse: parser) }
    }

    /// The change with its parameters in their normal form.
    ///
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` if this node would refuse one.
    func normalized(_ change: SettingsChange) throws(ClusterError) -> SettingsChange {
        guard !change.parameters.isEmpty else { return change }
        guard let parser = parameterParser.withLock({ $0 }) else {
            throw .notReady("this node is not listening for Redis clients yet")
        }
        var normal = change
        normal.parameters = [:]
        for (name, value) in change.parameters.sorted(by: { $0.key < $1.key }) {
            let parsed = try parser.parse(name, value)
            guard normal.parameters.updateValue(parsed.value, forKey: parsed.name) == nil else {
                throw .invalidArgument(
                    pointer: "/parameters", message: "contains \(parsed.name) twice")
            }
        }
        return normal
    }

    // MARK: Restarts

    package func checkRestarts(with check: @escaping @Sendable () -> String?) {
        restartCheck.withLock { $0 = RestartCheck(run: check) }
    }

    /// Why a restart of this node would make things worse, as a clause; nil if it would not. A node
    /// with such a risk gets no maintenance window. The check may read files.
    func restartRisk() -> String? {
        let check = restartCheck.withLock { $0 }
        return check?.run()
    }

    // MARK: Full coverage

    /// `cluster-require-full-coverage` of this node: if true, it serves its slots only while all
    /// slots are served. Off by default, because one lost shard would stop all others.
    package var requiresFullCoverage: Bool { coverageRule.load(ordering: .relaxed) }

    package func requireFullCoverage(_ isRequired: Bool) {
        // Under the lock, because a view may be published at the same moment.
        state.withLock { state in
            serving.isHeldBack = isRequired && !state.view.hasFullCoverage
            coverageRule.store(isRequired, ordering: .relaxed)
        }
        views.wrappingAdd(1, ordering: .releasing)
    }

    // MARK: State

    /// Whether `CLUSTER INFO` reports `cluster_state:ok` (see "Shards, epochs, slots" in
    /// EmberCluster/DESIGN.md).
    package func isOK(_ view: ClusterView) -> Bool {
        requiresFullCoverage ? view.isServingEverything : view.isServing
    }

    // MARK: Publishing

    /// Starts recording cluster events. `clock` returns milliseconds since 1970.
    func keepEvents(clock: @escaping @Sendable () -> Int64) {
        state.withLock { events.begin(with: $0.view, clock: clock) }
    }

    package func publish(_ view: ClusterView, at now: Instant) {
        // Update the routing before publishing the view, because a client that sees a newly
        // assigned slot in the view may use it at once.
        let former = self.view
        serving.follow(view, after: former)
        access.follow(view)
        let isNew = !view.hasSameContent(as: former)
        state.withLock { state in
            state.view = view
            // Record the events under the lock, so that readers see a view and its events together.
            if isNew { events.note(view) }
            if requiresFullCoverage { serving.isHeldBack = !view.hasFullCoverage }
            // Increment under the lock too, so that a client that has seen this view cannot get a
            // reply cached from an older one.
            views.wrappingAdd(1, ordering: .releasing)
            if isNew { content.advance() }
        }
        if isNew { content.resumeAll() }
        resumeWaiters(view, at: now)
    }

    /// Ends the waits for a view that are late. The control thread calls it at each tick, because a
    /// quiet node publishes few views.
    package func checkWaiters(at now: Instant) {
        let isDue = state.withLock { $0.waiters.contains { $0.deadline <= now } }
        if isDue { resumeWaiters(view, at: now) }
    }

    /// Publishes the deadline of this node's lease. Without a valid lease, commands wait for a new
    /// one until `end`.
    package func publishLease(until deadline: Instant, orWaitUntil end: Instant = .zero) {
        serving.publishLease(until: deadline, orWaitUntil: end)
    }

    /// Where this process can connect to its own RESP ports; nil until they are open.
    package var listener: LocalListener? {
        get { localListener.withLock { $0 } }
        set { localListener.withLock { $0 = newValue } }
    }

    /// This node's Redis connections; nil until the RESP ports are open.
    package var clients: (any NodeClients)? {
        get { localClients.withLock { $0 } }
        set { localClients.withLock { $0 = newValue } }
    }

    /// Why the host name of another node cannot be resolved, as a clause; nil if no such failure is
    /// known.
    package var lookupFailure: String? {
        get { lastLookupFailure.withLock { $0 } }
        set { lastLookupFailure.withLock { $0 = newValue } }
    }

    /// Reports a changed condition. Any thread may call this.
    package func report(_ condition: HostCondition) {
        host.withLock { host in
            host[condition.name] = condition
            let isLockedOut = host.values.contains { !$0.isWell && $0.name.locksClientsOut }
            note(.lockedOut, isPresent: isLockedOut)
        }
    }

    /// Wakes all waiters. Call it when the control thread has stopped, and publishes nothing more.
    package func close() {
        let (view, waiters) = state.withLock { state in
            state.isClosed = true
            defer { state.waiters = [] }
            return (state.view, state.waiters)
        }
        for waiter in waiters { waiter.continuation.resume(returning: view) }
        content.close()
        openResponder.withLock { $0 = nil }
    }

    private func resumeWaiters(_ view: ClusterView, at now: Instant) {
        let done = state.withLock { state in
            let done = state.waiters.filter { $0.deadline <= now || $0.isSatisfied(view) }
            state.waiters.removeAll { waiter in done.contains { $0.id == waiter.id } }
            return done
        }
        for waiter in done { waiter.continuation.resume(returning: view) }
    }
}
