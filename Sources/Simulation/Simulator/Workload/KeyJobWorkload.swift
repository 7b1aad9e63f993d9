// Operators delete, expire and count keys by pattern, while primaries fail and slots move.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

/// The keys of the key jobs. They are written before the faults, and no client touches them.
enum JobKeys: String, CaseIterable {
    case deleted, expiring, counted

    /// With databases, the jobs visit the first one. The second one has keys of the same names.
    static func databases(in plan: Plan) -> (visited: Database?, spared: Database?) {
        plan.keyspace == .databases ? (Database(3), Database(7)) : (nil, nil)
    }

    var request: KeyJobRequest {
        let action: KeyJobRequest.Action =
            switch self {
            case .deleted: .delete
            // No jump of a clock reaches a week.
            case .expiring: .expire(milliseconds: 7 * 86_400_000, .ifNone)
            case .counted: .count
            }
        return KeyJobRequest(action, matching: Array("*}\(rawValue):*".utf8))
    }

    /// Migrations take ranges around the watched slots, so these slots lie near them.
    private static let nearTags: [[UInt8]] = Array(
        (0...).lazy.map { Array("tag\($0)".utf8) }.filter { tag in
            History.watchedSlots.contains { (1...20).contains(abs($0.index - keySlot(tag).index)) }
        }.prefix(36))

    /// Only the watched slots open. Without open slots, other checkers follow all their keys.
    func names(in plan: Plan) -> [[UInt8]] {
        let tags = Self.nearTags + (plan.clients.openSlots > 0 ? DataClient.keys : [])
        return tags.flatMap { tag in
            (0..<4).map { Array("{".utf8) + tag + Array("}\(rawValue):\($0)".utf8) }
        }
    }
}

extension World {
    /// Writes the keys, and starts one job for each kind of them at some time during the faults.
    func startKeyJobs() {
        guard plan.clients.hasKeyJobs else { return }
        var random = streams.stream("key jobs")
        let names = JobKeys.allCases.flatMap { $0.names(in: plan) }
        let (visited, spared) = JobKeys.databases(in: plan)
        for node in nodes {
            if let spared { write(names, in: spared, at: node) }
            write(names, in: visited, at: node)
        }
        for keys in JobKeys.allCases {
            var request = keys.request
            request.database = visited
            request.rateLimit = random.pick([0, 25, 25, 80])
            var delay = Int64(random.below(Int(plan.faultDuration / 1_500_000))) * 1_000_000
            // A slow deletion is half done when the primary dies.
            if keys == .deleted, let takeOver = plan.takeOverTime {
                request.rateLimit = 25
                delay = max(0, takeOver - 4_500_000_000)
            }
            let job = Job(
                id: JobID(at: nodes[0].clock.wallMilliseconds(at: time), using: &random),
                kind: .keyJob(request), createdAt: 0, createdBy: "simulator")
            spawn { [self, delay] in
                await sleep(delay)
                await create(job)
            }
        }
    }

    private func create(_ job: Job) async {
        for node in nodes + nodes where !isWorkloadOver {
            guard let api = api(of: node), api.service.view.state.id == cluster else { continue }
            if (try? await api.control.call(.propose(.createJob(job)))) != nil { return }
        }
    }

    /// Sets those of the keys that the node serves.
    func write(_ names: [[UInt8]], in database: Database? = nil, at node: SimNode) {
        guard let process = node.process else { return }
        refresh(node, process)
        for name in names
        where process.gate.mayServe && process.gate.serves(keySlot(name, in: database)) {
            _ = execute("SET", name, ["1"], in: database, at: node)
        }
        for checker in checkers { checker.moved(node, in: self) }
        process.keyDisk?.commit()
    }

    /// Executes a command on one key in the node's store, without asking its gate.
    func execute(
        _ name: String, _ key: [UInt8], _ rest: [String] = [], in database: Database? = nil,
        at node: SimNode
    ) -> String {
        var reply = ReplyWriter(capacity: 64)
        withCommandFrame([Array(name.utf8), key] + rest.map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            let now = node.clock.wallMilliseconds(at: time)
            let slot = keySlot(key, in: database)
            node.process?.keyspace.execute(
                KeyspaceCall(id, frame, slot: slot, in: database, now: now), into: &reply)
        }
        return String(decoding: reply.bytes.dropLast(2), as: UTF8.self)
    }
}

extension Plan {
    /// When an operator promotes a replica, in nanoseconds; nil if that is not planned.
    fileprivate var takeOverTime: Int64? {
        schedule.faults.first { if case .takeOver = $0.action { true } else { false } }?.at
    }

    /// Key jobs meet migrations and failovers, open slots, or replicas that lack their changes.
    static func keyJobs(_ random: inout SplitMix64) -> Plan {
        var plan: Plan
        switch random.below(5) {
        case 0: plan = .openingSlots(&random)
        case 1, 2: plan = .laggingReplicas(&random)
        default:
            plan = .keepingKeys(&random)
            plan.keepingShare = 700
            plan.addMigrations(count: 10 + random.below(20), &random)
            plan.addFaults([.crash, .pause, .partition, .network], count: random.below(8), &random)
            plan.addHandovers(&random)
        }
        plan.clients.hasKeyJobs = true
        return plan
    }

    /// The first primary loses its only replica, and dies later. After ten seconds the replica is
    /// not in sync any more, and only an operator can promote it.
    private static func laggingReplicas(_ random: inout SplitMix64) -> Plan {
        var plan = keepingKeys(&random)
        plan.spareCount = 1
        plan.replicaCount = 1
        plan.promisingShare = 100
        func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
        let replica = plan.nodeCount
        let death = random.pick([4_000, 14_000]) + random.below(2_000)
        plan.faultDuration = time(death + 4_000)
        plan.schedule = Schedule([
            Fault(at: time(1_000), .split(1, 1 << replica), for: time(death)),
            Fault(at: time(death), .kill(0), for: time(4_000)),
            Fault(at: time(death + 2_000), .takeOver(replica)),
        ])
        return plan
    }
}
