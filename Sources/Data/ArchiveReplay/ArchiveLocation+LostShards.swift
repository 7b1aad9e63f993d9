package import EmberCluster
package import KeyArchive

extension ArchiveLocation {
    /// The keys of a lost shard at the requested time, or at the last one that can be restored.
    /// Slots that have come to the shard just before its loss may have an earlier time than others.
    ///
    /// - Returns: Readings that have each slot once. Nil if the time cannot be restored.
    package func readings(
        of lost: ShardRecoveryRequest.Part, in catalog: Catalog, _ state: ClusterState
    ) async throws(ArchiveError) -> [SlotReading]? {
        guard let replayed = try await replays(of: lost, in: catalog) else {
            return catalog.backup(for: lost, newerThan: nil).map {
                [SlotReading($0, of: lost.slots)]
            }
        }
        return replayed.flatMap { catalog.avoidingRestores(in: $0, of: lost, state) }
            .filter { !$0.slots.isEmpty }
            .map {
                let backup = catalog.backup(for: lost, newerThan: $0.reading)
                return SlotReading(backup ?? $0.reading, of: $0.slots)
            }
    }

    private func replays(
        of lost: ShardRecoveryRequest.Part, in catalog: Catalog
    ) async throws(ArchiveError) -> [SlotReading]? {
        for start in catalog.startTimes(for: lost) {
            guard let common = try await reading(at: start, in: catalog),
                catalog.isBeforeRecovery(common, of: lost)
            else { continue }
            if lost.time == start { return [SlotReading(common, of: lost.slots)] }
            let ends = try await intactEnds(after: common, in: catalog)
            guard var own = catalog.latest(of: lost, after: common, intactEnds: ends) else {
                return lost.time == nil ? [SlotReading(common, of: lost.slots)] : nil
            }
            if let time = lost.time, time != own.reading.time {
                guard time < own.reading.time,
                    let cut = try await reading(at: start, in: catalog, except: [lost.shard: time])?
                        .cuts.first(where: { $0.shard == lost.shard })
                else { return nil }
                own = catalog.own(lost, at: cut, time: time, beside: common)
            }
            return [own, SlotReading(common, of: lost.slots.subtracting(own.slots))]
        }
        return nil
    }
}
