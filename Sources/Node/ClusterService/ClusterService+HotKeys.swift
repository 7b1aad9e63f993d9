// The hottest keys of the whole cluster (DESIGN D24). All nodes measure at once, because replicas
// serve reads too.

package import ClusterEngine
@_spi(Mutants) package import EmberCluster
import Keyspace

/// The commands of clients during a measurement, for each second.
package struct KeyRates: Equatable, Sendable {
    /// A key that commands have named. Its rates are estimates.
    package struct Key: Equatable, Sendable {
        package let name: KeyName
        package let slot: HashSlot
        package fileprivate(set) var reads: Double
        package fileprivate(set) var writes: Double

        package init(_ name: KeyName, slot: HashSlot, reads: Double, writes: Double) {
            self.name = name
            self.slot = slot
            self.reads = reads
            self.writes = writes
        }
    }

    /// The most keys that a client may ask for. Each node reports so many, so that sums over
    /// replicas lack few parts. A sampler keeps a few more.
    package static let keyLimit = 100
    /// How long a measurement may take. It must end before common proxies time out.
    package static let windowRange = Duration.milliseconds(10)...Duration.seconds(60)

    /// All commands on keys.
    package fileprivate(set) var commands: Double
    /// The hottest first.
    package fileprivate(set) var keys: [Key]

    package init(commands: Double, keys: [Key]) {
        self.commands = commands
        self.keys = keys
    }

    /// Adds the measurement of another node. The keys are out of order then.
    fileprivate mutating func add(_ other: KeyRates) {
        commands += other.commands
        for key in other.keys {
            guard let index = keys.firstIndex(where: { $0.slot == key.slot && $0.name == key.name })
            else {
                keys.append(key)
                continue
            }
            if Mutant.hotKeysNotSummed.isPlanted { continue }
            keys[index].reads += key.reads
            keys[index].writes += key.writes
        }
    }
}

extension ClusterService {
    /// Samples the commands of all members for a while.
    ///
    /// - Parameter database: Nil in the keyspace `slots`.
    /// - Returns: The sum, with up to `count` keys; and the members that it lacks, ascending.
    /// - Throws: ``ClusterError/notReady(_:)`` if this node cannot measure now.
    package func hotKeys(
        of database: Database? = nil, for window: Duration, count: Int, in view: ClusterView
    ) async throws(ClusterError) -> (rates: KeyRates, unreported: [NodeID]) {
        let others = view.state.nodes.map(\.id).filter { $0 != view.selfID }
        let question = NodeQuestion.hotKeys(window: window, database: database)
        async let surveyed = survey(question, of: others, in: view, width: .max)
        var sum = try await measureHotKeys(of: database, for: window)
        let answers = await surveyed
        var unreported: [NodeID] = []
        for node in others.sorted() {
            if case .hotKeys(let rates) = answers[node] {
                sum.add(rates)
            } else {
                unreported.append(node)
            }
        }
        sum.keys.sort { $0.reads + $0.writes > $1.reads + $1.writes }
        sum.keys = Array(sum.keys.prefix(count))
        return (sum, unreported)
    }

    /// Samples the commands of this node's clients.
    func measureHotKeys(of database: Database?, for window: Duration) async throws(ClusterError)
        -> KeyRates
    {
        guard let store else { throw .unsupported("this node does not store keys") }
        let id = control.randomNumber()
        let (isAdmitted, start) = try await withKeys {
            (store.beginSampling(id, in: database), now())
        }
        if isAdmitted { await control.sleep(for: window) }
        let hot = await keys.perform { store.endSampling(id, limit: KeyRates.keyLimit) }
        guard isAdmitted else {
            throw .notReady(
                """
                \(HotKeys.samplerLimit) hot key measurements are already running, which is the \
                limit; retry later
                """)
        }
        let seconds = max(start.duration(to: now()), window) / Duration.seconds(1)
        let rates = hot.keys.map {
            KeyRates.Key(
                KeyName($0.name, limit: HotKeys.nameByteLimit), slot: $0.counts.slot,
                reads: Double($0.counts.reads) / seconds, writes: Double($0.counts.writes) / seconds
            )
        }
        return KeyRates(commands: Double(hot.commandCount) / seconds, keys: rates)
    }
}
