// The hottest keys of the whole cluster (see "Scans" in Keyspace/DESIGN.md). All nodes measure at
// once, because replicas serve reads too.

package import ClusterEngine
@_spi(Mutants) package import EmberCluster
package import Keyspace

/// The rates of client commands during a hot key measurement, per second.
package struct KeyRates: Equatable, Sendable {
    /// A key that commands have named. Its rates are estimates.
    package struct Key: Equatable, Sendable {
        /// Equal names in different databases are different keys.
        fileprivate struct Identity: Hashable {
            let name: KeyName
            let slot: HashSlot
        }

        package let name: KeyName
        package let slot: HashSlot
        package fileprivate(set) var reads: Double
        package fileprivate(set) var writes: Double
        /// Bytes per second of the requests and replies for this key.
        package fileprivate(set) var bytes: Double
        /// The nodes that have reported it. Empty in the answer of one node.
        package fileprivate(set) var nodes: [NodeID] = []

        package init(_ name: KeyName, slot: HashSlot, reads: Double, writes: Double, bytes: Double)
        {
            self.name = name
            self.slot = slot
            self.reads = reads
            self.writes = writes
            self.bytes = bytes
        }

        fileprivate func rate(of order: HotKeyOrder) -> Double {
            order == .bytes ? bytes : reads + writes
        }
    }

    /// The maximum number of keys that a client may request. Each node always reports up to this
    /// many, so that a key's sum over several nodes rarely misses a part. A sampler tracks a few
    /// more.
    package static let keyLimit = 100
    /// How long a measurement may take. It must end before common proxies time out.
    package static let windowRange = Duration.milliseconds(10)...Duration.seconds(60)

    /// Commands per second, on all keys.
    package fileprivate(set) var commands: Double
    /// Bytes per second of the requests and replies of those commands.
    package fileprivate(set) var bytes: Double
    /// The most used keys, hottest first.
    package fileprivate(set) var keys: [Key]

    package init(commands: Double, bytes: Double, keys: [Key]) {
        self.commands = commands
        self.bytes = bytes
        self.keys = keys
    }

    /// Adds the measurement of a node. Afterwards, `keys` is no longer sorted.
    ///
    /// - Parameter positions: The index in `keys` of each key that has been added.
    fileprivate mutating func add(
        _ other: KeyRates, of node: NodeID, positions: inout [Key.Identity: Int]
    ) {
        commands += other.commands
        bytes += other.bytes
        for var key in other.keys {
            key.nodes = [node]
            let identity = Key.Identity(name: key.name, slot: key.slot)
            guard let index = positions[identity] else {
                positions[identity] = keys.count
                keys.append(key)
                continue
            }
            if Mutant.hotKeysNotSummed.isPlanted { continue }
            keys[index].reads += key.reads
            keys[index].writes += key.writes
            keys[index].bytes += key.bytes
            keys[index].nodes += key.nodes
        }
    }
}

extension ClusterService {
    /// How long a measurement waits for the store's locks, at its start and at its end. Both waits
    /// together are shorter than the timeout of the node that asks for the measurement.
    private static let samplerTimeout = Duration.milliseconds(1_400)

    /// Samples the commands of all members for a while. The result has the names of keys; see
    /// ``mayReadKeys``.
    ///
    /// - Parameter database: Nil in the keyspace `slots`.
    /// - Returns: The summed rates, with up to `count` keys, and the members that have not
    ///   reported, in ascending order. This node can be one of those members.
    package func hotKeys(
        of database: Database? = nil, by order: HotKeyOrder = .requests, for window: Duration,
        count: Int, in view: ClusterView
    ) async -> (rates: KeyRates, unreported: [NodeID]) {
        let nodes = view.state.nodes.map(\.id).sorted()
        let question = NodeQuestion.hotKeys(window: window, database: database, order: order)
        let answers = await survey(question, of: nodes, in: view, width: .max)
        var sum = KeyRates(commands: 0, bytes: 0, keys: [])
        var positions: [KeyRates.Key.Identity: Int] = [:]
        var unreported: [NodeID] = []
        for node in nodes {
            if case .hotKeys(let rates) = answers[node] {
                sum.add(rates, of: node, positions: &positions)
            } else {
                unreported.append(node)
            }
        }
        sum.keys.sort { $0.rate(of: order) > $1.rate(of: order) }
        sum.keys = Array(sum.keys.prefix(count))
        return (sum, unreported)
    }

    /// Samples the commands of this node's clients.
    func measureHotKeys(
        of database: Database?, by order: HotKeyOrder, for window: Duration
    ) async throws(ClusterError) -> KeyRates {
        guard let store else { throw .unsupported("this node does not store keys") }
        try refuseWhileBusy()
        let id = control.randomNumber()
        let begun = await keys.perform(within: Self.samplerTimeout, isShort: true) {
            (isAdmitted: store.beginSampling(id, in: database, by: order), at: now())
        }
        if begun?.isAdmitted == true { await control.sleep(for: window) }
        // Stop the sampler even if its start has timed out. The stop is queued behind the start, so
        // a sampler that starts late is still removed.
        let timeout = begun == nil ? .zero : Self.samplerTimeout
        let hot = await keys.perform(within: timeout, isShort: true) {
            store.endSampling(id, limit: KeyRates.keyLimit)
        }
        guard let begun, let hot else { throw .slowCommand }
        guard begun.isAdmitted else {
            throw .notReady(
                """
                \(HotKeys.samplerLimit) hot key measurements are already running, which is the \
                limit; retry later
                """)
        }
        return KeyRates(hot, over: max(begun.at.duration(to: now()), window))
    }
}

extension KeyRates {
    fileprivate init(_ hot: HotKeys, over time: Duration) {
        func rate(_ count: UInt64) -> Double { Double(count) / (time / .seconds(1)) }
        let keys = hot.keys.map {
            Key(
                KeyName($0.name, limit: HotKeys.nameByteLimit), slot: $0.counts.slot,
                reads: rate($0.counts.reads), writes: rate($0.counts.writes),
                bytes: rate($0.counts.byteCount))
        }
        self.init(commands: rate(hot.commandCount), bytes: rate(hot.byteCount), keys: keys)
    }
}
