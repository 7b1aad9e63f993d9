import ClusterService
import DurableLog
import Logging

// Texts for operators about the space for the log: one log line per change, and a readiness check.

extension LogWriter.Room {
    func report(of space: DiskSpace?, at path: String, to log: Logger) {
        let message = Logger.Message(stringLiteral: text(space, at: path))
        switch self {
        case .enough: log.notice(message)
        case .scarce: log.warning(message)
        case .short, .full, .noDescriptor: log.error(message)
        }
    }

    func condition(_ space: DiskSpace?, at path: String) -> HostCondition {
        HostCondition(.diskSpace, isWell: self == .enough, text(space, at: path))
    }

    private func text(_ space: DiskSpace?, at path: String) -> String {
        let free = "\((space?.available ?? 0) >> 20) MiB are free at \(path)"
        let reserve = (space?.reserve ?? 0) >> 20
        return switch self {
        case .enough: "there is room for the log"
        case .scarce: "the disk is nearly full: \(free); below \(reserve) MiB no changes are taken"
        case .short: "the disk is full: \(free), and \(reserve) MiB are kept; no changes are taken"
        case .full: "the disk is full: the log at \(path) cannot be written; no changes are taken"
        case .noDescriptor:
            "the log waits for a file descriptor; raise their limit (ulimit -n)"
        }
    }
}
