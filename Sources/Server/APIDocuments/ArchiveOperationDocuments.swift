extension RestoreRequestDocument {
    /// The treatment of a key that the cluster has already.
    public enum Conflict: String, Sendable, CaseIterable {
        /// The cluster must be empty.
        case refuse
        case keep
        case replace
    }

    /// Something that a restore brings beside the keys.
    public enum Part: String, Sendable, CaseIterable {
        case users, functions, settings
    }
}

extension ArchiveOperationDocument: OperationDetails {
    /// Of the slots, in the present phase.
    package var percent: Double {
        let total = max(slot_count ?? 16_384, 1)
        return Double((total - slots_left) * 1_000 / total) / 10
    }

    package var picture: [String] {
        guard let key_count, let keys_created, let keys_replaced, let keys_kept, let keys_expired
        else { return [Self.bar(percent)] }
        let changes =
            ": \(keys_created) created, \(keys_replaced) replaced, \(keys_kept) kept, "
            + "\(keys_expired) expired"
        return [Self.bar(percent), "\(key_count) keys" + (on_conflict == nil ? "" : changes)]
    }
}
