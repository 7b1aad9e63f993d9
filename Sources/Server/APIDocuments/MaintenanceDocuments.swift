/// The state of a maintenance.
public enum MaintenanceState: String, Hashable, Sendable, CaseIterable {
    /// Its nodes must not stop yet.
    case waiting
    /// Its nodes may stop.
    case granted
    /// Its owner has ended it, or its nodes have restarted and are in sync.
    case ended
    /// It was not renewed in time.
    case expired
    /// It was taken back.
    case cancelled

    /// Whether it waits or is granted.
    public var isOpen: Bool { self == .waiting || self == .granted }
}

extension MaintenanceWindowDocument {
    package var isWaiting: Bool { state == MaintenanceState.waiting.rawValue }
    package var isGranted: Bool { state == MaintenanceState.granted.rawValue }
    package var isOpen: Bool { isWaiting || isGranted }
}

extension MaintenanceWindowDocument: OperationDetails {
    package var picture: [String] {
        ["\(state), for \(owner)" + (expires_at.map { ", until \($0)" } ?? "")]
    }
}
