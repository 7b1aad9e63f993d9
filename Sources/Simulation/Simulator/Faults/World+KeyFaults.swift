// Faults of the disks that keep keys, and what operators do about them.

import ClusterEngine
import ShardReplication

/// The second failure that comes while a replica takes a copy.
package enum CopyFailure: String, Hashable, Sendable, CaseIterable {
    /// The primary's process ends.
    case primary
    /// It ends, and comes back without its keys.
    case primaryKeys = "primarykeys"
    /// Its machine loses power, so the link stays open.
    case primaryPower = "primarypower"
    /// The replica's machine loses power.
    case replica
    /// Both machines lose power.
    case both
}

extension World {
    /// Another user of the volume takes all of the free space but so many per mille of its size.
    func fillKeyDisk(of node: SimNode, leaving permille: Int) {
        let disk = node.volume.keys
        guard let capacity = disk.capacity else { return }
        disk.foreignByteCount = max(0, capacity - disk.byteCount - capacity * permille / 1_000)
    }

    /// No write or flush of keys ends meanwhile. The threads that write wait too.
    func hangKeyDisk(of node: SimNode, for duration: Int64) {
        node.keyHang = time...(time + duration)
        guard let process = node.process, process.keyDisk != nil else { return }
        process.busyUntil = max(process.busyUntil, time + duration)
        process.lockedUntil = process.busyUntil
    }

    /// Flips a flushed bit, or cuts a file, while the process is down.
    func damageKeys(of node: SimNode) {
        let flushed = node.process?.keyDisk?.flushedSizes
        end(node, .killed)
        guard let flushed else { return }
        for checker in checkers { checker.keysWillBeDamaged(at: node, flushed: flushed) }
        guard let damage = node.volume.keys.damageSegment(using: &faultRandom) else { return }
        node.hadKeyDamage = true
        node.keyLosses.append(0...time)
        log.add(.fault, node: node.index, at: time, 0) { "damaged: \(damage)" }
    }

    /// The folder of the keys is removed while the process is down.
    func removeKeys(of node: SimNode) {
        end(node, .killed)
        node.volume.keys.removeAll()
        storage.archive?.removalTimes.append(wallMilliseconds)
        node.hadKeyDamage = true
        node.keyLosses.append(0...time)
    }

    /// The node's link may have begun the copy that the first interruption waits for.
    func interruptCopy(at node: SimNode, _ process: SimProcess) {
        guard let (failure, absence) = ambushes.ofCopies.first,
            let link = process.replicator.primary,
            link.phase == .copying, link.copiedBytes > 0,
            let primary = nodes.first(where: { $0.isUp && $0.identity?.node == link.primary })
        else { return }
        ambushes.ofCopies.removeFirst()
        counters.ambushes += 1
        let actions: [Fault.Action] =
            switch failure {
            case .primary: [.kill(primary.index)]
            case .primaryKeys: [.loseKeys(primary.index)]
            case .primaryPower: [.crash(primary.index)]
            case .replica: [.crash(node.index)]
            case .both: [.crash(primary.index), .crash(node.index)]
            }
        // The caller still needs the process.
        for action in actions {
            schedule(.ambushed(Fault(at: time, action, for: absence)), at: time)
        }
    }

    // MARK: Operators

    /// All nodes run. Operators do what the nodes ask of them: they accept the loss of a primary
    /// with damaged files, and give up replicas that have more than their primary.
    func repairKeys() {
        guard violation == nil, nodes.contains(where: \.hadKeyDamage) else { return }
        for _ in 0..<4 where violation == nil {
            run(for: 5_000_000_000)
            for node in nodes {
                guard let replicator = node.process?.replicator else { continue }
                if replicator.primary?.phase != .following,
                    replicator.assignment?.isPrimary == false,
                    replicator.ended.last?.end == .primaryLostKeys
                {
                    removeKeys(of: node)
                } else if replicator.store.isDamaged {
                    end(node, .killed)
                    node.acceptsKeyLoss = true
                }
                start(node)
            }
        }
    }
}
