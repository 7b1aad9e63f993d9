// The rules of an import whose files a client sends. Such an import may restore a backup, so nobody
// can fetch a lost key from its source later.

import EmberCluster
import RDBFormat

struct UploadState {
    let request: ImportUpload
    let mayEvict: Bool
    /// Keys that were written, and that have no expiry time, also in no field.
    var persistentKeyCount = 0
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

    /// Files need no cutover. Their drain begins when they are read.
    func watchFiles() throws(ImportError) {
        guard isOfFiles else { return }
        let source = sources[0]
        guard source.feed.hasCopied else {
            if let upload, source.isReading,
                source.heardAt.duration(to: time.instant) > Self.uploadTimeout
            {
                throw .interrupted(
                    "the client has sent nothing for a minute, after \(source.feed.byteCount) "
                        + "of \(upload.request.byteCount) bytes; start the import again")
            }
            return
        }
        if drainState.stage == nil { drain() }
        let since = max(writes.lastTaken, source.heardAt)
        if drainState.stage == .confirming, since.duration(to: time.instant) > stallTimeout {
            throw .notTaken(drainState.trouble ?? "a primary is not responding")
        }
    }

    /// Whether the confirmed counts include all keys of an upload. If not, all primaries are asked
    /// again, because slots may have moved between their answers.
    func hasUploadedKeys() -> Bool {
        // Beside other keys the sum proves nothing, and a cache need not keep what it has taken.
        guard let upload, !merges, upload.request.slots.count == HashSlot.count, !upload.mayEvict,
            drainState.keyCount < upload.persistentKeyCount
        else { return true }
        drainState.trouble = """
            the cluster contains \(drainState.keyCount) keys, but \(upload.persistentKeyCount) \
            keys without an expiry time were uploaded; a client deleted some, or they were evicted \
            after maxmemory was lowered
            """
        forgetConfirmations()
        return false
    }
}
