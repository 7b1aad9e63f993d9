import EmberCluster
import RESPCodec

/// The role of a store. It decides who removes expired keys, and keys of slots that change hands.
package enum StoreRole: Hashable, Sendable {
    /// Removes expired keys and keys of older generations, and propagates that to its sink.
    case primary
    /// A primary that refuses writes, because the leader is choosing the next one.
    case quiesced
    /// Hides expired keys and waits for the primary's `DEL`. Changes only by effects.
    case replica
    /// A replica that has a part of its primary's keys only. It refuses all commands.
    case loading
    /// Has the keys of a former process. It refuses all commands and judges no slot, until the log
    /// says what this node is.
    case recovered

    var isOfPrimary: Bool { self == .primary || self == .quiesced }

    /// Whether clients may read, if the node serves the slot.
    var isReadable: Bool { self != .loading && self != .recovered }
}

/// Which changes a partition may make by itself, as opposed to the effects of another store.
struct WriteAuthority {
    private(set) var role = StoreRole.primary
    /// How often the store has given up its keys to load others.
    private(set) var loadCount = 0
    /// Set while a write needs a replica in sync and there is none.
    var lacksReplicas = false
    /// Set while only writes remove expired keys.
    var isExpiryPaused = false

    mutating func take(_ role: StoreRole) {
        self.role = role
        if !role.isReadable { loadCount += 1 }
    }

    var takesWrites: Bool { role == .primary && !lacksReplicas }
    /// Whether keys may change without a write of a client, as by expiry, eviction or a key job.
    /// Without a replica such a change could not become durable, so its key could not be read.
    var mayWriteUnasked: Bool { takesWrites && !isExpiryPaused }

    /// Whether the command may run. Otherwise writes the error.
    func admit(_ command: CommandID, in database: Database? = nil, into reply: inout ReplyWriter)
        -> Bool
    {
        if !role.isReadable {
            reply.refuseWhileLoading()
            return false
        }
        // The adapter sends writes to the primary. This one was on its way when the role changed.
        if !takesWrites, command.isWrite {
            refuseWrite(in: database, into: &reply)
            return false
        }
        return true
    }

    func refuseWrite(in database: Database?, into reply: inout ReplyWriter) {
        if role == .primary {
            reply.error("NOREPLICAS Not enough good replicas to write.")
        } else if database != nil {
            reply.error("READONLY You can't write against a read only replica.")
        } else {
            // This error makes clients ask again for the slot's owner.
            reply.error("CLUSTERDOWN The cluster is down")
        }
    }
}

extension ReplyWriter {
    mutating func refuseWhileLoading() { error("LOADING Redis is loading the dataset in memory") }
}
