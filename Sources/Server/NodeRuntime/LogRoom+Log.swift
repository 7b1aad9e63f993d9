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
        case .enough: "there is enough disk space for the Raft log"
        case .scarce:
            """
            the disk is nearly full: \(free); free some space, because cluster changes are refused \
            below \(reserve) MiB
            """
        case .short:
            """
            the disk is full: \(free); cluster changes are refused until more than \(reserve) MiB \
            are free
            """
        case .full:
            """
            the disk is full: cannot write the Raft log at \(path); cluster changes are refused \
            until you free some space
            """
        case .noDescriptor:
            """
            no file descriptor is available for the Raft log; raise the open file limit \
            (ulimit -n)
            """
        }
    }
}
