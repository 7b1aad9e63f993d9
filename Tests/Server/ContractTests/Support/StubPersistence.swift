import ClusterService
import EmberCluster
import Synchronization

/// The key files of the stub: it has set the writes of one failover aside.
final class StubPersistence: KeyPersistence {
    static let id = "diverged-5be0cd19137e2179"

    private let removals = Atomic(0)
    private let isReported = Atomic(false)

    var removalCount: Int { removals.load(ordering: .relaxed) }
    var status: PersistenceStatus { PersistenceStatus(.everysec) }
    var isDamaged: Bool { false }
    var hasUnsavedOrphans: Bool { false }
    var knownSetAside: [SetAsideData] {
        isReported.load(ordering: .relaxed) && removalCount == 0 ? entries : []
    }

    /// Makes the entry a finding, until it is removed.
    func reportEntry() { isReported.store(true, ordering: .relaxed) }

    func commit() -> Bool { true }
    func requestBase() {}

    func listSetAside() async throws(ClusterError) -> [SetAsideData] { entries }

    private var entries: [SetAsideData] {
        let file = "keys/aside-\(Self.id).commands.resp"
        return [SetAsideData(id: Self.id, reason: "diverged", files: [file], byteCount: 1_420)]
    }

    func removeSetAside(_ id: String) async throws(ClusterError) -> Bool {
        removals.add(1, ordering: .relaxed)
        return id == Self.id
    }
}

extension Exchanges {
    static let setAside = [
        Exchange("listSetAside", 200, .get("/v1/set_aside")),
        Exchange("deleteSetAside", 200, .delete("/v1/set_aside/\(StubPersistence.id)")),
        Exchange("deleteSetAside", 404, .delete("/v1/set_aside/damaged-0000000000000001")),
    ]
}
