import ClusterEngine
import ClusterService
import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import WireCodec

/// Checks the key files on all disks of a shard. It reads the files as a new process would.
///
/// - A node gives up an acknowledged write only if another disk has it, or it sets the write aside.
///   That also holds for a node that comes back as a spare.
/// - A node that was removed while it was down sets its keys aside, unless a primary accepts it.
/// - A write is in its primary's files before it is acknowledged.
/// - A member reports data to the leader if its files have some.
/// - A node notices damage that costs it flushed records, and leads only if an operator says so.
final class KeyFileChecker: Checker {
    /// The complete data of a node.
    private struct Held {
        let histories: HistoryChain
        let offset: UInt64

        func contains(_ position: HistoryPosition) -> Bool {
            position.offset <= min(offset, histories.commonEnd(with: position.history) ?? 0)
        }
    }

    private struct Files {
        var held: Held?
        /// Whether the segments before the last copy are being set aside.
        var setsAside = false
    }

    /// By history, ascending.
    private var writes: [EmberCluster.History: [(offset: UInt64, time: Int64)]] = [:]
    /// By the number of the node.
    private var held: [Int: Held] = [:]
    private var beforeDamage: [Int: Held] = [:]
    private var damaged: Set<Int> = []
    /// When each node's set-aside files were first seen.
    private var setAside: [Int: [SetAsideID: Int64]] = [:]
    /// Nodes that have started with keys, after they were removed from the cluster.
    private var removedWithKeys: Set<Int> = []
    private var steps = 0

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        guard world.storage.persistence != nil else { return }
        if position.offset > writes[position.history]?.last?.offset ?? 0 {
            writes[position.history, default: []].append((position.offset, world.time))
        }
        // Reading the files for each write would take too long, and a disk with room takes all.
        guard node.volume.keys.foreignByteCount > 0,
            files(of: node).held?.contains(position) != true
        else { return }
        world.fail(.keyFilesUnsafe, "n\(node.index) acknowledges a write that its files lack")
    }

    func reported(_ report: StreamReport, by node: SimNode, in world: World) {
        guard world.storage.persistence != nil, report.position == nil,
            let shard = node.process?.replicator.assignment?.shard,
            report != .empty || isPaused(node),
            let found = files(of: node).held, found.histories.current.shard == shard
        else { return }
        world.fail(
            .keyFilesUnsafe,
            "n\(node.index) reports no data, and its files have \(found.offset) bytes")
    }

    private func isPaused(_ node: SimNode) -> Bool { node.process?.replicator.isPaused == true }

    // MARK: Damage

    /// The device may have more than a flush has promised. The node cannot know that.
    func keysWillBeDamaged(at node: SimNode, flushed: [String: Int]) {
        beforeDamage[node.index] = files(of: node, cutTo: flushed).held
    }

    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World) {
        guard let store = node.process?.replicator.store, world.storage.persistence != nil else {
            return
        }
        held[node.index] = store.histories.map { Held(histories: $0, offset: store.offset) }
        noteRemoval(of: node, in: world)
        if store.isDamaged { damaged.insert(node.index) } else { damaged.remove(node.index) }
        guard let before = beforeDamage.removeValue(forKey: node.index), store.cutBefore != .max
        else { return }
        let position = HistoryPosition(history: before.histories.current, offset: before.offset)
        guard held[node.index]?.contains(position) != true else { return }
        world.fail(.keyFilesUnsafe, "n\(node.index) has lost flushed records, and has not noticed")
    }

    // MARK: Removed nodes

    private func noteRemoval(of node: SimNode, in world: World) {
        removedWithKeys.remove(node.index)
        guard let replicator = node.process?.replicator, let state = world.reference?.state,
            state.tombstones[replicator.node]?.mayReturn == false,
            state.nodes[replicator.node] == nil, replicator.store.cluster == state.id,
            replicator.store.keyspace.storedKeyCount() > 0
        else { return }
        removedWithKeys.insert(node.index)
    }

    private func checkRemoval(of node: SimNode, in world: World) {
        guard removedWithKeys.contains(node.index), let process = node.process,
            let assignment = process.replicator.assignment
        else { return }
        let store = process.replicator.store
        guard assignment.isPrimary else {
            let isJudged = process.replicator.caughtUpAt != nil || store.histories == nil
            if isJudged { removedWithKeys.remove(node.index) }
            return
        }
        // The disk takes the record that sets the files aside a little later.
        guard store.disk?.kept ?? 0 >= store.journaled else { return }
        removedWithKeys.remove(node.index)
        let entries = (try? SetAsideFiles.list(on: node.volume.keys)) ?? []
        if entries.contains(where: { $0.id.reason == .orphaned }) || files(of: node).setsAside {
            return
        }
        world.fail(
            .keyFilesUnsafe, "n\(node.index) was removed while it was down, and discards its keys")
    }

    // MARK: Copies

    func dataStepped(_ node: SimNode, in world: World) {
        guard let process = node.process, let keyDisk = process.keyDisk else { return }
        steps += 1
        if steps % world.plan.invariantInterval == 0 { keyDisk.checkInvariants() }
        let store = process.replicator.store
        // A released replica replaces its files as it begins to lead, and has no replicas then.
        // It serves none of the damaged keys: "A spare is a member with no slots" (`spec.md`).
        // A removed node does the same: "it sets all its keys aside" (`backups.md`).
        if damaged.contains(node.index), let role = process.replicator.assignment, role.isPrimary {
            let isEmptied = role.role == .primary(isFollowed: false) && store.copyCount > 0
            if !isEmptied || !process.published.view.state.slots.slots(of: role.shard).isEmpty {
                world.fail(.keyFilesUnsafe, "n\(node.index) leads with damaged files")
            }
        }
        if !store.isDamaged { damaged.remove(node.index) }
        checkRemoval(of: node, in: world)
        guard let histories = store.histories else { return checkFallback(of: node, in: world) }
        let now = Held(histories: histories, offset: store.offset)
        defer { held[node.index] = now }
        guard let before = held[node.index], before.histories.current != histories.current
        else { return }
        if before.histories.current.shard == histories.current.shard {
            judge(before, replacedBy: now, at: node, in: world)
        } else if let successor = successor(of: before, leftBy: process, in: world) {
            judge(before, replacedBy: successor, at: node, in: world)
        }
    }

    /// The data of the primary that the former shard of a new spare had when the node left it. Nil
    /// if that primary is gone, because the node cannot foresee what later ones lose.
    private func successor(of before: Held, leftBy process: SimProcess, in world: World) -> Held? {
        let state = process.published.view.state
        let former = before.histories.current
        guard process.replicator.store.followers != nil, writes[former] != nil,
            let own = process.replicator.assignment?.shard,
            own == ShardID(madeAt: own.middle, in: state.id),
            let since = state.shards[former.shard]?.primarySince, since < own.middle
        else { return nil }
        for replicator in world.nodes.compactMap({ $0.process?.replicator }) {
            guard replicator.assignment?.isPrimary == true, let found = replicator.store.histories,
                found.current.shard == former.shard, found.current.since == since
            else { continue }
            return Held(histories: found, offset: replicator.store.offset)
        }
        return nil
    }

    /// The memory is emptied for a copy. The leader may ask at any moment.
    private func checkFallback(of node: SimNode, in world: World) {
        guard let replicator = node.process?.replicator, let shard = replicator.assignment?.shard,
            held[node.index]?.histories.current.shard == shard,
            replicator.store.completeData(of: shard) == nil,
            files(of: node).held?.histories.current.shard == shard
        else { return }
        world.fail(
            .keyFilesUnsafe, "n\(node.index) does not stand for its complete files during a copy")
    }

    private func judge(_ before: Held, replacedBy now: Held, at node: SimNode, in world: World) {
        for files in (try? SetAsideFiles.list(on: node.volume.keys)) ?? []
        where files.id.reason != .orphaned && setAside[node.index]?[files.id] == nil {
            setAside[node.index, default: [:]][files.id] = world.time
        }
        for history in before.histories.former.map(\.history) + [before.histories.current] {
            let position = { (offset: UInt64) in HistoryPosition(history: history, offset: offset) }
            guard
                let write = writes[history]?.last(where: { before.contains(position($0.offset)) }),
                !now.contains(position(write.offset)),
                setAside[node.index]?.values.contains(where: { $0 >= write.time }) != true,
                !files(of: node).setsAside,
                !world.nodes.contains(where: {
                    files(of: $0).held?.contains(position(write.offset)) == true
                })
            else { continue }
            world.fail(
                .keyFilesUnsafe,
                "n\(node.index) destroys the last copy of the write that ended at \(write.offset) "
                    + "since \(history.since)")
        }
    }

    /// What a new process would recover, without the keys themselves.
    private func files(of node: SimNode, cutTo sizes: [String: Int]? = nil) -> Files {
        let volume = SimVolume()
        let disk = node.volume.keys.snapshot(on: volume, cutTo: sizes ?? node.volume.keys.sizes)
        var files = Files()
        var histories: HistoryChain?
        var offset: UInt64 = 0
        let settings = SimAppendOnlyLogThread.settings(of: node)
        let sink = AppendOnlyLogSink { kind, body throws(LinkEnd) in
            if kind == .effects { offset += UInt64(body.count) }
            guard kind != .effects, kind != .copy else { return }
            let position = try JournalPosition(body)
            histories = position.histories
            offset = position.offset
            if position.setAsideNumber != nil { files.setsAside = true }
        } discard: {
            files = Files()
            histories = nil
            offset = 0
        }
        _ = try? AppendOnlyLog.recover(on: disk, settings: settings, acceptsLoss: true, into: sink)
        withExtendedLifetime(volume) {}
        files.held = histories.map { Held(histories: $0, offset: offset) }
        return files
    }
}
