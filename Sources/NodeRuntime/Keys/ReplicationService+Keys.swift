package import ClusterService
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
    /// The node may start meanwhile. It answers for no key, and stands for no shard, until the keys
    /// are there. The process ends if they cannot be read; the log names file and offset then, and
    /// says what to do.
    package func keep(
        in directory: DataDirectory, _ flushing: PersistenceStatus.Flushing,
        _ settings: KeyLogSettings = KeyLogSettings()
    ) throws -> any KeyPersistence {
        let disk = try directory.root.directory(DataDirectory.keysName)
        return keep(on: disk, at: directory.place, flushing, settings)
    }

    /// - Parameter place: Of this process. It tells whether a former one can have lost anything.
    func keep(
        on disk: some Disk & Sendable, at place: BootPlace,
        _ flushing: PersistenceStatus.Flushing, _ settings: KeyLogSettings
    ) -> any KeyPersistence {
        effects.load(true)
        keyspace.takeRecovered(in: nil)
        let writer = JournalWriter(place: place, flushesFirst: flushing == .always)
        let keys = KeysOnDisk(flushing)
        // The loop takes tasks in their order, so those of the control side wait for the keys.
        loop.execute { [self] in
            do throws(KeyLogError) {
                let keeper = try load(from: disk, as: writer, flushing, settings)
                keys.loaded(by: keeper)
                effects.load(false)
            } catch {
                if isLoadingEnded.load(ordering: .relaxed) { return }
                log.critical("\(error)")
                _exit(EX_UNAVAILABLE)
            }
        }
        return keys
    }

    /// Reads all files twice, which is a small part of the work.
    private func load(
        from disk: some Disk & Sendable, as writer: JournalWriter,
        _ flushing: PersistenceStatus.Flushing, _ settings: KeyLogSettings
    ) throws(KeyLogError) -> any StoreKeeper {
        let start = NodeClock.now()
        let recovering = ReplicatedStore(keyspace: keyspace, log: backlog)
        let recovered = try recovering.recover(from: disk, settings) {
            isLoadingEnded.load(ordering: .relaxed)
        }
        recovering.endRecovery(as: writer)
        store.value = recovering
        let time = start.duration(to: NodeClock.now())
        if let repair = recovered.repair {
            log.notice("keys repaired after a crash", metadata: ["repair": "\(repair)"])
        }
        if recovered.recordCount > 0 {
            log.info(
                "keys recovered",
                metadata: [
                    "keys": "\(keyspace.storedKeyCount())", "bytes": "\(recovered.byteCount)",
                    "duration_ms": "\(time.wholeMilliseconds)",
                ])
        }
        let log = log
        let keeper = KeyKeeper(
            recovered, in: time, on: disk, backlog, flushing, effects, log: log
        ) { message in
            log.critical("\(message)")
            // Nothing that waits for this write may ever be acknowledged.
            _exit(70)
        }
        self.keeper.withLock { $0 = keeper }
        keeper.start(
            beginBase: { [weak self] in self?.send(.disk(.rewriteDue)) },
            keyByteCount: { [keyspace] in keyspace.bytesUsed() },
            hasFlushed: { [weak self] in self?.hasFlushed() })
        return keeper
    }
}

/// The keys on the disk, also while they are being read. Nothing is written before that has ended.
private final class KeysOnDisk: KeyPersistence {
    private final class Loaded: Sendable {
        let keeper: any StoreKeeper
        init(_ keeper: any StoreKeeper) { self.keeper = keeper }
    }

    private let flushing: PersistenceStatus.Flushing
    /// Every flush of a client's connection looks at this, so there is no lock.
    private let loaded = AtomicLazyReference<Loaded>()

    init(_ flushing: PersistenceStatus.Flushing) { self.flushing = flushing }

    func loaded(by keeper: any StoreKeeper) { _ = loaded.storeIfNil(Loaded(keeper)) }

    func commit() { loaded.load()?.keeper.commit() }
    var status: PersistenceStatus { loaded.load()?.keeper.status ?? PersistenceStatus(flushing) }
}

extension DataDirectory {
    static let keysName = "keys"

    /// Puts the keys of earlier processes aside, because this one does not keep its own. Otherwise
    /// a later process would bring old values back.
    ///
    /// - Returns: The new name; nil when there are none.
    package func putKeysAside(before boot: Boot) throws -> String? {
        guard try root.byteCount(of: Self.keysName) != nil else { return nil }
        let name = "\(Self.keysName)-until-\(boot)"
        try root.rename(Self.keysName, to: name)
        try root.flushDirectory()
        return name
    }
}
