import APIDocuments

/// Decides whether a request is sent again. A *round* tries each endpoint once.
struct RetryState {
    private let deadline: ContinuousClock.Instant
    private let isRetried: Bool
    private let isChange: Bool
    private var pause = Duration.milliseconds(50)
    /// The last "try again" of this round.
    private var refusal: CommandError?
    /// The nodes that have not answered in this round.
    private var failures: [(endpoint: Endpoint, error: TransportError)] = []
    /// A node has got the change, and its outcome is not known.
    private var mayBeApplied = false
    /// The first 401 of this round.
    private var denial: CommandError?

    var hasToken = true
    /// The cluster has accepted the credentials before. A node that refuses them now may have lost
    /// its disk, so the others are asked.
    var wasAdmitted = false

    init(for request: APIRequest, until deadline: ContinuousClock.Instant) {
        self.deadline = deadline
        isRetried = request.isRetried
        isChange = request.method != "GET" && request.query["dry_run"] == nil
    }

    /// Takes a reply that is no success, and throws if it is the last word.
    mutating func record(_ response: APIResponse) throws {
        guard let problem = try? response.decode(ProblemDocument.self) else {
            // A proxy in front of the node sends these when the node is gone.
            let isGone = (502...504).contains(response.status)
            let error = TransportError(
                reason: "HTTP status \(response.status) from a server that is not an ember-node",
                wasSent: isGone,
                isAboutTLS: false)
            return try record(error, at: response.endpoint)
        }
        var error = CommandError(problem)
        error.mayBeApplied = mayBeApplied
        if problem.status == 401 {
            if !hasToken { error.message = "the cluster requires authentication" }
            if mayBeApplied { error.hint = ProblemCode.outcomeUnknown.hint }
            guard wasAdmitted else { throw error }
            denial = denial ?? error
            return
        }
        guard problem.retryable, isRetried, problem.status != 424, ContinuousClock.now < deadline
        else {
            // The first attempt of a change without a key may be the cause of this refusal.
            if mayBeApplied, problem.status != 424 { error.hint = ProblemCode.outcomeUnknown.hint }
            throw error
        }
        if isChange, error.code == .outcomeUnknown { mayBeApplied = true }
        refusal = error
    }

    /// Takes an attempt without a reply, and throws if the time is over.
    mutating func record(_ error: TransportError, at endpoint: Endpoint) throws {
        failures.append((endpoint, error))
        if isChange, error.wasSent { mayBeApplied = true }
        if ContinuousClock.now >= deadline { throw refusal ?? denial ?? noAnswer }
    }

    /// Returns the pause before the next round, and throws if there is none. When no node answers
    /// at all, only a change with an unknown outcome is worth waiting for.
    mutating func endRound() throws -> Duration {
        let isWorthWaiting = refusal != nil || mayBeApplied && denial == nil
        guard isWorthWaiting, ContinuousClock.now + pause < deadline else {
            throw refusal ?? denial ?? noAnswer
        }
        let asked = Duration.milliseconds(min(refusal?.problem?.retry_after_ms ?? 0, 2_000))
        if let refusal { Terminal.showTransientLine("\(refusal.message); retrying") }
        defer {
            pause = min(pause * 2, .seconds(1))
            refusal = nil
            denial = nil
            failures = []
        }
        return max(pause, asked)
    }

    private var hasMetOtherCluster: Bool { failures.contains(where: \.error.isOfOtherCluster) }

    private var hasMetSlowNode: Bool { failures.contains(where: \.error.isSlow) }

    private var summary: String {
        if hasMetSlowNode { return "a node accepted the connection, but did not answer in time" }
        return hasMetOtherCluster
            ? "cannot reach any node of the expected cluster" : "cannot reach any node"
    }

    private var noAnswer: CommandError {
        CommandError(
            summary, details: failures.map { "\($0.endpoint): \($0.error.reason)" },
            hint: hint, status: .unavailable)
    }

    private var hint: String? {
        if mayBeApplied { return ProblemCode.outcomeUnknown.hint }
        if hasMetSlowNode {
            return """
                the node or its machine is overloaded or frozen; try again, or use --endpoints to \
                ask another node
                """
        }
        if hasMetOtherCluster {
            return """
                the node was removed or lost its data; use --endpoints to connect to another \
                member. If the cluster was recreated, run 'emberctl context set NAME' to save its \
                new ID
                """
        }
        if let hint = failures.compactMap(\.error.certificateHint).first { return hint }
        if failures.contains(where: \.error.isAboutTLS) {
            return """
                check that the port uses TLS, and that the node's certificate is signed by the CA \
                in --ca-file and is valid for this host
                """
        }
        if failures.contains(where: \.error.wasSent) {
            return """
                check that this is the HTTP port (by default the Redis port + 1000); a node with \
                TLS requires --ca-file, and possibly --cert-file
                """
        }
        return """
            specify the HTTP address of a running node with --endpoints, EMBER_ENDPOINTS or a \
            context
            """
    }
}
