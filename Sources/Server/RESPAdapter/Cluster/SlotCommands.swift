// `CLUSTER SETSLOT`, with the checks and the words of Redis 7.0.
//
// Tools move a slot in steps: `IMPORTING` at the target, `MIGRATING` at the source, then `MIGRATE`
// until `GETKEYSINSLOT` finds no key, then `NODE` at all primaries. Here the first of the two
// opens both ends, and the first `NODE` closes both. The others are repeats.

import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

extension RESPConnection {
    func setSlot(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let view = server.published.view
        guard view.state.role(of: view.selfID) != .replica else {
            return reply.error("ERR Please use SETSLOT only with masters.")
        }
        guard let slot = slot(frame[2], into: &reply) else { return }
        guard let action = SlotAction(frame) else {
            return reply.error(
                "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
        }
        let author = "resp:\(info.address)"
        answerLater(reply: .ok) { service throws(ClusterError) in
            try await service.setSlot(slot, action, createdBy: author)
        }
    }
}

extension SlotAction {
    fileprivate init?(_ frame: CommandFrame) {
        if frame.count == 4, equalsIgnoringCase(frame[3], "stable") {
            self = .stable
            return
        }
        guard frame.count == 5 else { return nil }
        let node = String(decoding: frame[4].prefix(128), as: UTF8.self)
        if equalsIgnoringCase(frame[3], "importing") {
            self = .importing(from: node)
        } else if equalsIgnoringCase(frame[3], "migrating") {
            self = .migrating(to: node)
        } else if equalsIgnoringCase(frame[3], "node") {
            self = .node(node)
        } else {
            return nil
        }
    }
}
