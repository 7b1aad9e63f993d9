/// The state of a cluster's archive.
public enum ArchiveStateName: String, Hashable, Sendable, CaseIterable {
    /// The cluster has no location.
    case off
    case ok
    /// The location is usable, but an object is damaged, the window does not reach the present, or
    /// objects cannot be checked, merged or deleted.
    case degraded
    /// A node cannot use the location now.
    case unavailable
    /// The location has other manifests than the cluster knows.
    case diverged
}
