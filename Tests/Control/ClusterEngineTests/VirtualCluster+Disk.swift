import ClusterEngine
import EmberCluster
import NodeDriver
import RaftConsensus

extension VirtualCluster {
    /// What a node's disk holds: the log of the identity it was last given.
    struct Disk {
        var identity: NodeIdentity
        var boot = Boot.none
        var place = BootPlace.unknown
        var level: FeatureLevel?
        var promise: Timeline?
        var hardState = HardState()
        var snapshot: SnapshotToInstall?
        var entries: [RaftEntry<ClusterCommand>] = []
        var hasLostLog = false
        var isForced = false

        mutating func write(_ write: RaftWrite<ClusterCommand>) {
            if let snapshot = write.snapshot {
                self.snapshot = snapshot
                entries = []
            }
            if let from = write.truncateFrom { entries.removeAll { $0.index >= from } }
            entries += write.entries
            hardState = write.hardState ?? hardState
        }

        mutating func perform(_ task: StoreTask) {
            switch task {
            case .write(let write): self.write(write)
            case .snapshot(let snapshot, let dropThrough):
                self.snapshot = snapshot
                entries.removeAll { $0.index <= dropThrough }
            case .distrustLog: hasLostLog = true
            case .record(let stored):
                place = stored.place
                level = stored.level
                promise = stored.promise
            case .adopt(let stored):
                self = Disk(identity: stored.identity, boot: stored.boot, place: stored.place)
            }
        }

        var recovered: RecoveredState<ClusterCommand> {
            RecoveredState(
                hardState: hardState,
                snapshot: snapshot?.point ?? (hasLostLog ? .origin : identity.origin),
                entries: entries)
        }
    }
}
