import EmberCluster

extension FindingRules {
    /// For how many milliseconds an open slot is reported only as `info`. A manual move of one slot
    /// normally takes less.
    private static let openSlotGrace: Int64 = 600_000

    func openSlot(_ open: OpenSlot) -> Finding {
        let since = state.jobs[open.job]?.createdAt
        let slot = open.slot.rawValue
        let source = open.source.short
        let target = open.target.short
        let move = Remedy.moveSlot(open.slot, to: open.target)
        return Finding(
            .openSlot, of: "slot:\(slot)", since: since,
            open.isReturning
                ? "the keys of slot \(slot) are being moved back from shard \(target) to shard "
                    + "\(source)"
                : "slot \(slot) is open for a manual migration from shard \(source) to shard "
                    + "\(target)",
            remedy: open.isReturning
                ? "wait for the keys to move back to the source shard; the source and target "
                    + "primaries must both be up"
                : "migrate the slot's remaining keys, or cancel operation \(open.job) to move "
                    + "the migrated keys back",
            .only(
                open.isReturning
                    ? .showOperation(open.job) : move)
        ).lowered(to: .info, if: since ?? 0 > wallTime - Self.openSlotGrace)
    }
}
