extension BackupDocument {
    /// The reason for a backup, which decides how long it is kept.
    public enum Origin: String, Sendable, CaseIterable {
        case request, schedule, archive
    }
}
