// The data thread's side of `ReplicaFeeds`: it lends links, and takes them back.

extension Replicator {
    /// Lets the I/O threads send directly to a replica that has caught up. Its connection must have
    /// accepted all earlier bytes. Call ``feed(wakingAfter:)`` next.
    package func lend(_ id: LinkID, through outlet: any LinkOutlet) {
        guard let index = replicas.firstIndex(where: { $0.id == id }) else { return }
        replicas[index].isLent = true
        store.log.withFeeds { $0.add(replicas[index], through: outlet) }
    }

    /// Sends what is left for the replicas that keep up.
    ///
    /// - Parameter byteCount: The data thread is woken again after this many more bytes are sent.
    /// - Returns: The links that return to the data thread, because their connections are full.
    package func feed(wakingAfter byteCount: UInt64) -> [LinkID] {
        guard replicas.contains(where: \.isLent) else { return [] }
        return store.log.withFeeds { feeds in
            for link in replicas where hasWaitingWrites && !feeds.wantsAnswer {
                // The effects of the waiting clients may have been sent without asking for an
                // acknowledgement, so ask now.
                feeds[output: link.id]?.isAsking = true
            }
            feeds.wantsAnswer = hasWaitingWrites
            _ = feeds.send(from: store.log)
            feeds.wakeOffset = store.offset + byteCount
            var full: [LinkID] = []
            for index in replicas.indices {
                let id = replicas[index].id
                guard let output = feeds[output: id] else { continue }
                replicas[index].output = output
                guard feeds.isStopped(id) else { continue }
                feeds.remove(id)
                replicas[index].isLent = false
                full.append(id)
            }
            return full
        }
    }

    /// Lets `body` change the output of any link. The I/O threads cannot send to replicas
    /// meanwhile.
    func withLinks(_ body: (inout [PrimaryLink]) -> Void) {
        store.log.withFeeds { feeds in
            for index in replicas.indices {
                if let output = feeds[output: replicas[index].id] {
                    replicas[index].output = output
                }
            }
            body(&replicas)
            for link in replicas { feeds[output: link.id] = link.output }
        }
    }
}
