import ClusterEngine
package import ClusterService
package import EmberCluster
import HostSystem
import Keyspace

/// The control plane's view of the embedded store.
package struct KeyspaceSlotKeys: SlotKeys {
    private let keyspace: NodeKeyspace
    private let published: PublishedState

    /// - Parameter published: Defines which keys are served.
    package init(_ keyspace: NodeKeyspace, following published: PublishedState) {
        self.keyspace = keyspace
        self.published = published
    }

    package func load(of slot: HashSlot) -> SlotLoad { keyspace.load(of: slot) }

    package func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (
        keys: [[UInt8]], next: UInt64
    ) {
        keyspace.keys(in: slot, from: cursor, limit: limit, byteLimit: 1 << 20)
    }

    package func describe(_ key: [UInt8]) -> ValueDescription? {
        keyspace.describe(key, now: NodeClock.wallMilliseconds()).map {
            ValueDescription(type: "\($0.type.name)", length: $0.length, memoryBytes: $0.byteCount)
        }
    }

    package var totalKeyCount: Int {
        keyspace.follow(published.routing.owned, at: NodeClock.now())
        return keyspace.totalKeyCount()
    }
}
