/// How long a replica waits before it connects to its primary again.
///
/// A broken copy has cost the primary much work, so it causes a much longer wait than a refused
/// connection. The two are counted separately. Otherwise a few refused connections would give the
/// first broken copy the longest wait, during which a shard with `sync` refuses writes.
struct LinkBackoff {
    private var failedConnectionCount = 0
    private var brokenCopyCount = 0

    /// Returns the wait, which doubles with each failure of the same kind.
    mutating func linkFailed(duringCopy: Bool, settings: ReplicationSettings) -> Duration {
        func factor(_ count: Int) -> Int { 1 << min(count - 1, 16) }
        guard duringCopy else {
            failedConnectionCount += 1
            return min(settings.retryDelay * factor(failedConnectionCount), settings.retryDelayMax)
        }
        brokenCopyCount += 1
        return min(settings.retryDelay * 100 * factor(brokenCopyCount), settings.copyRetryDelayMax)
    }
}
