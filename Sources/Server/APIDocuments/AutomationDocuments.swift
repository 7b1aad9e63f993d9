package import EmberCluster
import HostSystem

extension PauseDocument {
    package init(_ pause: AutomationPause) {
        self.init(
            scope: pause.id.name, reason: pause.reason, created_by: pause.createdBy,
            created_at: RFC3339.string(milliseconds: pause.createdAt),
            expires_at: RFC3339.string(milliseconds: pause.expiresAt))
    }
}
