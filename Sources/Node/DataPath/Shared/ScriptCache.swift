import EmberCluster
package import LuaSandbox
import Synchronization

/// The sources of the scripts that a node knows, by their digests. As in Redis, the cache is the
/// node's own, and a restart empties it.
///
/// A full cache drops its oldest scripts, first those that came from `EVAL` and not `SCRIPT LOAD`.
/// Clients then get `NOSCRIPT`, and load the script again.
///
/// Owner: the mutex. An I/O thread keeps the scripts that it uses until ``generation`` changes.
package final class ScriptCache: Sendable {
    package struct Script: Sendable {
        let source: [UInt8]
        /// The flags of the shebang line; nil without one.
        let flags: ScriptFlags?
    }

    private struct Entry {
        let script: Script
        /// Whether the script was added by `SCRIPT LOAD`.
        var isLoaded: Bool
        /// The order of insertion: a newer script has a higher number.
        let number: Int

        var byteCount: Int { script.source.count + ScriptCache.entryByteCount }

        /// Lower ranks are evicted first. A client that uses `EVAL` sends the source each time, so
        /// it does not miss its script.
        var evictionRank: (isLoaded: Int, number: Int) { (isLoaded ? 1 : 0, number) }
    }

    private struct State {
        var entries: [ScriptDigest: Entry] = [:]
        var byteCount = 0
        var lastNumber = 0
    }

    /// Memory of one entry without its source.
    private static let entryByteCount = 256

    private let byteLimit: Int
    private let state = Mutex(State())
    private let removals = Atomic<UInt64>(1)

    /// - Parameter byteLimit: The default holds four of the largest scripts, or 200,000 short ones.
    package init(byteLimit: Int = 64 << 20) { self.byteLimit = byteLimit }

    /// Increases whenever scripts are removed; never 0.
    package var generation: UInt64 { removals.load(ordering: .acquiring) }

    package var usage: (count: Int, byteCount: Int) {
        state.withLock { ($0.entries.count, $0.byteCount) }
    }

    package subscript(digest: ScriptDigest) -> Script? {
        state.withLock { $0.entries[digest]?.script }
    }

    package func removeAll() {
        state.withLock { state in
            state = State()
            removals.wrappingAdd(1, ordering: .releasing)
        }
    }

    func insert(_ script: Script, as digest: ScriptDigest, isLoaded: Bool) {
        state.withLock { state in
            guard state.entries[digest] == nil else {
                if isLoaded { state.entries[digest]?.isLoaded = true }
                return
            }
            state.lastNumber += 1
            let entry = Entry(script: script, isLoaded: isLoaded, number: state.lastNumber)
            if state.byteCount + entry.byteCount > byteLimit { evict(from: &state, for: entry) }
            state.entries[digest] = entry
            state.byteCount += entry.byteCount
        }
    }

    /// Frees a quarter of the limit at once, because each eviction makes all threads compile again.
    private func evict(from state: inout State, for new: Entry) {
        let order = state.entries.sorted { $0.value.evictionRank < $1.value.evictionRank }
        for (digest, entry) in order where state.byteCount + new.byteCount > byteLimit / 4 * 3 {
            state.entries[digest] = nil
            state.byteCount -= entry.byteCount
        }
        removals.wrappingAdd(1, ordering: .releasing)
    }
}
