package import ClusterService
import DataPath
import DurableLog
package import EmberCluster
import Glibc
import HostSystem
package import KeyStorage
import Keyspace
import Logging
import NIOCore
import NodeDriver
import ShardReplication
import Synchronization

extension ReplicationService {
    /// Begins to read the keys from the data directory, and keeps them there from then on. To be
    /// called before ``start(as:boot:control:)``.
    ///
    /// The node may start meanwhile. It serves no key, and is no candidate for primary, until the
    /// keys are loaded. The process ends if they cannot be read; the log names file and offset
    /// then, and says what to do.
    ///
    /// - Parameters:
    ///   - flushing: Nil to follow the cluster's durability. Until the node knows that setting, it
    ///     flushes before each acknowledgement.
    ///   - acceptsLoss: Whether the operator wants what is left of damaged files to be served.
    package func keep(
        in directory: DataDirectory, _ flushing: PersistenceStatus.Flushing?,
        _ settings: AppendOnlyLogSettings = AppendOnlyLogSettings(), acceptsLoss: Bool = false
    ) throws -> any KeyPersistence {
        let disk = try directory.openKeys()
        if try AppendOnlyLogMarker.reconcile(in: directory.root, withLogOn: disk) {
            log.warning(
                """
                the keys directory is missing or empty, so the append-only log counts as damaged; \
                if its volume is not mounted, stop the node, mount it and start the node again
                """,
                metadata: ["directory": "\(directory.path)/\(DataDirectory.keysName)"])
        }
        let place = directory.place(ofFilesIn: disk)
        return keep(on: disk, at: place, flushing, settings, acceptsLoss: acceptsLoss)
    }

    /// - Parameter place: Where this process runs. It shows whether a former one can have lost
    ///   writes.
    func keep(
        on disk: some Disk & Sendable, at place: BootPlace,
        _ flushing: PersistenceStatus.Flushing?, _ settings: AppendOnlyLogSettings,
        acceptsLoss: Bool = false
    ) -> any KeyPersistence {
        effects.beginLoad(at: NodeClock.now())
        keyspace.takeRecovered(in: nil)
        let writer = JournalWriter(place: place, flushesFirst: flushing != .everysec)
        let keys = KeysOnDisk(flushing)
        // The loop takes tasks in their order, so those of the control side wait for the keys.
        loop.execute { [self] in
            do throws(AppendOnlyLogError) {
                let keyDisk = try load(from: disk, as: writer, flushing, settings, acceptsLoss)
                keys.loaded(by: keyDisk)
                effects.load(false)
            } catch {
                if isLoadingEnded.load(ordering: .relaxed) { return }
                log.critical("\(error)")
                _exit(EX_UNAVAILABLE)
            }
        }
        return keys
    }

    private var loadProgress: AppendOnlyLogProgress {
        AppendOnlyLogProgress(willRead: effects.expectLoad, didRead: effects.noteLoaded)
    }

    private func load<Storage: Disk & Sendable>(
        from disk: Storage, as writer: JournalWriter, _ flushing: PersistenceStatus.Flushing?,
        _ settings: AppendOnlyLogSettings, _ acceptsLoss: Bool
    ) throws(AppendOnlyLogError) -> any KeyDisk {
        let start = NodeClock.now()
        let recovering = ReplicatedStore(keyspace: keyspace, log: backlog)
        let recovered = try recovering.recover(
            from: disk, settings, as: writer, acceptsLoss: acceptsLoss,
            skip: skipLogger(if: acceptsLoss),
            isEnded: { self.isLoadingEnded.load(ordering: .relaxed) }, progress: loadProgress)
        store.value = recovering
        let time = start.duration(to: NodeClock.now())
        report(recovered, in: time)
        let ports = AppendOnlyLogThread<Storage>.Ports(
            keyByteCount: { [keyspace] in keyspace.copyByteCount },
            saveOrphans: { [keyspace] in keyspace.saveOrphans(hasRoom: $0, write: $1) },
            scripts: serving?.scripts.slow,
            isReplica: { [weak self] in self?.isReplica.load(ordering: .relaxed) ?? false },
            send: { [weak self] in self?.send(.disk($0)) },
            recover: { [unowned self] () throws(AppendOnlyLogError) in
                try reload(from: disk, as: writer, settings, skipsFailures: acceptsLoss)
            },
            fail: { [log] message in
                log.critical("\(message)")
                // Nothing that waits for this write may ever be acknowledged.
                _exit(EX_SOFTWARE)
            })
        let keyDisk = AppendOnlyLogThread(
            recovered, in: time, on: disk, backlog, flushing, settings, effects, ports: ports,
            log: log)
        self.keyDisk.withLock { $0 = keyDisk }
        keyDisk.start()
        // The files may hold effects that were skipped. The next start would stop at them again.
        if acceptsLoss { keyDisk.requestBase() }
        return keyDisk
    }

    /// - Parameter skipsFailures: The files keep the effects that the start has skipped, until they
    ///   are rewritten. Damage that is new since the start is not accepted.
    private func reload<Storage: Disk>(
        from disk: Storage, as writer: JournalWriter, _ settings: AppendOnlyLogSettings,
        skipsFailures: Bool
    ) throws(AppendOnlyLogError) -> AppendOnlyLog<Storage> {
        guard let store = store.value else { preconditionFailure("no keys were loaded") }
        let start = NodeClock.now()
        effects.beginLoad(at: start)
        defer { effects.load(false) }
        store.beginRecovery()
        let recovered = try store.recover(
            from: disk, settings, as: writer, skip: skipLogger(if: skipsFailures),
            isEnded: { false }, progress: loadProgress)
        report(recovered, in: start.duration(to: NodeClock.now()))
        return recovered.log
    }

