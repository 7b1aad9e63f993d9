// A job as JSON. It is the same document under every path, in lists and in problems.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

/// What one kind of job puts into the document of its operation. It stands beside the handlers of
/// that kind.
protocol DocumentedJob {
    /// Its kind in the API, unless the job is a drain.
    func kindName(of job: Job) -> OperationKind
    /// Sets its members of the document and of `request`, and `subject` unless that is the cluster.
    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader)
    /// Whether other nodes know more about its progress. By default they do not.
    func hasRemoteProgress(_ job: Job, in view: ClusterView) -> Bool
    /// Asks those nodes. Without an answer in time, the document stays as it is.
    func addRemoteProgress(
        of job: Job, to document: inout OperationDocument, for reader: OperationReader) async
}

extension DocumentedJob {
    func hasRemoteProgress(_ job: Job, in view: ClusterView) -> Bool { false }

    func addRemoteProgress(
        of job: Job, to document: inout OperationDocument, for reader: OperationReader
    ) async {}
}

extension Job.Kind {
    var documented: any DocumentedJob {
        switch self {
        case .bootstrap(let request): request
        case .join(let request): request
        case .failover(let request): request
        case .migration(let request): request
        case .keyImport(let request): request
        case .keyExport(let request): request
        case .keyJob(let request): request
        case .membership(let request): request
        case .plan(let request): request
        case .maintenance(let request): request
        case .shardRecovery(let request): request
        case .archive(let request): request
        case .quorumRecovery(let request): request
        }
    }
}

/// For whom the document of an operation is made, and from what.
struct OperationReader {
    let service: ClusterService
    let view: ClusterView
    /// False if the client is not known.
    let mayReadKeys: Bool
    /// Only what the log has, so that a list is the same at every node.
    let isListed: Bool
}

extension ControlHandlers {
    /// What this node knows of the job without asking others.
    ///
    /// - Parameter request: That of a read. A change knows its caller.
    func document(
        of job: Job, in view: ClusterView, for request: HTTPRequest? = nil, isListed: Bool = false
    ) -> OperationDocument {
        let reader = reader(request, of: view, isListed: isListed)
        var document = OperationDocument(job, in: view)
        job.kind.documented.describe(job, in: &document, for: reader)
        if let advice = view.state.sentenceToFinish(job), let detail = document.error?.detail {
            document.error?.detail = "\(detail)\(detail.hasSuffix(".") ? "" : ".") \(advice)"
        }
        // A drain is done by a failover or a migration, but it was not asked for as one.
        if case .drain(let node) = job.purpose {
            document.subject = "node:\(node)"
            document.request = OperationRequestDocument()
            document.request?.drain = DrainRequestDocument(node_id: node.description)
        }
        if case .step(let goal, let reason) = job.purpose {
            document.goal = goal.name
            document.reason = reason
        }
        return document
    }

    /// The same, with the progress that other nodes report.
    func liveDocument(
        of job: Job, in view: ClusterView, for request: HTTPRequest
    ) async -> OperationDocument {
        var document = document(of: job, in: view, for: request)
        let kind = job.kind.documented
        if kind.hasRemoteProgress(job, in: view) {
            await kind.addRemoteProgress(of: job, to: &document, for: reader(request, of: view))
        }
        return document
    }

    private func reader(
        _ request: HTTPRequest?, of view: ClusterView, isListed: Bool = false
    ) -> OperationReader {
        let client = service.caller.isNode ? request?.login?.principal : service.caller.principal
        return OperationReader(
            service: service, view: view, mayReadKeys: client?.mayReadKeys ?? false,
            isListed: isListed)
    }
}

extension Job {
    var kindName: OperationKind {
        if case .drain = purpose { .drain } else { kind.documented.kindName(of: self) }
    }

    /// Where a client reads it: in the collection to which the request was sent, if there is one.
    var location: String {
        let collection =
            switch kindName {
            case .failover: "failovers"
            case .migration: "migrations"
            case .rebalance: "rebalances"
            case .drain: "drains"
            case .keyImport: "imports"
            case .keyExport: "exports"
            case .keyOperation: "key_operations"
            case .maintenance: "maintenance_windows"
            case .backup: "backups"
            case .restore: "restores"
            case .quorumRecovery: "quorum_recoveries"
            case .shardRecovery: "shard_recoveries"
            case .bootstrap, .join, .membership, .plan, .verification: "operations"
            }
        return "/v1/\(collection)/\(id)"
    }

    /// Where a client reads what it has created. The ID of a new node is known only once the node
    /// has joined.
    func resultLocation(in state: ClusterState) -> String {
        guard case .join(let target) = kind, status == .succeeded,
            let node = state.member(at: target)
        else { return location }
        return "/v1/nodes/\(node.id)"
    }
}

extension Job.Status {
    var name: OperationState {
        switch self {
        case .running: .running
        case .succeeded: .succeeded
        case .failed: .failed
        case .cancelled: .cancelled
        }
    }
}

extension OperationDocument {
    fileprivate init(_ job: Job, in view: ClusterView) {
        var problem: Problem?
        if case .failed(let error) = job.status { problem = Problem(error) }
        self.init(
            id: job.id.description, kind: job.kindName.rawValue, state: job.status.name.rawValue,
            phase: job.phase.description, subject: "cluster:\(view.state.id)",
            // A failover that is only on record has no request in the log.
            request: view.state.jobs[job.id] == nil ? nil : OperationRequestDocument(),
            created_by: job.createdBy,
            created_at: RFC3339.string(milliseconds: job.createdAt),
            ended_at: job.endedAt.map(RFC3339.string(milliseconds:)), revision: job.revision,
            error: problem.map {
                OperationErrorDocument($0.code, detail: $0.detail, isRetryable: $0.isRetryable)
            },
            blockers: (problem?.blockers ?? []) + view.blockers(of: job).map(BlockerDocument.init),
            is_cancellable: !job.status.isEnded)
    }
}

extension BlockerDocument {
    /// Identifies the node by its address in the job. The message contains the address that was
    /// tried.
    init(_ blocker: JobBlocker) {
        let problem = Problem(blocker.reason)
        let first = problem.blockers.first
        let fallback = BlockerCode(rawValue: problem.code.rawValue) ?? .notReady
        self.init(
            code: first?.code ?? fallback.rawValue,
            subject: "address:\(blocker.address)", message: first?.message ?? problem.detail)
    }
}
