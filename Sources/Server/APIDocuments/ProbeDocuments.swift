extension HealthReportDocument {
    /// `ok` comes with status 200, `failing` with 503.
    public enum Status: String, Sendable, CaseIterable {
        case ok
        case failing
    }
}
