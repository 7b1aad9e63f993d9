// The rules of an import whose files a client sends. Such an import restores a backup, so nobody
// can fetch a lost key from its source later. It ends only when each primary has confirmed that it
// still serves, and that its replicas have the keys.

import EmberCluster
import RDBFormat

struct UploadState {
    /// A primary with slots.
    struct Target {
        /// In the targets of the session.
        let position: Int
        let replicaCount: Int
        /// Nil until the primary has confirmed.
        var keyCount: Int?
    }

    let request: ImportUpload
    let mayEvict: Bool
    /// New routes replace these, so every primary must confirm again.
    var targets: [Target] = []
    /// Keys that were written, and that have no expiry time, also in no field.
    var persistentKeyCount = 0
    /// When all keys were written for the first time.
    var writtenAt: Instant?
    /// Why the last confirmation has failed.
    var blocker: String?
    var isConfirmed = false

    mutating func confirm(_ position: Int, keyCount: Int) {
        guard let index = targets.firstIndex(where: { $0.position == position }) else { return }
        targets[index].keyCount = keyCount
    }
}

extension ImportSession {
    /// A client that sends nothing for so long is gone. One request may take half of this.
    private static let uploadTimeout = Duration.seconds(60)

    /// Whether the key is to be written. That is so for every key of another source.
    func takesFromUpload(_ key: ImportedKey) -> Bool {
        guard let slots = upload?.request.slots else { return true }
        guard slots.count == HashSlot.count || slots.contains(key.slot) else {
            return false
        }
        if key.expiry == 0 {
            if !key.hasExpiringFields { upload?.persistentKeyCount += 1 }
        } else if key.expiry < time.unixMilliseconds {
            progress.expiredKeyCount += 1
            return false
        }
        return true
    }

    func watchUpload() throws(ImportError) {
        guard let upload else { return }
        let source = sources[0]
        guard source.stream.hasCopied else {
            if source.isReading, source.heardAt.duration(to: time.instant) > Self.uploadTimeout {
                throw .interrupted(
                    "the client has sent nothing for a minute, after \(source.stream.byteCount) "
                        + "of \(upload.request.byteCount) bytes; start the import again")
            }
            return
        }
        guard upload.writtenAt != nil || progress.waitingKeyCount == 0 else { return }
        let since = upload.writtenAt ?? time.instant
        self.upload?.writtenAt = since
        guard since.duration(to: time.instant) <= Self.stallTimeout else {
            throw .notTaken(upload.blocker ?? "a primary is not responding")
        }
        if newRoutes == nil { collectConfirmations(upload) }
    }

    private func collectConfirmations(_ upload: UploadState) {
        let open = upload.targets.filter { $0.keyCount == nil }
        for target in open where targets[target.position].writer.isIdle {
            targets[target.position].writer.confirm(
                replicaCount: target.replicaCount, hasDatabases: databases.count != nil)
        }
        guard open.isEmpty else { return }
        // Beside other keys the sum proves nothing, and a cache need not keep what it has taken.
        let isAlone = !merges && upload.request.slots.count == HashSlot.count
        let count = upload.targets.reduce(0) { $0 + ($1.keyCount ?? 0) }
        guard isAlone, !upload.mayEvict, count < upload.persistentKeyCount else {
            self.upload?.isConfirmed = true
            self.upload?.blocker = nil
            return
        }
        // Slots may have moved between the answers, so all primaries are asked again.
        self.upload?.blocker =
            """
            the cluster contains \(count) keys, but \(upload.persistentKeyCount) keys without an \
            expiry time were uploaded; a client deleted some, or they were evicted after maxmemory \
            was lowered
            """
        for index in upload.targets.indices { self.upload?.targets[index].keyCount = nil }
    }
}
