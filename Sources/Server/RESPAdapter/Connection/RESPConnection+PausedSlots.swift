// Slots that change hands. Their commands wait for some milliseconds, until the log has decided
// whose they are: then they are executed here, or the reply says where.

import ClusterEngine
import DataPath
import EmberCluster
import Keyspace
import RESPCodec

extension RESPConnection {
    /// Whether the command would read or change keys of a paused slot.
    func mustWaitForSlots(_ id: CommandID, _ frame: CommandFrame) -> Bool {
        let gate = thread.state.pointee.gate
        guard gate.routing.hasPausedSlots || !gate.routing.claimed.isEmpty, gate.mayRead else {
            return false
        }
        let transaction = id.server == .exec ? state.pointee.session?.transaction : nil
        let route = transaction?.routing ?? CommandTable.standard.routing(of: frame, for: id)
        let writesAllKeys = transaction?.writesAllKeys ?? (id.touchesAllKeys && id.isWrite)
        return gate.isPaused(route, writesAllKeys: writesAllKeys)
    }
}
