import APIDocuments
import EmberCluster

/// How `emberctl` ends. Scripts depend on these numbers, and the manual lists them.
enum ExitStatus: Int32, CaseIterable, Sendable {
    case success = 0
    case failure = 1
    case usage = 2
    case unhealthy = 3
    case unavailable = 4
    case denied = 5
    case timedOut = 6
    case notConfirmed = 7
    case drift = 8
    case interrupted = 130

    var meaning: String {
        switch self {
        case .success: "success"
        case .failure: "the request was refused, or the operation has failed"
        case .usage: "invalid command line, environment variable or context"
        case .unhealthy: "the cluster is not healthy"
        case .unavailable: "no node is reachable, or the cluster is temporarily unavailable"
        case .denied: "the credentials are missing or invalid, or lack permission"
        case .timedOut: "the --timeout expired"
        case .notConfirmed: "the plan was not confirmed"
        case .drift: "the cluster's configuration differs from the YAML file"
        case .interrupted: "interrupted with Ctrl-C"
        }
    }
}

/// The end of a command that has not succeeded: what has happened, and what to do about it.
struct CommandError: Error, CustomStringConvertible {
    var status: ExitStatus
    /// One clause. It is empty if the command has said everything already.
    var message: String
    /// One line for each cause.
    var details: [String]
    /// What to do next.
    var hint: String?
    /// The refusal of a node, for a caller that branches on its code.
    @Indirect var problem: ProblemDocument?
    /// An earlier attempt has lost its reply, and may be the cause of this refusal.
    var mayBeApplied = false

    init(
        _ message: String, details: [String] = [], hint: String? = nil,
        status: ExitStatus = .failure
    ) {
        self.status = status
        self.message = message
        self.details = details
        self.hint = hint
    }

    /// Ends with this status, and prints nothing.
    init(_ status: ExitStatus) {
        self.init("", status: status)
    }

    /// The refusal of a plan.
    init(blockers: [BlockerDocument]) {
        self.init(
            "the plan is blocked", details: blockers.map(\.message).withoutRepeats.abridged(\.self),
            hint: blockers.lazy.compactMap(\.hint).first)
    }

    init(_ problem: ProblemDocument) {
        // The detail already says what the problem's blockers and field errors say. It names the
        // fields as the API does, so it is replaced if the user knows one by another name.
        let fieldErrors = problem.errors ?? []
        let lines = fieldErrors.contains(where: \.isRenamed) ? fieldErrors.map(\.line) : []
        self.init(lines.first ?? problem.detail, details: Array(lines.dropFirst()))
        self.problem = problem
        hint = problem.blockers?.lazy.compactMap(\.hint).first ?? code?.hint
        if problem.status == 401 || problem.status == 403 {
            status = .denied
        } else if problem.status == 429 || problem.status > 500 {
            status = .unavailable
        }
    }

    /// Nil unless a node has refused the request with a code that this version knows.
    var code: ProblemCode? { problem.flatMap { ProblemCode(rawValue: $0.code) } }

    var description: String { ([message] + details).joined(separator: "; ") }

    var lines: [StyledText] {
        var lines: [StyledText] = message.isEmpty ? [] : ["\("error:", .red) \(message)"]
        for detail in details { lines.append("  \(detail)") }
        if let hint { lines.append("\("hint:", .bold) \(hint)") }
        return lines
    }

    /// Prints the error on standard error.
    func report() {
        Terminal.clearTransientLine()
        for line in lines { Terminal.note(line) }
    }
}