    private func skipLogger(if skipsFailures: Bool) -> ((SkippedEffects) -> Void)? {
        guard skipsFailures else { return nil }
        return { [log] skipped in
            for effect in skipped.descriptions {
                log.warning(
                    """
                    --repair-keys skipped a write in the append-only log that could not be replayed
                    """,
                    metadata: ["write": "\(effect)"])
            }
            guard skipped.count > 0 else { return }
            log.error(
                """
                some writes in the append-only log could not be replayed and were skipped; the \
                affected keys may be incorrect
                """,
                metadata: ["writes": "\(skipped.count)"])
        }
    }

    private func report(_ recovered: RecoveredAppendOnlyLog<some Disk>, in time: Duration) {
        if let (reason, id) = recovered.damage {
            let next =
                store.value?.isDamaged == true
                ? """
                waiting to copy the data from another node of the shard; start all nodes of the \
                shard that are down, or mount a missing volume and restart this node; if no \
                other node takes over, start this node once with --repair-keys to continue without \
                the damaged or missing writes
                """
                : "continuing with any writes that precede the damaged part"
            var metadata: Logger.Metadata = ["damage": "\(reason)"]
            if let id { metadata["set_aside"] = .string(id.description) }
            log.error("the append-only log is damaged; \(next)", metadata: metadata)
        }
        if let repair = recovered.repair {
            log.notice("append-only log repaired after a crash", metadata: ["repair": "\(repair)"])
        }
        guard recovered.recordCount > 0 else { return }
        log.info(
            "keys loaded from disk",
            metadata: [
                "keys": "\(keyspace.storedKeyCount())", "bytes": "\(recovered.byteCount)",
                "duration_ms": "\(time.wholeMilliseconds)",
            ])
    }
}

/// The keys on the disk, also while they are being read. Nothing is written before that has ended.
private final class KeysOnDisk: KeyPersistence {
    private final class Loaded: Sendable {
        let keyDisk: any KeyPersistence
        init(_ keyDisk: any KeyPersistence) { self.keyDisk = keyDisk }
    }

    let fixedFlushing: PersistenceStatus.Flushing?
    /// Set once, and then owned by this object. Every flush of a client's connection reads it, and
    /// an `AtomicLazyReference` would cost 600 instructions each time.
    private let reference = Atomic<Unmanaged<Loaded>?>(nil)

    init(_ flushing: PersistenceStatus.Flushing?) { fixedFlushing = flushing }

    deinit { reference.load(ordering: .acquiring)?.release() }

    func loaded(by keyDisk: any KeyDisk) {
        let former = reference.exchange(.passRetained(Loaded(keyDisk)), ordering: .releasing)
        precondition(former == nil, "the keys were loaded twice")
    }

    private var loaded: Loaded? { reference.load(ordering: .acquiring)?.takeUnretainedValue() }

    func commit() -> Bool { loaded?.keyDisk.commit() ?? true }
    var isDamaged: Bool { loaded?.keyDisk.isDamaged ?? false }
    var knownSetAside: [SetAsideData] { loaded?.keyDisk.knownSetAside ?? [] }
    var hasUnsavedOrphans: Bool { loaded?.keyDisk.hasUnsavedOrphans ?? false }
    var status: PersistenceStatus {
        loaded?.keyDisk.status ?? PersistenceStatus(fixedFlushing ?? .always)
    }

    func requestBase() throws(ClusterError) { try loadedKeyDisk().requestBase() }

    func listSetAside() async throws(ClusterError) -> [SetAsideData] {
        try await loadedKeyDisk().listSetAside()
    }

    func removeSetAside(_ id: String) async throws(ClusterError) -> Bool {
        try await loadedKeyDisk().removeSetAside(id)
    }

    private func loadedKeyDisk() throws(ClusterError) -> any KeyPersistence {
        guard let loaded else {
            throw .notReady(
                "the node is loading its data from disk")
        }
        return loaded.keyDisk
    }
}

extension DataDirectory {
    static let keysName = "keys"

    /// Opens the directory of the append-only log, and creates it if nothing has its name.
    func openKeys() throws -> FileDisk {
        do throws(DiskError) {
            return try root.directory(Self.keysName)
        } catch {
            guard error.operation == .list, case .failed(let code) = error.reason else {
                throw error
            }
            let keys = "\(path)/\(Self.keysName)"
            guard code == ENOENT else {
                throw DataDirectoryError(
                    """
                    cannot open \(keys): \(String(cString: strerror(code))); check that it is a \
                    directory, and check its owner and permissions
                    """)
            }
            throw DataDirectoryError(
                """
                \(keys) is a symbolic link to a directory that does not exist. Mount its volume or \
                correct the link, and start the node again. If the data is lost for good, create \
                an empty directory at the link's target.
                """)
        }
    }

    /// Puts the keys of earlier processes aside, because this one does not keep its own. Otherwise
    /// a later process would bring old values back.
    ///
    /// - Returns: The new name; nil when there are none.
    package func putKeysAside(before boot: Boot) throws -> String? {
        try AppendOnlyLogMarker.remove(from: root)
        guard try root.byteCount(of: Self.keysName) != nil else { return nil }
        let name = "\(Self.keysName)-until-\(boot)"
        try root.rename(Self.keysName, to: name)
        try root.flushDirectory()
        return name
    }
}
